// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// verdict is what a comparison does about one address of an entry.
type verdict uint8

const (
	leaveAlone verdict = iota
	writeRecord
	replaceRecord
	joinVM // the launcher becomes an owner of its VM's record
	endEntry
	reportConflict
)

// evidence is all that decides about one address of an entry.
type evidence struct {
	node    string
	entry   ledger.Entry
	address ledger.Address
	record  ipam.Attributes // zero if the address is free
	// sandboxes is nil if no runtime can tell.
	sandboxes     map[string]sweep.Sandbox
	hasPod        bool // the pod exists, and has not ended
	reportsOthers bool // the pod reports only other addresses for the interface
	// hasRival says that a pod which the record names on another node may still exist.
	hasRival bool
	// isOfWhereabouts says that whereabouts serves the pool again, or still. Only the migration records its addresses.
	isOfWhereabouts bool
	// mayBeLost says that there was a sign of a loss since the address was last known to be recorded.
	mayBeLost bool
}

// isRecorded reports whether s is the record that the entry needs.
func isRecorded(e ledger.Entry, s block.Slot) bool {
	names := func(o block.Owner) bool {
		return o.PodUID == e.PodUID && (e.IsGuess || o.Attachment() == e.Attachment())
	}
	isInUse := s.State == block.Allocated && !s.Retained()
	return isInUse && (names(s.Active) || names(s.Alternate)) && (e.IsGuess || !block.IsRebuilt(s))
}

// decide is the only rule by which the record of a pod is rebuilt (INV-13).
func (v evidence) decide() verdict {
	e, s := v.entry, v.record.Slot
	sandbox, isListed := v.sandboxes[e.ContainerID]
	switch {
	case isRecorded(e, s):
		return leaveAlone
	case v.isOfWhereabouts && (v.hasPod || isListed):
		return leaveAlone
	case v.isOfWhereabouts:
		return endEntry
	case sandbox.Ready:
	case v.sandboxes != nil && !isListed && e.WasListed:
		return leaveAlone // the sweep ends the entry
	case v.wasReleased(), !v.mayBeLost && !v.hasPod:
		return endEntry
	case !v.mayBeLost: // an operator has released it, and the sandbox is not known to run
		return leaveAlone
	}

	isOfItsVM := s.OfVM() && s.Active.Namespace == e.Namespace && s.Active.VM == e.VM
	switch {
	case s.State != block.Allocated || s.IsForeign():
		return writeRecord
	case e.IsGuess:
		return leaveAlone
	case isOfItsVM && (v.mayJoin() || v.mayDisplace()):
		return joinVM
	case v.mayDisplace():
		return replaceRecord
	}
	return reportConflict
}

// wasReleased reports whether the address cools down from just the entry's allocation.
func (v evidence) wasReleased() bool {
	return v.record.State == block.Cooling && v.record.BlockUID == v.address.BlockUID && v.record.Seq == v.address.Seq
}

// seemsToRun reports whether the runtime shows that the entry's sandbox runs, or else nothing speaks against it. An entry
// can outlast its sandbox after a lost DEL.
func (v evidence) seemsToRun() bool {
	sandbox, isListed := v.sandboxes[v.entry.ContainerID]
	return sandbox.Ready || (!isListed && v.hasPod && !v.reportsOthers)
}

// mayJoin reports whether a launcher may share the record of its VM with the other launcher of a migration.
func (v evidence) mayJoin() bool {
	s := v.record.Slot
	partners := slices.DeleteFunc(s.Sandboxes(), func(o block.Owner) bool { return o.PodUID == v.entry.PodUID })
	return s.Active.VMIUID == v.entry.VMIUID && (s.Seq <= v.address.Seq || (v.seemsToRun() && len(partners) < 2))
}

// mayDisplace reports whether the entry may replace the record of another owner.
//
// A record that is older than the entry comes from a backup: its sandbox had ended before the entry's ADD could get the
// address. But a node may not change the ordinary records of other nodes, so those wait for the sweep there. Across a
// restore only a clock tells what is older, so taking another node's record needs more: the entry's sandbox runs, or it
// seems to and the other pod is gone.
func (v evidence) mayDisplace() bool {
	s := v.record.Slot
	isOlder := s.Seq <= v.address.Seq
	hasEvidence := v.sandboxes[v.entry.ContainerID].Ready || (v.seemsToRun() && !v.hasRival)
	switch {
	case s.Type == block.DRA:
		return isOlder && s.Active.Node == v.node
	case s.Unknown() || ipam.RulesOf(s.Type).AtDEL == ipam.NoSandbox:
		return false
	case !isOlder && !v.seemsToRun() && !block.IsRebuilt(s):
		return false
	case len(s.Sandboxes()) == 0:
		return s.Outlives()
	}
	return !slices.ContainsFunc(s.Sandboxes(), func(o block.Owner) bool {
		if o.Node != v.node {
			return !isOlder || !s.Outlives() || !hasEvidence
		}
		return o.ContainerID != v.entry.ContainerID && v.sandboxes[o.ContainerID].Ready && !block.IsRebuilt(s)
	})
}

// bookingOf returns the record that an entry gets for a free address. It is an ordinary one, and the agent makes it sticky
// or a VM's again if the pod still asks for that.
func bookingOf(e ledger.Entry, addr netip.Addr, node string) ipam.Booking {
	b := usage.Use{Addr: addr, Owner: e.Owner(node)}.Booking()
	if e.IsGuess {
		b.Handle = block.RebuiltHandle(e.Namespace, e.Pod)
	}
	return b
}

// replacementOf returns the change that gives the record s to an entry. A sticky record that is kept for the entry's
// interface stays sticky.
func replacementOf(e ledger.Entry, s block.Slot, node string) block.OwnerUpdate {
	o := e.Owner(node)
	o.Keeper, o.Retention, o.Named = e.Claim, s.Active.Retention, s.Active.Named
	if e.Claim == "" && !s.Active.Keeper.IsClaim() {
		o.Keeper = s.Active.Keeper
	}
	if s.IsSticky() && o.StickyHandle() == s.Handle && o.Network == s.Active.Network {
		return block.OwnerUpdate{Active: &o}
	}
	return replaceWith(bookingOf(e, netip.Addr{}, node))
}

func replaceWith(b ipam.Booking) block.OwnerUpdate {
	return block.OwnerUpdate{Type: &b.Type, Handle: &b.Handle, Active: &b.Owner, Alternate: &block.Owner{}}
}

// placeLauncher returns the owners of a VM's record s with the launcher of an entry. The instance decides which
// launcher is active. vmi is zero if it does not exist.
func placeLauncher(e ledger.Entry, s block.Slot, node string, vmi vmipam.Instance) (active, alternate block.Owner) {
	me := s.Active.WithoutPod()
	me.Network, me.IfName, me.ContainerID = e.Network, e.IfName, e.ContainerID
	me.Pod, me.PodUID, me.Node, me.VMIUID = e.Pod, e.PodUID, node, e.VMIUID
	partners := slices.DeleteFunc(s.Sandboxes(), func(o block.Owner) bool { return o.VMIUID != e.VMIUID || o.PodUID == e.PodUID })

	m, guestNode := vmi.Migration, vmi.Node
	if m.Ready && !m.Failed {
		guestNode = m.TargetNode
	}
	hasGuest := vmi.UID == e.VMIUID && guestNode == node && (m.TargetNode != node || m.TargetPod == e.Pod || m.Failed)
	switch {
	case len(partners) == 0:
		return me, block.Owner{}
	case hasGuest:
		return me, partners[len(partners)-1]
	}
	return partners[0], me
}
