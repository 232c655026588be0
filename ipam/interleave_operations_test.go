// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/pool"
)

// look reads all that can be read of the first address of the pool; each answer must
// make sense by itself (INV-12, INV-13).
func (p *play) look(c *Client, _ string) error {
	a := netip.MustParseAddr("10.0.0.1")
	at, err := c.AssignmentAttributes(p.t.Context(), a)
	if errors.Is(err, ErrNotInPool) {
		return err
	}
	if err != nil && !errors.Is(err, ErrNotAllocated) {
		return fmt.Errorf("attributes: %w", err)
	}
	if err == nil && at.State == block.Allocated && (at.Handle == "" || !at.Block.Contains(a)) {
		return fmt.Errorf("attributes are %+v", at)
	}
	used, err := c.Utilization(p.t.Context())
	if err != nil {
		return err
	}
	for _, u := range used.Pools {
		sum := new(big.Int)
		for _, n := range []*big.Int{u.Allocated, u.Cooling, u.Reserved, u.Available} {
			sum.Add(sum, n)
		}
		if sum.Cmp(u.Capacity) != 0 {
			return fmt.Errorf("pool %s does not add up: %+v", u.Name, u.Usage)
		}
	}
	if _, err := c.IPsByHandle(p.t.Context(), SandboxHandle("net", "a0"), ""); err != nil {
		return err
	}
	if _, err := c.AttachmentIPs(p.t.Context(), pod("", "", "a0").Attachment(), "node-a"); err != nil {
		return err
	}
	if _, err := c.NumReservedIPsInCIDR(p.t.Context(), netip.MustParsePrefix("10.0.0.0/29")); err != nil {
		return err
	}
	err = c.Ready(p.t.Context(), AutoAssignRequest{Num4: 1, Host: pool.Node{Name: "node-a"}, Use: pool.UseWorkload})
	if errors.Is(err, ErrNoPool) { // to look is several operations: the pool may go in between
		return ErrNotInPool
	}
	return err
}

