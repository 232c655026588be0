// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// stickyPod returns the pod db-0 of a StatefulSet.
func stickyPod(uid string) *corev1.Pod {
	p := newPod(uid)
	p.Name = "db-0"
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", Controller: new(true)}}
	p.Annotations[annotation.StickyKey] = string(block.RetainWhenScaled)
	return p
}

func stickyOwner(uid string) block.Owner {
	return with(sandboxOwner(uid), func(o *block.Owner) {
		o.Pod, o.Keeper, o.Retention = "db-0", "StatefulSet.apps/db", block.RetainWhenScaled
	})
}

// A sticky address moves to the next pod only when the last one cannot use it any more (INV-1).
func TestStickyAddressWaitsForItsLastUser(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*wiredNode)
		moves   bool
	}{
		"its node is gone":        {func(*wiredNode) {}, true},
		"its node cannot be read": {func(n *wiredNode) { n.api.set(nodeBPath, http.StatusServiceUnavailable) }, false},
		"its node is silent": {func(n *wiredNode) {
			n.api.set(nodeBPath, corev1.Node{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "node-b"}})
		}, false},
		"this node still routes it to a sandbox": {func(n *wiredNode) { n.routedTo = "veth0" }, false},
		"a check of the ADD refuses it": {func(n *wiredNode) {
			n.agent.defaultSpace.served.Permits = func(context.Context, ipam.Assignment) error { return errors.ErrUnsupported }
		}, false},
		"the routes cannot be read": {func(n *wiredNode) {
			n.agent.defaultSpace.pods.podLink = func(netip.Addr) (string, error) { return "", errors.ErrUnsupported }
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				addr := n.book("10.0.0.5", block.Sticky, "shop.db-0", with(stickyOwner("u0"), func(o *block.Owner) { o.Node = "node-b" }))
				n.start()
				tt.prepare(n)
				got, err := n.addPod(stickyPod("u1"))
				if (err == nil) != tt.moves || (n.record(addr).Active == stickyOwner("u1")) != tt.moves {
					t.Fatalf("got %s, %v, and the record is %+v", got, err, n.record(addr))
				}
				n.locked(func() { n.routedTo = "its own" })
				if tt.moves && n.runPod(stickyPod("u1")) != addr {
					t.Error("a repeated ADD has got another address")
				}
			})
		})
	}
}

// Without the pod's UID in the record, nobody could tell the pod from its successor (INV-1).
func TestStickyRecordNamesThePodForAnOldRuntime(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.putPod(stickyPod("u1"))
		n.start()
		r := addOf("u1", "")
		r.Pod.Name = "db-0"
		reply, err := n.agent.Add(n.t.Context(), r)
		n.must(err)
		if got := n.record(reply.Addresses[0].Addr); got.Active != stickyOwner("u1") {
			t.Errorf("the record is %+v", got)
		}
		n.agent.defaultSpace.awaitNetwork = func(context.Context, []agentapi.Address) error { return errors.ErrUnsupported }
		if _, err := n.agent.Add(n.t.Context(), r); err == nil {
			t.Error("the ADD has succeeded while other nodes route the address to the last pod")
		}
	})
}

// A new address would replace the one that a restore is about to bring back.
func TestRestoredStickyPodGetsNoNewAddress(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		p := stickyPod("u1")
		p.OwnerReferences, p.Labels, p.CreationTimestamp = nil, map[string]string{"statefulset.kubernetes.io/pod-name": p.Name}, metav1.Now()
		if got, err := n.addPod(p); err == nil {
			t.Errorf("got %s", got)
		}
		<-time.After(5 * time.Minute)
		n.runPod(p)
	})
}

var ipamClaimPath = "/apis/" + ownerlookup.ClaimResource.GroupVersion().String() + "/namespaces/shop/ipamclaims/db"

// claimFor returns the IPAMClaim at ipamClaimPath.
func claimFor(network string) any {
	return map[string]any{
		"apiVersion": ownerlookup.ClaimResource.GroupVersion().String(), "kind": "IPAMClaim",
		"metadata": map[string]any{"namespace": "shop", "name": "db"}, "spec": map[string]any{"network": network},
	}
}

