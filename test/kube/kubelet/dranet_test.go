// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"go4.org/netipx"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	dranetImage = "allod.test/dranet:1"
	// dranetDevice is the link that the manual's example selects.
	dranetDevice = "eth1"
)

// dranetFlags are added to those of DRANET's manifest.
var dranetFlags = []string{
	"--profile-provider=webhook", "--webhook-url=unix:///var/run/dranet/webhook.sock",
	// Without this hint DRANET contacts the metadata addresses of clouds. The node has no uplink either.
	"--cloud-provider-hint=NONE",
	// The default filter hides veth links, and would publish the PCI devices of the machine.
	fmt.Sprintf(`--filter="dra.net/ifName" in attributes && attributes["dra.net/ifName"].StringValue == %q`, dranetDevice),
}

// installDRANET applies DRANET's own manifest, with an image of the built program.
func (m *member) installDRANET(ctx context.Context) {
	GinkgoHelper()
	dir := os.Getenv("DRANET_BIN")
	Expect(fixture.NeedFiles(dir, "make dranet", "dranet", "install.yaml")).To(Succeed())
	files := map[string][]byte{"dranet": suite.Must(os.ReadFile(filepath.Join(dir, "dranet"))), "tmp/.keep": nil}
	Expect(m.runtime.LoadImage(ctx, dranetImage, files)).To(Succeed())
	Expect(os.MkdirAll(m.path(containerd.NetnsDir), 0o755)).To(Succeed())

	for _, o := range suite.Must(apiserver.Decode(suite.Must(os.ReadFile(filepath.Join(dir, "install.yaml"))))) {
		if o.GetKind() != "DaemonSet" {
			Expect(m.server.Apply(ctx, suite.Must(o.MarshalJSON()))).To(Succeed())
			continue
		}
		var set appsv1.DaemonSet
		Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &set)).To(Succeed())
		adaptDRANET(&set.Spec.Template.Spec)
		suite.Must(m.core.AppsV1().DaemonSets(set.Namespace).Create(ctx, &set, metav1.CreateOptions{}))
	}
}

// adaptDRANET fits DRANET's pod to a node of these tests.
func adaptDRANET(pod *corev1.PodSpec) {
	c := &pod.Containers[0]
	c.Image, c.ImagePullPolicy, c.Args = dranetImage, corev1.PullNever, append(c.Args, dranetFlags...)
	// The node shares /dev and /sys with the machine, so DRANET gets no directory of them.
	isShared := func(name string) bool { return name == "infiniband" || name == "bpf-programs" }
	c.VolumeMounts = slices.DeleteFunc(c.VolumeMounts, func(v corev1.VolumeMount) bool { return isShared(v.Name) })
	pod.Volumes = slices.DeleteFunc(pod.Volumes, func(v corev1.Volume) bool { return isShared(v.Name) })
	c.VolumeMounts[slices.IndexFunc(c.VolumeMounts, func(v corev1.VolumeMount) bool { return v.Name == "netns" })].MountPath = containerd.NetnsDir
	pod.Volumes[slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == "netns" })].HostPath.Path = containerd.NetnsDir
}

// applyDRAExample applies the objects of the manual, and returns its pod with an image that the node has.
func (c *cluster) applyDRAExample(ctx context.Context) *corev1.Pod {
	GinkgoHelper()
	var pod corev1.Pod
	for _, o := range suite.Must(apiserver.Decode([]byte(manualExample("secondary-networks.md", "Give a pod a device")))) {
		if o.GetKind() == "Pod" {
			Expect(runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(o.Object, &pod, true)).To(Succeed())
		} else {
			Expect(c.server.Apply(ctx, suite.Must(o.MarshalJSON()))).To(Succeed())
		}
	}
	Expect(pod.Spec.ResourceClaims).To(HaveLen(1), "claims of the manual's pod")
	pod.Spec.Containers = workload().Containers
	return &pod
}

