// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/test/fixture"
)

// The API server is killed and comes back. Meanwhile nothing is answered from the cache, which
// may be old. Afterwards the watches continue by themselves, each fault was logged once, and
// the changes of that time are known. The new server does not have the old revisions (410
// Gone), so all objects are listed again.
func TestServerRestarts(t *testing.T) {
	s := servers.Use(t)
	c := newCluster(t, s)
	first := c.pod("first", nil)
	o := observe(c, s.Config()).synced()
	if _, err := o.Namespace(t.Context(), c.namespace); err != nil {
		t.Fatal(err)
	}
	o.is(c.namespace, "first", first, first, "")
	elsewhere := *c
	elsewhere.node = "elsewhere"
	elsewhere.pod("far", nil) // it raises the revision, and this watch does not yield it

	o.log.Take()
	s.Kill()
	for _, resource := range []string{"pods", "nodes", "namespaces"} {
		fixture.Await(t, "the fault is logged", func() bool { return o.log.Count("WARN", resource+" are not watched") == 1 }, nil)
	}
	if m, err := o.Pod(t.Context(), c.namespace, "first", first); err == nil {
		t.Errorf("without a server it answers %+v", m)
	}
	if len(o.Pods()) != 1 {
		t.Errorf("the pods are forgotten: %+v", o.Pods())
	}
	if n := o.log.Count("WARN"); n != 3 {
		t.Errorf("%d warnings for 3 faults:\n%s", n, o.log)
	}
	must(t, s.Restart(t.Context()))
	c.deletePod("first")
	second := c.pod("second", nil)
	o.is(c.namespace, "second", second, second, "")
	for _, resource := range []string{"pods", "nodes", "namespaces"} {
		fixture.Await(t, "it is watched again", func() bool { return o.log.Count("INFO", resource+" are watched now") > 0 }, nil)
	}
	fixture.Await(t, "the pods are known", func() bool { return len(o.Pods()) == 1 && o.Pods()[0].UID == second }, nil)
	o.fromMemory(func() { o.is(c.namespace, "second", second, second, "") })
	toldOnce(t, o.log)
}

// Case C6: without the permission to list and watch, the agent reads each object. It logs the
// missing permission once, does not end, and uses the watch as soon as it has the permission.
func TestMissingRight(t *testing.T) {
	c := newCluster(t, server)
	uid := c.pod("web", nil)
	allow := func(verbs ...string) {
		t.Helper()
		grant(t, "agent", map[string][]string{"pods": verbs, "namespaces": verbs, "nodes": verbs})
	}
	allow("get")
	token, err := server.NodeToken(t.Context(), "kube-system", "agent", c.node)
	must(t, err)
	o := observe(c, server.ConfigFor(token))
	fixture.Await(t, "the missing right is logged", func() bool {
		return o.log.Count("WARN", "cannot list resource", "pods", "needs the verbs list and watch on pods") > 0
	}, nil)
	fixture.Await(t, "the pod is read", func() bool {
		_, err := o.Pod(t.Context(), c.namespace, "web", uid)
		return err == nil
	}, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := o.WaitSynced(ctx); err == nil || !strings.Contains(err.Error(), "needs the verbs list and watch on pods") {
		t.Errorf("waited for the pods: %v", err)
	}
	allow("get", "list")
	o.synced()
	allow("get", "list", "watch")
	fixture.Await(t, "pods are watched", func() bool { return o.log.Count("INFO", "pods are watched now") > 0 }, nil)
	o.fromMemory(func() { o.is(c.namespace, "web", uid, uid, "") })
	toldOnce(t, o.log)
}
