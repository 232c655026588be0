// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

var dnsClaim = block.NewKeeper(block.ClaimKind, "dns")

func TestWhatEndsTheWaitForAnAddress(t *testing.T) {
	podOf := func(deployment, hash string) kube.PodState {
		return kube.PodState{Namespace: "shop", Meta: kube.Meta{
			Controller: block.NewKeeper("ReplicaSet.apps", deployment+"-"+hash), Labels: map[string]string{"pod-template-hash": hash},
		}}
	}
	for _, tt := range []struct {
		change  func(*contest)
		code    problem.Code
		subject string
	}{
		{func(*contest) {}, problem.RolloutBlocked, "dns"},
		{func(c *contest) { c.holder = c.pod }, problem.ReplicasShareIP, "10.0.0.1"},
		{func(c *contest) {
			c.hasReplicaIPs, c.pod.Controller, c.holder.Controller = true, "StatefulSet.apps/dns", "StatefulSet.apps/dns"
		}, problem.ReplicaIPsChanged, "10.0.0.1"},
		{func(c *contest) { c.hasReplicaIPs, c.pod.Controller = true, "StatefulSet.apps/dns" }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) {
			c.hasReplicaIPs, c.holder = true, kube.PodState{}
			c.record.Type, c.record.Active = block.Sticky, block.Owner{Namespace: "shop", Keeper: c.pod.Controller}
		}, problem.ReplicaIPsChanged, "10.0.0.1"},
		{func(c *contest) { c.holder.Deleting = true }, problem.OwnerEnding, "n1"},
		{func(c *contest) { c.holder.Namespace = "other" }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder = podOf("ntp", "old") }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder.Controller, c.pod.Controller = "", "" }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder.Namespace, c.holder.Meta = "other", c.pod.Meta }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder.Controller = "ReplicaSet.apps/dns" }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder.Controller = "Job.batch/dns-old" }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.record.Type, c.record.Active.Keeper, c.keeper = block.Sticky, dnsClaim, dnsClaim }, problem.RolloutBlocked, "dns"},
		{func(c *contest) { c.record.Type, c.record.Active.Keeper = block.Sticky, dnsClaim }, problem.AddressInUse, "10.0.0.1"},
		{func(c *contest) {
			c.record.Type, c.record.Active.Keeper, c.keeper = block.Sticky, c.pod.Controller, c.pod.Controller
			c.holder = c.pod
			c.holder.Deleting = true
		}, problem.ReplicasShareIP, "10.0.0.1"},
		{func(c *contest) { c.holderState = vmipam.Ended }, problem.OwnerEnding, "n1"},
		{func(c *contest) { c.holderState = vmipam.Silent }, problem.OwnerUnreachable, "n1"},
		{func(c *contest) { c.holderState = vmipam.Ending }, problem.OwnerEnding, "n1"},
		{func(c *contest) { c.record.Type, c.record.Active = block.Sticky, block.Owner{Keeper: c.pod.Controller} }, problem.AddressKept, "10.0.0.1"},
	} {
		c := contest{addr: netip.MustParseAddr("10.0.0.1"), pod: podOf("dns", "new"), holder: podOf("dns", "old")}
		c.record.Slot = block.Slot{State: block.Allocated, Type: block.Workload, Handle: "h", Active: block.Owner{Namespace: "shop", Pod: "old", Node: "n1"}}
		tt.change(&c)
		err := c.explain(ipam.ErrAddressInUse)
		if got, _ := problem.FindCause(err); got.Code != tt.code || got.Subjects[0] != tt.subject || !errors.Is(err, ipam.ErrAddressInUse) {
			t.Errorf("got %v for %v, want %s %s", got, err, tt.code, tt.subject)
		}
	}
}

