// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
	"github.com/allod/allod/test/promises/recorded"
)

var record = flag.String("record", "", "save the custom resources and the files of a node of the released version in test/promises, under this commit")

var _ = It("Every kind of owner keeps the addresses that the released version gave it", func(ctx SpecContext) {
	c := newCluster(ctx, released)
	a, b := c.Nodes[0], c.Nodes[1]
	kubevirt := must(virt.Install(ctx, c.Server))
	Expect(c.Server.ApplyFile(ctx, filepath.Join("..", "sticky", "testdata", "ipamclaims.yaml"))).To(Succeed())
	c.apply(ctx, statefulSet+apiserver.Manifest(v1alpha1.KindPool, "services", "cidr: 10.70.0.0/28, allowedUses: [LoadBalancer]"))
	c.startLoad(ctx)
	c.turnNetworkOn(ctx)

	By("giving addresses to every kind of owner")
	Expect(c.end(ctx, c.startSticky(ctx, a, 0))).To(Succeed())
	c.startSticky(ctx, b, 0) // its addresses lie in blocks of another node, so it needs host routes
	retained := c.startSticky(ctx, a, 1)
	Expect(c.end(ctx, retained)).To(Succeed())
	c.startClaimant(ctx, a, "runs", "camera")
	claimant := c.startClaimant(ctx, a, "ends", "printer")
	Expect(c.end(ctx, claimant)).To(Succeed())

	stopped := c.startVM(ctx, b, must(kubevirt.CreateVM(ctx, lab.Namespace, "stopped")))
	c.stopVM(ctx, stopped)
	migrating := c.startVM(ctx, b, must(kubevirt.CreateVM(ctx, lab.Namespace, "migrating")))
	migration := must(migrating.Migrate(ctx, a.Name))
	Expect(must(c.attach(ctx, a, migration.Target)).IPs).To(Equal(migrating.launcher.IPs), "addresses of the migration's target")

	c.createService(ctx, "web")
	c.apply(ctx, `
apiVersion: v1
kind: Service
metadata: {name: dns, annotations: {ipam.allod.io/sharingKey: dns}}
spec: {type: LoadBalancer, loadBalancerClass: ipam.allod.io/loadbalancer, ports: [{port: 53}]}
`)
	services := map[string]netip.Addr{}
	for _, name := range []string{"web", "dns"} {
		services[name] = c.serviceAddress(ctx, name)
		c.keep(block.LoadBalancer, services[name])
	}
	Eventually(ctx, b.Endpoint).Should(HaveField("Spec.HostRoutes", Not(BeEmpty())))
	second := c.startSecondaryNetworks(ctx, kubevirt)
	c.judge(ctx)
	c.load.paused(func() {
		second.queueReleaseAndCrash(ctx)
		if *record != "" {
			r := recorded.Release{Commit: *record}
			c.saveResources(ctx, r.Path(today.Root, "resources.yaml"))
			saveNodeFiles(second.node, r.Path(today.Root, "node"))
		}
	})

	c.applyManifests(ctx, today)
	second.completeQueuedRelease(ctx)
	c.changeTo(ctx, today, collectorFirst)
	Expect(c.startSticky(ctx, b, 1).IPs).To(Equal(retained.IPs), "addresses of the sticky pod on another node")
	Expect(c.startClaimant(ctx, b, "next", "printer").IPs).To(Equal(claimant.IPs), "addresses of the claim on another node")
	Expect(c.startVM(ctx, a, stopped.VM).launcher.IPs).To(Equal(stopped.launcher.IPs), "addresses of the VM on another node")
	for name, addr := range services {
		Expect(c.serviceAddress(ctx, name)).To(Equal(addr), "address of Service %s", name)
	}
	second.findAndRelease(ctx)
	c.judge(ctx)
})

// startClaimant starts a pod whose first interface names an IPAMClaim, and creates the claim if needed.
func (c *cluster) startClaimant(ctx context.Context, n *lab.Node, name, claim string) *pod {
	GinkgoHelper()
	c.apply(ctx, "apiVersion: k8s.cni.cncf.io/v1alpha1\nkind: IPAMClaim\nmetadata: {name: "+claim+"}\nspec: {network: k8s-pod-network, interface: eth0}\n")
	object := podOn(n, name)
	object.Annotations = map[string]string{"v1.multus-cni.io/default-network": fmt.Sprintf(`[{"name": "pods", "ipam-claim-reference": %q}]`, claim)}
	return c.startKept(ctx, n, c.create(ctx, object), block.Sticky)
}

// saveResources writes the objects of all of Allod's CRDs to a file.
func (c *cluster) saveResources(ctx context.Context, path string) {
	GinkgoHelper()
	text := c.run(ctx, `kubectl get "$(kubectl api-resources --api-group=ipam.allod.io -o name | paste -s -d ,)" -o yaml`)
	Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
	Expect(os.WriteFile(path, []byte(text), 0o644)).To(Succeed())
}

// saveNodeFiles replaces the directory to with the journal of a node, its queued releases of devices, and its ledger.
// The saved ledger is that of the boot "recorded".
func saveNodeFiles(n *lab.Node, to string) {
	GinkgoHelper()
	Expect(os.RemoveAll(to)).To(Succeed())
	for dir, pattern := range map[string]string{"history": "*.jsonl", "dranet-releases": "*.json"} {
		Expect(os.MkdirAll(filepath.Join(to, dir), 0o755)).To(Succeed())
		for _, file := range must(filepath.Glob(filepath.Join(n.StateDir(), dir, pattern))) {
			Expect(os.WriteFile(filepath.Join(to, dir, filepath.Base(file)), must(os.ReadFile(file)), 0o644)).To(Succeed())
		}
	}
	ledger := filepath.Join(to, "host.lock.ledger")
	Expect(os.CopyFS(ledger, os.DirFS(lockFileOf(n)+".ledger"))).To(Succeed())
	boots := must(filepath.Glob(filepath.Join(ledger, "boot-*")))
	Expect(boots).To(HaveLen(1))
	Expect(os.Rename(boots[0], filepath.Join(ledger, "boot-recorded"))).To(Succeed())
	Expect(os.CopyFS(filepath.Join(to, "leases"), os.DirFS(filepath.Join(n.StateDir(), "leases")))).To(Succeed())
}
