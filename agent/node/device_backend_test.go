// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path"
	"path/filepath"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/agent/node/dranet"
	"github.com/allod/allod/agent/node/socket"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// deviceOf asks for an address of pool p for a pod's device of the ResourceClaim with UID c1.
func deviceOf(uid string) dranet.Allocation {
	o := block.Owner{Network: "allod.io/p", Namespace: "shop", Pod: "pod-" + uid, PodUID: uid, IfName: "eth1", Claim: "nic"}
	return dranet.Allocation{ClaimUID: "c1", Profile: "allod.io/p", Owner: o}
}

// allocate returns the release that matches the answer.
func (n *wiredNode) allocate(ctx context.Context, a dranet.Allocation) dranet.Release {
	n.t.Helper()
	n.putPod(newPod(a.Owner.PodUID))
	got, err := n.devices.Allocate(ctx, a)
	if err != nil || len(got) != 1 {
		n.t.Fatalf("got %v, %v; want one address", got, err)
	}
	return dranet.Release{ClaimUID: a.ClaimUID, Profile: a.Profile, Addrs: []netip.Addr{got[0].Addr()}}
}

// A release names no pod and no device. It must free its own addresses (INV-3), and no others (INV-2).
func TestDeviceReleaseFreesOnlyItsOwnAddress(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*wiredNode, *dranet.Release)
		isKept bool
	}{
		"no runtime can tell": {change: func(*wiredNode, *dranet.Release) {}},
		"another pod runs":    {change: func(n *wiredNode, _ *dranet.Release) { n.setReady("u2") }},
		"its pod runs":        {change: func(n *wiredNode, _ *dranet.Release) { n.setReady("u1") }, isKept: true},
		"another claim":       {change: func(_ *wiredNode, r *dranet.Release) { r.ClaimUID = "c2" }, isKept: true},
		"another profile":     {change: func(_ *wiredNode, r *dranet.Release) { r.Profile = "allod.io/q" }, isKept: true},
		"another address":     {change: func(_ *wiredNode, r *dranet.Release) { r.Addrs = []netip.Addr{r.Addrs[0].Next()} }, isKept: true},
		"the cache lacks it": {change: func(n *wiredNode, r *dranet.Release) {
			o := deviceOf("u1").Owner
			o.Node = "node-a"
			r.Addrs = append(r.Addrs, n.book("10.0.0.5", block.DRA, dra.Handle("c1", "u1"), o))
		}},
		"the cache has an older record": {change: func(n *wiredNode, r *dranet.Release) {
			n.giveTo(r.Addrs[0], with(n.record(r.Addrs[0]).Active, func(o *block.Owner) { o.IfName = "eth2" }))
		}},
		"a record of another type": {isKept: true, change: func(n *wiredNode, r *dranet.Release) {
			_, err := ipam.New(n.store, ipam.Options{}).SetOwner(n.t.Context(), r.Addrs[0],
				block.OwnerUpdate{Type: new(block.Workload)}, block.OwnerPrecondition{Seq: n.record(r.Addrs[0]).Seq})
			n.must(err)
			n.start()
		}},
		"the address has a new owner before the write": {isKept: true, change: func(n *wiredNode, r *dranet.Release) {
			n.onceBeforeWrite(func() { n.giveTo(r.Addrs[0], sandboxOwner("u2")) })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.start()
				r := n.allocate(n.t.Context(), deviceOf("u1"))
				tt.change(n, &r)
				abandoned, cancel := context.WithCancel(n.t.Context())
				cancel() // DRANET never repeats a release, so it counts without its caller too.
				n.must(n.devices.Release(abandoned, r))
				if got := n.slots(); (len(got) > 0) != tt.isKept {
					t.Errorf("the records are %v, want one kept: %t", got, tt.isKept)
				}
			})
		})
	}
}

// giveTo changes the owner of an address past the agent.
func (n *lossyNode) giveTo(addr netip.Addr, o block.Owner) {
	_, err := ipam.New(n.store, ipam.Options{}).SetOwner(n.t.Context(), addr, block.OwnerUpdate{Active: &o}, block.OwnerPrecondition{Seq: n.record(addr).Seq})
	if err != nil {
		n.t.Error(err)
	}
}

