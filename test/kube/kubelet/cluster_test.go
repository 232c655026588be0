// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/kube/apiserver"
)

// settings are an operator's changes to the manifests, with shorter times than the defaults.
const settings = `
apiVersion: v1
kind: ConfigMap
metadata: { name: allod, namespace: kube-system }
data: { ALLOD_FAMILIES: "IPv4,IPv6" }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: { name: default }
spec: { leakGracePeriod: 5s, ipCooldownSeconds: 2 }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: v4 }
spec: { cidr: 10.64.0.0/24, gateway: 10.64.0.1, podNetwork: true }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: v6 }
spec: { cidr: "fd00:64::/112", gateway: "fd00:64::1", podNetwork: true }
`

// cluster is an API server and one of its nodes.
type cluster struct {
	*host

	t      testing.TB
	server *apiserver.Server
	egress *egress
	core   kubernetes.Interface
	store  *kubestore.Store
	ledger *fixture.Ledger
	known  map[string]fixture.Sandbox // the sandboxes in the ledger, by container ID

	nri        bool   // whether the containerd of nodes that join serves NRI
	runtimeBin string // directory of the containerd of nodes that join; "": Debian's containerd 1.6
}

// newCluster starts a cluster and installs Allod with the manifests, as an operator does.
func newCluster(t testing.TB) *cluster {
	t.Helper()
	return newClusterOn(t, "/run/containerd")
}

// newClusterOn is newCluster with the socket of the runtime in another directory.
func newClusterOn(t testing.TB, run string) *cluster {
	t.Helper()
	c := newControlPlane(t)
	must(t, c.server.ApplyFile(t.Context(), resources(t)...))
	must(t, c.server.Apply(t.Context(), []byte(settings)))
	c = c.join(alone(t), run)
	c.install()
	return c
}

// newControlPlane starts a cluster without a node and without Allod. flags are for the API server.
func newControlPlane(t testing.TB, flags ...string) *cluster {
	t.Helper()
	e := newEgress(t)
	c := &cluster{t: t, server: apiserver.New(t, append(e.apiServerFlags(), flags...)...), egress: e, ledger: &fixture.Ledger{}, runtimeBin: containerdBin}
	var err error
	c.core, err = kubernetes.NewForConfig(c.server.Config())
	must(t, err)
	c.store, err = kubestore.New(c.server.Config(), kubestore.Options{})
	must(t, err)
	t.Cleanup(c.store.Close)
	c.controllers(t)
	return c
}

// join starts a node that has the release's image, and returns the cluster with this node.
func (c *cluster) join(net fixture.Station, run string) *cluster {
	c.t.Helper()
	n := *c
	n.host, n.known = newHost(c.t, c.server, c.egress, net, run, c.runtimeBin, c.nri), map[string]fixture.Sandbox{}
	c.t.Cleanup(n.logs)
	return &n
}

// resources returns the files in kustomization.yaml.
func resources(t testing.TB) []string {
	t.Helper()
	manifests := filepath.Join(programs.Root, "manifests")
	text, err := os.ReadFile(filepath.Join(manifests, "kustomization.yaml"))
	must(t, err)
	var k struct {
		Resources []string `json:"resources"`
	}
	must(t, yaml.Unmarshal(text, &k))
	for i, name := range k.Resources {
		k.Resources[i] = filepath.Join(manifests, name)
	}
	return k.Resources
}

// controllers does the work of the controllers of Kubernetes in a new cluster.
func (c *cluster) controllers(t testing.TB) {
	t.Helper()
	for _, ns := range []string{metav1.NamespaceDefault, metav1.NamespaceSystem} {
		must(t, c.server.EnsureAccount(t.Context(), ns, "default"))
		ca := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "kube-root-ca.crt"}, Data: map[string]string{"ca.crt": string(c.server.Config().CAData)}}
		_, err := c.core.CoreV1().ConfigMaps(ns).Create(t.Context(), ca, metav1.CreateOptions{})
		must(t, err)
	}
}

// install makes the pods of the DaemonSet and of the Deployment, and waits until the node can
// run other pods.
func (c *cluster) install() {
	c.t.Helper()
	c.startAgent()
	c.startCollector()
	await(c.t, "the node is ready", func() error {
		n, err := c.core.CoreV1().Nodes().Get(c.t.Context(), c.net.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		for _, s := range n.Status.Conditions {
			if s.Type == corev1.NodeReady && s.Status != corev1.ConditionTrue {
				return errors.New(s.Message)
			}
		}
		return nil
	})
	c.awaitRunning(metav1.NamespaceSystem, c.agentPod(), "allod-gc")
}

// startCollector makes the pod of the Deployment.
func (c *cluster) startCollector() {
	c.t.Helper()
	gc, err := c.core.AppsV1().Deployments(metav1.NamespaceSystem).Get(c.t.Context(), "allod-gc", metav1.GetOptions{})
	must(c.t, err)
	c.create("allod-gc", metav1.NamespaceSystem, gc.Spec.Template)
}

// agentPod returns the name of the DaemonSet's pod on the node.
func (c *cluster) agentPod() string { return "allod-agent-" + c.net.Name }

// startAgent makes the pod of the DaemonSet.
func (c *cluster) startAgent() {
	c.t.Helper()
	ds, err := c.core.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(c.t.Context(), "allod-agent", metav1.GetOptions{})
	must(c.t, err)
	template := ds.Spec.Template
	template.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(ds, appsv1.SchemeGroupVersion.WithKind("DaemonSet"))}
	c.create(c.agentPod(), metav1.NamespaceSystem, template)
}

