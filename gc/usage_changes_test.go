// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// The Observer learns within seconds that a pool is full or has room again. Other changes cause no early pass.
func TestFullPoolIsSeenPromptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := memstore.New(memstore.Options{}).Store()
		cfg := datastore.ConfigDefaults()
		cfg.IPCooldown, cfg.LeakGracePeriod = 2*time.Minute, 24*time.Hour
		if _, err := s.Config.Create(ctx, datastore.DefaultConfig, cfg); err != nil {
			t.Fatal(err)
		}
		spec := pool.Spec{CIDR: netip.MustParsePrefix("fd00::/125")}.WithDefaults()
		if _, err := s.Pools.Create(ctx, "tiny", pool.Pool{Name: "tiny", Spec: spec}); err != nil {
			t.Fatal(err)
		}
		saw := &told{}
		client := ipam.New(s, ipam.Options{Clock: clock.RealClock{}})
		go func() {
			_ = NewRunner(Options{Store: s, Client: client, Owners: noPods{}, Live: noLivePods{}, Observer: saw}).Run(ctx)
		}()
		assign := func(n int) {
			t.Helper()
			_, err := client.AutoAssign(ctx, ipam.AutoAssignRequest{
				Num6: n, Host: pool.Node{Name: "node-a"}, Type: block.Workload, Handle: block.HandleID("h" + strconv.Itoa(n)),
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		expect := func(wait time.Duration, available int64) (passes int) {
			t.Helper()
			after(wait)
			synctest.Wait()
			saw.mu.Lock()
			defer saw.mu.Unlock()
			if got := saw.last.Pools[0].Usage.Available.Int64(); got != available {
				t.Fatalf("after %v the Observer knows of %d available addresses; want %d", wait, got, available)
			}
			return saw.passes
		}
		expect(11*time.Minute, 8)
		assign(2)
		expect(2*minPassInterval, 8)
		assign(6)
		expect(minPassInterval, 0)
		if _, err := client.ReleaseByHandle(ctx, "h2", "node-a"); err != nil {
			t.Fatal(err)
		}
		expect(cfg.IPCooldown-time.Second, 0)
		expect(minPassInterval+2*time.Second, 2)
		settled := expect(30*time.Minute, 2)
		if n := expect(time.Hour, 2) - settled; n > int(time.Hour/maxPassInterval) {
			t.Errorf("%d passes in an idle hour", n)
		}
	})
}
