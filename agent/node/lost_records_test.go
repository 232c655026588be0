// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// lossyNode is node-a with its agent's cache, recovery and backend, on a store that can lose records.
// No collector runs.
type lossyNode struct {
	t     *testing.T
	mem   *memstore.Store
	store datastore.Store
	agent *backend
	stop  func()
	dir   string // outlasts an agent

	mu         sync.Mutex
	pods       map[string]kube.PodState // by UID
	elsewhere  []kube.PodState          // the pods of other nodes
	isLarge    bool
	podLists   int // how often the agent has read them
	conflicts  int // how many it has reported
	tunnels    []usage.Use
	claimed    []usage.Use
	tunnelsErr error        // fails each comparison
	hangs      netip.Prefix // writes to the blocks in this range get no answer
}

func newLossyNode(t *testing.T) *lossyNode {
	mem := memstore.New(memstore.Options{})
	n := &lossyNode{t: t, mem: mem, store: mem.Store(), dir: t.TempDir(), pods: map[string]kube.PodState{}}
	n.start()
	t.Cleanup(func() { n.stop() })
	return n
}

func (n *lossyNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *lossyNode) locked(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

type hangingBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	node *lossyNode
}

func (b hangingBlocks) Update(ctx context.Context, e datastore.Entry[netip.Prefix, block.Block]) (datastore.Entry[netip.Prefix, block.Block], error) {
	var hangs bool
	b.node.locked(func() { hangs = b.node.hangs.Overlaps(e.Key) })
	if hangs {
		<-ctx.Done()
		return e, datastore.Refused(context.Cause(ctx))
	}
	return b.Table.Update(ctx, e)
}

func (n *lossyNode) start() {
	store := n.store
	store.Blocks = hangingBlocks{store.Blocks, n}
	b := newBackend(&plainNode{IPAM: new(ipam.Client), Node: pool.Node{Name: "node-a"}}, n.dir, nil)
	b.spaces = newSpaces(store, "node-a", n.dir, b.ledger, func(store datastore.Store) *space { return n.buildSpace(b, store) }, b.log)
	b.nodeRecovery = n.newRecovery(b, store)
	b.cluster.live = lossyReader{host: lossyHost{n: n}}
	b.defaultSpace, b.server.Spaces, b.invalidateCache = b.spaces.open(""), b.spaces, b.spaces.invalidate
	ctx, cancel := context.WithCancel(n.t.Context())
	var parts sync.WaitGroup
	parts.Go(func() { _ = b.spaces.run(ctx) })
	n.agent, n.stop = b, func() { cancel(); parts.Wait() }
	synctest.Wait()
}

func (n *lossyNode) listPods() (pods []kube.PodState) {
	n.locked(func() { pods = slices.Collect(maps.Values(n.pods)) })
	return pods
}

// buildSpace is Agent.buildSpace without an API server.
func (n *lossyNode) buildSpace(b *backend, store datastore.Store) *space {
	s := &space{node: "node-a", log: b.log, recovery: b.nodeRecovery.OpenSpace(store, recovery.Options{Log: b.log})}
	attacher := podattach.Attacher{Pods: podrequest.Reader{Node: s.node, Objects: plainFacts{}}, IPAM: s.recovery.IPAM}
	s.pods = &clusterPods{attacher: attacher, recorder: s.recovery.Recorder}
	s.served = newClusterSpace(s.pods, b.spaces, b.spaces.access)
	s.parts = []func(context.Context) error{s.recovery.Run}
	return s
}

// plainFacts have pods that all exist, and ask for nothing.
type plainFacts struct{}

func (plainFacts) Pod(_ context.Context, _, _, uid string) (kube.Meta, error) {
	return kube.Meta{UID: uid}, nil
}

func (plainFacts) Namespace(context.Context, string) (kube.Meta, error) { return kube.Meta{}, nil }

func (plainFacts) Node(context.Context, string) (kube.Meta, error) { return kube.Meta{}, nil }

// lossyHost is a lossyNode as package recovery sees it. It has no container runtime, and cannot read its pod network.
type lossyHost struct {
	recoveryHost
	n *lossyNode
}

