// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/snapshot"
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
	request       agentapi.AddRequest
	usesOtherIPAM bool
	isServed      bool // the pods ask Allod, with a configuration that it accepts
}

// findKnownRequest returns what the network asks of Allod, or nil if it asks nothing, or is only assumed.
func (n podNetwork) findKnownRequest() *agentapi.AddRequest {
	if !n.isServed || n.Assumed != "" {
		return nil
	}
	return &n.request
}

// networkOf returns the network in a node's report. If there is no report, or it does not show which plugin
// allocates the IPs, networkOf assumes the default configuration. whyNoReport is used if report is nil.
func networkOf(s snapshot.Snapshot, nodeName string, report *v1alpha1.NodeReport, whyNoReport string) podNetwork {
	if report == nil {
		return assumeNetwork(s, nodeName, whyNoReport)
	}
	cni := report.Status.CNI
	parsed := podnetwork.Parse(cni.Config)
	switch parsed.IPAM {
	case podnetwork.Unreadable:
		return assumeNetwork(s, nodeName, "the node's agent reports no readable network configuration")
	case podnetwork.BehindMultus:
		return assumeNetwork(s, nodeName, "the node uses Multus, and its report lacks the default network")
	case podnetwork.Other, podnetwork.Allod:
	}
	n := podNetwork{
		CNIRow:  CNIRow{Network: parsed.Name, File: cni.File, Plugin: parsed.Plugin, MissingPlugins: cni.MissingPlugins},
		request: parsed.Request, usesOtherIPAM: parsed.IPAM == podnetwork.Other, isServed: parsed.IsServed(),
	}
	n.describeRequest()
	return n
}

// describeRequest copies the families, pools and address space of the request to the row.
func (n *podNetwork) describeRequest() {
	if n.request.Num4 > 0 {
		n.Families = append(n.Families, pool.V4.String())
	}
	if n.request.Num6 > 0 {
		n.Families = append(n.Families, pool.V6.String())
	}
	n.Pools = n.request.ListPools()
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
	n := podNetwork{CNIRow: CNIRow{Network: r.network, Plugin: "ptp", Assumed: why}, isServed: true}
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
