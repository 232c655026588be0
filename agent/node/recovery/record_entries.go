// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// errPostponed means that a record cannot be corrected yet. It protects its address meanwhile.
var errPostponed = errors.New("the record is about to change")

// listUnrecordedEntries returns the addresses of the ledger that held lacks for their sandboxes.
func (a *adopter) listUnrecordedEntries(held []ipam.Allocation) (found []finding) {
	slots := make(map[netip.Addr]block.Slot, len(held))
	for _, h := range held {
		slots[h.Addr] = h.Slot
	}
	for _, e := range a.Ledger.Select(func(e ledger.Entry) bool { return e.Space == a.name }) {
		for _, address := range e.Addresses {
			if !isRecorded(e, slots[address.Addr]) {
				found = append(found, finding{usage.Use{Addr: address.Addr, Owner: e.Owner(a.Node)}, e.Key, address})
			}
		}
	}
	return found
}

// takeTurn waits until no request for an attachment is being served. leave is nil if its DEL is queued, or after an error.
func (a *adopter) takeTurn(ctx context.Context, k ledger.Key) (leave func(), err error) {
	attachment := agentapi.Attachment(k.Attachment())
	if leave, err = a.Requests.TakeTurn(ctx, attachment); err != nil {
		return nil, err
	}
	if isQueued, err := a.Requests.IsDelQueued(attachment); err != nil || isQueued {
		leave()
		return nil, err
	}
	return leave, nil
}

// recordEntry carries out the verdict on one address of an entry, and reports whether it has written a record. A
// conflict is ipam.ErrAddressInUse.
func (a *adopter) recordEntry(ctx context.Context, f finding, s survey) (isWritten bool, _ error) {
	leave, err := a.takeTurn(ctx, f.key)
	if leave == nil {
		return false, err
	}
	defer leave()
	record, err := a.ipam.AssignmentAttributes(ctx, f.Addr)
	if err != nil && !errors.Is(err, ipam.ErrNotAllocated) {
		return false, err
	}
	// The ADD of the pod's next sandbox writes its record before it replaces this entry.
	isBeingServed := func(o block.Owner) bool {
		return o.Attachment() != f.key.Attachment() && a.Requests.IsInFlight(o.Attachment())
	}
	if slices.ContainsFunc(record.Sandboxes(), isBeingServed) {
		return false, errPostponed
	}
	isItsEntry := func(e ledger.Entry) bool { return e.Key == f.key && e.Has(f.Addr) }
	entries := a.Ledger.Select(isItsEntry)
	if len(entries) == 0 {
		return false, nil
	}
	e := entries[0]
	e.WasListed = s.wasListed[e.Key] // a sandbox that has started since is missing from s.sandboxes, but is not gone
	pods := a.Host.SelectPods(func(p kube.PodState) bool { return isPodOf(e, p) && !p.Terminal })
	p, _ := inuse.FindPool(s.pools, f.Addr)
	v := evidence{
		node: a.Node, entry: e, address: f.address, record: record, sandboxes: s.sandboxes,
		hasPod: len(pods) > 0, reportsOthers: len(pods) > 0 && reportsOthers(pods[0], e), hasRival: a.hasRival(ctx, record.Slot),
		isOfWhereabouts: p.Spec.Disabled && migration.SourceOf(p) == migration.Whereabouts,
		mayBeLost:       s.mayBeLost[f] || a.suspicions.Load() != s.suspicions,
	}
	do := v.decide()
	switch isLeftToSweep := s.sandboxes != nil && a.MayHaveLink(e); {
	case isLeftToSweep && do == endEntry: // only the entry knows the interface that still has the address
		do = leaveAlone
	case isLeftToSweep:
	case do != leaveAlone && do != endEntry && !v.hasPod && !s.sandboxes[e.ContainerID].Ready && a.hasExpired(ctx, e):
		do = endEntry
	}
	switch do {
	case writeRecord:
		return true, a.book(ctx, bookingOf(e, f.Addr, a.Node))
	case replaceRecord:
		return true, a.setOwner(ctx, f.Addr, record.Slot, replacementOf(e, record.Slot, a.Node))
	case joinVM:
		return true, a.joinVM(ctx, e, f.Addr, record.Slot)
	case endEntry:
		return false, a.Ledger.End(isItsEntry)
	case reportConflict:
		return false, a.explainConflict(ctx, e, record.Slot)
	}
	return false, nil
}