func (n *lossyNode) newRecovery(b *backend, store datastore.Store) *recovery.Coordinator {
	h := lossyHost{recoveryHost{&Agent{backend: b, pace: apiclient.NewPace()}}, n}
	return recovery.New(recovery.Agent{
		Node: "node-a", Store: store.Spaces, Host: h, Cluster: h, Requests: h, Spaces: b.spaces, Sources: h,
		Ledger: b.ledger, Networks: &inuse.Networks{ReadPodNetwork: func() podnetwork.Network { return podnetwork.Network{} }},
		MayHaveLink: h.mayHaveForgottenLink,
		Report: func(result monitoring.Adoption) {
			if result == monitoring.Conflict {
				n.locked(func() { n.conflicts++ })
			}
		},
	})
}

func (h lossyHost) ReadGuest(ctx context.Context, namespace, name string) (vmipam.Instance, kept.Run, error) {
	vmi, err := h.Instance(ctx, namespace, name)
	return vmi, kept.Run{VMIUID: vmi.UID, GuestLinks: vmi.BridgedLinks}, err
}

func (lossyHost) WaitSynced(ctx context.Context, cache *storecache.Store) error {
	return cache.WaitSynced(ctx)
}

func (h lossyHost) Pods() []kube.PodState { return h.n.listPods() }

func (lossyHost) PodNetwork() string { return "net" }

func (h lossyHost) SelectPods(matches func(kube.PodState) bool) []kube.PodState {
	return slices.DeleteFunc(h.Pods(), func(p kube.PodState) bool { return !matches(p) })
}

func (lossyHost) NamespaceLabels(context.Context, string) map[string]string { return nil }

func (lossyHost) HasOtherSandbox(context.Context, ipam.DetachRequest, ipam.Allocation) bool {
	return false
}

func (lossyHost) IsDelQueued(agentapi.Attachment) (bool, error) { return false, nil }

func (h lossyHost) HolderState(_ context.Context, o block.Owner) (vmipam.HolderState, error) {
	if slices.ContainsFunc(h.Pods(), func(p kube.PodState) bool { return p.Is(o.PodUID) }) {
		return vmipam.Alive, nil
	}
	return vmipam.Ended, nil
}

func (h lossyHost) PodsOfSmallCluster(context.Context, int) (pods []kube.PodState, isSmall bool, err error) {
	h.n.locked(func() { pods, h.n.podLists = slices.Clone(h.n.elsewhere), h.n.podLists+1 })
	return pods, !h.n.isLarge, nil
}

func (lossyHost) ListLaunchers(context.Context, string, string) ([]kube.PodState, error) {
	return nil, nil
}

func (h lossyHost) ReadPod(_ context.Context, _, name string) (pod kube.PodState, _ error) {
	h.n.locked(func() {
		if i := slices.IndexFunc(h.n.elsewhere, func(p kube.PodState) bool { return p.Name == name }); i >= 0 {
			pod = h.n.elsewhere[i]
		}
	})
	return pod, nil
}

// lossyReader tells whether the holder of an address is ending.
type lossyReader struct {
	clusterReader
	host lossyHost
}

func (r lossyReader) ReadPod(ctx context.Context, namespace, name string) (kube.PodState, error) {
	return r.host.ReadPod(ctx, namespace, name)
}

func (lossyReader) ReadNode(context.Context, string) owner.Presence { return owner.Silent }

func (lossyHost) ReadNode(context.Context, string) owner.Presence { return owner.Present }

func (lossyHost) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return vmipam.Instance{}, kube.ErrNoInstance
}

func (h lossyHost) ListOwn(context.Context, string, []kube.PodState) (uses []usage.Use, err error) {
	h.n.locked(func() { uses, err = slices.Concat(h.n.claimed, h.n.tunnels), h.n.tunnelsErr })
	return uses, err
}

func (lossyHost) ListOthers(context.Context, string, []kube.PodState) ([]usage.Use, error) {
	return nil, nil
}

func (n *lossyNode) createPool(name, cidr string, blockSize int) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr), BlockSize: blockSize}.WithDefaults()
	_, err := n.store.Pools.Create(n.t.Context(), name, pool.Pool{Name: name, Spec: spec})
	n.must(err)
}

func (n *lossyNode) report(p kube.PodState) { n.locked(func() { n.pods[p.UID] = p }) }

