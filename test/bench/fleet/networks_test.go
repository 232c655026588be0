// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/containernetworking/cni/libcni"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// network is a pod network with VXLAN, installed from its own manifests.
type network interface {
	name() string
	// install applies the manifests, and returns their DaemonSet.
	install(*cluster) *appsv1.DaemonSet
	// prepare gives a new machine the files that the daemon's pod would mount.
	prepare(*node) error
	kubeconfigOf(*node) string
	// initialize does the work of the pod's init containers. It returns the daemon, and the file with which the
	// daemon says that the node can take pods.
	initialize(*node, *corev1.Pod) (daemon *exec.Cmd, readyFile string, err error)
	readCNI(*node) (list *libcni.NetworkConfigList, pluginDirs []string, err error)
	tunnelLink() string
	// ownedKinds returns the kinds of which Kubernetes deletes an object with each Node.
	ownedKinds() []schema.GroupVersionResource
}

// noNetwork has a DaemonSet whose pods do nothing.
type noNetwork struct{ network }

func (noNetwork) name() string                              { return "no network" }
func (noNetwork) prepare(*node) error                       { return nil }
func (noNetwork) kubeconfigOf(n *node) string               { return n.path("kubeconfig") }
func (noNetwork) ownedKinds() []schema.GroupVersionResource { return nil }

func (noNetwork) install(*cluster) *appsv1.DaemonSet {
	set := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "nothing"}}
	set.Spec.Template.Spec = corev1.PodSpec{ServiceAccountName: "default", HostNetwork: true, Containers: []corev1.Container{{Name: "nothing", Image: "nothing"}}}
	return set
}

type flannel struct {
	bin      string
	settings map[string]string // of its ConfigMap
}

func (*flannel) name() string                              { return "Flannel" }
func (*flannel) tunnelLink() string                        { return "flannel.1" }
func (*flannel) ownedKinds() []schema.GroupVersionResource { return nil }
func (f *flannel) kubeconfigOf(n *node) string             { return f.on(n).Kubeconfig() }

func (f *flannel) on(n *node) fixture.Flannel {
	return fixture.Flannel{Bin: f.bin, Node: n.Name, Dir: n.dir}
}

func (f *flannel) install(c *cluster) *appsv1.DaemonSet {
	const namespace = "kube-flannel"
	c.must(c.server.ApplyFile(c.Context(), filepath.Join(f.bin, "kube-flannel.yml")))
	config, err := c.core.CoreV1().ConfigMaps(namespace).Get(c.Context(), "kube-flannel-cfg", metav1.GetOptions{})
	c.must(err)
	f.settings = config.Data
	set, err := c.core.AppsV1().DaemonSets(namespace).Get(c.Context(), "kube-flannel-ds", metav1.GetOptions{})
	c.must(err)
	return set
}

func (f *flannel) prepare(n *node) error {
	return f.on(n).Prepare([]byte(f.settings["net-conf.json"]), "nft")
}

// initialize turns off flanneld's check of its iptables rules. The check makes no call to the API server, but starts
// so many processes every five seconds that 100 nodes would fill a core.
func (f *flannel) initialize(n *node, pod *corev1.Pod) (*exec.Cmd, string, error) {
	return f.on(n).Command(append(pod.Spec.Containers[0].Args, "--iptables-resync=86400")), f.on(n).SubnetFile(), nil
}

func (f *flannel) readCNI(n *node) (*libcni.NetworkConfigList, []string, error) {
	text, err := f.on(n).Conflist(f.settings["cni-conf.json"])
	if err != nil {
		return nil, nil, err
	}
	list, err := fixture.Network(text)
	return list, []string{f.bin}, err
}

type allod struct {
	label, bin string
	copies     string // directory with the plugins, on the file system of the nodes' plugin directories
}

func (a *allod) name() string              { return a.label }
func (*allod) tunnelLink() string          { return "allod-vxlan" }
func (*allod) kubeconfigOf(n *node) string { return n.path("kubeconfig") }
func (a *allod) agent() string             { return filepath.Join(a.bin, "allod-agent") }

