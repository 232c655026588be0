// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/migrations/onnode"
)

const upgradeAction = "upgrade Allod's DaemonSet and Deployment to the version of this command, and wait until all their pods are new"

// runTask carries out a task in a pod on the node. The pod has the host's network, so it needs neither a
// working pod network nor a second node (case X5).
func (c *clusterClient) runTask(ctx context.Context, n *inspectedNode, t onnode.Task) (r onnode.Report, err error) {
	pod, err := nodepod.Run(ctx, c.core, taskPod(n.agent, t))
	if err != nil {
		return r, err
	}
	end := pod.Status.ContainerStatuses[0].State.Terminated
	switch unreadable := json.Unmarshal([]byte(end.Message), &r) != nil; {
	case unreadable && nodepod.UnknownCommand(end):
		return r, &nodepod.Error{What: "its node agent is older than this command", Action: upgradeAction}
	case unreadable:
		return r, &nodepod.Error{What: strings.TrimSpace(fmt.Sprintf("its pod %s has ended without a report, with exit code %d %s %s", pod.Name, end.ExitCode, end.Reason, end.Message))}
	case r.Error != "":
		return r, &nodepod.Error{What: r.Error}
	case imageOf(pod) != imageOf(n.agent):
		return r, &nodepod.Error{What: "its node agent runs an older image than the one that has the name " + n.agent.Spec.Containers[0].Image + " today", Action: "restart the agent's pod"}
	}
	return r, nil
}

// imageOf identifies the program of a pod.
func imageOf(p *corev1.Pod) string {
	own := p.Spec.Containers[0]
	i := slices.IndexFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == own.Name })
	if i < 0 {
		return own.Image
	}
	return cmp.Or(p.Status.ContainerStatuses[i].ImageID, own.Image)
}

// taskPod returns the pod that runs a task on the agent's node. The pod has the agent's flags and environment, and
// sees all files of the host. So the agent's hostPath volumes are not mounted: Task.Mounts translates their paths
// instead. Its other volumes are copied.
func taskPod(agent *corev1.Pod, t onnode.Task) *corev1.Pod {
	own := agent.Spec.Containers[0]
	var volumes []corev1.Volume
	var mounts []corev1.VolumeMount
	t.Mounts = map[string]string{}
	for _, v := range agent.Spec.Volumes {
		for _, m := range own.VolumeMounts {
			switch {
			case m.Name != v.Name:
			case v.HostPath != nil && path.Join(v.HostPath.Path, m.SubPath) != path.Clean(m.MountPath):
				t.Mounts[path.Clean(m.MountPath)] = path.Join(v.HostPath.Path, m.SubPath)
			case v.HostPath == nil: // the token, a kubeconfig, or a file of settings
				mounts = append(mounts, m)
				isAdded := len(volumes) > 0 && volumes[len(volumes)-1].Name == v.Name // a volume can have several mounts
				if !isAdded {
					volumes = append(volumes, v)
				}
			}
		}
	}
	text, _ := json.Marshal(t) // all fields can be encoded
	flags := own.Args[slices.Index(own.Args, "node")+1:]
	command := []string{"migrate", "on-node", nodepod.HostRoot, corev1.TerminationMessagePathDefault, string(text)}
	pod := nodepod.Beside(agent, moveComponent, string(t.Action), slices.Concat(command, flags)...)
	nodepod.Enter(pod, agent)
	pod.Spec.Volumes = append(pod.Spec.Volumes, volumes...)
	pod.Spec.AutomountServiceAccountToken = agent.Spec.AutomountServiceAccountToken
	c := &pod.Spec.Containers[0]
	c.Env, c.EnvFrom = own.Env, own.EnvFrom
	c.VolumeMounts = append(c.VolumeMounts, mounts...)
	changesKernel := t.Action != onnode.Look && t.Action != onnode.Move && t.Action != onnode.Back
	if changesKernel {
		c.SecurityContext.Capabilities.Add = append(c.SecurityContext.Capabilities.Add, "NET_ADMIN", "NET_RAW") // iptables-legacy has a raw socket
	}
	return pod
}
