// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Objects returns the faults of the objects in all address spaces of a store, in a fixed order. occupied are the
// addresses of machines and Services, which are in the default space.
func Objects(s snapshot.Snapshot, occupied []pool.Occupied) []Finding {
	return snapshot.Gather(s, func(space snapshot.Snapshot) []Finding {
		if space.AddressSpace != "" {
			return auditObjects(space, nil)
		}
		return auditObjects(space, occupied)
	})
}

// Pools returns those findings of [Objects] that come from the pools of the address space of s.
func Pools(s snapshot.Snapshot, occupied []pool.Occupied) []Finding {
	a := newAudit(s)
	a.checkPools(occupied)
	return a.findings
}

func auditObjects(s snapshot.Snapshot, occupied []pool.Occupied) []Finding {
	a := newAudit(s)
	if a.isDefaultSpace() {
		a.reportUnreadableObjects()
	}
	a.checkPools(occupied)
	a.checkReservations()
	a.checkMACReservations()
	if a.isDefaultSpace() {
		a.checkConfiguration()
	}
	for _, b := range s.Blocks {
		a.checkBlock(b)
	}
	a.checkOverlappingBlocks()
	a.checkOccupiedAddresses(occupied)
	a.reportForeignAddresses()
	for _, f := range s.Affinities {
		a.checkAffinity(f)
	}
	a.checkHandles()
	return a.findings
}

// Owners returns the contradictions between a store and the pods, nodes and VMs of its cluster: leaked
// addresses first, then used addresses, then VMs and sticky addresses, then missing nodes, then Services.
// It covers one address space after the other.
func Owners(s snapshot.Snapshot, f ObjectLookup) []Finding {
	return snapshot.Gather(s, func(space snapshot.Snapshot) []Finding { return auditOwners(space, f) })
}

func auditOwners(s snapshot.Snapshot, f ObjectLookup) []Finding {
	a := newAudit(s)
	judged := scanTwice(s, f)
	a.reportLeakedAddresses(f, judged.Suspects)
	a.checkUsedAddresses(f)
	a.reportUnknownVMs(f)
	if a.isDefaultSpace() {
		a.reportUnknownKeepers(f)
	}
	a.reportRetainedAddresses(f)
	a.reportDeadOwners(f, judged.DeadOwners)
	a.checkMigrations(f)
	a.reportMissingNodes(f)
	if services, ok := f.(ServiceLookup); ok && a.isDefaultSpace() {
		a.checkServices(services)
	}
	return a.findings
}

// audit collects the findings of one address space.
type audit struct {
	snapshot.Snapshot
	byCIDR        map[netip.Prefix]block.Block
	byKey         map[datastore.AffinityKey]datastore.Affinity
	byPool        map[string]pool.Pool
	reserved      *pool.ReservationIndex       // of Reserved
	unassignable  map[string]pool.Unassignable // by pool
	vms           []snapshot.Place             // the addresses of VMs
	restartAdvice problem.Text                 // for the addresses in the store that a restart does not change
	findings      []Finding
}

func newAudit(s snapshot.Snapshot) *audit {
	a := &audit{
		Snapshot:      s,
		reserved:      pool.IndexReservations(s.Reserved()),
		vms:           s.Where(block.Slot.OfVM),
		restartAdvice: adviseOnRestarts(s),
		byCIDR:        make(map[netip.Prefix]block.Block, len(s.Blocks)),
		byKey:         make(map[datastore.AffinityKey]datastore.Affinity, len(s.Affinities)),
		byPool:        make(map[string]pool.Pool, len(s.Pools)),
		unassignable:  make(map[string]pool.Unassignable, len(s.Pools)),
	}
	for _, b := range s.Blocks {
		a.byCIDR[b.CIDR] = b.Block
	}
	for _, f := range s.Affinities {
		a.byKey[f.Key] = f.Affinity
	}
	for _, p := range s.Pools {
		a.byPool[p.Name] = p
		a.unassignable[p.Name] = pool.NewUnassignable(p, a.reserved.Narrow(p.Spec.CIDR))
	}
	return a
}

// isDefaultSpace reports whether this audit is the one that also judges what all address spaces share.
func (a *audit) isDefaultSpace() bool { return a.AddressSpace == "" }

// adviseOnRestarts returns the sentences to append to an action that tells the operator to restart a pod. For each
// kind of owner in s that keeps its address through a restart, they say how it gets a new address.
func adviseOnRestarts(s snapshot.Snapshot) problem.Text {
	exists := map[block.Type]bool{}
	for _, at := range s.Where(owner.Outlives) {
		exists[at.Slot.Type] = true
	}
	var text problem.Text
	for _, row := range owner.Table {
		if advice := row.Kind.Advice; exists[row.Type] && advice.Restart != "" {
			text = problem.Textf("%s. %s; %s", text, advice.Restart, advice.NewAddress)
		}
	}
	return text
}

// add appends a finding and returns it, so that the caller can add to it. The pointer is valid
// until the next call.
func (a *audit) add(code Code, object problem.Subject, what string, args ...any) *Finding {
	k := kinds[code]
	action := k.action
	if !k.embedded.IsZero() && a.Embedded {
		action = k.embedded
	}
	if k.restarts {
		action = problem.Textf("%s%s", action, a.restartAdvice)
	}
	a.findings = append(a.findings, Finding{
		Code: code, Severity: k.severity, Object: object.String(), Subject: object, AddressSpace: a.AddressSpace,
		What: fmt.Sprintf(what, args...), Why: k.why, Action: withObjectName(action, object),
	})
	return &a.findings[len(a.findings)-1]
}

// checkPools looks at each pool.
func (a *audit) checkPools(occupied []pool.Occupied) {
	active := make(map[string]pool.Status, len(a.Pools)) // as pool.DecideStatus decides now
	for _, p := range pool.DecideStatus(a.Pools, a.CIDRs()) {
		active[p.Name] = p.Status
	}
	standings := snapshot.Standings(a.Pools)
	for _, p := range a.Pools {
		a.checkPoolValid(p)
		if !a.isInSplit(p) { // checkPoolSplit says more
			a.checkPoolStatus(p, active[p.Name])
			a.checkPoolDeletion(p, active[p.Name])
			a.checkPoolFinalizer(p, active[p.Name])
			a.checkPoolAllocatable(p, standings[p.Name])
		}
		a.checkPoolSplit(p)
		a.checkPoolOccupants(p, occupied)
		a.checkHostAddresses(p, occupied)
	}
}

// checkBlock looks at one block.
func (a *audit) checkBlock(b snapshot.Block) {
	object := problem.About("block", b.CIDR.String())
	a.reportUnreadableLines(b, object)
	a.checkBlockValid(b, object)
	a.checkFormat(b, object)
	a.reportUnknownOwners(b, object)
	if p, ok := a.byPool[b.Pool]; ok {
		a.checkBlockInPool(b, p, object)
		a.checkGateway(b, p)
		a.reportOutsideRanges(b, p)
	} else {
		a.reportMissingPool(b, object)
	}
	a.checkLabels(b, object)
	a.checkAffinityOfBlock(b, object)
}

// withObjectName replaces the placeholder in action by the name of object.
func withObjectName(action problem.Text, object problem.Subject) problem.Text {
	return action.Map(strings.NewReplacer(placeholder, plaintext.Argument(object.Name)).Replace)
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
