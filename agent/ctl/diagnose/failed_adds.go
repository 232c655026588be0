// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// This file finds the cause of a failed ADD: from the tag in Allod's error, or from the known errors of Multus and the main plugins.

var (
	missingDefinition = regexp.MustCompile(`cannot find a network-attachment-definition \((\S+)\) in namespace \((\S+)\)`)
	missingPlugin     = regexp.MustCompile(`failed to find plugin \\*"([^"\\]+)\\*" in path \[([^]]*)\]`)
	missingLink       = regexp.MustCompile(`^(?:failed to lookup master \S+ )?Link not found$`) // macvlan, ipvlan and vlan
	// poolInOldText is only for the errors of agents that add no tag.
	poolInOldText = regexp.MustCompile(`(?i)\bpool "?([a-z0-9](?:[a-z0-9.-]*[a-z0-9])?)`)
)

// findDefinition returns the name of the pod's definition on which Multus has failed, or "".
func (f HealthFacts) findDefinition(pod pendingPod, e SandboxError) string {
	for _, n := range pod.networks {
		// Neither a definition with broken JSON nor its error has a name.
		if network := f.definitions.value[n.Definition()]; network.IPAM != podnetwork.Unreadable && network.Name == e.Network {
			return n.Definition()
		}
	}
	return ""
}

// mayWaitForAllod leaves out the pods that only other plugins serve. A missing plugin may be a misspelt "allod".
func (f HealthFacts) mayWaitForAllod(pod pendingPod) bool {
	e := ParseSandboxError(pod.event)
	isFailing := func(name string) bool { return e.Network != "" && f.definitions.value[name].Name == e.Network } // Multus can add a network unasked
	return f.mayUseAllod(pod.node, pod.networks) || slices.ContainsFunc(f.listOwnDefinitions(), isFailing) ||
		e.Refusal.Code != "" || (f.findDefinition(pod, e) != "" && missingPlugin.MatchString(e.Cause))
}

// listAwaitedPools returns the existing pools whose state may have failed an ADD.
func (f HealthFacts) listAwaitedPools(e SandboxError) (names []string) {
	subjects := e.Refusal.Subjects
	if e.Refusal.Code == "" {
		for _, match := range poolInOldText.FindAllStringSubmatch(e.Cause, -1) {
			if _, exists := f.snapshot.value.OfPool(match[1]).Pool(match[1]); exists {
				return match[1:] // Later ones were only skipped.
			}
		}
	}
	if e.Refusal.Code != problem.PoolFull && e.Refusal.Code != problem.NoEligiblePool {
		return nil
	}
	lans := pool.FindLANs(f.snapshot.value.Pools)
	for _, p := range f.snapshot.value.AllPools() {
		contains := func(subject string) bool {
			addr, _ := netip.ParseAddr(subject) // no pool contains the zero value
			return p.Spec.CIDR.Contains(addr)
		}
		if p.Named(subjects) || slices.ContainsFunc(subjects, contains) || (len(subjects) == 0 && p.Spec.AssignmentMode != pool.Manual && !lans.Has(p)) {
			names = append(names, p.Name)
		}
	}
	return names
}

// findEarlierCause returns the finding that explains why a pod waits, or nil.
func (f HealthFacts) findEarlierCause(pod pendingPod, earlier causes) *Finding {
	e := ParseSandboxError(pod.event)
	for _, name := range f.listAwaitedPools(e) {
		if cause := earlier.ofPool(name); cause != nil && (e.Refusal.Code != problem.NoEligiblePool || !cause.isAboutFullness()) {
			return cause
		}
	}
	definition := f.findDefinition(pod, e)
	switch problem.Code(f.explainFailure(pod).Reason) {
	case problem.WebhookDown:
		return earlier.find(func(c *Finding) bool { return e.IsAbout(c.webhook) })
	case problem.OwnerUnreachable, problem.OwnerEnding:
		return earlier.ofNode(cmp.Or(e.Refusal.Subjects...), NewPods)
	case "", problem.NoEligiblePool, "NetworkInvalid", "PluginNotFound":
		return cmp.Or(earlier.find(func(c *Finding) bool { return definition != "" && c.definition == definition }), earlier.ofNode(pod.node, NewPods))
	}
	return nil
}

