// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"context"
	"errors"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

var errRefused = errors.New("refused")

// firstRequest asks for one IPv4 address on the pod network.
func firstRequest(p *pod) ipam.Request {
	return ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Owner: p.owner(podNet), Host: pool.Node{Name: p.node}}}.ToRequest()
}

// The store refuses each call of each operation. A failed read that counted as "absent" would give the VM a second
// address, or drop one from its intent. So the caller must get the error, and the rules must still hold (INV-2, INV-3).
func TestEveryCallIsRefused(t *testing.T) {
	t.Parallel()
	cases := map[string]func(*world) operation{
		"ADD with a claim": func(w *world) operation {
			w.do(w.add(w.newPod(nodeA)))
			return w.addWithClaim(w.start(w.create("shop", "one"), nodeA))
		},
		"ADD without the intent": func(w *world) operation {
			s := secondADD{world: w, vm: w.runningVM()}
			s.restart()
			intents := w.read().intents
			s.loseIntents()
			return func(by process) error {
				err := w.add(s.pod)(by)
				for h, lost := range intents {
					w.must(w.plain.SyncIntent(w.t.Context(), h, lost.Addrs...))
				}
				return err
			}
		},
		"MarkReleasing and SyncIntent": func(w *world) operation {
			w.runningVM()
			return func(by process) error {
				return errors.Join(by.MarkReleasing(w.t.Context(), plainHandle), by.SyncIntent(w.t.Context(), plainHandle))
			}
		},
	}
	for _, name := range []string{"restart with addresses to give up", "ADD of a target of an older VM", "Adopt", "promotion"} {
		cases[name] = operations[name]
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			for call, reached := 1, true; reached; call++ {
				inWorld(t, func(w *world) {
					w.num6 = 0
					op, by := prepare(w), w.direct()
					var refused memstore.Op
					by.faults.Hook(func(_ context.Context, op memstore.Op) error {
						if op.Index != call {
							return nil
						}
						refused = op
						return datastore.Refused(errRefused)
					})
					err := op(by)
					if reached = refused.Index > 0; reached && !errors.Is(err, errRefused) {
						t.Errorf("call %d (%v) fails, and the caller gets %v", call, refused, err)
					}
				})
			}
		})
	}
}

// unknownHolderStates is a cluster whose pods cannot be read.
type unknownHolderStates struct{ vmipam.LiveReader }

func (unknownHolderStates) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Ended, errRefused
}

// A pod that cannot be read counts as alive, and keeps the address of its VM (INV-2).
func TestPodWithAnUnknownHolderStateIsNotDisplaced(t *testing.T) {
	runSecondADD(t, "restart", func(s *secondADD) {
		s.restartByForce(owner.Absent)
		before := s.read().String()
		_, err := s.plain.Attach(s.t.Context(), unknownHolderStates{s.world}, s.pod.Launcher, firstRequest(s.pod), nil)
		if after := s.read().String(); !errors.Is(err, errRefused) || after != before {
			s.t.Errorf("%v, and the store went from\n%s\nto\n%s", err, before, after)
		}
	})
}
