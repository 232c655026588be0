// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"cmp"
	"iter"
	"net/netip"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/block"
)

var (
	_ gc.ReportLookup    = (*Cache)(nil)
	_ gc.InterfaceLookup = (*Cache)(nil)
)

// Reported implements gc.ReportLookup.
func (c *Cache) Reported(wanted func(netip.Addr) bool) (holders iter.Seq[owner.Holder], current bool) {
	_, _, current = c.pods.Get(0) // only asks whether the watch works
	return c.listReports(wanted), current
}

// listReports yields the wanted addresses of all pods. It lists the pods again for each iteration.
func (c *Cache) listReports(wanted func(netip.Addr) bool) iter.Seq[owner.Holder] {
	return func(yield func(owner.Holder) bool) {
		var annotated []owner.Holder // they come last, because a pod's author can forge them
		for _, p := range c.pods.All() {
			if p.finished || p.hostNetwork || p.node.Value() == "" {
				continue
			}
			for i, addr := range p.addrs() {
				if !wanted(addr) {
					continue
				}
				h := owner.Holder{Type: block.Workload, Addr: addr, Owner: p.ownerOf(i)}
				if i >= int(p.inStatus) {
					annotated = append(annotated, h)
				} else if !yield(h) {
					return
				}
			}
		}
		for _, h := range annotated {
			if !yield(h) {
				return
			}
		}
	}
}

// ownerOf returns the owner of the pod's reported address with index i.
func (p *namedPod) ownerOf(i int) block.Owner {
	return block.Owner{
		Namespace: p.namespace.Value(), Pod: p.name, PodUID: cmp.Or(p.static, p.uid.String()), Node: p.node.Value(),
		IfName: cmp.Or(p.interfaceOf(i), kubeobjects.FirstInterface),
	}
}

// IsOnOtherInterface implements gc.InterfaceLookup. An address that the annotation lists without an interface may be on
// any of them.
func (c *Cache) IsOnOtherInterface(h owner.Holder) bool {
	p, exists, _ := c.pods.Get(keyOf(h.Namespace, h.Pod))
	if !exists {
		return false
	}
	isReported := false
	for i, addr := range p.addrs() {
		if addr != h.Addr {
			continue
		}
		if on := p.interfaceOf(i); on == "" || on == h.IfName {
			return false
		}
		isReported = true
	}
	return isReported
}

// NodeUID returns the UID of a node, or "" if no such node is known.
func (c *Cache) NodeUID(name string) string {
	n, _, _ := c.nodes.Get(name)
	return n.UID
}

// NodesOfPodsWithClaims returns, by the pod's UID, the node of each pod that has ResourceClaims and has not finished.
// Such a pod may have addresses that only its claims report.
func (c *Cache) NodesOfPodsWithClaims() map[string]string {
	nodes := map[string]string{}
	for _, p := range c.pods.Select(func(p *namedPod) bool { return p.hasClaims && !p.finished }) {
		nodes[p.uid.String()] = p.node.Value()
	}
	return nodes
}