// create makes a pod of a template on the node.
func (c *cluster) create(name, namespace string, template corev1.PodTemplateSpec) {
	c.t.Helper()
	_, err := c.core.CoreV1().Pods(namespace).Create(c.t.Context(), podOf(template, name, c.net.Name), metav1.CreateOptions{})
	must(c.t, err)
}

// podOf returns the pod of a template on a node. The image of the manifests becomes the release's.
func podOf(template corev1.PodTemplateSpec, name, node string) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: *template.ObjectMeta.DeepCopy(), Spec: *template.Spec.DeepCopy()}
	p.Name, p.Spec.NodeName = name, node
	for _, containers := range [][]corev1.Container{p.Spec.InitContainers, p.Spec.Containers} {
		for i := range containers {
			if containers[i].Image == "allod" {
				containers[i].Image, containers[i].ImagePullPolicy = release.image, corev1.PullNever
			}
		}
	}
	return p
}

// workload returns the spec of a pod that waits for its end.
func workload() corev1.PodSpec {
	no, grace := false, int64(5)
	return corev1.PodSpec{
		AutomountServiceAccountToken: &no, TerminationGracePeriodSeconds: &grace,
		Containers: []corev1.Container{{Name: "c", Image: containerd.PauseImage, ImagePullPolicy: corev1.PullNever}},
	}
}

// run makes pods in the default namespace.
func (c *cluster) run(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.create(name, metav1.NamespaceDefault, corev1.PodTemplateSpec{Spec: workload()})
	}
}

// remove deletes pods as kubectl does, and does not wait for their end.
func (c *cluster) remove(names ...string) {
	c.t.Helper()
	for _, name := range names {
		must(c.t, c.core.CoreV1().Pods(metav1.NamespaceDefault).Delete(c.t.Context(), name, metav1.DeleteOptions{}))
	}
}

func (c *cluster) pod(namespace, name string) (*corev1.Pod, error) {
	return c.core.CoreV1().Pods(namespace).Get(c.t.Context(), name, metav1.GetOptions{})
}

// awaitRunning waits until the pods run and are ready.
func (c *cluster) awaitRunning(namespace string, names ...string) {
	c.t.Helper()
	await(c.t, fmt.Sprintf("%s run", names), func() error {
		for _, name := range names {
			p, err := c.pod(namespace, name)
			if err != nil {
				return err
			}
			if !isReady(p) {
				return fmt.Errorf("%s is %s: %+v %+v", name, p.Status.Phase, p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
			}
		}
		return nil
	})
}

func isReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(s corev1.PodCondition) bool { return s.Type == corev1.PodReady && s.Status == corev1.ConditionTrue })
}

// awaitGone waits until the pods no longer exist on the API server.
func (c *cluster) awaitGone(names ...string) {
	c.t.Helper()
	c.awaitGoneIn(metav1.NamespaceDefault, names...)
}

func (c *cluster) awaitGoneIn(namespace string, names ...string) {
	c.t.Helper()
	await(c.t, fmt.Sprintf("%s are gone", names), func() error {
		for _, name := range names {
			if _, err := c.pod(namespace, name); !apierrors.IsNotFound(err) {
				return fmt.Errorf("%s: %w", name, errors.Join(errors.New("it is there"), err))
			}
		}
		return nil
	})
}

// events returns the warnings among the events, as a user sees them.
func (c *cluster) events() string {
	list, err := c.core.CoreV1().Events("").List(context.Background(), metav1.ListOptions{FieldSelector: "type=Warning"})
	if err != nil {
		return err.Error()
	}
	var text strings.Builder
	for _, e := range list.Items {
		fmt.Fprintf(&text, "%d× %s %s: %s\n", e.Count, e.InvolvedObject.Name, e.Reason, e.Message)
	}
	return text.String()
}

// logs saves the logs of Allod's containers with the test's artifacts, and prints them if the
// test has failed.
func (c *cluster) logs() {
	_ = os.WriteFile(filepath.Join(c.t.ArtifactDir(), "events.txt"), []byte(c.events()), 0o600)
	files, _ := filepath.Glob(c.path("/var/log/pods/kube-system_allod-*/*/*.log"))
	for _, file := range files {
		text, _ := os.ReadFile(file)
		name := strings.ReplaceAll(strings.TrimPrefix(file, c.path("/var/log/pods")+"/"), "/", "_")
		_ = os.WriteFile(filepath.Join(c.t.ArtifactDir(), name), text, 0o600)
		if c.t.Failed() {
			c.t.Logf("%s:\n%s", name, text)
		}
	}
}
