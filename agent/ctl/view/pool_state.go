// SPDX-License-Identifier: Apache-2.0

package view

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Surroundings are the facts about pools that the records lack. The zero value knows none.
type Surroundings struct {
	Occupied []pool.Occupied // the addresses of nodes and Services
	// ListNetworks returns the secondary networks that the nodes report. It may be nil.
	ListNetworks func() []v1alpha1.NetworkReport
}

// FindNetworks returns what is known about the networks that use a pool.
func (a Surroundings) FindNetworks(poolName string) fullness.Networks {
	if a.ListNetworks == nil {
		return fullness.Networks{}
	}
	return nodecheck.DescribeNetworks(poolName, a.ListNetworks())
}

// NewSurroundings returns surroundings that know only the networks. They read the NodeReports at the first question.
func NewSurroundings(ctx context.Context, st store.Store) Surroundings {
	c, isCluster := st.Cluster()
	if !isCluster {
		return Surroundings{}
	}
	return Surroundings{ListNetworks: sync.OnceValue(func() []v1alpha1.NetworkReport {
		reports, _ := agents.Reports(ctx, c) // Without them, the IP of a router may count as free.
		return nodecheck.ListNetworks(reports)
	})}
}

// ReadSurroundings also reads the addresses of nodes and Services, if a pool of s contains some. Activating a pool
// reserves them, so without such a reservation there is no need to list the nodes.
func ReadSurroundings(ctx context.Context, st store.Store, s snapshot.Snapshot) (around Surroundings, err error) {
	around = NewSurroundings(ctx, st)
	isOfCluster := func(r pool.Reservation) bool { return r.IsPartOf(pool.ClusterReservation) }
	if c, isCluster := st.Cluster(); isCluster && slices.ContainsFunc(s.In("").Reservations, isOfCluster) {
		around.Occupied, err = c.OccupiedAddresses(ctx)
	}
	return around, err
}

// summarizePool returns the state of p in one word. Unless that is OK, it also returns the evidence.
func summarizePool(s snapshot.Snapshot, p pool.Pool, u pool.Usage, unassignable pool.Unassignable, standing snapshot.Standing, occupied []pool.Occupied) (state, details string) {
	overlap := ""
	if s.Settings().NodeNetwork == datastore.NetworkEnabled {
		overlap = tunnel.Refusal(p, occupied)
	}
	if collisions := p.Collisions(unassignable, occupied); overlap == "" && len(collisions) > 0 {
		overlap = fmt.Sprintf("it contains %s, which is not excluded yet", collisions[0])
	}
	isFull := u.Available.Sign() == 0
	state = poolstate.WithEdit(poolstate.Of(standing.Status, isFull, overlap != ""), p.Edit)
	switch state {
	case pool.ReasonOK:
		return state, ""
	case poolstate.Full:
		return state, describeFullPool(s, p, u)
	case poolstate.OverlapsCluster:
		return state, overlap
	case poolstate.EditPending:
		return state, DescribeEdit(*p.Edit) + output.Prefixed("; the pool also overlaps the cluster's own addresses: ", overlap)
	}
	return state, standing.Message
}

func describeFullPool(s snapshot.Snapshot, p pool.Pool, u pool.Usage) string {
	text := fmt.Sprintf("%s of %s IPs are in use", u.Allocated, poolstate.Usable(u))
	if u.Cooling.Sign() > 0 {
		text += fmt.Sprintf(", %s in cooldown (the first is free again at %s)", u.Cooling, output.Time(firstCooldownEnd(s, p.Spec.CIDR)))
	}
	return text
}

// firstCooldownEnd returns the time at which the first cooling address in cidr is free again.
func firstCooldownEnd(s snapshot.Snapshot, cidr netip.Prefix) (first time.Time) {
	for _, at := range s.Where(func(slot block.Slot) bool { return slot.State == block.Cooling }) {
		end := at.Slot.FreeAt(s.Settings().IPCooldown)
		isEarlier := first.IsZero() || end.Before(first)
		if cidr.Contains(at.Addr) && isEarlier {
			first = end
		}
	}
	return first
}

// Advice says why the pool needs attention and what to do, or returns "". program is the name of this program.
func (r PoolRow) Advice(program problem.Program) string {
	switch r.State {
	case pool.ReasonOK, poolstate.EditPending: // DescribeEdit explains the edit.
		if full := r.FullRanges(); len(full) > 0 {
			return fmt.Sprintf("Pool %s has %s: %s.\nAdd addresses to spec.ranges, or see who uses them: %s show addresses --pool %[1]s",
				r.Name, output.Count(len(full), "full range"), plaintext.FirstFew(full), program)
		}
		return ""
	case pool.ReasonDisabled, pool.ReasonTerminating:
		return ""
	case poolstate.Full:
		if r.Capacity == r.Reserved {
			return fmt.Sprintf("All IPs of pool %s are excluded.\nFor details, run: %s explain pool %[1]s", r.Name, program)
		}
		return fmt.Sprintf("Pool %s is full: %s.\n%s, or see who uses it: %s show addresses --pool %[1]s", r.Name, r.StateDetails, AdviseGrowth(len(r.Ranges)), program)
	case poolstate.OverlapsCluster:
		return fmt.Sprintf("Pool %s overlaps the cluster's own addresses: %s.", r.Name, r.StateDetails)
	}
	return fmt.Sprintf("Pool %s is not active (%s): %s.\nFor the next step, run: %s check", r.Name, r.State, r.StateDetails, program)
}