func TestOnlyASuccessorWaitsForAnAddressThatOutlivesItsPod(t *testing.T) {
	const set = block.StatefulSetKind + "/db"
	ofVM := block.Slot{Type: block.VM, Active: block.Owner{VM: "web", VMUID: "u1"}}
	ofSet := block.Slot{Type: block.Sticky, Active: block.Owner{Keeper: set}}
	ofClaim := block.Slot{Type: block.Sticky, Active: block.Owner{Keeper: dnsClaim}}
	for name, tt := range map[string]struct {
		record             block.Slot
		namespace, pod, vm string
		keeper             block.Keeper
		mayWait            bool
	}{
		"the same VM":               {ofVM, "shop", "next", "web", "", true},
		"another VM":                {ofVM, "shop", "next", "mail", "", false},
		"a VM of another namespace": {ofVM, "other", "next", "web", "", false},
		"a pod after a VM":          {ofVM, "shop", "next", "", "", false},
		"a sticky pod of that name": {ofSet, "shop", "db-0", "", set, true},
		"another sticky pod":        {ofSet, "shop", "db-1", "", set, false},
		"a pod with the same claim": {ofClaim, "shop", "next", "", dnsClaim, true},
		"a pod without that claim":  {ofClaim, "shop", "db-0", "", "", false},
	} {
		a := takenAddress{Slot: tt.record}
		a.State, a.Handle = block.Allocated, "h"
		a.Active.Namespace, a.Active.Pod, a.Active.PodUID, a.Active.Node = "shop", "db-0", "old", "n1"
		pod := kube.Meta{UID: "new"}
		if tt.vm != "" {
			pod.Launcher = &vmipam.Launcher{VMI: tt.vm}
		}
		r := podrequest.Request{Meta: pod, Keeping: podrequest.Keeping{Keeper: tt.keeper}}
		r.Sent.Pod.Namespace, r.Sent.Pod.Name = tt.namespace, tt.pod
		for promise, holder := range map[problem.Code]kube.PodState{
			problem.OwnerEnding: {Meta: kube.Meta{UID: "old"}, Deleting: true}, problem.OwnerUnreachable: {},
		} {
			a.holder = holder
			err := a.refuse(t, r)
			want := problem.AddressInUse
			if tt.mayWait {
				want = promise
			}
			if got, _ := problem.FindCause(err); got.Code != want {
				t.Errorf("%s: got %v for %v, want %s", name, got, err, want)
			}
		}
	}
}

// takenAddress is the record of every address, and its pod on a silent node.
type takenAddress struct {
	podrequest.LiveReader
	block.Slot
	holder                 kube.PodState
	errPod, errHolderState error
}

// refuse returns the error for a pod that asks for the address.
func (a takenAddress) refuse(t *testing.T, r podrequest.Request) error {
	c, isKnown := Attacher{Pods: podrequest.Reader{Live: a}}.readContest(t.Context(), r, netip.MustParseAddr("10.0.0.1"), ipam.Attributes{Slot: a.Slot})
	if !isKnown {
		return ipam.ErrAddressInUse
	}
	return c.explain(ipam.ErrAddressInUse)
}

func (a takenAddress) ReadPod(context.Context, string, string) (kube.PodState, error) {
	return a.holder, a.errPod
}

func (a takenAddress) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Silent, a.errHolderState
}

func (takenAddress) ReadVMOf(context.Context, netip.Addr, block.Slot) (owner.Presence, error) {
	return owner.Present, nil
}

