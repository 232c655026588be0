// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// directMode returns the backend of one request in direct mode, on the machine of the last agent.
func (n *wiredNode) directMode() agentapi.Backend {
	live := n.cache.Live()
	return directNode{
		name: "node-a", stateDir: n.dir, store: n.store.Spaces, clock: n.cluster.clock, objects: live, live: live, readPod: live.ReadPod,
		machine: n.describeMachine(), withTimeout: context.WithTimeout, log: n.log,
	}.newServer(n.agent.lock, n.queue)
}

// loseRecordsWhileStopped stops the agent, and deletes all blocks and affinities.
func (n *wiredNode) loseRecordsWhileStopped() {
	n.stop()
	wipe(n.lossyNode, n.store.Blocks)
	wipe(n.lossyNode, n.store.Affinities)
}

func (n *wiredNode) listEntryFiles() []string {
	files, err := filepath.Glob(filepath.Join(ledger.Dir(n.agent.lock.Path), "*", "*.json"))
	n.must(err)
	return files
}

func staticAddOf(uid string, addr netip.Addr) agentapi.AddRequest {
	return with(addOf(uid, uid), func(r *agentapi.AddRequest) { r.Addrs, r.HostMask = []netip.Addr{addr}, true })
}

// The agent never sees the records that direct mode has written, and no pod reports an address (INV-1, INV-3).
func TestAgentReadsTheLedgerAfterDirectMode(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.putPod(newPod("u2"))
		n.start()
		n.runPod(newPod("u1"))
		settle()
		reply, err := n.directMode().Add(n.t.Context(), addOf("u2", "u2"))
		n.must(err)
		n.must(n.directMode().Del(n.t.Context(), del("u1")))
		wipe(n.lossyNode, n.store.Blocks)
		n.agent.defaultSpace.recovery.RequestComparison()
		settle()
		if got := n.slots(); len(got) != 1 || got[reply.Addresses[0].Addr].Active != sandboxOwner("u2") {
			t.Errorf("the records are %v, want only that of u2", got)
		}
	})
}

// An entry of the agent protects its address in direct mode, until the machine reboots (INV-1).
func TestDirectModeHeedsTheEntriesOfThisBoot(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.putPod(newPod("u2"))
		n.start()
		r := staticAddOf("u2", n.runPod(newPod("u1")))
		n.loseRecordsWhileStopped()
		if _, err := n.directMode().Add(n.t.Context(), r); err == nil {
			t.Errorf("u2 got %s, which u1 has", r.Addrs)
		}
		n.bootID = "second"
		_, err := n.directMode().Add(n.t.Context(), r)
		n.must(err)
	})
}

// An address without an entry would be unprotected after a loss (INV-1). The DEL completes all the same (INV-10).
func TestUnwritableLedgerFailsOnlyTheAdd(t *testing.T) {
	for name, backend := range map[string]func(*wiredNode) agentapi.Backend{
		"agent":       func(n *wiredNode) agentapi.Backend { return n.agent },
		"direct mode": (*wiredNode).directMode,
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.putPod(newPod("u1"))
				n.start()
				dir := ledger.Dir(n.agent.lock.Path)
				n.replaceByFile(dir)
				_, err := backend(n).Add(n.t.Context(), addOf("u1", "u1"))
				if !errors.Is(err, syscall.ENOTDIR) || agentapi.AsError(err).Code != agentapi.CodeTryAgain {
					t.Errorf("got %v, want the disk's error and the advice to try again", err)
				}
				if n.must(backend(n).Del(n.t.Context(), del("u1"))); len(n.slots()) > 0 {
					t.Errorf("left after the DEL: %v", n.slots())
				}
				n.must(os.Remove(dir))
				_, err = backend(n).Add(n.t.Context(), addOf("u1", "u1"))
				n.must(err)
			})
		})
	}
}

// The agent makes a damaged entry again from its record, if the runtime or else the pod confirms that record (INV-1).
func TestDamagedEntryIsRepaired(t *testing.T) {
	for name, confirm := range map[string]func(*wiredNode, netip.Addr){
		"by the runtime": func(n *wiredNode, _ netip.Addr) { n.setReady("u1") },
		"by the pod":     func(n *wiredNode, addr netip.Addr) { n.putPod(newPod("u1", addr.String())) },
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.start()
				addr := n.runPod(newPod("u1"))
				confirm(n, addr)
				n.stop()
				n.replaceByFile(n.listEntryFiles()[0])
				n.start()
				n.loseRecordsWhileStopped()
				n.start()
				if got := n.record(addr); got.Active != sandboxOwner("u1") {
					t.Errorf("the record is %+v", got)
				}
			})
		})
	}
}

// The pod u1 has ended without a DEL, and an operator or the collector releases its address. Its entry must not fail the
// next ADD, unless its sandbox runs (INV-1).
func TestFirstAddAfterARelease(t *testing.T) {
	for _, isRunning := range []bool{false, true} {
		onWiredNode(t, func(n *wiredNode) {
			n.putPod(newPod("u2"))
			n.start()
			addr := n.runPod(newPod("u1"))
			ended := newPod("u1")
			ended.Status.Phase = corev1.PodFailed
			n.putPod(ended)
			want := "u2"
			if isRunning {
				want = "u1"
				n.setReady("u1")
			}
			settle()
			lib := ipam.New(n.store, ipam.Options{})
			found, err := lib.Locate(n.t.Context(), addr)
			n.must(err)
			_, err = lib.ReleaseIPs(n.t.Context(), []ipam.Release{found[0].Release()})
			n.must(err)
			_, err = n.agent.defaultSpace.recovery.Cache.Store().Blocks.Get(n.t.Context(), found[0].Block) // this starts no comparison
			n.must(err)
			_, err = n.agent.Add(n.t.Context(), staticAddOf("u2", addr))
			if got := n.record(addr).Active.PodUID; (err != nil) != isRunning || got != want {
				t.Errorf("got %v, and the owner is %q, want %s", err, got, want)
			}
		})
	}
}

// The ADD of a sandbox that the runtime has given up must not take the address of the one that runs (INV-2).
func TestLateAddLeavesTheRunningSandboxAlone(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.setReady("u1")
		n.start()
		addr := n.runPod(newPod("u1"))
		if _, err := n.agent.Add(n.t.Context(), addOf("late", "u1")); err == nil || n.record(addr).Active != sandboxOwner("u1") {
			t.Errorf("got %v, and the record is %+v", err, n.record(addr))
		}
	})
}

// A copied annotation must not get a StatefulSet or a VM an address of a pool that does not admit it.
func TestReportedAddressOutlivesOnlyAnAdmittedPod(t *testing.T) {
	for kind, p := range map[block.Type]*corev1.Pod{block.Sticky: stickyPod("u1"), block.VM: launcherPod("u1")} {
		for selector, want := range map[string]block.Type{"": kind, "team=other": block.Workload} {
			onWiredNode(t, func(n *wiredNode) {
				spec := pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/29"), NamespaceSelector: selector}
				_, err := n.store.Pools.Create(n.t.Context(), "lan", pool.Pool{Name: "lan", Spec: spec.WithDefaults()})
				n.must(err)
				addr := n.bookReport("10.1.0.3", p, "net1")
				p.Annotations[multus.StatusKey] = showsOnNet1("lan", addr)
				n.putPod(p)
				n.createVM()
				n.setReady("u1")
				n.runsAllParts = true
				n.start()
				if got := n.record(addr); got.Type != want {
					t.Errorf("with the selector %q the record is %+v, want type %s", selector, got, want)
				}
			})
		}
	}
}
