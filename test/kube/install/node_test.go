// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/test/kube/apiserver"
)

// node is a host of the cluster. Its root is a directory.
type node struct {
	t    *testing.T
	name string
	root string
	ds   *appsv1.DaemonSet // its pod runs on this node
	// waitsForPool leaves out the setting with which the chart asks for the pod network, as the manifests do.
	waitsForPool bool
}

const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

// newNode makes a Node object and an empty host for it.
func newNode(t *testing.T, name string) *node {
	t.Helper()
	_, err := server.CreateNode(t.Context(), apiserver.NodeWithoutStatus(name))
	must(t, err)
	t.Cleanup(func() { // the test may run again
		must(t, server.Core().CoreV1().Nodes().Delete(context.WithoutCancel(t.Context()), name, metav1.DeleteOptions{}))
	})
	n := &node{t: t, name: name, root: t.TempDir(), ds: daemonSet(t)}
	n.dir("/run/allod")
	return n
}

// path returns a path of the host as the test sees it.
func (n *node) path(name string) string { return filepath.Join(n.root, name) }

func (n *node) dir(name string) {
	n.t.Helper()
	must(n.t, os.MkdirAll(n.path(name), 0o755))
}

func (n *node) write(name, text string) {
	n.t.Helper()
	n.dir(filepath.Dir(name))
	must(n.t, os.WriteFile(n.path(name), []byte(text), 0o755))
}

func (n *node) read(name string) string {
	n.t.Helper()
	text, err := os.ReadFile(n.path(name))
	must(n.t, err)
	return string(text)
}

// host executes a program of the host, as its runtime does.
func (n *node) host(stdin string, env []string, args ...string) (string, string, error) {
	n.t.Helper()
	return container{Root: n.root, Args: args, Env: env}.run(n.t, stdin)
}

// daemonSet reads the DaemonSet of the manifests.
func daemonSet(t *testing.T) *appsv1.DaemonSet {
	t.Helper()
	ds := &appsv1.DaemonSet{}
	read(t, "daemonset.yaml", ds)
	return ds
}

// read reads the first object of a manifest.
func read(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile(manifest(name))
	must(t, err)
	objects, err := apiserver.Decode(text)
	must(t, err)
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(objects[0].Object, into, true))
}

// podSpecs returns the pod specs of the node agent, the collector and the enforcer.
func podSpecs(t *testing.T) []corev1.PodSpec {
	t.Helper()
	gc := &appsv1.Deployment{}
	read(t, "collector.yaml", gc)
	enforcer := &appsv1.DaemonSet{}
	read(t, "enforcer/daemonset.yaml", enforcer)
	return []corev1.PodSpec{daemonSet(t).Spec.Template.Spec, gc.Spec.Template.Spec, enforcer.Spec.Template.Spec}
}

// pod prepares a container of the DaemonSet on this node, as its kubelet does.
func (n *node) pod(c corev1.Container) container {
	n.t.Helper()
	spec := n.ds.Spec.Template.Spec
	root := n.t.TempDir()
	out := container{Root: root, Caps: []string{}, ReadOnly: *c.SecurityContext.ReadOnlyRootFilesystem, Args: append(entrypoint(n.t, root), c.Args...)}
	for _, name := range c.SecurityContext.Capabilities.Add {
		out.Caps = append(out.Caps, string(name))
	}
	if !slices.Equal(c.SecurityContext.Capabilities.Drop, []corev1.Capability{"ALL"}) || *spec.SecurityContext.RunAsUser != 0 {
		n.t.Fatalf("%s: the test does not know how to run it", c.Name)
	}
	out.Env = environment(n.t, n.ds.Namespace, c, map[string]string{"spec.nodeName": n.name, "metadata.uid": "pod-uid"})
	out.Env = append(out.Env, "ALLOD_MTU=1440") // this node has no network card; test/kube/kubelet has real ones
	if !n.waitsForPool {
		out.Env = append(out.Env, "ALLOD_POD_NETWORK=true")
	}
	inside := func(path string) { must(n.t, os.MkdirAll(filepath.Join(root, path), 0o755)) }
	shortFirst := func(a, b corev1.VolumeMount) int { return len(a.MountPath) - len(b.MountPath) } // runtimes mount a directory before the directories in it
	for _, m := range slices.SortedStableFunc(slices.Values(c.VolumeMounts), shortFirst) {
		i := slices.IndexFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		from := n.t.TempDir() // an optional volume that does not exist
		if host := spec.Volumes[i].HostPath; host != nil {
			from = n.path(filepath.Join(host.Path, m.SubPath))
			n.dir(host.Path)
		}
		inside(m.MountPath)
		out.Mounts = append(out.Mounts, mount{from, m.MountPath, m.ReadOnly})
	}

	// Every pod gets this volume.
	token, err := server.NodeToken(n.t.Context(), n.ds.Namespace, spec.ServiceAccountName, n.name)
	must(n.t, err)
	account := n.t.TempDir()
	must(n.t, errors.Join(
		os.WriteFile(filepath.Join(account, "token"), []byte(token), 0o600),
		os.WriteFile(filepath.Join(account, "ca.crt"), server.Config().CAData, 0o600)))
	inside(serviceAccount)
	out.Mounts = append(out.Mounts, mount{account, serviceAccount, true})
	u, err := url.Parse(server.Config().Host)
	must(n.t, err)
	out.Env = append(out.Env, "KUBERNETES_SERVICE_HOST="+u.Hostname(), "KUBERNETES_SERVICE_PORT="+u.Port())
	return out
}

// environment returns the environment of a container in a pod with these fields. If two
// variables have the same name, the first one counts.
func environment(t *testing.T, namespace string, c corev1.Container, fields map[string]string) (env []string) {
	t.Helper()
	for _, e := range c.Env {
		value := e.Value
		if e.ValueFrom != nil {
			value = fields[e.ValueFrom.FieldRef.FieldPath]
		}
		env = append(env, e.Name+"="+value)
	}
	for _, from := range slices.Backward(c.EnvFrom) {
		settings, err := server.Core().CoreV1().ConfigMaps(namespace).Get(t.Context(), from.ConfigMapRef.Name, metav1.GetOptions{})
		if !apierrors.IsNotFound(err) || !*from.ConfigMapRef.Optional {
			must(t, err)
		}
		for name, value := range settings.Data {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// install runs the init container.
func (n *node) install(env ...string) (stdout, stderr string, err error) {
	n.t.Helper()
	c := n.pod(n.ds.Spec.Template.Spec.InitContainers[0])
	c.Env = append(env, c.Env...) // if two have the same name, the first one counts
	return c.run(n.t, "")
}

func (n *node) mustInstall(env ...string) string {
	n.t.Helper()
	stdout, stderr, err := n.install(env...)
	if err != nil {
		n.t.Fatalf("install: %v\n%s%s", err, stdout, stderr)
	}
	return stdout
}

// entrypoint copies the programs of the image to root, and returns the one that it starts.
func entrypoint(t *testing.T, root string) []string {
	t.Helper()
	for _, name := range []string{"allod", "allod-agent", "kube-network-policies", "loopback", "portmap", "ptp"} {
		must(t, os.Link(filepath.Join(binDir, name), filepath.Join(root, name)))
	}
	return []string{"/allod-agent"}
}

func lines(text string) []string { return strings.Split(strings.TrimSpace(text), "\n") }
