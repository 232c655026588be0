// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

// While the API server is away, only the sandbox that has an ordinary address gets it again (INV-1).
func TestRepeatedAddInAnOutage(t *testing.T) {
	down := &url.Error{Op: "Get", URL: "https://api", Err: syscall.ECONNREFUSED}
	type scene struct {
		cachingAgent
		t   *testing.T
		r   *agentapi.AddRequest
		pod *kube.PodState
	}
	for name, tt := range map[string]struct {
		before, during func(scene)
		served         bool
	}{
		"repeated":          {served: true},
		"silent server":     {served: true, during: func(s scene) { s.answerAfter(time.Hour) }},
		"server lacks etcd": {served: true, during: func(s scene) { s.failWith(apierrors.NewServiceUnavailable("no leader")) }},
		"another sandbox in its block had a DEL": {served: true, during: func(s scene) {
			_ = s.Del(s.t.Context(), del("other"))
		}},
		"new sandbox":     {during: func(s scene) { s.r.ContainerID = "c2" }},
		"another pod UID": {during: func(s scene) { s.r.Pod.UID, s.pod.UID = "u2", "u2" }},
		"its addresses by name": {served: true, during: func(s scene) {
			for _, a := range s.memory.Untouched() {
				if a.Slot.Active.ContainerID == "c1" {
					s.r.Addrs = append(s.r.Addrs, a.Addr)
				}
			}
		}},
		"another IPv6 pool": {during: func(s scene) { s.r.Pools6 = []string{"lan"} }},
		"no IPv4 address":   {during: func(s scene) { s.r.Num4 = 0 }},
		"another gateway":   {during: func(s scene) { s.r.Gateways = []netip.Addr{netip.MustParseAddr("10.9.9.9")} }},
		"its pools by name": {served: true, during: func(s scene) { s.r.Pools4, s.r.Pools6 = []string{"v4"}, []string{"v6"} }},
		"a stranger has the address": {during: func(s scene) {
			s.r.Probe = &agentapi.ProbeReport{Found: []agentapi.OtherMachine{{Addr: s.memory.Untouched()[0].Addr, MAC: "02:00:00:00:00:01"}}}
		}},
		"a loss shows meanwhile": {during: func(s scene) {
			s.faults.Hook(func(context.Context, memstore.Op) error { s.defaultSpace.recovery.Ready.Shut(); return down })
		}},
		"the pod is gone":    {during: func(s scene) { s.pod.UID = "u2" }},
		"launcher of a VM":   {during: func(s scene) { s.pod.Launcher = &vmipam.Launcher{} }},
		"one family less":    {during: func(s scene) { s.r.Num6 = 0 }},
		"another pool":       {during: func(s scene) { s.r.Pools4 = []string{"lan"} }},
		"the server refuses": {during: func(s scene) { s.failWith(apierrors.NewUnauthorized("")) }},
		"another static address": {during: func(s scene) {
			s.r.Addrs = []netip.Addr{netip.MustParseAddr("10.9.9.9"), netip.MustParseAddr("fd00::9:9")}
		}},
		"its annotation names one more address": {during: func(s scene) {
			var held []string
			for _, a := range s.memory.Untouched() {
				if a.Slot.Active.ContainerID == "c1" {
					held = append(held, a.Addr.String())
				}
			}
			s.pod.Annotations = map[string]string{annotation.AddrsKey: `["` + strings.Join(append(held, "10.9.9.9"), `", "`) + `"]`}
		}},
		"its entry has ended": {during: func(s scene) {
			_ = s.defaultSpace.recovery.Recorder.Ledger.EndByDel(ipam.DetachRequest{Attachment: block.Attachment(attachment("c1"))})
		}},
		"after its DEL": {during: func(s scene) { _ = s.Del(s.t.Context(), del("c1")) }},
		"after a release without a DEL was sent": {during: func(s scene) {
			_, _ = s.defaultSpace.served.IPAM.Detach(s.t.Context(), ipam.DetachRequest{Attachment: block.Attachment(s.r.Attachment), Node: s.server.Node})
		}},
		"after a new sandbox has sent its takeover": {during: func(s scene) { _, _ = s.Add(s.t.Context(), addOf("c2", "u1")) }},
		"after direct mode has had the lock": {during: func(s scene) {
			release, err := s.lock.Exclusive(s.t.Context())
			if err != nil {
				s.t.Fatal(err)
			}
			release()
		}},
		"sticky": {before: func(s scene) {
			lib := s.defaultSpace.served.IPAM
			for _, a := range s.memory.Untouched() {
				if _, err := lib.SetOwner(s.t.Context(), a.Addr, block.OwnerUpdate{Type: new(block.Sticky)}, block.OwnerPrecondition{Seq: a.Slot.Seq}); err != nil {
					s.t.Fatal(err)
				}
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, pod := addOf("c1", "u1"), kube.PodState{Meta: kube.Meta{UID: "u1"}}
				r.Num6 = 1
				s := scene{startCachingAgent(t), t, &r, &pod}
				s.defaultSpace.cachedAddresses = lastKnown{cache: s.memory, pods: func() []kube.PodState { return []kube.PodState{pod} }}.answerRepeatedAdd
				first, err := s.Add(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				s.mustAdd(t, addOf("other", "u9"))
				if tt.before != nil {
					tt.before(s)
				}
				s.failWith(down)
				if tt.during != nil {
					tt.during(s)
				}
				again, err := s.Add(t.Context(), r)
				if (err == nil) != tt.served || (tt.served && !reflect.DeepEqual(again, first)) {
					t.Errorf("got %v, %v; want served: %t, with %v", again, err, tt.served, first)
				}
			})
		})
	}
}

// The agent's own wiring answers from the cache, and only for the pod that the record names (INV-1).
func TestRepeatedAddInAnOutageChecksThePod(t *testing.T) {
	for uid, isServed := range map[string]bool{"u1": true, "u2": false} {
		onWiredNode(t, func(n *wiredNode) {
			n.putPod(newPod("u2"))
			n.start()
			want := n.runPod(newPod("u1"))
			settle()
			r := addOf("u1", uid)
			got := n.agent.defaultSpace.cachedAddresses(n.t.Context(), r)
			if (got != nil) != isServed || (isServed && got.Addresses[0].Addr != want) {
				t.Errorf("pod %s gets %v, want %s only for u1", uid, got, want)
			}
		})
	}
}
