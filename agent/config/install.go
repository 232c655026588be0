// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/tunnel"
)

// The directories that container runtimes read by default, and the file for the operator's network
// configuration. install uses this file if it exists.
const (
	DefaultBinDir  = "/opt/cni/bin"
	DefaultConfDir = "/etc/cni/net.d"
	DefaultNetwork = "/etc/allod/network.conflist"
	DefaultUnitDir = "/etc/systemd/system"
)

// NoNetwork is the value of Install.Conflist with which no network configuration is installed.
// Another CNI plugin then keeps the pods' network, on new nodes too.
const NoNetwork = "none"

// Install has the settings of "allod-agent install" and "allod-agent uninstall". Call AddFlags or
// AddUninstallFlags before the command line is parsed, and Load after.
type Install struct {
	BinDir  string
	ConfDir string
	UnitDir string
	DryRun  bool

	// Datastore is the file of this host's embedded store, which may not exist.
	Datastore string

	// Only for uninstall.
	StateDir string // see NodeAgent.StateDir
	RunDir   string // directory of the agent's socket and of the host lock
	Purge    bool   // remove the embedded store too

	// Only for install.
	From       string   // directory of both binaries; "": the directory of this program
	Conflist   string   // file with the network configuration; "": the default configuration; or NoNetwork
	Families   []string // of the default network configuration
	Replace    bool
	PodNetwork bool   // the default network configuration does not wait for a pool
	Node       string // name of the Node object
	Kubeconfig string // of the account that requests the node's token; "": the account of this pod
	InCluster  bool   // this process runs in a pod
	BootUnit   bool   // install only the systemd unit

	DirectAccount string // see NodeAgent.DirectAccount

	AllowedPaths []hostpaths.Path // for the networks of pods

	// For the network between nodes.
	ReadyFile     string          // see Network.ReadyFile
	NodeAddresses []netip.Addr    // used if the Node has no addresses or cannot be read
	Underlay      tunnel.Selector // see Network.Underlay
	MTU           int             // of pods; 0: it follows the path to the other nodes
}

const (
	flagBinDir       = "cni-bin-dir"
	flagConfDir      = "cni-conf-dir"
	flagUnitDir      = "systemd-unit-dir"
	flagStateDir     = "state-dir"
	flagRunDir       = "run-dir"
	flagConflist     = "conflist"
	flagFamilies     = "families"
	flagReplace      = "replace"
	flagPodNetwork   = "pod-network"
	flagNode         = "node-name"
	flagFrom         = "from"
	flagBootUnit     = "boot-unit"
	flagAllowedPaths = "allowed-paths"

	flagReadyFile     = "ready-file"
	flagNodeAddresses = "node-addresses"
	flagUnderlay      = "underlay"
	flagMTU           = "mtu"
)

// installEnv has the environment variable of each flag.
var installEnv = [][2]string{
	{flagBinDir, "ALLOD_CNI_BIN_DIR"},
	{flagConfDir, "ALLOD_CNI_CONF_DIR"},
	{flagUnitDir, "ALLOD_SYSTEMD_UNIT_DIR"},
	{flagStateDir, "ALLOD_STATE_DIR"},
	{flagRunDir, "ALLOD_RUN_DIR"},
	{flagConflist, "ALLOD_CONFLIST"},
	{flagFamilies, "ALLOD_FAMILIES"},
	{flagReplace, "ALLOD_REPLACE"},
	{flagPodNetwork, "ALLOD_POD_NETWORK"},
	{flagNode, "ALLOD_NODE_NAME"},
	{FlagKubeconfig, EnvKubeconfig},
	{flagDirectAccount, "ALLOD_DIRECT_ACCOUNT"},
	{flagReadyFile, "ALLOD_READY_FILE"},
	{flagNodeAddresses, "ALLOD_NODE_ADDRESSES"},
	{flagUnderlay, "ALLOD_UNDERLAY"},
	{flagMTU, "ALLOD_MTU"},
	{flagAllowedPaths, hostpaths.Setting},
}

