// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// reporterTest has a reporter, and records its writes and Events with their times.
type reporterTest struct {
	*reporter
	t     *testing.T
	began time.Time
	pools map[string]v1alpha1.IPPoolStatus
	errs  []error // of the next writes
	said  []string

	cluster []pool.Occupied
}

// testReporter runs a reporter in a synctest bubble.
func testReporter(t *testing.T, fn func(d *reporterTest)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &reporterTest{reporter: newReporter(metrics.New(opStatus, opEvent), slog.New(slog.DiscardHandler)), t: t, began: time.Now(), pools: map[string]v1alpha1.IPPoolStatus{}}
		d.write = func(_ context.Context, name, _ string, want v1alpha1.IPPoolStatus) (v1alpha1.IPPoolStatus, error) {
			was := d.pools[name]
			if len(d.errs) > 0 {
				err := d.errs[0]
				d.errs = d.errs[1:]
				d.say("%s: %v", name, err)
				return was, err
			}
			d.pools[name] = want
			d.say("%s has %s in use", name, want.Allocated)
			return was, nil
		}
		d.occupied = func(context.Context) ([]pool.Occupied, error) { return d.cluster, nil }
		d.writeEvent = func(_ context.Context, p pool.Pool, kind, reason, message string) error {
			d.say("%s %s of %s: %s", kind, reason, p.Name, message)
			return nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- d.run(ctx) }()
		fn(d)
		synctest.Wait()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func (d *reporterTest) say(format string, args ...any) {
	d.said = append(d.said, fmt.Sprintf("%v ", time.Since(d.began))+fmt.Sprintf(format, args...))
}

// sees gives the reporter a Snapshot of these pools, and waits.
func (d *reporterTest) sees(wait time.Duration, pools ...gc.PoolUse) {
	d.addSpace("", nil).Scanned(gc.Snapshot{At: time.Now(), Pools: pools}, time.Millisecond)
	<-time.After(wait)
	synctest.Wait()
}

func (d *reporterTest) want(said ...string) {
	d.t.Helper()
	synctest.Wait()
	if diff := cmp.Diff(said, d.said); diff != "" {
		d.t.Errorf("(-want +got):\n%s", diff)
	}
}

// Changed figures are written once a minute at most, because each node receives the write. An Event
// tells at once, and only once, that a pool is exhausted or has recovered.
func TestFiguresAreWrittenNowAndThen(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		for _, n := range []int{1, 1, 2, 3} {
			d.sees(20*time.Second, use("a", "10.0.0.0/29", n, 0))
		}
		d.sees(10*time.Second, use("a", "10.0.0.0/29", 8, 0))
		d.sees(10*time.Second, use("a", "10.0.0.0/29", 8, 0))
		d.sees(0, use("a", "10.0.0.0/29", 3, 0))
		d.want(
			"0s a has 1 in use", "1m0s a has 3 in use",
			"1m20s a has 8 in use", "1m20s Warning Exhausted of a: the pool is full; add a pool, or see who uses its IPs: kubectl allod show addresses --pool a",
			"1m40s a has 3 in use", "1m40s Normal Recovered of a: the pool has free IP addresses")
	})
}

func TestFullPoolDoesNotRecoverByBeingDisabled(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		full := use("a", "10.0.0.0/29", 8, 0)
		d.sees(10*time.Second, full)
		full.IsInactive = true
		d.sees(0, full)
		d.want("0s a has 8 in use", "0s Warning Exhausted of a: the pool is full; add a pool, or see who uses its IPs: kubectl allod show addresses --pool a",
			"10s a has 8 in use")
	})
}

func TestStatusCountsNoAddressThatNoPodGets(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		routed, lan, last := use("routed", "10.0.0.0/30", 2, 0), use("lan", "10.0.1.0/30", 2, 0), use("last", "10.0.2.0/30", 3, 0)
		d.findNetworks = func(string) fullness.Networks {
			return fullness.Networks{Routers: []netip.Addr{netip.MustParseAddr("10.0.1.2")}}
		}
		d.sees(time.Second, routed, lan, last)
		for name, want := range map[string]string{"routed": "OK 2/3 1", "lan": "Full 2/2 0", "last": "Full 3/3 0"} {
			if s := d.pools[name]; s.State+" "+s.Used+" "+s.Available != want {
				t.Errorf("pool %s has the status %+v, want %s", name, s, want)
			}
		}
	})
}

