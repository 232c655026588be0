// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/migrations/onnode"
)

const (
	probedPods  = 3 // of a node; one answer is enough, because a pod may end, or drop packets
	probedNodes = 5 // that are searched for a running pod
	nobodyUID   = 65534
)

// planProbe plans a new pod on the node, which must reach older pods on this node and on another (case X7).
func (p *planner) planProbe(n *inspectedNode) {
	if p.cluster == nil || p.NoProbe {
		return
	}
	p.addStep("node "+n.name+": start a pod, and let it reach older pods", func(ctx context.Context) error {
		lists, err := p.cluster.probeTargetsOn(ctx, n)
		if err != nil {
			return err
		}
		// Add the pods of the first following node that has any.
		at := slices.Index(p.nodes, n)
		for i := 1; i < min(len(p.nodes), 1+probedNodes); i++ {
			remote, err := p.cluster.probeTargetsOn(ctx, p.nodes[(at+i)%len(p.nodes)])
			if err != nil {
				return err
			}
			if remote != nil {
				lists = append(lists, remote...)
				break
			}
		}
		return p.cluster.runProbe(ctx, n, lists)
	})
}

// probeTargetsOn returns the addresses of a node's oldest running pods, as one comma-separated list for each
// family. The pods of the move itself do not count.
func (c *clusterClient) probeTargetsOn(ctx context.Context, n *inspectedNode) (lists []string, err error) {
	if !n.ready {
		return nil, nil
	}
	pods, err := c.core.Pods("").List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running,spec.nodeName=" + n.name})
	if err != nil {
		return nil, fmt.Errorf("list the pods of node %s: %w", n.name, err)
	}
	slices.SortStableFunc(pods.Items, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	for _, wantIPv4 := range []bool{true, false} {
		var addrs []string
		for i := range pods.Items {
			isOfMove := pods.Items[i].Labels[nodepod.ComponentLabel] == moveComponent
			for _, a := range onnode.RunningAddrs(&pods.Items[i]) {
				isOfFamily := a.Is4() == wantIPv4
				if isOfFamily && !isOfMove && len(addrs) < probedPods {
					addrs = append(addrs, a.String())
				}
			}
		}
		if addrs != nil {
			lists = append(lists, strings.Join(addrs, ","))
		}
	}
	return lists, nil
}

func (c *clusterClient) runProbe(ctx context.Context, n *inspectedNode, lists []string) error {
	want := nodepod.Beside(n.agent, moveComponent, "probe", append([]string{"migrate", "probe"}, lists...)...)
	want.Spec.AutomountServiceAccountToken = new(false)
	want.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(nobodyUID)), SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}}
	pod, err := nodepod.Run(ctx, c.core, want)
	if err != nil {
		return err
	}
	if end := pod.Status.ContainerStatuses[0].State.Terminated; end.ExitCode != 0 {
		return fmt.Errorf("%s; look at the node's routes and firewall, or add --no-probe if NetworkPolicies drop such packets", strings.TrimSpace(end.Message))
	}
	return nil
}
