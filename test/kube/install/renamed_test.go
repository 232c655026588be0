// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// site is an operator's installation in its own namespace, with its own names. Each step is a
// kustomization on top of the last one.
var site = []string{`
resources: [BELOW, BELOW/network-policy, operator.yaml]
namespace: lab
images: [{ name: allod, newName: registry.example.com/allod, newTag: v1 }]
configMapGenerator:
- { name: allod, literals: [ALLOD_LOG_LEVEL=debug] }
- { name: allod-collector, literals: [ALLOD_API_RATE=49] }
`, `
resources: [BELOW]
namePrefix: a-
nameSuffix: -z
`}

// siteOperator is the account that runs the commands there.
const siteOperator = `
apiVersion: v1
kind: Namespace
metadata: { name: lab }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: operator }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: operator }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: allod-operator }
subjects: [{ kind: ServiceAccount, name: operator }]
`

// kustomize creates a directory with this kustomization. The text has BELOW for the path below.
func kustomize(t *testing.T, text, below string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	base, err := filepath.Rel(dir, below)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(strings.ReplaceAll(text, "BELOW", base)), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "operator.yaml"), []byte(siteOperator), 0o600))
	return dir
}

// applySite applies the installation and returns the workloads of the nodes and of the
// collector.
func applySite(t *testing.T, core *kubernetes.Clientset) (*appsv1.DaemonSet, *appsv1.Deployment) {
	t.Helper()
	dir := manifest("")
	for _, step := range site {
		dir = kustomize(t, step, dir)
	}
	_, err := server.Kubectl(t.Context(), "apply", "-k", dir)
	must(t, err)
	must(t, server.AwaitRoles(t.Context()))
	ds, err := core.AppsV1().DaemonSets("lab").Get(t.Context(), "a-allod-agent-z", metav1.GetOptions{})
	must(t, err)
	gc, err := core.AppsV1().Deployments("lab").Get(t.Context(), "a-allod-gc-z", metav1.GetOptions{})
	must(t, err)
	for _, c := range append(ds.Spec.Template.Spec.Containers, gc.Spec.Template.Spec.Containers...) {
		if c.Image != "registry.example.com/allod:v1" {
			t.Errorf("%s has the image %s", c.Name, c.Image)
		}
	}
	return ds, gc
}

// Installation, direct mode, agent, collector and commands work in any namespace and with any
// names, with the settings and permissions that kustomize makes of the manifests.
func TestOwnNamespaceAndNames(t *testing.T) {
	core := server.Core()
	ds, gc := applySite(t, core)
	checkEnforcerPermissions(t, "a-allod-network-policy-z")
	n := unpacked(t, "node-site")
	n.mustInstall() // of an installation with the default names, which is moved
	n.ds = ds
	if diff := cmp.Diff([]string{"wrote " + token}, lines(n.mustInstall())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	own, err := n.client().AuthenticationV1().SelfSubjectReviews().Create(t.Context(), &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	must(t, err)
	if got := own.Status.UserInfo.Username; got != "system:serviceaccount:lab:a-allod-node-z" {
		t.Errorf("direct mode is %s", got)
	}
	binding, err := core.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().Get(t.Context(), "a-allod-fence-z", metav1.GetOptions{})
	if must(t, err); binding.Spec.PolicyName != binding.Name {
		t.Errorf("the binding names the policy %s, which this installation lacks", binding.Spec.PolicyName)
	}
	direct, err := server.NodeToken(t.Context(), "lab", "a-allod-node-z", n.name)
	must(t, err)
	must(t, server.AwaitFence(t.Context(), direct))
	n.admin("kind: IPPool\nmetadata: {name: site}\nspec: {cidr: 10.90.0.0/24, gateway: 10.90.0.1}\n")
	n.agent(n.awaitReadyFile)
	s := n.workload("site")
	for _, verb := range []string{"ADD", "DEL"} {
		must(t, n.cni(verb, s).Err())
	}

	must(t, os.Remove(n.path(token)))
	log := n.agent(func() {
		fixture.Await(t, "the agent makes a token", func() bool { _, err := os.Stat(n.path(token)); return err == nil }, nil)
	})
	if strings.Contains(log, "permissions are missing") || !strings.Contains(log, "level=DEBUG") {
		t.Errorf("a right or a setting is missing:\n%s", log)
	}

	n.admin("kind: IPPool\nmetadata: {name: full}\nspec: {cidr: 10.91.0.0/30}\n") // an Event reports it
	n.admin("kind: IPReservation\nmetadata: {name: full}\nspec: {reservedCIDRs: [10.91.0.0/30]}\n")
	collects(t, core, gc)
}

// collects runs the collector of a Deployment. The collector works, and the role for operators
// is enough to see that.
func collects(t *testing.T, core *kubernetes.Clientset, gc *appsv1.Deployment) {
	t.Helper()
	program := filepath.Join(binDir, "allod-agent")
	as := func(account string) string {
		t.Helper()
		path := filepath.Join(t.TempDir(), "kubeconfig")
		must(t, server.AccountKubeconfig(t.Context(), path, "lab", account))
		return path
	}
	spec := gc.Spec.Template.Spec
	env := environment(t, gc.Namespace, spec.Containers[0], map[string]string{"metadata.name": "gc-1", "metadata.namespace": gc.Namespace})
	m, err := fixture.StartMode(program, env, spec.Containers[0].Args[0], "--kubeconfig", as(spec.ServiceAccountName), "--http-address=127.0.0.1:0")
	must(t, err)
	defer m.End(syscall.SIGTERM)
	fixture.Await(t, "the collector writes an Event", func() bool {
		all, err := core.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=full"})
		must(t, err)
		return len(all.Items) > 0
	}, m.Log)
	if log := m.Log(); strings.Contains(log, "permissions are missing") || !strings.Contains(log, "api-rate=\"49 (ALLOD_API_RATE)\"") {
		t.Errorf("a right or a setting is missing:\n%s", log)
	}
	out, _ := exec.CommandContext(t.Context(), program, "check", "--kubeconfig", as("a-operator-z")).CombinedOutput() // other tests cause its problems
	if text := string(out); !strings.Contains(text, " notice") || strings.Contains(text, "collector runs") {
		t.Errorf("check says\n%s", text)
	}
}

// The PodMonitor gets the same namespace and labels as the pods, because it finds pods by their
// labels in its own namespace.
func TestMonitoringInOwnNamespace(t *testing.T) {
	text, err := server.Kubectl(t.Context(), "kustomize", kustomize(t, `
resources: [BELOW]
components: [BELOW/monitoring]
namespace: lab
namePrefix: a-
labels: [{ pairs: { app.kubernetes.io/name: mine }, includeSelectors: true }]
`, manifest("")))
	must(t, err)
	objects, err := apiserver.Decode([]byte(text))
	must(t, err)
	kinds := map[string]bool{}
	for _, o := range objects {
		kinds[o.GetKind()] = true
		if in := o.GetNamespace(); in != "" && in != "lab" {
			t.Errorf("%s %s is in %s", o.GetKind(), o.GetName(), in)
		}
		by, is, err := unstructured.NestedStringMap(o.Object, "spec", "selector", "matchLabels")
		if must(t, err); is && by["app.kubernetes.io/name"] != "mine" {
			t.Errorf("%s %s looks for %v", o.GetKind(), o.GetName(), by)
		}
	}
	if !kinds["PodMonitor"] || !kinds["PrometheusRule"] || strings.Count(text, "name: metrics\n") != 2 {
		t.Errorf("%v, and in the pods:\n%s", kinds, text)
	}
}
