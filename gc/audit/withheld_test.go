// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func TestWithheldAddress(t *testing.T) {
	for _, tc := range []struct {
		name, addr string
		pod        owner.Presence
		code       Code
		severity   Severity
		action     string
	}{
		{"free", "10.64.0.66", owner.Present, UsedNotAllocated, SeverityProblem, "make sure"},
		{"of a pod that is being deleted", "10.64.0.66", owner.Terminating, UsedNotAllocated, SeverityNotice, "make sure"},
		{"of another running pod", "10.64.0.65", owner.Present, UsedByAnother, SeverityProblem, "delete the pod"},
		{"of another, while its user is being deleted", "10.64.0.65", owner.Terminating, UsedByAnother, SeverityNotice, "make sure"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := snapshottest.Sound(t)
			s.Reservations = []pool.Reservation{{Name: withheld.ReservationName(""), CIDRs: []netip.Prefix{netip.MustParsePrefix(tc.addr + "/32")}}}
			found := Owners(s, snapshottest.Cast{
				Nodes: []string{"node-a"}, Is: map[string]owner.Presence{"77": tc.pod},
				Pods: append(uses("95f1", "10.64.0.65"), snapshottest.Running("web-1", "77", tc.addr)),
			})
			if len(found) != 1 || found[0].Code != tc.code || found[0].Severity != tc.severity {
				t.Fatalf("found %+v, want the %s %s", found, tc.severity, tc.code)
			}
			if f := found[0]; !strings.HasPrefix(f.Action.String(), tc.action) || !strings.Contains(f.Action.String(), "withheld until the agent of node node-a") {
				t.Errorf("the action is %q", f.Action)
			}
		})
	}
}

func TestServiceShowsWithheldAddress(t *testing.T) {
	s, addr := snapshottest.Sound(t), netip.MustParseAddr("10.64.0.66")
	s.Reservations = []pool.Reservation{{Name: withheld.ReservationName(""), CIDRs: []netip.Prefix{netip.PrefixFrom(addr, 32)}}}
	a := newAudit(s)
	a.checkServices(oneService{Name: "shop/front", Shown: []netip.Addr{addr}, OwnerAt: func(block.Slot) block.Owner { return block.Owner{} }})
	if len(a.findings) != 1 {
		t.Errorf("found %+v, want one finding, because no operator has set the address aside", a.findings)
	}
}

type oneService Service

func (s oneService) Services() ([]Service, error) { return []Service{Service(s)}, nil }

// The affinity of a closed block keeps other nodes from IPs that are in use, so it must not be called stale (INV-1).
func TestOnlyAConfirmedAffinityInAClusterClosesABlockWithoutAHome(t *testing.T) {
	for name, tt := range map[string]struct {
		affinity   snapshot.Affinity
		isEmbedded bool
		want       Code
	}{
		"confirmed":     {snapshottest.Claim("node-b", "10.64.0.64/29", datastore.Confirmed, 5), false, BlockMissing},
		"half released": {snapshottest.Claim("node-b", "10.64.0.64/29", datastore.PendingDeletion, 5), false, AffinityStale},
		"no cluster":    {snapshottest.Claim("node-b", "10.64.0.64/29", datastore.Confirmed, 5), true, AffinityStale},
	} {
		a := newAudit(snapshottest.Sound(t))
		a.Embedded = tt.isEmbedded
		a.checkForeignAffinity(tt.affinity, block.Block{CIDR: tt.affinity.Key.CIDR}, problem.About("affinity", ""))
		if len(a.findings) != 1 || a.findings[0].Code != tt.want {
			t.Errorf("%s: found %+v", name, a.findings)
		}
	}
}

func TestWithheldStickyAddressIsADuplicateOnlyWhileItsPodRuns(t *testing.T) {
	for sandbox, isDuplicate := range map[string]bool{"": false, " uid=u1 cid=c1 node=node-a": true} {
		s, cast := snapshottest.WithVM(t, "1 allocated handle 5 type=sticky net=net pod=shop/web-0"+sandbox+" if=eth0 keeper=StatefulSet.apps/web", "other")
		s.Reservations = []pool.Reservation{{Name: withheld.ReservationName(""), CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.0.65/32")}}}
		a := newAudit(s)
		if a.checkUsedAddresses(cast); len(a.findings) != 1 || strings.HasPrefix(a.findings[0].Action.String(), "delete the pod") != isDuplicate {
			t.Errorf("%q: found %+v", sandbox, a.findings)
		}
	}
}

func TestAddressOnAnotherNetworkIsNoFinding(t *testing.T) {
	s := snapshottest.Sound(t)
	s.AddressSpace = "blue"
	for space, want := range map[string]int{"blue": 0, "green": 1} {
		other := snapshottest.Running("other", "77", "10.64.0.65")
		other.Apart = map[string][]netip.Addr{space: other.Addrs}
		a := newAudit(s)
		a.checkUsedAddresses(snapshottest.Cast{Nodes: []string{"node-a"}, Pods: append(uses("95f1", "10.64.0.65"), other)})
		if len(a.findings) != want {
			t.Errorf("apart from %s: found %+v", space, a.findings)
		}
	}
}
