// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

// plantLeftovers leaves one thing of each kind on a host.
const plantLeftovers = `ip link add canary type bridge
ip address add 203.0.113.1/32 dev eth0
ip route add blackhole 203.0.113.2 table 108108
ip -6 route add blackhole 2001:db8:ca::/64 proto 108
ip rule add to 203.0.113.3 lookup 108108
nft add table ip canary
echo 1 >/proc/sys/net/ipv4/conf/eth0/proxy_arp
mkdir /run/allod /var/lib/allod
touch /opt/cni/bin/allod /etc/cni/net.d/canary`

// ownPolicyTable is how nft lists the table that the enforcer writes on every kernel, with networkPolicy.enabled=true.
const ownPolicyTable = "table inet allod-policy"

// enforcerReason prints the state of the enforcer from a NodeReport.
const enforcerReason = `jsonpath={.status.conditions[?(@.type=="NetworkPolicyEnforced")].reason}`

// `make test-smoke` selects these specs by the first words of their name.
var _ = Describe("A release on two nodes", Ordered, func() {
	var (
		a, b   *member
		nodes  []*member
		admin  workstation
		before inventory
	)

	BeforeAll(func(ctx SpecContext) {
		c := newControlPlane(newSpecTB())
		u := suite.Must(workspace.NewUnderlay(ctx, "release"))
		a, b = newMember(c, u, nodeName), newMember(c, u, "node-b")
		nodes, admin = []*member{a, b}, c.workstation()
		c.runControllers()
		before = firstInventory(ctx, nodes)
	})

	enableEnforcer := func(ctx SpecContext) {
		GinkgoHelper()
		admin.run(ctx, "helm upgrade allod "+release.chart+" -n kube-system --reset-then-reuse-values --set networkPolicy.enabled=true")
		Expect(a.awaitRollout()).To(HaveLen(6))
		for _, n := range nodes {
			Eventually(n.network, patience, 200*time.Millisecond).Should(ContainSubstring(ownPolicyTable))
		}
	}

	// awaitEnforcers waits until each node reports one of the reasons, and has a ready enforcer.
	awaitEnforcers := func(ctx SpecContext, reasons ...string) {
		GinkgoHelper()
		for _, n := range nodes {
			Eventually(a.kubectl, patience, 250*time.Millisecond).WithArguments("get", "nodereport", n.net.Name, "--ignore-not-found", "-o", enforcerReason).Should(BeElementOf(reasons))
		}
		admin.run(ctx, "kubectl -n kube-system wait pods -l app.kubernetes.io/component=network-policy --for=condition=Ready --timeout="+patience.String())
	}

	It("starts agents, collectors and idle enforcers with helm install", func(ctx SpecContext) {
		admin.run(ctx, "helm install allod "+release.chart+" -n kube-system --set podNetwork=true")
		Expect(a.awaitRollout()).To(HaveLen(6))
		awaitEnforcers(ctx, "Idle")
	})

	It("gives the pods of both nodes addresses of the default pool", func(ctx SpecContext) {
		admin.run(ctx, "kubectl apply -f default-pool.yaml")
		admin.run(ctx, "kubectl wait --for=condition=Allocatable ippools.ipam.allod.io/default-v4 --timeout="+patience.String())
		for _, n := range nodes {
			n.run("web-" + n.net.Name)
		}
		for _, n := range nodes {
			n.web = n.awaitStation("web-" + n.net.Name)
		}
	})

	Context("with pods", func() {
		BeforeEach(func() {
			for _, n := range nodes {
				echo(n.web)
			}
		})

		AfterEach(func(ctx SpecContext) {
			expectPath(ctx, a.web, b.web, a.web)
			expectPath(ctx, b.web, a.web, b.web)
		})

		It("passes helm test", func(ctx SpecContext) {
			Expect(a.runHelmTest(ctx, admin)).To(ContainSubstring("2/2 ready"))
		})

		It("gives a viewer the status, and no way into the agents", func(ctx SpecContext) {
			bindOperatorRoles(ctx, admin)
			user := a.releasedPluginAs(ctx, viewer)
			user.run(ctx, "kubectl allod status --wait", "kubectl allod map", "kubectl allod explain node node-b", "kubectl allod explain pod "+a.web.Name)
			out, err := user.try(ctx, "kubectl allod ping "+a.web.Name+" "+b.web.Name)
			Expect(err).To(HaveOccurred())
			Expect(out).To(ContainSubstring("pods/exec"))
		})

		It("finds a blocked tunnel port with ping (situation 19)", func(ctx SpecContext) {
			bindOperatorRoles(ctx, admin)
			user, ping := a.releasedPluginAs(ctx, troubleshooter), "kubectl allod ping "+a.web.Name+" "+b.web.Name
			user.run(ctx, ping)
			const drop = "nft 'add table ip wall; add chain ip wall input { type filter hook input priority 0; }; add rule ip wall input udp dport 4789 drop'"
			Expect(b.shell(drop)).Error().To(Succeed())
			Expect(user.runForProblem(ctx, ping)).To(And(ContainSubstring("4789"), ContainSubstring(b.net.Name)))
			Expect(b.shell("nft delete table ip wall")).Error().To(Succeed())
			user.run(ctx, ping)
		})

		It("names the past owner of a free address (situation 12)", func(ctx SpecContext) {
			bindOperatorRoles(ctx, admin)
			b.run("brief")
			ip, running := b.awaitStation("brief").IPs[0].String(), time.Now().Format(time.RFC3339Nano)
			b.remove("brief")
			b.awaitGone("brief")
			user := a.releasedPluginAs(ctx, troubleshooter)
			for _, flags := range []string{"", " --at " + running} {
				Expect(user.run(ctx, "kubectl allod who-has "+ip+flags)).To(And(ContainSubstring("default/brief"), ContainSubstring(b.net.Name)))
			}
			Expect(admin.run(ctx, "kubectl logs -n kube-system -c agent "+b.agentPod())).To(MatchRegexp(`released.*` + ip))
		})

		It("writes a bug report with logs and routes, and without a token (situation 30)", func(ctx SpecContext) {
			archive := filepath.Join(GinkgoT().TempDir(), "report.tar.gz")
			bindOperatorRoles(ctx, admin)
			a.releasedPluginAs(ctx, troubleshooter).run(ctx, "kubectl allod bugreport --file "+archive)
			Expect(admin.run(ctx, "tar -tzf "+archive)).To(And(ContainSubstring(b.agentPod()), ContainSubstring("status")))
			content := string(suite.Must(exec.CommandContext(ctx, "tar", "-xzOf", archive).Output()))
			Expect(content).To(ContainSubstring("allod-vxlan"))
			for _, secret := range []string{a.server.AdminToken(), "eyJhbGci"} { // the second begins every JSON web token
				Expect(strings.Contains(content, secret)).To(BeFalse(), "the archive contains %s", secret)
			}
		})

		It("replaces the agents with helm upgrade", func(ctx SpecContext) {
			old := a.awaitRollout()
			admin.run(ctx, "helm upgrade allod "+release.chart+" -n kube-system --set agent.settings.ALLOD_LOG_LEVEL=debug")
			rolled := a.awaitRollout()
			for _, n := range nodes {
				Expect(rolled).To(HaveKeyWithValue(n.agentPod(), Not(Equal(old[n.agentPod()]))))
			}
			b.run("later")
			pod := b.awaitStation("later")
			Expect(pod.IPs).NotTo(ContainElement(BeElementOf(a.web.IPs[0], b.web.IPs[0])), "breaks INV-1")
			expectPath(ctx, pod, a.web, pod)
		})

		It("keeps the CRDs on Helm's way back, and takes them again with the next upgrade", func(ctx SpecContext) {
			const kinds = "kubectl get crd -o custom-columns=UID:.metadata.uid,DELETED:.metadata.deletionTimestamp"
			installed := admin.run(ctx, kinds)
			for _, enabled := range []string{"false", "true"} {
				admin.run(ctx, "helm upgrade allod "+release.chart+" -n kube-system --reset-then-reuse-values --set crds.enabled="+enabled)
				Expect(strings.Contains(admin.run(ctx, "helm get manifest allod -n kube-system"), "kind: CustomResourceDefinition")).To(Equal(enabled == "true"))
				Expect(admin.run(ctx, kinds)).To(Equal(installed))
			}
		})

		It("enforces a first policy, or says why the kernel cannot and leaves the nodes alone", func(ctx SpecContext) {
			admin.run(ctx, `echo '{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "first"}}' | kubectl create -n kube-public -f -`)
			awaitEnforcers(ctx, "NoNRI", "KernelUnsupported") // The kernel decides which. The tests' runtime has no NRI.
			status, err := admin.try(ctx, "kubectl allod status")
			if strings.Contains(a.kubectl("get", "nodereport", b.net.Name, "-o", "yaml"), "KernelUnsupported") {
				Expect(err).To(HaveOccurred())
				Expect(status).To(ContainSubstring("nft_queue"))
				Expect(b.network()).NotTo(ContainSubstring(ownPolicyTable))
			}
			expectPath(ctx, a.web, b.web, a.web)
			admin.run(ctx, "kubectl delete networkpolicy first -n kube-public")
		})

		It("writes the enforcer's rules while networkPolicy.enabled is true, and leaves none afterwards", func(ctx SpecContext) {
			enableEnforcer(ctx)
			expectPath(ctx, a.web, b.web, a.web)
			Eventually(a.kubectl, patience, time.Second).WithArguments("get", "nodereport", b.net.Name, "-o", enforcerReason).Should(BeElementOf("NoNRI", "KernelUnsupported"))

			admin.run(ctx, "helm upgrade allod "+release.chart+" -n kube-system --reset-then-reuse-values --set networkPolicy.enabled=false")
			Expect(a.awaitRollout()).To(HaveLen(4))
			// The enforcers themselves must have removed the rules, although Helm has deleted their permissions. The
			// agents would do it later, but `helm uninstall` leaves no agent.
			for _, n := range nodes {
				Expect(n.network()).NotTo(Or(ContainSubstring(ownPolicyTable), ContainSubstring("table inet kube-network-policies")))
			}
		})

		It("refuses to be uninstalled", func(ctx SpecContext) {
			out, err := admin.try(ctx, "kubectl allod uninstall-cluster")
			Expect(err).To(HaveOccurred(), "breaks INV-2")
			Expect(out).To(And(ContainSubstring("nothing was changed: 3 addresses are in use"), ContainSubstring(a.web.Name)))
		})
	})

	It("leaves only what the manual names after the manual's steps to uninstall (case T57)", func(ctx SpecContext) {
		enableEnforcer(ctx)
		installed := differences(before, suite.Must(takeInventory(ctx, nodes)))
		for _, thing := range []string{"cluster ippools.ipam.allod.io", "cluster leases", "link allod-vxlan", "nftables table ip allod", ownPolicyTable, "file /run/allod", "file /var/lib/allod"} {
			Expect(installed).To(ContainElement(ContainSubstring(thing)))
		}
		Expect(admin.run(ctx, uninstallSteps("Helm")...)).NotTo(Or(ContainSubstring(" stay"), ContainSubstring("warning: ")))
		Eventually(changesSince(ctx, before, nodes), patience, time.Second).Should(BeEmpty())
	})

	It("would be caught if it left anything", func(ctx SpecContext) {
		Expect(b.shell(plantLeftovers)).Error().To(Succeed())
		admin.run(ctx, "kubectl create configmap canary", `kubectl patch node node-a -p '{"metadata":{"finalizers":["allod.test/canary"]}}'`)
		found := suite.Must(changesSince(ctx, before, nodes)())
		for _, thing := range []string{
			"cluster configmaps default/canary", "cluster nodes /node-a .*allod.test/canary",
			"node-b link canary", "node-b address eth0.* 203.0.113.1", "node-b route blackhole 203.0.113.2", "node-b route blackhole 2001:db8:ca:",
			"node-b rule .* 203.0.113.3", "node-b nftables table ip canary", "node-b sysctl .*proxy_arp",
			"node-b file /run/allod", "node-b file /var/lib/allod", "node-b file /opt/cni/bin/allod", "node-b file /etc/cni/net.d/canary",
		} {
			Expect(found).To(ContainElement(MatchRegexp(`^\+ ` + thing)))
		}
	})
})