// DRANET never repeats a release, so one that fails must be queued (INV-3).
func TestFailedDeviceReleaseIsQueued(t *testing.T) {
	for name, fail := range map[string]func(*wiredNode){
		"the write": func(n *wiredNode) { n.onCall(failWrites) },
		"the read":  func(n *wiredNode) { n.agent.defaultSpace.recovery.Cache.Invalidate(); n.onCall(failAll) },
		"the lock":  func(n *wiredNode) { n.agent.lock.Path = n.dir },
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.start()
				second := deviceOf("u1")
				second.Owner.IfName = "eth2"
				r := n.allocate(n.t.Context(), deviceOf("u1"))
				r.Addrs = append(r.Addrs, n.allocate(n.t.Context(), second).Addrs...)
				settle()
				fail(n)
				n.must(n.devices.Release(n.t.Context(), r))
				n.stop()
				n.onCall(nil)
				n.start()
				for i, addr := range r.Addrs {
					if got := n.slots(); len(got) != 2-i {
						t.Fatalf("before replay %d the records are %v", i, got)
					}
					n.must(n.devices.replayQueued(n.t.Context(), keyOfAddress(r, addr)))
				}
				if got := n.slots(); len(got) > 0 {
					t.Errorf("left: %v", got)
				}
			})
		})
	}
}

// A release that stayed in the queue would free the address while the device has it (INV-2).
func TestAllocationCompletesAQueuedRelease(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		first := n.allocate(n.t.Context(), deviceOf("u1"))
		n.must(n.devices.queue.Put(agentapi.DelRequest{Attachment: keyOfAddress(first, first.Addrs[0])}, memstore.ErrUnreachable))
		n.onCall(failWrites)
		if got, err := n.devices.Allocate(n.t.Context(), deviceOf("u1")); err == nil {
			t.Errorf("got %v while the release is queued", got)
		}
		n.onCall(nil)
		again := n.allocate(n.t.Context(), deviceOf("u1"))
		n.must(n.devices.replayQueued(n.t.Context(), keyOfAddress(first, first.Addrs[0])))
		want := deviceOf("u1").Owner
		want.Node = "node-a"
		if got := n.record(again.Addrs[0]); got.Active != want || got.Type != block.DRA || got.Handle != dra.Handle("c1", "u1") {
			t.Errorf("the device's address is recorded as %+v", got)
		}
		n.onCall(failWrites)
		n.replaceByFile(dra.QueueDir(n.dir))
		if n.devices.Release(n.t.Context(), again) == nil {
			t.Error("a release has succeeded without a store and a queue")
		}
	})
}

// Without the claim's turn, a release could undo an allocation that is being answered (INV-2).
func TestRequestsOfOneClaimTakeTurns(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		r := n.allocate(n.t.Context(), deviceOf("u1"))
		key := keyOfAddress(r, r.Addrs[0])
		_, err := n.agent.turns.take(n.t.Context(), turnOfClaim("c1"))
		n.must(err)
		if got, err := n.devices.Allocate(n.t.Context(), deviceOf("u1")); err == nil {
			t.Errorf("allocation: got %v", got)
		}
		err = n.devices.Release(n.t.Context(), r)
		if isQueued, _ := n.devices.queue.Has(key); err == nil || isQueued {
			t.Errorf("release: %v, queued: %t; want an error", err, isQueued)
		}
		n.must(n.devices.queue.Put(agentapi.DelRequest{Attachment: key}, memstore.ErrUnreachable))
		ctx, cancel := context.WithTimeout(n.t.Context(), time.Second)
		defer cancel()
		if err := n.devices.replayQueued(ctx, key); err == nil || len(n.slots()) != 1 {
			t.Errorf("replay: %v, and the records are %v", err, n.slots())
		}
		other := deviceOf("u1")
		other.ClaimUID = "c2"
		n.allocate(n.t.Context(), other)
	})
}