// The collector releases the addresses of a claim that does not exist, so a pod must get none (INV-2).
func TestAddNeedsItsIPAMClaim(t *testing.T) {
	for name, claim := range map[string]any{"served": claimFor("net"), "missing": nil, "forbidden": http.StatusForbidden, "of another network": claimFor("lan")} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.api.set(ipamClaimPath, claim)
				n.start()
				p := newPod("u1")
				p.Annotations[multus.DefaultNetworkKey] = `[{"name": "net", "ipam-claim-reference": "db"}]`
				addr, err := n.addPod(p)
				if (err == nil) != (name == "served") || (err == nil && n.record(addr).Handle != "claim/shop/db") {
					t.Errorf("got %v, and the records are %v", err, n.slots())
				}
			})
		})
	}
}

// The pod asks for a sticky address while it runs with an ordinary one.
func TestAddressOfARunningPodBecomesSticky(t *testing.T) {
	ordinary := with(sandboxOwner("u1"), func(o *block.Owner) { o.Pod = "db-0" })
	addr := netip.MustParseAddr("10.0.0.2")
	tieToNodes := func(n *wiredNode) {
		_, err := n.store.Config.Create(n.t.Context(), datastore.DefaultConfig, datastore.Config{StrictAffinity: true, AutoAllocateBlocks: true})
		n.must(err)
	}
	for name, tt := range map[string]struct {
		prepare func(*wiredNode, *corev1.Pod)
		want    block.Type
	}{
		"it asks for it": {func(*wiredNode, *corev1.Pod) {}, block.Sticky},
		"its record has no interface": {func(n *wiredNode, _ *corev1.Pod) {
			n.giveTo(addr, with(ordinary, func(o *block.Owner) { o.IfName = "" }))
			n.start()
		}, block.Sticky},
		"it does not ask":       {func(_ *wiredNode, p *corev1.Pod) { clear(p.Annotations) }, block.Workload},
		"a faulty annotation":   {func(_ *wiredNode, p *corev1.Pod) { p.Annotations[annotation.PinnedKey] = "?" }, block.Workload},
		"it is being deleted":   {func(_ *wiredNode, p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) }, block.Sticky},
		"its successor asks":    {func(_ *wiredNode, p *corev1.Pod) { p.UID = "u2" }, block.Workload},
		"tied to nodes":         {func(n *wiredNode, _ *corev1.Pod) { tieToNodes(n) }, block.Workload},
		"tied to nodes, pinned": {func(n *wiredNode, p *corev1.Pod) { tieToNodes(n); p.Annotations[annotation.PinnedKey] = "true" }, block.Sticky},
		"a comparison is due":   {func(n *wiredNode, _ *corev1.Pod) { n.agent.defaultSpace.recovery.Compared.Shut() }, block.Workload},
		"no host lock":          {func(n *wiredNode, _ *corev1.Pod) { n.replaceByFile(n.agent.lock.Path) }, block.Workload},
		"no namespace":          {func(n *wiredNode, _ *corev1.Pod) { n.api.set(namespacePath, nil) }, block.Workload},
		"a request is in flight": {func(n *wiredNode, _ *corev1.Pod) {
			_, err := n.agent.turns.take(n.t.Context(), attachment("u1"))
			n.must(err)
		}, block.Workload},
		"a request is in flight, and the record names no sandbox": {func(n *wiredNode, _ *corev1.Pod) {
			n.giveTo(addr, with(ordinary, func(o *block.Owner) { o.ContainerID = "" }))
			n.start()
			_, err := n.agent.turns.take(n.t.Context(), attachment("u1"))
			n.must(err)
		}, block.Workload},
		"its retained addresses cannot be read": {func(n *wiredNode, _ *corev1.Pod) {
			n.onCall(func(o memstore.Op) error {
				if o.Verb == memstore.List {
					return memstore.ErrUnreachable
				}
				return nil
			})
		}, block.Workload},
		"the record is from a report": {func(n *wiredNode, _ *corev1.Pod) {
			n.giveTo(addr, with(ordinary, func(o *block.Owner) { o.Network, o.ContainerID = "", "" }))
			n.start()
		}, block.Workload},
		"the address has a new owner before the write": {func(n *wiredNode, _ *corev1.Pod) {
			n.onceBeforeWrite(func() { n.giveTo(addr, sandboxOwner("u2")) })
		}, block.Workload},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.book(addr.String(), block.Workload, "net.u1", ordinary)
				n.start()
				p := stickyPod("u1")
				tt.prepare(n, p)
				n.putPod(p)
				settle()
				got := n.record(addr)
				if got.Type != tt.want || (got.Type == block.Sticky && (got.Active != stickyOwner("u1") || got.Handle != "shop.db-0")) {
					t.Errorf("the record is %+v, want type %s", got, tt.want)
				}
			})
		})
	}
}

