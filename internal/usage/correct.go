// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"cmp"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam/block"
)

// Complete returns the change that gives an Incomplete record the sandbox of u.
func (u Use) Complete(s block.Slot) block.OwnerUpdate {
	if s.Outlives() {
		for _, o := range []*block.Owner{&s.Active, &s.Alternate} {
			if u.IsUser(*o) {
				o.ContainerID = u.Owner.ContainerID
			}
		}
		return block.OwnerUpdate{Active: &s.Active, Alternate: &s.Alternate}
	}
	if u.IsProvenBy(s) {
		u.IsGuess = false
	}
	return u.replace()
}

// replace returns the change that replaces a record with that of u.
func (u Use) replace() block.OwnerUpdate {
	b := u.Booking()
	return block.OwnerUpdate{Type: &b.Type, Handle: &b.Handle, Active: &b.Owner, Alternate: &block.Owner{}}
}

// Facts are what the caller of [Use.Displace] knows. With fewer facts fewer records are displaced.
type Facts struct {
	HasSandboxEnded bool // the recorded sandbox has ended
	HavePodsEnded   bool // all recorded pods have ended
	HasLeaked       bool // the collector is about to release the record
	// VM and VMIUID name the VM that the pod of the use runs, if any.
	VM, VMIUID string
}

// Displace returns the change that gives an address which is recorded OfAnother to its user. A block from a backup can
// name pods that have ended since, and their addresses would be released while other pods use them. ok is false if the
// recorded owner may be right.
func (u Use) Displace(s block.Slot, f Facts) (change block.OwnerUpdate, ok bool) {
	isOrdinary := s.Type.EndsWithSandbox()
	endsWithPod := isOrdinary || s.Type == block.DRA
	switch {
	case !u.IsOfPod() || s.Unknown() || (!endsWithPod && !s.Outlives()):
		return change, false
	case isOrdinary && (u.outweighs(s) || (u.isFromAdd() && f.HasSandboxEnded)):
		return u.replace(), true
	case endsWithPod && f.HasLeaked: // even an uncertain use is better than a release
		return u.replace(), true
	case !f.HavePodsEnded && !s.Retained():
		return change, false
	}
	if resumed, isKeptForUser := u.resume(s, f); isKeptForUser {
		return block.OwnerUpdate{Active: &resumed, Alternate: &block.Owner{}}, true
	}
	if u.IsUncertain() || u.mayBeKeptIn(s) {
		return change, false
	}
	return u.replace(), true
}

func (u Use) isFromAdd() bool { return u.Evidence == Proven && u.Owner.ContainerID != "" }

// outweighs reports whether u is more certain than the report of another pod from which s was rebuilt. That
// pod may have forged its annotation, or have been without a sandbox for long. The two pods of a VM's migration are
// both right.
func (u Use) outweighs(s block.Slot) bool {
	if !rebuilt.Is(s) || u.Owner.ContainerID == "" || u.IsUncertain() || u.MayHaveEnded || u.Owner.VM != "" {
		return false
	}
	if s.Active.IfName == firstInterface {
		return s.Active.ContainerID == "" && u.Evidence == Proven
	}
	return u.Evidence == Proven || u.Owner.IfName == firstInterface
}

// resume handles a record that outlives its pods: a sticky address or the address of a VM. If the record is
// kept for the pod of u, it returns the owner that puts this pod into the record. Otherwise ok is false.
func (u Use) resume(s block.Slot, f Facts) (o block.Owner, ok bool) {
	if !u.IsOfSandbox() {
		return o, false
	}
	o = u.recordedOwner()
	o.IfName = cmp.Or(o.IfName, firstInterface)
	if u.guessesNetworkOf(s) {
		o.Network = s.Active.Network // the record knows better than the guess
	}
	if s.IsSticky() {
		o.Retention = s.Active.Retention
		if !o.Keeper.IsClaim() && !s.Active.Keeper.IsClaim() {
			o.Keeper = s.Active.Keeper
		}
		return o, o.StickyHandle() == s.Handle && o.Network == s.Active.Network
	}
	vm := s.Active.WithoutPod()
	vm.Pod, vm.PodUID, vm.ContainerID, vm.Node, vm.VMIUID = o.Pod, o.PodUID, o.ContainerID, o.Node, f.VMIUID
	return vm, s.OfVM() && o.Namespace == s.Active.Namespace && f.VM != "" && f.VM == s.Active.VM
}

// guessesNetworkOf reports whether u only guesses the network of the interface in s. A report names no network. For a
// status the agent guesses the node's default, which Multus can replace for a pod.
func (u Use) guessesNetworkOf(s block.Slot) bool {
	isSameInterface := cmp.Or(u.Owner.IfName, firstInterface) == s.Active.IfName
	if u.Evidence == Annotated {
		return isSameInterface || s.Active.Keeper.IsClaim() // the next pod of a claim may name the interface differently
	}
	return u.Evidence == Reported && !u.IsInJournal && u.Owner.Network != "" && isSameInterface && s.Active.IfName == firstInterface
}

// mayBeKeptIn reports whether a sticky record may be kept for the pod of a use that names no network. Only the pod's
// node knows its network and its claims.
func (u Use) mayBeKeptIn(s block.Slot) bool {
	isForSuchPod := s.Active.Pod == u.Owner.Pod || s.Active.Keeper.IsClaim()
	return u.Owner.Network == "" && s.IsSticky() && s.Active.Namespace == u.Owner.Namespace && isForSuchPod
}
