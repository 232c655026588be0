// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/move/onnode"
)

const (
	hostRoot      = "/host-root"
	exitUsage     = 2
	upgradeAction = "upgrade Allod's DaemonSet and Deployment to the version of this command, and wait until all their pods are new"
)

// podError is the failure of a pod on one node, while the API server works.
type podError struct {
	what, action string
	outdated     bool
}

func (e *podError) Error() string { return strings.TrimSuffix(e.what+"; "+e.action, "; ") }

// run carries out a task in a pod on the node. The pod has the host's network, so it needs neither a
// working pod network nor a second node (case X5).
func (c *cluster) run(ctx context.Context, n *node, t onnode.Task) (r onnode.Report, err error) {
	pod, err := c.runPod(ctx, taskPod(n.agent, t))
	if err != nil {
		return r, err
	}
	end := pod.Status.ContainerStatuses[0].State.Terminated
	switch unreadable := json.Unmarshal([]byte(end.Message), &r) != nil; {
	case unreadable && end.ExitCode == exitUsage && strings.Contains(end.Message, "--help"): // a panic has the same code
		return r, &podError{`its node agent is older than this command, and knows neither the move nor "gateway: second"`, upgradeAction, true}
	case unreadable:
		return r, &podError{what: strings.TrimSpace(fmt.Sprintf("its pod %s has ended without a report, with exit code %d %s %s", pod.Name, end.ExitCode, end.Reason, end.Message))}
	case r.Error != "":
		return r, &podError{what: r.Error}
	case imageOf(pod) != imageOf(n.agent):
		return r, &podError{"its node agent runs an older image than the one that has the name " + n.agent.Spec.Containers[0].Image + " today", "restart the agent's pod", true}
	}
	return r, nil
}

// imageOf identifies the program of a pod; "" for no pod.
func imageOf(p *corev1.Pod) string {
	if p == nil {
		return ""
	}
	own := p.Spec.Containers[0]
	i := slices.IndexFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == own.Name })
	if i < 0 {
		return own.Image
	}
	return cmp.Or(p.Status.ContainerStatuses[i].ImageID, own.Image)
}

// podBeside returns a pod that runs the agent's image once, on the agent's node. It has no priority: on a
// full node it must fail, and not displace a pod.
func podBeside(agent *corev1.Pod, name string, args ...string) *corev1.Pod {
	own := agent.Spec.Containers[0]
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName: "allod-" + name + "-", Namespace: agent.Namespace, Labels: map[string]string{nameLabel: "allod", componentLabel: ofMove},
		},
		Spec: corev1.PodSpec{
			NodeName: agent.Spec.NodeName, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			ServiceAccountName: agent.Spec.ServiceAccountName, ImagePullSecrets: agent.Spec.ImagePullSecrets, EnableServiceLinks: new(false),
			RestartPolicy: corev1.RestartPolicyNever, ActiveDeadlineSeconds: new(int64(2 * patience.Seconds())),
			Containers: []corev1.Container{{
				Name: name, Image: own.Image, ImagePullPolicy: own.ImagePullPolicy, Command: own.Command, Args: append([]string{"migrate"}, args...),
				TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
				SecurityContext: &corev1.SecurityContext{
					AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				},
			}},
		},
	}
}

