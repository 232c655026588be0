// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A listed sandbox has ended if it is not READY, its pod has finished or is gone, and its network is torn down (INV-3).
// Each of these must be shown (INV-2).
func TestStoppedSandbox(t *testing.T) {
	shows := func(network shownNetwork) func(*testNode) {
		return func(w *testNode) { w.cri.stop("c1", "u-c1", network) }
	}
	pods := func(uids map[string]bool, areKnown bool) func(*testNode) {
		return func(w *testNode) {
			w.sweeper.ListUnfinished = func(context.Context) (map[string]bool, bool) { return uids, areKnown }
		}
	}
	fails := func(code codes.Code) func(*testNode) {
		return func(w *testNode) { w.cri.hook(nil, func(string) error { return status.Error(code, "no status") }) }
	}
	tests := []struct {
		name   string
		change func(*testNode)
		want   Result
	}{
		{"all is shown", pods(map[string]bool{"another": true}, true), Released},
		{"it is READY", func(w *testNode) { w.cri.remove("c1"); w.cri.add(sandbox("c1", "u-c1")) }, Live},
		{"its pod is only being deleted", pods(map[string]bool{"u-c1": true}, true), Live},
		{"the pods are not known", pods(nil, false), Live},
		{"only its process has died", shows(openNetwork), Live},
		{"its namespace exists without an IP", shows(shownNetwork{info: openNetwork.info}), Live},
		{"the status contradicts itself", shows(shownNetwork{ip: openNetwork.ip, info: closedNetwork.info}), Live},
		{"CRI-O has restarted", shows(shownNetwork{info: `{"runtimeSpec":{"ociVersion":"1.0.0"}}`}), Live},
		{"the status is empty", shows(shownNetwork{}), Live},
		{"the info is no JSON", shows(shownNetwork{info: "netNamespaceClosed"}), Live},
		{"the status fails", fails(codes.Unknown), Failed},
		{"it is removed meanwhile", fails(codes.NotFound), Released},
		{"a request is in flight", func(w *testNode) { w.inFlight = []string{"c1"} }, InFlight},
		{"the runtime is not proven", func(w *testNode) { w.cri.remove("agent") }, Unproven},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(w *testNode) {
				w.run("c1")
				w.cri.stop("c1", "u-c1", closedNetwork)
				tt.change(w)
				got, err := w.sweeper.Pass(w.Context(), time.Now())
				mustFail := tt.want == Failed || tt.want == Unproven
				if diff := cmp.Diff(map[Result]int{tt.want: 1}, got); diff != "" || (err != nil) != mustFail {
					w.Errorf("error %v; results (-want +got):\n%s", err, diff)
				}
				if isHeld := len(w.held()) > 0; isHeld == (tt.want == Released) {
					w.Errorf("the address is held: %t", isHeld)
				}
			})
		})
	}
}

// The sweep follows a teardown closely, however long the sandbox has run, and needs no reread for it.
func TestTeardownIsNoticedPromptly(t *testing.T) {
	bubble(t, func(w *testNode) {
		var rereads atomic.Int32
		w.sweeper.Reread = func(context.Context) error { rereads.Add(1); return nil }
		w.run("c1")
		w.sweep(func() {
			after(2 * time.Minute)
			w.cri.stop("c1", "u-c1", openNetwork)
			after(time.Minute)
			w.wantHeld("its namespace exists", "c1")
			w.cri.stop("c1", "u-c1", closedNetwork)
			after(2 * urgentPeriod)
			w.wantHeld("its namespace is removed")
		})
		if rereads.Load() != 1 {
			w.Errorf("%d rereads, want only that of the first pass", rereads.Load())
		}
	})
}

func TestStuckPods(t *testing.T) {
	for name, tt := range map[string]struct {
		change     func(*testNode)
		unfinished map[string]bool
		want       string
	}{
		"its pod is gone":           {func(*testNode) {}, map[string]bool{}, "[u-c1] 1"},
		"its pod exists":            {func(*testNode) {}, map[string]bool{"u-c1": true}, "[] 0"},
		"it has stopped":            {func(w *testNode) { w.cri.stop("c1", "u-c1", openNetwork) }, map[string]bool{}, "[] 0"},
		"the pods are not known":    {func(*testNode) {}, nil, "[] 0"},
		"the runtime is not proven": {func(w *testNode) { w.cri.remove("agent") }, map[string]bool{}, "[] 0"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(w *testNode) {
				w.run("c1")
				changes := 0
				w.sweeper.StuckPodsChanged = func() { changes++ }
				w.sweeper.ListUnfinished = func(context.Context) (map[string]bool, bool) { return tt.unfinished, tt.unfinished != nil }
				tt.change(w)
				for _, after := range []time.Duration{0, time.Second, stuckAfter, 2 * stuckAfter} {
					if _, err := w.sweeper.Pass(w.Context(), time.Now().Add(after)); err != nil {
						w.Fatal(err)
					}
					if after < stuckAfter && changes > 0 {
						w.Errorf("a pod is reported after %s, while its kubelet may still be stopping it", after)
					}
				}
				if got := fmt.Sprint(w.sweeper.ListStuckPods(), changes); got != tt.want {
					w.Errorf("the pods and the number of changes are %s, want %s", got, tt.want)
				}
			})
		})
	}
}

func TestSandboxThatMayHaveALinkKeepsItsAddress(t *testing.T) {
	bubble(t, func(w *testNode) {
		w.add("c1", "u1")
		marked := 0
		w.sweeper.MarkForgotten = func(context.Context, Allocation) error { marked++; return nil }
		w.sweeper.Allocations = func(ctx context.Context) ([]Allocation, error) {
			all, err := w.allocations(ctx)
			all[0].MayHaveLink = true
			return all, err
		}
		if _, err := w.sweeper.Pass(w.Context(), time.Now()); err != nil {
			w.Fatal(err)
		}
		<-time.After(stuckAfter)
		for wantMarked, want := range []Result{Young, Forgotten} {
			got, err := w.sweeper.Pass(w.Context(), time.Now().Add(time.Duration(wantMarked)*startTimeout))
			if stuck := w.sweeper.ListStuckPods(); err != nil || got[want] != 1 || marked != wantMarked || len(stuck) != 1 {
				w.Errorf("got %v, %v, %d marks and the stuck pods %v; want %s", got, err, marked, stuck, want)
			}
		}
	})
}