// Nobody is told to release the pod's own address, or to remove an owner that is unknown.
func TestAdviceNeedsAnotherKnownOwner(t *testing.T) {
	retain := func(a *takenAddress) {
		a.Type, a.Active.Keeper, a.Active.Node = block.Sticky, block.StatefulSetKind+"/db", ""
	}
	for name, tt := range map[string]struct {
		change func(*takenAddress)
		want   problem.Code
	}{
		"a running pod":    {func(*takenAddress) {}, problem.AddressInUse},
		"a finished pod":   {func(a *takenAddress) { a.holder.Terminal = true }, problem.OwnerUnreachable},
		"its predecessor":  {func(a *takenAddress) { a.Active.Pod, a.holder.UID = "db-0", "new" }, problem.OwnerUnreachable},
		"no pod":           {func(a *takenAddress) { a.Active = block.Owner{Node: "n1"} }, problem.AddressInUse},
		"kept for another": {retain, problem.AddressKept},
		"kept for itself":  {func(a *takenAddress) { retain(a); a.Active.Pod = "db-0" }, ""},
		"its own":          {func(a *takenAddress) { a.Active.PodUID = "new" }, ""},
		"free":             {func(a *takenAddress) { a.Slot = block.Slot{} }, ""},
		"another machine":  {func(a *takenAddress) { a.Type = block.Foreign }, ""},
		"an unread pod":    {func(a *takenAddress) { a.errPod = context.Canceled }, ""},
		"an unread node":   {func(a *takenAddress) { a.holder.Terminal, a.errHolderState = true, context.Canceled }, ""},
	} {
		a := takenAddress{holder: kube.PodState{Meta: kube.Meta{UID: "old"}}}
		a.Slot = block.Slot{State: block.Allocated, Type: block.Workload, Handle: "h", Active: block.Owner{Namespace: "shop", Pod: "db-1", PodUID: "old", Node: "n1"}}
		tt.change(&a)
		r := podrequest.Request{Meta: kube.Meta{UID: "new"}}
		r.Sent.Pod.Namespace, r.Sent.Pod.Name = "shop", "db-0"
		err := a.refuse(t, r)
		if got, _ := problem.FindCause(err); got.Code != tt.want || !errors.Is(err, ipam.ErrAddressInUse) {
			t.Errorf("%s: got %v for %v", name, got, err)
		}
	}
}

func TestAdviceIsOneThatWorks(t *testing.T) {
	launcher := kube.PodState{Namespace: "shop", Meta: kube.Meta{Controller: "VirtualMachineInstance.kubevirt.io/db", Launcher: &vmipam.Launcher{VMI: "db"}}}
	replica := kube.PodState{Namespace: "shop", Meta: kube.Meta{Controller: "ReplicaSet.apps/db"}}
	keptFor := func(kind block.Type, o block.Owner) contest {
		return contest{record: ipam.Attributes{Slot: block.Slot{Type: kind, Active: o}}}
	}
	running := func(kind block.Type, pod kube.PodState) contest {
		o := block.Owner{Namespace: "shop", Pod: "old", ContainerID: "c1", Node: "n1", VM: "db", VMUID: "u1"}
		return contest{record: keptFor(kind, o).record, pod: pod, holder: pod}
	}
	ofEarlierRun := running(block.VM, launcher)
	ofEarlierRun.holder.Launcher = &vmipam.Launcher{VMI: "db", VMIUID: "earlier"}
	for name, tt := range map[string]struct {
		contest contest
		want    string
	}{
		"kept for a VM":               {keptFor(block.VM, block.Owner{VM: "web", VMUID: "u2"}), `release --force 10.0.0.1"`},
		"kept for a claim":            {keptFor(block.Sticky, block.Owner{Keeper: dnsClaim}), `release --force 10.0.0.1"`},
		"kept for a sticky pod":       {keptFor(block.Sticky, block.Owner{Keeper: block.StatefulSetKind + "/web"}), `release 10.0.0.1"`},
		"another interface of the VM": {running(block.VM, launcher), "unplug that interface first"},
		"an earlier run of the VM":    {ofEarlierRun, "delete it without --force"},
		"a copy of a VM":              {contest{record: running(block.VM, launcher).record, isReserved: true}, "another MAC address"},
		"another replica":             {running(block.Workload, replica), annotation.ReplicaIPsKey},
	} {
		c := tt.contest
		c.addr, c.record.State, c.record.Handle = netip.MustParseAddr("10.0.0.1"), block.Allocated, "h"
		if err := c.explain(ipam.ErrAddressInUse); !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
