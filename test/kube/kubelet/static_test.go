// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// runStatic writes a pod's manifest into the kubelet's directory. The kubelet appends the node's
// name to the pod's name.
func (c *cluster) runStatic(name string) {
	c.t.Helper()
	text, err := yaml.Marshal(&corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceDefault},
		Spec:       workload(),
	})
	must(c.t, err)
	must(c.t, os.WriteFile(c.path(staticDir, name+".yaml"), text, 0o600))
}

func (c *cluster) removeStatic(name string) {
	c.t.Helper()
	must(c.t, os.Remove(c.path(staticDir, name+".yaml")))
}

// collects returns when the collector has released an address that leaked after the call.
func (c *cluster) collects() {
	c.t.Helper()
	lib := ipam.New(c.store.Store(), ipam.Options{Clock: c.store})
	got, err := lib.Attach(c.t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: nodeName}, Namespace: pool.Namespace{Name: "default"}, Use: pool.UseWorkload,
		Owner: block.Owner{
			Network: "k8s-pod-network", Namespace: "default", Pod: "ghost", PodUID: "5f0c3e52-58f1-4d1c-8a43-2f6d3f0b7a11",
			ContainerID: fmt.Sprint("ghost-", time.Now().UnixNano()), IfName: "eth0", Node: nodeName,
		},
	}})
	must(c.t, err)
	await(c.t, "the collector works", func() error {
		slots, err := c.slots()
		for _, s := range slots {
			if s.Address == got.V4[0].Addr && s.Pod == "ghost" {
				return fmt.Errorf("%s is there", s.Address)
			}
		}
		return err
	})
}

// sweeps does the same as the agent's sweep of sandboxes within some hours.
func (c *cluster) sweeps() {
	c.t.Helper()
	lib := ipam.New(c.store.Store(), ipam.Options{Clock: c.store})
	runtime, err := sweep.NewRuntime(c.runtime.Socket)
	must(c.t, err)
	defer runtime.Close()
	agent, err := c.pod(metav1.NamespaceSystem, c.agentPod())
	must(c.t, err)
	s := sweep.Sweeper{
		Runtimes: []sweep.Source{runtime}, Node: nodeName, OwnPod: string(agent.UID), Log: slog.New(slog.NewTextHandler(c.t.Output(), nil)),
		InFlight:       func(block.Attachment) bool { return false },
		ListAlive:      func() map[string]bool { return nil },
		ListUnfinished: func(context.Context) (map[string]bool, bool) { return nil, true },
		Reread:         func(context.Context) error { return nil },
		MarkListed:     func(context.Context, func(string) bool) error { return nil },
		Uptime:         func() time.Duration { return 24 * time.Hour },
		Detach: func(ctx context.Context, h sweep.Allocation) error {
			o := h.Owner
			_, err := lib.Detach(ctx, ipam.DetachRequest{Attachment: o.Attachment(), Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, Node: o.Node})
			return err
		},
		Allocations: func(ctx context.Context) ([]sweep.Allocation, error) {
			held, err := lib.HostAllocations(ctx, nodeName)
			var out []sweep.Allocation
			for _, h := range held {
				out = append(out, sweep.Allocation{Addr: h.Addr, Owner: h.Active, Type: h.Type, Seq: h.Seq})
			}
			return out, err
		},
	}
	for hour := range 3 {
		_, err := s.Pass(c.t.Context(), time.Now().Add(time.Duration(hour)*time.Hour))
		must(c.t, err)
	}
}

// Case S6: the kubelet chooses the UID of a static pod, and the mirror pod has another UID. The
// pod keeps its address until its file is removed, even if the mirror pod is deleted.
func TestStaticPod(t *testing.T) {
	c := newCluster(t)
	const mirror = "web-" + nodeName
	c.runStatic("web")
	c.awaitRunning(metav1.NamespaceDefault, mirror)
	before, err := c.addresses(mirror)
	must(t, err)
	if len(before) != 2 {
		t.Errorf("it has %s", before)
	}
	keeps := func(when string) {
		t.Helper()
		c.sweeps()
		c.collects()
		must(t, c.agrees())
		if got, err := c.addresses(mirror); err != nil || !slices.Equal(got, before) {
			t.Errorf("%s it has %s, and had %s: %v", when, got, before, err)
		}
	}
	keeps("after a while")

	now := metav1.DeleteOptions{GracePeriodSeconds: new(int64)}
	must(t, c.core.CoreV1().Pods(metav1.NamespaceDefault).Delete(t.Context(), mirror, now))
	keeps("without its mirror pod for a moment")

	c.kubelet.Kill() // otherwise the kubelet makes the next mirror pod at once
	must(t, c.core.CoreV1().Pods(metav1.NamespaceDefault).Delete(t.Context(), mirror, now))
	keeps("without a mirror pod")

	c.startKubelet()
	c.awaitRunning(metav1.NamespaceDefault, mirror)
	if got := c.reported(metav1.NamespaceDefault, mirror); !slices.Equal(got, before) {
		t.Errorf("its new mirror pod tells of %s, and it has %s", got, before)
	}
	c.removeStatic("web")
	c.awaitGone(mirror)
	c.awaitAgreement()
}
