// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/datastore"
)

func stages() []stage {
	always := []string{
		"attach a", "attach a'", "attach b", "detach a", "release a", "release a empty", "release b empty",
		"given a", "assign b", "gc a", "edit pool", "disable pool", "delete pool", "reserve", "unreserve",
		"ensure a", "claim b", "release all a", "release pool", "collect",
		"auto b", "replace pool", "free handle a", "free addresses a", "change owner a", "windows c", "look",
	}
	editing := []string{"attach a", "attach b", "given a", "detach a", "ensure a", "edit ranges", "widen", "narrow", "reconcile"}
	settings := func(set func(*datastore.Config)) func(*play) {
		return func(p *play) { p.config(set) }
	}
	strict := settings(func(c *datastore.Config) { c.StrictAffinity = true })
	limited := settings(func(c *datastore.Config) { c.MaxBlocksPerHost = 1 })
	both := settings(func(c *datastore.Config) { c.StrictAffinity, c.MaxBlocksPerHost = true, 1 })
	two := func(p *play) { p.pool("v4", "10.0.0.0/29", size(30)) }
	one := func(p *play) { p.pool("v4", "10.0.0.0/30", size(30)) }
	used := func(p *play) { p.mustAttach(pod("node-a", "a0", "a0"), 1, 0) }
	left := func(p *play) { leave(p.world, "node-a", 1) }
	unowned := func(p *play) {
		p.mustAttach(pod("node-c", "c0", "c0"), 1, 0)
		p.releaseAffinity("node-c", p.blocks()[0].Key.String())
	}
	full := func(p *play) {
		p.mustAttach(pod("node-a", "a0", "a0"), 3, 0)
		p.reserve("rsv", p.free().String()+"/32")
	}
	cooling := func(p *play) {
		p.config(func(c *datastore.Config) { c.IPCooldown = 20 * time.Minute })
		used(p)
		o := pod("node-a", "a9", "a9")
		p.mustAttach(o, 3, 0)
		p.mustDetach(o)
	}
	restarted := func(p *play) {
		p.pool("v6", "fd00::/125", size(126))
		o := pod("node-a", "r0", "old")
		p.mustAttach(o, 1, 1)
		delete(p.ledger, o.Attachment())
		p.dead[o.Attachment()] = true
	}
	all := func(fs ...func(*play)) func(*play) {
		return func(p *play) {
			for _, f := range fs {
				f(p)
			}
		}
	}
	return []stage{
		{name: "new pool", setup: two, ops: always},
		{name: "new pool of one block", setup: one, ops: always},
		{name: "new pool, strict, one block a host", setup: all(two, both), ops: always},
		{name: "in use", setup: all(two, used), ops: always},
		{name: "in use, one block", setup: all(one, used), ops: always},
		{name: "in use, strict", setup: all(two, strict, used), ops: always},
		{name: "left, one block", setup: all(one, left), ops: always},
		{name: "left, strict, one block a host", setup: all(two, both, left), ops: always},
		{name: "without owner", setup: all(one, unowned), ops: always},
		{name: "without owner, one block a host", setup: all(two, limited, unowned), ops: always},
		{name: "full but for a reservation", setup: all(one, full), ops: always},
		{name: "stale lists", setup: all(two, used), stale: 3, ops: always},
		{name: "stale lists, one block", setup: all(one, left), stale: 4, ops: always},
		{name: "stale lists, strict, one block a host", setup: all(two, both, left), stale: 3, ops: always},
		{name: "a clock behind", setup: all(two, used), skew: -time.Hour, ops: always},
		{name: "a clock ahead", setup: all(one, left), skew: time.Hour, ops: always},
		{name: "cooling, a clock behind", setup: all(one, cooling), skew: -time.Hour, ops: always},
		{name: "three hosts, strict", setup: all(two, strict, used, func(p *play) { p.mustAttach(pod("node-b", "b0", "b0"), 1, 0) }), ops: append(always, "strict off", "strict on", "attach c")},
		{name: "three hosts, loose", setup: all(two, used, func(p *play) { p.mustAttach(pod("node-b", "b0", "b0"), 2, 0) }), ops: append(always, "strict off", "strict on", "attach c")},
		{name: "admitted later", setup: all((*play).activateLater, two, (*play).reconcile), ops: []string{
			"attach a", "attach b", "given a", "ensure a", "auto b", "replace pool", "release pool", "delete pool", "disable pool", "claim b", "reconcile",
		}},
		{name: "admitted later, in use", setup: all((*play).activateLater, one, (*play).reconcile, used), ops: []string{
			"attach a", "attach b", "detach a", "given a", "replace pool", "release pool", "delete pool", "reconcile",
		}},
		{name: "edited", setup: two, ops: editing},
		{name: "edited, left", setup: all(two, left), ops: editing},
		{name: "edited, admitted later", setup: all((*play).activateLater, two, (*play).reconcile), ops: editing},
		{name: "edited, admitted later, left", setup: all((*play).activateLater, two, (*play).reconcile, left), ops: editing},
		{name: "edited, admitted later, in use", setup: all((*play).activateLater, two, (*play).reconcile, used), ops: editing},
		{name: "restarted", setup: all(one, restarted), ops: []string{
			"restart", "late DEL", "dual b", "gc a", "release a", "release b empty", "attach b", "edit pool", "reserve", "attach a'",
		}},
	}
}

// free returns a free address of the only block.
func (p *play) free() netip.Addr {
	for a := range p.blocks()[0].Value.Free() {
		return a
	}
	p.t.Fatal("no address is free")
	return netip.Addr{}
}
