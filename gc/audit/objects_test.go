// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// stage is the input of a case.
type stage struct {
	snapshot.Snapshot
	Occupied []pool.Occupied
}

// finding is the part of a Finding that differs between findings of one code.
type finding struct {
	Code   Code
	Object string
	What   string
}

func TestObjects(t *testing.T) {
	for _, tc := range objectCases {
		t.Run(tc.name, func(t *testing.T) {
			s := stage{Snapshot: snapshottest.Sound(t)}
			tc.plant(t, &s)
			got := []finding{}
			for _, p := range Objects(s.Snapshot, s.Occupied) {
				got = append(got, finding{p.Code, p.Object, p.What})
				severity := tc.severity
				if severity == "" {
					severity = kinds[p.Code].severity
				}
				if p.Why == "" || p.Action.String() == "" || p.Severity != severity {
					t.Errorf("%s: severity %q, why %q, action %q", p.Code, p.Severity, p.Why, p.Action)
				}
			}
			if tc.want == nil {
				tc.want = []finding{}
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
		})
	}
}

// Every code has a case.
func TestCasesAreComplete(t *testing.T) {
	planted := map[Code]bool{}
	for _, tc := range objectCases {
		for _, f := range tc.want {
			planted[f.Code] = true
		}
	}
	for _, tc := range ownerCases {
		for _, f := range tc.want {
			planted[f.Code] = true
		}
	}
	for _, tc := range vmCases {
		planted[tc.want] = true
	}
	for _, tc := range stickyCases {
		planted[tc.want] = true
	}
	for _, tc := range serviceCases {
		planted[tc.want] = true
	}
	for _, code := range moveCodes {
		planted[code] = true
	}
	planted[Bridge(problem.AboutNode("a"), "").Code] = true
	for code := range kinds {
		if !planted[code] {
			t.Errorf("no case plants %s", code)
		}
	}
}

// The snapshot is only read (INV-12).
func TestObjectsDoesNotChangeItsInput(t *testing.T) {
	s, same := snapshottest.Sound(t), snapshottest.Sound(t)
	Objects(s, nil)
	if diff := cmp.Diff(snapshotText(same), snapshotText(s)); diff != "" {
		t.Errorf("snapshot changed:\n%s", diff)
	}
}

func snapshotText(s snapshot.Snapshot) []any {
	var out []any
	for _, b := range s.Blocks {
		out = append(out, v1alpha1.FromBlock(b.Block), b.Labels)
	}
	for _, p := range s.Pools {
		out = append(out, v1alpha1.FromPool(p))
	}
	return append(out, len(s.Affinities), s.Affinities[0].State)
}

// What to do depends on the store and names the pool.
func TestActionsNameTheCommand(t *testing.T) {
	s := snapshottest.Sound(t)
	s.Pools[0].Status = pool.Status{}
	s.Pools = append(s.Pools, pool.Pool{Name: "gone", Deleting: true, Generation: 2, Spec: pool.Spec{
		CIDR: netip.MustParsePrefix("10.70.0.0/16"), BlockSize: 29,
	}.WithDefaults()})
	for embedded, want := range map[bool]string{
		false: `run "allod-agent apply -f" with the manifest of ippool/default-v4, even if it is unchanged; if the problem remains, report a bug with the output of "allod-agent bugreport"`,
		true:  `run "allod-agent apply -f" with a manifest of ippool/default-v4 that changes a field; if the problem remains, report a bug with the output of "allod-agent bugreport"`,
	} {
		s.Embedded = embedded
		ps := Objects(s, nil)
		if len(ps) != 2 || ps[0].Action.String() != want || !strings.HasPrefix(ps[1].Action.String(), `run "allod-agent delete ippool/gone"`) || strings.Contains(ps[1].Action.String(), "ipam.allod.io gone") == embedded {
			t.Errorf("embedded %v: %+v", embedded, ps)
		}
	}
}

// withTwin returns a sound store in which a second pool has the CIDR of the first.
func withTwin(t *testing.T) snapshot.Snapshot {
	s := snapshottest.Sound(t)
	twin := s.Pools[0]
	twin.Name, twin.UID, twin.Status = "twin", "twin", pool.Status{}
	s.Pools = pool.DecideStatus(append(s.Pools, twin), nil)
	return s
}

func TestRenameIsNoSplit(t *testing.T) {
	s := withTwin(t)
	s.Pools[0].Deleting, s.Pools[1].Succeeds = true, s.Pools[0].UID
	s.Pools = pool.DecideStatus(s.Pools, nil)
	if found := Objects(s, nil); len(found) > 0 {
		t.Errorf("got %+v", found)
	}
}

func TestInactivePoolHasTheAdviceOfItsStatus(t *testing.T) {
	s := withTwin(t)
	found := Objects(s, nil)
	if len(found) != 1 || found[0].What+". "+found[0].Action.String() != pool.ReasonCIDROverlap+": "+s.Pools[1].Status.Message {
		t.Errorf("got %+v", found)
	}
}

func TestBridgeFindingHasTheNodesAdvice(t *testing.T) {
	got := Bridge(problem.AboutNode("a"), "the bridge has 10.0.0.1/24. Delete it. Then wait")
	if got.Code != BridgeMismatch || got.Severity != SeverityProblem || got.What != "the bridge has 10.0.0.1/24" || got.Action.String() != "Delete it. Then wait" {
		t.Errorf("got %+v", got)
	}
}
