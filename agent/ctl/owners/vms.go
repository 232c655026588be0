// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// VMName is the name of a VM and of its instance.
type VMName struct{ Namespace, Name string }

// withInstances reads the VirtualMachineInstance of each existing VM among the holders, and adds it to o. Only the
// instance tells how far a migration is. A failed read is stored in o.vmFault, and is no error.
func withInstances(ctx context.Context, c *store.Cluster, o Lookup, of []owner.Holder) (Lookup, error) {
	names := map[VMName]bool{}
	for _, h := range of {
		if h.Type == block.VM && o.VM(h.Owner).Is == owner.Present {
			names[VMName{h.Namespace, h.VM}] = true
		}
	}
	o.instances = map[VMName]vmipam.Instance{}
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(maxParallelReads)
	for n := range names {
		g.Go(func() error {
			vmi, err := c.Reader.Instance(ctx, n.Namespace, n.Name)
			if errors.Is(err, kube.ErrNoInstance) {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			o.instances[n] = vmi
			return err
		})
	}
	o.vmFault = cmp.Or(o.vmFault, g.Wait())
	return o, context.Cause(ctx)
}

// The states of a VM. Scripts may rely on them.
const (
	VMRunning   = "running"
	VMMigrating = "migrating"
	VMStopped   = "stopped"
	VMDeleted   = "deleted"
	VMUnknown   = "unknown"
	VMStarting  = "starting" // not for an address: the instance does not run yet
	VMAbsent    = "absent"   // not for an address: neither the VM nor an address of it exists
)

// IsPodGone reports whether the pod that o names is deleted or has ended, and is not stuck. It is also true if o names no pod.
func (j Judgement) IsPodGone(o block.Owner) bool {
	return j.PresenceOfPod(o) == owner.Absent
}

// PresenceOfPod returns the presence of the pod that o names, which is Absent if it names none.
func (j Judgement) PresenceOfPod(o block.Owner) owner.Presence {
	if !o.HasPod() {
		return owner.Absent
	}
	return gc.PresenceOfPod(j.Lookup, owner.Holder{Type: block.Workload, Owner: o})
}

// VMState returns the state of the VM that has the address in s. details repeats the state for people, with the
// active and the alternate pod.
func (j Judgement) VMState(s block.Slot) (state, details string) {
	vm := j.Lookup.VM(s.Active)
	vmi := j.Lookup.Instance(s.Active)
	alternate := s.Alternate
	role := "former pod"
	targetIs := owner.Absent
	switch m := vmi.Migration; {
	case alternate.MigrationUID == "": // the guest has left that pod
	case m.Failed && m.UID == alternate.MigrationUID:
		role = "failed target"
	default:
		role = "target"
		targetIs = j.PresenceOfPod(alternate)
	}
	switch {
	case vm.Is == owner.Unknown:
		state = VMUnknown
	case vm.Is == owner.Absent:
		state = VMDeleted
	case targetIs == owner.Unknown:
		state = VMUnknown
	case targetIs != owner.Absent:
		state = VMMigrating
		details = " to " + alternate.Node
		if from := cmp.Or(s.Active.Node, vmi.Node); from != alternate.Node {
			details = output.Prefixed(" from ", from) + details
		}
	case vm.Running == "" && j.PresenceOfPod(s.Active) == owner.Unknown:
		state = VMUnknown
	case vm.Running != "" || !j.IsPodGone(s.Active):
		state = VMRunning
	default:
		state = VMStopped
	}
	return state, state + details + output.Prefixed(", pod ", j.describeLauncher(s.Active)) + output.Prefixed(", "+role+" ", j.describeLauncher(alternate))
}

// describeLauncher names the pod of o and its node; "" without a pod.
func (j Judgement) describeLauncher(o block.Owner) string {
	text := o.Pod + output.Prefixed(" on ", o.Node)
	if o.HasPod() && j.IsPodGone(o) {
		text += " (ended)"
	}
	return text
}
