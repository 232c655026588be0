// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// multusPath returns the path of a program or manifest of Multus.
func multusPath(name string) string {
	GinkgoHelper()
	Expect(fixture.NeedFiles(os.Getenv("MULTUS_BIN"), "make multus", name)).To(Succeed())
	return filepath.Join(os.Getenv("MULTUS_BIN"), name)
}

func (m *member) multusPod() string { return "multus-" + m.net.Name }

// startMultus makes the node's pod of Multus's DaemonSet, and waits for the configuration that the pod
// writes. Only the image and the directory of network namespaces differ from Multus's manifest.
func (m *member) startMultus(ctx SpecContext) {
	GinkgoHelper()
	template := suite.Must(m.core.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, "kube-multus-ds", metav1.GetOptions{})).Spec.Template
	for _, c := range []*corev1.Container{&template.Spec.InitContainers[0], &template.Spec.Containers[0]} {
		c.Image, c.ImagePullPolicy = kubeadm.MultusImage, corev1.PullNever
		for i, mount := range c.VolumeMounts {
			if mount.Name == "host-run-netns" {
				c.VolumeMounts[i].MountPath = containerd.NetnsDir
			}
		}
	}
	for _, v := range template.Spec.Volumes {
		if v.Name == "host-run-netns" {
			v.HostPath.Path = containerd.NetnsDir
		}
	}
	Expect(os.MkdirAll(m.path(containerd.NetnsDir), 0o755)).To(Succeed())
	m.create(m.multusPod(), metav1.NamespaceSystem, template)
	m.awaitRunning(metav1.NamespaceSystem, m.multusPod())
	m.awaitRuntimeNetwork(ctx, "multus-cni-network")
}

// stopMultus deletes the node's pod of Multus, and the configuration that thin Multus leaves.
func (m *member) stopMultus(ctx SpecContext) {
	GinkgoHelper()
	Expect(m.core.CoreV1().Pods(metav1.NamespaceSystem).Delete(ctx, m.multusPod(), metav1.DeleteOptions{})).To(Succeed())
	m.awaitGoneIn(metav1.NamespaceSystem, m.multusPod())
	Expect(m.shell("rm -f " + confDir + "/00-multus.conf*")).Error().To(Succeed())
	Eventually(m.runtime.DescribeNetworks, patience).WithContext(ctx).ShouldNot(ContainSubstring("multus-cni-network"))
}

// crashMultus leaves the node as a crash of thick Multus does: the daemon is down, and the runtime still calls its plugin.
// A real kill would not last, because the kubelet restarts the container.
func (m *member) crashMultus(ctx SpecContext) {
	GinkgoHelper()
	path := m.path(confDir, "00-multus.conf")
	config := suite.Must(os.ReadFile(path))
	m.stopMultus(ctx)
	Expect(os.WriteFile(path, config, 0o600)).To(Succeed())
	m.awaitRuntimeNetwork(ctx, "multus-cni-network")
}

// listSandboxesOf returns the sandboxes of the pods with this name, also those that have stopped.
func (h *host) listSandboxesOf(ctx context.Context, pod string) ([]*runtimeapi.PodSandbox, error) {
	filter := &runtimeapi.PodSandboxFilter{LabelSelector: map[string]string{"io.kubernetes.pod.name": pod}}
	list, err := h.runtime.CRI.ListPodSandbox(ctx, &runtimeapi.ListPodSandboxRequest{Filter: filter})
	return list.GetItems(), err
}

// awaitRuntimeNetwork waits until containerd has loaded the network configuration with this name.
func (h *host) awaitRuntimeNetwork(ctx SpecContext, name string) {
	GinkgoHelper()
	Eventually(h.runtime.DescribeNetworks, patience).WithContext(ctx).Should(ContainSubstring(name))
}

// applyExample applies the first YAML example of a section of the manual, and returns its pods.
// The caller starts them, because the cluster has neither a scheduler nor the example's image.
func (c *cluster) applyExample(ctx SpecContext, page, heading string) (pods []metav1.ObjectMeta) {
	GinkgoHelper()
	for _, o := range suite.Must(apiserver.Decode([]byte(manualExample(page, heading)))) {
		if o.GetKind() != "Pod" {
			Expect(c.server.Apply(ctx, suite.Must(o.MarshalJSON()))).To(Succeed())
			continue
		}
		var pod corev1.Pod
		Expect(runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(o.Object, &pod, true)).To(Succeed())
		pods = append(pods, pod.ObjectMeta)
	}
	return pods
}

// manualExample returns the first YAML example of a section of the manual.
func manualExample(page, heading string) string {
	GinkgoHelper()
	example := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(manualSection(page, heading))
	Expect(example).To(HaveLen(2), "YAML in the section %q of %s", heading, page)
	return example[1]
}

// createStickySet creates a StatefulSet with sticky addresses, and returns its pod for the caller to start.
func (c *cluster) createStickySet(ctx SpecContext, name string) metav1.ObjectMeta {
	GinkgoHelper()
	labels := map[string]string{"app": name}
	set := suite.Must(c.core.AppsV1().StatefulSets(metav1.NamespaceDefault).Create(ctx, &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: appsv1.StatefulSetSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: workload()},
		},
	}, metav1.CreateOptions{}))
	return metav1.ObjectMeta{
		Name:            name + "-0",
		Annotations:     map[string]string{"ipam.allod.io/sticky": "Retain"},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))},
	}
}

// attachedPod is a running pod with the IPv4 address of each of its interfaces.
type attachedPod struct {
	*fixture.Netns
	addrs map[string]netip.Addr
}

// startPod runs a pod on the node, and reads its addresses from the kernel.
func (m *member) startPod(meta metav1.ObjectMeta) attachedPod {
	GinkgoHelper()
	namespace := cmp.Or(meta.Namespace, metav1.NamespaceDefault)
	m.create(meta.Name, namespace, corev1.PodTemplateSpec{ObjectMeta: meta, Spec: workload()})
	return m.awaitAttached(meta)
}

// awaitAttached waits until a pod of the node runs, and reads its addresses from the kernel.
func (m *member) awaitAttached(meta metav1.ObjectMeta) attachedPod {
	GinkgoHelper()
	m.awaitRunning(cmp.Or(meta.Namespace, metav1.NamespaceDefault), meta.Name)
	sandboxes := slices.Collect(maps.Values(suite.Must(m.sandboxes())))
	i := slices.IndexFunc(sandboxes, func(s fixture.Sandbox) bool { return s.Pod == meta.Name })
	Expect(i).NotTo(Equal(-1), "a sandbox of %s", meta.Name)
	pod := attachedPod{Netns: &fixture.Netns{Name: meta.Name, Path: sandboxes[i].Netns}, addrs: map[string]netip.Addr{}}
	for _, ifName := range podInterfaces {
		if addrs, err := pod.Addrs(ifName); err == nil {
			Expect(addrs).To(HaveLen(1), "addresses of %s in %s", ifName, meta.Name)
			pod.addrs[ifName] = addrs[0].Addr()
		}
	}
	return pod
}
