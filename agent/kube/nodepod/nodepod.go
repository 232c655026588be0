// SPDX-License-Identifier: Apache-2.0

// Package nodepod runs a command of allod-agent once on a node, in a pod that is modelled on the
// node agent's pod. It must not know what the command does.
package nodepod

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/internal/kubeobjects"
)

// The labels of Allod's pods and workloads, and the components of the manifests.
const (
	NameLabel      = "app.kubernetes.io/name"
	ComponentLabel = "app.kubernetes.io/component"
	OfAgent        = "node"
	OfCollector    = "gc"
	OfEnforcer     = "network-policy"
)

// HostRoot is the path at which a pod mounts the root directory of its host.
const HostRoot = "/host-root"

// Error is the failure of a pod on one node, while the API server works.
type Error struct {
	What, Action string
}

func (e *Error) Error() string { return strings.TrimSuffix(e.What+"; "+e.Action, "; ") }

// Beside returns a pod that runs the agent's image once with args, on the agent's node. component is the value of
// its ComponentLabel, and name that of its container. The pod has no priority: on a full node it must fail, and
// not displace a pod.
func Beside(agent *corev1.Pod, component, name string, args ...string) *corev1.Pod {
	own := agent.Spec.Containers[0]
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName: "allod-" + name + "-", Namespace: agent.Namespace, Labels: map[string]string{NameLabel: "allod", ComponentLabel: component},
		},
		Spec: corev1.PodSpec{
			NodeName: agent.Spec.NodeName, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			ServiceAccountName: agent.Spec.ServiceAccountName, ImagePullSecrets: agent.Spec.ImagePullSecrets, EnableServiceLinks: new(false),
			RestartPolicy: corev1.RestartPolicyNever, ActiveDeadlineSeconds: new(int64(2 * waitTimeout.Seconds())),
			Containers: []corev1.Container{{
				Name: name, Image: own.Image, ImagePullPolicy: own.ImagePullPolicy, Command: own.Command, Args: args,
				TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
				SecurityContext: &corev1.SecurityContext{
					AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				},
			}},
		},
	}
}

// Enter gives a pod from Beside the host's network, and the host's files at HostRoot.
func Enter(pod, agent *corev1.Pod) {
	pod.Spec.HostNetwork, pod.Spec.SecurityContext = true, agent.Spec.SecurityContext
	pod.Spec.Volumes = []corev1.Volume{{Name: "host-root", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/"}}}}
	c := &pod.Spec.Containers[0]
	c.VolumeMounts = []corev1.VolumeMount{{Name: "host-root", MountPath: HostRoot}}
	c.SecurityContext.Capabilities.Add = []corev1.Capability{"DAC_OVERRIDE", "SYS_CHROOT"}
}

// UnknownCommand reports whether a container has ended because its allod-agent does not know the
// command line.
func UnknownCommand(end *corev1.ContainerStateTerminated) bool {
	const exitUsage = 2
	return end.ExitCode == exitUsage && strings.Contains(end.Message, "--help") // a panic has the same code
}

// Run creates a pod, waits for the end of its container, and deletes the pod. Without an error the
// returned pod has the status of one terminated container.
func Run(ctx context.Context, core coreclient.CoreV1Interface, want *corev1.Pod) (pod *corev1.Pod, err error) {
	pods := core.Pods(want.Namespace)
	created, err := pods.Create(ctx, want, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("start a pod on node %s, which needs an administrator's account: %w", want.Spec.NodeName, err)
	}
	name := "pod " + created.Namespace + "/" + created.Name
	err = Await(ctx, func() (string, error) {
		pod, err = pods.Get(ctx, created.Name, metav1.GetOptions{})
		if err != nil || kubeobjects.HasEnded(pod) {
			return "", err
		}
		return name + " is still " + string(pod.Status.Phase), nil
	})
	switch {
	case errors.As(err, new(waitError)):
		err = &Error{What: err.Error() + lastWarning(ctx, core, pod), Action: "look at the node's kubelet"}
	case apierrors.IsNotFound(err):
		return nil, &Error{What: name + " was deleted while it ran"}
	case err != nil:
		err = fmt.Errorf("wait for %s: %w", name, err)
	case len(pod.Status.ContainerStatuses) == 0 || pod.Status.ContainerStatuses[0].State.Terminated == nil:
		err = &Error{What: fmt.Sprintf("the kubelet did not run %s: %s %s", name, pod.Status.Reason, pod.Status.Message), Action: "make room for one more pod on the node"}
	}
	// The pod is deleted even after Ctrl-C. That is safe, because the next run continues an interrupted command.
	errDelete := Delete(context.WithoutCancel(ctx), core, *created)
	if err != nil {
		return pod, err
	}
	return pod, errDelete
}

// Delete deletes pods. A missing pod is no error.
func Delete(ctx context.Context, core coreclient.CoreV1Interface, pods ...corev1.Pod) error {
	for _, p := range pods {
		err := core.Pods(p.Namespace).Delete(ctx, p.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &p.UID}})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete pod %s/%s: %w", p.Namespace, p.Name, err)
		}
	}
	return nil
}

// lastWarning returns the kubelet's last complaint about a pod, such as a failed ADD, or "".
func lastWarning(ctx context.Context, core coreclient.CoreV1Interface, p *corev1.Pod) string {
	events, err := core.Events(p.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.uid=" + string(p.UID)})
	if err != nil || len(events.Items) == 0 {
		return ""
	}
	return ": " + events.Items[len(events.Items)-1].Message
}

// waitTimeout limits each wait for the cluster.
const waitTimeout = 3 * time.Minute

// waitError says what a wait has waited for in vain.
type waitError struct{ missing string }

func (e waitError) Error() string { return fmt.Sprintf("after %v %s", waitTimeout, e.missing) }

// Await polls missing with growing pauses. missing describes what it still waits for, or returns "" when the
// wait is over. Await fails if missing does, or with the last description after waitTimeout.
func Await(ctx context.Context, missing func() (string, error)) error {
	timeout := time.After(waitTimeout)
	for pause := 20 * time.Millisecond; ; pause = min(pause*3/2, time.Second) {
		what, err := missing()
		if what == "" || err != nil {
			return err
		}
		select {
		case <-time.After(pause):
		case <-timeout:
			return waitError{what}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// IsWithoutPodNetwork reports whether an agent's pod is of an installation with podNetwork: false.
func IsWithoutPodNetwork(agent corev1.PodSpec) bool {
	return slices.ContainsFunc(agent.Containers, func(c corev1.Container) bool {
		return slices.Contains(c.Env, corev1.EnvVar{Name: "ALLOD_WITHOUT_POD_NETWORK", Value: "true"})
	})
}