// AdviseGrowth says how a pool with this number of ranges gets more addresses.
func AdviseGrowth(ranges int) string {
	if ranges > 0 {
		return "Add addresses to spec.ranges"
	}
	return "Add a pool"
}

// NoPoolsAdvice says that there is no pool, and how to create one. On a cluster, the right pool depends on its networks.
func NoPoolsAdvice(s snapshot.Snapshot, program problem.Program) string {
	if !s.Embedded {
		return "No IP pools found. To see which are needed, run: " + string(program) + " status"
	}
	return `No IP pools found, so no container gets an IP address. Create one with a range that your network does not use:
  echo '{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: default-v4},
    spec: {cidr: 10.64.0.0/16, gateway: 10.64.0.1}}' | ` + string(program) + ` apply -f -`
}

// DescribeBlocksWithoutPool returns a warning that names the blocks that no pool counts, or "".
func DescribeBlocksWithoutPool(s snapshot.Snapshot, program problem.Program) string {
	blocks := BlocksWithoutPool(s)
	if len(blocks) == 0 {
		return ""
	}
	return fmt.Sprintf("warning: these blocks are in no pool: %s. For the next step, run: %s check", plaintext.FirstFew(blocks), program)
}

// CheckPoolsExist returns an error that lists the pools of s if one of the names is not among them. For a
// range of a pool, the error says to name the pool.
func CheckPoolsExist(s snapshot.Snapshot, names ...string) error {
	var known []string
	for _, p := range s.AllPools() {
		known = append(known, p.Name)
	}
	for _, name := range names {
		if poolName, rangeName := pool.SplitReference(name); rangeName != "" && slices.Contains(known, poolName) {
			return fmt.Errorf("%q names a range, but only a whole pool can be shown here; name the pool: %s", name, poolName)
		}
	}
	return CheckKnown("pool", known, names...)
}

// CheckPoolOrRangeExists is like CheckPoolsExist for one name, which may also be POOL/RANGE.
func CheckPoolOrRangeExists(s snapshot.Snapshot, name string) error {
	poolName, rangeName := pool.SplitReference(name)
	if err := CheckPoolsExist(s, poolName); err != nil || rangeName == "" {
		return err
	}
	p, _ := s.OfPool(poolName).Pool(poolName)
	var known []string
	for _, r := range p.Spec.Ranges {
		if r.Name != "" {
			known = append(known, poolName+"/"+r.Name)
		}
	}
	if len(known) == 0 {
		return fmt.Errorf("range %q not found: pool %s has no named ranges", name, poolName)
	}
	return CheckKnown("range", known, name)
}

// CheckKnown returns an error that lists the known names if one of the names is not among them.
func CheckKnown(noun string, known []string, names ...string) error {
	const maxListed = 20
	for _, name := range names {
		switch {
		case slices.Contains(known, name):
		case len(known) == 0:
			return fmt.Errorf("%s %q not found: there are no %ss", noun, name, noun)
		case len(known) > maxListed:
			return fmt.Errorf("%s %q not found; the %ss are %s and %d more", noun, name, noun, plaintext.Line(strings.Join(known[:maxListed], ", ")), len(known)-maxListed)
		default:
			return fmt.Errorf("%s %q not found; the %ss are %s", noun, name, noun, plaintext.Line(strings.Join(known, ", ")))
		}
	}
	return nil
}

// ColorOfState returns the colour for a cell that starts with the state of a pool or an address.
func ColorOfState(cell string) output.Color {
	switch state, _, _ := strings.Cut(cell, " "); state {
	case pool.ReasonOK, snapshot.StateAllocated:
		return output.Green
	case snapshot.StateFree, snapshot.StateReserved, snapshot.StateUnmanaged:
		return ""
	case pool.ReasonDisabled, pool.ReasonTerminating, poolstate.EditPending, snapshot.NotActivated, snapshot.StateCooling, StickyRetained:
		return output.Yellow
	}
	return output.Red
}

// DescribeEdit says why an edit of a pool is not in effect.
func DescribeEdit(e pool.Edit) string {
	if e.Reason == "" {
		return e.Explain()
	}
	return e.Reason + ": " + e.Explain()
}
