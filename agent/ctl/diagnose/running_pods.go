// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// This file finds the pods that run, but without what they ask for, or with an IP that is not theirs.

const podLacksNetwork = "PodLacksNetwork"

// forPod returns a finding with the remedy for one of its pods, if that is a restart. Deleting a launcher would switch its VM off.
func (f Finding) forPod(name string) Finding {
	switch {
	case f.Code != podLacksNetwork && f.Code != catalog.LinkRecreated:
	case isLauncher(name):
		f.Next, f.Command = "Migrate or restart the VM, which gives it a new pod.", problem.Command{}
	default:
		f.Next, f.Command = catalog.Find(f.Code).Remedy, namespacedCommand("delete pod", name)
	}
	return f
}

func isLauncher(pod string) bool { return strings.Contains(pod, "/virt-launcher-") }

// addMisfittingIPs warns of static IPs outside the pools of their networks, which an ADD accepts.
func (f HealthFacts) addMisfittingIPs(p *Part) {
	for _, pod := range f.runningPods {
		if !slices.Contains(pod.ours, annotation.AddrsKey) && !slices.Contains(pod.ours, annotation.ReplicaIPsKey) {
			continue
		}
		for _, a := range pod.report.Annotated {
			if slices.Contains(f.added[pod.uid], a.Interface) && f.isOutsideNetwork(a.Network, a.Addr) {
				p.add(Finding{
					Code: "AddressOutsideNetwork", Evidence: f.describePoolsOf(a.Network), Lead: forDetails, Command: problem.OwnCommand("explain pod %s", pod.name),
					Cause: fmt.Sprintf("Pod %s has %s, which is outside the pools of its network, and so may not work there.", pod.name, a.Addr),
				})
			}
		}
	}
}

// isOutsideNetwork reports whether addr lies in none of the pools of a network that Allod serves.
func (f HealthFacts) isOutsideNetwork(definition string, addr netip.Addr) bool {
	network := f.definitions.value[definition]
	return network.IsServed() && !f.lacksPools(network.Request.ListPools()) && !podrequest.IsInPoolsOf(serve.RequestOf(network.Request), addr, f.snapshot.value.AllPools())
}

// mayAskForIP reports whether the pod names an IP, or has the annotation whose entries can.
func (p runningPod) mayAskForIP() bool {
	canNameIP := func(key string) bool {
		return key == annotation.AddrsKey || key == annotation.ReplicaIPsKey || key == annotation.NetworksKey
	}
	return slices.ContainsFunc(p.ours, canNameIP) || slices.ContainsFunc(p.networks, func(n multus.Network) bool { return len(n.IPs) > 0 })
}

// addRouterUsers warns of a running pod that has the gateway of a network's routes by chance. A pod that is the router asks for
// that IP, or has it as a host. The record does not say that, so an absent pod cannot be judged.
func (f HealthFacts) addRouterUsers(p *Part, definition string) {
	r := f.definitions.value[definition].Request
	for _, router := range r.Routers {
		for _, at := range f.snapshot.value.In(r.AddressSpace).Find(router) {
			i := slices.IndexFunc(f.runningPods, func(pod runningPod) bool { return pod.uid == at.Slot.Active.PodUID })
			if at.Slot.State != block.Allocated || i < 0 || f.runningPods[i].mayAskForIP() || f.isHost(router) {
				continue
			}
			p.add(Finding{
				Code: "RouterIPInUse", Pools: []string{at.Pool.Name}, Pods: []string{f.runningPods[i].name}, Command: problem.OwnCommand("who-has %s", router.String()),
				Cause: fmt.Sprintf("Network %s names %s as a gateway, but that IP is allocated to %s.", definition, router, at.Slot.DescribeOwner()),
			})
		}
	}
}

func (f HealthFacts) isHost(addr netip.Addr) bool {
	return slices.ContainsFunc(f.snapshot.value.Reservations, func(r pool.Reservation) bool {
		return slices.ContainsFunc(r.Hosts, func(m pool.MACReservation) bool { return slices.Contains(m.Addrs, addr) })
	})
}

// findAddedInterfaces returns, by the UID of each running pod, the interfaces that an ADD has served.
func (f HealthFacts) findAddedInterfaces() map[string][]string {
	added := map[string][]string{}
	if len(f.runningPods) == 0 {
		return added
	}
	for _, p := range f.runningPods {
		added[p.uid] = nil
	}
	for _, b := range f.snapshot.value.AllBlocks() {
		for _, slot := range b.All() {
			for _, o := range slot.Sandboxes() {
				if _, isWanted := added[o.PodUID]; isWanted && !block.IsRebuilt(slot) {
					added[o.PodUID] = append(added[o.PodUID], o.IfName)
				}
			}
		}
	}
	return added
}

