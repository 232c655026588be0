// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// joinLAN returns the sandbox of a new pod on the pool lan, before its ADD. mac and static may be "".
func (t team) joinLAN(ctx context.Context, name, mac, static string) *lab.Pod {
	GinkgoHelper()
	annotations := `k8s.v1.cni.cncf.io/networks: '[{"name": "vm-lan", "namespace": "shop", "mac": "` + mac + `"}]'`
	if static != "" {
		annotations += ", ipam.allod.io/ipAddrs: " + static
	}
	pod := t.createPod(ctx, name, "annotations: {"+annotations+"}")
	Expect(pod.Use(lab.Network{Name: "vm-lan", Main: lab.PodNetwork.Main, IPAM: fixture.Object{"ipv4Pools": []string{"lan"}}}, "net1")).To(Succeed())
	return pod
}

// tryLAN returns the IP that a new pod gets on the LAN, and deletes the pod.
func (t team) tryLAN(ctx context.Context, mac, static string) (netip.Addr, error) {
	GinkgoHelper()
	pod := t.joinLAN(ctx, "try", mac, static)
	defer func() { Expect(pod.Delete(ctx)).To(Succeed()) }()
	if err := pod.TryAdd(ctx); err != nil {
		return netip.Addr{}, err
	}
	Expect(pod.Attached()).To(Succeed())
	return pod.IPs[0], nil
}

var _ = Describe("The manual's recipe for a shared LAN", func() {
	const mac, reserved = "02:00:00:00:10:21", "192.168.10.21"
	endsWith := func(first, last byte) OmegaMatcher {
		return WithTransform(func(a netip.Addr) byte { return a.As4()[3] }, And(BeNumerically(">=", first), BeNumerically("<=", last)))
	}
	beExcluded := MatchError(containAll("[allod:AddressNotAllowed", "IPReservation servers", "does not select namespace"))

	It("confines each team to its own IPs", func(ctx SpecContext) {
		shop, office := addTeam(ctx, "shop"), addTeam(ctx, "office")
		home := must(cluster.Server.Workstation(GinkgoT().TempDir(), map[string]string{"kubectl-allod": filepath.Join(cluster.Bin, "allod-agent")}))
		shell := func(ctx context.Context, line string) (string, error) {
			out, err := home.Command(ctx, line).CombinedOutput()
			GinkgoWriter.Printf("$ %s\n%s", line, out)
			return string(out), err
		}
		section := suite.ManualSection(cluster.Root, "pools.md", "Share a LAN between teams")
		Expect(os.WriteFile(filepath.Join(string(home), "teams.yaml"), []byte(suite.ManualBlock(section, "yaml")), 0o600)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) {
			kubectl(ctx, "delete", "ipreservation/servers", "clusterrolebinding/allod-tenants")
			Eventually(ctx, shell).WithArguments("kubectl allod delete ippool/lan").Should(ContainSubstring("lan"))
		})
		for _, command := range suite.ManualCommands(section) {
			Expect(shell(ctx, command.Line)).NotTo(ContainSubstring("warning"))
		}

		By("starting the pods of both teams")
		Eventually(ctx, shop.tryLAN).WithArguments("", "").Should(endsWith(100, 199))
		Eventually(ctx, office.tryLAN).WithArguments("", "").Should(endsWith(70, 99))
		Expect(office.tryLAN(ctx, "", "192.168.10.99")).To(endsWith(99, 99))
		Expect(office.tryLAN(ctx, "", "192.168.10.150")).Error().To(MatchError(ContainSubstring("[allod:NoEligiblePool")))
		Expect(office.tryLAN(ctx, mac, "")).Error().To(beExcluded)
		Expect(office.tryLAN(ctx, mac, reserved)).Error().To(beExcluded)
		Eventually(ctx, shell).WithArguments("kubectl auth can-i list ipamblocks -A --as anna --as-group team-b").Should(Equal("yes\n"))

		By("importing the list again, without the selector")
		out, err := shell(ctx, "echo "+mac+" "+reserved+" | kubectl allod import -f - --name servers | kubectl allod apply -f -")
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring("would lose its namespaceSelector"))

		By("excluding the namespace of a pod that runs")
		db := shop.joinLAN(ctx, "db", mac, "")
		DeferCleanup(func(ctx SpecContext) error { return db.Delete(ctx) })
		Expect(db.Add(ctx)).To(Succeed())
		Expect(db.IPs).To(HaveExactElements(endsWith(21, 21)))
		kubectl(ctx, "label", "namespace", "shop", "team=c", "--overwrite")
		Eventually(ctx, func(ctx context.Context) error { _, err := shop.tryLAN(ctx, mac, ""); return err }).Should(beExcluded)
		Expect(db.Check(ctx)).To(Succeed())
		Expect(shell(ctx, "kubectl allod explain pod shop/db || true")).To(containAll(reserved, "next start will fail"))

		By("serving the ADD without an agent")
		removeAgent(ctx, node1)
		Expect(db.Del(ctx)).To(Succeed())
		Expect(office.tryLAN(ctx, mac, "")).Error().To(beExcluded)
	})
})
