// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// longestPause is the longest time between two attempts to get an address.
const longestPause = time.Minute

// addresses carries out the choices of tunnel.Needs.ChooseAddress in the store.
type addresses struct {
	agent    Agent
	attempts map[tunnel.Type]attempt
	verified []tunnel.HostRoute // the routes for which rereadIfOutranked has last read
	reads    int                // how often it has read for them
}

// attempt is the last try to get an address. The search of a full pool reads many blocks, so
// the same attempt is repeated after growing pauses (case T66).
type attempt struct {
	choice tunnel.AddressChoice
	err    error
	at     time.Time
	pause  time.Duration
}

// listHeld returns all allocations of the node, as last seen.
func (a *addresses) listHeld() (all []tunnel.Allocation) {
	for _, e := range a.agent.Cache.LastSeen() {
		all = append(all, allocationsIn(e, a.agent.Node)...)
	}
	return all
}

// assignMissing assigns the tunnel addresses that the node lacks, and reports whether it got one. A failure
// for one type of tunnel does not stop the others.
func (a *addresses) assignMissing(ctx context.Context, needs tunnel.Needs, node tunnel.NodeFacts) (assigned bool, err error) {
	earlierAttempts := a.attempts
	a.attempts = map[tunnel.Type]attempt{}
	for t := range needs.Types().All {
		choice := needs.ChooseAddress(node, t)
		needsAddress := choice.Confirm.IsValid() || choice.TakeFrom != nil
		if node.UID == "" || !needsAddress {
			continue
		}
		last := earlierAttempts[t]
		isDue := !reflect.DeepEqual(choice, last.choice) || time.Since(last.at) >= last.pause
		if isDue {
			last.choice = choice
			last.err = a.assignIP(ctx, tunnelRequest(needs, node, t, choice))
			last.at = time.Now()
			last.pause = min(2*last.pause+minPassInterval, longestPause)
			assigned = assigned || last.err == nil
		}
		a.attempts[t] = last
		if last.err != nil {
			err = errors.Join(err, fmt.Errorf("assign the %s tunnel address for %s: %w", t.Family, t.Encap, last.err))
		}
	}
	return assigned, err
}

// tunnelRequest returns the request that carries out a choice.
func tunnelRequest(needs tunnel.Needs, node tunnel.NodeFacts, t tunnel.Type, choice tunnel.AddressChoice) ipam.AssignRequest {
	kind := t.AddressType()
	r := ipam.AssignRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Handle: ipam.TunnelHandle(kind, node.Name), Type: kind, Owner: node.AddressOwner(t),
		Host: pool.Node{Name: node.Name, Labels: node.Labels}, Use: pool.UseTunnel,
		Segment:   true,           // pods have the pool's mask, so they cannot answer its first and last address
		HostAddrs: needs.Machines, // the collector may not have reserved them yet
	}}
	switch {
	case choice.Confirm.IsValid():
		r.Addrs = []netip.Addr{choice.Confirm}
	case t.Family == pool.V4:
		r.Num4, r.Pools4 = 1, choice.TakeFrom
	default:
		r.Num6, r.Pools6 = 1, choice.TakeFrom
	}
	return r
}

func (a *addresses) assignIP(ctx context.Context, r ipam.AssignRequest) error {
	return a.withHostLock(ctx, func(ctx context.Context) error {
		_, err := a.agent.IPAM.Assign(ctx, r)
		return err
	})
}

// maxReads limits the reads of rereadIfOutranked for the same routes. One is too few: the cache ignores an answer
// that another read has overtaken, although that read can be older.
const maxReads = 3

// rereadIfOutranked reads the node's blocks again if other nodes have published newer host routes for its
// addresses, and reports whether it read. It reads at most maxReads times for the same routes. Nobody watches
// blocks, so the cache may still have the address of a VM that has moved, or an address that an operator has
// released (INV-1).
func (a *addresses) rereadIfOutranked(ctx context.Context, outranked []tunnel.HostRoute) (read bool, err error) {
	if !slices.Equal(outranked, a.verified) {
		a.verified, a.reads = outranked, 0
	}
	if len(outranked) == 0 || a.reads == maxReads {
		return false, nil
	}
	err = a.withHostLock(ctx, func(ctx context.Context) error {
		_, err := a.agent.IPAM.HostAllocations(ctx, a.agent.Node) // the answer updates the cache
		return err
	})
	if err != nil {
		return false, err
	}
	a.reads++
	return true, nil
}

// releaseSurplus releases the tunnel addresses that the node has not chosen, unless a link may
// still have them.
func (a *addresses) releaseSurplus(ctx context.Context, needs tunnel.Needs, node tunnel.NodeFacts, mayUse func(netip.Addr) bool) error {
	var rs []ipam.Release
	for _, h := range node.Held {
		if !h.IsTunnelAddress() || mayUse(h.Addr) {
			continue
		}
		if c := needs.ChooseAddress(node, h.TunnelType()); h.Addr != c.Use && h.Addr != c.Confirm {
			rs = append(rs, releaseOf(h))
		}
	}
	if rs == nil {
		return nil
	}
	return a.withHostLock(ctx, func(ctx context.Context) error { return a.releaseIPs(ctx, rs) })
}

// releaseAll releases every tunnel address of the node.
func (a *addresses) releaseAll(ctx context.Context) error {
	return a.withHostLock(ctx, func(ctx context.Context) error {
		// A list makes the cache read the blocks again if it is incomplete, or unsure of a write's outcome. No later
		// pass would find an address that the cache lacks now (INV-3).
		if _, err := a.agent.Cache.Store().Blocks.List(ctx, datastore.Query{Node: a.agent.Node, MayBeStale: true}); err != nil {
			return fmt.Errorf("read this node's blocks: %w", err)
		}
		var rs []ipam.Release
		for _, h := range a.listHeld() {
			if h.IsTunnelAddress() {
				rs = append(rs, releaseOf(h))
			}
		}
		return a.releaseIPs(ctx, rs)
	})
}

// releaseOf returns the Release of exactly this allocation, so that a later one of the address stays (INV-8).
func releaseOf(h tunnel.Allocation) ipam.Release {
	return ipam.Release{Block: h.Block, Release: block.Release{Addr: h.Addr, Seq: h.Seq, Handle: h.Handle, BlockUID: h.BlockUID}}
}

func (a *addresses) releaseIPs(ctx context.Context, rs []ipam.Release) error {
	if _, err := a.agent.IPAM.ReleaseIPs(ctx, rs); err != nil {
		return fmt.Errorf("release tunnel addresses: %w", err)
	}
	return nil
}

// withHostLock calls do under the host lock, with a time limit.
func (a *addresses) withHostLock(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := a.agent.WithTimeout(ctx, callTimeout)
	defer cancel()
	leave, err := a.agent.LockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return do(ctx)
}
