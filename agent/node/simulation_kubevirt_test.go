// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has KubeVirt, with one VM at a time.

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

const vmName = "vm"

// virtualMachine is the VirtualMachine with its instance.
type virtualMachine struct {
	uid string // "" if it does not exist
	// predecessors is the number of VMs that it has replaced. All have the same MAC addresses.
	predecessors int
	instance     vmipam.Instance // zero while it is stopped
	isRunning    bool
	network      *network // of its second interface, or nil
	nics         []*nic
	guestPod     string // the name of the launcher that has the guest
}

func (vm virtualMachine) name() string { return vmName + strings.Repeat("+", vm.predecessors) }

// createLauncher creates a pod of the instance. The caller holds the mutex, as for all methods of the world here.
func (w *world) createLauncher(onNode, migrationUID string) pod {
	w.serial++
	p := pod{name: fmt.Sprint("launcher-", w.serial), uid: fmt.Sprint("u", w.serial), node: onNode, created: time.Now()}
	p.launcher = &vmipam.Launcher{VMI: w.objects.vm.name(), VMIUID: w.objects.vm.instance.UID, MigrationUID: migrationUID}
	p.launcher.Interfaces, p.wiring.nics = append([]string{"eth0"}, w.objects.vm.listLinks()...), w.objects.vm.nics
	if on := w.objects.vm.network; on != nil {
		p.wiring.asked = []*network{on}
	}
	w.editObjects(func(o *objects) {
		o.pods[p.name] = p
		o.vm.instance.Pods = append(slices.Clone(o.vm.instance.Pods), p.uid)
	})
	w.running.Go(func() { w.nodes[onNode].runPod(p) })
	return p
}

func (w *world) startVM(onNode string) {
	if w.objects.vm.instance.UID != "" || w.objects.nodes[onNode] != owner.Present {
		return
	}
	w.serial++
	w.editObjects(func(o *objects) {
		if o.vm.uid == "" {
			o.vm.uid = fmt.Sprint("vm", w.serial)
		}
		o.vm.instance = vmipam.Instance{Namespace: namespace, Name: o.vm.name(), UID: fmt.Sprint("vmi", w.serial), VMUID: o.vm.uid, Node: onNode}
		o.vm.instance.MACs = o.vm.mapMACs()
	})
	p := w.createLauncher(onNode, "")
	w.editObjects(func(o *objects) { o.vm.guestPod = p.name })
}

// stopVM deletes the instance and its pods.
func (w *world) stopVM() {
	w.editObjects(func(o *objects) {
		o.vm = virtualMachine{uid: o.vm.uid, predecessors: o.vm.predecessors, network: o.vm.network, nics: o.vm.nics}
	})
	w.evict(func(p pod) bool { return p.launcher != nil })
}

func (w *world) deleteVM() {
	w.stopVM()
	w.editObjects(func(o *objects) { o.vm.uid = "" })
}

// replaceVM deletes the VM, whose launchers take a while to stop, and starts another one with its MAC addresses at once.
func (w *world) replaceVM(onNode, while string) {
	w.deleteSlowly(func(p pod) bool { return p.launcher != nil }, while)
	w.deleteVM()
	w.editObjects(func(o *objects) { o.vm.predecessors++ })
	w.startVM(onNode)
}

// forceDeleteLaunchers removes the launchers that are being deleted, although their sandboxes still run.
func (w *world) forceDeleteLaunchers() {
	for _, p := range w.objects.pods {
		if p.launcher != nil && p.isDeleting {
			w.deletePod(p)
		}
	}
}

// isOfPredecessor reports whether a record names a VM that another one has replaced.
func (w *world) isOfPredecessor(s block.Slot) bool {
	return s.OfVM() && s.Active.VM != w.objects.vm.name()
}

// isBeingDeleted reports whether a replaced VM still exists. KubeVirt's finalizers keep it until its launchers are gone.
func (o objects) isBeingDeleted(vm string) bool {
	return vm != o.vm.name() && slices.ContainsFunc(slices.Collect(maps.Values(o.pods)), func(p pod) bool { return p.launcher != nil && p.launcher.VMI == vm })
}

// noteLauncher is called when the sandbox of a launcher has started or ended. A launcher gets no second sandbox.
func (w *world) noteLauncher(s *sandbox) {
	if s.isStopped {
		w.editPod(s.pod, func(p *pod) { p.isDeleting = true })
	}
	switch {
	case w.objects.vm.guestPod != s.pod.name:
	case s.isStopped:
		w.stopVM()
	default:
		w.editObjects(func(o *objects) { o.vm.isRunning = true })
		w.noteGuestIn(s.pod)
	}
}