// addHostFlags gives cmd the flags for directories of this host, and --dry-run.
func (s *Install) addHostFlags(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.StringVar(&s.BinDir, flagBinDir, DefaultBinDir, "directory where the container runtime looks for CNI plugins (env ALLOD_CNI_BIN_DIR)")
	fs.StringVar(&s.ConfDir, flagConfDir, DefaultConfDir, "directory where the container runtime looks for network configurations (env ALLOD_CNI_CONF_DIR)")
	fs.StringVar(&s.UnitDir, flagUnitDir, DefaultUnitDir, "directory where systemd looks for units (env ALLOD_SYSTEMD_UNIT_DIR)")
	fs.BoolVar(&s.DryRun, "dry-run", false, "print the changes without making them")
}

// AddUninstallFlags gives cmd the flags of uninstall.
func (s *Install) AddUninstallFlags(cmd *cobra.Command) {
	s.addHostFlags(cmd)
	s.StateDir, s.RunDir = hostpaths.DefaultStateDir, filepath.Dir(hostpaths.DefaultSocket)
	fs := cmd.Flags()
	fs.Func(flagStateDir, "state `directory` of the node agent, which has the WireGuard key (env ALLOD_STATE_DIR); default: "+s.StateDir, field[string]{&s.StateDir, parseAbsolutePath}.Set)
	fs.Func(flagRunDir, "`directory` of the node agent's socket and lock file (env ALLOD_RUN_DIR); default: "+s.RunDir, field[string]{&s.RunDir, parseAbsolutePath}.Set)
	fs.BoolVar(&s.Purge, "purge", false, "also delete the bolt datastore and its pools; refused while an IP address is allocated")
}

// AddFlags gives cmd the flags of install.
func (s *Install) AddFlags(cmd *cobra.Command) {
	s.addHostFlags(cmd)
	fs := cmd.Flags()
	fs.StringVar(&s.From, flagFrom, "", "directory with the binaries allod and allod-agent; default: the directory of this program")
	fs.StringVar(&s.Conflist, flagConflist, "", "file with the network configuration, or \""+NoNetwork+"\" to install none (env ALLOD_CONFLIST); default: "+DefaultNetwork+" if it exists, else ptp and portmap")
	fs.StringSliceVar(&s.Families, flagFamilies, []string{"IPv4"}, "IP families of pods: IPv4, IPv6 or both, for the default network configuration (env ALLOD_FAMILIES)")
	fs.BoolVar(&s.Replace, flagReplace, false, "take over the pod network from another CNI plugin, by renaming the network configurations that would override Allod's (env ALLOD_REPLACE)")
	fs.BoolVar(&s.PodNetwork, flagPodNetwork, false, "on a cluster, install the default network configuration even if no pool is made for the pod network (env ALLOD_POD_NETWORK)")
	fs.StringVar(&s.Node, flagNode, "", "name of this host's Node object (env ALLOD_NODE_NAME)")
	fs.StringVar(&s.Kubeconfig, FlagKubeconfig, "", "kubeconfig of an account that may create the node's token (env "+EnvKubeconfig+"); default: the service account of this pod")
	fs.StringVar(&s.DirectAccount, flagDirectAccount, DefaultDirectAccount, usageDirectAccount+" (env ALLOD_DIRECT_ACCOUNT)")
	fs.Func(flagReadyFile, "`file` that the node agent creates when the node's network is set up; if you use the default network configuration, pods wait for this file (env ALLOD_READY_FILE)", field[string]{&s.ReadyFile, parseOptionalPath}.Set)
	fs.Func(flagNodeAddresses, "comma-separated InternalIP `addresses` of the node; the default network configuration uses them to detect the pod MTU (env ALLOD_NODE_ADDRESSES)", field[[]netip.Addr]{&s.NodeAddresses, parseNodeAddresses}.Set)
	fs.Func(flagUnderlay, "comma-separated CIDRs or interface names that select the node's IP address for the tunnel; the same `list` as for the node agent (env ALLOD_UNDERLAY)", field[tunnel.Selector]{&s.Underlay, tunnel.ParseSelector}.Set)
	fs.Func(flagMTU, "MTU of pods in `bytes`, for the default network configuration; it overrides the MTU detected from --"+flagNodeAddresses+" (env ALLOD_MTU)", field[int]{&s.MTU, MTU}.Set)
	fs.Func(flagAllowedPaths, "comma-separated `entries` KEY=PATH that the networks of pods may name, such as datastore.path=/srv/ipam.db (env "+hostpaths.Setting+")", func(text string) error {
		paths, err := hostpaths.ParseSetting(text)
		s.AllowedPaths = append(s.AllowedPaths, paths...)
		return err
	})
	fs.BoolVar(&s.BootUnit, flagBootUnit, false, "write only the systemd unit that runs \"release --stopped\" at boot (one host, embedded store)")
	for _, other := range []string{flagFrom, flagConflist, flagFamilies, flagReplace, flagPodNetwork, flagNode, FlagKubeconfig, flagDirectAccount, flagReadyFile, flagNodeAddresses, flagUnderlay, flagMTU, flagAllowedPaths} {
		cmd.MarkFlagsMutuallyExclusive(flagBootUnit, other)
	}
}