// add sends the ADD of a new pod, which does not report its address.
func (n *lossyNode) add(uid string, pools ...string) (netip.Addr, error) {
	n.report(kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid, Node: "node-a"}})
	reply, err := n.agent.Add(n.t.Context(), agentapi.AddRequest{
		Attachment: attachment(uid), Pod: agentapi.Pod{Namespace: "shop", Name: "pod-" + uid, UID: uid}, Num4: 1, Pools4: pools,
		HostMask: true, // so that pods can get every address of a pool
	})
	if err != nil {
		return netip.Addr{}, err
	}
	return reply.Addresses[0].Addr, nil
}

// run is add, repeated once as a kubelet does.
func (n *lossyNode) run(uid string) netip.Addr {
	n.t.Helper()
	addr, err := n.add(uid)
	if err != nil {
		addr, err = n.add(uid)
	}
	n.must(err)
	return addr
}

func (n *lossyNode) del(uid string, a agentapi.Attachment) {
	n.must(n.agent.Del(n.t.Context(), agentapi.DelRequest{Attachment: a, Pod: agentapi.Pod{Namespace: "shop", Name: "pod-" + uid, UID: uid}}))
}

func (n *lossyNode) slots() map[netip.Addr]block.Slot {
	held, err := ipam.New(n.store, ipam.Options{}).HostAllocations(n.t.Context(), "node-a")
	n.must(err)
	slots := map[netip.Addr]block.Slot{}
	for _, h := range held {
		slots[h.Addr] = h.Slot
	}
	return slots
}

func wipe[K comparable, V any](n *lossyNode, t datastore.Table[K, V]) {
	list, err := t.List(n.t.Context(), datastore.Query{})
	n.must(err)
	for _, e := range list {
		n.must(t.Delete(n.t.Context(), e))
	}
}

func settle() {
	<-time.After(15 * time.Second)
	synctest.Wait()
}

// A new pod starts at once after a loss. The agent needs no status of the old pods.
func TestNoAddressTwiceAfterALoss(t *testing.T) {
	for name, lose := range map[string]func(n *lossyNode, empty, older memstore.State){
		"blocks":        func(n *lossyNode, _, _ memstore.State) { wipe(n, n.store.Blocks) },
		"affinities":    func(n *lossyNode, _, _ memstore.State) { wipe(n, n.store.Affinities) },
		"an older copy": func(n *lossyNode, _, older memstore.State) { n.mem.Restore(older) },
		"everything, and the pool returns later with another block size": func(n *lossyNode, empty, _ memstore.State) {
			n.mem.Restore(empty)
			if n.agent == nil {
				n.start()
			}
			<-time.After(time.Hour)
			n.createPool("p", "10.0.0.0/29", 30)
		},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, the agent restarts: %t", name, restarts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := newLossyNode(t)
					empty := n.mem.Snapshot()
					n.createPool("p", "10.0.0.0/29", 29)
					users := map[netip.Addr]string{n.run("u1"): "u1"}
					older := n.mem.Snapshot()
					users[n.run("u2")] = "u2"
					if restarts {
						n.stop()
						n.agent = nil
					}
					synctest.Wait() // memstore's watch notices a restore only if it has seen the later writes
					lose(n, empty, older)
					if n.agent == nil {
						n.start()
					}
					for _, uid := range []string{"u3", "u4", "u5", "u6", "u7", "u8"} {
						addr := n.run(uid)
						if users[addr] != "" {
							t.Fatalf("%s and %s have %s, which breaks INV-1", users[addr], uid, addr)
						}
						users[addr] = uid
					}
					settle()
					slots := n.slots()
					for addr, uid := range users {
						if slots[addr].Active.PodUID != uid {
							t.Errorf("%s of %s is recorded as %+v", addr, uid, slots[addr])
						}
						n.del(uid, attachment(uid))
					}
					if left := n.slots(); len(left) > 0 {
						t.Errorf("left after the DELs: %v", left)
					}
				})
			})
		}
	}
}

func TestIdleNodeRestoresItsBlockAndAffinity(t *testing.T) {
	for name, blocksToo := range map[string]bool{"the affinity": false, "both": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLossyNode(t)
				n.createPool("p", "10.0.0.0/24", 29)
				addr := n.run("u1")
				settle()
				if blocksToo {
					wipe(n, n.store.Blocks)
				}
				wipe(n, n.store.Affinities)
				settle()
				list, err := n.store.Affinities.List(t.Context(), datastore.Query{})
				if err != nil || len(list) != 1 || list[0].Value.State != datastore.Confirmed || n.slots()[addr].Active.ContainerID != "u1" {
					t.Errorf("affinities %v, slots %v, %v", list, n.slots(), err)
				}
			})
		})
	}
}

func TestPoolOverSecondaryAndTunnelAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secondary, onLink := netip.MustParseAddr("10.0.0.0"), netip.MustParseAddr("10.0.0.1")
		n := newLossyNode(t)
		n.tunnels = []usage.Use{{Addr: onLink, Owner: block.Owner{Node: "node-a", IfName: "allod-vxlan"}, Type: block.VXLANTunnel, Handle: ipam.TunnelHandle(block.VXLANTunnel, "node-a")}}
		n.report(adoptPod("u1", "192.0.2.1", func(p *kube.PodState) {
			p.Networks = multus.ParseNetworks("lan", "shop")
			p.Secondary = []kube.ReportedAddress{{Addr: secondary, Interface: "net1", Definition: "lan"}}
		}))
		n.createPool("p", "10.0.0.0/29", 29)
		if got := n.run("u2"); got == secondary || got == onLink {
			t.Fatalf("a new pod got %s, which breaks INV-1", got)
		}
		n.del("u1", agentapi.Attachment{Network: "named-otherwise", ContainerID: "c1", IfName: "net1"})
		if slots := n.slots(); len(slots) != 2 || slots[onLink].Type != block.VXLANTunnel {
			t.Errorf("want the tunnel address and the new pod: %v", slots)
		}
	})
}

func TestOnePoolDoesNotDelayTheOthers(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("the agent restarts: ", restarts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLossyNode(t)
				stuck := netip.MustParsePrefix("10.0.0.0/29")
				n.locked(func() { n.hangs = stuck })
				n.stop()
				n.report(adoptPod("u1", "10.0.0.0", nil))
				n.enter("", "10.0.0.0", sandboxOwner("u1"))
				n.start()
				n.createPool("a-stuck", stuck.String(), 29)
				n.createPool("b", "10.1.0.0/29", 29)
				synctest.Wait()
				if restarts {
					n.stop()
					n.start()
				}
				if addr, err := n.add("u2"); err != nil || stuck.Contains(addr) {
					t.Errorf("got %s, %v; want an address of pool b", addr, err)
				}
				if _, err := n.add("u3", "a-stuck"); err == nil || agentapi.AsError(err).Code != agentapi.CodeTryAgain || !strings.Contains(err.Error(), "a-stuck") {
					t.Errorf("%v; want the advice to try again, and the pool's name", err)
				}
				n.locked(func() { n.hangs = netip.Prefix{} })
				<-time.After(2 * time.Minute)
				if addr, err := n.add("u3", "a-stuck"); err != nil || addr == stuck.Addr() {
					t.Errorf("got %s, %v; want a free address", addr, err)
				}
			})
		})
	}
}

// The agent of node-b is down, and no collector runs.
func TestLostBlockOfAnotherNodeIsNotClaimed(t *testing.T) {
	for name, affinityToo := range map[string]bool{"the block": false, "block and affinity": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLossyNode(t)
				n.createPool("p", "10.0.0.0/29", 29)
				theirs, err := ipam.New(n.store, ipam.Options{}).AutoAssign(t.Context(), ipam.AutoAssignRequest{
					Num4: 1, Handle: "h", Type: block.Workload, Host: pool.Node{Name: "node-b"},
				})
				n.must(err)
				settle()
				wipe(n, n.store.Blocks)
				if affinityToo {
					wipe(n, n.store.Affinities)
				}
				settle()
				for _, named := range [][]netip.Addr{nil, {theirs.V4[0].Addr}} {
					if reply, err := n.agent.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: podOf("c1"), Num4: 1, Addrs: named}); err == nil {
						t.Errorf("got %v of the lost block, which breaks INV-1", reply.Addresses)
					}
				}
			})
		})
	}
}

