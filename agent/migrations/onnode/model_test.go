// SPDX-License-Identifier: Apache-2.0

package onnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containernetworking/cni/libcni"
	"pgregory.net/rapid"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/install"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// subnet has five addresses for pods, so that a wrongly freed address is soon given again.
var subnet = netip.MustParsePrefix("10.1.0.0/29")

// model is a node with simple copies of host-local and of a runtime that sends a DEL with the present configuration.
type model struct {
	Runner
	t      rapid.TB
	ctx    context.Context
	client *ipam.Client
	pods   map[string]netip.Addr
	listed map[string]bool // false while the ADD is under way
	// stopped has the sandboxes of deleted pods that the runtime still lists.
	stopped []string
	serial  int
}

func (m *model) must(err error) {
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *model) path(parts ...string) string {
	return filepath.Join(m.ConfDir, filepath.Join(parts...))
}

func (m *model) allodServes() bool { return exists(m.path("net-moved.conflist")) }

func newModel(ctx context.Context, t rapid.TB, dir string) *model {
	store := memstore.New(memstore.Options{}).Store()
	m := &model{t: t, ctx: ctx, client: ipam.New(store, ipam.Options{}), pods: map[string]netip.Addr{}, listed: map[string]bool{}}
	m.Runner = Runner{
		Node: pool.Node{Name: "n"}, NodeUID: "uid", Cluster: true, ConfDir: dir, Lock: serve.HostLock{Path: filepath.Join(dir, "lock")},
		Allocations: func(ctx context.Context) ([]ipam.Allocation, error) { return m.client.HostAllocations(ctx, "n") },
		Change: func(ctx context.Context, fn func(context.Context, *ipam.Client) error) error {
			return fn(ctx, m.client)
		},
		Expect: func(context.Context, string, migration.Direction) error { return nil },
		Owners: func(_ context.Context, f *hostlocal.NetworkFacts) error {
			f.Sandboxes = map[string]hostlocal.Sandbox{}
			for _, id := range m.stopped {
				f.Sandboxes[id] = hostlocal.Sandbox{Namespace: "shop", Pod: id, PodUID: id}
			}
			for id := range m.pods {
				if f.Pods = append(f.Pods, hostlocal.Pod{Namespace: "shop", Name: id, UID: id}); m.listed[id] {
					f.Sandboxes[id] = hostlocal.Sandbox{Ready: true, Namespace: "shop", Pod: id, PodUID: id}
				}
			}
			return nil
		},
	}
	_, err := store.Pools.Create(ctx, "p", pool.Pool{Name: "p", Spec: pool.Spec{
		CIDR: subnet, BlockSize: subnet.Bits(), Gateway: pool.Gateway{Addr: subnet.Addr().Next()},
		AllowedUses: []pool.Use{pool.UseWorkload}, AssignmentMode: pool.Automatic, IPIPMode: pool.Never, VXLANMode: pool.Never,
	}})
	m.must(errors.Join(err, os.MkdirAll(m.path("pods"), 0o700), os.WriteFile(m.path("net.conflist"),
		fmt.Appendf(nil, `{"name": "pods", "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "subnet": %q, "dataDir": %q}}]}`, subnet, dir), 0o600)))
	return m
}

// leases returns host-local's files.
func (m *model) leases() map[string]netip.Addr {
	all := map[string]netip.Addr{}
	for a := subnet.Addr(); subnet.Contains(a); a = a.Next() {
		if text, err := os.ReadFile(m.path("pods", a.String())); err == nil {
			all[strings.Fields(string(text))[0]] = a
		}
	}
	return all
}

func (m *model) records() map[string]netip.Addr {
	held, err := m.Allocations(m.ctx)
	m.must(err)
	all := map[string]netip.Addr{}
	for _, h := range held {
		all[h.Active.ContainerID] = h.Addr
	}
	return all
}

func (m *model) add(*rapid.T) {
	m.serial++
	id := fmt.Sprint("pod-", m.serial)
	var got netip.Addr
	if m.allodServes() {
		assigned, err := m.client.AutoAssign(m.ctx, ipam.AutoAssignRequest{
			Handle: ipam.SandboxHandle("pods", id), Type: block.Workload, Host: m.Node, Use: pool.UseWorkload, Num4: 1, Segment: true,
			Owner: block.Owner{Network: "pods", ContainerID: id, IfName: "eth0", Node: "n", Namespace: "shop", Pod: id, PodUID: id},
		})
		if errors.Is(err, ipam.ErrExhausted) {
			return
		}
		m.must(err)
		got = assigned.V4[0].Addr
	} else {
		for got = subnet.Addr().Next().Next(); exists(m.path("pods", got.String())); got = got.Next() {
		}
		if !subnet.Contains(got.Next()) || os.WriteFile(m.path("pods", hostlocal.LastFile), nil, 0o600) != nil {
			return
		}
		m.must(os.WriteFile(m.path("pods", got.String()), []byte(id+"\r\neth0"), 0o600))
	}
	if slices.Contains(slices.Collect(maps.Values(m.pods)), got) {
		m.t.Fatalf("%s was given twice: breaks INV-1", got)
	}
	m.pods[id] = got
}

