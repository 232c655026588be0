// SPDX-License-Identifier: Apache-2.0

package virt

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
)

const labelTargetNode = "kubevirt.io/migrationTargetNodeName"

// Migration is a live migration. KubeVirt's order is Migrate, the target's ADD, HandOff, Ready,
// Complete, the source's DEL. No step changes the phase of a pod.
type Migration struct {
	Name           string
	UID            types.UID
	Source, Target *corev1.Pod

	vm        *VM
	handedOff bool
}

// Migrate creates a migration object and the target pod. The VMI still shows the previous migration.
func (v *VM) Migrate(ctx context.Context, node string) (m *Migration, err error) {
	m = &Migration{Name: "migration-" + rand.String(8), Source: v.Pod, vm: v}
	m.UID, err = create(ctx, v.client(Migrations), "VirtualMachineInstanceMigration", fields{"metadata": fields{"name": m.Name}, "spec": fields{"vmiName": v.Name}})
	if err != nil {
		return nil, err
	}
	target := v.launcher(node)
	target.Labels[labelNode] = m.Source.Spec.NodeName // KubeVirt copies the labels of the VMI
	target.Labels["kubevirt.io/migrationJobUID"] = string(m.UID)
	target.Annotations["kubevirt.io/migrationJobName"] = m.Name
	if m.Target, err = v.launch(ctx, target); err != nil {
		return nil, err
	}
	return m, m.setPhase(ctx, "Scheduling")
}

func (m *Migration) setPhase(ctx context.Context, phase string) error {
	return patch(ctx, m.vm.client(Migrations), m.Name, fields{"status": fields{"phase": phase, "migrationState": fields{"sourcePod": m.Source.Name}}}, "status")
}

// HandOff makes the VMI show this migration, and labels the VMI with the target node.
func (m *Migration) HandOff(ctx context.Context) error {
	err := m.vm.PatchInstance(ctx, fields{
		"metadata": fields{"labels": fields{labelTargetNode: m.Target.Spec.NodeName}},
		"status": fields{"migrationState": fields{
			"migrationUid": m.UID, "startTimestamp": metav1.Now(),
			"sourceNode": m.Source.Spec.NodeName, "sourcePod": m.Source.Name,
			"targetNode": m.Target.Spec.NodeName, "targetPod": m.Target.Name,
			"targetNodeDomainReadyTimestamp": nil, "endTimestamp": nil, "completed": nil, "failed": nil, "failureReason": nil,
		}},
	})
	if err != nil {
		return err
	}
	m.handedOff = true
	return m.setPhase(ctx, "Running")
}

// Ready sets the ready timestamp in the VMI, with one write: the guest now runs in the target.
func (m *Migration) Ready(ctx context.Context) error {
	return m.vm.PatchInstance(ctx, fields{"status": fields{"migrationState": fields{"targetNodeDomainReadyTimestamp": metav1.Now()}}})
}

// Complete moves the VMI to the target node and ends the migration. The target becomes VM.Pod.
func (m *Migration) Complete(ctx context.Context) error {
	node := m.Target.Spec.NodeName
	m.vm.Pod = m.Target
	return m.end(ctx, "Succeeded", fields{
		"metadata": fields{"labels": fields{labelNode: node}},
		"status":   fields{"nodeName": node, "migrationState": fields{"endTimestamp": metav1.Now(), "completed": true}},
	})
}

// Fail ends the migration with a failure that the source reports: it keeps or resumes the guest. Before
// HandOff, the VMI stays unchanged.
func (m *Migration) Fail(ctx context.Context) error {
	if !m.handedOff {
		return m.setPhase(ctx, "Failed")
	}
	return m.end(ctx, "Failed", fields{"status": fields{"migrationState": fields{
		"endTimestamp": metav1.Now(), "failed": true, "failureReason": "Live migration failed: client socket is closed",
	}}})
}

func (m *Migration) end(ctx context.Context, phase string, result fields) error {
	for _, changes := range []fields{result, {"metadata": fields{"labels": fields{labelTargetNode: nil}}}} {
		if err := m.vm.PatchInstance(ctx, changes); err != nil {
			return err
		}
	}
	return m.setPhase(ctx, phase)
}

// Delete deletes the migration object. The VMI and both pods stay unchanged.
func (m *Migration) Delete(ctx context.Context) error {
	return m.vm.k.delete(ctx, Migrations, m.vm.Namespace, m.Name)
}
