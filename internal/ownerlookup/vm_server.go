// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam/block"
)

// The resources of KubeVirt. Cache and Live need the verbs get, list and watch on them, but only in
// a cluster in which a VM has an address.
var (
	VMResource  = schema.GroupVersionResource{Group: "kubevirt.io", Version: "v1", Resource: "virtualmachines"}
	VMIResource = VMResource.GroupVersion().WithResource("virtualmachineinstances")
)

// vmName is the name of a VirtualMachine and of its instance.
type vmName struct{ namespace, name string }

func vmNameOf(o block.Owner) vmName { return vmName{o.Namespace, o.VM} }

func (n vmName) isValid() bool { return n.namespace != "" && n.name != "" }

// instance is a trimmed VirtualMachineInstance.
type instance struct {
	gc.VMI
	node string
	run  kept.Run // only a live read knows whether its launcher lacks a network
}

// describeVM returns the state of the VM that o names.
func (i instance) describeVM(o block.Owner, vmUID string) owner.VM {
	vm := gc.VMOf(o, vmUID, i.VMI)
	if i.run.HasGivenUp(o) {
		return vm
	}
	return owner.KeepingIdle(vm)
}

// trimVM returns the UID of a VirtualMachine.
func trimVM(o metav1.Object) (vmName, string, bool) {
	return vmName{o.GetNamespace(), o.GetName()}, string(o.GetUID()), true
}

func trimInstance(o metav1.Object) (vmName, instance, bool) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return vmName{}, instance{}, false
	}
	phase, _, _ := unstructured.NestedString(u.Object, "status", "phase")
	node, _, _ := unstructured.NestedString(u.Object, "status", "nodeName")
	var spec guest.Spec
	text, _ := json.Marshal(u.Object["spec"]) // it was JSON
	_ = json.Unmarshal(text, &spec)           // the schema of the CRD has checked the types
	run := kept.Run{VMIUID: string(u.GetUID()), GuestLinks: spec.ListLinks(guest.Interface.MayHaveAddress)}
	i := instance{gc.VMI{UID: string(u.GetUID()), Running: phase == "Running" && node != "" && u.GetDeletionTimestamp() == nil}, node, run}
	if by := metav1.GetControllerOf(u); by != nil && by.Kind == "VirtualMachine" {
		i.VMUID = string(by.UID)
	}
	return vmName{u.GetNamespace(), u.GetName()}, i, true
}

func (s *server) vmListWatch() *cache.ListWatch {
	all := s.meta.Resource(VMResource)
	return &cache.ListWatch{
		ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) },
		WatchFuncWithContext: all.Watch,
	}
}

func (s *server) instanceListWatch() *cache.ListWatch {
	all := s.custom.Resource(VMIResource)
	return &cache.ListWatch{
		ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) },
		WatchFuncWithContext: all.Watch,
	}
}

// vmObjects has the VirtualMachine and the instance of one name. Each is zero if it does not exist.
type vmObjects struct {
	vmUID    string
	vmi      instance
	reported []netip.Addr // by the running launcher
	// nodeRefusal says why it is unknown whether the guest runs: its launcher seems to, but the account may not read the node.
	nodeRefusal error
	// isDeleting says that the VirtualMachine is being deleted, or the instance if it has no VirtualMachine.
	isDeleting bool
}

// readVM reads a VirtualMachine and then its instance. In this order no instance is missed,
// because a VirtualMachine that is gone starts none. A missing object is no error. The instance counts as
// running only if its launcher pod runs, on a Ready node.
func (s *server) readVM(ctx context.Context, n vmName) (vmObjects, error) {
	var found vmObjects
	vm, err := s.meta.Resource(VMResource).Namespace(n.namespace).Get(ctx, n.name, metav1.GetOptions{})
	if err == nil {
		found.vmUID, found.isDeleting = string(vm.UID), vm.DeletionTimestamp != nil
	} else if err := ignoreNotFound(err, VMResource.GroupResource(), n.name); err != nil {
		if s.isNamespaceGone(ctx, n.namespace) {
			return found, nil
		}
		return found, err
	}
	vmi, err := s.custom.Resource(VMIResource).Namespace(n.namespace).Get(ctx, n.name, metav1.GetOptions{})
	if err != nil {
		return found, ignoreNotFound(err, VMIResource.GroupResource(), n.name)
	}
	_, found.vmi, _ = trimInstance(vmi)
	if found.vmUID == "" {
		found.isDeleting = vmi.GetDeletionTimestamp() != nil
	}
	if !found.vmi.Running {
		return found, nil
	}
	// The phase of the instance is no proof: while KubeVirt is down, it stays Running after the guest has shut down.
	found.vmi.Running = false
	node, nodeErr := s.readNode(ctx, found.vmi.node)
	if !apierrors.IsForbidden(nodeErr) && (node == nil || nodePresence(node) != owner.Present) {
		return found, nodeErr
	}
	launchers, err := s.listRunningLaunchers(ctx, n.namespace, found.vmi)
	if len(launchers) == 0 {
		return found, err
	}
	found.vmi.Running, found.nodeRefusal = nodeErr == nil, nodeErr
	for _, p := range launchers {
		found.reported = append(found.reported, p.addrs()...)
		found.vmi.run.LacksNetwork = found.vmi.run.LacksNetwork || p.lacksNetwork
	}
	return found, nil
}

// listRunningLaunchers returns the launcher pods of an instance that run on the instance's node.
func (s *server) listRunningLaunchers(ctx context.Context, namespace string, i instance) (launchers []pod, _ error) {
	var list corev1.PodList
	if err := s.core.Get().Namespace(namespace).Resource(pods).Param("labelSelector", guest.InstanceLabel+"="+i.UID).Do(ctx).Into(&list); err != nil {
		return nil, fmt.Errorf("list the launcher pods in %s: %w", namespace, kubewatch.Advised(err, "the verb list on "+pods))
	}
	for _, p := range list.Items {
		if p.Spec.NodeName == i.node && p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil {
			launchers = append(launchers, podOf(&p))
		}
	}
	return launchers, nil
}
