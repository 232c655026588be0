// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/tunnel"
)

// idleNetwork returns the Network of a cluster without nodeNetwork. test/kube/network has the tests
// with a kernel and an API server.
func idleNetwork(t *testing.T, readyFile string, compared func(context.Context) error) *Network {
	t.Helper()
	n, err := New(Agent{
		WithTimeout: context.WithTimeout,

		Node: "node-0", Settings: config.Network{ReadyFile: readyFile, Resync: time.Hour}, API: &rest.Config{},
		Cache: storecache.New(memstore.New(memstore.Options{}).Store(), "node-0", storecache.Options{}), WaitCompared: compared,
		Metrics: NewMetrics(prometheus.NewRegistry()), Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var compared atomic.Bool
		obstacle := filepath.Join(t.TempDir(), "run")
		if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		n := idleNetwork(t, filepath.Join(obstacle, "ready"), func(context.Context) error {
			if !compared.Load() {
				return errors.New("still reading")
			}
			return nil
		})
		go func() { _ = n.Run(t.Context()) }()
		check := func() error {
			<-time.After(time.Minute)
			return n.CheckReadyFile(t.Context())
		}
		if err := check(); err == nil || !strings.Contains(err.Error(), "still reading") {
			t.Errorf("before the comparison: %v", err)
		}
		compared.Store(true)
		if err := check(); err == nil || !strings.Contains(err.Error(), "not a directory") {
			t.Errorf("while the file cannot be created: %v", err)
		}
		if err := errors.Join(os.Remove(obstacle), check(), n.Check(t.Context())); err != nil {
			t.Errorf("at last: %v", err)
		}
	})
}

func TestChangesShareAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var passes atomic.Int32
		n := idleNetwork(t, "", func(context.Context) error { passes.Add(1); return nil })
		go func() { _ = n.Run(t.Context()) }()
		for range 950 {
			<-time.After(time.Millisecond)
			n.Hurry()
		}
		<-time.After(time.Minute)
		if got := passes.Load(); got < 11 || got > 12 {
			t.Errorf("%d passes, want the first one and ten or eleven for a second of changes", got)
		}
	})
}

// The blocks of ordinary pods change many times a second, and no route depends on that.
func TestOnlyAllocationsThatChangeRoutesNeedAPass(t *testing.T) {
	n := idleNetwork(t, "", nil)
	n.storeReport(t.Context(), &report{plan: tunnel.Plan(tunneltest.Cluster(2), tunneltest.Node(0))})
	blocks := n.agent.Cache.Store().Blocks
	const own, foreign = "10.64.0.0/26", "10.64.1.0/26"
	pod := func(ordinal int, more string) string {
		return fmt.Sprintf("%d allocated web-%[1]d %[1]d node=node-0%s", ordinal, more)
	}
	for _, step := range []struct {
		what, cidr string
		slots      []string
		needsPass  bool
	}{
		{"a new block", own, []string{pod(5, "")}, true},
		{"an ADD", own, []string{pod(5, ""), pod(6, "")}, false},
		{"a DEL", own, []string{pod(6, "")}, false},
		{"the ADD of a VM", own, []string{pod(6, ""), pod(7, " type=vm")}, true},
		{"an ADD beside the VM", own, []string{pod(6, ""), pod(7, " type=vm"), pod(8, "")}, false},
		{"a first borrowed address", foreign, []string{pod(5, "")}, true},
		{"a second one", foreign, []string{pod(5, ""), pod(6, "")}, true},
		{"the DEL of one", foreign, []string{pod(6, "")}, true},
		{"the DEL of the other", foreign, nil, true},
	} {
		b, err := block.Decode(block.Wire{CIDR: step.cidr, Sequence: "9", Slots: step.slots})
		if err != nil {
			t.Fatal(err)
		}
		e, err := blocks.Get(t.Context(), b.CIDR)
		if e.Value = b; err == nil {
			_, err = blocks.Update(t.Context(), e)
		} else {
			_, err = blocks.Create(t.Context(), b.CIDR, b)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := n.haveAllocationsChanged(); got != step.needsPass {
			t.Errorf("%s needs a pass: %v, want %v", step.what, got, step.needsPass)
		}
	}
}

func TestResyncsTakeTheSameShareAtEachSize(t *testing.T) {
	for _, c := range []struct {
		interval time.Duration
		nodes    int
		want     time.Duration
	}{
		{10 * time.Second, 0, 10 * time.Second},
		{10 * time.Second, 499, 10 * time.Second},
		{10 * time.Second, 5000, 200 * time.Second},
		{10 * time.Second, 20000, 10 * time.Minute},
		{time.Hour, 20000, time.Hour},
	} {
		if got := stretchResync(c.interval, c.nodes); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, c, node := idleNetwork(t, "", nil), tunneltest.Cluster(2), tunneltest.Node(0)
		wantWait := func(what, addr string, want time.Duration) {
			a, began := tunneltest.PodAddress(addr, 1), time.Now()
			if err := n.Await(t.Context(), []agentapi.Address{{Addr: a.Addr, Block: a.Block}}); err != nil {
				t.Errorf("%s: %v", what, err)
			}
			if got := time.Since(began); got != want {
				t.Errorf("%s: waited for %v on the test's clock, want %v", what, got, want)
			}
		}
		pass := func() { n.storeReport(t.Context(), &report{plan: tunnel.Plan(c, node)}) }
		wantWait("without a network", "10.64.1.9", 0)
		pass()
		wantWait("an address of the node's block", "10.64.0.9", 0)
		wantWait("a borrowed address without a pass", "10.64.1.9", awaitTimeout)
		node.Held = append(node.Held, tunneltest.PodAddress("10.64.1.9", 1))
		time.AfterFunc(time.Second, pass)
		wantWait("a borrowed address", "10.64.1.9", time.Second)
	})
}

// The ADD of a sticky address waits for the route of its own allocation, and fails without it (case K16).
func TestAwaitStickyRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, c, node := idleNetwork(t, "", nil), tunneltest.Cluster(2), tunneltest.Node(0)
		a := tunneltest.PodAddress("10.64.1.9", 7)
		b, _ := block.Decode(block.Wire{CIDR: a.Block.String(), Sequence: "7", Slots: []string{"9 allocated shop.web-0 7 type=sticky node=node-0"}})
		if _, err := n.agent.Cache.Store().Blocks.Create(t.Context(), b.CIDR, b); err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			seq              uint64
			published, works bool
		}{{6, true, false}, {7, false, false}, {7, true, true}} {
			planned := node
			planned.Held = append(slices.Clip(node.Held), tunneltest.PodAddress("10.64.1.9", tt.seq))
			n.storeReport(t.Context(), &report{plan: tunnel.Plan(c, planned), published: tt.published})
			if err := n.Await(t.Context(), []agentapi.Address{{Addr: a.Addr, Block: a.Block}}); (err == nil) != tt.works {
				t.Errorf("%+v: %v", tt, err)
			}
		}
	})
}
