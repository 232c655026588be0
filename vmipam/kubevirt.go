// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"context"
	"fmt"
	"time"

	"github.com/allod/allod/ipam/block"
)

// LiveReader reads objects of Kubernetes, never from a cache.
type LiveReader interface {
	// Instance returns the VirtualMachineInstance with this name, and an error if none exists.
	Instance(ctx context.Context, namespace, name string) (Instance, error)
	// HolderState returns the state of the pod that o names.
	HolderState(ctx context.Context, o block.Owner) (HolderState, error)
}

// HolderState is the state of a pod that has an address. With the zero value the pod keeps the address (INV-2).
type HolderState uint8

// The states.
const (
	Alive  HolderState = iota // the pod exists and has not finished
	Silent                    // the pod is deleted or finished, but its node is not Ready and may still run it
	Ended                     // the pod is deleted or finished, and its node is deleted or out of service
	Ending                    // the pod is deleted or finished, and its node is Ready and has yet to stop it
)

// Obstacle returns why the next pod cannot take an address from the pod o, which has this state and has had
// no DEL, and what ends the wait. It returns "" if the address may be taken (INV-1).
func (s HolderState) Obstacle(o block.Owner) string {
	const ifOff = "if the machine is off, taint the node with node.kubernetes.io/out-of-service, or delete it"
	switch s {
	case Ended:
		return ""
	case Silent:
		return fmt.Sprintf("pod %s is gone, but its node %s is not Ready; %s", o.PodName(), o.Node, ifOff)
	case Ending:
		return fmt.Sprintf("node %s has not removed the sandbox of pod %s yet; the runtime tries again; "+
			`if that sandbox hangs, stop it with "crictl stopp"; without an agent that can ask the runtime, the wait ends after leakGracePeriod`, o.Node, o.PodName())
	}
	return fmt.Sprintf("pod %s on node %s has not ended; wait for it, or delete it without --force; %s", o.PodName(), o.Node, ifOff)
}

// Launcher is the part of a pod that ties it to a VirtualMachineInstance in the pod's namespace.
type Launcher struct {
	VMI, VMIUID string // the pod's controller
	// MigrationUID names the migration that the pod was made for. The pod keeps it for life, also as
	// the source of the next migration.
	MigrationUID string
	Arrived      bool     // the pod's annotation says that the guest has arrived; the pod keeps it for life
	Interfaces   []string // the names of all its interfaces
}

// Instance is a VirtualMachineInstance (VMI): one run of a VM.
type Instance struct {
	Namespace, Name, UID string
	VMUID                string            // of its VirtualMachine; an instance without one has its own UID here
	Node                 string            // runs the guest; in a migration it changes later than the guest moves
	Pods                 []string          // UIDs of its launchers, finished ones too
	Decentralized        bool              // its guest is to come from another VMI; false for the VMI that sends a guest
	Finished             bool              // its guest has stopped for good
	BridgedLinks         []string          // the links of a launcher that the guest takes over
	FirstLinks           []string          // the names that the link of the guest's first network can have
	LacksPodIP           bool              // the guest does not have the address of the launcher's first link
	MACs                 map[string]string // the macAddress of the guest's interfaces as it is written, by the link of a launcher
	InterfaceNames       map[string]string // the names of the guest's interfaces, by the link of a launcher
	// GuestLinks are the links whose interfaces the status lists, so that the running guest has them. It is nil if the status
	// lists none, and then every link counts.
	GuestLinks []string
	// Migration is the last migration that was handed to the nodes. At the ADD of a target it is
	// still the migration before.
	Migration Migration
}

// Migration is the migrationState of a VMI.
type Migration struct {
	UID                   string
	SourcePod             string
	TargetPod, TargetNode string
	Ready                 bool // the guest runs on the target
	Completed             bool // the migration has ended, perhaps as Failed
	Failed                bool
	PostCopy              bool // the source has given up the guest before all memory was copied
	// TargetLost is the time of a failure after the switch that the source has not reported itself, such
	// as the death of the target pod. Otherwise it is zero.
	TargetLost time.Time
}

// launcherExitTime is the longest time that a launcher needs to exit after its guest has left. KubeVirt's
// timeouts on that path add up to 55 seconds.
const launcherExitTime = time.Minute

// Runs reports whether the guest runs in the pod of the alternate owner o, judging by the last migration of i.
// That is so if o is the target and the migration has switched, or if o is the source and has got the guest back.
// A request to abort does not count, because the switch can win (case D19).
//
// Unless o is a waiting target, i must have been read after o. The caller checks that the pod has not ended.
func (i Instance) Runs(o block.Owner) bool {
	m := i.Migration
	switched := m.Ready || (m.Completed && i.Node == m.TargetNode)
	switch {
	case i.UID != o.VMIUID || m.UID == "":
		return false
	case m.UID == o.MigrationUID: // o is the target
		return switched && !m.Failed && m.TargetPod == o.Pod && m.TargetNode == o.Node
	case !i.canResumeIn(o):
		return false
	case m.Failed:
		return m.TargetLost.IsZero()
	}
	return o.MigrationUID != "" && !switched // o still waits, and the next migration has begun
}

// RunsAt is Runs for a caller who knows that the pod of o has not ended at the given time. That settles
// one more case. If the target is lost after the switch, the source has almost always discarded its copy
// of the guest, and is about to exit. A source that outlives launcherExitTime has resumed the guest.
func (i Instance) RunsAt(o block.Owner, now time.Time) bool {
	if now.Sub(i.Migration.TargetLost) >= launcherExitTime {
		i.Migration.TargetLost = time.Time{} // in this copy, so that Runs sees an ordinary failure
	}
	return i.Runs(o)
}

// canResumeIn reports whether o is the source of the migration, and nothing in i rules out that the guest
// goes on there. After post-copy has begun, the source's memory is outdated.
func (i Instance) canResumeIn(o block.Owner) bool {
	isSource := i.Migration.SourcePod == o.Pod && i.Node == o.Node
	return isSource && !i.Migration.PostCopy && !i.Finished
}

// podOnNode returns the name of the pod on i.Node, or "" if no migration tells it.
func (i Instance) podOnNode() string {
	if i.Migration.TargetNode == i.Node {
		return i.Migration.TargetPod
	}
	return i.Migration.SourcePod
}

// Due reports whether the alternate owner o, whose pod is l, is to become the active one. vmi is the
// zero Instance if it cannot be read. The pod's annotation counts unless vmi contradicts it.
func (l Launcher) Due(o block.Owner, vmi Instance) bool {
	failed := vmi.Migration.UID == o.MigrationUID && vmi.Migration.Failed
	hasArrived := o.MigrationUID != "" && l.Arrived
	return vmi.Runs(o) || (hasArrived && !failed)
}

// withIdentity returns o with the identity of i.
func (i Instance) withIdentity(o block.Owner) block.Owner {
	o.VM, o.VMUID, o.VMIUID = i.Name, i.VMUID, i.UID
	return o
}

// isSameVM reports whether two owners name one VM. The UIDs do not count, because a restore from a backup
// changes them. The pods of the earlier VM still keep an address until they have ended.
func isSameVM(a, b block.Owner) bool {
	return a.VMUID != "" && a.Namespace == b.Namespace && a.VM == b.VM
}
