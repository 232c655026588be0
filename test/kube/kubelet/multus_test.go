// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

const (
	multusNetworks = "k8s.v1.cni.cncf.io/networks"
	allodNetworks  = "ipam.allod.io/networks"

	// The pools of eth0, of the manual's network lan, and of moreNetworks.
	podRange, lanRange, labRange, blueRange = "10.64.0.0/16", "192.168.10.0/24", "10.80.0.0/24", "10.81.0.0/24"
)

// moreNetworks has what the manual's example for several networks names, and a namespace that chooses
// a pool for the network lan.
const moreNetworks = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: lab }
spec: { cidr: 10.80.0.0/24, assignmentMode: Manual }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: blue }
spec: { cidr: 10.81.0.0/24, assignmentMode: Manual }
---
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: lab, namespace: default }
spec:
  config: |
    { "cniVersion": "0.3.1", "name": "lab",
      "plugins": [{ "type": "macvlan", "master": "eth1", "ipam": { "type": "allod", "ipv4Pools": ["lab"], "routes": [] } }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: default, namespace: shop }
---
apiVersion: v1
kind: Namespace
metadata:
  name: tenant
  annotations: { ipam.allod.io/networks: '{"lan": {"ipv4pools": ["blue"]}}' }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: default, namespace: tenant }
