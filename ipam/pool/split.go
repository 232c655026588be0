// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"errors"
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
)

// MaxParts limits the parts of a split: every node knows every pool, and activation compares each
// pool with each other pool.
const MaxParts = 256

// Split divides p into n pools of equal size, and returns them in address order. They are named p.Name-0,
// p.Name-1 and so on, have the settings of p, and are its successors. n must be a power of two, and no part
// may be smaller than a block, so that each block of p is a block of one part.
//
// A fixed gateway lies in one part, which keeps it. Addresses need a gateway in their own prefix, so each
// other part gets the address at the same offset, unless gateways names an address in that part. The error
// joins all faults.
func Split(p Pool, n int, gateways []netip.Addr) ([]Pool, error) {
	if n < 2 || n > MaxParts || n&(n-1) != 0 {
		return nil, fmt.Errorf("cannot be split into %d: want a power of two, from 2 to %d", n, MaxParts)
	}
	if len(p.Written().Ranges) > 0 || p.Edit != nil {
		return nil, errors.New("cannot be split: it has spec.ranges or an edit that is not active yet; divide it with ranges instead")
	}
	partBits := p.Spec.CIDR.Bits() + bits.TrailingZeros(uint(n))
	if p.Spec.BlockSize == p.Spec.CIDR.Bits() {
		return nil, fmt.Errorf("cannot be split into %d: the pool is a single block of /%d; retire it, and create pools for its parts", n, p.Spec.BlockSize)
	}
	if partBits > p.Spec.BlockSize {
		return nil, fmt.Errorf("cannot be split into %d: a part would be smaller than a block of /%d; at most %d are possible",
			n, p.Spec.BlockSize, 1<<(p.Spec.BlockSize-p.Spec.CIDR.Bits()))
	}
	grid, _ := gridOf(Pool{Spec: Spec{CIDR: p.Spec.CIDR, BlockSize: partBits}}) // its blocks are the parts
	parts := make([]Pool, n)
	var errs []error
	for i := range parts {
		part := Pool{Name: fmt.Sprintf("%s-%d", p.Name, i), Succeeds: p.UID, FormerNames: p.formerNamesOfSuccessor(), Spec: p.Spec}
		part.Spec.AllowedUses = slices.Clone(p.Spec.AllowedUses)
		part.Spec.CIDR = grid.block(u128{lo: uint64(i)})
		if fixed := p.Spec.Gateway.Addr; fixed.IsValid() {
			offset := numberOf(fixed).and(lowBits(grid.hostBits))
			part.Spec.Gateway.Addr = numberOf(part.Spec.CIDR.Addr()).or(offset).addr(p.Family())
		}
		parts[i] = part
	}
	errs = append(errs, setGateways(p, parts, gateways))
	for _, part := range parts {
		err := part.Validate()
		if err == nil && NewUnassignable(part, nil).Covers(part.Spec.CIDR) {
			err = errors.New("it has no address other than its gateway")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("pool %s (%v) would not work: %w", part.Name, part.Spec.CIDR, err))
		}
	}
	return parts, errors.Join(errs...)
}

// setGateways makes each of gateways the gateway of the part that contains it. It refuses a gateway if p has
// no fixed gateway, if it is outside p, if it would replace the gateway of p, or if its part has got one
// already.
func setGateways(p Pool, parts []Pool, gateways []netip.Addr) error {
	var errs []error
	chosen := map[string]netip.Addr{}
	for _, gateway := range gateways {
		i := slices.IndexFunc(parts, func(q Pool) bool { return q.Spec.CIDR.Contains(gateway) })
		switch fixed := p.Spec.Gateway.Addr; {
		case !fixed.IsValid():
			errs = append(errs, fmt.Errorf("gateway %v: pool %s has no address as its gateway, and neither do its parts", gateway, p.Name))
		case i < 0:
			errs = append(errs, fmt.Errorf("gateway %v: it is not in pool %s (%v)", gateway, p.Name, p.Spec.CIDR))
		case parts[i].Spec.CIDR.Contains(fixed) && gateway != fixed:
			errs = append(errs, fmt.Errorf("gateway %v: %v keeps the gateway that its pods have, %v", gateway, parts[i].Spec.CIDR, fixed))
		case chosen[parts[i].Name].IsValid():
			errs = append(errs, fmt.Errorf("gateway %v: %v is already the gateway of %v", gateway, chosen[parts[i].Name], parts[i].Spec.CIDR))
		default:
			chosen[parts[i].Name] = gateway
			parts[i].Spec.Gateway.Addr = gateway
		}
	}
	return errors.Join(errs...)
}

// SuccessorGateways returns the gateways of all successors ([Pool.SuccessorOf]) as a reservation, so that a
// pool that is being split does not hand out the gateways of its parts. Pass it to [NewUnassignable] with
// the other reservations (INV-13). The pools must be of one address space.
func SuccessorGateways(pools []Pool) Reservation {
	var r Reservation
	for _, p := range pools {
		r.AddressSpace = p.Spec.AddressSpace
		if g := p.Spec.Gateway.Addr; p.Succeeds != "" && g.IsValid() {
			r.CIDRs = append(r.CIDRs, netip.PrefixFrom(g, g.BitLen()))
		}
	}
	return r
}