// listLacking returns the networks of Allod that a pod asks for and lacks. A network without a definition counts if the pod has an annotation for Allod.
func (f HealthFacts) listLacking(pod runningPod) (names []string) {
	for _, n := range pod.lacking {
		network, exists := f.definitions.value[n.Definition()]
		if (network.IPAM == podnetwork.Allod || (!exists && f.definitions.err == nil && len(pod.ours) > 0)) && !slices.Contains(f.added[pod.uid], n.Interface) {
			names = append(names, n.Definition())
		}
	}
	return names
}

// listForeignIPs returns the IPs that a pod is known to have from another plugin.
func (f HealthFacts) listForeignIPs(pod runningPod) (addrs []netip.Addr) {
	namesFirst := len(pod.networks) > 0 && pod.networks[0].Interface == kubeobjects.FirstInterface
	if f.isBeside(pod.node) && !namesFirst && !slices.Contains(f.added[pod.uid], kubeobjects.FirstInterface) {
		addrs = slices.Clone(pod.report.IPs)
	}
	for _, a := range pod.report.Annotated {
		if f.definitions.value[a.Network].IPAM == podnetwork.Other && !slices.Contains(f.added[pod.uid], a.Interface) {
			addrs = append(addrs, a.Addr)
		}
	}
	return addrs
}

// mayAssign reports whether a pod can get addr from a pool unasked, once no other pod reports it.
func mayAssign(p pool.Pool, addr netip.Addr, reserved *pool.ReservationIndex) bool {
	isReserved := func(r pool.Reservation) bool { return r.Name != withheld.ReservationName("") && r.AppliesTo(p) }
	return p.Spec.CIDR.Contains(addr) && !p.Spec.IsOutsideRanges(addr) && !p.Spec.Disabled && !slices.ContainsFunc(reserved.At(addr), isReserved)
}

// addSharedPools warns of the pools in which another plugin assigns IPs. A migration shares its pools on purpose.
func (f HealthFacts) addSharedPools(p *Part) {
	var users groups[string, [2]string] // by pool: the pod and its IP
	reserved := pool.IndexReservations(f.snapshot.value.Reservations)
	for _, pod := range f.runningPods {
		for _, addr := range f.listForeignIPs(pod) {
			for _, shared := range f.snapshot.value.Pools {
				if mayAssign(shared, addr, reserved) && migration.SourceOf(shared) == "" {
					users.add(shared.Name, [2]string{pod.name, addr.String()})
				}
			}
		}
	}
	for name, uses := range users.all {
		found := Finding{Code: "PoolSharedWithPlugin", Pools: []string{name}}
		var texts []string
		for _, use := range uses {
			found.Pods, texts = append(found.Pods, use[0]), append(texts, use[1]+" to pod "+use[0])
		}
		found.Cause = fmt.Sprintf("Another plugin assigns IPs of pool %s, so two pods can get the same IP. It has given %s.", name, plaintext.FirstFew(texts))
		p.add(found)
	}
}

// addIgnoredAnnotations warns before a pod loses an IP that its author believes to be fixed.
func (f HealthFacts) addIgnoredAnnotations(p *Part) {
	var byCause groups[string, string]
	for _, pod := range f.runningPods {
		if why := f.describeIgnored(pod); why != "" {
			byCause.add(why, pod.name)
		}
	}
	for why, pods := range byCause.all {
		p.add(Finding{
			Code: "AnnotationIgnored", Pods: pods, Cause: why, Evidence: []string{"That concerns " + nameAll("pod", pods) + "."},
			Lead: forDetails, Command: problem.OwnCommand("explain pod %s", pods[0]),
		})
	}
}

func (f HealthFacts) describeIgnored(pod runningPod) string {
	const start = "The annotation %s has no effect, because "
	misplaced := slices.DeleteFunc(slices.Clone(f.misplaced.value[pod.statefulSet]), func(key string) bool { return slices.Contains(pod.ours, key) })
	switch {
	case len(pod.misspelt) > 0:
		return fmt.Sprintf(start+"its prefix is not %s.", pod.misspelt[0], annotation.Prefix)
	case pod.unmet != "":
		return fmt.Sprintf(start+"it is for another product, and the IP that it asks for is in a pool of Allod.", pod.unmet)
	case len(misplaced) > 0:
		return fmt.Sprintf(start+"it is on the StatefulSet itself, and not in spec.template.metadata.annotations.", misplaced[0])
	case len(pod.ours) == 0 || len(f.added[pod.uid]) > 0 || f.mayUseAllod(pod.node, pod.networks):
		return ""
	case len(pod.networks) == 0:
		return fmt.Sprintf(start+"the pod asks for no network with %s, and its eth0 is not Allod's.", pod.ours[0], multus.NetworksKey)
	}
	return fmt.Sprintf(start+`network %s does not have the ipam type "allod".`, pod.ours[0], pod.networks[0].Definition())
}

// mayUseAllod is false if other plugins are known to serve all networks of a pod.
func (f HealthFacts) mayUseAllod(nodeName string, networks []multus.Network) bool {
	return !f.isBeside(nodeName) || slices.ContainsFunc(networks, func(n multus.Network) bool { return f.definitions.value[n.Definition()].IPAM != podnetwork.Other })
}
