// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
)

// Conf is a decoded network configuration, with defaults filled in: the whole ipam
// object, and the fields of the top level that Allod uses.
type Conf struct {
	CNIVersion string // "0.1.0" if the configuration has none
	Name       string // of the network
	Type       string // of the main plugin

	Families    []Family // one or two, no duplicate
	IPv4Pools   []string // names, pool/range, or canonical CIDRs
	IPv6Pools   []string
	Mask        Mask
	Routes      []Route // nil: see listImpliedRoutes
	DNS         DNS
	Socket      string
	AgentBinary string // "": allod-agent in the directory of allod
	NodeName    string // "": the node name in the token, or the host's name
	LockFile    string
	StateDir    string // "": the directory of the embedded store, or hostpaths.DefaultStateDir
	ReadyFile   string // an ADD is refused until this file exists; "": none
	Datastore   Datastore

	// AddressSpace is the address space of the network's pools, "" for the default space.
	AddressSpace string

	// Probe is true if an ADD asks the segment whether its addresses are in use. Without ipam.probe, the main plugin decides.
	Probe bool
	// isProbeTyped is true if the configuration has ipam.probe.
	isProbeTyped bool

	// NeedGateway is true if the main plugin requires a gateway.
	NeedGateway bool
	// Segment is true if the main plugin puts the interface on a shared layer-2 segment.
	Segment bool
	// PluginPath is CNI_PATH: the directories in which the runtime looks for plugins.
	PluginPath string
	// Netns is CNI_NETNS: the path of the container's network namespace. A DEL may have none.
	Netns string
	// Raw is stdin, for direct mode. Never log it.
	Raw []byte

	hasIsGateway       bool // the main plugin has isGateway or isDefaultGateway, whatever its name is
	addsDefaultRoute   bool // the main plugin adds a default route, unless a default route names a gateway
	copiesDeviceRoutes bool // the main plugin copies the routes of its device
	usesDefaultLink    bool // the main plugin attaches the interface to the link of the host's default route

	gatewayLink string // the link on which the bridge plugin sets the gateway; "": none
	hostLink    string // the link of the host to which the interface is attached; "": unknown

	names []string // all different values of the key "name"; Name is the last
	podRequest

	// A DEL or GC tolerates invalid fields, except for those that decide what it releases. The errors
	// of these fields are kept here.
	storeErr    error // the datastore
	nodeNameErr error // the node name
	gcScopeErr  error // the name of the network, or the list of valid attachments

	// forbiddenStoreErr is set if the node does not let pods use the embedded store of the configuration.
	forbiddenStoreErr error
}

// Family is an address family by its name in Kubernetes.
type Family string

// The families.
const (
	IPv4 Family = "IPv4"
	IPv6 Family = "IPv6"
)

// listImpliedFamilies returns the families of a network without ipam.families: those of the pools that it names, or else IPv4.
func (c Conf) listImpliedFamilies() []Family {
	switch {
	case len(c.IPv6Pools) == 0:
		return []Family{IPv4}
	case len(c.IPv4Pools) == 0:
		return []Family{IPv6}
	}
	return []Family{IPv4, IPv6}
}

// Mask selects the prefix length of an address in the result.
type Mask string

// The masks. MaskPool is the default.
const (
	MaskPool  Mask = "pool"  // the pool's prefix
	MaskBlock Mask = "block" // the block's prefix
	MaskHost  Mask = "host"  // the address alone
)

// Route is a route for the result. With a zero Gateway the main plugin uses the
// gateway of the address. For a zero number or nil the kernel's default applies.
type Route struct {
	Dst                   netip.Prefix
	Gateway               netip.Addr
	MTU, AdvMSS, Priority int
	Table, Scope          *int
}

// DNS is copied to the result.
type DNS struct {
	Nameservers []string
	Domain      string
	Search      []string
	Options     []string
}

// StoreType names a kind of datastore.
type StoreType string

// The kinds of datastore that a configuration may name.
const (
	StoreUnset      StoreType = ""
	StoreBolt       StoreType = "bolt"
	StoreKubernetes StoreType = "kubernetes"
)

// Datastore is the store that direct mode opens.
type Datastore struct {
	Type       StoreType // StoreUnset: see Choose
	Path       string    // file of the embedded store
	Kubeconfig string

	// NamesKubeconfig is true if the configuration sets Kubeconfig. Otherwise direct mode replaces the
	// default by the path of the installed kubeconfig.
	NamesKubeconfig bool
}

// BridgeLockSuffix, appended to Conf.LockFile, names the lock that covers changes to the address of a bridge.
const BridgeLockSuffix = ".bridge"

// Choose returns the kind of store for direct mode: the configured one, else Kubernetes
// if the kubeconfig exists, else the embedded store if its file exists. If neither exists,
// the error is an *agentapi.Error with CodeTryAgain.
//
// stat returns the error of os.Stat. Any error but fs.ErrNotExist ends the search with
// CodeTryAgain, because the unreadable path may be the store in use.
func (d Datastore) Choose(stat func(path string) error) (StoreType, error) {
	if d.Type != StoreUnset {
		return d.Type, nil
	}
	candidates := []struct {
		store StoreType
		path  string
	}{{StoreKubernetes, d.Kubeconfig}, {StoreBolt, d.Path}}
	for _, candidate := range candidates {
		switch err := stat(candidate.path); {
		case err == nil:
			return candidate.store, nil
		case !errors.Is(err, fs.ErrNotExist):
			return StoreUnset, &agentapi.Error{
				Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("look for a datastore: %v", err),
				Details: "make the path readable, or set ipam.datastore.type",
			}
		}
	}
	return StoreUnset, &agentapi.Error{
		Code: agentapi.CodeTryAgain,
		Msg:  fmt.Sprintf("no datastore: neither the kubeconfig %s nor the embedded store %s exists", d.Kubeconfig, d.Path),
		Details: `on a node of a cluster the installation writes the kubeconfig; "` + problem.OwnCommand("apply -f POOLS.yaml").For(problem.Agent) + `" ` +
			"creates an embedded store; for other paths set ipam.datastore",
	}
}
