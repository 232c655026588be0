// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// assigner serves one request. It has everything that was read for the request, and the addresses taken so
// far.
type assigner struct {
	client *Client
	view   *view
	host   *hostView
	req    AssignRequest
	kept   []Assignment  // held before the request
	taken  []Assignment  // taken by the request
	writes []*blockWrite // the writes that took them, for rollBack
	// allAffinities are the affinities of all hosts. They are read when a block is to be acquired.
	allAffinities    []affinityEntry
	hasAllAffinities bool
	unknownWrites    []*blockWrite                // writes of unknown outcome, which rollBack fences
	excluded         map[string]pool.Unassignable // by pool and ranges, see excludedIn
	withheld         []netip.Addr                 // see Guard.Withheld

	fromCache bool // the host's blocks are from the cache, see [Warm]
	// stickyAddrs are the addresses with the handle of a sticky request, as they were listed.
	stickyAddrs []Holding
	// unmovable names the pools whose addresses could not follow the sticky pod to every node.
	unmovable []string
	// ensured is set only by EnsureBlock, whose request takes no address. It gets the block of each family.
	ensured map[pool.Family]netip.Prefix
	// unfinished, unless nil, completes the acquisition of a block that the end of the request cut short.
	unfinished func(context.Context) error
}

// newAssigner is startAssigner for a request whose home is its host, and that does not use cached blocks.
func (c *Client) newAssigner(ctx context.Context, r AutoAssignRequest, isServed func(*assigner, familyRequest) bool) (*assigner, error) {
	return c.startAssigner(ctx, AssignRequest{AutoAssignRequest: r, Home: block.Host(r.Host.Name)}, useStore, isServed)
}

// startAssigner returns an assigner for r, with the configuration, the pools, and the host's blocks and
// affinities read. With cached, the blocks may come from the cache. isServed guesses whether the host's
// present blocks can serve a family; if not, the affinities of all hosts may be read right away.
func (c *Client) startAssigner(
	ctx context.Context, r AssignRequest, cached bool, isServed func(*assigner, familyRequest) bool,
) (*assigner, error) {
	v, err := c.readCachedView(ctx)
	if err != nil {
		return nil, err
	}
	r.Owner.Node = cmp.Or(r.Owner.Node, r.Host.Name) // the list of a host's blocks goes by this field
	a := &assigner{client: c, req: r, fromCache: cached}
	if a.host, err = c.readHostBlocks(ctx, r.Home, r.mayUseAnyBlock(), cached); err != nil {
		return nil, err
	}
	a.setView(v)
	return a, a.readAffinities(ctx, isServed)
}

// checkConfig returns ErrConfiguration, with the faulty fields, if the stored configuration breaks a rule.
// If the cached configuration is faulty, the store is read, because an operator may have corrected it a
// moment ago (INV-10).
func (a *assigner) checkConfig(ctx context.Context) error {
	if a.view.config.Validate() == nil {
		return nil
	}
	if err := a.refreshView(ctx); err != nil {
		return err
	}
	if err := a.view.config.Validate(); err != nil {
		return fmt.Errorf("%w: %w (correct it with \"allod-agent configure\" or \"allod-agent apply\")", ErrConfiguration, err)
	}
	return nil
}

// isLikelyServed guesses that w needs no new block: the request names its addresses, the host's blocks have
// room, or the owner has enough addresses already.
func (a *assigner) isLikelyServed(w familyRequest) bool {
	return len(a.req.Addrs) > 0 || a.hasRoomFor(w) || a.hasEnoughHoldings(w)
}

// needsNoBlock is the isServed argument of startAssigner for callers that expect to acquire no block. The
// affinities of other hosts are then read only if they turn out to be needed.
func needsNoBlock(*assigner, familyRequest) bool { return true }

