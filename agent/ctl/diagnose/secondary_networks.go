// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// This file judges the secondary networks by their definitions, and by what the nodes report about them.

// Unseen names the faults of a secondary network that no node can report.
const Unseen = "Allod does not see a secondary network beyond the node's link: its VLANs, routes and filters for MAC addresses, or a machine that has taken the IP since. " +
	`docs/troubleshooting.md has these under "My LAN IP does not answer".`

// addSecondaryNetworks returns a summary of the links.
func (f HealthFacts) addSecondaryNetworks(p *Part, earlier causes) (summary string) {
	if err := cmp.Or(f.definitions.err, f.misplaced.err); err != nil {
		p.add(unreadFinding("NetworkAttachmentDefinitions or StatefulSets", err))
	}
	summary = f.addLinks(p)
	f.addGuestNetworks(p)
	f.addLinkMisfits(p)
	names, pools := f.listOwnDefinitions(), f.listPoolsForAnyOwner()
	for _, name := range names {
		f.addDefinition(p, earlier, name, pools)
	}
	if len(names) > 0 {
		f.addUnsearchedPlugins(p)
	}
	f.addMissingNetworks(p)
	f.addMisfittingIPs(p)
	if f.machines.err != nil {
		p.add(unreadFinding("the namespaces or VMs of running pods", f.machines.err))
	}
	f.addUnmetReservations(p)
	f.addGuestsWithClusterDNS(p)
	return summary
}

// listOwnDefinitions returns the names of the definitions that call Allod.
func (f HealthFacts) listOwnDefinitions() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.definitions.value)), func(name string) bool { return f.definitions.value[name].IPAM != podnetwork.Allod })
}

// DescribeLink says what has happened to the link of a network.
func DescribeLink(n v1alpha1.NetworkReport) string {
	state := map[string]string{
		nodecheck.LinkUp: "is up", catalog.LinkDown: "is down or has no carrier", catalog.LinkMissing: "is gone", catalog.LinkRecreated: "was deleted and created again",
	}[n.LinkState]
	return fmt.Sprintf("the link%s of network %s %s", output.Prefixed(" ", n.Link), n.Name, cmp.Or(state, n.LinkState, "was not checked"))
}

// servedNetwork is a secondary network on a node.
type servedNetwork struct {
	node string
	v1alpha1.NetworkReport
}

func findingOfNetworks(code string, served []servedNetwork) Finding {
	found := Finding{Code: code}
	for _, s := range served {
		found.Nodes, found.Pools, found.Pods = append(found.Nodes, s.node), append(found.Pools, s.Pools...), append(found.Pods, s.CutOff...)
		found.Networks = append(found.Networks, s.Name)
	}
	found.Nodes, found.Pools = slices.Compact(found.Nodes), slices.Compact(slices.Sorted(slices.Values(found.Pools)))
	return found
}

func (f HealthFacts) addLinks(p *Part) (summary string) {
	var broken groups[string, servedNetwork]
	isUp := map[[2]string]bool{}
	for _, n := range f.nodes.value {
		report := f.currentReport(n)
		if report == nil || f.isLeaving(n) {
			continue
		}
		for _, network := range report.Status.Networks {
			if network.LinkState == nodecheck.LinkUp {
				isUp[[2]string{n.name, network.Link}] = true
			} else if len(network.CutOff) > 0 {
				broken.add(DescribeLink(network), servedNetwork{n.name, network})
			}
		}
	}
	for text, served := range broken.all {
		found := findingOfNetworks(served[0].LinkState, served)
		found.State, found.Cause = Failed, sentence(text+" on "+nameAll("node", found.Nodes))
		found.Evidence = []string{"That cuts off " + nameAll("pod", found.Pods) + "."}
		p.add(found.forPod(found.Pods[0]))
	}
	if len(isUp) == 0 {
		return "no link was checked"
	}
	p.worsen(OK)
	return output.Count(len(isUp), "link") + " up, traffic not tested"
}

// namespacedCommand returns a command of kubectl for the object NAMESPACE/NAME.
func namespacedCommand(verb, object string) problem.Command {
	namespace, name, _ := strings.Cut(object, "/")
	return problem.KubectlCommand(verb+" -n %s %s", namespace, name)
}

