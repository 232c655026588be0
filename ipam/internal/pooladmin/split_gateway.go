// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/pool"
)

// GatewayInUse is the error for an allocated address that is to become the gateway of a part.
type GatewayInUse struct {
	Part   string
	Addr   netip.Addr
	Holder block.Slot
}

func (g GatewayInUse) Error() string {
	return fmt.Sprintf("%v, which is the gateway of part %s, is in use by %s", g.Addr, g.Part, g.Holder.DescribeOwner())
}

// replaceUsedGateways chooses another gateway for each of parts whose gateway is in use. It changes parts,
// and writes nothing. A gateway that the caller has named is not replaced, but refused.
func (s *poolSplit) replaceUsedGateways(ctx context.Context, parts []pool.Pool) error {
	inUse, err := s.gatewaysInUse(ctx, parts)
	if err != nil {
		return err
	}
	for _, g := range inUse {
		if slices.Contains(s.req.Gateways, g.Addr) {
			return fmt.Errorf("%w: %w; name another gateway for that part", failure.ErrInvalid, g)
		}
		part := &parts[slices.IndexFunc(parts, func(p pool.Pool) bool { return p.Name == g.Part })]
		if part.Spec.Gateway.Addr, err = s.findFreeAddr(ctx, *part); err != nil {
			return err
		}
		if !part.Spec.Gateway.Addr.IsValid() {
			return problem.Errorf("%w: %w, and no other address there is free: %s", failure.ErrInvalid, g, s.admin.adviseFreeing(g.Holder))
		}
	}
	return nil
}

// adviseFreeing tells an operator how to free an address for a gateway in a full part.
func (c Admin) adviseFreeing(holder block.Slot) problem.Text {
	switch {
	case holder.IsSticky():
		return problem.Textf(`exclude that one (IPReservation), stop its pod, release it with "%s", then split again`, problem.OwnCommand("release"))
	case holder.Type.Migrates(): // the address outlives the pod
		return problem.Textf(`exclude that one (IPReservation), stop its VM, release it with "%s", then split again`, problem.OwnCommand("release --force"))
	case slices.Contains(c.NodeTypes, holder.Type): // a node keeps its tunnel address
		return problem.Plain("exclude the address of a pod in the part (IPReservation), delete the pod, and name that address as the gateway")
	}
	return problem.Plain("exclude that one (IPReservation), delete the pod, then split again")
}

// findFreeAddr returns a free address of a part that is not reserved, or the zero Addr. It takes the
// address that its block would hand out last, so that a pod is unlikely to get it meanwhile. The first and
// the last address of the part are left out, because a router cannot have them.
func (s *poolSplit) findFreeAddr(ctx context.Context, part pool.Pool) (netip.Addr, error) {
	v, err := s.admin.Store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return netip.Addr{}, err
	}
	part.Spec.Gateway = pool.Gateway{} // it is about to be replaced
	reserved := pool.NewUnassignable(part, v.Reservations)
	for cidr := range pool.BlocksOf(part, part.Spec.CIDR) {
		e, err := s.admin.Store.Blocks.Get(ctx, cidr)
		b := e.Value
		if errors.Is(err, datastore.ErrNotFound) {
			b, err = block.New(cidr, block.Affinity{}, 0, s.admin.Store.Clock.Now())
		}
		if err != nil {
			return netip.Addr{}, fmt.Errorf("read block %s: %w", cidr, err)
		}
		var last netip.Addr
		for a := range b.Free() {
			isEndOfPart := a == part.Spec.CIDR.Addr() || !part.Spec.CIDR.Contains(a.Next())
			if !reserved.Contains(a) && !isEndOfPart {
				last = a
			}
		}
		if last.IsValid() {
			return last, nil
		}
	}
	return netip.Addr{}, nil
}

// gatewaysInUse returns the gateways of parts that are in use. It skips the gateway that the pool had
// before.
func (s *poolSplit) gatewaysInUse(ctx context.Context, parts []pool.Pool) ([]GatewayInUse, error) {
	var out []GatewayInUse
	for _, p := range parts {
		gateway := p.Spec.Gateway.Addr
		cidr, ok := p.BlockOf(gateway)
		if !ok || gateway == s.whole.Spec.Gateway.Addr {
			continue
		}
		e, err := s.admin.Store.Blocks.Get(ctx, cidr)
		if err != nil && !errors.Is(err, datastore.ErrNotFound) {
			return out, fmt.Errorf("read block %s: %w", cidr, err)
		}
		if slot, _ := e.Value.Slot(gateway); activation.HoldsUp(slot) {
			out = append(out, GatewayInUse{p.Name, gateway, slot})
		}
	}
	return out, nil
}
