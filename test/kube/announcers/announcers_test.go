// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture/suite"
)

func TestLoadBalancerAnnouncers(t *testing.T) { suite.Run(t, "announcers") }

var _ = Describe("LoadBalancer announcers:", Ordered, func() {
	var s *site
	var stockSpeaker corev1.PodTemplateSpec // without the page's patch

	BeforeAll(func(ctx SpecContext) {
		suite.BePatient(100 * time.Millisecond)
		s = startSite(ctx)
		s.installMetalLB(ctx)
		stockSpeaker = s.speakerTemplate(ctx)
	})

	JustAfterEach(func(ctx SpecContext) {
		if s != nil && CurrentSpecReport().Failed() {
			GinkgoWriter.Println(s.Describe(ctx))
		}
	})

	It("with a minimal announcer an address answers from its assignment to its release", func(ctx SpecContext) {
		s.startMinimalAnnouncer(ctx)
		s.assignChangeRelease(ctx)
	})

	It("with the MetalLB speaker an address answers from its assignment to its release", func(ctx SpecContext) {
		s.shell(ctx, example("--lb-class"))
		speaker := s.startSpeaker(ctx, s.speakerTemplate(ctx))
		awaitLog(ctx, speaker, "config reloaded")
		s.assignChangeRelease(ctx)
		Expect(speaker.Ended()).To(Succeed(), "a dead speaker is silent too")
	})

	It("adjacent pools of MetalLB are converted, and the speaker announces all their addresses", func(ctx SpecContext) {
		s.serveAdjacentPools(ctx, stockSpeaker)
	})

	It("Services move in from MetalLB's controller and keep their addresses", func(ctx SpecContext) {
		By("MetalLB gives two Services the same addresses")
		speaker, controller := s.startSpeaker(ctx, stockSpeaker), s.startController(ctx)
		web, mail, old := s.expose(ctx), s.service("mail"), s.unused(ctx)
		both := []service{web, mail}
		for i, v := range both {
			s.apply(ctx, fmt.Sprintf(metalLBService, v.name, commas(old), 80+i))
			Eventually(ctx, v.addresses).Should(ConsistOf(old))
		}
		s.reach(ctx, old...)
		Expect(s.allocated(ctx)).To(BeEmpty())

		By("the Services get the sharing key, and ask Allod for no particular address")
		for _, v := range both {
			v.annotate(ctx, "ipam.allod.io/sharingKey", "front")
		}

		By("the controller stops assigning, and still creates the speakers' Secret")
		s.shell(ctx, example("--webhook-mode"))
		controller.Kill()
		Expect(s.Core.CoreV1().Secrets(metalLBNamespace).Delete(ctx, "memberlist", metav1.DeleteOptions{})).To(Succeed())
		controller = s.startController(ctx)
		Eventually(ctx, s.memberlistSecret).ShouldNot(BeNil())

		By("Allod adopts the addresses")
		const classes = "ALLOD_LOAD_BALANCER_CLASSES"
		var settings map[string]string
		Expect(yaml.Unmarshal([]byte(example(classes)), &settings)).To(Succeed())
		Expect(s.Collector.Stop()).To(Succeed())
		Expect(s.Collector.Start("--load-balancer-classes", settings[classes])).To(Succeed())
		for _, v := range both {
			v.awaitReason(ctx, "Assigned")
			Expect(v.addresses(ctx)).To(ConsistOf(old))
		}
		s.awaitOnly(ctx, old...)
		Expect(logOf(speaker)).NotTo(ContainSubstring("serviceWithdrawn"))

		By("a later change waits until the operator empties MetalLB's list")
		mail.delete(ctx)
		next := s.unused(ctx)
		web.annotate(ctx, "ipam.allod.io/ipAddrs", commas(next))
		web.awaitReason(ctx, "StatusConflict")
		Expect(web.addresses(ctx)).To(ConsistOf(old))
		s.shell(ctx, example("--subresource status"))
		s.awaitOnly(ctx, next...)
		awaitLog(ctx, speaker, "serviceWithdrawn")
		Expect(controller.Ended()).To(Succeed())
	})
})

// metalLBService is the Service of a user of MetalLB, with verbs for its name, addresses and port.
const metalLBService = `
apiVersion: v1
kind: Service
metadata:
  name: %s
  annotations: {metallb.io/loadBalancerIPs: %q, metallb.io/allow-shared-ip: front}
spec: {type: LoadBalancer, ipFamilyPolicy: RequireDualStack, ports: [{name: main, port: %d}]}
`

// assignChangeRelease takes the Service of the page through its life, while an announcer runs.
func (s *site) assignChangeRelease(ctx context.Context) {
	By("no address answers while the Service waits")
	s.setPoolsDisabled(ctx, true)
	web := s.expose(ctx)
	s.apply(ctx, example("kind: Service"))
	web.awaitReason(ctx, "NoPool")
	Expect(s.announced(ctx)).To(BeEmpty())

	By("the assigned addresses answer")
	s.setPoolsDisabled(ctx, false)
	Eventually(ctx, web.addresses).Should(HaveLen(len(s.Families)))
	s.awaitOnly(ctx, web.addresses(ctx)...)

	By("the announcement follows a change")
	next := s.unused(ctx)
	web.annotate(ctx, "ipam.allod.io/ipAddrs", commas(next))
	s.awaitOnly(ctx, next...)

	By("no address answers after the release")
	web.delete(ctx)
	s.awaitOnly(ctx)
}
