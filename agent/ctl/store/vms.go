// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
)

// VM is a VirtualMachine and its instance. The fields of one that does not exist are zero.
type VM struct {
	UID      string
	Template struct {
		Metadata metav1.ObjectMeta
		Spec     guest.Spec
	}
	InstanceUID    string
	InstanceSpec   guest.Spec
	InstanceStatus struct {
		Phase      string
		Interfaces []struct{ Name, MAC string }
	}
	// IsDeleting says that the VirtualMachine is being deleted, or the instance if it has no VirtualMachine.
	IsDeleting bool
}

// ListVMs returns the VMs of a namespace, or of all for "".
func (c *Cluster) ListVMs(ctx context.Context, namespace string) (map[types.NamespacedName]VM, error) {
	vms := map[types.NamespacedName]VM{}
	list := func(resource schema.GroupVersionResource, add func(*VM, *unstructured.Unstructured)) error {
		err := kubewatch.ForEach(ctx, c.API.Dynamic.Resource(resource).Namespace(namespace).List, metav1.ListOptions{}, func(o *unstructured.Unstructured) {
			name := types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetName()}
			vm := vms[name]
			add(&vm, o)
			vms[name] = vm
		})
		return kubewatch.AdvisedIn(resource.Group, err, "the verb list on "+resource.Resource)
	}
	err := list(ownerlookup.VMResource, func(vm *VM, o *unstructured.Unstructured) {
		vm.UID, vm.IsDeleting = string(o.GetUID()), o.GetDeletionTimestamp() != nil
		decodeField(o, &vm.Template, "spec", "template")
	})
	if err != nil {
		return nil, err
	}
	err = list(ownerlookup.VMIResource, func(vm *VM, o *unstructured.Unstructured) {
		vm.InstanceUID = string(o.GetUID())
		if vm.UID == "" {
			vm.IsDeleting = o.GetDeletionTimestamp() != nil
		}
		decodeField(o, &vm.InstanceSpec, "spec")
		decodeField(o, &vm.InstanceStatus, "status")
	})
	if err != nil {
		return nil, err
	}
	return vms, nil
}

// decodeField ignores errors, because KubeVirt validates the types, and the object has just been decoded.
func decodeField[T any](o *unstructured.Unstructured, into *T, path ...string) {
	fields, _, _ := unstructured.NestedFieldNoCopy(o.Object, path...)
	text, _ := json.Marshal(fields)
	_ = json.Unmarshal(text, into)
}