// `make test-dranet` selects these specs by the first word of their name.
var _ = Describe("DRANET with the manual's example", Ordered, func() {
	var (
		node      *member
		admin     workstation
		neighbour *fixture.Netns // at the other end of the device's cable
		pod       *corev1.Pod
		address   netip.Addr
	)
	listDeviceAddresses := func(ctx context.Context) ([]fixture.Allocation, error) {
		operator := fixture.Agent{Binary: filepath.Join(programs.Bin, "allod-agent"), Kubeconfig: admin.home.Kubeconfig()}
		all, err := operator.Allocations(ctx)
		return slices.DeleteFunc(all, func(h fixture.Allocation) bool { return h.State != fixture.Allocated || h.Type != string(block.DRA) }), err
	}
	startPod := func(ctx context.Context) {
		GinkgoHelper()
		suite.Must(node.core.CoreV1().Pods(metav1.NamespaceDefault).Create(ctx, pod, metav1.CreateOptions{}))
		inside := node.awaitStation(pod.Name)
		held := suite.Must(listDeviceAddresses(ctx))
		Expect(held).To(ConsistOf(And(HaveField("Pod", pod.Name), HaveField("Node", nodeName), HaveField("IfName", dranetDevice))))
		address = held[0].Address

		var claims []resourcev1.ResourceClaim
		Eventually(func() []resourcev1.ResourceClaim {
			claims = suite.Must(node.core.ResourceV1().ResourceClaims(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{})).Items
			return claims
		}, patience, time.Second).Should(ConsistOf(HaveField("Status.Devices", ConsistOf(HaveField("NetworkData", HaveValue(HaveField("IPs", HaveLen(1))))))))
		reported := claims[0].Status.Devices[0].NetworkData
		subnet := netip.MustParsePrefix(reported.IPs[0])
		Expect(subnet.Addr()).To(Equal(address))
		Expect(inside.Addrs(reported.InterfaceName)).To(ConsistOf(subnet))

		// The second address from the end of the subnet is not among the first that a pool hands out.
		Expect(neighbour.AddAddr("eth0", netip.PrefixFrom(netipx.PrefixLastIP(subnet).Prev(), subnet.Bits()))).To(Succeed())
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		Expect(fixture.Ping(ctx, neighbour, address)).Error().To(Succeed())
	}

	BeforeAll(func(ctx SpecContext) {
		c := newControlPlane(newSpecTB(), "--allow-privileged") // for the pod of DRANET
		c.nri, admin = true, c.workstation()
		c.startRealControllers(admin)
		node = newMember(c, suite.Must(workspace.NewUnderlay(ctx, "dranet")), nodeName)
		neighbour = newNetns(c.t, "neighbour")
		Expect(fixture.Cable(node.net.Netns, dranetDevice, neighbour, "eth0")).To(Succeed())

		admin.run(ctx, "helm install allod "+release.chart+" -n kube-system --wait --set podCIDR=10.244.0.0/16 --set agent.dranet.enabled=true")
		node.installDRANET(ctx)
		admin.run(ctx, "kubectl -n kube-system rollout status daemonset/dranet")
		pod = c.applyDRAExample(ctx)
	})

	JustAfterEach(func(ctx SpecContext) {
		if CurrentSpecReport().Failed() {
			_, _ = admin.try(ctx, "kubectl -n kube-system logs daemonset/dranet --tail=60") // try prints the output
			GinkgoWriter.Println(node.events())
		}
	})

	It("gives a pod an interface whose address is from Allod, and answers", func(ctx SpecContext) {
		startPod(ctx)
		Expect(admin.run(ctx, "kubectl allod who-has "+address.String())).To(ContainSubstring(pod.Name))
		admin.run(ctx, "kubectl allod check")
	})

	It("keeps the address if a release comes while the pod runs", func(ctx SpecContext) {
		claim := suite.Must(node.core.ResourceV1().ResourceClaims(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{})).Items[0]
		body := fmt.Sprintf(`{"claim_uid": %q, "config": {"profile": "allod.io/fabric", "interface": {"addresses": ["%s/24"]}}}`, claim.UID, address)
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", node.path("/run/dranet/webhook.sock"))
		}}}
		answer := suite.Must(client.Do(suite.Must(http.NewRequestWithContext(ctx, http.MethodPost, "http://agent/ReleaseProfileConfig", strings.NewReader(body)))))
		defer answer.Body.Close()
		Expect(answer.StatusCode).To(Equal(http.StatusOK))
		Expect(listDeviceAddresses(ctx)).To(ConsistOf(HaveField("Address", address)), "breaks INV-2")
		Expect(admin.run(ctx, "kubectl -n kube-system logs daemonset/allod-agent")).To(ContainSubstring("release is ignored"))
	})

	// The collector would wait for 15 minutes, so only DRANET's release can pass this spec.
	It("releases the address at a new agent when the pod is deleted", func(ctx SpecContext) {
		admin.run(ctx, "kubectl -n kube-system rollout restart daemonset/allod-agent", "kubectl -n kube-system rollout status daemonset/allod-agent")
		Expect(listDeviceAddresses(ctx)).To(ConsistOf(HaveField("Address", address)), "breaks INV-2")
		admin.run(ctx, "kubectl delete pod "+pod.Name)
		Eventually(listDeviceAddresses, patience, time.Second).WithContext(ctx).Should(BeEmpty(), "breaks INV-3")
	})
})
