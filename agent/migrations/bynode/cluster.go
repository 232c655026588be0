// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"cmp"
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/problem"
)

// moveComponent is the component of the pods that a move starts.
const moveComponent = "migrate"

// clusterClient has the calls to the API server.
type clusterClient struct {
	program      problem.Program
	core         coreclient.CoreV1Interface
	apps         appsclient.AppsV1Interface
	accounts     trust.Accounts
	records      migration.Records
	showProgress func(format string, args ...any)
}

// OnCluster returns the Migrator of a source, migration.Flannel or migration.HostLocal. It makes no call.
func OnCluster(source string, cfg *rest.Config, store migrations.Store, o Options) (*Migrator, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.WarningHandlerWithContext = rest.NoWarnings{} // Pod Security warns of each pod with the host's files
	clients, err := apiclient.NewSet(cfg)
	if err != nil {
		return nil, err
	}
	c := &clusterClient{
		program: o.Program,
		core:    clients.Core, apps: clients.Apps, accounts: trust.Accounts{API: clients.Access},
		records: migration.Records{API: clients.Dynamic}, showProgress: o.Count,
	}
	return &Migrator{Options: o, source: source, store: store, cluster: c}, nil
}

// readInto fills in the cluster's part of a survey: the record of the move, the nodes with their agents,
// the pods that earlier commands have left, and Flannel's DaemonSet.
func (c *clusterClient) readInto(ctx context.Context, source string, s *survey) error {
	records, err := c.records.All(ctx)
	if err != nil {
		return err
	}
	s.record = records[source]
	nodes, err := kubewatch.ListAll[corev1.Node](ctx, c.core.Nodes().List, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	pods, err := kubewatch.ListAll[corev1.Pod](ctx, c.core.Pods("").List, metav1.ListOptions{LabelSelector: nodepod.NameLabel + "=allod"})
	if err != nil {
		return fmt.Errorf("list Allod's pods: %w", err)
	}
	sets, err := c.findAgentDaemonSets(ctx)
	if err != nil {
		return err
	}
	namespace := metav1.NamespaceSystem // where no ordinary user can start an agent that has no DaemonSet
	if len(sets) > 0 {
		namespace = sets[0].Namespace
	}
	agents, lookalikes := map[string]*corev1.Pod{}, map[string]string{}
	for i, p := range pods {
		// A probe is not on the host's network, so the namespace has to prove the pods of a migration.
		isOfMove := p.Labels[nodepod.ComponentLabel] == moveComponent && p.Namespace == namespace
		mayBeCopied := p.Namespace == namespace && (len(sets) == 0 || trust.IsControlledBy(&p, sets))
		switch {
		case isOfMove && kubeobjects.HasEnded(&p):
			s.leftoverPods = append(s.leftoverPods, p)
		case p.Status.Phase != corev1.PodRunning: // only running agents count
		case trust.IsOwnPod(&p, nodepod.OfAgent) && mayBeCopied: // its image will run with the host's files
			agents[p.Spec.NodeName] = &pods[i]
		case trust.IsOwnPod(&p, nodepod.OfAgent):
			lookalikes[p.Spec.NodeName] = p.Namespace + "/" + p.Name
		}
	}
	for i := range nodes {
		n := nodeOf(&nodes[i])
		n.agent, n.lookalike = agents[n.name], lookalikes[n.name]
		if source != migration.Flannel {
			n.Flannel.Stage = ""
		}
		s.nodes = append(s.nodes, n)
	}
	if source == migration.Flannel {
		return c.findFlannel(ctx, s)
	}
	return nil
}

// findAgentDaemonSets returns the DaemonSets of the node agent. They are all in one namespace.
func (c *clusterClient) findAgentDaemonSets(ctx context.Context) ([]appsv1.DaemonSet, error) {
	list, err := c.apps.DaemonSets("").List(ctx, metav1.ListOptions{LabelSelector: trust.Selector(nodepod.OfAgent)})
	if err != nil {
		return nil, fmt.Errorf("list Allod's DaemonSets, which needs an administrator's account: %w", err)
	}
	sets, _, err := c.accounts.SplitDaemonSets(ctx, list.Items, trust.WriteBlocks)
	if err != nil {
		return nil, err
	}
	var namespaces []string
	for _, set := range sets {
		namespaces = append(namespaces, set.Namespace)
	}
	return sets, trust.CheckOneNamespace("DaemonSets of Allod's node agent", namespaces)
}

func nodeOf(o *corev1.Node) *inspectedNode {
	n := &inspectedNode{name: o.Name, OwnNode: kube.OwnNodeOf(o), podCIDRs: o.Spec.PodCIDRs, ready: kubeobjects.ReadNodeState(o) == kubeobjects.NodeReady}
	for _, c := range o.Status.Conditions {
		if c.Type == corev1.NodeNetworkUnavailable && c.Status == corev1.ConditionTrue {
			n.unavailableReason = cmp.Or(c.Reason, "no reason")
		}
	}
	return n
}
