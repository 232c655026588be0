// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// This file finds the VMs that have an IP and yet reach nobody: their network's plugin cannot carry a guest, or their
// bridge leads nowhere. status and "explain vm" share its rules.

const bridgeIsolated = "BridgeIsolated"

// Guest has what these rules need of a VM.
type Guest struct {
	// VM and Pod are NAMESPACE/NAME. Pod and Node are "" if the VM has no launcher.
	VM, Pod, Node string
	// Networks are those that the launcher asks Multus for, and BridgedLinks its links that have the binding "bridge".
	Networks     []multus.Network
	BridgedLinks []string
}

// guestNetworks are the input of the rules.
type guestNetworks struct {
	definitions map[string]podnetwork.Network   // by NAMESPACE/NAME
	reports     map[string]*v1alpha1.NodeReport // by node
	podNetwork  func(*v1alpha1.NodeReport) podnetwork.Network
}

// guestLink is a link of a launcher on a network that Allod serves.
type guestLink struct {
	name, definition string // the definition is "" on the node's own pod network
	network          podnetwork.Network
}

// listLinks leaves out a network whose definition was edited after the node's pods had joined it.
func (k guestNetworks) listLinks(g Guest) (links []guestLink) {
	report := k.reports[g.Node]
	for _, n := range g.Networks {
		if network := k.definitions[n.Definition()]; network.IsServed() && !isWiredOtherwise(report, network) {
			links = append(links, guestLink{n.Interface, n.Definition(), network})
		}
	}
	namesFirst := slices.ContainsFunc(g.Networks, func(n multus.Network) bool { return n.Interface == kubeobjects.FirstInterface })
	if report != nil && !namesFirst && k.podNetwork(report).IsServed() {
		links = append(links, guestLink{name: kubeobjects.FirstInterface, network: k.podNetwork(report)})
	}
	return links
}

// isWiredOtherwise reports whether all pods that a node has on a network have got another plugin or link than it names now.
func isWiredOtherwise(report *v1alpha1.NodeReport, network podnetwork.Network) (isOtherwise bool) {
	if report == nil {
		return false
	}
	for _, n := range report.Status.Networks {
		if n.Name != network.Name {
			continue
		}
		if r := network.Request; n.Plugin == r.MainPlugin && (n.Link == r.HostLink || r.HostLink == "") {
			return false
		}
		isOtherwise = true
	}
	return isOtherwise
}

// canCarryGuest is false if the link delivers only the frames for its own MAC address, or only the packets for its own IPs.
// The binding "bridge" takes both from the link, and gives them to the guest.
func (l guestLink) canCarryGuest() bool {
	plugin := l.network.Plugin
	return plugin != "ipvlan" && (plugin != "macvlan" || l.network.Mode == "passthru")
}

// findBridge returns the bridge on whose uplink the link depends, or "". With isGateway the node routes instead, and the
// report of a pod network has neither that field nor the bridge's name.
func (l guestLink) findBridge() string {
	if r := l.network.Request; r.MainPlugin == "bridge" && !r.NeedGateway && l.definition != "" {
		return r.HostLink
	}
	return ""
}

// lacksUplink reports whether a node is known to lack the bridge, or to have it without an uplink.
func (k guestNetworks) lacksUplink(node, bridge string) bool {
	report := k.reports[node]
	return bridge != "" && report != nil && report.Status.Bridges != nil && !slices.Contains(report.Status.Bridges.WithUplink, bridge)
}

