// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/hosts"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/text/macaddr"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// listHostAddrs returns the addresses that hosts have for the MAC addresses of a VM's interfaces.
func listHostAddrs(s snapshot.Snapshot, macs map[string]string) (addrs []netip.Addr) {
	for _, text := range macs {
		mac, _ := macaddr.Parse(text) // KubeVirt refuses a malformed one
		for _, e := range hosts.WithMAC(s.AllReservations(), mac) {
			addrs = append(addrs, e.Addr)
		}
	}
	return addrs
}

// explainHosts returns a finding for each of the places whose interface has a host with another address, or one that is
// in conflict. vmi is zero unless they are a VM's. The row of an address names its host in any case.
func (k requestCase) explainHosts(places []snapshot.Place, vmi vmipam.Instance) (all findings, afterRestart survival) {
	afterRestart = survives
	for _, at := range places {
		ifName, reservations := k.ownerAt(at).IfName, k.s.In(at.AddressSpace).Reservations
		entries := hosts.WithMAC(reservations, podrequest.FindMAC(ifName, k.pod, vmi))
		entries = slices.DeleteFunc(entries, func(e hosts.Entry) bool { return e.Addr.Is4() != at.Addr.Is4() })
		inPool := slices.DeleteFunc(slices.Clone(entries), func(e hosts.Entry) bool { return !at.Pool.Spec.CIDR.Contains(e.Addr) })
		by := k.findRequestFor(at.Addr)
		_, obstacle := choice.Decide(choice.Facts{Num4: 1, Num6: 1, Reserved: podrequest.DescribeReserved(reservations, inPool)})
		if obstacle == nil && len(inPool) > 0 && inPool[0].Addr != at.Addr {
			obstacle = permit.CheckFitsLAN(inPool[0], at.Pool, reservations)
		}
		if obstacle != nil && by == "" {
			all.add("the next start will fail: "+obstacle.Error(), "")
			afterRestart = survivesNot
			continue
		}
		if len(entries) == 0 || slices.ContainsFunc(entries, func(e hosts.Entry) bool { return e.Addr == at.Addr }) {
			continue
		}
		host := slices.Concat(inPool, entries)[0]
		what := fmt.Sprintf("interface %s has %s, and not %s, the IP of its %s", ifName, at.Addr, host.Addr, host)
		holders := k.s.In(at.AddressSpace).Find(host.Addr)
		switch {
		case by != "":
			all.add(what+", because "+by+" names the IP, and that wins", "To use the host's IP, remove that request, and restart the pod or the VM.")
		case len(inPool) > 0 && len(holders) > 0 && holders[0].Slot.State == block.Allocated && !holders[0].Slot.IsForeign():
			all.add(what+", which "+snapshot.OwnerOf(holders[0].Slot)+" has", "Do not restart before that owner has given the IP up, or the start will wait for it (docs/static-ips.md).")
			afterRestart = survivesNot
		case len(inPool) > 0:
			all.add(what, "A new or changed host takes effect at the next start of the pod or the VM.")
			afterRestart = survivesNot
		default:
			all.add(what, "A host's IP counts only if it lies in a pool that the interface may use, such as "+at.Pool.Name+
				". That pool must belong to the network, and select the namespace and the node.")
		}
	}
	return all, afterRestart
}

// findRequestFor names the annotation by which the pod asks for addr, or returns "".
func (k requestCase) findRequestFor(addr netip.Addr) string {
	for _, asked := range podrequest.ListAllStatic(k.name, k.pod) {
		if asked.Addr == addr {
			return asked.By
		}
	}
	for _, n := range slices.Concat(k.pod.FirstNetwork, k.pod.Networks) {
		if ofMultus, _ := annotation.Addrs("ips", strings.Join(n.IPs, ",")); slices.Contains(ofMultus, addr) {
			return "the annotation for Multus"
		}
	}
	return ""
}
