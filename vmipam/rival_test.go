// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// claimants return the pod of an owner that is about to start with the claim.
var claimants = map[string]func(w *world, name, node string) *pod{
	"pod":    func(w *world, _, node string) *pod { return w.newPod(node) },
	"new VM": func(w *world, name, node string) *pod { return w.start(w.create("shop", name), node) },
	"VM with addresses": func(w *world, name, node string) *pod {
		v := w.run(w.create("shop", name))
		w.do(w.stop(v))
		v.promised = byNetwork{} // the addresses of a claim go before the VM's own
		return w.start(v, node)
	},
}

// addWithClaim is the ADD of a pod that names the claim "camera". A refusal in favour of a rival is no error.
func (w *world) addWithClaim(p *pod) operation {
	return func(by process) error {
		got, err := w.attach(by, p, podNet, func(r *ipam.AttachRequest) {
			r.Owner.Keeper = block.NewKeeper(block.ClaimKind, "camera")
			if p.vm == nil {
				r.Sticky = &ipam.Sticky{}
			}
		})
		if isAny(err, vmipam.ErrOwnerRuns, ipam.ErrContention, ipam.ErrAddressInUse, ipam.ErrInvalid) {
			return nil
		}
		p.uses[podNet] = got
		return err
	}
}

// The second owner makes its whole ADD before each call of the first one.
func TestTwoOwnersAskForOneClaim(t *testing.T) {
	t.Parallel()
	for first, newFirst := range claimants {
		for second, newSecond := range claimants {
			for _, node := range []string{nodeA, nodeB} {
				t.Run(fmt.Sprintf("%s and %s on %s", first, second, node), func(t *testing.T) {
					for k, reached := 1, true; reached; k++ {
						inWorld(t, func(w *world) {
							w.num6 = 0
							w.do(w.add(w.newPod(nodeA)), w.add(w.newPod(nodeB))) // claims the blocks
							p, q := newFirst(w, "one", nodeA), newSecond(w, "two", node)
							before := w.read()
							reached = w.interleave(w.addWithClaim(p), k, w.addWithClaim(q))
							w.checkOneWinner(before, slices.Concat(p.uses[podNet], q.uses[podNet]))
						})
					}
				})
			}
		}
	}
}

// checkOneWinner demands that the claim has exactly the one address that the ADDs gave out, and that the
// loser has got nothing.
func (w *world) checkOneWinner(before stored, given []netip.Addr) {
	w.t.Helper()
	if len(given) != 1 {
		w.t.Fatalf("breaks INV-1: the owners of one claim got %v\n%s", given, w.read())
	}
	now := w.read()
	for addr, slot := range now.slots {
		_, existed := before.slots[addr]
		isGiven, ofClaim := addr == given[0], slot.StickyHandle() != ""
		if isGiven != ofClaim || (!isGiven && !existed) {
			w.t.Fatalf("breaks INV-3: only %s was given, and the store has\n%s", given[0], now)
		}
	}
}