// The running pod's address replaces one that is retained for it (INV-3). All others must stay (INV-2).
func TestStickyAddressReplacesOnlyTheRetainedOne(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.createPool("six", "fd00::/125", 125)
		retained := with(stickyOwner("u0"), func(o *block.Owner) { o.Node, o.ContainerID = "", "" })
		device := with(stickyOwner("u1"), func(o *block.Owner) { o.Keeper, o.Retention, o.ContainerID, o.IfName = "", "", "", "eth0" })
		want := map[netip.Addr]block.Type{
			n.book("10.0.0.1", block.Workload, "net.u1", with(device, func(o *block.Owner) { o.ContainerID = "u1" })): block.Sticky,
			n.book("10.0.0.2", block.Sticky, "shop.db-0", retained):                                                   "",
			n.book("10.0.0.3", block.Sticky, "shop.db-0", with(retained, func(o *block.Owner) { o.Network = "lan" })): block.Sticky,
			n.book("10.0.0.4", block.Sticky, "shop.db-0", with(retained, func(o *block.Owner) { o.IfName = "net1" })): block.Sticky,
			n.book("10.0.0.5", block.Sticky, "shop.db-0", with(retained, func(o *block.Owner) { o.Node = "node-b" })): block.Sticky,
			n.book("fd00::1", block.Sticky, "shop.db-0", retained):                                                    block.Sticky,
			n.book("10.0.0.6", block.DRA, "dra.c1.u1", device):                                                        block.DRA,
		}
		n.putPod(stickyPod("u1"))
		n.start()
		for addr, kind := range want {
			if got := n.record(addr); got.Type != kind {
				t.Errorf("%s is recorded as %+v, want type %q", addr, got, kind)
			}
		}
	})
}

// The status of a pod may be that of an earlier sandbox. A second sticky address would stay as long as the keeper (INV-3).
func TestRebuiltRecordStaysOrdinaryBesideAStickyOne(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.book("10.0.0.1", block.Sticky, "shop.db-0", stickyOwner("u1"))
		guessed := n.book("10.0.0.2", block.Workload, "shop.db-0", with(sandboxOwner("u1"), func(o *block.Owner) { o.Pod, o.ContainerID = "db-0", "" }))
		p := stickyPod("u1")
		p.Status.PodIPs = []corev1.PodIP{{IP: guessed.String()}}
		n.putPod(p)
		n.start()
		settle()
		if got := n.record(guessed); got.IsSticky() {
			t.Errorf("the record is %+v", got)
		}
	})
}

// A changed retention is recorded. A claim is not, because the address would join another handle (INV-9).
func TestStickyRecordFollowsItsPodWithinItsHandle(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		addr := n.book("10.0.0.1", block.Sticky, "shop.db-0", stickyOwner("u1"))
		p := stickyPod("u1")
		p.Annotations[annotation.StickyKey] = string(block.ReleaseWhenScaled)
		n.putPod(p)
		n.start()
		changed := n.record(addr)
		settle()
		p = stickyPod("u1")
		p.Annotations[multus.DefaultNetworkKey] = `[{"name": "net", "ipam-claim-reference": "db"}]`
		n.putPod(p)
		settle()
		if got := n.record(addr); changed.Active.Retention != block.ReleaseWhenScaled || got != changed {
			t.Errorf("the record was %+v, and is %+v", changed, got)
		}
	})
}

func launcherPod(uid string) *corev1.Pod {
	p := newPod(uid)
	p.Labels = map[string]string{"kubevirt.io": "virt-launcher"}
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachineInstance", Name: "vm", UID: "vmi", Controller: new(true)}}
	return p
}

// A launcher gets no ordinary address in place of its VM's, and none that an earlier sandbox still has (INV-1).
func TestAddOfALauncher(t *testing.T) {
	for _, tt := range []struct {
		keepsAddresses bool // then the ADD needs the VMI, which does not exist
		routedTo       string
		isServed       bool
	}{{isServed: true}, {keepsAddresses: true}, {routedTo: "veth0"}} {
		onWiredNode(t, func(n *wiredNode) {
			config := datastore.Config{AutoAllocateBlocks: true, KubeVirtVMAddressPersistence: tt.keepsAddresses}
			_, err := n.store.Config.Create(n.t.Context(), datastore.DefaultConfig, config)
			n.must(err)
			n.routedTo = tt.routedTo
			n.start()
			if _, err := n.addPod(launcherPod("u1")); (err == nil) != tt.isServed || (len(n.slots()) > 0) != tt.isServed {
				t.Errorf("%+v: %v, and the records are %v", tt, err, n.slots())
			}
		})
	}
}

