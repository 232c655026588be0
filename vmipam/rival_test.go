// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/gc/owner"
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
		got, err := w.attach(by, p, podNet, func(r *ipam.Request) {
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

// withClaim names an IPAMClaim; "" names none.
func withClaim(name string) option {
	return func(r *ipam.Request) {
		if name != "" {
			r.Owner.Keeper = block.NewKeeper(block.ClaimKind, name)
		}
	}
}

// A VM has run with the claim "camera". Its address passes on with the claim and with nothing else, and only after
// its pod has ended (INV-1, INV-2).
func TestWhoGetsTheAddressOfAClaim(t *testing.T) {
	for name, tt := range map[string]struct {
		vm, claim, network string
		first              string // what has become of the first VM's pod
		want               error
		isSame             bool
	}{
		"another VM":                      {"two", "camera", podNet, "stopped", nil, true},
		"another VM, without persistence": {"two", "camera", podNet, "persistence off", nil, true},
		"another VM, the pod had no DEL":  {"two", "camera", podNet, "node deleted", nil, true},
		"another VM, while the pod runs":  {"two", "camera", podNet, "runs", vmipam.ErrOwnerRuns, false},
		"another VM on another network":   {"two", "camera", "blue", "runs", nil, false},
		"the VM with another claim":       {"one", "other", podNet, "stopped", nil, false},
		"the VM without a claim":          {"one", "", podNet, "stopped", nil, true},
		"the target of the VM":            {"one", "camera", podNet, "migrates", nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.num6 = 0
				v := w.create("shop", "one")
				had, err := w.attach(w.plain, w.start(v, nodeA), podNet, withClaim("camera"))
				w.must(err)
				v.boot()
				switch tt.first {
				case "persistence off":
					w.togglePersistence()
					fallthrough
				case "stopped":
					w.do(w.stop(v))
				case "node deleted":
					w.stop(v)
					w.nodes[nodeA] = owner.Absent
				}
				if tt.vm != v.name {
					v = w.create("shop", tt.vm)
					v.interfaces = map[string]string{tt.network: "eth0"}
				}
				launch := w.start
				if tt.first == "migrates" {
					launch = w.migrate
				}
				got, err := w.attach(w.plain, launch(v, nodeB), tt.network, withClaim(tt.claim))
				if !errors.Is(err, tt.want) || slices.Equal(got, had) != tt.isSame || w.read().slots[had[0]].StickyHandle() != "claim/shop/camera" {
					t.Errorf("got %v, %v after %v, and the store has\n%s", got, err, had, w.read())
				}
			})
		})
	}
}

// The agent has seen the claim's address with a pod, and an operator has released it since.
func TestCachedClaimOfAPodRefusesNoVM(t *testing.T) {
	inWorld(t, func(w *world) {
		w.num6 = 0
		p, agent := w.newPod(nodeA), w.agent(nodeA)
		w.do(w.addWithClaim(p))
		held, err := agent.lib.OwnAllocations(w.t.Context(), nodeA)
		w.must(err)
		w.end(p)
		_, err = w.plain.lib.ReleaseIPs(w.t.Context(), []ipam.Release{{Release: block.Release{Addr: held[0].Addr, Seq: held[0].Seq, Handle: held[0].Handle}}})
		w.must(err)
		if _, err := w.attach(agent, w.start(w.create("shop", "one"), nodeA), podNet, withClaim("camera")); err != nil {
			t.Error(err)
		}
	})
}

// A claim keeps its address for the next pod, so a VM must not give the claim a second one (INV-1).
func TestClaimOfAStoppedPodServesNoVM(t *testing.T) {
	for network, want := range map[string]error{podNet: ipam.ErrInvalid, "blue": nil} {
		inWorld(t, func(w *world) {
			p, v := w.newPod(nodeA), w.create("shop", "one")
			w.do(w.addWithClaim(p), w.del(p))
			w.end(p)
			v.interfaces = map[string]string{network: "eth0"}
			if got, err := w.attach(w.plain, w.start(v, nodeB), network, withClaim("camera")); !errors.Is(err, want) {
				t.Errorf("on %s: got %v, %v; want %v", network, got, err, want)
			}
		})
	}
}
