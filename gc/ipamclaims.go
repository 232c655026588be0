// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/pool"
)

// ClaimUse lists the addresses of one IPAMClaim.
type ClaimUse struct {
	Namespace, Name, Network string
	Addrs                    []netip.Prefix // in address order, each with the prefix length of its pool
	Pod                      string         // that has them; "" after its DEL
}

// claimUses returns the addresses of all claims, in no order.
func (p *pass) claimUses() (uses []ClaimUse) {
	type name struct{ namespace, claim, network string }
	addrs := map[name][]netip.Addr{}
	for a, s := range p.unusualSlots {
		if h, ok := owner.IPAMClaimOf(a, s); ok {
			n := name{h.Namespace, h.Keeper.Name(), h.Network}
			addrs[n] = append(addrs[n], a)
		}
	}
	for n, all := range addrs {
		use := ClaimUse{Namespace: n.namespace, Name: n.claim, Network: n.network}
		slices.SortFunc(all, netip.Addr.Compare)
		for _, a := range all {
			bits := a.BitLen()
			if i := pool.OfBlock(p.pools, "", netip.PrefixFrom(a, bits)); i >= 0 {
				bits = p.pools[i].Spec.CIDR.Bits()
			}
			use.Addrs = append(use.Addrs, netip.PrefixFrom(a, bits))
			if o := p.unusualSlots[a].Active; o.Node != "" {
				use.Pod = o.Pod
			}
		}
		uses = append(uses, use)
	}
	return uses
}