// ExplainWait returns the finding for the last failed ADD of a waiting pod. ok is false unless its cause is known.
func (f HealthFacts) ExplainWait(namespace, name string) (_ Finding, ok bool) {
	for _, pod := range f.listWaitingPods() {
		if pod.namespace == namespace && pod.name == name {
			found := f.explainFailure(pod).complete()
			return found, found.Reason != ""
		}
	}
	return Finding{}, false
}

// explainFailure returns the original error of a pod. Only for a known cause does it add a reason, which brings the advice.
func (f HealthFacts) explainFailure(pod pendingPod) Finding {
	e := ParseSandboxError(pod.event)
	found := Finding{Code: "PodsWaiting", Cause: sentence(pod.shortEvent())}
	name := f.findDefinition(pod, e)
	if e.Refusal.Code == problem.AddressNotAllowed {
		found.Evidence = f.describePoolsOf(name)
	}
	if e.Refusal.Code != "" {
		found = f.withRefusal(found, pod, e.Refusal)
		if e.Refusal.IsReservedForMAC {
			found.Next = cmp.Or(adviceForReservedIP[e.Refusal.Code], found.Next)
		}
		return found
	}
	network := f.definitions.value[name]
	switch definition, plugin := missingDefinition.FindStringSubmatch(e.Cause), missingPlugin.FindStringSubmatch(e.Cause); {
	case definition != nil:
		found.Reason, found.Cause = "NetworkNotFound", fmt.Sprintf("Multus finds no network %s in namespace %s.", definition[1], definition[2])
		found.Evidence = f.suggestDefinitions(definition[1])
	case plugin != nil && name != "":
		found.Reason, found.Cause = "PluginNotFound", fmt.Sprintf("Network %s calls the plugin %q, which node %s does not have in: %s.", name, plugin[1], pod.node, plugin[2])
		switch _, hasAgent := f.agents.value[pod.node]; {
		case plugin[1] != podnetwork.OwnType || f.agents.err != nil:
		case !hasAgent:
			found.Next, found.Lead, found.Command = "The agent installs it, and this node has none.", "To see why:", explainNodeCommand(pod.node)
		default:
			found.Next = "Set the chart value agent.cniBinDir to one of these directories. If it is set, delete the node's agent pod, which installs the plugin again."
		}
	case missingLink.MatchString(e.Cause):
		link := cmp.Or(network.Request.HostLink, `that is named as "master"`)
		found.Reason, found.Cause = catalog.LinkMissing, fmt.Sprintf("Node %s lacks the link %s%s.", pod.node, link, output.Prefixed(" for network ", cmp.Or(name, e.Network)))
	case network.Refusal != nil:
		found.Reason, found.Cause, found.Command = "NetworkInvalid", f.describeInvalid(name), editDefinitionCommand(name)
	}
	return found
}

// adviceForReservedIP replaces the advice to ask for another IP, because an interface with a MAC reservation asks for none.
var adviceForReservedIP = map[problem.Code]string{
	problem.AddressInUse: "If the owner has the same MAC address, as a copied VM does, give this interface another one, and restart it. " +
		"Otherwise give the owner or the MAC reservation another IP. To see the owner:",
	problem.AddressNotAllowed: "If that IPReservation is for other namespaces, give this interface another MAC address, or correct the selector. " +
		"Otherwise correct the IP in its spec.hosts. To list the pools and their ranges:",
}

// suggestDefinitions names the networks with this name in any namespace, or else all that use Allod.
func (f HealthFacts) suggestDefinitions(name string) []string {
	all := f.listOwnDefinitions()
	if namesakes := slices.DeleteFunc(slices.Clone(all), func(other string) bool { return path.Base(other) != name }); len(namesakes) > 0 {
		all = namesakes
	}
	if len(all) == 0 {
		return nil
	}
	return []string{"The cluster has " + nameAll("network", all) + "."}
}