`

// wireLAN connects the bridge of the LAN's router to the ports that are its arguments. The router has an
// address in each pool of the secondary networks.
const wireLAN = `ip link add lan up type bridge
for port; do ip link set "$port" master lan; done
for address in 192.168.10.1/24 10.80.0.254/24 10.81.0.254/24; do ip address add $address dev lan; done`

func beIn(prefix string) types.GomegaMatcher { return Satisfy(netip.MustParsePrefix(prefix).Contains) }

func beAddress(address string) types.GomegaMatcher { return Equal(netip.MustParseAddr(address)) }

// haveInterfaces matches the addresses of a pod that has eth0, net1 and so on, and no other interface.
func haveInterfaces(addrs ...types.GomegaMatcher) types.GomegaMatcher {
	all := []types.GomegaMatcher{HaveLen(len(addrs))}
	for i, addr := range addrs {
		all = append(all, HaveKeyWithValue(podInterfaces[i], addr))
	}
	return And(all...)
}

func podOn(name, networks string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Annotations: map[string]string{multusNetworks: networks}}
}

// multusCluster has two nodes with Allod and Multus. Their second interfaces are on one LAN.
type multusCluster struct {
	a, b   *member // with containerd 1.6, and with containerd 2
	router *fixture.Netns
	camera metav1.ObjectMeta // the pod of the manual's example
}

func newMultusCluster(ctx SpecContext, form, manifest string) multusCluster {
	GinkgoHelper()
	c := newControlPlane(newSpecTB(), "--allow-privileged") // for the pods of Multus
	u := suite.Must(workspace.NewUnderlay(ctx, form))
	m := multusCluster{b: newMember(c, u, "node-b"), router: newNetns(c.t, "lan")}
	c.runtimeBin = ""
	m.a = newMember(c, u, nodeName)

	Expect(c.server.ApplyFile(ctx, resources(c.t)...)).To(Succeed())
	Expect(c.server.ApplyFile(ctx, filepath.Join(programs.Root, "manifests/default-pool.yaml"), multusPath(manifest),
		filepath.Join(programs.Root, "test/kube/sticky/testdata/ipamclaims.yaml"))).To(Succeed())
	c.applyExample(ctx, "pools.md", "Use parts of a subnet")
	m.camera = c.applyExample(ctx, "secondary-networks.md", "Add a network with Multus")[0]
	Expect(c.server.Apply(ctx, []byte(moreNetworks))).To(Succeed())
	// The specs ask for the same static addresses one after the other.
	c.kubectl("patch", "ipamconfigurations.ipam.allod.io", "default", "--type", "merge", "-p", `{"spec": {"ipCooldownSeconds": 0}}`)
	m.b.startAgent()
	m.a.install()
	for _, n := range m.nodes() {
		Expect(fixture.Cable(n.net.Netns, "eth1", m.router, n.net.Name)).To(Succeed())
		Eventually(n.path(readyFile), patience).Should(BeAnExistingFile())
		Expect(kubeadm.LoadMultusImage(ctx, n.runtime)).To(Succeed())
		n.startMultus(ctx)
	}
	Expect(m.router.Run(ctx, wireLAN, m.a.net.Name, m.b.net.Name)).Error().To(Succeed())
	return m
}

func (m multusCluster) nodes() []*member { return []*member{m.a, m.b} }

// expectOnLAN pings the pod's addresses on all secondary networks from the LAN's router.
func (m multusCluster) expectOnLAN(ctx SpecContext, pod attachedPod) {
	GinkgoHelper()
	for ifName, addr := range pod.addrs {
		if ifName != "eth0" {
			Expect(fixture.Ping(ctx, m.router, addr)).Error().To(Succeed(), "%s of %s", ifName, pod.Name)
		}
	}
}

// compareWithStore returns an error unless the store has exactly the addresses of the running pods, with
// their container and interface. Tunnel addresses and retained ones have no container.
func (m multusCluster) compareWithStore() error {
	if err := errors.Join(m.a.look(), m.b.look()); err != nil {
		return err
	}
	stored, err := m.a.slots()
	if err != nil {
		return err
	}
	stored = slices.DeleteFunc(stored, func(h fixture.Allocation) bool { return h.ContainerID == "" })
	return m.a.ledger.Judge(stored).Err()
}

// deletePods deletes all pods outside kube-system, and waits for their end.
func (m multusCluster) deletePods() {
	GinkgoHelper()
	m.a.kubectl("delete", "pods", "--all-namespaces", "--field-selector=metadata.namespace!=kube-system", "--timeout="+patience.String())
}

// Multus runs as the pods of its own DaemonSet, and the real kubelet and containerd call it.
// `make test-multus` selects these specs by the first word of their name.
var _ = DescribeTableSubtree("Multus", Ordered, ContinueOnFailure, func(form, manifest string) {
	var m multusCluster
	keepsCopy := form == "thin"

	BeforeAll(func(ctx SpecContext) { m = newMultusCluster(ctx, form, manifest) })

	AfterEach(func() {
		if CurrentSpecReport().Failed() && m.a != nil {
			AddReportEntry("events", m.a.events(), ReportEntryVisibilityFailureOrVerbose)
		}
	})

	// These specs run with the node agents, and again in direct mode.
	servesPods := func() {
		AfterEach(func() {
			Expect(m.compareWithStore()).To(Succeed())
			m.deletePods()
			Expect(m.compareWithStore()).To(Succeed())
		})

		It("starts the manual's pod under both runtimes, and it answers on both networks", func(ctx SpecContext) {
			first := m.a.startPod(m.camera)
			second := m.b.startPod(podOn("recorder", m.camera.Annotations[multusNetworks]))
			for _, pair := range [][2]attachedPod{{first, second}, {second, first}} {
				from, to := pair[0], pair[1]
				Expect(to.addrs).To(haveInterfaces(beIn(podRange), beIn(lanRange)))
				for _, addr := range to.addrs {
					Expect(fixture.Ping(ctx, from.Netns, addr)).Error().To(Succeed())
				}
				m.expectOnLAN(ctx, to)
				Expect(to.Run(ctx, "ip route show default")).To(And(ContainSubstring("dev eth0"), Not(ContainSubstring("net1"))))
			}
			status := suite.Must(m.a.pod(metav1.NamespaceDefault, first.Name)).Annotations["k8s.v1.cni.cncf.io/network-status"]
			Expect(status).To(ContainSubstring(`"%s"`, first.addrs["net1"]))
		})

		It("sends a pod's packets to the router that it asks for", func(ctx SpecContext) {
			pod := m.a.startPod(podOn("routed", `[{"name": "lan", "default-route": ["192.168.10.1"]}]`))
			Expect(pod.Run(ctx, "ip route get 203.0.113.1")).To(ContainSubstring("via 192.168.10.1 dev net1"))
		})

		It("assigns a static address, and attaches one network twice", func(ctx SpecContext) {
			pod := m.a.startPod(podOn("twice", `[{"name": "lan", "ips": ["192.168.10.50/24"]}, {"name": "lan"}]`))
			Expect(pod.addrs).To(haveInterfaces(beIn(podRange), beAddress("192.168.10.50"), beIn(lanRange)))
			m.expectOnLAN(ctx, pod)
		})

		It("applies each request to its own network (case C11)", func(ctx SpecContext) {
			var example metav1.PartialObjectMetadata
			Expect(yaml.UnmarshalStrict([]byte(manualExample("secondary-networks.md", "Several networks")), &example)).To(Succeed())
			byPod := podOn("by-pod", "lan, lab, lab")
			// An editor on Windows adds a byte order mark and carriage returns.
			byPod.Annotations[allodNetworks] = "\ufeff" + strings.ReplaceAll(example.Annotations[allodNetworks], ", ", ",\r\n  ")
			pod := m.a.startPod(byPod)
			Expect(pod.addrs).To(haveInterfaces(beIn(podRange), beIn(blueRange), beAddress("10.80.0.9"), beIn(labRange)))
			m.expectOnLAN(ctx, pod)

			byNamespace := podOn("by-namespace", "default/lan, default/lab")
			byNamespace.Namespace, byNamespace.Annotations["ipam.allod.io/ipAddrs"] = "tenant", `["10.64.9.9"]`
			Expect(m.b.startPod(byNamespace).addrs).To(haveInterfaces(beAddress("10.64.9.9"), beIn(blueRange), beIn(labRange)))
		})

		It("releases both addresses by a DEL after the pod is gone", func() {
			Expect(m.b.startPod(podOn("forced", "lan")).addrs).To(HaveLen(2))
			Expect(m.compareWithStore()).To(Succeed())
			m.a.kubectl("delete", "pod", "forced", "--force", "--grace-period=0")
			// The collector would wait for 15 minutes, and in direct mode no agent looks for lost DELs.
			Eventually(m.b.sandboxes, patience).Should(BeEmpty())
			Eventually(m.compareWithStore, patience).Should(Succeed())
		})
	}

	Context("with the node agents", func() {
		servesPods()

		It("releases the address of eth0 if the secondary network refuses the pod", func() {
			m.a.startPod(podOn("holder", `[{"name": "lan", "ips": ["192.168.10.60/24"]}]`))
			rival := podOn("rival", `[{"name": "lan", "ips": ["192.168.10.60/24"]}]`)
			m.b.create(rival.Name, metav1.NamespaceDefault, corev1.PodTemplateSpec{ObjectMeta: rival, Spec: workload()})
			Eventually(m.b.events, patience, time.Second).Should(MatchRegexp("rival FailedCreatePodSandBox: .*in use by pod default/holder"))
			m.b.remove(rival.Name)
			m.b.awaitGone(rival.Name)
		})

		Context("while the pod with a static address takes long to stop", func() {
			const static = `[{"name": "lan", "ips": ["192.168.10.61/24"]}]`
			deleteSlowly := func(name string, seconds int64) {
				spec, meta := workload(), podOn(name, static)
				spec.TerminationGracePeriodSeconds = new(seconds + 5)
				spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: seconds}}}
				m.a.create(name, metav1.NamespaceDefault, corev1.PodTemplateSpec{ObjectMeta: meta, Spec: spec})
				m.a.awaitAttached(meta)
				m.a.remove(name)
			}
			createWaiting := func(n *member, name string) {
				n.create(name, metav1.NamespaceDefault, corev1.PodTemplateSpec{ObjectMeta: podOn(name, static), Spec: workload()})
				countWaits := func() int {
					return fixture.CountWaits(suite.Must(n.shell("cat /var/log/pods/kube-system_"+n.agentPod()+"_*/agent/*.log")), name)
				}
				Eventually(countWaits, patience).Should(Equal(1))
			}

			It("lets the first sandbox of its successor wait, on either node", func(ctx SpecContext) {
				for _, n := range m.nodes() {
					deleteSlowly("old-"+n.net.Name, 10)
					next := podOn("next-"+n.net.Name, static)
					createWaiting(n, next.Name)
					pod := n.awaitAttached(next)
					Expect(pod.addrs).To(haveInterfaces(beIn(podRange), beAddress("192.168.10.61")))
					m.expectOnLAN(ctx, pod)
					Expect(n.events()).NotTo(ContainSubstring(next.Name + " FailedCreatePodSandBox"))
					m.deletePods()
				}
			})

			It("ends the wait of a successor that is deleted, and fails one that has waited in vain", func() {
				deleteSlowly("stuck", 80) // the kubelet never cuts that sleep short
				createWaiting(m.b, "patient")
				createWaiting(m.b, "dropped")
				m.b.remove("dropped")
				m.b.awaitGone("dropped")
				Expect(m.b.events()).NotTo(ContainSubstring("patient FailedCreatePodSandBox"), "only the deleted pod's wait has ended")
				Eventually(m.b.events, patience, time.Second).Should(MatchRegexp("patient FailedCreatePodSandBox: .*in use by pod default/stuck.* is being deleted"))
				m.b.remove("patient")
				m.b.awaitGone("patient", "stuck")
			})
		})

		It("keeps the addresses of a sticky pod that comes back on another node", func(ctx SpecContext) {
			meta := m.a.createStickySet(ctx, "db")
			meta.Annotations[multusNetworks] = "lan"
			first := m.a.startPod(meta)
			Expect(first.addrs).To(haveInterfaces(beIn(podRange), beIn(lanRange)))
			m.deletePods()

			second := m.b.startPod(meta)
			Expect(second.addrs).To(Equal(first.addrs))
			m.expectOnLAN(ctx, second)
			Expect(fixture.Ping(ctx, m.a.net.Netns, second.addrs["eth0"])).Error().To(Succeed())
		})

		// Only the thick form has a daemon, without which its plugin drops a DEL and reports success.
		if form == "thick" {
			It("gives a sticky pod's addresses to its successor after a lost DEL (case R7)", func(ctx SpecContext) {
				meta := m.a.createStickySet(ctx, "queue")
				meta.Annotations[multusNetworks] = "lan"
				first := m.a.startPod(meta)
				Expect(first.addrs).To(haveInterfaces(beIn(podRange), beIn(lanRange)))
				Expect(m.a.listSandboxesOf(ctx, meta.Name)).NotTo(BeEmpty())

				m.a.crashMultus(ctx)
				m.deletePods()
				m.b.create(meta.Name, metav1.NamespaceDefault, corev1.PodTemplateSpec{ObjectMeta: meta, Spec: workload()})
				// The runtime repeats the DEL when it removes the sandbox, so Multus stays down until then.
				Eventually(m.a.listSandboxesOf, patience, 100*time.Millisecond).WithContext(ctx).WithArguments(meta.Name).Should(BeEmpty())
				removed := time.Now()
				m.a.startMultus(ctx)
				back := time.Now()

				second := m.b.awaitAttached(meta)
				AddReportEntry("figures", fmt.Sprintf("the successor runs %.1f s after the old sandbox was removed, and %.1f s after Multus was back",
					time.Since(removed).Seconds(), time.Since(back).Seconds()))
				Expect(second.addrs).To(Equal(first.addrs))
				m.expectOnLAN(ctx, second)
				// The sweep counts no address that a DEL or the collector has taken from its sandbox before.
				Eventually(m.a.metrics, patience, time.Second).Should(ContainSubstring(`ipam_sweep_addresses_total{result="retained"} 2` + "\n"))
			})
		}

		It("gives the address of the manual's IPAMClaim to the next pod", func(ctx SpecContext) {
			meta := m.a.applyExample(ctx, "static-ips.md", "IPAMClaims")[0]
			claimed := m.a.startPod(meta).addrs["net1"]
			Expect(claimed).To(beIn(lanRange))
			Expect(m.a.kubectl("get", "ipamclaims", "camera", "-n", meta.Namespace, "-o", "jsonpath={.status.ips}")).To(ContainSubstring(`"%s/24"`, claimed))
			m.deletePods()

			meta.Name += "-next"
			next := m.b.startPod(meta)
			Expect(next.addrs).To(haveInterfaces(beIn(podRange), Equal(claimed)))
			m.expectOnLAN(ctx, next)
		})
	})

	Context("while the node agents are down", func() {
		BeforeAll(func() {
			m.a.stopAgent()
			m.b.stopAgent()
		})

		servesPods()
	})

	It("uses a changed network configuration, the thin form only after the restart that install asks for", func(ctx SpecContext) {
		const mtu = podMTU - 20
		m.b.kubectl("create", "configmap", "allod", "-n", metav1.NamespaceSystem, fmt.Sprint("--from-literal=ALLOD_MTU=", mtu))
		m.b.startAgent()
		m.b.awaitRunning(metav1.NamespaceSystem, m.b.agentPod())
		log := suite.Must(m.b.shell("cat /var/log/pods/kube-system_" + m.b.agentPod() + "_*/install/*.log"))
		Expect(strings.Contains(log, "restart the Multus pod")).To(Equal(keepsCopy), log)
		if keepsCopy {
			Expect(m.b.startPod(podOn("outdated", "lan")).Run(ctx, "ip link show eth0")).To(ContainSubstring(" mtu %d ", podMTU))
			m.b.stopMultus(ctx)
			m.b.startMultus(ctx)
		}
		Expect(m.b.startPod(podOn("current", "lan")).Run(ctx, "ip link show eth0")).To(ContainSubstring(" mtu %d ", mtu))
		m.deletePods()
		Expect(m.compareWithStore()).To(Succeed())
	})

	It("serves the secondary network beside another CNI plugin", func(ctx SpecContext) {
		m.a.stopMultus(ctx)
		Expect(os.Remove(m.a.path(confDir, "10-allod.conflist"))).To(Succeed())
		Expect(os.WriteFile(m.a.path(confDir, "10-other.conflist"), []byte(kubeadm.OtherNetwork(0)), 0o600)).To(Succeed())
		m.a.kubectl("patch", "configmap", "allod", "-n", metav1.NamespaceSystem, "-p", `{"data": {"ALLOD_CONFLIST": "none"}}`)
		m.a.startAgent()
		m.a.awaitRunning(metav1.NamespaceSystem, m.a.agentPod())
		m.a.startMultus(ctx)

		pod := m.a.startPod(m.camera)
		Expect(pod.addrs).To(haveInterfaces(beIn("10.244.0.0/24"), beIn(lanRange)))
		m.expectOnLAN(ctx, pod)
		m.deletePods()
		Expect(m.compareWithStore()).To(Succeed())
	})
},
	Entry("thin", "thin", "multus-daemonset.yml"),
	Entry("thick", "thick", "multus-daemonset-thick.yml"),
)
