// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

var _ = Describe("LoadBalancer beside another product", func() {
	var n namespace
	BeforeEach(func() { n = withReplica() })

	It("leaves ports and order of an announcer in the status (case L8)", func() {
		web := n.create("web", dualStack)
		addrs := web.awaitAddrs(anyV4, anyV6)
		small.awaitPass()
		start := time.Now()
		web.otherWrites(`{"loadBalancer":{"ingress":[{"ip":"` + addrs[1] + `"},{"ip":"` + addrs[0] + `","ports":[{"port":80,"protocol":"TCP"}]}]}}`)
		theirs := web.get().Status.LoadBalancer
		small.awaitPass()
		Expect(small.traffic.writesSince(start)).To(BeEmpty())

		By("a new condition does not need the announcer's list")
		web.change(asksFor("nonsense"))
		web.awaitReason("InvalidRequest")
		Expect(web.get().Status.LoadBalancer).To(Equal(theirs))
	})

	It("writes nothing for another class, or while it stops (cases L9, L10)", func() {
		n.create("ours").awaitReason(assigned)
		small.awaitPass()
		start := time.Now()
		n.create("theirs", ofClass(otherClass)).otherWrites(ingress(outside + "1"))
		n.create("pending", ofClass(otherClass), fromPool("v4"))
		small.awaitPass()
		small.restart()
		small.awaitPass()
		Expect(small.traffic.writesSince(start)).To(BeEmpty())
	})

	It("serves a Service without a class only if the setting says so (case L11)", func() {
		plain := n.create("plain", ofClass(""))
		small.awaitPass()
		Expect(plain.get().Status).To(BeZero())

		small.restart("--load-balancer-classes", `["", "`+ourClass+`"]`)
		addr := plain.awaitAddrs(anyV4)[0]

		By("address and slot outlast the setting")
		small.restart()
		plain.awaitReason("")
		small.awaitPass()
		plain.awaitAddrs(addr)
		Expect(small.slots()).To(HaveKey(addr))
	})

	It("adopts an address before an older Service can take it", func() {
		const addr = "10.201.1.7"
		small.stop()
		older, moved := n.create("a-older", asksFor(addr)), n.create("moved-in")
		moved.otherWrites(ingress(addr))
		small.start(1)
		moved.awaitReason(assigned)
		Expect(older.awaitReason("AddressInUse")).To(ContainSubstring(addr))
		Expect(small.slots()).To(HaveKeyWithValue(addr, handleOf(moved.get())))
	})

	It("reports three foreign addresses as StatusConflict, with a command that helps (case L22)", func() {
		small.stop()
		web := n.create("web")
		web.otherWrites(ingress(outside+"1", outside+"2", outside+"3"))
		small.start(1)
		message := web.awaitReason("StatusConflict")
		Expect(message).To(ContainSubstring("other-product"))
		small.awaitPass()
		start := time.Now()
		small.awaitPass()
		Expect(small.traffic.writesSince(start)).To(BeEmpty())

		small.ledger.allowMove(web.uid)
		runCommandOf(message)
		web.awaitAddrs(anyV4)
		web.awaitReason(assigned)
	})

	It("writes a list that a change of type has emptied, and that the other product still owns", func() {
		web := n.create("web", ofClass(otherClass))
		web.otherWrites(ingress(outside + "1"))
		web.change(clusterIP)
		Expect(web.get().ManagedFields).To(ContainElement(HaveField("Manager", "other-product")))
		web.change(ofClass(ourClass))
		web.awaitAddrs(anyV4)
	})

	It("removes only its own condition after a change of type (case L12)", func() {
		web := n.create("web")
		web.otherWrites(`{"conditions":[{"type":"example.com/Announced","status":"True","reason":"OK","message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}`)
		web.awaitReason(assigned)
		web.change(clusterIP)
		web.awaitReason("")
		Expect(web.get().Status.Conditions).To(ConsistOf(HaveField("Type", "example.com/Announced")))
		small.settle()
	})

	It("withdraws its addresses from the status before it releases them (case L13)", func() {
		web, waiting := n.create("web", dualStack), n.create("waiting", fromPool("missing"))
		theirs := n.create("theirs", ofClass(otherClass))
		theirs.otherWrites(ingress(outside + "1"))
		web.awaitReason(assigned)
		waiting.awaitReason("NoPool")
		small.stop()

		start := time.Now()
		small.ledger.allowMove(web.uid)
		small.start(1, "--load-balancer-withdraw=true")
		web.awaitReason("")
		waiting.awaitReason("")
		small.settle()
		Expect(web.get().Status).To(BeZero())
		Expect(small.slots()).To(BeEmpty())
		writes := small.traffic.writesSince(start)
		withdrawn := slices.IndexFunc(writes, func(w string) bool { return strings.HasSuffix(w, "/web/status") })
		Expect(writes[:withdrawn]).NotTo(ContainElement(ContainSubstring("/ipamblocks/")))
		theirs.awaitAddrs(outside + "1")
	})
})

// runCommandOf runs the kubectl command of a message in a shell, as an operator of the small cluster.
func runCommandOf(message string) {
	GinkgoHelper()
	command := regexp.MustCompile(`kubectl .*'`).FindString(message)
	Expect(command).NotTo(BeEmpty(), "no command in %q", message)
	shell := exec.CommandContext(small.ctx, "sh", "-c", command)
	shell.Env = []string{
		"PATH=" + filepath.Dir(suite.Must(apiserver.Program("KUBECTL", "kubectl"))),
		"KUBECONFIG=" + small.operator.Kubeconfig, "HOME=" + GinkgoT().TempDir(),
	}
	out, err := shell.CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s: %s", command, out)
}