// The agent of node-b is down, and no collector runs. Its pod has the first address of the pool.
func TestUnrecordedAddressOfAnotherNodeIsWithheld(t *testing.T) {
	for name, tt := range map[string]struct {
		isBorrowed bool // from a block of node-a
		lose       func(n *lossyNode, older memstore.State)
	}{
		"block and affinity": {false, func(n *lossyNode, _ memstore.State) { wipe(n, n.store.Blocks); wipe(n, n.store.Affinities) }},
		"the lender's block": {true, func(n *lossyNode, _ memstore.State) { wipe(n, n.store.Blocks) }},
		"an older copy":      {true, func(n *lossyNode, older memstore.State) { n.mem.Restore(older) }},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, the agent restarts: %t", name, restarts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := newLossyNode(t)
					n.createPool("p", "10.0.0.0/29", 29)
					if tt.isBorrowed {
						n.report(adoptPod("u0", n.run("u0").String(), nil))
					}
					older := n.mem.Snapshot()
					got, err := ipam.New(n.store, ipam.Options{}).AutoAssign(t.Context(), ipam.AutoAssignRequest{
						Num4: 1, Handle: "h", Type: block.Workload, Host: pool.Node{Name: "node-b"},
					})
					n.must(err)
					theirs := got.V4[0].Addr
					n.locked(func() {
						n.elsewhere = []kube.PodState{{Meta: kube.Meta{UID: "theirs", Node: "node-b"}, IPs: []netip.Addr{theirs}}}
					})
					n.report(adoptPod("u1", n.run("u1").String(), nil))
					settle()
					if restarts {
						n.stop()
					}
					tt.lose(n, older)
					if restarts {
						n.start()
					}
					<-time.After(10 * time.Minute)

					named := agentapi.AddRequest{Attachment: attachment("named"), Pod: podOf("named"), Num4: 1, Addrs: []netip.Addr{theirs}}
					if _, err := n.agent.Add(t.Context(), named); err == nil {
						t.Fatalf("a pod that asks for %s gets it, which breaks INV-1", theirs)
					}
					for i := range 8 {
						if addr, _ := n.add(fmt.Sprint("new", i)); addr == theirs {
							t.Fatalf("a new pod got %s, which breaks INV-1", addr)
						}
					}
					n.locked(func() { n.elsewhere = nil })
					<-time.After(time.Second)
					if addr := n.run("last"); addr != theirs {
						t.Errorf("after its pod has ended, the last pod got %s instead of %s", addr, theirs)
					}
				})
			})
		}
	}
}

// The block of node-b goes back to an older copy, and node-a loses nothing itself. node-a has compared that block, or
// has made its last comparison just before the block was created.
func TestNoAddressIsBorrowedTwiceFromAnOlderCopy(t *testing.T) {
	for _, sinceStart := range []time.Duration{time.Hour, 0} {
		borrowFromAnOlderCopy(t, sinceStart)
	}
}

func borrowFromAnOlderCopy(t *testing.T, sinceStart time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		<-time.After(sinceStart)
		n.createPool("p", "10.0.0.0/29", 30)
		runOnB := func(handle block.HandleID) netip.Addr {
			got, err := ipam.New(n.store, ipam.Options{}).AutoAssign(t.Context(), ipam.AutoAssignRequest{
				Num4: 1, Handle: handle, Type: block.Workload, Host: pool.Node{Name: "node-b"},
			})
			n.must(err)
			n.locked(func() {
				n.elsewhere = append(n.elsewhere, kube.PodState{Name: string(handle), Meta: kube.Meta{UID: string(handle), Node: "node-b"}, IPs: []netip.Addr{got.V4[0].Addr}})
			})
			return got.V4[0].Addr
		}
		cidr := netip.PrefixFrom(runOnB("first"), 30).Masked()
		older, err := n.store.Blocks.Get(t.Context(), cidr)
		n.must(err)
		second := runOnB("second")
		settle()
		n.run("u0")

		now, err := n.store.Blocks.Get(t.Context(), cidr)
		n.must(err)
		n.must(n.store.Blocks.Delete(t.Context(), now))
		_, err = n.store.Blocks.Create(t.Context(), cidr, older.Value)
		n.must(err)
		for i := range 8 {
			if addr, _ := n.add(fmt.Sprint("new", i)); addr == second {
				t.Fatalf("a new pod got %s, which breaks INV-1", addr)
			}
		}
	})
}

// Each block lasts for eight minutes.
func TestPodsOfOtherNodesAreReadOncePerBlock(t *testing.T) {
	for isLarge, want := range map[bool]int{false: 3, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			n := newLossyNode(t)
			n.stop()
			n.isLarge, n.podLists = isLarge, 0
			n.start()
			n.createPool("p", "10.0.0.0/24", 29)
			for i := range 20 {
				n.run(fmt.Sprint("u", i))
				<-time.After(time.Minute)
			}
			if n.podLists != want {
				t.Errorf("in a large cluster: %t; the agent has listed the pods %d times, want %d", isLarge, n.podLists, want)
			}
		})
	}
}