// replace ends the pool and puts another over its range, with blocks of another size, of
// which somebody takes all: late, so that no claim is taken for one in the making.
func (p *play) replace(c *Client, id string) error {
	ctx := p.t.Context()
	p.pass(home.PendingLifetime + time.Second)
	pools := p.mem.Store().Pools
	e, err := pools.Get(ctx, "v4")
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	later := p.mem.Store().PoolStatus != nil
	if later {
		err = pools.Delete(ctx, e)
	}
	if err == nil {
		err = c.ReleasePoolAffinities(ctx, "v4")
	}
	if err == nil && !later {
		err = pools.Delete(ctx, e)
	}
	if err == nil && later {
		_, err = c.ReconcilePools(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	blocks := 1 << (31 - e.Value.Spec.CIDR.Bits())
	spec := pool.Spec{CIDR: e.Value.Spec.CIDR, BlockSize: 31}
	if _, err := pools.Create(ctx, "next", pool.Pool{Name: "next", Spec: spec.WithDefaults()}); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	if later {
		if _, err := c.ReconcilePools(ctx); err != nil {
			return err
		}
	}
	for i := range blocks {
		_ = p.attachAs(c, fmt.Sprint(id, i), fmt.Sprint("node-", i), 2, 0) // it may not be activated, or others have taken of it
	}
	return nil
}

// editAndActivate changes the spec of the pool, and has activation decide on the change.
func (p *play) editAndActivate(c *Client, change func(*pool.Spec)) error {
	if err := p.edit("v4", change); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	_, err := c.ReconcilePools(p.t.Context())
	return err
}

// narrow cuts the pool down to its second block. It puts another pool with blocks of another size in the
// place of the first one, and somebody takes all of that. As in replace, it comes late.
func (p *play) narrow(c *Client, id string) error {
	p.pass(home.PendingLifetime + time.Second)
	if err := p.editAndActivate(c, toCIDR(keptBlock)); err != nil {
		return err
	}
	spec := pool.Spec{CIDR: netip.MustParsePrefix(cutBlock), BlockSize: 31}
	if _, err := p.mem.Store().Pools.Create(p.t.Context(), "rest", pool.Pool{Name: "rest", Spec: spec.WithDefaults()}); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	if _, err := c.ReconcilePools(p.t.Context()); err != nil {
		return err
	}
	for i := range 2 {
		r := request(pod(fmt.Sprint("node-", i), fmt.Sprint(id, i), fmt.Sprint(id, i)), 2, 0)
		r.Pools4 = []string{"rest"}
		_, _ = p.attach(c, r) // it is not active if the narrowing was refused
	}
	return nil
}

// The two blocks of a pool of 10.0.0.0/29.
const cutBlock, keptBlock = "10.0.0.0/30", "10.0.0.4/30"

// An operation is done by one process; id makes the pods that it creates its own.
type operation struct {
	name string
	run  func(p *play, c *Client, id string) error
}

// removing are the operations that release, delete, replace or resize blocks or pools. Each meets late writes of
// every operation, see TestFaultInterleavingsLate.
var removing = []string{
	"release a", "release a empty", "release b empty", "release all a", "release pool", "delete pool", "replace pool",
	"disable pool", "split pool", "rename a", "reclaim b", "collect", "gc a", "collector", "edit ranges", "widen", "narrow",
}

func operations() []operation {
	attach := func(node string, n4, n6 int) func(*play, *Client, string) error {
		return func(p *play, c *Client, id string) error { return p.attachAs(c, id, node, n4, n6) }
	}
	release := func(node string, empty bool) func(*play, *Client, string) error {
		return func(p *play, c *Client, _ string) error {
			for _, cidr := range []string{"10.0.0.0/30", "10.0.0.4/30"} {
				k := datastore.AffinityKey{Owner: block.Host(node), CIDR: netip.MustParsePrefix(cidr)}
				if err := c.ReleaseAffinity(p.t.Context(), k, empty); err != nil {
					return err
				}
			}
			return nil
		}
	}
	change := func(set func(*pool.Pool)) func(*play, *Client, string) error {
		return func(p *play, _ *Client, _ string) error { return p.changePool(set) }
	}
	config := func(set func(*datastore.Config)) func(*play, *Client, string) error {
		return func(p *play, c *Client, _ string) error {
			cfg, err := c.Config(p.t.Context())
			if err != nil {
				return err
			}
			set(&cfg)
			return c.SetConfig(p.t.Context(), cfg)
		}
	}
	return []operation{
		{"attach a", attach("node-a", 1, 0)},
		{"attach a'", attach("node-a", 3, 0)},
		{"attach b", attach("node-b", 1, 0)},
		{"dual b", attach("node-b", 2, 1)},
		{"attach c", attach("node-c", 1, 0)},
		{"strict on", config(func(c *datastore.Config) { c.StrictAffinity = true })},
		{"strict off", config(func(c *datastore.Config) { c.StrictAffinity = false })},
		{"restart", func(p *play, c *Client, id string) error {
			_, err := p.attach(c, request(pod("node-a", "r0", id), 1, 1))
			for _, other := range []string{"first", "second", "third"} { // the last sandbox of a pod is alive
				if o := pod("", "", other).Attachment(); other != id && err == nil {
					delete(p.ledger, o)
					p.dead[o] = true
				}
			}
			return err
		}},
		{"late DEL", func(p *play, c *Client, _ string) error { return p.detach(c, pod("node-a", "r0", "old")) }},
		{"detach a", func(p *play, c *Client, _ string) error { return p.detach(c, pod("node-a", "a0", "a0")) }},
		{"given a", func(p *play, c *Client, id string) error { return p.attachAs(c, id, "node-a", 0, 0, "10.0.0.1") }},
		{"assign b", func(p *play, c *Client, id string) error {
			o := pod("node-b", id, id)
			r := AssignIPRequest{AutoAssignRequest: request(o, 1, 0).AutoAssignRequest, Addr: netip.MustParseAddr("10.0.0.2")}
			r.Handle, r.Type = SandboxHandle("net", id), block.Workload
			got, err := c.AssignIP(p.t.Context(), r)
			if err == nil {
				p.ledger[o.Attachment()] = []netip.Addr{got.Addr}
			}
			return err
		}},
		{"release a", release("node-a", false)},
		{"release a empty", release("node-a", true)},
		{"release b empty", release("node-b", true)},
		{"ensure a", func(p *play, c *Client, _ string) error {
			_, err := c.EnsureBlock(p.t.Context(), EnsureBlockRequest{V4: true, Host: pool.Node{Name: "node-a"}})
			return err
		}},
		{"claim b", func(p *play, c *Client, _ string) error {
			claimed, _, err := c.ClaimAffinity(p.t.Context(), pool.Node{Name: "node-b"}, netip.MustParsePrefix("10.0.0.0/30"))
			p.claimed = p.claimed || len(claimed) > 1 // of the pool that has come in the place of the first
			return err
		}},
		{"release all a", func(p *play, c *Client, _ string) error {
			return c.ReleaseHostAffinities(p.t.Context(), "node-a", false)
		}},
		{"release pool", func(p *play, c *Client, _ string) error { return c.ReleasePoolAffinities(p.t.Context(), "v4") }},
		{"collect", func(p *play, c *Client, _ string) error {
			_, err := c.CollectBlocks(p.t.Context(), nil, 0)
			return err
		}},
		{"gc a", func(p *play, c *Client, _ string) error {
			valid := []block.Attachment{pod("", "", "first").Attachment(), pod("", "", "second").Attachment(), pod("", "", "third").Attachment()}
			_, err := c.DetachOthers(p.t.Context(), "net", "node-a", valid)
			if err == nil {
				delete(p.ledger, pod("", "", "a0").Attachment())
			}
			return err
		}},
		{"auto b", func(p *play, c *Client, id string) error {
			o := pod("node-b", id, id)
			r := request(o, 1, 0).AutoAssignRequest
			r.Handle, r.Type = SandboxHandle("net", id), block.Workload
			got, err := c.AutoAssign(p.t.Context(), r)
			if err == nil {
				p.ledger[o.Attachment()] = addrs(got.All())
			}
			return err
		}},
		{"free handle a", func(p *play, c *Client, _ string) error {
			_, err := c.ReleaseByHandle(p.t.Context(), SandboxHandle("net", "a0"), "")
			if err == nil {
				delete(p.ledger, pod("", "", "a0").Attachment())
			}
			return err
		}},
		{"free addresses a", func(p *play, c *Client, _ string) error {
			key := pod("", "", "a0").Attachment()
			var rs []Release
			for _, a := range p.ledger[key] {
				rs = append(rs, Release{Release: block.Release{Addr: a, Handle: SandboxHandle("net", "a0")}})
			}
			_, err := c.ReleaseIPs(p.t.Context(), rs)
			if err == nil {
				delete(p.ledger, key)
			}
			return err
		}},
		{"change owner a", func(p *play, c *Client, id string) error {
			before, after := pod("node-a", "a0", "a0"), pod("node-a", id, id)
			held := p.ledger[before.Attachment()]
			if len(held) != 1 {
				return errRefused
			}
			handle := SandboxHandle("net", id)
			_, err := c.SetOwner(p.t.Context(), held[0], block.OwnerUpdate{Handle: &handle, Active: &after},
				block.OwnerPrecondition{Active: &before, Alternate: &block.Owner{}})
			if err == nil {
				delete(p.ledger, before.Attachment())
				p.ledger[after.Attachment()] = held
			}
			return err
		}},
		{"windows c", func(p *play, c *Client, _ string) error {
			h := block.HostReserved{StartOfBlock: 1, EndOfBlock: 1}
			_, err := c.EnsureBlock(p.t.Context(), EnsureBlockRequest{V4: true, Host: pool.Node{Name: "node-c"}, Reserved4: h})
			return err
		}},
		{"look", (*play).look},
		{"edit pool", change(func(q *pool.Pool) { q.Spec.NATOutgoing = !q.Spec.NATOutgoing })},
		{"disable pool", change(func(q *pool.Pool) { q.Spec.Disabled = true })},
		{"delete pool", func(p *play, _ *Client, _ string) error {
			pools := p.mem.Store().Pools
			e, err := pools.Get(p.t.Context(), "v4")
			if err == nil {
				err = pools.Delete(p.t.Context(), e)
			}
			if err != nil {
				return fmt.Errorf("%w: %w", errRefused, err)
			}
			return nil
		}},
		{"replace pool", (*play).replace},
		{"edit ranges", func(p *play, c *Client, _ string) error {
			return p.editAndActivate(c, func(s *pool.Spec) { s.Ranges = []pool.AddressRange{rangeOf("", "10.0.0.1-10.0.0.2")} })
		}},
		{"widen", func(p *play, c *Client, _ string) error { return p.editAndActivate(c, toCIDR("10.0.0.0/28")) }},
		{"narrow", (*play).narrow},
		{"split pool", func(p *play, c *Client, _ string) error {
			_, err := c.SplitPool(p.t.Context(), SplitRequest{Pool: "v4", Into: 2})
			return err
		}},
		{"rename a", func(p *play, c *Client, _ string) error {
			p.renamed = true
			_, err := c.RenameNode(p.t.Context(), RenameNodeRequest{From: "node-a", To: "node-z"})
			return err
		}},
		{"reclaim b", (*play).reclaim},
		{"collector", func(p *play, _ *Client, _ string) error { p.repair("first", "second", "third"); return nil }},
		{"reconcile", func(p *play, c *Client, _ string) error {
			_, err := c.ReconcilePools(p.t.Context())
			return err
		}},
		{"reserve", func(p *play, _ *Client, _ string) error {
			_, err := p.mem.Store().Reservations.Create(p.t.Context(), "more", pool.Reservation{
				Name: "more", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.3/32")},
			})
			if err != nil {
				return errRefused
			}
			return nil
		}},
		{"unreserve", func(p *play, _ *Client, _ string) error {
			e, err := p.mem.Store().Reservations.Get(p.t.Context(), "rsv")
			if err == nil {
				err = p.mem.Store().Reservations.Delete(p.t.Context(), e)
			}
			if err != nil {
				return errRefused
			}
			p.pass(time.Millisecond)
			return nil
		}},
	}
}

// reclaim has node-b ask for addresses until it has every block that it may have.
func (p *play) reclaim(c *Client, id string) error {
	p.pass(2 * home.MinTenure)
	for i := range 4 {
		if err := p.attachAs(c, fmt.Sprint(id, i), "node-b", 2, 0); err != nil {
			return err
		}
	}
	return nil
}

func (p *play) attachAs(c *Client, id, node string, n4, n6 int, given ...string) error {
	_, err := p.attach(c, with(request(pod(node, id, id), n4, n6), given...))
	return err
}

func (p *play) changePool(change func(*pool.Pool)) error {
	pools := p.mem.Store().Pools
	e, err := pools.Get(p.t.Context(), "v4")
	if err == nil {
		change(&e.Value)
		_, err = pools.Update(p.t.Context(), e)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return nil
}