// The claim takes the address of an ordinary pod, in place of its earlier one (INV-3). That of a launcher must stay
// free to become its VM's.
func TestAddressOfARunningPodJoinsItsClaim(t *testing.T) {
	for p, want := range map[*corev1.Pod]block.HandleID{newPod("u1"): "claim/shop/db", launcherPod("u1"): "net.u1"} {
		onWiredNode(t, func(n *wiredNode) {
			retained := block.Owner{Network: "net", Namespace: "shop", Pod: "old", PodUID: "u0", IfName: "net1", Keeper: block.ClaimKind + "/db"}
			earlier, addr := n.book("10.0.0.1", block.Sticky, "claim/shop/db", retained), n.book("10.0.0.2", block.Workload, "net.u1", sandboxOwner("u1"))
			p.Annotations[multus.DefaultNetworkKey] = `[{"name": "net", "ipam-claim-reference": "db"}]`
			n.putPod(p)
			n.start()
			if got := n.record(addr); got.Handle != want || n.record(earlier).Handle == want {
				t.Errorf("the records are %+v and %+v, want only the first with handle %s", got, n.record(earlier), want)
			}
		})
	}
}

// Without its records the agent guesses the space of a pod's IP. A sticky record in the wrong one would outlive the pod
// (INV-3), and an ordinary one in the right one would not.
func TestRebuiltRecordInAnotherSpace(t *testing.T) {
	for name, tt := range map[string]struct {
		network  string
		isSticky bool
	}{
		"the node's default network":        {network: "pods"},
		"the guess without a configuration": {network: ipam.DefaultNetwork},
		"a network of that space":           {network: "netblue", isSticky: true},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.createTwins()
				confDir := filepath.Join(n.dir, "net.d")
				n.must(os.Mkdir(confDir, 0o700))
				conf := `{"name":"pods","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`
				n.must(os.WriteFile(filepath.Join(confDir, "10-pods.conflist"), []byte(conf), 0o600))
				blue := &lossyNode{t: n.t, store: n.store.Spaces.Open("blue")}
				blue.book(twinAddress.String(), block.Workload, "shop.db-0", with(sandboxOwner("u1"), func(o *block.Owner) {
					o.Pod, o.ContainerID, o.Network = "db-0", "", tt.network
				}))
				p := stickyPod("u1")
				p.Status.PodIPs = []corev1.PodIP{{IP: twinAddress.String()}}
				if tt.network == "netblue" {
					p.Annotations[multus.DefaultNetworkKey] = "shop/netblue"
					n.api.set("/apis/k8s.cni.cncf.io/v1/namespaces/shop/network-attachment-definitions/netblue", map[string]any{
						"spec": map[string]any{"config": `{"cniVersion":"1.0.0","type":"ptp","ipam":{"type":"allod","addressSpace":"blue"}}`},
					})
				}
				n.putPod(p)
				n.start()
				settle()
				if got := blue.record(twinAddress); got.IsSticky() != tt.isSticky {
					t.Errorf("the record is %+v", got)
				}
			})
		})
	}
}

func TestAddressDoesNotBecomeStickyAfterItsDel(t *testing.T) {
	for _, isQueued := range []bool{false, true} {
		onWiredNode(t, func(n *wiredNode) {
			n.start()
			addr := n.runPod(with(stickyPod("u1"), func(p **corev1.Pod) { clear((*p).Annotations) }))
			settle()
			if isQueued {
				n.must(n.queue.Put(del("u1"), memstore.ErrUnreachable))
			}
			leave, err := n.lockHost(n.t.Context())
			n.must(err)
			defer leave()
			s := n.agent.findSpace("")
			n.must(n.makeSticky(n.t.Context(), s, kube.PodStateOf(stickyPod("u1")), s.recovery.ListCached()[0]))
			if got := n.record(addr); got.IsSticky() == isQueued {
				t.Errorf("with a queued DEL: %t, the record is %+v", isQueued, got)
			}
		})
	}
}
