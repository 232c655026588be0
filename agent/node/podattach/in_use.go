// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// This file finds out what ends the wait of a pod whose address has another owner.

// listContests returns who keeps the fixed addresses from p, if that is why its ADD has failed. An address whose owner cannot be
// read is left out.
func (a Attacher) listContests(ctx context.Context, p podrequest.Request, refusal error) (contests []contest) {
	if !errors.Is(refusal, ipam.ErrAddressInUse) {
		return nil
	}
	for _, addr := range p.ListFixed() {
		record, _ := a.IPAM.AssignmentAttributes(ctx, addr)
		if c, isKnown := a.readContest(ctx, p, addr, record); isKnown {
			contests = append(contests, c)
		}
	}
	return contests
}

// readContest returns who keeps addr from p, if its record names another owner that can be read.
func (a Attacher) readContest(ctx context.Context, p podrequest.Request, addr netip.Addr, record ipam.Attributes) (_ contest, isKnown bool) {
	pod, o := kube.PodState{Namespace: p.Sent.Pod.Namespace, Name: p.Sent.Pod.Name, Meta: p.Meta}, record.Active
	isOwn := pod.Is(o.PodUID) || (record.Retained() && o.Namespace == pod.Namespace && o.Pod == pod.Name)
	if record.State != block.Allocated || record.IsForeign() || isOwn {
		return contest{}, false
	}
	c := contest{addr: addr, record: record, keeper: p.Keeping.Keeper, hasReplicaIPs: p.HasReplicaIPs, isReserved: p.Has(choice.Reserved), pod: pod}
	if err := a.readHolder(ctx, &c); err != nil {
		return c, false
	}
	if holderRuns := c.holder.UID != "" && !c.holder.Deleting && !c.holder.Terminal; record.OfVM() && !holderRuns && !c.isOfOwnVM() {
		c.vm, c.errVM = a.Pods.Live.ReadVMOf(ctx, addr, record.Slot)
		c.hasReservation = a.Pods.HasReservation(ctx, p, addr)
	}
	return c, true
}

// contest is a request for an address that is allocated.
type contest struct {
	addr          netip.Addr
	record        ipam.Attributes
	pod, holder   kube.PodState      // holder is zero unless a pod has the address, and exists
	holderState   vmipam.HolderState // of the holder
	keeper        block.Keeper       // of the address that the pod asks for, or ""
	hasReplicaIPs bool               // for this network
	isReserved    bool               // the pod asks for no address, and gets this one by its MAC address
	// These are read only for the address of another VM whose pod does not run.
	vm             owner.Presence
	errVM          error // why vm is unknown
	hasReservation bool  // the address is reserved for the pod's MAC address
}

func (c contest) isOfOwnVM() bool {
	return c.pod.Launcher != nil && c.pod.Launcher.VMI == c.record.Active.VM && c.pod.Namespace == c.record.Active.Namespace
}

// canFollowHolder reports whether the pod can get the address once its holder has ended. An address that outlives its
// pod passes only to the next pod of the same VM, name or claim, or to the successor of a deleted VM.
func (c contest) canFollowHolder() bool {
	next := block.Owner{Namespace: c.pod.Namespace, Pod: c.pod.Name, Keeper: c.keeper}
	switch {
	case c.record.OfVM():
		return c.isOfOwnVM() || c.isSuccessor()
	case c.record.IsSticky():
		return next.StickyHandle() == c.record.StickyHandle()
	}
	return true
}

func (a Attacher) readHolder(ctx context.Context, c *contest) error {
	o := c.record.Active
	if o.Pod == "" || o.Node == "" {
		return nil
	}
	holder, err := a.Pods.Live.ReadPod(ctx, o.Namespace, o.Pod)
	if err != nil {
		return err
	}
	if holder.Is(o.PodUID) {
		c.holder = holder
	}
	if c.holder.UID == "" || c.holder.Terminal {
		c.holderState, err = a.Pods.Live.HolderState(ctx, o)
	}
	return err
}

