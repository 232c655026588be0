// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// Sticky makes the addresses of an interface outlive the pod. The request's Owner must name a
// pod and its Keeper. The next request with the same [block.Owner.StickyHandle] gets the addresses, on
// any node. A DEL only takes the sandbox off them.
type Sticky struct {
	// MayDisplace is asked about each other pod that has one of the addresses and has had no DEL. Its
	// error fails the request. If MayDisplace is nil, such a request fails with ErrAddressInUse.
	MayDisplace func(ctx context.Context, other block.Owner) error
	// Outside returns a node on which the pod could run and which the nodeSelector of p excludes, or "".
	// It is asked before new addresses are taken. If Outside is nil, every such pool will do.
	Outside func(ctx context.Context, p pool.Pool) (node string, err error)
	// Pinned says that the pod stays on nodes where its addresses work. Then a setting that ties
	// addresses to nodes fails a request only when the pod does come to another node.
	Pinned bool
	// ListSiblings returns the pod's other interfaces that are on the same network, and could get addr. If it is nil,
	// the request takes over no address of another interface.
	ListSiblings func(ctx context.Context, addr netip.Addr) ([]string, error)
}

// StickyAddrs returns the addresses with this [block.Slot.StickyHandle] or [block.Owner.VMKey], in address
// order, from one consistent list. A VM's address is missed until this version has written its block.
func (c *Client) StickyAddrs(ctx context.Context, h block.HandleID) ([]Allocation, error) {
	blocks, err := c.listStickyBlocks(ctx, h)
	return stickyIn(blocks, h), err
}

// listStickyBlocks lists the blocks with the label of h. An unreadable block fails the list, because it may
// have the owner's address, which would be replaced without notice.
func (c *Client) listStickyBlocks(ctx context.Context, h block.HandleID) ([]blockEntry, error) {
	blocks, err := c.store.Blocks.List(ctx, datastore.Query{Sticky: h, Strict: true})
	if err != nil {
		return nil, fmt.Errorf("list the blocks of %s: %w", h, err)
	}
	return blocks, nil
}

// stickyIn returns the addresses in blocks that are kept for the handle h.
func stickyIn(blocks []blockEntry, h block.HandleID) (out []Allocation) {
	for _, e := range blocks {
		for addr, s := range e.Value.All() {
			if s.StickyHandle() == h || (s.OfVM() && s.Active.VMKey() == h) {
				out = append(out, Allocation{addr, Attributes{s, e.Key, e.UID}})
			}
		}
	}
	return out
}

// prepareSticky does what a sticky request needs before addresses are reused or taken.
//
// A sticky address stays in its block when its pod moves to another node. The move is one write that
// records the new pod, and reuseAllocations makes it. For that the request must know the block, so
// prepareSticky adds the blocks with the owner's label to those of the host. It skips this list if the
// host's own blocks have all addresses. If the last pod has had no DEL, it may still run, and MayDisplace
// must agree before its address is taken (INV-1). Should an address change after these checks, the request
// starts again. For families without an address, prepareSticky limits the request to
// pools whose addresses can follow the pod.
//
// It returns the addresses with the request's handle, if it has listed them.
func (a *assigner) prepareSticky(ctx context.Context, s Sticky) (listed []Allocation, err error) {
	// A network that ties addresses to nodes fails every ADD. strictAffinity is checked only for new addresses.
	const ignoreStrictAffinity = false
	if tie := a.search.Placement(ignoreStrictAffinity).TieToBlock(); tie != "" && !s.Pinned {
		return nil, cannotStayError("%s", tie)
	}
	// Record for which families the pod names pools or addresses, so that a later ADD sees if it has stopped.
	var named []string
	for _, f := range families {
		if of := a.req.Of(f); of.Count > 0 && (len(of.Pools) > 0 || a.req.IsStatic(f)) {
			named = append(named, f.String())
		}
	}
	a.req.Owner.Named = strings.Join(named, ",")

	coverage, err := a.findStickyOnHost(ctx)
	if err != nil || coverage.isIncomplete() || a.req.Owner.Keeper.IsClaim() { // another pod may have the claim elsewhere
		if listed, err = a.findStickyAnywhere(ctx, s); err != nil {
			return nil, err
		}
		if coverage, err = a.measureCoverage(ctx); err != nil {
			return nil, err
		}
	}
	a.req.Owner.Replaces = coverage.replaces
	for _, f := range coverage.missing {
		if err := a.limitToMovable(ctx, s, f); err != nil {
			return nil, err
		}
	}
	return listed, nil
}

// stickyCoverage says how far the owner's sticky addresses serve a request.
type stickyCoverage struct {
	missing  []pool.Family // the families that need new addresses
	replaces string        // for block.Owner.Replaces
}

func (r stickyCoverage) isIncomplete() bool { return len(r.missing) > 0 }

// findStickyOnHost measures how far the owner's sticky addresses in the host's own blocks serve the request.
// It fails if another pod still has one of them. These blocks may come from the cache, so after any error
// the caller must use findStickyAnywhere.
func (a *assigner) findStickyOnHost(ctx context.Context) (stickyCoverage, error) {
	if slices.ContainsFunc(a.listAllocations(), a.isHeldByOtherPod) {
		return stickyCoverage{}, ErrAddressInUse
	}
	return a.measureCoverage(ctx)
}

