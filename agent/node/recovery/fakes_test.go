// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/agent/obs"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func adoptPod(uid, addr string, set func(*kube.PodState)) kube.PodState {
	p := kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid}, IPs: []netip.Addr{netip.MustParseAddr(addr)}}
	if set != nil {
		set(&p)
	}
	return p
}

func heldBy(uid, container, addr string) ipam.Holding {
	return ipam.Holding{Addr: netip.MustParseAddr(addr), Attributes: ipam.Attributes{Slot: block.Slot{
		State: block.Allocated, Type: block.Workload, Active: block.Owner{Network: "net", PodUID: uid, ContainerID: container, IfName: "net1"},
	}}}
}

// with returns a changed copy of v.
func with[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

const claimOnNet1 = `[{"name": "lan", "interface": "net1", "ipam-claim-reference": "db"}]`

func activePool(uid, cidr string) pool.Pool {
	return pool.Pool{UID: uid, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}, Status: pool.Status{Allocatable: true}}
}

func sandboxOwner(uid string) block.Owner {
	return block.Owner{Network: "net", ContainerID: uid, IfName: "eth0", Namespace: "shop", Pod: "pod-" + uid, PodUID: uid, Node: "node-a"}
}

// answers are those of the agent and the address space to an adopter. A test may replace them at any time.
type answers struct {
	pods            func() []kube.PodState
	sandboxes       func(context.Context) (map[string]sweep.Sandbox, error)
	isGone          func(context.Context, block.Owner) (bool, error)
	lockHost        func(context.Context) (func(), error)
	takeTurn        func(context.Context, agentapi.Attachment) (func(), error)
	isDelQueued     func(agentapi.Attachment) (bool, error)
	hadDel          func(block.Owner) bool
	waitSynced      func(context.Context) error
	listPools       func(context.Context) ([]pool.Pool, error)
	listOtherUses   func(context.Context, []kube.PodState) ([]usage.Use, error)
	readOtherSpaces func(context.Context) (otherSpaces, error)
	cachedBlocks    []netip.Addr
	isSilent        bool // the node is not Ready
	isInJournal     bool // each record is that of the last ADD of its address
}

// fake gives the answers. A method that no adopter calls panics.
type fake struct {
	Host
	Cluster
	Requests
	to *answers
}

func (f fake) Pods() []kube.PodState { return f.to.pods() }
func (fake) PodNetwork() string      { return "net" }
func (f fake) ListSandboxes(ctx context.Context) (map[string]sweep.Sandbox, error) {
	return f.to.sandboxes(ctx)
}
func (fake) IsStillUsed(context.Context, agentapi.DelRequest, ipam.Holding) bool { return false }
func (f fake) LockHost(ctx context.Context) (func(), error)                      { return f.to.lockHost(ctx) }

func (f fake) TakeTurn(ctx context.Context, a agentapi.Attachment) (func(), error) {
	return f.to.takeTurn(ctx, a)
}
func (f fake) IsDelQueued(a agentapi.Attachment) (bool, error)    { return f.to.isDelQueued(a) }
func (f fake) HadDel(o block.Owner) bool                          { return f.to.hadDel(o) }
func (f fake) waitSynced(ctx context.Context) error               { return f.to.waitSynced(ctx) }
func (f fake) listPools(ctx context.Context) ([]pool.Pool, error) { return f.to.listPools(ctx) }
func (f fake) listCachedBlocks(cidr netip.Prefix) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(f.to.cachedBlocks), func(addr netip.Addr) bool { return !cidr.Contains(addr) })
}

func (f fake) readOtherSpaces(ctx context.Context) (otherSpaces, error) {
	return f.to.readOtherSpaces(ctx)
}
func (fake) repairAffinities(context.Context) error          { return nil }
func (f fake) isDoubtful(context.Context, ipam.Holding) bool { return !f.to.isInJournal }

func (f fake) listOwnUses(ctx context.Context, pods []kube.PodState) ([]usage.Use, error) {
	return f.to.listOtherUses(ctx, pods)
}

func (f fake) Fate(ctx context.Context, o block.Owner) (vmipam.Fate, error) {
	isGone, err := f.to.isGone(ctx, o)
	switch {
	case f.to.isSilent:
		return vmipam.Silent, err
	case isGone:
		return vmipam.Ended, err
	}
	return vmipam.Alive, err
}

// testAdopter is an adopter with its answers.
type testAdopter struct {
	*adopter
	*answers
}

// adopterOn returns the adopter of node-a, which has these pods and no container runtime.
func adopterOn(l *adoptLibrary, pods ...kube.PodState) testAdopter {
	to := &answers{
		pods:            func() []kube.PodState { return pods },
		sandboxes:       func(context.Context) (map[string]sweep.Sandbox, error) { return nil, sweep.ErrNoSocket },
		isGone:          func(context.Context, block.Owner) (bool, error) { return false, nil },
		lockHost:        func(context.Context) (func(), error) { return func() {}, nil },
		takeTurn:        func(context.Context, agentapi.Attachment) (func(), error) { return func() {}, nil },
		isDelQueued:     func(agentapi.Attachment) (bool, error) { return false, nil },
		hadDel:          func(block.Owner) bool { return false },
		waitSynced:      func(context.Context) error { return nil },
		listOtherUses:   func(context.Context, []kube.PodState) ([]usage.Use, error) { return nil, nil },
		readOtherSpaces: func(context.Context) (otherSpaces, error) { return otherSpaces{}, nil },
		listPools: func(context.Context) ([]pool.Pool, error) {
			return []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/8")}}, {Spec: pool.Spec{CIDR: netip.MustParsePrefix("fd00::/8")}}}, nil
		},
	}
	f := fake{to: to}
	node := New(Agent{
		Node: "node-a", Host: f, Cluster: f, Requests: f,
		Journal: func(context.Context, []netip.Addr) []journal.Entry { return nil },
		Report: func(a obs.Adoption) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.reported = append(l.reported, a)
		},
	})
	return testAdopter{newAdopter(node, l, f, slog.New(slog.DiscardHandler)), to}
}
