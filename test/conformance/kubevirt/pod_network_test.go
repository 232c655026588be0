// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/testbed"
)

// breaksService is the code of the warning about a VM's Service.
const breaksService = "MigrationBreaksService"

// sendElsewhere is a migration to another cluster, which does not listen.
const sendElsewhere = `
apiVersion: kubevirt.io/v1
kind: VirtualMachineInstanceMigration
metadata: { name: elsewhere, namespace: shop }
spec:
  vmiName: web
  sendTo: { migrationID: elsewhere, connectURL: "198.51.100.2:9185" }
`

// installReleased makes the latest released version the pod network. Its image has the name of the current one, so it gets another tag.
func (s *site) installReleased(ctx context.Context) {
	GinkgoHelper()
	released, image := filepath.Join(os.Getenv("ALLOD_RELEASED"), "bin/release-native"), os.Getenv("ALLOD_RELEASE_IMAGE")
	repository, _, _ := strings.Cut(image, ":")
	Expect(s.ImportRelease(ctx, released)).To(Succeed())
	for _, node := range s.Nodes {
		Expect(node.Runtime.Tag(ctx, image, repository+":released")).To(Succeed())
	}
	Expect(s.ImportRelease(ctx, os.Getenv("ALLOD_RELEASE"))).To(Succeed())
	s.run(ctx, "helm install allod '"+released+"'/allod-*.tgz -n kube-system --wait --set image.tag=released --set podCIDR="+testbed.PodCIDR)
}

// createOnPodNetwork starts the VM of the manual's page on KubeVirt. edits are pairs of a text and its replacement.
func (s *site) createOnPodNetwork(ctx context.Context, name string, client *fixture.Netns, edits ...string) *vm {
	GinkgoHelper()
	const disk = `      volumes: [{name: system, containerDisk: {image: "quay.io/containerdisks/fedora:latest"}}]` + "\n"
	example := suite.ManualBlock(s.readSection("kubevirt.md", "Connect the guest to the pod network"), "yaml")
	s.apply(ctx, strings.NewReplacer(append(edits, "name: db", "name: "+name)...).Replace(example)+disk)
	return s.findVM(ctx, name, client)
}

// expose gives the VM a Service, and returns its ClusterIP. Unless the chart's policy protects the Service, `status`
// and `explain` must name it, and their advice is followed.
func (v *vm) expose(ctx context.Context) netip.Addr {
	GinkgoHelper()
	s := v.site
	s.watchAlarms(ctx, breaksService)
	s.run(ctx, fmt.Sprintf("virtctl -n shop expose vm %s --name %[1]s --port %d", v.name, echoPort))
	findings := suite.Must(s.listFindings(ctx))
	if strings.Contains(s.run(ctx, "kubectl api-resources --api-group admissionregistration.k8s.io"), "MutatingAdmissionPolicy") {
		Expect(findings).To(BeEmpty())
		AddReportEntry("figures", "the chart's policy protects the Service")
	} else {
		Expect(findings).To(ConsistOf(And(HaveField("Code", breaksService), HaveField("Cause", ContainSubstring("shop/"+v.name)))))
		Expect(s.read(ctx, "kubectl allod explain vm shop/"+v.name)).To(ContainSubstring(findings[0].Command))
		s.run(ctx, findings[0].Command)
		AddReportEntry("figures", "the advice of status protects the Service")
	}
	s.watchAlarms(ctx)
	return netip.MustParseAddr(s.run(ctx, "kubectl -n shop get -o jsonpath={.spec.clusterIP} service/"+v.name))
}

// holdNamespace keeps the network namespace of the VM's launcher alive until the end of the spec, as a stray process
// would. The kernel then does not remove the launcher's veth.
func (v *vm) holdNamespace(ctx context.Context) {
	GinkgoHelper()
	node, _ := v.findNodes(ctx)
	DeferCleanup(suite.Must(os.Open(findNetns(node, v.ip).Path)).Close)
}

// expectNoFailedSandbox fails if a pod of the VM had to wait for its network.
func (v *vm) expectNoFailedSandbox(ctx context.Context) {
	GinkgoHelper()
	Expect(v.site.run(ctx, "kubectl -n shop get events --field-selector reason=FailedCreatePodSandBox")).NotTo(ContainSubstring("virt-launcher-" + v.name))
}

