// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/test/fixture"
)

// INV-2, INV-14: while the API server is away, no pod and no node counts as deleted. Then the
// watches continue by themselves, and yield the changes.
func TestNothingGoesWithoutServer(t *testing.T) {
	s := servers.Use(t)
	c := newCluster(t, s)
	o := know(t, s.Config()).synced()
	first, gone := c.add("first", nil), c.add("gone", nil)
	o.is(first, owner.Present)
	c.deletePod("gone")
	o.is(gone, owner.Absent)

	o.log.Take()
	s.Kill()
	for _, resource := range []string{"pods", "nodes"} {
		fixture.Await(t, "the fault is logged", func() bool { return o.log.Count("WARN", resource+" are not watched") == 1 }, nil)
	}
	other := first
	other.PodUID = "95f1c2d4-0c1e-4f6d-8b2a-3f0c9e4f6d11"
	if a, b, n := o.Owners(first)[0], o.Owners(other)[0], o.Node("elsewhere"); a != owner.Present || b != owner.Unknown || n != owner.Unknown {
		t.Errorf("without a server a pod is %v, one that is gone %v, and a node that is gone %v", a, b, n)
	}
	if got, err := o.live.Owner(t.Context(), other); got != owner.Unknown || err == nil {
		t.Errorf("live it is %v, %v", got, err)
	}
	if n := o.log.Count("WARN"); n != 2 {
		t.Errorf("%d warnings for 2 faults:\n%s", n, o.log)
	}
	must(t, s.Restart(t.Context()))
	c.deletePod("first")
	second := c.add("second", nil)
	o.is(first, owner.Absent)
	o.is(second, owner.Present)
	fixture.Await(t, "nodes are watched again", func() bool { return o.Node("elsewhere") == owner.Absent }, nil)
	toldOnce(t, o.log)
}

// After a restored backup the API server's revision is lower than the last one seen. A WATCH
// from that revision would yield nothing.
func TestRestoredBackup(t *testing.T) {
	s := servers.Use(t)
	c := newCluster(t, s)
	kept := c.add("kept", nil)
	must(t, s.Backup(t.Context()))
	o := know(t, s.Config()).synced()
	c.deletePod("kept")
	var lost owner.Holder
	for i := range 200 { // to raise the revision
		lost = c.add(fmt.Sprint("lost-", i), nil)
	}
	o.is(lost, owner.Present)
	fixture.Await(t, "the pod is gone", func() bool { return o.Owners(kept)[0] == owner.Absent }, nil)
	must(t, s.Restore(t.Context()))
	o.is(kept, owner.Present)
	o.is(lost, owner.Absent)
}

// Case C6: the log names a missing permission once, and no owner counts as deleted. The
// permissions of the manifest are enough.
func TestCollectorRights(t *testing.T) {
	c := newCluster(t, server)
	h := c.add("web", nil)
	grant(t, "collector", map[string][]string{"pods": {"get", "list"}, "nodes": {"get", "list"}})
	token, err := server.NodeToken(t.Context(), "kube-system", "collector", c.node)
	must(t, err)
	o := know(t, server.ConfigFor(token))
	for _, resource := range []string{"pods", "nodes"} {
		fixture.Await(t, "the missing right is logged", func() bool {
			return o.log.Count("WARN", "cannot watch resource", "needs the verbs list and watch on "+resource) > 0
		}, nil)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := o.WaitSynced(ctx); err == nil || !strings.Contains(err.Error(), "needs the verbs list and watch on pods") {
		t.Errorf("waited for the pods: %v", err)
	}
	if got := o.Owners(h)[0]; got != owner.Unknown {
		t.Errorf("a pod that nobody may see is %v", got)
	}
	grant(t, "collector", ownerlookup.Permissions)
	o.synced().is(h, owner.Present)
	c.deletePod("web")
	o.is(h, owner.Absent)
	toldOnce(t, o.log)
}