// listNodesWithUplink returns the nodes on which a bridge has an uplink.
func (k guestNetworks) listNodesWithUplink(bridge string) (nodes []string) {
	for name, report := range k.reports {
		if report.Status.Bridges != nil && slices.Contains(report.Status.Bridges.WithUplink, bridge) {
			nodes = append(nodes, name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// addCutOffGuests adds a failure for each network that cannot carry its guests, and for each bridge that lacks its uplink.
func (k guestNetworks) addCutOffGuests(p *Part, guests []Guest) {
	type carrier struct{ definition, name, plugin string }
	type nodeBridge struct{ node, bridge string }
	var uncarried groups[carrier, Guest]
	var isolated groups[nodeBridge, Guest]
	for _, g := range guests {
		for _, l := range k.listLinks(g) {
			if !l.canCarryGuest() && slices.Contains(g.BridgedLinks, l.name) {
				uncarried.add(carrier{l.definition, l.network.Name, l.network.Plugin}, g)
			}
			if k.lacksUplink(g.Node, l.findBridge()) {
				isolated.add(nodeBridge{g.Node, l.findBridge()}, g)
			}
		}
	}
	for c, guests := range uncarried.all {
		found, vms := findingOfGuests("NetworkCannotCarryVM", guests)
		network := "network " + c.definition
		if c.definition == "" {
			network = "the pod network"
		}
		found.Networks = []string{c.name}
		found.Cause = fmt.Sprintf("The %s plugin of %s does not work with KubeVirt's bridge binding, so %s cannot reach anybody there.", c.plugin, network, vms)
		p.add(found)
	}
	for at, guests := range isolated.all {
		others := k.listNodesWithUplink(at.bridge)
		if len(others) == 0 { // The bridge may be meant to connect only the guests of one node.
			continue
		}
		found, vms := findingOfGuests(bridgeIsolated, guests)
		found.State, found.Cause = Failed, fmt.Sprintf("The bridge %s has no uplink on node %s, which cuts off %s.", at.bridge, at.node, vms)
		found.bridge = at.bridge
		found.Evidence = []string{fmt.Sprintf("That bridge has an uplink on %s.", nameAll("node", others))}
		found.Next = "Make the node's interface to the LAN a port of the bridge, also in the node's network configuration. Or migrate the VMs to a node with an uplink."
		p.add(found)
	}
}

// hasFailedBridge reports whether p says already that the bridge of a node cuts VMs off.
func (p *Part) hasFailedBridge(node, bridge string) bool {
	return slices.ContainsFunc(p.findings, func(f *Finding) bool { return f.bridge == bridge && slices.Contains(f.Nodes, node) })
}

// findingOfGuests returns a finding about the pods and nodes of guests, and the words that name their VMs.
func findingOfGuests(code string, guests []Guest) (found Finding, vms string) {
	collect := func(field func(Guest) string) (values []string) {
		for _, g := range guests {
			if field(g) != "" {
				values = append(values, field(g))
			}
		}
		return slices.Compact(slices.Sorted(slices.Values(values)))
	}
	found = Finding{Code: code, Pods: collect(func(g Guest) string { return g.Pod }), Nodes: collect(func(g Guest) string { return g.Node })}
	return found, nameAll("VM", collect(func(g Guest) string { return g.VM }))
}

// describeGuestNetworks returns the input of the rules, with the reports that can be trusted.
func (f HealthFacts) describeGuestNetworks() guestNetworks {
	k := guestNetworks{definitions: f.definitions.value, reports: map[string]*v1alpha1.NodeReport{}, podNetwork: f.networkOf}
	for _, n := range f.nodes.value {
		if report := f.currentReport(n); report != nil {
			k.reports[n.name] = report
		}
	}
	return k
}

// listUncarriedLaunchers returns the launchers whose bindings matter, which only their instances have.
func (f HealthFacts) listUncarriedLaunchers() []launcher {
	if len(f.launchers) == 0 {
		return nil
	}
	f.networks = f.parseNetworks()
	k := f.describeGuestNetworks()
	return slices.DeleteFunc(sortedValues(f.launchers), func(l launcher) bool {
		return !slices.ContainsFunc(k.listLinks(f.guestOf(l)), func(link guestLink) bool { return !link.canCarryGuest() })
	})
}

func (f HealthFacts) guestOf(l launcher) Guest {
	return Guest{
		VM: l.vm.Namespace + "/" + l.vm.Name, Pod: l.vm.Namespace + "/" + l.name, Node: l.node,
		Networks: l.networks, BridgedLinks: f.instances.value[l.vmiUID].BridgedLinks,
	}
}

// addGuestNetworks adds the findings about the networks of the running VMs.
func (f HealthFacts) addGuestNetworks(p *Part) {
	if f.instances.err != nil && len(f.listUncarriedLaunchers()) > 0 {
		p.add(unreadFinding("VirtualMachineInstances", f.instances.err))
	}
	k := f.describeGuestNetworks()
	var guests []Guest
	for _, l := range sortedValues(f.launchers) {
		guests = append(guests, f.guestOf(l))
	}
	k.addCutOffGuests(p, guests)
	f.addNodesWithoutBridge(p, k)
}

// addNodesWithoutBridge warns of the nodes that would cut off a VM which works where it runs now.
func (f HealthFacts) addNodesWithoutBridge(p *Part, k guestNetworks) {
	var byBridge groups[string, launcher]
	for _, l := range sortedValues(f.launchers) {
		for _, link := range k.listLinks(f.guestOf(l)) {
			if bridge := link.findBridge(); bridge != "" && !l.asksForBridge && !k.lacksUplink(l.node, bridge) {
				byBridge.add(bridge, l)
			}
		}
	}
	for bridge, launchers := range byBridge.all {
		var nodes []string
		for _, n := range f.nodes.value {
			canRunThere := func(l launcher) bool { return l.canRunOn(n) }
			if k.lacksUplink(n.name, bridge) && !n.isDrained && !p.hasFailedBridge(n.name, bridge) && slices.ContainsFunc(launchers, canRunThere) {
				nodes = append(nodes, n.name)
			}
		}
		if others := k.listNodesWithUplink(bridge); len(nodes) > 0 && len(others) > 0 {
			p.add(Finding{
				Code: "NodeLacksBridge", Nodes: nodes,
				Cause:    fmt.Sprintf("The bridge %s is missing or has no uplink on %s, so a VM that starts there is cut off.", bridge, nameAll("node", nodes)),
				Evidence: []string{fmt.Sprintf("VMs use that bridge, and it has an uplink on %s.", nameAll("node", others))},
			})
		}
	}
}

// ReadNetworksOfGuest returns the failures that status has for the networks of one VM. It reads the reports of other nodes
// only if a bridge of the VM lacks an uplink.
func ReadNetworksOfGuest(ctx context.Context, c *store.Cluster, g Guest) ([]Finding, error) {
	k := guestNetworks{definitions: map[string]podnetwork.Network{}, podNetwork: HealthFacts{}.networkOf}
	for _, n := range g.Networks {
		network, err := podnetwork.ReadDefinition(ctx, c.API.Dynamic, n.Namespace, n.Name)
		if err != nil {
			return nil, err
		}
		k.definitions[n.Definition()] = network
	}
	if g.Node != "" && len(g.Networks)+len(g.BridgedLinks) > 0 {
		report, err := agents.Report(ctx, c, g.Node)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
		k.reports = map[string]*v1alpha1.NodeReport{g.Node: report}
	}
	if slices.ContainsFunc(k.listLinks(g), func(l guestLink) bool { return k.lacksUplink(g.Node, l.findBridge()) }) {
		var err error
		if k.reports, err = agents.Reports(ctx, c); err != nil {
			return nil, err
		}
	}
	p := Part{Name: Network}
	k.addCutOffGuests(&p, []Guest{g})
	return newReport("", c.Records.Now(), []Part{p}).Findings, nil
}
