// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// launcher is a pod that virt-controller has created. Its methods play the kubelet.
type launcher struct{ *lab.Pod }

// scheduleLauncher waits for a new launcher of the VM, binds it to a node and sends its CNI ADD.
// The pod stays Pending until startContainers.
func scheduleLauncher(ctx context.Context, vmName string, node *lab.Node) *launcher {
	GinkgoHelper()
	l := bindLauncher(ctx, vmName, node)
	Expect(l.Add(ctx)).To(Succeed())
	Expect(l.IPs).To(HaveLen(len(cluster.Families)))
	return l
}

// bindLauncher is scheduleLauncher without the ADD.
func bindLauncher(ctx context.Context, vmName string, node *lab.Node) *launcher {
	GinkgoHelper()
	pods := cluster.Core.CoreV1().Pods(vmNamespace)
	unscheduled := metav1.ListOptions{LabelSelector: "vmi.kubevirt.io/id=" + vmName, FieldSelector: "spec.nodeName="}
	var pod corev1.Pod
	Eventually(ctx, func(g Gomega) {
		list, err := pods.List(ctx, unscheduled)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(list.Items).To(HaveLen(1), "new launchers of %s", vmName)
		pod = list.Items[0]
	}).Should(Succeed())

	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: pod.Name}, Target: corev1.ObjectReference{Kind: "Node", Name: node.Name}}
	Expect(pods.Bind(ctx, binding, metav1.CreateOptions{})).To(Succeed())
	return &launcher{suite.Must(node.Sandbox(ctx, &pod))}
}

// startContainers reports the pod as running, with its IP addresses.
func (l *launcher) startContainers(ctx context.Context) {
	GinkgoHelper()
	var podIPs []corev1.PodIP
	for _, ip := range l.IPs {
		podIPs = append(podIPs, corev1.PodIP{IP: ip.String()})
	}
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}}
	l.reportStatus(ctx, corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: podIPs[0].IP, PodIPs: podIPs,
		Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: "compute", Ready: true, State: running}},
	})
}

// exit ends the launcher as when virt-launcher exits by itself. The kubelet sends the CNI DEL, but
// the Pod object stays and still shows its IP addresses.
func (l *launcher) exit(ctx context.Context) {
	GinkgoHelper()
	Expect(l.Del(ctx)).To(Succeed())
	terminated := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.Now()}}
	l.reportStatus(ctx, corev1.PodStatus{
		Phase:             corev1.PodSucceeded,
		Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: "compute", State: terminated}},
	})
}

// awaitDeletionRequest waits until virt-controller has deleted the pod, which then is Terminating.
func (l *launcher) awaitDeletionRequest(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, func() (*corev1.Pod, error) {
		return cluster.Core.CoreV1().Pods(vmNamespace).Get(ctx, l.Name, metav1.GetOptions{})
	}).Should(HaveField("DeletionTimestamp", Not(BeNil())))
}

// remove ends a Terminating launcher, and deletes its Pod object. virt-controller may be faster,
// because it deletes a finished pod once more.
func (l *launcher) remove(ctx context.Context) {
	GinkgoHelper()
	l.exit(ctx)
	err := cluster.Server.DeletePod(ctx, vmNamespace, l.Name)
	Expect(err).To(Or(Succeed(), Satisfy(apierrors.IsNotFound)))
}

func (l *launcher) reportStatus(ctx context.Context, status corev1.PodStatus) {
	GinkgoHelper()
	patchObject(ctx, userClient(virt.Pods), l.Name, fields{"status": status}, "status")
}