// hasRival returns evidence.hasRival. It makes no call for an ordinary record, which no other node may take.
func (a *adopter) hasRival(ctx context.Context, s block.Slot) bool {
	return !s.Outlives() || slices.ContainsFunc(s.Sandboxes(), func(o block.Owner) bool {
		if o.Node == a.Node {
			return false
		}
		pod, err := a.Cluster.ReadPod(ctx, o.Namespace, o.Pod)
		return err != nil || (pod.Is(o.PodUID) && !pod.Terminal)
	})
}

// reportsOthers reports whether the pod shows addresses for the interface of e, and none of those of e.
func reportsOthers(pod kube.PodState, e ledger.Entry) bool {
	shown := slices.DeleteFunc(inuse.ListReports(pod), func(r withheld.Report) bool { return r.Pod.IfName != e.IfName })
	return len(shown) > 0 && !slices.ContainsFunc(shown, func(r withheld.Report) bool { return e.Has(r.Addr) })
}

// hasExpired reports whether the pod of e has been gone from a Ready node for the grace period, or from a node that an
// operator has declared dead. The collector measures that for a recorded address, and its release ends the entry.
func (a *adopter) hasExpired(ctx context.Context, e ledger.Entry) bool {
	state, errState := a.Cluster.HolderState(ctx, e.Owner(a.Node))
	config, errGrace := a.space.readConfig(ctx)
	grace := config.LeakGracePeriod
	a.mu.Lock()
	defer a.mu.Unlock()
	if errState != nil || errGrace != nil || state != vmipam.Ending {
		delete(a.goneSince, e.Key)
		return errState == nil && state == vmipam.Ended
	}
	a.goneSince[e.Key] = cmp.Or(a.goneSince[e.Key], time.Now())
	return grace > 0 && time.Since(a.goneSince[e.Key]) >= grace
}

func (a *adopter) readInstance(ctx context.Context, e ledger.Entry) (vmipam.Instance, error) {
	vmi, err := a.Cluster.Instance(ctx, e.Namespace, e.VM)
	if errors.Is(err, kube.ErrNoInstance) {
		return vmipam.Instance{}, nil
	}
	return vmi, err
}

// joinVM makes the launcher of e an owner of the record s. Without the instance, only this address has to wait.
func (a *adopter) joinVM(ctx context.Context, e ledger.Entry, addr netip.Addr, s block.Slot) error {
	vmi, err := a.readInstance(ctx, e)
	if err != nil {
		return errors.Join(errPostponed, err)
	}
	active, alternate := placeLauncher(e, s, a.Node, vmi)
	if alternate.HasPod() {
		pod, err := a.Cluster.ReadPod(ctx, alternate.Namespace, alternate.Pod)
		if err != nil {
			return errors.Join(errPostponed, err)
		}
		if pod.Launcher != nil && !pod.Launcher.Arrived { // its agent promotes it when the guest arrives
			alternate.MigrationUID = pod.Launcher.MigrationUID
		}
	}
	return a.setOwner(ctx, addr, s, block.OwnerUpdate{Active: &active, Alternate: &alternate})
}

// explainConflict returns the error for a record of another owner. If that is the other launcher of a migration, its
// agent is about to hand the record to the VM.
func (a *adopter) explainConflict(ctx context.Context, e ledger.Entry, s block.Slot) error {
	if e.VMIUID != "" {
		if vmi, _ := a.readInstance(ctx, e); vmi.UID == e.VMIUID && slices.Contains(vmi.Pods, s.Active.PodUID) {
			return errPostponed
		}
	}
	return fmt.Errorf("%w: it is recorded for %s", ipam.ErrAddressInUse, s.DescribeOwner())
}