var _ = Describe("With Allod as the pod network, a VM", Ordered, ContinueOnFailure, func() {
	var (
		s       *site
		clients []*fixture.Netns // a pod on each node
		web     *vm
	)
	BeforeAll(func(ctx SpecContext) {
		s = startSite(ctx, testbed.Options{})
		s.installReleased(ctx)
		s.installKubeVirt(ctx, kubeadm.ThickMultus, "DecentralizedLiveMigration")
		clients = []*fixture.Netns{s.startClient(ctx, s.Nodes[0]), s.startClient(ctx, s.Nodes[1])}
		s.run(ctx, "kubectl create namespace shop")
		web = s.createOnPodNetwork(ctx, "web", clients[0])
	})
	BeforeEach(func(ctx SpecContext) { s.watchAlarms(ctx) })
	JustAfterEach(func(ctx SpecContext) { s.describeFailure(ctx) })
	AfterEach(func() { s.stopAlarms() })

	It("keeps its connections if Allod is upgraded from the released version during a migration", func(ctx SpecContext) {
		expectOpen := []func(){openConnection(ctx, clients[0], web.ip), openConnection(ctx, clients[1], web.ip)}
		web.expectMigration(ctx, func() {
			defer web.beginSlowMigration(ctx)()
			s.stopAlarms()
			s.run(ctx, "helm upgrade allod allod-*.tgz -n kube-system --wait --set podCIDR="+testbed.PodCIDR, "kubectl -n kube-system rollout status daemonset/allod-agent")
			Expect(s.read(ctx, web.queryMigration(".status.phase"))).To(Equal("Running"))
			s.watchAlarms(ctx)
		})
		expectOpen[0]()
		expectOpen[1]()
	})

	It("serves its ClusterIP through migrations back and forth, which no leftover link delays", func(ctx SpecContext) {
		service := web.expose(ctx)
		expectOpen := openConnection(ctx, clients[1], service)
		dialer := startDialer(ctx, service, clients...)
		web.migrateRepeatedly(ctx, measuredMigrations, func() { web.holdNamespace(ctx) })
		dialer.expectNoFailure(ctx)
		expectOpen()
		web.expectNoFailedSandbox(ctx)
	})

	It("restarts on its node, which no leftover link delays", func(ctx SpecContext) {
		_, other := web.findNodes(ctx)
		s.run(ctx, "kubectl cordon "+other.Station.Name)
		defer s.run(ctx, "kubectl uncordon "+other.Station.Name)
		web.holdNamespace(ctx)
		web.restart(ctx, func() { web.virtctl(ctx, "restart") })
		web.expectNoFailedSandbox(ctx)
	})

	It("loses no packet in migrations that are cancelled, and its Service refuses no connection", func(ctx SpecContext) {
		dialer := startDialer(ctx, netip.MustParseAddr(s.run(ctx, "kubectl -n shop get -o jsonpath={.spec.clusterIP} service/web")), clients...)
		web.cancelMigrations(ctx)
		dialer.expectNoFailure(ctx)
	})

	It("migrates within the cluster after a decentralized migration was cancelled", func(ctx SpecContext) {
		s.apply(ctx, sendElsewhere)
		s.await(ctx, web.queryInstance("{.status.migrationState.targetState.syncAddress}"), Not(BeEmpty()))
		s.run(ctx, "kubectl -n shop delete --timeout 5m vmim/elsewhere")
		web.migrate(ctx)
	})

	It("with the masquerade binding keeps its IP and serves its ClusterIP through migrations", func(ctx SpecContext) {
		nat := s.createOnPodNetwork(ctx, "nat", clients[0], "bridge: {}", "masquerade: {}", ":00:50", ":00:51")
		dialer := startDialer(ctx, nat.expose(ctx), clients...)
		nat.migrate(ctx)
		nat.migrate(ctx)
		dialer.expectNoFailure(ctx)
		nat.delete(ctx)
	})

	It("on the LAN follows the tutorial", func(ctx SpecContext) {
		s.buildBridges(ctx)
		// The tutorial's pool and network need today's version. The output of this step differs, because the namespace exists.
		s.addPools(ctx, func() { s.apply(ctx, suite.ManualBlock(s.readSection(tutorial, stepNetwork), "yaml")) })
		s.followFromVM(ctx).delete(ctx)
	})

	It("comes back with its IP after the death of its node", func(ctx SpecContext) { web.surviveDeathOfNode(ctx) })
})
