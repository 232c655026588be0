// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// This file has what a kubelet publishes, for the tests of the commands that read it.

// StartAgentPod is StartAgent with a new Pod object, as the DaemonSet and a kubelet would publish it. It replaces
// the node's earlier agent pod.
func (n *Node) StartAgentPod(ctx context.Context, flags ...string) error {
	if err := n.DeleteAgentPod(ctx); err != nil {
		return err
	}
	pod, err := n.lab.Core.CoreV1().Pods(metav1.NamespaceSystem).Create(ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName: "allod-agent-",
			Labels:       map[string]string{"app.kubernetes.io/name": "allod", "app.kubernetes.io/component": "node"},
		},
		Spec: corev1.PodSpec{
			NodeName: n.Name, HostNetwork: true, ServiceAccountName: agentAccount,
			Containers: []corev1.Container{{Name: "agent", Image: "allod"}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	n.AgentPod = pod
	if err := n.StartAgent(ctx, append(flags, "--pod-uid", string(pod.UID))...); err != nil {
		return err
	}
	return n.publishAgentState(ctx, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})
}

// CrashAgentPod kills the agent, and leaves its pod in CrashLoopBackOff.
func (n *Node) CrashAgentPod(ctx context.Context) error {
	n.Agent.Kill()
	return n.publishAgentState(ctx, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}})
}

// DeleteAgentPod ends the agent and deletes its pod, if the node has one.
func (n *Node) DeleteAgentPod(ctx context.Context) error {
	pod := n.AgentPod
	if pod == nil {
		return nil
	}
	n.Agent.Kill()
	n.AgentPod = nil
	return errors.Join(
		n.recordEvent(ctx, pod, corev1.EventTypeNormal, "Killing", "Stopping container agent"),
		n.lab.Server.DeletePod(ctx, pod.Namespace, pod.Name),
	)
}

func (n *Node) publishAgentState(ctx context.Context, state corev1.ContainerState) error {
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.Now()}
	if state.Running != nil {
		ready.Status = corev1.ConditionTrue
	}
	pod := n.AgentPod.DeepCopy()
	pod.Status.Phase, pod.Status.Conditions = corev1.PodRunning, []corev1.PodCondition{ready}
	pod.Status.PodIP, pod.Status.PodIPs = n.IPs[0].String(), nil // With hostNetwork a pod has the IPs of its node.
	for _, a := range n.IPs {
		pod.Status.PodIPs = append(pod.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "agent", State: state, Ready: state.Running != nil}}
	pod, err := n.lab.Core.CoreV1().Pods(pod.Namespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	if err == nil {
		n.AgentPod = pod
	}
	return err
}

// SchedulePod creates a Pod object with annotations, and sends one ADD. If that succeeds, the Pod is Running with its
// IPs. Otherwise the Pod stays Pending, and refusal is the text of its FailedCreatePodSandBox Event.
func (n *Node) SchedulePod(ctx context.Context, name string, annotations map[string]string) (p *Pod, refusal string, err error) {
	object, err := n.lab.Server.CreatePod(ctx, apiserver.Pod(n.Name, metav1.ObjectMeta{Name: name, Annotations: annotations}))
	if err != nil {
		return nil, "", err
	}
	if p, err = n.Sandbox(ctx, object); err != nil {
		return nil, "", err
	}
	if failure := p.TryAdd(ctx); failure != nil {
		// This is the wording of the kubelet and containerd. It lacks the prefix that the fixture's runtime adds.
		refusal = fmt.Sprintf("Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox %q: %v", p.sandbox.ContainerID, errors.Unwrap(failure))
		return p, refusal, n.recordEvent(ctx, object, corev1.EventTypeWarning, "FailedCreatePodSandBox", refusal)
	}
	if err := p.Attached(); err != nil {
		return nil, "", err
	}
	return p, "", p.PublishIPs(ctx)
}

// PublishIPs makes the Pod object Running, with the pod's IPs in its status.
func (p *Pod) PublishIPs(ctx context.Context) error {
	return p.Node.lab.publishIPs(ctx, p.sandbox.Namespace, p.Name, p.IPs)
}

func (l *Lab) publishIPs(ctx context.Context, namespace, name string, ips fixture.IPs) error {
	pods := l.Core.CoreV1().Pods(namespace)
	object, err := pods.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	object.ResourceVersion, object.Status.Phase = "", corev1.PodRunning
	object.Status.PodIP, object.Status.PodIPs = "", nil
	for _, a := range ips {
		object.Status.PodIPs = append(object.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	_, err = pods.UpdateStatus(ctx, object, metav1.UpdateOptions{})
	return err
}

func (n *Node) recordEvent(ctx context.Context, pod *corev1.Pod, eventType, reason, message string) error {
	_, err := n.lab.Core.CoreV1().Events(pod.Namespace).Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{GenerateName: pod.Name + "."},
		InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Type:           eventType, Reason: reason, Message: message, Count: 1,
		Source:         corev1.EventSource{Component: "kubelet", Host: n.Name},
		FirstTimestamp: metav1.Now(), LastTimestamp: metav1.Now(),
	}, metav1.CreateOptions{})
	return err
}

// SetReady sets the Node's condition Ready. The node controller sets it to Unknown when a kubelet falls silent.
func (n *Node) SetReady(ctx context.Context, status corev1.ConditionStatus) error {
	patch := fmt.Sprintf(`{"status": {"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`, status, time.Now().Format(time.RFC3339))
	_, err := n.lab.Core.CoreV1().Nodes().PatchStatus(ctx, n.Name, []byte(patch))
	return err
}

// BinDir returns the directory into which Install has put the plugins.
func (n *Node) BinDir() string { return n.binDir }

// OperatorWith returns the commands of allod-agent for a new account that has only this ClusterRole.
func (l *Lab) OperatorWith(ctx context.Context, role string) (fixture.Agent, error) {
	name := "with-" + role
	if err := l.Server.GrantRole(ctx, metav1.NamespaceSystem, name, role); err != nil {
		return fixture.Agent{}, err
	}
	kubeconfig, err := l.kubeconfig(ctx, name)
	if err != nil {
		return fixture.Agent{}, err
	}
	return fixture.Agent{Binary: l.Operator.Binary, Kubeconfig: kubeconfig}, nil
}