// The store has a record for the address of pod u1, from an older copy or from the collector. The later entry of u1
// proves that the recorded sandbox has ended, even if its pod exists.
func TestOutdatedRecordGoesToTheRunningPod(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.1")
	earlier := block.Owner{Network: "net", Namespace: "shop", Pod: "pod-u1", PodUID: "u0", ContainerID: "c0", IfName: "eth0", Node: "node-b"}
	with := func(change func(*block.Owner)) block.Owner {
		o := earlier
		change(&o)
		return o
	}
	keeper := block.NewKeeper(block.StatefulSetKind, "db")
	for name, tt := range map[string]struct {
		kind  block.Type
		owner block.Owner
		want  block.Type // "": the record stays
	}{
		"the collector's":                {block.Workload, block.Owner{Namespace: "shop", Pod: "pod-u1", PodUID: "u1", IfName: "eth0", Node: "node-a"}, block.Workload},
		"an ended pod":                   {block.Workload, with(func(o *block.Owner) { o.Node = "node-a" }), block.Workload},
		"a pod that still exists":        {block.Workload, with(func(o *block.Owner) { o.Node, o.PodUID = "node-a", "alive" }), block.Workload},
		"a pod of another node":          {block.Workload, earlier, ""},
		"its sticky predecessor":         {block.Sticky, with(func(o *block.Owner) { o.Keeper = keeper }), block.Sticky},
		"another sticky pod":             {block.Sticky, with(func(o *block.Owner) { o.Keeper, o.Pod = keeper, "db-7" }), block.Workload},
		"a sticky pod that still exists": {block.Sticky, with(func(o *block.Owner) { o.Keeper, o.PodUID = keeper, "alive" }), block.Sticky},
		"its VM's older launcher":        {block.VM, with(func(o *block.Owner) { o.VM, o.VMUID = "vm", "vm-uid" }), block.VM},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLossyNode(t)
				n.stop()
				n.createPool("p", "10.0.0.0/29", 29)
				handle := ipam.WorkloadHandle(tt.owner.Namespace, tt.owner.Pod)
				n.must(ipam.New(n.store, ipam.Options{}).Book(t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{{Addr: addr, Handle: handle, Type: tt.kind, Owner: tt.owner}})[0])
				n.report(adoptPod("alive", "192.0.2.1", nil))
				n.report(adoptPod("u1", addr.String(), func(p *kube.PodState) { p.Launcher = &vmipam.Launcher{VMI: "vm", VMIUID: "vmi-2"} }))
				n.enter("", addr.String(), with(func(o *block.Owner) {
					*o = sandboxOwner("u1")
					o.VM, o.VMIUID = "vm", "vmi-2"
				}))
				n.start()
				got := n.slots()[addr]
				corrected := got.Active.PodUID == "u1" && got.Active.Network == "net"
				if corrected != (tt.want != "") || corrected && got.Type != tt.want {
					t.Errorf("the record is %+v, want type %q", got, tt.want)
				}
				if conflicts := n.agent.nodeRecovery.CountConflicts(); (conflicts == 0) != corrected {
					t.Errorf("%d conflicts", conflicts)
				}
				if err := (&Agent{backend: n.agent}).checkConflicts(t.Context()); !corrected && (err == nil || !strings.Contains(err.Error(), sandboxOwner("u1").PodName())) {
					t.Errorf("the node's check does not name the pod: %v", err)
				}
			})
		})
	}
}

// A pod that another plugin has served runs in the new part of a pool, and the comparison fails at first.
func TestWidenedPoolServesOnceItIsCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		n.createPool("p", "10.0.0.0/31", 31)
		foreign := netip.MustParseAddr("10.0.0.2")
		n.report(adoptPod("u0", foreign.String(), nil))
		n.run("u1")
		n.locked(func() { n.tunnelsErr = memstore.ErrUnreachable })
		e, err := n.store.Pools.Get(t.Context(), "p")
		n.must(err)
		e.Value.Spec.CIDR = netip.MustParsePrefix("10.0.0.0/30")
		_, err = n.store.Pools.Update(t.Context(), e)
		n.must(err)
		synctest.Wait()
		if _, isRecorded := n.slots()[foreign]; isRecorded {
			t.Fatal("the record was written")
		}
		if addr, err := n.add("u2"); err == nil {
			t.Fatalf("u2 gets %s before the comparison", addr)
		}
		n.locked(func() { n.tunnelsErr = nil })
		settle()
		for _, uid := range []string{"u2", "u3"} {
			if addr, err := n.add(uid); err != nil || addr == foreign {
				t.Fatalf("%s gets %s, %v", uid, addr, err)
			}
		}
		if addr, err := n.add("u4"); err == nil || n.record(foreign).State == block.Allocated {
			t.Errorf("u4 gets %s, and %s is recorded as %+v; want it only withheld", addr, foreign, n.record(foreign))
		}
	})
}