// findStickyAnywhere lists the blocks with the owner's sticky addresses on all nodes, and adds them to the
// host's view. If another pod still has one of the addresses, it asks Sticky.MayDisplace whether the request
// may take it. It returns the addresses.
func (a *assigner) findStickyAnywhere(ctx context.Context, s Sticky) ([]Allocation, error) {
	blocks, err := a.client.listStickyBlocks(ctx, a.req.Handle)
	if err != nil {
		return nil, err
	}
	for _, e := range blocks {
		a.home.RememberBlock(e)
	}
	listed := stickyIn(a.home.Blocks, a.req.Handle)
	if a.from == records.FromCache && len(listed) > len(stickyIn(blocks, a.req.Handle)) {
		return nil, errCacheOutdated // an address was released since its block was cached
	}
	if err := a.checkClaimIsFree(listed); err != nil {
		return nil, err
	}
	if err := a.chooseSpare(ctx); err != nil {
		return nil, err
	}
	asked := map[string]bool{} // by pod UID
	for _, h := range a.listAllocations() {
		o := h.slot.Active
		if !a.isHeldByOtherPod(h) || asked[o.PodUID] {
			continue
		}
		asked[o.PodUID] = true
		if s.MayDisplace == nil {
			return nil, fmt.Errorf("%s: %w: the sandbox of pod %s on node %s has not been removed yet (no DEL)", h.Addr, ErrAddressInUse, o.PodName(), o.Node)
		}
		if err := s.MayDisplace(ctx, o); err != nil {
			return nil, block.OccupiedByRecord(fmt.Errorf("%s: %w", h.Addr, err), h.Addr, o)
		}
	}
	return listed, nil
}

// isHeldByOtherPod reports whether another pod has a sticky address, and has had no DEL.
func (a *assigner) isHeldByOtherPod(h allocation) bool {
	return h.slot.IsSticky() && !h.slot.Retained() && h.slot.Active.PodUID != a.req.Owner.PodUID
}

// hadRecentPod reports whether s is a sticky address that another pod has left within the last minute. A pod whose ADD has
// failed never had the address. That may be the request's own pod, or one whose probe another machine has answered.
func (a *assigner) hadRecentPod(s block.Slot) bool {
	hasNotFailed := s.Active.PodUID != a.req.Owner.PodUID && s.Active.MAC == ""
	return s.Retained() && hasNotFailed && a.home.Store.Clock.Since(s.ChangedAt()).Abs() < time.Minute
}

// hasUncheckedPod reports whether another pod has got h since findStickyAnywhere checked the pods.
func (a *assigner) hasUncheckedPod(h allocation, listed []Allocation) bool {
	isSameAllocation := func(checked Allocation) bool { return checked.Addr == h.Addr && checked.Seq == h.Seq }
	return a.isHeldByOtherPod(h) && !slices.ContainsFunc(listed, isSameAllocation)
}

// checkClaimIsFree returns an error if the request's IPAMClaim is used by a VM, or by another interface of
// the same sandbox.
func (a *assigner) checkClaimIsFree(listed []Allocation) error {
	me := a.req.Owner
	if !me.Keeper.IsClaim() {
		return nil
	}
	for _, h := range listed {
		switch o := h.Active; {
		case o.Network != me.Network:
			continue
		case o.VM != "":
			return fmt.Errorf("%w: %s has %s for VM %s; give this pod a claim of its own", ErrInvalid, me.KeeperName(), h.Addr, o.VM)
		case o.ContainerID == me.ContainerID && o.IfName != me.IfName:
			return fmt.Errorf("%w: the interfaces %s and %s both name %s; give each a claim of its own", ErrInvalid, o.IfName, me.IfName, me.KeeperName())
		}
	}
	return nil
}

// measureCoverage predicts which of the owner's sticky addresses reuseAllocations will use. It returns the
// families that need new addresses, and the addresses that these replace.
func (a *assigner) measureCoverage(ctx context.Context) (coverage stickyCoverage, err error) {
	allocations := slices.DeleteFunc(a.listAllocations(), func(h allocation) bool { return !h.slot.IsSticky() })
	decision, err := a.chooseAmong(ctx, allocations)
	if err != nil {
		return coverage, err
	}
	var replaced []string
	for _, h := range allocations {
		switch isKept := decision.Keeps(h.Addr); {
		case !isKept && a.req.Of(pool.FamilyOf(h.Addr)).Count > 0:
			replaced = append(replaced, h.Addr.String())
		case isKept && h.slot.Active.PodUID == a.req.Owner.PodUID: // a repeated ADD keeps what the first one recorded as replaced
			coverage.replaces = cmp.Or(coverage.replaces, h.slot.Active.Replaces)
		}
	}
	const maxReplaced = 2 // enough for one address of each family; the recorded text has a limited length
	coverage.replaces = cmp.Or(coverage.replaces, strings.Join(replaced[:min(len(replaced), maxReplaced)], ","))
	for _, f := range families {
		if decision.Lacks(f) {
			coverage.missing = append(coverage.missing, f)
		}
	}
	return coverage, nil
}

// checkNoRivalClaim fails a request that has taken addresses for an IPAMClaim, if another request has taken
// one for the same claim since prepareSticky. Two pods can name one claim. They may write different blocks,
// so no compare-and-swap decides between them. Instead each lists the claim's addresses after its write,
// and at least one of the two sees the other. Package vmipam does the same for VMs.
func (a *assigner) checkNoRivalClaim(ctx context.Context, listed []Allocation) error {
	if !a.req.isSticky() || !a.req.Owner.Keeper.IsClaim() || a.taker.Count() == 0 {
		return nil
	}
	current, err := a.client.StickyAddrs(ctx, a.req.Handle)
	if err != nil {
		return err
	}
	for _, h := range current {
		if h.Active.Network == a.req.Owner.Network && h.Active != a.req.Owner && !slices.Contains(listed, h) {
			return fmt.Errorf("%w: pod %s asked for %s at the same time; the runtime tries again", ErrContention, h.Active.PodName(), a.req.Owner.KeeperName())
		}
	}
	return nil
}
