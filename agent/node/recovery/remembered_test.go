// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// A backup has given the address of sandbox c1 to another owner, who may release it at any time. So it is withheld while
// c1 may run (INV-1), and no longer, because that owner may need it for its next sandbox.
func TestConflictLastsWhileItsSandboxMayRun(t *testing.T) {
	const addr, briefly, long = "10.0.0.1", stopTimeout / 2, time.Hour
	report := func(a testAdopter, p kube.PodState) { a.pods = func() []kube.PodState { return []kube.PodState{p} } }
	older := adoptPod("u1", "10.0.0.2", nil)
	for name, tt := range map[string]struct {
		change func(testAdopter)
		after  time.Duration
		want   int
	}{
		"its pod reports an older address": {func(a testAdopter) { report(a, older) }, long, 1},
		"its pod reports a newer sandbox": {func(a testAdopter) {
			a.adds.add("c2", "u1", a.pods)
			report(a, older)
		}, briefly, 0},
		"its pod has finished":      {func(a testAdopter) { report(a, with(older, func(p *kube.PodState) { p.Terminal = true })) }, briefly, 0},
		"it had a DEL":              {func(a testAdopter) { a.hadDel = func(block.Owner) bool { return true } }, briefly, 0},
		"its pod was just deleted":  {func(a testAdopter) { a.pods = noPods }, briefly, 1},
		"its pod is gone for long":  {func(a testAdopter) { a.pods = noPods }, long, 0},
		"the same on a silent node": {func(a testAdopter) { a.pods, a.isSilent = noPods, true }, long, 1},
		"the same, and the node cannot be read": {func(a testAdopter) {
			a.pods, a.answers.isGone = noPods, func(context.Context, block.Owner) (bool, error) { return false, memstore.ErrUnreachable }
		}, long, 1},
		"the same, just after an outage": {func(a testAdopter) {
			began := time.Now()
			a.pods, a.waitSynced = noPods, func(context.Context) error {
				if passed := time.Since(began); passed > time.Minute && passed < long-time.Minute {
					return memstore.ErrUnreachable
				}
				return nil
			}
		}, long, 1},
		"the same, and the sandbox is READY": {func(a testAdopter) {
			a.pods, a.sandboxes = noPods, runningAdopter(nil).sandboxes
		}, long, 1},
		"the runtime no longer lists it": {func(a testAdopter) {
			a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) { return map[string]sweep.Sandbox{}, nil }
		}, briefly, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := adopterOn(&adoptLibrary{answers: map[string]error{addr: ipam.ErrAddressInUse}}, adoptPod("u1", addr, nil))
				a.adds.add("c1", "u1", a.pods)
				<-time.After(long)
				a.noteLoss([]ipam.Holding{with(heldBy("u1", "c1", addr), func(h *ipam.Holding) { h.Active.IfName = "eth0" })})
				if err := a.compareWithStore(t.Context()); err != nil || a.countConflicts() != 1 {
					t.Fatalf("%d conflicts at first, %v", a.countConflicts(), err)
				}
				tt.change(a)
				go func() { _ = a.run(t.Context()) }()
				<-time.After(tt.after)
				if got := a.countConflicts(); got != tt.want {
					t.Errorf("%d conflicts, want %d", got, tt.want)
				}
			})
		})
	}
}
