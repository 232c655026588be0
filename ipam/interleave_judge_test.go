// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// faults returns what is wrong when nobody is at work. What live pods have must be right at any time; the
// rest after one repair by the collector. lost: a write was lost, and may have left an address to the
// collector.
func (p *play) faults(lost bool) []string {
	out := p.wrongPods(lost)
	p.repair()
	p.dead = nil // the collector has released what they had
	return slices.Concat(out, p.wrong(), p.wrongClaims(), p.wrongBlocks())
}

// wrongPods finds two live pods with one address (INV-1), a live pod whose address no block keeps for it
// (INV-2), and unless leaks are allowed an address without a pod (INV-3).
func (p *play) wrongPods(leaks bool) (out []string) {
	fail := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	stored := map[block.Attachment][]netip.Addr{}
	for _, e := range p.blocks() {
		for a, s := range e.Value.All() {
			if s.State == block.Allocated && s.Type != block.WindowsReserved {
				stored[s.Active.Attachment()] = append(stored[s.Active.Attachment()], a)
			}
		}
	}
	holders := map[netip.Addr]block.Attachment{}
	for key, as := range p.ledger {
		for _, a := range as {
			if _, taken := holders[a]; taken {
				fail("%s is given to two live pods: breaks INV-1", a)
			}
			holders[a] = key
			if !slices.Contains(stored[key], a) {
				fail("%s is attached to %v, and no block says so: breaks INV-2", a, key)
			}
		}
	}
	for key, as := range stored {
		if _, alive := p.ledger[key]; !alive && !p.dead[key] && !leaks {
			fail("%v leaked with %v: breaks INV-3", as, key)
		}
	}
	return out
}

// repair has the collector repair the store once. Pods in the making exist, whatever they have.
func (p *play) repair(making ...string) {
	p.t.Helper()
	err := CollectOnce(p.t.Context(), Cluster{
		Store: p.mem.Store(), Clock: p.clock, Collector: p.c, Wait: p.pass,
		Alive: func(o block.Owner) bool {
			begun := func(id string) bool { return strings.HasPrefix(o.ContainerID, id) }
			return p.ledger[o.Attachment()] != nil || !p.dead[o.Attachment()] && slices.ContainsFunc(making, begun)
		},
		NodeGone: func(name string) bool { return p.renamed && name == "node-a" },
	})
	if err != nil {
		p.t.Fatal(err)
	}
}

// wrongClaims finds affinities that disagree with their blocks (INV-6, INV-15).
func (p *play) wrongClaims() (out []string) {
	fail := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	es, err := p.mem.Store().Affinities.List(p.t.Context(), datastore.Query{})
	if err != nil {
		p.t.Fatal(err)
	}
	routes := map[netip.Prefix]affinityEntry{}
	for _, e := range es {
		if e.Value.State != datastore.Confirmed {
			fail("affinity of %v for %s is left %s", e.Key.Owner, e.Key.CIDR, e.Value.State)
			continue
		}
		if w, ok := routes[e.Key.CIDR]; ok && w.Value.BlockSeq == e.Value.BlockSeq {
			fail("two affinities for %s with sequence %d", e.Key.CIDR, e.Value.BlockSeq)
		} else if !ok || w.Value.BlockSeq < e.Value.BlockSeq {
			routes[e.Key.CIDR] = e
		}
	}
	for _, b := range p.blocks() {
		r, ok := routes[b.Key]
		switch {
		case ok && r.Key.Owner != b.Value.Affinity:
			fail("block %s names %q and %v has the confirmed affinity", b.Key, b.Value.Affinity, r.Key.Owner)
		case !ok && !b.Value.Affinity.IsZero():
			fail("block %s names %v, which has no confirmed affinity", b.Key, b.Value.Affinity)
		case ok && r.Value.BlockSeq > b.Value.Seq:
			fail("block %s has sequence %d, its affinity %d (INV-15)", b.Key, b.Value.Seq, r.Value.BlockSeq)
		}
		delete(routes, b.Key)
	}
	for cidr, r := range routes {
		fail("%v has a confirmed affinity for %s, which does not exist", r.Key.Owner, cidr)
	}
	return out
}

// wrongBlocks finds wrong labels, and hosts with more than they may have.
func (p *play) wrongBlocks() (out []string) {
	fail := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	v, err := p.c.store.ReadCachedView(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	held := map[block.Affinity]int{}
	for _, e := range p.blocks() {
		b := e.Value
		held[b.Affinity]++
		pl, ok := v.PoolOf(b.Pool, b.CIDR)
		if !ok {
			fail("block %s is in no pool", e.Key)
			continue
		}
		if b.Counts().Allocated > 0 && !pl.HasBlock(b.CIDR) {
			fail("block %s is in use, and pool %s has no such block", e.Key, pl.Name)
		}
		if b.Pool != pl.Name {
			fail("block %s of pool %s is labelled %q", e.Key, pl.Name, b.Pool)
		}
		// free > cooling > full: a label may promise too much, never too little.
		rank := []block.Space{block.SpaceFull, block.SpaceReserved, block.SpaceCooling, block.SpaceFree}
		if want := v.WithLabels(b, pl).Space; slices.Index(rank, b.Space) < slices.Index(rank, want) {
			fail("block %s is labelled %s and is %s", e.Key, b.Space, want)
		}
		for a, s := range b.All() {
			if s.State == block.Allocated && p.strict && v.Config.StrictAffinity && !b.Affinity.IsZero() && b.Affinity != block.Host(s.Active.Node) {
				fail("strictAffinity: %s is used by %s and of %v", a, s.Active.Node, b.Affinity)
			}
		}
	}
	for a, n := range held {
		if limit := v.Config.MaxBlocksPerHost; limit > 0 && n > limit && !a.IsZero() && (!p.claimed || a != block.Host("node-b")) {
			fail("%v has %d blocks, the limit is %d", a, n, limit)
		}
	}
	return out
}
