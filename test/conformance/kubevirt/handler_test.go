// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// This file plays virt-handler. The writes and their order follow vm.go, migration-source.go and
// migration-target.go in KubeVirt's pkg/virt-handler. They are limited to the fields that
// virt-controller or Allod reads.

// labelNode names the node's CPU, without which virt-controller creates no migration target.
func labelNode(ctx context.Context, node *lab.Node) {
	GinkgoHelper()
	nodes := kubeVirt.handler.Resource(corev1.SchemeGroupVersion.WithResource("nodes"))
	patchObject(ctx, nodes, node.Name, fields{"metadata": fields{"labels": fields{"host-model-cpu.node.kubevirt.io/EPYC": "true"}}})
}

// handler writes to the VMI with this name.
type handler struct{ vmi string }

func (h handler) patchVMI(ctx context.Context, changes fields) {
	GinkgoHelper()
	patchObject(ctx, kubeVirt.handler.Resource(virt.Instances).Namespace(vmNamespace), h.vmi, changes)
}

func (h handler) patchMigrationState(ctx context.Context, state fields) {
	GinkgoHelper()
	h.patchVMI(ctx, fields{"status": fields{"migrationState": state}})
}

// reportRunning waits until virt-controller hands the VMI over, and reports a running guest.
func (h handler) reportRunning(ctx context.Context) {
	GinkgoHelper()
	vmi := awaitField(ctx, virt.Instances, h.vmi, "status.phase", "Scheduled")
	// Without this entry virt-controller takes the end of the VMI for a failed start, and backs off.
	transitions, _, err := unstructured.NestedSlice(vmi.Object, "status", "phaseTransitionTimestamps")
	Expect(err).NotTo(HaveOccurred())
	transitions = append(transitions, fields{"phase": "Running", "phaseTransitionTimestamp": metav1.Now()})
	h.patchVMI(ctx, fields{"status": fields{"phase": "Running", "phaseTransitionTimestamps": transitions, "selinuxContext": "none"}})
}

// reportShutdown reports that the guest has shut down.
func (h handler) reportShutdown(ctx context.Context) {
	GinkgoHelper()
	h.patchVMI(ctx, fields{"status": fields{"phase": "Succeeded"}})
}

// reportCopying waits until virt-controller hands a migration over. Then the target listens, the
// source starts to copy the memory, and the target sees a paused guest.
func (h handler) reportCopying(ctx context.Context, migration string, target *lab.Node) {
	GinkgoHelper()
	awaitField(ctx, virt.Migrations, migration, "status.phase", "PreparingTarget")
	h.patchMigrationState(ctx, fields{"targetNodeAddress": target.IPs[0], "targetDirectMigrationNodePorts": fields{"40000": 0}})
	h.patchMigrationState(ctx, fields{"startTimestamp": metav1.Now(), "mode": "PreCopy"})
	h.patchMigrationState(ctx, fields{"targetNodeDomainDetected": true})
}

// reportTargetReady reports that the guest runs in the target.
func (h handler) reportTargetReady(ctx context.Context) {
	GinkgoHelper()
	h.patchMigrationState(ctx, fields{"targetNodeDomainReadyTimestamp": metav1.Now()})
}

// reportMigrated moves the VMI to the target node, and ends the migration.
func (h handler) reportMigrated(ctx context.Context, target *lab.Node) {
	GinkgoHelper()
	h.patchVMI(ctx, fields{
		"metadata": fields{"labels": fields{"kubevirt.io/nodeName": target.Name}},
		"status":   fields{"nodeName": target.Name, "migrationState": fields{"endTimestamp": metav1.Now()}},
	})
	h.patchMigrationState(ctx, fields{"completed": true})
	h.removeTargetLabel(ctx)
}

// reportAborted ends a migration whose cancellation came in time. The source writes this, and does
// not set "completed".
func (h handler) reportAborted(ctx context.Context) {
	GinkgoHelper()
	h.patchMigrationState(ctx, fields{
		"failed": true, "failureReason": "Live migration aborted ", "abortStatus": "Succeeded", "endTimestamp": metav1.Now(),
	})
	h.removeTargetLabel(ctx)
}

func (h handler) removeTargetLabel(ctx context.Context) {
	GinkgoHelper()
	h.patchVMI(ctx, fields{"metadata": fields{"labels": fields{"kubevirt.io/migrationTargetNodeName": nil}}})
}