func (c contest) explain(err error) error {
	const ofAnotherReplica = "that is another replica; only a StatefulSet with " + annotation.ReplicaIPsKey + " gives each its own IP"
	advise := func(code problem.Code, subject, advice string) error {
		return problem.Wrap(fmt.Errorf("%w; %s", err, advice), code, subject)
	}
	giveWay := "ask for another address"
	if c.isReserved {
		giveWay = "give this interface another MAC address, or correct the MAC reservation"
	}
	o, addr := c.record.Active, c.addr.String()
	adviseRelease := func(release problem.Command, effect string) error {
		return problem.Wrap(problem.Errorf(`%w; it is kept although no pod has it; %s, or run "%s"%s`, err, giveWay, release, effect), problem.AddressKept, addr)
	}
	isNeighbour := c.holder.Namespace == c.pod.Namespace
	isReplica := isNeighbour && c.pod.Controller != "" && c.holder.Controller == c.pod.Controller
	isKept := c.record.Outlives() && len(c.record.Sandboxes()) == 0
	isKeptForReplica := isKept && o.Namespace == c.pod.Namespace && o.Keeper == c.pod.Controller
	switch deployment := findDeployment(c.pod.Meta); {
	case c.hasReplicaIPs && (isReplica || isKeptForReplica):
		return advise(problem.ReplicaIPsChanged, addr, "that is another replica, and "+annotation.ReplicaIPsKey+" now gives its IP to this one; list the present IPs first, in the order of the replicas")
	case isKept && c.hasReservation && c.errVM != nil:
		return problem.Wrap(fmt.Errorf("%w; this interface gets it if that VM is deleted, which is unknown: %w", err, c.errVM), problem.AddressInUse, addr)
	case isKept && c.isSuccessor():
		return advise(problem.AddressKept, addr, "that VM is being deleted, and this interface gets the IP once the VM is gone")
	case isKept && c.hasReservation && c.vm == owner.Waiting && c.record.Keeper().IsClaim():
		return advise(problem.AddressKept, addr, fmt.Sprintf("IPAMClaim %s/%s keeps it; delete that claim if its VM is deleted, and this interface gets the IP", o.Namespace, c.record.Keeper().Name()))
	case isKept && c.vm == owner.Absent:
		return problem.Wrap(problem.Errorf(`%w; that VM is deleted, and its IP is released after the grace period; `+
			`to get it now, reserve it for the MAC address of this interface, or run "%s"`, err, problem.OwnCommand("release %s", addr)), problem.AddressKept, addr)
	case isKept && (c.record.OfVM() || c.record.Keeper().IsClaim()):
		return adviseRelease(problem.OwnCommand("release --force %s", addr), ", and that owner gets another IP at its next start")
	case isKept:
		return adviseRelease(problem.OwnCommand("release %s", addr), "")
	case !c.canFollowHolder() && !isReplica:
		return advise(problem.AddressInUse, addr, "it stays with its owner when that pod ends; "+giveWay)
	case !c.canFollowHolder():
		return advise(problem.ReplicasShareIP, addr, ofAnotherReplica)
	case c.holderState == vmipam.Ended:
		return advise(problem.OwnerEnding, o.Node, "that pod's node is gone or out of service, so the collector is about to release it")
	case c.holderState != vmipam.Alive:
		return withHolderState(err, c.holderState, o)
	case c.holder.Deleting:
		return advise(problem.OwnerEnding, o.Node, "that pod is being deleted")
	case isReplica && c.pod.Launcher != nil && c.holder.Launcher != nil && c.holder.Launcher.VMIUID != c.pod.Launcher.VMIUID:
		return advise(problem.AddressInUse, addr, "that pod has an earlier run of this VM; wait for it, or delete it without --force")
	case isReplica && c.pod.Launcher != nil: // the launchers of one instance
		return advise(problem.AddressInUse, addr, "another interface of this VM has it; unplug that interface first, and add this one after that migration")
	case isReplica:
		return advise(problem.ReplicasShareIP, addr, ofAnotherReplica)
	case isNeighbour && deployment != "" && findDeployment(c.holder.Meta) == deployment:
		return advise(problem.RolloutBlocked, deployment, "a rolling update keeps that pod until this one runs, so the Deployment needs the strategy Recreate")
	}
	return advise(problem.AddressInUse, addr, giveWay)
}

// withHolderState adds to err what keeps the address with the pod o.
func withHolderState(err error, state vmipam.HolderState, o block.Owner) error {
	err = fmt.Errorf("%w: %s", err, state.Obstacle(o))
	if code, ok := map[vmipam.HolderState]problem.Code{vmipam.Ending: problem.OwnerEnding, vmipam.Silent: problem.OwnerUnreachable}[state]; ok {
		return problem.Wrap(err, code, o.Node)
	}
	return err
}

// findDeployment returns the Deployment of a pod, or "". It names its ReplicaSets after itself and the hash in their pods' label.
func findDeployment(pod kube.Meta) string {
	name, hasHash := strings.CutSuffix(pod.Controller.Name(), "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if !hasHash || pod.Controller.Kind() != "ReplicaSet.apps" {
		return ""
	}
	return name
}
