// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/test/fixture"
)

// Case D2: if a pod is created again under its name, neither of the two pods is ever taken for
// the other, even if the question comes early.
func TestPodMadeAnew(t *testing.T) {
	c := newCluster(t, server)
	o := know(t, server.Config()).synced()
	for range 20 {
		old := c.add("web-0", nil)
		o.isLive(old, owner.Present)
		c.deletePod("web-0")
		o.isLive(old, owner.Absent)
		anew := c.add("web-0", nil)
		o.isLive(anew, owner.Present)
		o.isLive(old, owner.Absent)
		fixture.Await(t, "the watch has it", func() bool { return o.Owners(anew)[0] == owner.Present && o.Owners(old)[0] == owner.Absent }, nil)
		c.deletePod("web-0")
	}
	if n := o.gets.Count("whole"); n != 0 {
		t.Errorf("%d pods were read whole", n)
	}
}

// Case R10: an evicted pod loses its address although its object remains.
func TestFinishedPod(t *testing.T) {
	c := newCluster(t, server)
	o := know(t, server.Config()).synced()
	h := c.add("job", nil)
	o.is(h, owner.Present)
	c.report("job", corev1.PodFailed, "10.0.0.5")
	fixture.Await(t, "it has failed", func() bool { return o.Owners(h)[0] == owner.Absent }, nil)
	o.isLive(h, owner.Absent)
	for p := range o.Used() {
		if p.Namespace == c.namespace {
			t.Errorf("it uses an address: %+v", p)
		}
	}
}

// The addresses in a pod's status are read live, because a watch may be late.
func TestReportedAddress(t *testing.T) {
	c := newCluster(t, server)
	o := know(t, server.Config()).synced()
	h := c.add("web", nil)
	c.report("web", corev1.PodRunning, "10.0.0.6")
	fixture.Await(t, "it reports another address", func() bool { return o.Owners(h)[0] == owner.Unreported }, nil)
	o.isLive(h, owner.Unreported)
	c.report("web", corev1.PodRunning, "10.0.0.5")
	o.is(h, owner.Present)
	must(t, c.server.Core().CoreV1().Pods(c.namespace).Delete(t.Context(), "web", metav1.DeleteOptions{GracePeriodSeconds: new(int64(30))}))
	o.is(h, owner.Terminating)
}

// Case S6: a static pod is known by the hash in its mirror pod. Without a mirror pod nothing is
// known about it.
func TestMirrorPodIsKept(t *testing.T) {
	const hash = "4d8b2a3f0c9e4f6d8b2a3f0c9e4f6d11"
	c := newCluster(t, server)
	o := know(t, server.Config()).synced()
	h := c.add("dns", map[string]string{"kubernetes.io/config.mirror": hash, "kubernetes.io/config.hash": hash})
	h.PodUID = hash
	o.is(h, owner.Present)
	c.deletePod("dns")
	o.is(h, owner.NodeBound)
}

// Case D5: a deleted node is absent, and present again when it is created again.
func TestNodeAddedAgain(t *testing.T) {
	c := newCluster(t, server)
	o := know(t, server.Config()).synced()
	is := func(want owner.Presence) {
		t.Helper()
		fixture.Await(t, "the node is "+want.String(), func() bool { return o.Node(c.node) == want }, nil)
		if got, err := o.live.Node(t.Context(), c.node); got != want || err != nil {
			t.Errorf("live it is %v, %v; want %v", got, err, want)
		}
	}
	is(owner.Present)
	select {
	case <-o.NodeGone():
		t.Error("a node is gone, and none was deleted")
	default:
	}
	must(t, c.server.Core().CoreV1().Nodes().Delete(t.Context(), c.node, metav1.DeleteOptions{}))
	select {
	case <-o.NodeGone():
	case <-t.Context().Done():
		t.Fatal("nobody says that the node is gone")
	}
	is(owner.Absent)
	c.addNode()
	is(owner.Present)
}

// A list for one question returns the same objects as a watch, also in several pages.
func TestList(t *testing.T) {
	const all = 600
	c := newCluster(t, server)
	var g errgroup.Group
	g.SetLimit(4)
	for i := range all {
		g.Go(func() error {
			c.add(fmt.Sprint("web-", i), map[string]string{"k8s.v1.cni.cncf.io/network-status": fmt.Sprintf(`[{"ips":["10.0.%d.%d"]}]`, i/256, i%256)})
			return nil
		})
	}
	must(t, g.Wait())
	o := know(t, server.Config()).synced()
	var told []int
	f, err := ownerlookup.List(t.Context(), server.Config(), func(n int) { told = append(told, n) })
	must(t, err)
	if len(told) < 2 || !slices.IsSorted(told) || told[len(told)-1] < all {
		t.Errorf("progress: %v", told)
	}
	used := func(f *ownerlookup.Cache) (pods []string) {
		for p := range f.Used() {
			if p.Namespace == c.namespace {
				pods = append(pods, fmt.Sprint(p))
			}
		}
		slices.Sort(pods)
		return pods
	}
	if d := cmp.Diff(used(f), used(o.Cache)); d != "" || len(used(f)) != all {
		t.Errorf("%d pods; -list +watch:\n%s", len(used(f)), d)
	}
	if f.Node(c.node) != owner.Present || f.Node("elsewhere") != owner.Absent {
		t.Errorf("the node is %v, another %v", f.Node(c.node), f.Node("elsewhere"))
	}
	if _, err := ownerlookup.List(t.Context(), server.ConfigFor(""), func(int) {}); err == nil || !strings.Contains(err.Error(), "needs the verb list on nodes") && !strings.Contains(err.Error(), "renew") {
		t.Errorf("without a credential: %v", err)
	}
}
