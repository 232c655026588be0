// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// prepareDevice gives a new pod a device with the address, and returns its record.
func (n *lossyNode) prepareDevice(uid string, addr netip.Addr) ipam.Allocation {
	n.report(kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid}, ResourceClaims: []string{"nic"}})
	owner := block.Owner{Network: "allod.io/p", Namespace: "shop", Pod: "pod-" + uid, PodUID: uid, IfName: "eth0", Node: "node-a", Claim: "nic"}
	request := ipam.AutoAssignRequest{Type: block.DRA, Handle: dra.Handle("c1", uid), Owner: owner, Host: pool.Node{Name: "node-a"}}
	_, err := n.agent.defaultSpace.recovery.IPAM.AssignIP(n.t.Context(), ipam.AssignIPRequest{AutoAssignRequest: request, Addr: addr})
	n.must(err)
	return ipam.Allocation{Addr: addr, Attributes: ipam.Attributes{Slot: n.slots()[addr]}}
}

// claimOf returns a ResourceClaim that reports an address for the device of a pod.
func claimOf(uid, profile, addr string) json.RawMessage {
	return fmt.Appendf(nil, `{"metadata": {"namespace": "shop", "name": "nic", "uid": "c1"}, "status": {
		"reservedFor": [{"resource": "pods", "name": "pod-%s", "uid": %[1]q}],
		"allocation": {"devices": {
			"results": [{"request": "a", "driver": "dra.net", "pool": "n", "device": "eth1"}],
			"config": [{"opaque": {"driver": "dra.net", "parameters": {"profile": %q}}}]}},
		"devices": [{"driver": "dra.net", "pool": "n", "device": "eth1", "networkData": {"ips": ["%s/29"]}}]}}`, uid, profile, addr)
}

const (
	claimPath     = "/apis/resource.k8s.io/v1/namespaces/shop/resourceclaims/nic"
	allClaimsPath = "/apis/resource.k8s.io/v1/resourceclaims"
)

func podWithDevice(uid string) *corev1.Pod {
	p := newPod(uid)
	p.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "nic", ResourceClaimName: new("nic")}}
	return p
}

// Only a ResourceClaim tells a restarted agent of a device's address (INV-1). A claim outlives its pods (INV-3).
func TestAddressOfAResourceClaimIsRecorded(t *testing.T) {
	for name, tt := range map[string]struct {
		claim json.RawMessage
		phase corev1.PodPhase
		want  []string // in the default space, in blue and in red
	}{
		"its pod runs":                  {claimOf("u1", "allod.io/lan", twinAddress.String()), corev1.PodRunning, []string{"u1", "", ""}},
		"its pool is in another space":  {claimOf("u1", "allod.io/lanblue", twinAddress.String()), corev1.PodRunning, []string{"", "u1", ""}},
		"its pool has another name now": {claimOf("u1", "allod.io/gone", twinAddress.String()), corev1.PodRunning, []string{"u1", "", ""}},
		"its pod has ended":             {claimOf("u1", "allod.io/lan", twinAddress.String()), corev1.PodSucceeded, []string{"", "", ""}},
		"another pod has the claim":     {claimOf("u2", "allod.io/lan", twinAddress.String()), corev1.PodRunning, []string{"", "", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				wipe(n.lossyNode, n.store.Pools)
				n.createTwins()
				p := podWithDevice("u1")
				p.Status.Phase = tt.phase
				n.putPod(p)
				n.api.set(claimPath, tt.claim)
				n.start()
				n.wantOwners("after the start", tt.want...)
				if got := n.record(twinAddress); got.State == block.Allocated && (got.Type != block.DRA || got.Handle != dra.Handle("c1", "u1")) {
					t.Errorf("the record is %+v", got)
				}
			})
		})
	}
}

// A ResourceClaim that cannot be read may report any address (INV-14).
func TestNewPodGetsNoAddressOfAnUnrecordedDevice(t *testing.T) {
	list := map[string]any{"items": []any{claimOf("u1", "allod.io/p", "10.0.0.2")}}
	for name, tt := range map[string]struct {
		node, path string
		answer     any
	}{
		"unreadable, on this node":    {"node-a", claimPath, http.StatusServiceUnavailable},
		"unreadable, on another node": {"node-b", allClaimsPath, http.StatusServiceUnavailable},
		"on another node":             {"node-b", allClaimsPath, list},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				p := podWithDevice("u1")
				p.Spec.NodeName = tt.node
				n.putPod(p)
				n.api.set(tt.path, tt.answer)
				n.start()
				n.wantNeverAssigned("10.0.0.2")
			})
		})
	}
}

// A running agent needs no ResourceClaim to record a device again. A restarted one has nothing else.
func TestDeviceKeepsItsAddressAfterALoss(t *testing.T) {
	for name, lose := range map[string]func(n *lossyNode, empty, older memstore.State){
		"blocks": func(n *lossyNode, _, _ memstore.State) { wipe(n, n.store.Blocks) },
		"an older copy, which has the address for an ended pod": func(n *lossyNode, _, older memstore.State) { n.mem.Restore(older) },
		"everything, and the pool returns later": func(n *lossyNode, empty, _ memstore.State) {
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
					empty, addr := n.mem.Snapshot(), netip.MustParseAddr("10.0.0.1")
					n.createPool("p", "10.0.0.0/29", 29)
					ended := n.prepareDevice("ended", addr)
					older := n.mem.Snapshot()
					_, err := n.agent.defaultSpace.recovery.IPAM.ReleaseByHandle(t.Context(), ended.Handle, "node-a")
					n.must(err)
					n.locked(func() { delete(n.pods, "ended") })
					settle()
					want := n.prepareDevice("u1", addr)
					n.del("u1", attachment("u1")) // The pod's sandbox is being replaced.
					if restarts {
						n.stop()
						n.agent, n.claimed = nil, []usage.Use{{Addr: want.Addr, Owner: want.Active, Type: want.Type, Handle: want.Handle}}
					}
					synctest.Wait()
					lose(n, empty, older)
					if n.agent == nil {
						n.start()
					}
					for i := range 7 {
						if n.run(fmt.Sprint("new-", i)) == addr {
							t.Fatal("a new pod has the device's address, which breaks INV-1")
						}
					}
					settle()
					if got := n.slots()[addr]; got.Type != block.DRA || got.Handle != want.Handle || got.Active != want.Active {
						t.Errorf("the record is %+v, want %+v", got, want.Slot)
					}
				})
			})
		}
	}
}