func (m *model) pick(t *rapid.T) string {
	if len(m.pods) == 0 {
		return ""
	}
	return rapid.SampledFrom(slices.Sorted(maps.Keys(m.pods))).Draw(t, "pod")
}

func (m *model) del(t *rapid.T) {
	id := m.pick(t)
	delete(m.pods, id)
	if a, leased := m.leases()[id]; m.allodServes() && id != "" {
		_, err := m.client.Detach(m.ctx, ipam.DetachRequest{Attachment: block.Attachment{Network: "pods", ContainerID: id, IfName: "eth0"}})
		m.must(err)
	} else if leased {
		m.must(os.Remove(m.path("pods", a.String())))
	}
}

// delInHostLocal deletes a pod that host-local has started, as CRI-O does: its DEL goes to host-local, whoever serves.
func (m *model) delInHostLocal(t *rapid.T) {
	id := m.pick(t)
	a, leased := m.leases()[id]
	if !leased || !m.listed[id] {
		return
	}
	delete(m.pods, id)
	m.stopped = append(m.stopped, id)
	m.must(os.Remove(m.path("pods", a.String())))
}

var errKilled = errors.New("killed")

// task runs an action that ends after some writes. A task that ends by itself leaves nothing behind.
func (m *model) task(t *rapid.T) {
	action, writes := rapid.SampledFrom([]Action{Move, Back}).Draw(t, "action"), rapid.IntRange(1, 8).Draw(t, "writes")
	m.Did = func(string) error {
		if writes--; writes == 0 {
			return errKilled
		}
		return nil
	}
	r, err := m.Run(m.ctx, Task{Action: action})
	if errors.Is(err, errKilled) {
		return
	}
	m.must(err)
	state, truth := migrations.Moved, m.records()
	for _, id := range m.stopped { // the sweep releases these records
		delete(truth, id)
	}
	if action == Back {
		state, truth = migrations.Waiting, m.leases()
	}
	if r.State != state || !r.Settled || !maps.Equal(truth, m.pods) || action == Back && len(m.records()) > 0 {
		t.Fatalf("after %s: %+v with leases %v and records %v, for the pods %v: breaks INV-3", action, r, m.leases(), m.records(), m.pods)
	}
}

// check compares the pods with the allocator that serves, or has served last.
func (m *model) check(t *rapid.T) {
	truth := m.leases()
	if info, err := os.Stat(m.path("pods", hostlocal.LastFile)); err == nil && info.IsDir() {
		truth = m.records()
	} else if m.allodServes() {
		t.Fatal("both allocators serve: breaks INV-1")
	}
	for id, a := range m.pods {
		if truth[id] != a {
			t.Fatalf("%s has %s, and the allocator has %v: breaks INV-2", id, a, truth)
		}
	}
}

func TestMoveUnderCRIO(t *testing.T) {
	m := newModel(t.Context(), t, t.TempDir())
	m.HasCRIO, m.Did = true, func(string) error { return nil }
	unlock, err := install.Dirs{ConfDir: m.ConfDir}.Lock()
	m.must(err)
	if _, err := m.Run(m.ctx, Task{Action: Move}); err == nil || m.allodServes() {
		t.Errorf("the task has run during an installation: %v", err)
	}
	unlock()
	for _, action := range []Action{Move, Clean} {
		_, err := m.Run(m.ctx, Task{Action: action})
		m.must(err)
		list, err := libcni.NetworkConfFromFile(m.path("net-moved.conflist"))
		m.must(err)
		if !list.DisableGC {
			t.Errorf("after %s, CRI-O would collect the network", action)
		}
	}
}

// Cases X4, X10: tasks of both directions end after any write, while pods come and go.
func TestRandomMoves(t *testing.T) {
	ctx := t.Context()
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp("", "onnode")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		m := newModel(ctx, t, dir)
		t.Repeat(map[string]func(*rapid.T){
			"add": m.add, "del": m.del, "del in host-local": m.delInHostLocal, "task": m.task, "": m.check,
			"list": func(t *rapid.T) { m.listed[m.pick(t)] = true },
		})
	})
}