func (*allod) ownedKinds() []schema.GroupVersionResource {
	return []schema.GroupVersionResource{v1alpha1.Resource(v1alpha1.KindTunnelEndpoint), v1alpha1.Resource(v1alpha1.KindNodeReport)}
}

// install also starts the collector, and returns when the pool is active.
func (a *allod) install(c *cluster) *appsv1.DaemonSet {
	ctx := c.Context()
	for _, name := range []string{"crds", "rbac", "daemonset.yaml", "collector.yaml", "default-pool.yaml"} {
		c.must(c.server.ApplyFile(ctx, filepath.Join(programs.Root, "manifests", name)))
	}
	token, err := c.server.Token(ctx, metav1.NamespaceSystem, "allod-gc")
	c.must(err)
	kubeconfig := filepath.Join(c.TempDir(), "kubeconfig")
	c.must(c.line.Kubeconfig(kubeconfig, token))
	collector, err := fixture.StartMode(a.agent(), []string{}, "gc", "--kubeconfig", kubeconfig, "--http-address=127.0.0.1:0")
	c.must(err)
	c.Cleanup(func() { collector.End(syscall.SIGKILL) })
	_, err = c.server.Kubectl(ctx, "wait", "--for=condition=Allocatable", "--timeout=2m", "ippool/default-v4")
	c.must(err)

	a.copies = c.TempDir()
	for _, program := range installedPrograms {
		text, err := os.ReadFile(filepath.Join(a.bin, program))
		c.must(err)
		c.must(os.WriteFile(filepath.Join(a.copies, program), text, 0o755))
	}
	set, err := c.core.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, "allod-agent", metav1.GetOptions{})
	c.must(err)
	return set
}

var installedPrograms = []string{"allod", "allod-agent", "ptp", "portmap", "loopback"}

func (a *allod) pluginDirOf(n *node) string { return filepath.Join(a.copies, n.Name) }

// prepare links the plugins into the node's directory, because a copy for each node would take gigabytes. The
// installation then compares them instead of copying them.
func (a *allod) prepare(n *node) error {
	errs := []error{os.Mkdir(a.pluginDirOf(n), 0o700)}
	for _, program := range installedPrograms {
		errs = append(errs, os.Link(filepath.Join(a.copies, program), filepath.Join(a.pluginDirOf(n), program)))
	}
	return errors.Join(errs...)
}

func (a *allod) initialize(n *node, pod *corev1.Pod) (*exec.Cmd, string, error) {
	readyFile := n.path("ready")
	common := []string{
		"--node-name", n.Name, "--kubeconfig", a.kubeconfigOf(n), "--ready-file", readyFile, "--cni-bin-dir", a.pluginDirOf(n), "--cni-conf-dir", n.path("net.d"),
	}
	install := exec.Command(a.agent(), append([]string{"install", "--node-addresses", n.IPs[0].String()}, common...)...)
	agent := exec.Command(a.agent(), append([]string{
		"node", "--pod-uid", string(pod.UID), "--direct-kubeconfig", n.path("net.d/allod.d/kubeconfig"), "--cri-socket", "off",
	}, common...)...)
	// The plugin accepts only the paths that the installation knows.
	paths := []string{"ALLOD_SOCKET=" + n.path("agent.sock"), "ALLOD_LOCK_FILE=" + n.path("host.lock"), "ALLOD_STATE_DIR=" + n.path("state")}
	install.Env, agent.Env = paths, paths
	return agent, readyFile, n.Do(func() error {
		if out, err := install.CombinedOutput(); err != nil {
			return fmt.Errorf("install on %s: %w: %s", n.Name, err, out)
		}
		n.c.endedCPU.Add(int64(install.ProcessState.UserTime() + install.ProcessState.SystemTime()))
		return nil
	})
}

func (a *allod) readCNI(n *node) (*libcni.NetworkConfigList, []string, error) {
	places := fixture.Object{"socket": n.path("agent.sock"), "lockFile": n.path("host.lock"), "stateDir": n.path("state")}
	list, err := fixture.ReadNetwork(n.path("net.d/10-allod.conflist"), places)
	return list, []string{a.pluginDirOf(n)}, err
}