func editDefinitionCommand(name string) problem.Command {
	return namespacedCommand("edit "+podnetwork.DefinitionResource.GroupResource().String(), name)
}

func (f HealthFacts) describeInvalid(definition string) string {
	return fmt.Sprintf("Network %s is invalid: %s", definition, withFullStop(plaintext.Shorten(f.definitions.value[definition].Refusal.Error(), maxEventLength)))
}

// describePoolsOf returns a sentence for each pool that a definition names.
func (f HealthFacts) describePoolsOf(definition string) (sentences []string) {
	r := f.definitions.value[definition].Request
	for _, p := range f.snapshot.value.AllPools() {
		if p.Named(r.ListPools()) {
			sentences = append(sentences, fmt.Sprintf("Network %s uses pool %s, which is %s.", definition, p.Name, p.Spec.CIDR))
		}
	}
	return sentences
}

// addDefinition reports what keeps a network from giving the IPs that its author expects.
func (f HealthFacts) addDefinition(p *Part, earlier causes, name string, pools []pool.Pool) {
	network := f.definitions.value[name]
	if network.Refusal != nil {
		p.add(Finding{Code: "NetworkInvalid", definition: name, Cause: f.describeInvalid(name), Command: editDefinitionCommand(name)})
		return
	}
	r := network.Request
	f.addRouterUsers(p, name)
	if family, ignored := serve.RequestOf(r).FindIgnoredPools(); len(ignored) > 0 {
		p.add(Finding{
			Code: "NetworkIgnoresPools", Pools: ignored, Command: editDefinitionCommand(name),
			Cause: fmt.Sprintf("Network %s names the %s %s, but asks for no %[2]s address.", name, family, nameAll("pool", ignored)),
		})
	}
	d, lacksPool := f.findUnserved(network, pools)
	mayHaveNewerPool := slices.ContainsFunc(f.newerPools, func(newer pool.Pool) bool { return newer.Named(d.request.Requested) })
	if lacksPool && !mayHaveNewerPool && earlier.ofSkipped(d.selection) == nil {
		found := Finding{Code: "NoPoolForNetwork", definition: name, Cause: fmt.Sprintf("No %s pool is eligible for network %s.", d.request.Family, name)}
		for _, s := range d.selection.Skipped[:min(len(d.selection.Skipped), 3)] {
			found.Pools, found.Evidence = append(found.Pools, s.Pool), append(found.Evidence, fmt.Sprintf("Pool %s: %s", s.Pool, withFullStop(s.Reason)))
		}
		p.add(found)
	}
}

// findUnserved returns a demand that fails, if the network gets its IPs on no node. It may be meant for only some of them.
// pools is the result of listPoolsForAnyOwner.
func (f HealthFacts) findUnserved(network podnetwork.Network, pools []pool.Pool) (unserved demand, ok bool) {
	for _, n := range f.nodes.value {
		demands := f.listDemandsOf(n, network, pools)
		i := slices.IndexFunc(demands, func(d demand) bool { return len(d.selection.Pools) == 0 && !canServeByName(pools, d.request) })
		if i < 0 {
			return demand{}, false
		}
		unserved, ok = demands[i], f.scope != oneNode
	}
	return unserved, ok
}

func (f HealthFacts) addUnsearchedPlugins(p *Part) {
	var messages []nodeMessage
	for _, n := range f.nodes.value {
		if c := meta.FindStatusCondition(f.listConditions(n), v1alpha1.ConditionCNIConfigured); c != nil && c.Reason == nodecheck.PluginNotSearched {
			messages = append(messages, nodeMessage{n.name, c.Message})
		}
	}
	if len(messages) > 0 {
		found := findingOfMessages(messages)
		found.Code, found.Command = nodecheck.PluginNotSearched, problem.OwnCommand("preflight --pod-network=false")
		p.add(found)
	}
}

// ListNetworksOfPool returns the secondary networks that name a pool, or have pods with its IPs.
func (f HealthFacts) ListNetworksOfPool(p pool.Pool) (names []string) {
	for _, n := range f.definitions.value {
		if named := n.Request.ListPools(); len(named) > 0 && p.Named(named) {
			names = append(names, n.Name)
		}
	}
	for _, report := range f.reports.value {
		for _, n := range report.Status.Networks {
			if slices.Contains(n.Pools, p.Name) {
				names = append(names, n.Name)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