// acceptInOrder returns the contexts of requests whose connections were accepted one after the other.
func acceptInOrder(t *testing.T, count int) (all []context.Context) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := socket.Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	accepted := make(chan context.Context, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var server sync.WaitGroup
	server.Go(func() {
		note := func(_ http.ResponseWriter, r *http.Request) { accepted <- context.WithoutCancel(r.Context()) }
		_ = socket.ServeHandler(ctx, l, http.HandlerFunc(note), slog.New(slog.DiscardHandler))
	})
	defer server.Wait()
	defer cancel()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}
	for range count {
		reply, err := (&http.Client{Transport: &http.Transport{DialContext: dial}}).Get("http://agent.invalid")
		if err != nil {
			t.Fatal(err)
		}
		_ = reply.Body.Close()
		all = append(all, <-accepted)
	}
	return all
}

// A stalled agent may serve a release after an allocation that DRANET has sent later (INV-2).
func TestLateDeviceRelease(t *testing.T) {
	sent := acceptInOrder(t, 4)
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		r := n.allocate(sent[2], deviceOf("u1"))
		n.allocate(sent[0], deviceOf("u1"))
		for _, i := range []int{1, 1, 3} {
			n.must(n.devices.Release(sent[i], r))
			if isKept := len(n.slots()) > 0; isKept != (i < 2) {
				t.Errorf("after request %d the address is kept: %t", i, isKept)
			}
		}
	})
}

func TestAnswerProtectsOnlyItsOwnAddresses(t *testing.T) {
	var answers answeredAddresses
	addrs, now := []netip.Addr{netip.MustParseAddr("10.0.0.1")}, time.Now()
	answers.add(dranet.Release{ClaimUID: "c1", Profile: "p", Addrs: addrs}, now)
	answers.add(dranet.Release{}, now.Add(rememberDelsFor))
	for _, tt := range []struct {
		r    dranet.Release
		want int
	}{
		{dranet.Release{ClaimUID: "c1", Profile: "p", Addrs: addrs}, 0},
		{dranet.Release{ClaimUID: "c2", Profile: "p", Addrs: addrs}, 1},
		{dranet.Release{ClaimUID: "c1", Profile: "q", Addrs: addrs}, 1},
		{dranet.Release{ClaimUID: "c1", Profile: "p", Addrs: []netip.Addr{addrs[0], addrs[0].Next()}}, 1},
	} {
		if got := answers.dropAnsweredLater(tt.r, now.Add(-time.Second)); len(got) != tt.want {
			t.Errorf("%+v releases %v, want %d addresses", tt.r, got, tt.want)
		}
	}
}

// Such an address would be in use elsewhere (INV-1), be released under a running pod (INV-2), or have no user (INV-3).
func TestRefusedDeviceKeepsNoAddress(t *testing.T) {
	type request struct {
		dranet.Allocation
		hangUp context.CancelFunc
	}
	static := func(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
	for name, change := range map[string]func(*wiredNode, *request){
		"its pod is gone":          func(_ *wiredNode, r *request) { r.Owner.Pod = "gone" },
		"its pod was replaced":     func(_ *wiredNode, r *request) { r.Owner.PodUID = "u0" },
		"its pod cannot be read":   func(n *wiredNode, r *request) { n.api.set(podPath("x"), http.StatusBadGateway); r.Owner.Pod = "x" },
		"its namespace is missing": func(n *wiredNode, _ *request) { n.api.set(namespacePath, nil) },
		"its pod is on another node": func(n *wiredNode, r *request) {
			p := newPod("u2")
			p.Spec.NodeName = "node-b"
			n.putPod(p)
			r.Allocation = deviceOf("u2")
		},
		"an unknown pool":                  func(_ *wiredNode, r *request) { r.Profile = "allod.io/q" },
		"a static address of another pool": func(n *wiredNode, r *request) { n.createPool("q", "10.1.0.0/29", 29); r.Static = static("10.1.0.2/29") },
		"another prefix length":            func(_ *wiredNode, r *request) { r.Static = static("10.0.0.2/24") },
		"the host has the address": func(n *wiredNode, r *request) {
			r.Static = static("10.0.0.2/29")
			n.locked(func() { n.ownAddrs = []netip.Addr{r.Static[0].Addr()} })
		},
		"the host's addresses are unknown": func(n *wiredNode, _ *request) {
			n.agent.defaultSpace.served.HostAddrs = func() ([]netip.Addr, error) { return nil, errors.ErrUnsupported }
		},
		"the address is not permitted": func(n *wiredNode, _ *request) {
			n.agent.defaultSpace.served.Permits = func(context.Context, ipam.Assignment) error { return errors.ErrUnsupported }
		},
		"no host lock":              func(n *wiredNode, _ *request) { n.replaceByFile(n.agent.lock.Path) },
		"a comparison is due":       func(n *wiredNode, _ *request) { n.agent.defaultSpace.recovery.Ready.Shut() },
		"a loss shows at the write": func(n *wiredNode, _ *request) { n.onceBeforeWrite(n.agent.defaultSpace.recovery.Ready.Shut) },
		"DRANET hangs up": func(n *wiredNode, r *request) {
			n.agent.defaultSpace.served.Permits = func(context.Context, ipam.Assignment) error { r.hangUp(); return nil }
		},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.putPod(newPod("u1"))
				n.start()
				ctx, cancel := context.WithCancel(n.t.Context())
				defer cancel()
				r := request{deviceOf("u1"), cancel}
				change(n, &r)
				if got, err := n.devices.Allocate(ctx, r.Allocation); err == nil || len(n.slots()) > 0 {
					t.Errorf("got %v, %v, and the records are %v", got, err, n.slots())
				}
			})
		})
	}
}

