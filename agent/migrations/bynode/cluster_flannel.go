// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/flannel"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/tunnel"
)

// daemonSet is Flannel's DaemonSet, with its configuration. The finish saves it in the record, so that it
// can go on after the DaemonSet was deleted.
type daemonSet struct {
	flannel.Config
	Namespace   string `json:"namespace"`
	Name        string `json:"name"`
	Pods        string `json:"pods"` // label selector
	Masquerades bool   `json:"masquerades"`
	isConfined  bool   // it runs only on nodes of the stage Running
}

func (d *daemonSet) String() string { return "DaemonSet " + d.Namespace + "/" + d.Name }

// annotateNodes is the permission with which flanneld publishes its node. It proves that a DaemonSet is the cluster's
// Flannel, whose configuration becomes Allod's pools.
var annotateNodes = trust.Permission{Verb: "patch", Resource: "nodes", Subresource: "status"}

// flanneldIn returns the container that runs flanneld, or nil.
func flanneldIn(d *appsv1.DaemonSet) *corev1.Container {
	for i, c := range d.Spec.Template.Spec.Containers {
		namesFlanneld := slices.ContainsFunc(slices.Concat(c.Command, c.Args), func(word string) bool { return path.Base(word) == "flanneld" })
		if namesFlanneld || hasFlag(&c, "kube-subnet-mgr") {
			return &d.Spec.Template.Spec.Containers[i]
		}
	}
	return nil
}

// hasFlag reports whether a container sets a boolean flag of flanneld, or its variable.
func hasFlag(c *corev1.Container, flag string) bool {
	variable := "FLANNELD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	if slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == variable && e.Value == "true" }) {
		return true
	}
	words := strings.Fields(strings.Join(slices.Concat(c.Command, c.Args), " ")) // an argument may be a shell script
	return slices.ContainsFunc(words, func(word string) bool {
		return strings.TrimSuffix(strings.TrimLeft(word, "-"), "=true") == flag
	})
}

// findFlannel reads Flannel's DaemonSet and configuration into s.flannel. If Flannel is missing or cannot be
// moved, it sets s.obstacles instead.
func (c *clusterClient) findFlannel(ctx context.Context, s *survey) error {
	list, err := c.apps.DaemonSets("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list DaemonSets to find Flannel, which needs an administrator's account: %w", err)
	}
	refuse := func(object, action, format string, args ...any) error {
		s.obstacles = []migrations.Obstacle{{Object: object, What: fmt.Sprintf(format, args...), Action: action}}
		return nil
	}
	candidates := slices.DeleteFunc(list.Items, func(d appsv1.DaemonSet) bool { return flanneldIn(&d) == nil })
	sets, unproven, err := c.accounts.SplitDaemonSets(ctx, candidates, annotateNodes)
	if err != nil {
		return err
	}
	// Old manifests have a DaemonSet for each architecture. The one with the most nodes comes first.
	slices.SortStableFunc(sets, func(a, b appsv1.DaemonSet) int {
		return int(b.Status.DesiredNumberScheduled - a.Status.DesiredNumberScheduled)
	})
	if len(sets) == 0 {
		saved := daemonSet{isConfined: true}
		if json.Unmarshal(s.record.Saved, &saved) == nil && saved.Networks != nil { // deleted during the finish
			s.flannel = &saved
			return nil
		}
		if len(unproven) > 0 {
			return refuse("DaemonSet "+unproven[0].Namespace+"/"+unproven[0].Name,
				"if it is the cluster's Flannel, run it with --kube-subnet-mgr and the ClusterRole of Flannel's manifest; otherwise delete it",
				"it names flanneld, but its service account may not %s", annotateNodes)
		}
		return refuse("Flannel", "if you have deleted Flannel during the migration, apply its manifest again; a Flannel that is built into the nodes' program, as in k3s, cannot be moved", "no DaemonSet runs flanneld")
	}
	set := &sets[0]
	d := &daemonSet{
		Namespace: set.Namespace, Name: set.Name, Pods: metav1.FormatLabelSelector(set.Spec.Selector), Masquerades: hasFlag(flanneldIn(set), "ip-masq"),
		isConfined: set.Spec.Template.Spec.NodeSelector[flannelnode.StageLabel] == string(flannelnode.Running),
	}
	rival := slices.IndexFunc(sets[1:], func(other appsv1.DaemonSet) bool {
		return other.Status.DesiredNumberScheduled > 0 || other.Namespace != set.Namespace || s.hasFinishBegun()
	})
	text, configMap, err := c.readNetConf(ctx, set)
	switch {
	case err != nil:
		return err
	case rival >= 0:
		return refuse(d.String(), "keep one DaemonSet for all nodes", "DaemonSet %s/%s runs flanneld too", sets[1+rival].Namespace, sets[1+rival].Name)
	case !hasFlag(flanneldIn(set), "kube-subnet-mgr"):
		return refuse(d.String(), "move Flannel to --kube-subnet-mgr first", "flanneld keeps the nodes' ranges in etcd, not in the Nodes")
	case len(set.Spec.Template.Spec.Containers) > 1:
		return refuse(d.String(), "run flanneld in a DaemonSet of its own", "its pods run further containers, as Canal's do, and the finish would end them")
	case configMap == "":
		return refuse(d.String(), "restore Flannel's ConfigMap", "none of its volumes is a ConfigMap with the key %s", flannel.ConfigKey)
	}
	if d.Config, err = flannel.ParseConfig([]byte(text)); err != nil {
		return refuse("ConfigMap "+set.Namespace+"/"+configMap, "correct Flannel's configuration, or install Allod on drained nodes", "%s: %v", flannel.ConfigKey, err)
	}
	s.flannel = d
	return nil
}