// parseNodeAddresses parses a list in the form that the downward API gives status.hostIPs.
func parseNodeAddresses(text string) (addrs []netip.Addr, err error) {
	for _, word := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		a, err := netip.ParseAddr(word)
		if err != nil {
			return nil, fmt.Errorf("%q is not an IP address; write it like 192.0.2.10", word)
		}
		addrs = append(addrs, a.Unmap())
	}
	return addrs, nil
}

// Load takes the values of flags that cmd's command line did not set from the environment, and
// validates s. An empty variable counts as not set, and an unknown one gets a warning.
func (s *Install) Load(cmd *cobra.Command) error {
	WarnOfUnknownVariables(cmd)
	s.Datastore = cmp.Or(os.Getenv(EnvDatastorePath), DefaultPath)
	var errs []error
	for _, e := range installEnv {
		flag, variable := e[0], e[1]
		value := os.Getenv(variable)
		if value == "" || cmd.Flags().Lookup(flag) == nil {
			continue
		}
		if cmd.Flags().Changed(flag) {
			continue
		}
		if err := cmd.Flags().Set(flag, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", variable, err))
		}
	}
	if cmd.Flags().Lookup(flagNode) != nil { // the command is install
		errs = append(errs, s.detectEnvironment())
	} else if err := s.findInstallation(cmd); err != nil {
		errs = append(errs, fmt.Errorf("%w; or set --%s and --%s", err, flagBinDir, flagConfDir))
	}
	return errors.Join(append(errs, s.Validate())...)
}

// LoadAgentPaths returns the paths that a node agent with this environment uses.
func LoadAgentPaths() []hostpaths.Path {
	var n NodeAgent
	agent := &cobra.Command{}
	n.AddFlags(agent)
	_ = n.Load(agent) // the agent reports its invalid settings
	return []hostpaths.Path{{Key: hostpaths.Socket, Value: n.Socket}, {Key: hostpaths.LockFile, Value: n.LockFile}, {Key: hostpaths.StateDir, Value: n.StateDir}}
}

// detectEnvironment sets Conflist to DefaultNetwork if none was named and that file exists. It also sets
// InCluster.
func (s *Install) detectEnvironment() error {
	if s.Conflist == "" {
		there, err := exists(DefaultNetwork)
		if err != nil {
			return fmt.Errorf("--%s: %w", flagConflist, err)
		}
		if there {
			s.Conflist = DefaultNetwork
		}
	}
	var err error
	if s.InCluster, err = exists(inCluster); err != nil {
		return fmt.Errorf("cannot check for the service account token of this pod: %w", err)
	}
	return nil
}