// The record of another owner can go at any time, and the next ADD can come before the adopter's next attempt (INV-1).
func TestAddressInConflictIsWithheld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		n.createPool("p", "10.0.0.0/30", 30)
		addr := n.book("10.0.0.1", block.Workload, "net.u0", with(sandboxOwner("u0"), func(o *block.Owner) { o.Node = "node-b" }))
		n.report(adoptPod("u1", "192.0.2.1", nil))
		n.enter("", addr.String(), sandboxOwner("u1"))
		n.agent.defaultSpace.recovery.RequestComparison()
		settle()
		n.locked(func() { n.tunnelsErr = memstore.ErrUnreachable })
		lib := ipam.New(n.store, ipam.Options{})
		found, err := lib.Locate(t.Context(), addr)
		n.must(err)
		_, err = lib.ReleaseIPs(t.Context(), []ipam.Release{found[0].Release()})
		n.must(err)
		for i := range 4 {
			if got, err := n.add(fmt.Sprint("new", i)); got == addr || (err != nil && i == 0) {
				t.Fatalf("a new pod got %s, %v", got, err)
			}
		}
	})
}

// A node that has lost nothing in a restore notices only that the watch of the pools starts again (INV-1).
func TestRepeatedPoolIsASignOfARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		n.createPool("p", "10.0.0.0/29", 30)
		n.run("u0")
		backup := n.mem.Snapshot()
		n.book("10.0.0.7", block.Workload, "net.u9", with(sandboxOwner("u9"), func(o *block.Owner) { o.Node = "node-b" }))
		settle()
		before := n.podLists
		n.mem.Restore(backup)
		settle()
		if n.run("u1"); n.podLists == before {
			t.Error("the agent has not compared the pods of other nodes again")
		}
	})
}

func adoptPod(uid, addr string, set func(*kube.PodState)) kube.PodState {
	p := kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid, Node: "node-a"}, IPs: []netip.Addr{netip.MustParseAddr(addr)}}
	if set != nil {
		set(&p)
	}
	return p
}

func heldBy(uid, container, addr string) ipam.Allocation {
	return ipam.Allocation{Addr: netip.MustParseAddr(addr), Attributes: ipam.Attributes{Slot: block.Slot{
		State: block.Allocated, Type: block.Workload, Active: block.Owner{Network: "net", PodUID: uid, ContainerID: container, IfName: "net1"},
	}}}
}

// with returns a changed copy of v.
func with[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

// The tunnel's record names the node, so the address leaks or is released early without it. A link whose address
// has another owner gets a new one, and displaces nobody.
func TestTunnelAddressIsRecordedOnlyIfItIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		n.stop()
		n.createPool("p", "10.0.0.0/29", 29)
		retained := with(stickyOwner("u0"), func(o *block.Owner) { o.Node, o.ContainerID = "", "" })
		free, taken := netip.MustParseAddr("10.0.0.1"), n.book("10.0.0.2", block.Sticky, "shop.db-0", retained)
		link := block.Owner{Node: "node-a", NodeUID: "uid"}
		n.tunnels = []usage.Use{{Addr: free, Owner: link, Type: block.VXLANTunnel, Handle: ipam.TunnelHandle(block.VXLANTunnel, "node-a")}, {Addr: taken, Owner: link, Type: block.IPIPTunnel, Handle: ipam.TunnelHandle(block.IPIPTunnel, "node-a")}}
		n.start()
		if got := n.record(free); got.Handle != ipam.TunnelHandle(block.VXLANTunnel, "node-a") || got.Active != link {
			t.Errorf("the free address is recorded as %+v", got)
		}
		if got := n.record(taken); got.Active != retained || n.conflicts > 0 {
			t.Errorf("the other is recorded as %+v, with %d conflicts", got, n.conflicts)
		}
	})
}