// An Event tells once that a pool can hand out the address of a node. A restarted collector does
// not repeat the Event: it writes no condition before it knows the nodes.
func TestClusterAddressesAreTold(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		p := use("a", "10.0.0.0/30", 1, 0)
		d.sees(time.Second, p)
		d.cluster = []pool.Occupied{{CIDR: netip.MustParsePrefix("10.0.0.2/32"), By: "node b"}}
		d.sees(time.Second, p)
		d.sees(time.Second, p)
		d.want("0s a has 1 in use", "1s a has 1 in use",
			"1s Warning OverlapsCluster of a: the pool can allocate 10.0.0.2 of node b; the collector has not excluded them yet: if that lasts, read its log")
	})
}

// An unchanged status is checked now and then, because a restored backup has an old one.
func TestStatusIsChecked(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		for range 21 {
			d.sees(time.Minute, use("a", "10.0.0.0/30", 1, 0))
		}
		d.want("0s a has 1 in use", "10m0s a has 1 in use", "20m0s a has 1 in use")
	})
}

// A pool that activation is writing is tried again soon. After other errors the next pass writes the
// status. No error stops the reports about other pools.
func TestStatusCannotBeWritten(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		d.errs = []error{datastore.ErrConflict, datastore.ErrConflict}
		d.sees(time.Minute, use("a", "10.0.0.0/30", 1, 0))
		d.errs = []error{errors.New("scripted"), datastore.ErrNotFound}
		d.sees(0, use("a", "10.0.0.0/30", 2, 0), use("b", "10.0.1.0/30", 0, 0), use("c", "10.0.2.0/30", 0, 0))
		d.want(
			"0s a: changed by another writer", "2s a: changed by another writer", "4s a has 1 in use",
			"1m0s a: scripted", "1m0s b: not found", "1m0s c has 0 in use")
		d.said = nil
		d.errs = slices.Repeat([]error{datastore.ErrConflict}, 100)
		d.sees(time.Hour, use("z", "10.0.0.0/30", 1, 0))
		if len(d.said) != 1+maxConflictRetries {
			t.Errorf("tried %d times", len(d.said))
		}
	})
}

// One Event tells about all released leaks, and names some of their owners.
func TestLeaksAreTold(t *testing.T) {
	testReporter(t, func(d *reporterTest) {
		p := use("a", "10.0.0.0/24", 1, 0)
		d.sees(10*time.Second, p)
		d.said = nil
		release := func(n int) {
			a := p.Pool.Spec.CIDR.Addr()
			for i := range n {
				o := block.Owner{Namespace: "shop", Pod: fmt.Sprintf("web-%d", i), Node: "node-a"}
				d.Reclaimed(gc.Leak{Addr: a, Pool: "a", Reason: owner.OwnerGone, Slot: block.Slot{Type: block.Workload, Active: o}})
				a = a.Next()
			}
		}
		release(1)
		d.sees(10*time.Second, p)
		release(5)
		d.sees(10*time.Second, p)
		release(4)
		for range 6 {
			d.sees(time.Minute, p)
		}
		if len(d.said) != 2 || !strings.HasSuffix(d.said[0], " LeaksReleased of a: leaked addresses released: 1: 10.0.0.0 of pod shop/web-0 on node node-a (OwnerGone)") ||
			!strings.Contains(d.said[1], " 9: 10.0.0.0 of ") || !strings.HasSuffix(d.said[1], "(OwnerGone), …; the collector's log lists all") {
			t.Errorf("%s", strings.Join(d.said, "\n"))
		}
	})
}

func TestReleasedLeakNamesItsFormerOwner(t *testing.T) {
	for want, slot := range map[string]block.Slot{
		"of the tunnel of node node-a (":     {Type: block.VXLANTunnel, Handle: "h", Active: block.Owner{Node: "node-a"}},
		"of pod shop/web-0 on node node-a (": {Type: block.Workload, Active: block.Owner{Namespace: "shop", Pod: "web-0", Node: "node-a"}},
	} {
		if got := describeLeak(gc.Leak{Slot: slot, Reason: owner.NodeGone}); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