// readNetConf returns Flannel's configuration and the name of its ConfigMap; "" if no volume has it.
func (c *clusterClient) readNetConf(ctx context.Context, d *appsv1.DaemonSet) (text, from string, err error) {
	for _, v := range d.Spec.Template.Spec.Volumes {
		if v.ConfigMap == nil {
			continue
		}
		m, err := c.core.ConfigMaps(d.Namespace).Get(ctx, v.ConfigMap.Name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return "", "", fmt.Errorf("read Flannel's configuration: %w", err)
		}
		if text, ok := m.Data[flannel.ConfigKey]; ok {
			return text, m.Name, nil
		}
	}
	return "", "", nil
}

// confineDaemonSet restricts Flannel to the nodes at the stage Running. It also sets the update strategy
// OnDelete, so that the changed template restarts no pod.
func (c *clusterClient) confineDaemonSet(ctx context.Context, d *daemonSet) error {
	patch := fmt.Appendf(nil, `{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null},"template":{"spec":{"nodeSelector":{%q:%q}}}}}`, flannelnode.StageLabel, flannelnode.Running)
	_, err := c.apps.DaemonSets(d.Namespace).Patch(ctx, d.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}

// stageOrder has the stages in the only order in which a node passes them.
var stageOrder = []flannelnode.Stage{flannelnode.Running, flannelnode.Stopping, flannelnode.Replaced}

// setStage sets the label of nodes, unless another command has set this or a later stage.
func (c *clusterClient) setStage(ctx context.Context, stage flannelnode.Stage, nodes ...*inspectedNode) error {
	for i, n := range nodes {
		c.showProgress("nodes: %d of %d", i, len(nodes))
		if err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
			o, err := c.core.Nodes().Get(ctx, n.name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			current := flannelnode.Stage(o.Labels[flannelnode.StageLabel])
			if slices.Index(stageOrder, current) >= slices.Index(stageOrder, stage) {
				return nil
			}
			patch := fmt.Appendf(nil, `{"metadata":{"resourceVersion":%q,"labels":{%q:%q}}}`, o.ResourceVersion, flannelnode.StageLabel, stage)
			_, err = c.core.Nodes().Patch(ctx, n.name, types.MergePatchType, patch, metav1.PatchOptions{})
			return err
		}); err != nil {
			return fmt.Errorf("label node %s: %w", n.name, err)
		}
	}
	return nil
}

