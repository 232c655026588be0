// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/block"
)

var (
	_ gc.VMLookup     = (*Cache)(nil)
	_ gc.VMLookup     = (*Partial)(nil)
	_ gc.LiveVMLookup = (*Live)(nil)
)

// kubeVirt caches the VirtualMachines and their instances. It watches them only while passes ask
// about VMs, so a cluster without addresses of VMs gets no call to kubevirt.io.
type kubeVirt struct {
	vms       *kubewatch.Objects[vmName, string] // the UIDs
	instances *kubewatch.Objects[vmName, instance]
	changed   loop.Signal // see Cache.VMsChanged
	*demand
}

func newKubeVirt(vms, instances *cache.ListWatch, log *slog.Logger) *kubeVirt {
	const otherwise = "until they are, all VMs keep their addresses"
	k := &kubeVirt{demand: newDemand(), changed: loop.NewSignal()}
	k.vms = kubewatch.New(kubewatch.Source[vmName, string]{
		Resource: VMResource.Resource, Group: VMResource.Group, Server: vms, Trim: trimVM, Latest: true, Otherwise: otherwise, Log: log,
	})
	k.instances = kubewatch.New(kubewatch.Source[vmName, instance]{
		Resource: VMIResource.Resource, Group: VMIResource.Group, Server: instances, Trim: k.noteAdoption, Latest: true, Otherwise: otherwise, Log: log,
	})
	return k
}

// noteAdoption trims an instance, and signals if another VirtualMachine has adopted it.
func (k *kubeVirt) noteAdoption(o metav1.Object) (vmName, instance, bool) {
	name, now, ok := trimInstance(o)
	before, _, _ := k.instances.Get(name)
	hasNewVM := now.VMUID != "" && now.VMUID != before.VMUID
	if before.UID == now.UID && hasNewVM {
		k.changed.Notify()
	}
	return name, now, ok
}

// run watches VirtualMachines and instances on demand, until ctx ends. It signals changed once both are known.
func (k *kubeVirt) run(ctx context.Context) {
	k.demand.run(ctx, k.vms.Run, k.instances.Run, func(ctx context.Context) {
		if k.vms.Wait(ctx) == nil && k.instances.Wait(ctx) == nil {
			k.changed.Notify()
		}
	})
}

// VM implements gc.VMLookup. The first question makes Run watch KubeVirt's kinds. While a kind is
// missing, forbidden or not read yet, a VM is gone only with its namespace, and none is running.
func (c *Cache) VM(o block.Owner) owner.VM {
	name := vmNameOf(o)
	if !name.isValid() {
		return owner.VM{}
	}
	c.virt.noteQuestion()
	vmUID, _, vmsCurrent := c.virt.vms.Get(name)
	vmi, _, vmisCurrent := c.virt.instances.Get(name)
	// The phase of an instance may be outdated while its node is not Ready.
	vmi.Running = vmi.Running && c.Node(vmi.node) == owner.Present
	vm := vmi.describeVM(o, vmUID)
	switch {
	case vmsCurrent && vmisCurrent:
		return vm
	case c.VMFault() != nil && c.isNamespaceGone(o.Namespace):
		return instance{}.describeVM(o, "")
	case vm.Is == owner.Present: // a stale cache may keep an address, but must not say that the guest runs
		return owner.VM{Is: owner.Present}
	}
	return owner.VM{}
}

// ListVMs adds the present VMs to the Cache of [List]. After an error no VM counts as gone.
func (c *Cache) ListVMs(ctx context.Context) error {
	if err := c.virt.vms.Fill(ctx, func(int) {}); err != nil {
		return err
	}
	return c.virt.instances.Fill(ctx, func(int) {})
}

// VMFault returns why VMs are not watched although passes ask about them, or nil.
func (c *Cache) VMFault() error {
	if !c.virt.watching.Load() {
		return nil
	}
	return errors.Join(c.virt.vms.Fault(), c.virt.instances.Fault())
}

// VMsChanged receives a value when the next pass should come early: the VMs have become known, or a
// VirtualMachine has adopted an instance. The channel has room for one value.
func (c *Cache) VMsChanged() <-chan struct{} { return c.virt.changed }

// VM implements gc.LiveVMLookup.
func (l *Live) VM(ctx context.Context, o block.Owner) (owner.VM, error) {
	if !vmNameOf(o).isValid() {
		return owner.VM{}, errors.New("no VM is recorded")
	}
	m, err := l.cache.server.readVM(ctx, vmNameOf(o))
	if err = cmp.Or(err, m.nodeRefusal); err != nil {
		return owner.VM{}, err
	}
	vm := m.vmi.describeVM(o, m.vmUID)
	vm.Reported = m.reported
	return vm, nil
}

// vmsNamedBy returns the names of the VMs that own the addresses of the holders.
func vmsNamedBy(holders []owner.Holder) map[vmName]bool {
	names := map[vmName]bool{}
	for _, h := range holders {
		if name := vmNameOf(h.Owner); h.Type == block.VM && h.VMUID != "" && name.isValid() {
			names[name] = true
		}
	}
	return names
}

// VM implements gc.VMLookup.
func (s *Partial) VM(o block.Owner) owner.VM {
	m, read := s.vms[vmNameOf(o)]
	mayHaveGivenUp := m.nodeRefusal != nil && !o.HasPod() // a guest that runs without an address may lose it
	if !read || mayHaveGivenUp {
		return owner.VM{}
	}
	return m.vmi.describeVM(o, m.vmUID)
}

// IsVMDeleting reports whether the VM that o names is being deleted.
func (s *Partial) IsVMDeleting(o block.Owner) bool { return s.vms[vmNameOf(o)].isDeleting }

// VMFault returns why a VM could not be read, or nil.
func (s *Partial) VMFault() error { return s.vmFault }