// A record in the wrong address space, or of another address, would not protect the device's address (INV-1).
func TestDeviceGetsItsStaticAddressInItsSpace(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		a := deviceOf("u1")
		a.Static = []netip.Prefix{netip.MustParsePrefix("10.0.0.5/29")}
		r := n.allocate(n.t.Context(), a)
		if r.Addrs[0] != a.Static[0].Addr() {
			t.Errorf("got %v, want %v", r.Addrs, a.Static)
		}
		n.must(n.devices.Release(n.t.Context(), r))
		n.createTwins()
		a.Profile, a.Owner.Network, a.Static = "allod.io/lanblue", "allod.io/lanblue", []netip.Prefix{netip.PrefixFrom(twinAddress, 32)}
		r = n.allocate(n.t.Context(), a)
		n.wantOwners("after the allocation", "", "u1", "")
		n.must(n.devices.Release(n.t.Context(), r))
		n.wantOwners("after the release", "", "", "")
	})
}

// Otherwise the address would be lost for devices until an ADD fails on this node.
func TestDeviceGetsAnAddressWhoseReportHasEnded(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		a := deviceOf("u1")
		a.Static = []netip.Prefix{netip.MustParsePrefix("10.0.0.5/29")}
		theirs := newPod("u2", "10.0.0.5")
		theirs.Spec.NodeName = "node-b"
		n.putPod(theirs)
		n.api.set(path.Join(path.Dir(nodePath), "node-b"), corev1.Node{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "node-b"},
		})
		n.start()
		n.putPod(newPod("u1"))
		if got, err := n.devices.Allocate(n.t.Context(), a); err == nil {
			n.t.Fatalf("the device gets %v, which another pod reports", got)
		}
		n.api.set(podPath(theirs.Name), http.StatusNotFound)
		<-time.After(time.Second)
		n.allocate(n.t.Context(), a)
	})
}

// An address of another pool belongs to another segment. One release frees both families (INV-3).
func TestDeviceGetsBothFamiliesFromItsProfile(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.createPool("six", "fd00::/125", 125)
		n.createPool("z4", "10.1.0.0/29", 29)
		n.createPool("z6", "fd01::/125", 125)
		n.putPod(newPod("u1"))
		n.start()
		a := deviceOf("u1")
		a.Profile, a.Owner.Network = "allod.io/z4,z6", "allod.io/z4,z6"
		got, err := n.devices.Allocate(n.t.Context(), a)
		if err != nil || len(got) != 2 || got[0].Masked().String() != "10.1.0.0/29" || got[1].Masked().String() != "fd01::/125" {
			t.Fatalf("got %v, %v", got, err)
		}
		n.must(n.devices.Release(n.t.Context(), dranet.Release{ClaimUID: a.ClaimUID, Profile: a.Profile, Addrs: []netip.Addr{got[0].Addr(), got[1].Addr()}}))
		if left := n.slots(); len(left) > 0 {
			t.Errorf("left: %v", left)
		}
	})
}