// checkNoUnlabelledNode returns an error if a node has Flannel's annotations but lacks the label
// flannelnode.StageLabel.
func (c *clusterClient) checkNoUnlabelledNode(ctx context.Context) error {
	nodes, err := kubewatch.ListAll[corev1.Node](ctx, c.core.Nodes().List, metav1.ListOptions{LabelSelector: "!" + flannelnode.StageLabel})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	for _, n := range nodes {
		if flannelnode.NotesOf(n.Labels, n.Annotations).Backend != "" {
			return fmt.Errorf("node %s has Flannel", n.Name)
		}
	}
	return nil
}

// stopFlannel takes the node out of Flannel's DaemonSet, and waits until its pod is gone. The routes of
// flanneld stay.
func (c *clusterClient) stopFlannel(ctx context.Context, d *daemonSet, n *inspectedNode) error {
	if err := c.setStage(ctx, flannelnode.Stopping, n); err != nil {
		return err
	}
	return nodepod.Await(ctx, func() (string, error) {
		pods, err := c.core.Pods(d.Namespace).List(ctx, metav1.ListOptions{LabelSelector: d.Pods, FieldSelector: "spec.nodeName=" + n.name})
		if err != nil || len(pods.Items) == 0 {
			return "", err
		}
		c.showProgress("waiting for the end of pod %s", pods.Items[0].Name)
		return fmt.Sprintf("pod %s/%s still exists; has a GitOps tool removed the nodeSelector of %s?", d.Namespace, pods.Items[0].Name, d), nil
	})
}

// awaitEndpoints waits until each node has published a TunnelEndpoint that is complete. pendingWork says what the
// node's agent has yet to do, or returns "" for a complete endpoint.
func (c *clusterClient) awaitEndpoints(ctx context.Context, nodes []*inspectedNode, pendingWork func(*inspectedNode, tunnel.Endpoint) string) error {
	for i, n := range nodes {
		c.showProgress("waiting for the agent of node %s: %d of %d", n.name, i, len(nodes))
		if err := nodepod.Await(ctx, func() (string, error) {
			var e v1alpha1.TunnelEndpoint
			o, err := c.records.API.Resource(v1alpha1.Resource(v1alpha1.KindTunnelEndpoint)).Get(ctx, n.name, metav1.GetOptions{})
			if err == nil {
				err = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &e)
			}
			what := "has not published the node's TunnelEndpoint"
			switch {
			case err != nil && !apierrors.IsNotFound(err):
				return "", err
			case e.Spec.NodeUID == n.UID: // the endpoint exists, and is not that of an earlier Node
				if what = pendingWork(n, tunnel.EndpointOf(&e)); what == "" {
					return "", nil
				}
			}
			return fmt.Sprintf(`the agent of node %s %s; see its log, and "%s show tunnels"`, n.name, what, c.program), nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// awaitPublished waits until each agent has copied Flannel's annotations to its endpoint. A finished
// node has no route to a node without an endpoint.
func (c *clusterClient) awaitPublished(ctx context.Context, nodes []*inspectedNode) error {
	return c.awaitEndpoints(ctx, nodes, func(n *inspectedNode, e tunnel.Endpoint) string {
		if n.Flannel.Backend == flannel.VXLAN && e.MAC != n.Flannel.MAC {
			return "has not published the MAC address of Flannel's link"
		}
		return ""
	})
}

// awaitRouting waits until the agent of a node has built its network without a fault.
func (c *clusterClient) awaitRouting(ctx context.Context, n *inspectedNode) error {
	return c.awaitEndpoints(ctx, []*inspectedNode{n}, func(n *inspectedNode, e tunnel.Endpoint) string {
		if i := slices.IndexFunc(e.Problems, tunnel.Problem.IsFault); i >= 0 {
			return "reports " + e.Problems[i].String()
		}
		if len(e.Addresses[tunnel.VXLAN].All()) < len(n.Ranges) {
			return "has not taken over Flannel's link"
		}
		return ""
	})
}