// migrateVM begins a live migration, unless one is under way. It fails if that is wanted, or a pod does not run.
func (w *world) migrateVM(toNode string, shouldFail bool) {
	vm := w.objects.vm
	if !vm.isRunning || w.isMigrating || vm.instance.Node == toNode || w.objects.nodes[toNode] != owner.Present {
		return
	}
	w.isMigrating = true
	m := vmipam.Migration{UID: fmt.Sprint("m", w.serial), SourcePod: vm.guestPod, TargetNode: toNode}
	source, target := w.objects.pods[vm.guestPod], w.createLauncher(toNode, m.UID)
	m.TargetPod = target.name
	if s := w.judge.records[w.judge.lease.at]; s.OfVM() && s.Active.VMIUID == vm.instance.UID {
		w.judge.lease.recordedFor = target.uid
	}
	canGoOn := func() bool {
		current := w.objects.pods[target.name]
		return w.objects.vm.guestPod == source.name && len(current.status) > 0 && !current.isDeleting
	}
	w.running.Go(func() {
		pending, cancel := context.WithTimeout(w.ctx, calmStartLimit+3*judgeInterval) // so that the judge sees a target that waits
		defer cancel()
		w.await(pending, canGoOn)
		w.change(func() {
			if canGoOn() {
				w.editObjects(func(o *objects) { o.vm.instance.Migration = m })
			}
		})
		sleep(w.ctx, w.upTo(10*time.Second))
		w.change(func() {
			w.isMigrating = false
			m.Completed, m.Failed = true, shouldFail || !canGoOn()
			w.note("the migration from %s to %s has ended; failed: %t", source.name, target.name, m.Failed)
			w.endMigration(m, source, target)
		})
	})
}

// endMigration publishes the result of a migration, and ends the pod that has no guest.
func (w *world) endMigration(m vmipam.Migration, source, target pod) {
	m.Ready = !m.Failed
	if w.objects.vm.instance.Migration.UID == m.UID {
		w.editObjects(func(o *objects) { o.vm.instance.Migration = m })
	}
	if m.Failed {
		w.editPod(target, func(p *pod) { p.isDeleting = true })
		return
	}
	w.editObjects(func(o *objects) { o.vm.instance.Node, o.vm.guestPod = m.TargetNode, target.name })
	w.noteGuestIn(target)
	w.editPod(target, func(p *pod) {
		p.launcher = new(*p.launcher)
		p.launcher.Arrived = true
	})
	w.after(time.Duration(w.random.Int64N(int64(5*time.Second))), func() { w.editPod(source, func(p *pod) { p.isDeleting = true }) })
}

func (o objects) describeVM(who block.Owner) owner.VM {
	switch {
	case o.isBeingDeleted(who.VM):
		return gc.VMOf(who, who.VMUID, gc.VMI{})
	case who.VM != o.vm.name():
		return gc.VMOf(who, "", gc.VMI{})
	}
	i := o.vm.instance
	vm := gc.VMOf(who, o.vm.uid, gc.VMI{UID: i.UID, VMUID: i.VMUID, Running: o.vm.isRunning && o.nodes[i.Node] == owner.Present})
	for _, r := range o.pods[o.vm.guestPod].listReports() {
		vm.Reported = append(vm.Reported, r.Addr)
	}
	run := kept.Run{VMIUID: i.UID, GuestLinks: o.vm.listLinks()}
	if vm.Running != "" && !who.HasPod() && !run.HasGivenUp(who) {
		vm.Is = owner.Waiting
	}
	return vm
}

func (f collectorFacts) VM(who block.Owner) owner.VM {
	if o, isCurrent := f.read(); isCurrent {
		return o.describeVM(who)
	}
	return owner.VM{}
}

func (f collectorFacts) Instance(who block.Owner) vmipam.Instance {
	o, _ := f.read()
	if who.VM != o.vm.name() {
		return vmipam.Instance{}
	}
	return o.vm.instance
}

func (collectorFacts) VMFault() error { return nil }

func (l liveFacts) VM(_ context.Context, who block.Owner) (owner.VM, error) {
	o, err := l.readAtOnce()
	if err != nil {
		return owner.VM{}, err
	}
	return o.describeVM(who), nil
}

func (f podCache) Launchers() []kube.PodState {
	return f.SelectPods(func(p kube.PodState) bool { return p.Launcher != nil })
}

func (p *process) ReadVMOf(ctx context.Context, addr netip.Addr, record block.Slot) (owner.Presence, error) {
	o, err := p.readLive(ctx)
	switch {
	case err != nil:
		return owner.Unknown, err
	case o.isBeingDeleted(record.Active.VM):
		return owner.Terminating, nil
	}
	_, vm := gc.PresenceOf(collectorFacts{func() (objects, bool) { return o, true }}, addr, record)
	return vm, nil
}

func (f podCache) Instance(ctx context.Context, _, name string) (vmipam.Instance, error) {
	o, err := f.readLive(ctx)
	if err == nil && o.vm.instance.Name != name {
		return vmipam.Instance{}, kube.ErrNoInstance
	}
	o.vm.instance.GuestLinks = o.listGuestLinks()
	return o.vm.instance, err
}

// arrivals is an agent's watch of the instances that migrate to its node.
type arrivals struct{ podCache }

func (arrivals) Run(context.Context)   {}
func (arrivals) Gone() <-chan struct{} { return nil }

func (a arrivals) Get(string) (vmi vmipam.Instance, is, current bool) {
	o, isCurrent := a.readView()
	m := o.vm.instance.Migration
	return o.vm.instance, m.TargetNode == a.node && !m.Completed, isCurrent
}