// findInstallation sets BinDir and ConfDir to the directories of the existing installation, unless the
// operator has set them. With the defaults, uninstall could remove the node's network and leave the plugin.
func (s *Install) findInstallation(cmd *cobra.Command) error {
	if !cmd.Flags().Changed(flagBinDir) {
		// Only an installed binary has the file with the kubeconfig's path beside it. The binaries of an
		// unpacked release do not, and must not be removed.
		kubeconfigPath, err := direct.InstalledKubeconfig(direct.ProgramDir())
		if err != nil {
			return err
		}
		if kubeconfigPath != "" {
			s.BinDir = direct.ProgramDir()
		}
	}
	if cmd.Flags().Changed(flagConfDir) {
		return nil
	}
	kubeconfig, err := direct.InstalledKubeconfig(s.BinDir)
	if kubeconfig != "" {
		s.ConfDir = filepath.Dir(filepath.Dir(kubeconfig)) // the kubeconfig is in a subdirectory of ConfDir
	}
	return err
}

// Cluster reports whether the settings are for a node of a cluster.
func (s *Install) Cluster() bool { return s.Kubeconfig != "" || s.InCluster }

// MayReplace reports whether Allod may take the place of another CNI plugin. An operator who names
// a network configuration wants pods to use it. Without a cluster there is no other plugin to
// protect.
func (s *Install) MayReplace() bool { return s.Replace || s.Conflist != "" || !s.Cluster() }

// WaitsForPool reports whether nothing but a pool can tell that Allod is meant to be the pod network.
func (s *Install) WaitsForPool() bool { return !s.PodNetwork && !s.MayReplace() }

// Validate returns everything that is wrong with s.
func (s *Install) Validate() error {
	var errs []error
	for _, p := range []struct{ flag, path string }{{flagBinDir, s.BinDir}, {flagConfDir, s.ConfDir}, {flagUnitDir, s.UnitDir}} {
		if !filepath.IsAbs(p.path) {
			errs = append(errs, fmt.Errorf("--%s: %q is not an absolute path", p.flag, p.path))
		}
	}
	for i, f := range s.Families {
		isKnown := f == "IPv4" || f == "IPv6"
		if !isKnown || slices.Contains(s.Families[:i], f) {
			errs = append(errs, fmt.Errorf("--%s: %q is unknown or repeated; use IPv4, IPv6 or both", flagFamilies, f))
		}
	}
	if s.BootUnit {
		if s.Cluster() {
			errs = append(errs, fmt.Errorf("--%s works only on a single host; leave it out, because on a cluster the node agent releases the IP addresses of stopped pods", flagBootUnit))
		}
		return errors.Join(errs...)
	}
	isTooSmallForIPv6 := s.MTU != 0 && s.MTU < tunnel.MinMTU6
	if isTooSmallForIPv6 && slices.Contains(s.Families, "IPv6") {
		errs = append(errs, fmt.Errorf("--%s (ALLOD_MTU): %d is too small, IPv6 needs at least %d; raise the value, or give pods only IPv4", flagMTU, s.MTU, tunnel.MinMTU6))
	}
	if s.Replace && s.Conflist == NoNetwork {
		errs = append(errs, fmt.Errorf("--%s and --%s %s contradict each other, because pods would have no network; remove one of them", flagReplace, flagConflist, NoNetwork))
	}
	if !s.Cluster() && s.Node != "" {
		errs = append(errs, fmt.Errorf("--%s needs a cluster, but no kubeconfig is set; set --kubeconfig too", flagNode))
	}
	if s.Cluster() && s.Node == "" {
		errs = append(errs, fmt.Errorf("--%s: not set, but required on a cluster; set it to the name of this host's Node object", flagNode))
	}
	if _, err := parseAccount(s.DirectAccount); s.Cluster() && err != nil {
		errs = append(errs, fmt.Errorf("--%s: %w", flagDirectAccount, err))
	}
	return errors.Join(errs...)
}
