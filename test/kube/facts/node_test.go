// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/test/fixture"
)

// An ADD of a known pod costs no call. Pods of other nodes are not known.
func TestKnownPodsCostNothing(t *testing.T) {
	const many = 110
	c := newCluster(t, server)
	uids := map[string]string{}
	for i := range many {
		name := fmt.Sprint("web-", i)
		uids[name] = c.pod(name, map[string]string{poolsKey: name})
	}
	elsewhere := *c
	elsewhere.node = "elsewhere"
	far := elsewhere.pod("far", nil)

	o := observe(c, server.Config()).synced()
	if got := len(o.Pods()); got != many {
		t.Errorf("%d pods; want %d", got, many)
	}
	namespace := func() {
		m, err := o.Namespace(t.Context(), c.namespace)
		if err != nil || m.Labels["kubernetes.io/metadata.name"] != c.namespace {
			t.Errorf("namespace: %+v, %v", m, err)
		}
	}
	o.fromMemory(namespace)
	o.fromMemory(func() {
		if m, err := o.Node(t.Context(), c.node); err != nil || m.Labels["rack"] != "r1" {
			t.Errorf("node: %+v, %v", m, err)
		}
	})
	before := o.reads()
	for name, uid := range uids {
		o.is(c.namespace, name, uid, uid, name)
		namespace()
	}
	if d := cmp.Diff(before, o.reads()); d != "" {
		t.Errorf("read live (-before +now):\n%s", d)
	}
	o.is(c.namespace, "far", far, far, "")
	if reads := o.reads(); len(reads) != len(before)+1 || !strings.HasSuffix(reads[len(before)], "/pods/far") {
		t.Errorf("another node's pod: read %q", reads[len(before):])
	}
}

// An ADD can come before the watch yields its pod. Then the pod is read live, once. Case D2: a
// pod is never taken for an earlier pod of the same name.
func TestPodCreatedRightBefore(t *testing.T) {
	c := newCluster(t, server)
	o := observe(c, server.Config()).synced()
	const rounds = 50
	for i := range rounds {
		pools := fmt.Sprint(i)
		uid := c.pod("web", map[string]string{poolsKey: pools})
		o.is(c.namespace, "web", uid, uid, pools)
		if i%2 == 0 { // also a name that is already known
			fixture.Await(t, "the pod is known", func() bool { return len(o.Pods()) == 1 && o.Pods()[0].UID == uid }, nil)
		}
		c.deletePod("web")
	}
	live := len(o.reads())
	t.Attr("figures", fmt.Sprintf("%d of %d pods were asked for before the watch had them", live, rounds))
	if live > rounds {
		t.Errorf("%d live reads for %d questions", live, rounds)
	}
	fixture.Await(t, "the pod is forgotten", func() bool { return len(o.Pods()) == 0 }, nil)
	if m, err := o.Pod(t.Context(), c.namespace, "web", "gone"); err == nil || !strings.Contains(err.Error(), "has no pod") {
		t.Errorf("a deleted pod: %+v, %v", m, err)
	}
}

// If the cache has another pod than the runtime names, the pod is read live. A pod without a
// UID from the runtime is always read live. So the caller learns the present pod of that name.
func TestOtherUID(t *testing.T) {
	c := newCluster(t, server)
	uid := c.pod("web", nil)
	o := observe(c, server.Config()).synced()
	for i, other := range []string{"another", ""} {
		o.is(c.namespace, "web", other, uid, "")
		if got := len(o.reads()); got != i+1 {
			t.Errorf("UID %q: %d live reads; want %d", other, got, i+1)
		}
	}
}

// Case S6: the runtime knows a static pod by the hash in its mirror pod.
func TestMirrorPod(t *testing.T) {
	c := newCluster(t, server)
	const hash = "4d8b2a3f0c9e4f6d8b2a3f0c9e4f6d11"
	uid := c.pod("etcd-node", map[string]string{"kubernetes.io/config.mirror": hash, "kubernetes.io/config.hash": hash})
	o := observe(c, server.Config()).synced()
	o.is(c.namespace, "etcd-node", hash, uid, "")
	if reads := o.reads(); len(reads) != 0 {
		t.Errorf("read live: %q", reads)
	}
	if pods := o.Pods(); len(pods) != 1 || pods[0].ConfigHash() != hash {
		t.Errorf("got %+v", pods)
	}
}

// The watch follows the life and the addresses of pods.
func TestPodsAreFollowed(t *testing.T) {
	c := newCluster(t, server)
	c.pod("web", nil)
	o := observe(c, server.Config()).synced()
	one := func(holds func(p kube.PodState) bool) func() bool {
		return func() bool {
			pods := o.Pods()
			return len(pods) == 1 && holds(pods[0])
		}
	}
	c.report("web", corev1.PodRunning, "10.0.0.5", "fd00::5")
	fixture.Await(t, "it runs", one(func(p kube.PodState) bool { return !p.Terminal && fmt.Sprint(p.IPs) == "[10.0.0.5 fd00::5]" }), nil)
	must(t, c.server.Core().CoreV1().Pods(c.namespace).Delete(t.Context(), "web", metav1.DeleteOptions{GracePeriodSeconds: new(int64(30))}))
	fixture.Await(t, "it is being deleted", one(func(p kube.PodState) bool { return p.Deleting && !p.Terminal }), nil)
	c.report("web", corev1.PodSucceeded)
	fixture.Await(t, "it has ended", one(func(p kube.PodState) bool { return p.Deleting && p.Terminal }), nil)
}

// Changes of a namespace's annotations and of a node's labels reach the next ADDs without a
// restart.
func TestChangesArrive(t *testing.T) {
	c := newCluster(t, server)
	o := observe(c, server.Config()).synced()
	namespace := func() kube.Meta {
		m, err := o.Namespace(t.Context(), c.namespace)
		must(t, err)
		return m
	}
	before := o.fromMemory(func() { namespace() })
	n, err := c.server.Core().CoreV1().Namespaces().Get(t.Context(), c.namespace, metav1.GetOptions{})
	must(t, err)
	n.Annotations = map[string]string{poolsKey: "blue", "a": "not ours"}
	_, err = c.server.Core().CoreV1().Namespaces().Update(t.Context(), n, metav1.UpdateOptions{})
	must(t, err)
	fixture.Await(t, "the annotation is known", func() bool { return namespace().Annotations[poolsKey] == "blue" }, nil)
	if m := namespace(); len(m.Annotations) != 1 || m.Labels["kubernetes.io/metadata.name"] != c.namespace || len(o.reads()) != before {
		t.Errorf("%+v after %q", m, o.reads())
	}
	must(t, c.server.EnsureNamespace(t.Context(), metav1.ObjectMeta{Name: c.namespace + "-2", Annotations: map[string]string{poolsKey: "red"}}))
	if m, err := o.Namespace(t.Context(), c.namespace+"-2"); err != nil || m.Annotations[poolsKey] != "red" {
		t.Errorf("a new namespace: %+v, %v", m, err)
	}
}