// taskPod returns the pod of a task. It has the settings of the agent, and all files of the host.
func taskPod(agent *corev1.Pod, t onnode.Task) *corev1.Pod {
	own := agent.Spec.Containers[0]
	volumes := []corev1.Volume{{Name: "host-root", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/"}}}}
	mounts := []corev1.VolumeMount{{Name: "host-root", MountPath: hostRoot}}
	t.Mounts = map[string]string{}
	for _, v := range agent.Spec.Volumes {
		for _, m := range own.VolumeMounts {
			switch {
			case m.Name != v.Name:
			case v.HostPath != nil && path.Join(v.HostPath.Path, m.SubPath) != path.Clean(m.MountPath):
				t.Mounts[path.Clean(m.MountPath)] = path.Join(v.HostPath.Path, m.SubPath)
			case v.HostPath == nil: // the token, a kubeconfig, or a file of settings
				if mounts = append(mounts, m); volumes[len(volumes)-1].Name != v.Name {
					volumes = append(volumes, v)
				}
			}
		}
	}
	text, _ := json.Marshal(t) // all fields can be encoded
	flags := own.Args[slices.Index(own.Args, "node")+1:]
	pod := podBeside(agent, string(t.Action), slices.Concat([]string{"on-node", hostRoot, corev1.TerminationMessagePathDefault, string(text)}, flags)...)
	pod.Spec.HostNetwork, pod.Spec.SecurityContext, pod.Spec.Volumes = true, agent.Spec.SecurityContext, volumes
	pod.Spec.AutomountServiceAccountToken = agent.Spec.AutomountServiceAccountToken
	c := &pod.Spec.Containers[0]
	c.Env, c.EnvFrom, c.VolumeMounts = own.Env, own.EnvFrom, mounts
	c.SecurityContext.Capabilities.Add = []corev1.Capability{"DAC_OVERRIDE", "SYS_CHROOT"}
	if t.Action != onnode.Look && t.Action != onnode.Move && t.Action != onnode.Back {
		c.SecurityContext.Capabilities.Add = append(c.SecurityContext.Capabilities.Add, "NET_ADMIN", "NET_RAW") // iptables-legacy has a raw socket
	}
	return pod
}

func ended(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// runPod creates a pod, waits for the end of its container, and deletes the pod.
func (c *cluster) runPod(ctx context.Context, want *corev1.Pod) (pod *corev1.Pod, err error) {
	pods := c.core.Pods(want.Namespace)
	created, err := pods.Create(ctx, want, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("start a pod on node %s, which needs an administrator's account: %w", want.Spec.NodeName, err)
	}
	name := "pod " + created.Namespace + "/" + created.Name
	err = await(ctx, func() (string, error) {
		if pod, err = pods.Get(ctx, created.Name, metav1.GetOptions{}); err != nil || ended(pod) {
			return "", err
		}
		return name + " is still " + string(pod.Status.Phase), nil
	})
	switch {
	case errors.As(err, new(waitError)):
		err = &podError{what: err.Error() + c.lastWarning(ctx, pod), action: "look at the node's kubelet"}
	case apierrors.IsNotFound(err):
		return nil, &podError{what: name + " was deleted while it ran"}
	case err != nil:
		err = fmt.Errorf("wait for %s: %w", name, err)
	case len(pod.Status.ContainerStatuses) == 0 || pod.Status.ContainerStatuses[0].State.Terminated == nil:
		err = &podError{what: fmt.Sprintf("the kubelet did not run %s: %s %s", name, pod.Status.Reason, pod.Status.Message), action: "make room for one more pod on the node"}
	}
	// Also after Ctrl-C. A task that is cut short leaves a state from which the next one goes on.
	if errDelete := c.deletePods(context.WithoutCancel(ctx), *created); err == nil {
		err = errDelete
	}
	return pod, err
}

func (c *cluster) deletePods(ctx context.Context, pods ...corev1.Pod) error {
	for _, p := range pods {
		err := c.core.Pods(p.Namespace).Delete(ctx, p.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &p.UID}})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete pod %s/%s: %w", p.Namespace, p.Name, err)
		}
	}
	return nil
}

// lastWarning returns the kubelet's last complaint about a pod, such as a failed ADD, or "".
func (c *cluster) lastWarning(ctx context.Context, p *corev1.Pod) string {
	events, err := c.core.Events(p.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.uid=" + string(p.UID)})
	if err != nil || len(events.Items) == 0 {
		return ""
	}
	return ": " + events.Items[len(events.Items)-1].Message
}
