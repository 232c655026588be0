// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/plaintext"
)

const (
	// uninstallComponent is the component of the pods that clean the nodes.
	uninstallComponent = "uninstall"
	// nodesAtOnce is the number of nodes that are cleaned at the same time.
	nodesAtOnce = 50
)

// installation is the part of a cluster that a run works on.
type installation struct {
	agents []appsv1.DaemonSet // the first is the model for the pods that clean the nodes
	nodes  []string           // to clean
}

func (r *uninstaller) findInstallation(ctx context.Context) (installation, error) {
	sets, err := r.findDaemonSets(ctx, nodepod.OfAgent, trust.WriteBlocks)
	if err != nil {
		return installation{}, err
	}
	nodes, err := kubewatch.ListAll[corev1.Node](ctx, r.core.Nodes().List, metav1.ListOptions{})
	if err != nil {
		return installation{}, fmt.Errorf("list nodes: %w", err)
	}
	return r.chooseNodes(sets, nodes)
}

// chooseNodes returns the installation with the nodes to clean: all Linux nodes that are not skipped. That
// includes nodes that the DaemonSet does not select, because they may have had Allod earlier. If there is a node
// to clean, it fails unless there is exactly one DaemonSet and the kubelets of these nodes report.
func (o Options) chooseNodes(agents []appsv1.DaemonSet, nodes []corev1.Node) (installation, error) {
	in := installation{agents: agents}
	for _, name := range o.SkipNodes {
		if !slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.Name == name }) {
			return in, fmt.Errorf("--skip-node: the cluster has no node %q", name)
		}
	}
	var silent []string
	for _, n := range nodes {
		system, known := n.Labels[corev1.LabelOSStable]
		isOtherSystem := known && system != "linux"
		if o.isSkipped(n.Name) || isOtherSystem {
			continue
		}
		in.nodes = append(in.nodes, n.Name)
		// The node need not be Ready: without a network configuration it still runs pods on the host's network.
		if !kubeobjects.ReadNodeState(&n).IsReporting() {
			silent = append(silent, n.Name)
		}
	}
	switch {
	case len(in.nodes) == 0:
	case len(agents) == 0:
		return in, errors.New(`the cluster has no DaemonSet of Allod, whose image would clean the nodes; if an earlier run has completed, nothing is left to do; otherwise install Allod again, or run "allod-agent uninstall" on each node and add --skip-all-nodes`)
	case len(agents) > 1:
		var names []string
		for _, set := range agents {
			names = append(names, set.Namespace+"/"+set.Name)
		}
		return in, fmt.Errorf(`the cluster has %d DaemonSets of Allod (%s), whose directories on the nodes may differ; run "allod-agent uninstall" on each node after this command with --skip-all-nodes`, len(agents), plaintext.FirstFew(names))
	case len(silent) > 0:
		return in, fmt.Errorf("nodes whose kubelet does not answer cannot be cleaned: %s; start them, delete their Nodes, or name them with --skip-node", plaintext.FirstFew(silent))
	}
	return in, nil
}

func (o Options) isSkipped(node string) bool {
	return o.SkipAllNodes || slices.Contains(o.SkipNodes, node)
}

// cleanNodes tries every node, also after a node has failed.
func (r *uninstaller) cleanNodes(ctx context.Context, in installation) error {
	if err := r.deleteCleaners(ctx); err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(nodesAtOnce)
	var mu sync.Mutex
	errs := make([]error, len(in.nodes))
	for i, node := range in.nodes {
		g.Go(func() error {
			var report string
			report, errs[i] = r.cleanNode(ctx, in, node, r.DryRun)
			mu.Lock()
			defer mu.Unlock()
			for line := range strings.Lines(report) {
				r.Say("node %s: %s", node, strings.TrimSpace(line))
			}
			return context.Cause(ctx)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return errors.Join(errs...)
}

// deleteCleaners deletes the pods of a run that was killed, and waits for their end.
func (r *uninstaller) deleteCleaners(ctx context.Context) error {
	if r.DryRun {
		return nil
	}
	pods, err := r.listOwnPods(ctx, uninstallComponent)
	if err != nil {
		return err
	}
	if err := nodepod.Delete(ctx, r.core, pods...); err != nil {
		return err
	}
	return r.waitForPodsToEnd(ctx, uninstallComponent, r.isSkipped)
}

// cleanNode runs "allod-agent uninstall" on a node, and returns its output.
func (r *uninstaller) cleanNode(ctx context.Context, in installation, node string, dryRun bool) (string, error) {
	pod, err := nodepod.Run(ctx, r.core, cleanerPod(in.agents[0], node, dryRun))
	if err != nil {
		return "", fmt.Errorf("node %s: %w", node, err)
	}
	switch end := pod.Status.ContainerStatuses[0].State.Terminated; {
	case nodepod.UnknownCommand(end):
		return "", fmt.Errorf("node %s: the DaemonSet's image %s is older than this command; upgrade Allod first", node, pod.Spec.Containers[0].Image)
	case end.ExitCode != 0:
		return "", fmt.Errorf("node %s: its pod has ended with exit code %d (%s): %s", node, end.ExitCode, end.Reason, strings.TrimSpace(end.Message))
	default:
		return end.Message, nil
	}
}

// cleanerPod returns the pod that cleans a node. It has the environment of the DaemonSet's containers,
// which names the directories of the installation.
func cleanerPod(set appsv1.DaemonSet, node string, dryRun bool) *corev1.Pod {
	agent := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace}, Spec: set.Spec.Template.Spec}
	agent.Spec.NodeName = node
	pod := nodepod.Beside(agent, uninstallComponent, uninstallComponent, "uninstall", "on-node", nodepod.HostRoot, corev1.TerminationMessagePathDefault, fmt.Sprint("--dry-run=", dryRun))
	nodepod.Enter(pod, agent)
	pod.Spec.AutomountServiceAccountToken = new(false)
	c := &pod.Spec.Containers[0]
	c.SecurityContext.Capabilities.Add = append(c.SecurityContext.Capabilities.Add, "NET_ADMIN")
	for _, from := range append(slices.Clone(agent.Spec.InitContainers), agent.Spec.Containers[0]) {
		c.Env = append(c.Env, from.Env...)
		c.EnvFrom = append(c.EnvFrom, from.EnvFrom...)
	}
	return pod
}
