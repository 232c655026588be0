// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

var _ = Describe("LoadBalancer Service", func() {
	var n namespace
	BeforeEach(func() { n = withReplica() })

	It("gets only a status, and can be deleted without a collector (cases L15, L25)", func() {
		small.stop()
		web := n.create("web", fromPool("v4"))
		created := web.get()
		small.start(1)
		web.awaitReason(assigned)
		small.awaitPass()
		small.stop()

		served := web.get()
		Expect(served.Status.LoadBalancer.Ingress).To(ConsistOf(HaveField("IPMode", HaveValue(Equal(corev1.LoadBalancerIPModeVIP)))))
		Expect(served.ManagedFields).To(ConsistOf(created.ManagedFields[0],
			And(HaveField("Manager", "allod"), HaveField("Subresource", "status"), HaveField("Operation", metav1.ManagedFieldsOperationApply))))
		served.Status, served.ManagedFields, served.ResourceVersion = created.Status, created.ManagedFields, created.ResourceVersion
		Expect(served).To(Equal(created))

		web.remove()
		_, err := web.api().Get(small.ctx, web.name, metav1.GetOptions{})
		Expect(err).To(MatchError(apierrors.IsNotFound, "not found"))
	})

	It("gets its address back after a restore, and waits if no block records it", func() {
		small.apply(pool("restored", "10.204.0.0/24", manual))
		byVelero := func(s *corev1.Service) { metav1.SetMetaDataLabel(&s.ObjectMeta, "velero.io/restore-name", "monday") }
		web := n.create("web", fromPool("restored"), byVelero)
		web.awaitReason("Restoring")
		web.change(func(s *corev1.Service) { s.Labels = nil })
		addr := web.awaitAddrs(HavePrefix("10.204.0."))[0]

		backup := web.get()
		web.remove()
		small.settle()
		web = n.create("web", fromPool("restored"), byVelero)
		web.change(func(s *corev1.Service) { s.ManagedFields = backup.ManagedFields })
		web.awaitAddrs(addr)
	})

	It("waits for a label of its namespace, with one Event for each change", func() {
		small.apply(pool("public", "10.203.0.0/24", manual, "namespaceSelector: zone=public"))
		web := n.create("web", fromPool("public"))
		why := web.awaitReason("NoPool")
		Expect(why).To(ContainSubstring("public"))
		small.awaitSilence() // otherwise a pass for an earlier change could find the label

		suite.Must(small.core.CoreV1().Namespaces().Patch(small.ctx, n.name, types.MergePatchType,
			[]byte(`{"metadata":{"labels":{"zone":"public"}}}`), metav1.PatchOptions{}))
		addr := web.awaitAddrs(HavePrefix("10.203.0."))[0]
		small.awaitPass()
		Expect(web.events()).To(ConsistOf("Warning NoPool: "+why, And(HavePrefix("Normal Assigned: "), ContainSubstring(addr))))
	})

	It("gets a new resource version, and no Event, before its old address is released", func() {
		web := n.create("web", asksFor("10.201.3.1"))
		web.awaitReason(assigned)
		small.ledger.allowMove(web.uid)
		first := condition(web.get()).LastTransitionTime
		web.change(asksFor("10.201.3.2"))
		web.awaitAddrs("10.201.3.2")
		small.settle()
		Expect(condition(web.get()).LastTransitionTime.Time).To(BeTemporally(">", first.Time))
		Expect(web.events()).To(HaveLen(2))
	})

	It("causes no warning when it is deleted right before the write of its status", func() {
		small.traffic.killAt(func(c call) moment {
			if strings.HasSuffix(c.path, "/doomed/status") {
				_ = n.c.core.CoreV1().Services(n.name).Delete(small.ctx, "doomed", metav1.DeleteOptions{}) // the spec checks the result
			}
			return never
		})
		defer small.traffic.killAt(nil)
		doomed := n.create("doomed")
		Eventually(func() error {
			_, err := doomed.api().Get(small.ctx, doomed.name, metav1.GetOptions{})
			return err
		}).WithTimeout(fixture.Patience).Should(MatchError(apierrors.IsNotFound, "not found"))
		small.awaitPass()
		Expect(small.replicas[0].Log()).NotTo(ContainSubstring("doomed: "))
	})

	It("gets its condition once, whatever characters its annotations have", func() {
		n.create("control", fromPool("[\"a\u0085b\"]"), asksFor("[\x7f")).awaitReason("InvalidRequest")
		n.create("odd", fromPool("<ü>\\#:😀"), shares("& ü: \"😀\"", 80)).awaitReason("NoPool")
		small.awaitPass()
		start := time.Now()
		small.awaitPass()
		Expect(small.traffic.writesSince(start)).To(BeEmpty())
	})

	It("keeps its address while the API server is gone, and others are served afterwards", func() {
		web, old := n.create("web"), n.create("old")
		addr := web.awaitAddrs(anyV4)[0]
		old.awaitReason(assigned)
		small.server.Kill()
		Expect(small.server.Restart(small.ctx)).To(Succeed())

		old.remove()
		n.create("new").awaitAddrs(anyV4)
		web.awaitAddrs(addr)
		small.settle()
	})
})
