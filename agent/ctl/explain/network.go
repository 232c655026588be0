// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// CNIRow is the network configuration that a node uses for the eth0 of its pods.
type CNIRow struct {
	Network string `json:"network"`
	File    string `json:"file,omitempty"`
	// Plugin is the type of the main plugin.
	Plugin string `json:"plugin"`
	// Families are empty if the configuration does not use Allod, or is invalid.
	Families       []string `json:"families,omitempty"`
	Pools          []string `json:"pools,omitempty"`
	MissingPlugins []string `json:"missingPlugins,omitempty"`
	AddressSpace   string   `json:"addressSpace,omitempty"`
	// Assumed says why the real configuration is unknown. The other fields are then a guess.
	Assumed string `json:"assumed,omitempty"`
}

func (r *CNIRow) describe() []string {
	if r == nil {
		return nil
	}
	text := fmt.Sprintf("network %s, plugin %s", r.Network, r.Plugin) + output.Prefixed(", ", strings.Join(r.Families, " and ")) +
		output.Prefixed(", pools ", strings.Join(r.Pools, ", ")) + output.Prefixed(", address space ", r.AddressSpace)
	if r.Assumed != "" {
		return []string{"unknown: " + r.Assumed, "assumed: " + text}
	}
	return []string{text, output.Prefixed("file ", r.File), output.Prefixed("missing plugins: ", strings.Join(r.MissingPlugins, ", "))}
}

// podNetwork is a CNIRow with the request that the plugin derives from it.
type podNetwork struct {
	CNIRow
	request agentapi.AddRequest
	// err is errOtherIPAM, or the error with which the plugin refuses the configuration.
	err error
}

var errOtherIPAM = errors.New("the network configuration does not use Allod")

func (n podNetwork) usesOtherIPAM() bool { return errors.Is(n.err, errOtherIPAM) }

// networkOf returns the network in a node's report. If there is no report, or it does not show which plugin
// allocates the IPs, networkOf assumes the default configuration. whyNoReport is used if report is nil.
func networkOf(s snapshot.Snapshot, nodeName string, report *v1alpha1.NodeReport, whyNoReport string) podNetwork {
	if report == nil {
		return assumeNetwork(s, nodeName, whyNoReport)
	}
	cni := report.Status.CNI
	n, isReadable := parseConflist(cni.Config)
	switch {
	case !isReadable:
		return assumeNetwork(s, nodeName, "the node's agent reports no readable network configuration")
	case n.usesOtherIPAM() && strings.HasPrefix(n.Plugin, "multus"):
		return assumeNetwork(s, nodeName, "the node uses Multus, and its report lacks the default network")
	}
	n.File, n.MissingPlugins = cni.File, cni.MissingPlugins
	return n
}

// parseConflist finds the plugin that uses Allod, and gives its configuration to the parser of Allod's plugin,
// as a container runtime would.
func parseConflist(text string) (n podNetwork, isReadable bool) {
	var list struct {
		Name       string           `json:"name"`
		CNIVersion string           `json:"cniVersion"`
		Plugins    []map[string]any `json:"plugins"`
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil || len(list.Plugins) == 0 {
		return n, false
	}
	i := slices.IndexFunc(list.Plugins, func(conf map[string]any) bool {
		section, _ := conf["ipam"].(map[string]any)
		return section["type"] == "allod"
	})
	conf := list.Plugins[max(i, 0)]
	n.Network = list.Name
	n.Plugin, _ = conf["type"].(string)
	if i < 0 {
		n.err = errOtherIPAM
		return n, true
	}
	conf["name"], conf["cniVersion"] = list.Name, list.CNIVersion
	stdin, err := json.Marshal(conf)
	if err != nil {
		return n, false
	}
	n.request, n.err = plugin.PreviewAdd(stdin)
	n.describeRequest()
	return n, true
}

// describeRequest copies the families, pools and address space of the request to the row.
func (n *podNetwork) describeRequest() {
	if n.request.Num4 > 0 {
		n.Families = append(n.Families, pool.V4.String())
	}
	if n.request.Num6 > 0 {
		n.Families = append(n.Families, pool.V6.String())
	}
	n.Pools = slices.Concat(n.request.Pools4, n.request.Pools6)
	n.AddressSpace = n.request.AddressSpace
}

// assumeNetwork returns the default configuration, which uses ptp. It takes the name and the families from the
// other pods of the node, else from those of all nodes.
func assumeNetwork(s snapshot.Snapshot, nodeName, why string) podNetwork {
	r := cmp.Or(commonestUse(s, nodeName), commonestUse(s, ""))
	if r.network == "" {
		r.hasV6 = len(s.Pools) > 0 && !slices.ContainsFunc(s.Pools, func(p pool.Pool) bool { return p.Family() == pool.V4 })
		r.network, r.hasV4 = ipam.DefaultNetwork, !r.hasV6
	}
	n := podNetwork{CNIRow: CNIRow{Network: r.network, Plugin: "ptp", Assumed: why}}
	n.request.Network, n.request.NeedGateway = r.network, true
	if r.hasV4 {
		n.request.Num4 = 1
	}
	if r.hasV6 {
		n.request.Num6 = 1
	}
	n.describeRequest()
	return n
}

// networkUse says which families the pods of a network have.
type networkUse struct {
	network      string
	hasV4, hasV6 bool
}

// commonestUse returns the network with the most addresses on an eth0 of the node, or the zero value if there are
// none. The node "" stands for all nodes. A family counts if it has at least a third of these addresses, because
// single pods can ask for other families.
func commonestUse(s snapshot.Snapshot, nodeName string) networkUse {
	total, ofV4 := map[string]int{}, map[string]int{}
	commonest := ""
	for _, b := range s.Blocks {
		for addr, slot := range b.All() {
			o := slot.Active
			isOnNode := nodeName == "" || o.Node == nodeName
			isOnFirstInterface := o.IfName == vmipam.FirstInterface && o.Claim == ""
			if slot.State != block.Allocated || !isOnNode || !isOnFirstInterface {
				continue
			}
			total[o.Network]++
			if addr.Is4() {
				ofV4[o.Network]++
			}
			if total[o.Network] > total[commonest] {
				commonest = o.Network
			}
		}
	}
	all, v4 := total[commonest], ofV4[commonest]
	if all == 0 {
		return networkUse{}
	}
	return networkUse{network: commonest, hasV4: 3*v4 >= all, hasV6: 3*(all-v4) >= all}
}
