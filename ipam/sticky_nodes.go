// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// The settings that tie addresses to nodes, each with its remedy.
const (
	tiedByMask     = `with mask "block" each node has a subnet of its own; set mask "pool" in the network's configuration`
	tiedByAffinity = "strictAffinity keeps an address on the node of its block; set strictAffinity to false in the IPAMConfiguration"
)

func cannotStay(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCannotStay, fmt.Sprintf(format, args...))
}

// staysWith reports whether the request still allows the sticky address h of the pool p. A pool that is
// disabled, being deleted or has become Manual takes no address away. If the address is allowed and would not work here, the
// request fails: a new address would come unasked.
func (a *assigner) staysWith(ctx context.Context, h holding, p pool.Pool) (ok bool, err error) {
	names, wasNamed := a.r.wantOf(h.Addr).pools, strings.Contains(h.slot.Active.Named, p.Family().String())
	switch {
	case len(a.r.Addrs) > 0:
	case len(names) == 0 && wasNamed && p.Spec.AssignmentMode == pool.Manual, !p.Named(names) && !slices.ContainsFunc(names, p.PartOf):
		return false, nil
	}
	if h.slot.Active == a.r.Owner { // a repeated ADD
		return true, nil
	}
	excluded, err := a.excludedBy(ctx, p)
	if err == nil && excluded == "" {
		err = a.claimIfTied(ctx, h)
	}
	e, _ := a.host.block(h.Block)
	why := ""
	switch abroad := e.Value.Affinity != a.host.owner; {
	case err != nil:
		return false, err
	case abroad && a.r.BlockMask:
		why = tiedByMask
	case abroad && a.v.config.StrictAffinity:
		why = tiedByAffinity
	case excluded != "":
		why = fmt.Sprintf("in IP pool %s %s; change the selector", p.Name, excluded)
	case a.r.NeedGateway && !p.GatewayOf(h.Block).IsValid():
		why = fmt.Sprintf("IP pool %s has no gateway, and the main plugin needs one; set spec.gateway", p.Name)
	default:
		return true, e.Value.CanAllocate()
	}
	return false, fmt.Errorf(`%w: %s is kept for this pod, and does not work on node %s: %s; or run "allod-agent release --force %[2]s" if another pool serves the pod on this node`,
		ErrCannotMove, h.Addr, a.r.Host.Name, why)
}

// claimIfTied claims the block of h if it has no node, and h works only on the node of its block. A block
// loses its node when the Node object is deleted, also if the same machine registers again.
func (a *assigner) claimIfTied(ctx context.Context, h holding) error {
	e, _ := a.host.block(h.Block)
	if !e.Value.Affinity.IsZero() || !a.r.BlockMask && !a.v.config.StrictAffinity {
		return nil
	}
	s, p, err := a.searchFor(ctx, h.Addr)
	if err == nil {
		e, err = s.blockFor(ctx, p, h.Block)
	}
	switch {
	case err == nil:
		a.host.sawBlock(e)
	case errors.Is(err, errNotOurs), errors.Is(err, errLimitReached), errors.Is(err, errPoolClosed), errors.Is(err, datastore.ErrNotFound):
		return errCacheOutdated
	}
	return err
}

// limitToMovable limits the new addresses of a family to the pools that serve all nodes on which the pod
// could run. So a setting that would stop a failover stops the first ADD instead.
func (a *assigner) limitToMovable(ctx context.Context, w want) error {
	switch {
	case a.r.sticky.Pinned:
		return nil
	case a.v.config.StrictAffinity:
		return cannotStay(tiedByAffinity)
	case a.r.sticky.Outside == nil:
		return nil
	}
	given := slices.DeleteFunc(slices.Clone(a.r.Addrs), func(addr netip.Addr) bool { return pool.FamilyOf(addr) != w.family })
	candidates, err := a.poolsFor(ctx, w, given)
	if err != nil {
		return err
	}
	var movable []string
	var refused error
	for _, p := range candidates {
		node := ""
		if p.Spec.NodeSelector != "" {
			if node, err = a.r.sticky.Outside(ctx, p); err != nil {
				return err
			}
		}
		if node == "" {
			movable = append(movable, p.Name)
		} else if refused == nil {
			refused = cannotStay("spec.nodeSelector %q of IP pool %s excludes node %s, on which the pod could run; "+
				"give the pod the same node selector, or name a pool without one", p.Spec.NodeSelector, p.Name, node)
		}
	}
	switch {
	case refused == nil, len(movable) == 0, len(given) > 0:
		return refused
	case w.family == pool.V4:
		a.r.Pools4 = movable
	default:
		a.r.Pools6 = movable
	}
	return nil
}

// poolsFor returns the pools from which the request would take new addresses.
func (a *assigner) poolsFor(ctx context.Context, w want, given []netip.Addr) ([]pool.Pool, error) {
	if len(given) > 0 {
		return slices.DeleteFunc(slices.Clone(a.v.pools), func(p pool.Pool) bool { return !slices.ContainsFunc(given, p.Spec.CIDR.Contains) }), nil
	}
	sel, err := a.selection(ctx, w)
	return sel.Pools, err
}
