// SPDX-License-Identifier: Apache-2.0

package virt

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

const (
	kindVM       = "VirtualMachine"
	kindInstance = "VirtualMachineInstance"
	labelNode    = "kubevirt.io/nodeName"
)

// VM is a VirtualMachine, or a bare VMI: a VMI without a VirtualMachine.
type VM struct {
	Namespace, Name string
	UID             types.UID         // "" for a bare VMI
	InstanceUID     types.UID         // of the latest VMI
	Annotations     map[string]string // of launchers that are created from now on, also of targets
	Pod             *corev1.Pod       // the launcher of the latest start or completed migration

	k         *KubeVirt
	launchers []*corev1.Pod // of the present VMI
}

// CreateVM creates a stopped VM, and its namespace if needed.
func (k *KubeVirt) CreateVM(ctx context.Context, namespace, name string) (*VM, error) {
	v, err := k.Bare(ctx, namespace, name)
	if err != nil {
		return nil, err
	}
	return v, v.create(ctx)
}

// Bare returns a VM whose Start creates a bare VMI. Bare creates only the namespace.
func (k *KubeVirt) Bare(ctx context.Context, namespace, name string) (*VM, error) {
	return &VM{Namespace: namespace, Name: name, k: k}, k.server.EnsureNamespace(ctx, metav1.ObjectMeta{Name: namespace})
}

func (v *VM) client(r schema.GroupVersionResource) dynamic.ResourceInterface {
	return v.k.Dynamic.Resource(r).Namespace(v.Namespace)
}

func (v *VM) create(ctx context.Context) (err error) {
	v.UID, err = create(ctx, v.client(VMs), kindVM, fields{"metadata": fields{"name": v.Name}, "spec": fields{"runStrategy": "Manual"}})
	return err
}

func (v *VM) controller(kind string, uid types.UID) []metav1.OwnerReference {
	if uid == "" {
		return nil
	}
	return []metav1.OwnerReference{*metav1.NewControllerRef(&metav1.ObjectMeta{Name: v.Name, UID: uid}, version.WithKind(kind))}
}

// Start creates a running VMI on the node, and returns its launcher. The pod is Pending.
func (v *VM) Start(ctx context.Context, node string) (_ *corev1.Pod, err error) {
	v.InstanceUID, err = create(ctx, v.client(Instances), kindInstance, fields{
		"metadata": fields{"name": v.Name, "labels": fields{labelNode: node}, "ownerReferences": v.controller(kindVM, v.UID)},
		"spec":     fields{},
		"status":   fields{"phase": "Running", "nodeName": node},
	})
	if err != nil {
		return nil, err
	}
	v.Pod, err = v.launch(ctx, v.launcher(node))
	return v.Pod, err
}

func (v *VM) launcher(node string) *corev1.Pod {
	annotations := map[string]string{"kubevirt.io/domain": v.Name}
	maps.Copy(annotations, v.Annotations)
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName:    "virt-launcher-" + v.Name + "-",
			Labels:          map[string]string{"kubevirt.io": "virt-launcher", "kubevirt.io/created-by": string(v.InstanceUID), labelNode: node},
			Annotations:     annotations,
			OwnerReferences: v.controller(kindInstance, v.InstanceUID),
		},
		Spec: corev1.PodSpec{NodeName: node, RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{Name: "compute", Image: "none"}}},
	}
}

func (v *VM) launch(ctx context.Context, pod *corev1.Pod) (*corev1.Pod, error) {
	pod, err := v.k.Core.CoreV1().Pods(v.Namespace).Create(ctx, pod, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("create launcher of %s: %w", v.Name, err)
	}
	v.launchers = append(v.launchers, pod)
	return pod, v.PatchInstance(ctx, fields{"status": fields{"activePods": fields{string(pod.UID): pod.Spec.NodeName}}})
}

// PatchInstance changes the VMI with a JSON merge patch.
func (v *VM) PatchInstance(ctx context.Context, changes map[string]any) error {
	return patch(ctx, v.client(Instances), v.Name, changes)
}

// Stop deletes all launchers of the VMI, and then the VMI. A stopped VM stays unchanged.
func (v *VM) Stop(ctx context.Context) error {
	for _, pod := range v.launchers {
		if err := v.k.DeletePod(ctx, pod); err != nil {
			return err
		}
	}
	return v.DeleteInstance(ctx)
}

// DeleteInstance deletes the VMI and leaves its launchers, as a forced deletion does.
func (v *VM) DeleteInstance(ctx context.Context) error {
	v.launchers = nil
	return v.k.delete(ctx, Instances, v.Namespace, v.Name)
}

// Delete stops the VM and deletes it.
func (v *VM) Delete(ctx context.Context) error {
	if err := v.Stop(ctx); err != nil {
		return err
	}
	return v.k.delete(ctx, VMs, v.Namespace, v.Name)
}

// Orphan deletes a running VM and leaves its VMI, as `kubectl delete --cascade=orphan` does.
func (v *VM) Orphan(ctx context.Context) error {
	if err := v.PatchInstance(ctx, fields{"metadata": fields{"ownerReferences": nil}}); err != nil {
		return err
	}
	v.UID = ""
	return v.k.delete(ctx, VMs, v.Namespace, v.Name)
}

// Adopt creates a VirtualMachine, which becomes the owner of the running bare VMI.
func (v *VM) Adopt(ctx context.Context) error {
	if err := v.create(ctx); err != nil {
		return err
	}
	return v.PatchInstance(ctx, fields{"metadata": fields{"ownerReferences": v.controller(kindVM, v.UID)}})
}