// subjectForm keeps a forged Event from putting a flag into an advised command.
var subjectForm = regexp.MustCompile(`^[\w:][\w:./-]*$`)

func (f HealthFacts) withRefusal(found Finding, pod pendingPod, why problem.Cause) Finding {
	subject := cmp.Or(why.Subjects...)
	if subject != "" && !subjectForm.MatchString(subject) {
		return found
	}
	switch why.Code {
	case problem.BadAnnotation, problem.AddressCooling, problem.ReplicasShareIP:
	case problem.ReplicaIPsChanged:
		found.Command = problem.OwnCommand("show addresses -n %s", pod.namespace)
	case problem.PoolFull:
		found.Next, found.Command = forDetails, problem.OwnCommand("explain pool %s", subject) // Only the pool's records tell what helps.
	case problem.NoEligiblePool:
		found.Lead, found.Command = forDetails, problem.OwnCommand("explain pod %s", pod.namespace+"/"+pod.name)
	case problem.AddressNotAllowed:
		found.Command = problem.OwnCommand("show pools")
	case problem.AddressInUse, problem.AddressWithheld:
		found.Command = problem.OwnCommand("who-has %s", subject)
	case problem.AddressKept:
		addr, err := netip.ParseAddr(subject)
		if err != nil || addr.Is4In6() || slices.ContainsFunc(f.snapshot.value.Find(addr), func(at snapshot.Place) bool { return len(at.Slot.Sandboxes()) > 0 }) {
			return found // The Event is old or forged.
		}
		found.Command = problem.OwnCommand("release %s", subject)
		if slices.ContainsFunc(f.snapshot.value.FindInAllSpaces(addr), func(at snapshot.Place) bool { return f.mayBeWantedByOthers(at, pod.namespace) }) {
			found.Next, found.Command = "Choose another IP, or ask its owner whether it may be released. To see the owner:", problem.OwnCommand("who-has %s", subject)
		}
	case problem.WebhookDown:
		i := slices.IndexFunc(f.webhooks.value, func(w webhooks.Webhook) bool { return w.Name == subject })
		if i < 0 {
			return found
		}
		found.Cause, found.Command = "The admission webhook "+subject+" is down, and blocks Allod's writes.", f.webhooks.value[i].Exempt()
	case problem.RolloutBlocked:
		found.Command = problem.KubectlCommand(`patch deployments.apps -n %s %s -p '{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}'`, pod.namespace, subject)
	case problem.OwnerUnreachable:
		found.Lead, found.Command = "For its state and the command:", explainNodeCommand(subject) // The Event can be old or forged, so it is no reason for a taint.
	case problem.OwnerEnding:
		if found.IsAwaited = f.isWithin(arrivalPatience, pod.since); !found.IsAwaited {
			found.State, found.Next = Failed, `The previous pod is slow to stop. If it was deleted by force, stop its sandbox with "crictl stopp" on its node.`
			found.Lead, found.Command = "Otherwise look at that node:", explainNodeCommand(subject)
		}
	default: // also the codes of later versions
		return found
	}
	found.Reason = string(why.Code)
	if why.Code == problem.PoolFull {
		found.State = Failed
	}
	return found
}

// mayBeWantedByOthers keeps a pod's author from having the release of another namespace's address advised, unless it has leaked.
func (f HealthFacts) mayBeWantedByOthers(at snapshot.Place, namespace string) bool {
	hasLeaked := slices.ContainsFunc(f.audit.value.Problems, func(p view.Problem) bool {
		return p.Code == audit.LeakedAddress && p.AddressSpace == at.AddressSpace && p.Allocation != nil && p.Allocation.Address == at.Addr.String()
	})
	return at.Slot.State == block.Allocated && at.Slot.Active.Namespace != namespace && !hasLeaked
}
