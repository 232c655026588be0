// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

func claims() dynamic.ResourceInterface {
	return c.Kinds.Resource(ownerlookup.ClaimResource).Namespace(lab.Namespace)
}

func createClaim(ctx context.Context, name, network string) {
	GinkgoHelper()
	must(claims().Create(ctx, &unstructured.Unstructured{Object: fixture.Object{
		"apiVersion": "k8s.cni.cncf.io/v1alpha1", "kind": "IPAMClaim", "metadata": fixture.Object{"name": name},
		"spec": fixture.Object{"network": network, "interface": "net1"},
	}}, metav1.CreateOptions{}))
}

func deleteClaim(ctx context.Context, name string) {
	GinkgoHelper()
	Expect(claims().Delete(ctx, name, metav1.DeleteOptions{})).To(Succeed())
}

// statusOf returns the status of a claim as "[ADDRESSES] POD STATUS REASON: MESSAGE".
func statusOf(ctx context.Context, name string) string {
	GinkgoHelper()
	var claim struct {
		Status struct {
			IPs        []string           `json:"ips"`
			OwnerPod   map[string]string  `json:"ownerPod"`
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(must(claims().Get(ctx, name, metav1.GetOptions{})).Object, &claim)).To(Succeed())
	text := fmt.Sprint(claim.Status.IPs, " ", claim.Status.OwnerPod["name"])
	for _, condition := range claim.Status.Conditions {
		text += fmt.Sprintf(" %s %s: %s", condition.Status, condition.Reason, condition.Message)
	}
	return text
}

// claimant returns a sandbox of a new pod that names a claim for net1.
func claimant(ctx context.Context, name, claim string, n *lab.Node) *lab.Pod {
	GinkgoHelper()
	networks := fmt.Sprintf(`[{"name": "lan", "namespace": "infra", "interface": "net1", "ipam-claim-reference": %q}]`, claim)
	return sandbox(ctx, n, plainPod(ctx, name, n, map[string]string{"k8s.v1.cni.cncf.io/networks": networks}), macvlan, "net1")
}

var _ = Describe("An IPAMClaim", Ordered, func() {
	It("keeps the address of plain pods, from a kind that comes later (cases K21, K22, K23, K24, K26)", func(ctx SpecContext) {
		first := claimant(ctx, "first", "camera", c.Nodes[0])
		refused(ctx, first, tryAgain, "the CRDs of k8s.cni.cncf.io are installed")
		Expect(c.Server.ApplyFile(ctx, filepath.Join("testdata", "ipamclaims.yaml"))).To(Succeed())
		refused(ctx, first, tryAgain, "IPAMClaim default/camera does not exist")
		Expect(explain(ctx, "first")).To(ContainSubstring("net1 gets no IP address: IPAMClaim default/camera does not exist"))
		createClaim(ctx, "camera", "lan")
		Expect(first.Add(ctx)).To(Succeed())
		status := func(pod string) string { return fmt.Sprintf("[%s/24] %s True SuccessfulAllocation", first.IPs[0], pod) }
		Expect(statusOf(ctx, "camera")).To(HavePrefix(status("first")))

		second := claimant(ctx, "second", "camera", c.Nodes[1])
		refused(ctx, second, tryAgain, "pod default/first on node node-a has not ended")
		Expect(statusOf(ctx, "camera")).To(HavePrefix(status("first")))
		Expect(explain(ctx, "second")).To(ContainSubstring("net1 is waiting for IPAMClaim default/camera, which pod default/first is using"))
		Expect(first.Delete(ctx)).To(Succeed())
		Expect(c.run(ctx, "release", first.IPs[0].String())).To(containing("delete the claim", "--force"))
		deleteClaim(ctx, "camera") // as a restore does
		createClaim(ctx, "camera", "lan")
		c.passesUntil(ctx, func(g Gomega) { g.Expect(statusOf(ctx, "camera")).To(HavePrefix(status(""))) })
		Expect(c.run(ctx, "check")).To(containing("0 problems", "RetainedAddresses: IPAMClaim default/camera"))

		Expect(c.Nodes[1].Agent.Stop()).To(Succeed()) // direct mode has the same permissions
		Expect(second.Add(ctx)).To(Succeed())
		c.startAgent(ctx, c.Nodes[1])
		Expect(second.IPs).To(Equal(first.IPs))
		Expect(statusOf(ctx, "camera")).To(HavePrefix(status("second")))

		deleteClaim(ctx, "camera")
		c.configure(ctx, hasty)
		c.pass(ctx)
		c.pass(ctx)
		Expect(c.stored(ctx)).To(ConsistOf(HaveField("Pod", "second")), "breaks INV-2")
		Expect(second.Delete(ctx)).To(Succeed())
		c.awaitEmpty(ctx)
	})

	It("gives an address to one of nine pods that come together", func(ctx SpecContext) {
		createClaim(ctx, "crowd", "lan")
		pods, winners := make([]*lab.Pod, 9), make(chan *lab.Pod, 9)
		each(ten[:9], func(i int) { pods[i] = claimant(ctx, fmt.Sprint("rival-", i), "crowd", c.Nodes[i%3]) })
		Eventually(ctx, func() int {
			each(pods, func(p *lab.Pod) {
				if p.TryAdd(ctx) == nil {
					winners <- p
				} else {
					Expect(p.Del(ctx)).To(Succeed())
				}
			})
			return len(winners)
		}).ShouldNot(BeZero())
		Expect(winners).To(HaveLen(1), "breaks INV-1")
		Expect(c.stored(ctx)).To(ConsistOf(HaveField("Pod", (<-winners).Name)))
		each(pods, func(p *lab.Pod) { Expect(p.Delete(ctx)).To(Succeed()) })
		deleteClaim(ctx, "crowd")
		c.awaitEmpty(ctx)
	})

	It("and a set keep the addresses of running pods when an older backup is restored", func(ctx SpecContext) {
		n, s := c.Nodes[1], ownSet(ctx, "restored", ptp, "Retain")
		s.start(ctx, 0, c.Nodes[0])
		s.stop(ctx, 0)
		createClaim(ctx, "new", "lan")
		successor, claimed := sandbox(ctx, n, s.schedule(ctx, 0, n), ptp, "eth0"), claimant(ctx, "claimed", "new", n)
		Expect(c.Server.Backup(ctx)).To(Succeed())
		s.run(ctx, 0, successor)
		Expect(claimed.Add(ctx)).To(Succeed())
		Expect(c.Server.Restore(ctx)).To(Succeed())

		Eventually(ctx, c.stored).Should(And(HaveLen(3), HaveEach(And(HaveField("Sticky", "used"), HaveField("Node", n.Name)))))
		Eventually(ctx, func() []string { return hostRoutes(ctx, n) }).Should(ContainElement(successor.IPs[0].String()))
		Expect(claimed.Delete(ctx)).To(Succeed())
		deleteClaim(ctx, "new")
		Expect(c.Collector.Start()).To(Succeed()) // it may have lost its lease
		each(c.Nodes, func(n *lab.Node) { c.startAgent(ctx, n) })
	})

	It("says why it has no address (case K45)", func(ctx SpecContext) {
		createClaim(ctx, "elsewhere", "other")
		p := claimant(ctx, "wrong", "elsewhere", c.Nodes[0])
		refused(ctx, p, badConfig, `is for network "other"`)
		Expect(statusOf(ctx, "elsewhere")).To(Equal("[] "), "it may be another IPAM's")
		Expect(p.Use(onSegment("other", macvlan.Main), "net1")).To(Succeed())
		refused(ctx, p, badConfig, "no eligible IP pool")
		Expect(statusOf(ctx, "elsewhere")).To(containing("False InvalidRequest", "no eligible IP pool"))
		Expect(explain(ctx, "wrong")).To(ContainSubstring("last allocation for IPAMClaim default/elsewhere failed"))
		Expect(p.Delete(ctx)).To(Succeed())
	})

	It("of kubevirt/ipam-extensions keeps a VM's address through stop, start and migration, and frees it", func(ctx SpecContext) {
		c.configure(ctx, patient+", kubeVirtVMAddressPersistence: Disabled") // so only the claim keeps it
		DeferCleanup(func(ctx SpecContext) { c.configure(ctx, patient) })
		each(c.Nodes, func(n *lab.Node) { c.startAgent(ctx, n) })
		kubevirt := must(virt.Install(ctx, c.Server))
		vm := must(kubevirt.CreateVM(ctx, lab.Namespace, "db"))
		made := extensionsFor(vm)
		vm.Annotations = made.Annotations
		launcher := func(n *lab.Node, pod *corev1.Pod) *lab.Pod { return sandbox(ctx, n, pod, macvlan, made.Interface) }

		p := launcher(c.Nodes[0], must(vm.Start(ctx, "node-a")))
		refused(ctx, p, tryAgain, "IPAMClaim default/db.storage does not exist") // the pod may come first
		must(claims().Create(ctx, made.Claim, metav1.CreateOptions{}))
		Expect(p.Add(ctx)).To(Succeed())
		ips := p.IPs
		keeps := func(p *lab.Pod) {
			GinkgoHelper()
			Expect(p.Add(ctx)).To(Succeed())
			Expect(p.IPs).To(Equal(ips))
			Expect(statusOf(ctx, "db.storage")).To(HavePrefix("[%s/24] %s True", ips[0], p.Name))
		}

		By("stopping, and starting on another node")
		dels(ctx, p)
		Expect(vm.Stop(ctx)).To(Succeed())
		Expect(afterAllGrace(ctx)).To(HaveLen(1), "breaks INV-2")
		source := launcher(c.Nodes[1], must(vm.Start(ctx, "node-b")))
		keeps(source)

		By("migrating")
		m := must(vm.Migrate(ctx, "node-c"))
		target := launcher(c.Nodes[2], m.Target)
		keeps(target)
		for _, step := range []func(context.Context) error{m.HandOff, m.Ready, m.Complete} {
			Expect(step(ctx)).To(Succeed())
		}
		Eventually(ctx, c.stored).Should(ConsistOf(And(HaveField("Pod", target.Name), HaveField("Keeper", block.ClaimKind+"/db.storage"))))
		dels(ctx, source)

		By("deleting the VM, whose claim is held by the finalizer")
		dels(ctx, target)
		Expect(vm.Delete(ctx)).To(Succeed())
		deleteClaim(ctx, "db.storage")
		Expect(afterAllGrace(ctx)).To(HaveLen(1), "breaks INV-2")
		Expect(c.run(ctx, "who-has", ips[0].String())).To(ContainSubstring("IPAMClaim default/db.storage keeps the IP"))

		By("starting another VM with the same claim")
		vm = must(kubevirt.CreateVM(ctx, lab.Namespace, "restored"))
		vm.Annotations = made.Annotations
		p = launcher(c.Nodes[0], must(vm.Start(ctx, "node-a")))
		keeps(p)

		By("restarting it with no claim, with another claim, and with the first again")
		createClaim(ctx, "other", "lan")
		for _, claim := range []string{"", "other", "db.storage"} {
			dels(ctx, p)
			Expect(vm.Stop(ctx)).To(Succeed())
			vm.Annotations = maps.Clone(made.Annotations)
			for key, value := range vm.Annotations {
				vm.Annotations[key] = strings.Replace(value, "db.storage", claim, 1)
			}
			c.configure(ctx, patient)
			if claim == "" {
				c.startAgent(ctx, c.Nodes[0]) // nothing shows that a watch has delivered a change
			}
			p = launcher(c.Nodes[0], must(vm.Start(ctx, "node-a")))
			Expect(p.Add(ctx)).To(Succeed())
			Expect(p.IPs[0] == ips[0]).To(Equal(claim != "other"), "%v with the claim %q", p.IPs, claim)
		}
		dels(ctx, p)
		Expect(vm.Delete(ctx)).To(Succeed())
		deleteClaim(ctx, "other")

		By("removing the finalizer")
		must(claims().Patch(ctx, "db.storage", "application/merge-patch+json", []byte(`{"metadata": {"finalizers": null}}`), metav1.PatchOptions{}))
		Expect(afterAllGrace(ctx)).To(BeEmpty(), "breaks INV-3")
	})
})

// extensions are the objects of testdata/ipam-extensions.yaml.
type extensions struct {
	Claim       *unstructured.Unstructured
	Annotations map[string]string
	Interface   string
}

func extensionsFor(vm *virt.VM) (made extensions) {
	GinkgoHelper()
	text := string(must(os.ReadFile(filepath.Join("testdata", "ipam-extensions.yaml"))))
	Expect(yaml.UnmarshalStrict([]byte(strings.NewReplacer("${VM}", vm.Name, "${UID}", string(vm.UID)).Replace(text)), &made)).To(Succeed())
	return made
}

// afterAllGrace returns the addresses that a collector leaves. The grace period of VMs is five minutes at
// least, so this collector runs here with a clock of its own, and with the account of the manifest.
func afterAllGrace(ctx context.Context) []row {
	GinkgoHelper()
	cfg := c.Server.ConfigFor(must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, "allod-gc", "node-a")))
	store := must(kubestore.New(cfg, kubestore.Options{}))
	cache := must(ownerlookup.List(ctx, cfg, func(int) {}))
	Expect(cache.ListVMs(ctx)).To(Succeed())
	Expect(cache.ListKeepers(ctx, []owner.Holder{{Type: block.VM, Owner: block.Owner{Keeper: block.NewKeeper(block.ClaimKind, "any")}}})).To(Succeed())
	clock := clocktesting.NewFakePassiveClock(time.Now())
	runner := gc.NewRunner(gc.Options{Store: store.Store(), Client: ipam.New(store.Store(), ipam.Options{}), Clock: clock, Owners: cache, Live: cache.Live()})
	Expect(runner.Once(ctx, func(d time.Duration) { clock.SetTime(clock.Now().Add(d)) })).To(Succeed())
	return c.stored(ctx)
}