// hasRoomFor reports whether a block of the host may have a free address of the family.
func (a *assigner) hasRoomFor(w familyRequest) bool {
	return slices.ContainsFunc(a.host.ownBlocks(w.family), func(e blockEntry) bool {
		n := e.Value.Counts()
		return n.Free+n.Cooling > 0 && e.Value.CanAllocate() == nil
	})
}

// canAcquireMore reports whether the host may acquire another block of the family, judged by its blocks
// alone.
func (a *assigner) canAcquireMore(w familyRequest) bool {
	return a.view.config.AutoAllocateBlocks && len(a.host.ownBlocks(w.family)) < a.blockLimit()
}

// isVirtual reports whether the home of the request is no node.
func (a *assigner) isVirtual() bool { return a.req.Home.Type == block.VirtualAffinity }

// blockLimit returns the greatest number of blocks that the host may have. If both the configuration and the
// request set a limit, the lower one counts. The default applies only if neither sets one.
func (a *assigner) blockLimit() int {
	configured, requested := a.view.config.MaxBlocksPerHost, a.req.MaxBlocksPerHost
	switch {
	case a.isVirtual():
		return math.MaxInt
	case requested <= 0:
		return cmp.Or(configured, datastore.DefaultMaxBlocksPerHost)
	case configured == 0:
		return requested
	}
	return min(configured, requested)
}

// readAffinities reads the affinities of the host. If the request will probably acquire a block, it lists
// those of all hosts instead, which saves a second call. A client with a cache never does so, because that
// second call is cheap.
func (a *assigner) readAffinities(ctx context.Context, isServed func(*assigner, familyRequest) bool) error {
	needsBlock := func(w familyRequest) bool { return w.n > 0 && !isServed(a, w) && a.canAcquireMore(w) }
	q := datastore.Query{MayBeStale: a.client.hasCache()}
	listsAllHosts := !a.client.hasCache() && slices.ContainsFunc(a.req.familyRequests(), needsBlock)
	if !listsAllHosts {
		q.Owner = a.host.home
	}
	list, err := a.client.store.Affinities.List(ctx, q)
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", a.host, err)
	}
	if q.Owner.IsZero() {
		a.allAffinities, a.hasAllAffinities = list, true
	} else {
		a.host.affinities = make([]affinityEntry, 0, len(list))
	}
	for _, e := range list {
		if e.Key.Owner == a.host.home {
			a.host.affinities = append(a.host.affinities, e)
		}
	}
	return nil
}

// refreshView reads configuration, pools and reservations again, consistently: an object that is missing in a
// cached list may exist (INV-10).
func (a *assigner) refreshView(ctx context.Context) error {
	v, err := a.client.readView(ctx, datastore.Query{})
	if err != nil {
		return err
	}
	v.live = true
	a.setView(v)
	return nil
}

// setView sets the configuration that the request goes by, with two exceptions. The limits for nodes do not
// apply to a virtual home, and a host that reserves ordinals never borrows.
func (a *assigner) setView(v *view) {
	switch {
	case a.isVirtual():
		v.config.StrictAffinity, v.config.AutoAllocateBlocks = false, true
	case a.req.hasHostReserved():
		v.config.StrictAffinity = true
	}
	a.view = v
	a.excluded = nil // it was computed from the old view
}

// result returns the addresses of the request: given ones in the order of the request, others in address
// order, so that a repeated request gets the same answer.
func (a *assigner) result() Assigned {
	var out Assigned
	for _, assignment := range slices.Concat(a.kept, a.taken) {
		if pool.FamilyOf(assignment.Addr) == pool.V4 {
			out.V4 = append(out.V4, assignment)
		} else {
			out.V6 = append(out.V6, assignment)
		}
	}
	for _, family := range [][]Assignment{out.V4, out.V6} {
		slices.SortStableFunc(family, func(x, y Assignment) int {
			requestOrder := slices.Index(a.req.Addrs, x.Addr) - slices.Index(a.req.Addrs, y.Addr)
			return cmp.Or(requestOrder, x.Addr.Compare(y.Addr))
		})
	}
	return out
}
