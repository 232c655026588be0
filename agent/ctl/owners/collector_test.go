// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust/trusttest"
	"github.com/allod/allod/gc/owner"
)

// A collector runs while its Lease is renewed, and while one replica takes over from another.
func TestCollectorBy(t *testing.T) {
	now := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		name, holder string
		ago          time.Duration
		runs         bool
		note         string
	}{
		{"renewed a minute ago", "gc-1", time.Minute, true, ""},
		{"by a clock that is ahead", "gc-1", -time.Minute, true, ""},
		{"not renewed for long", "gc-1", 3 * time.Minute, false, "gc-1 has not renewed the Lease lab/allod-gc since "},
		{"given up just now", "", time.Second, true, ""},
		{"given up, and nobody came", "", time.Minute, false, "nobody holds the Lease lab/allod-gc"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			old, l := leaseOf("kube-system", "gc-0", now.Add(-time.Hour)), leaseOf("lab", tc.holder, now.Add(-tc.ago))
			for _, all := range [][]coordinationv1.Lease{{l}, {old, l}, {l, old}} { // old is of an earlier installation
				if got := collectorFromLeases(now, all...); (got.Presence == owner.Present) != tc.runs || !strings.Contains(got.Note, tc.note) {
					t.Errorf("%v: %s", got.Presence, got.Note)
				}
			}
		})
	}
}

func leaseOf(namespace, holder string, renewed time.Time) coordinationv1.Lease {
	return coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "allod-gc"},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &holder, RenewTime: &metav1.MicroTime{Time: renewed}},
	}
}

// A user can create a Lease with the collector's name and any time in their own namespace.
func TestALeaseCountsWhereAllodHasPods(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		component string // of the pods in both namespaces
		ago       time.Duration
		want      owner.Presence
	}{
		"the collector runs":          {nodepod.OfCollector, 0, owner.Present},
		"only the agents run":         {nodepod.OfAgent, time.Hour, owner.Absent},
		"no pod tells which is right": {"other", 0, owner.Unknown},
	} {
		leases := []coordinationv1.Lease{leaseOf(trusttest.Tenant, "user", now.Add(time.Hour)), leaseOf("lab", "gc-1", now.Add(-tt.ago))}
		c := trusttest.NewCluster(t, trusttest.Pod("lab", tt.component), trusttest.Pod(trusttest.Tenant, tt.component))
		if got := collectorFromLeases(now, preferOwnNamespaces(t.Context(), c.Core, leases)...); got.Presence != tt.want || got.Leader == "user" {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

// The time in the spec is from the holder's clock, so it needs a wide margin. That of the API server needs none.
func TestExpiredLeaseHasNoLeader(t *testing.T) {
	now := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	for ago, want := range map[time.Duration]Collector{
		10 * time.Second: {Presence: owner.Present, Leader: "gc-1"},
		20 * time.Second: {Presence: owner.Present},
		70 * time.Second: {Presence: owner.Absent},
	} {
		l := leaseOf("lab", "gc-1", now.Add(-ago))
		l.Spec.LeaseDurationSeconds, l.ManagedFields = ptr.To[int32](15), []metav1.ManagedFieldsEntry{{Time: &metav1.Time{Time: now.Add(-ago)}}}
		if got := collectorFromLeases(now, l); got.Presence != want.Presence || got.Leader != want.Leader {
			t.Errorf("after %s: %+v", ago, got)
		}
	}
}
