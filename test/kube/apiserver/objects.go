// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Node returns the object of a node whose kubelet answers, for CreateNode.
func Node(name string) *corev1.Node {
	node := NodeWithoutStatus(name)
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	return node
}

// NodeWithoutStatus returns the object of a node that lacks the condition Ready. The collector keeps
// the IPs of such a node, even if their pods do not exist.
func NodeWithoutStatus(name string) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

// CreateNode creates a node and returns the stored object.
func (s *Server) CreateNode(ctx context.Context, node *corev1.Node) (*corev1.Node, error) {
	return s.Core().CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{})
}

// EnsureNamespace creates a namespace, unless it exists. It also creates the account that admission
// gives to every pod there, as a controller would.
func (s *Server) EnsureNamespace(ctx context.Context, meta metav1.ObjectMeta) error {
	_, err := s.Core().CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: meta}, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create namespace %s: %w", meta.Name, err)
	}
	return s.EnsureAccount(ctx, meta.Name, "default")
}

// Pod returns the object of a pod with one container, for CreatePod. The pod is scheduled on the
// node, unless that is "". Its namespace is "default", unless meta names another.
func Pod(node string, meta metav1.ObjectMeta) *corev1.Pod {
	meta.Namespace = cmp.Or(meta.Namespace, metav1.NamespaceDefault)
	return &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "c", Image: "none"}}}}
}

// CreatePod creates a pod and returns the stored object. The pod stays Pending until SetPodStatus.
func (s *Server) CreatePod(ctx context.Context, pod *corev1.Pod) (*corev1.Pod, error) {
	return s.Core().CoreV1().Pods(pod.Namespace).Create(ctx, pod, metav1.CreateOptions{})
}

// SetPodStatus replaces the phase and the IPs of a pod, as its kubelet does.
func (s *Server) SetPodStatus(ctx context.Context, namespace, name string, phase corev1.PodPhase, ips ...netip.Addr) error {
	pods := s.Core().CoreV1().Pods(namespace)
	pod, err := pods.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	pod.Status.Phase, pod.Status.PodIP, pod.Status.PodIPs = phase, "", nil
	for _, ip := range ips {
		pod.Status.PodIP = ips[0].String()
		pod.Status.PodIPs = append(pod.Status.PodIPs, corev1.PodIP{IP: ip.String()})
	}
	_, err = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	return err
}

// DeletePod deletes a pod without a grace period, because no kubelet would complete its deletion.
func (s *Server) DeletePod(ctx context.Context, namespace, name string) error {
	return s.Core().CoreV1().Pods(namespace).Delete(ctx, name, *metav1.NewDeleteOptions(0))
}
