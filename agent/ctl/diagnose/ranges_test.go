// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"math/big"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// While no pod of a network runs, no node reports that it cannot use the last IPs.
func TestRefusalShowsThatAPoolIsFull(t *testing.T) {
	const sentenceOf04ad5e65 = "pool lan is full: 1 of 1 IPs are in use"
	cause := problem.Cause{Code: problem.PoolFull, Full: []problem.FullPart{{Pool: "lan", Usable: 1}}}
	for name, facts := range map[string]HealthFacts{
		"Event":     {pods: source[[]pendingPod]{value: []pendingPod{{event: "no IP" + cause.Tag()}}}},
		"old Event": {pods: source[[]pendingPod]{value: []pendingPod{{event: sentenceOf04ad5e65 + " [allod:PoolFull lan]"}}}},
		"entry":     {journal: source[journal.Health]{value: journal.Health{Refusals: []journal.Entry{{Refusal: cause}}}}},
		"old entry": {journal: source[journal.Health]{value: journal.Health{Refusals: []journal.Entry{{Error: sentenceOf04ad5e65}}}}},
	} {
		parts, none, one := facts.listFullParts(), new(big.Int), big.NewInt(1)
		taken, free := pool.Usage{Allocated: none, Cooling: one}, pool.Usage{Allocated: none, Cooling: none}
		if !parts.isStillFull(poolPart{pool: "lan"}, taken) {
			t.Errorf("%s: the pool is not full", name)
		}
		if parts.isStillFull(poolPart{pool: "lan"}, free) || parts.isStillFull(poolPart{pool: "wan"}, taken) || parts.isStillFull(poolPart{"lan", "db"}, taken) {
			t.Errorf("%s: %v covers too much", name, parts)
		}
	}
}

func TestUnnamedRangeWithSeveralEntries(t *testing.T) {
	r := pool.AddressRange{Addresses: []pool.Interval{"10.0.0.0-10.0.0.3", "10.0.0.9"}}
	none, five := new(big.Int), big.NewInt(5)
	full := pool.Usage{Capacity: five, Allocated: five, Cooling: none, Reserved: none, Available: none}
	var f HealthFacts
	f.journal.value.Refusals = []journal.Entry{{Error: "range " + ipam.DescribeRange(r) + " of pool lan is full: 5 of 5 IPs are in use"}}
	if !f.listFullParts().isStillFull(poolPart{"lan", r.String()}, full) {
		t.Error("the refusal is not recognised")
	}

	var p Part
	f.addFullRanges(&p, ipam.PoolUtilization{Name: "lan", Ranges: []ipam.RangeUtilization{{Range: r, Usage: full}}}, nil)
	if len(p.findings) != 1 || !strings.HasPrefix(p.findings[0].Cause, "Range 10.0.0.0-10.0.0.3 (+1 more) of pool lan is full") {
		t.Errorf("got %+v", p)
	}
}

// An operator need not add addresses if the range is full only until a cooldown ends.
func TestFullRangeSaysWhenItsCooldownEnds(t *testing.T) {
	none, one := new(big.Int), big.NewInt(1)
	for wantEvidence, u := range []pool.Usage{{Allocated: one, Cooling: none}, {Allocated: none, Cooling: one}} {
		u.Capacity, u.Reserved, u.Available = one, none, none
		var p Part
		r := ipam.RangeUtilization{Range: pool.AddressRange{Addresses: []pool.Interval{"10.0.0.9"}}, Usage: u}
		HealthFacts{}.addFullRanges(&p, ipam.PoolUtilization{Name: "lan", Ranges: []ipam.RangeUtilization{r}}, nil)
		if len(p.findings) != 1 || len(p.findings[0].Evidence) != wantEvidence {
			t.Errorf("%s cooling: got %+v", u.Cooling, p.findings)
		}
	}
}

func TestOnlyARefusedEditGetsTheRemedyForAnObstacle(t *testing.T) {
	for reason, want := range map[string]bool{"": false, "CIDROverlap": true} {
		var p Part
		HealthFacts{}.addPendingEdit(&p, pool.Pool{Name: "lan", Edit: &pool.Edit{Reason: reason}})
		if got := p.findings[0]; (got.Next == catalog.Find(got.Code).Remedy) != want {
			t.Errorf("reason %q: %s", reason, got.Next)
		}
	}
}

// One pool is to be deleted, and the other one is being renamed.
func TestEachInactivePoolHasItsOwnAdvice(t *testing.T) {
	var f HealthFacts
	for _, name := range []string{"services", "office"} {
		f.audit.value.Problems = append(f.audit.value.Problems, view.Problem{
			Code: audit.PoolNotAllocatable, Severity: audit.SeverityProblem, Object: "pool " + name, Why: "it overlaps", Action: problem.Plain("correct " + name),
		})
	}
	p := Part{Name: Pools}
	if f.addAuditFindings(&p, causes{}); len(p.findings) != 2 || p.findings[0].Next == p.findings[1].Next {
		t.Errorf("got %+v", p.findings)
	}
}
