// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const otherCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: ippools.example.com }
spec:
  group: example.com
  scope: Cluster
  names: { kind: IPPool, plural: ippools }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
`

var _ = It("an administrator deletes a CRD, or a block with allocated addresses, only after annotating it", func(ctx SpecContext) {
	const name = "allod-protect-blocks"
	refused := MatchError(ContainSubstring("annotate it with ipam.allod.io/allow-deletion=true"))
	stored := store(ctx, blockOf(me, pod(me)))
	blocks := kindOf(c.Kinds, stored)
	patch := func(text string) {
		GinkgoHelper()
		stored = must(blocks.Patch(ctx, stored.GetName(), "application/merge-patch+json", []byte(text), metav1.PatchOptions{}))
	}
	deleteBlock := func() error { return tryDelete(ctx, c.Kinds, stored) }
	deleteVersion := func() error {
		seen := &metav1.Preconditions{ResourceVersion: new(stored.GetResourceVersion())}
		return blocks.Delete(ctx, stored.GetName(), metav1.DeleteOptions{DryRun: dryRun, Preconditions: seen})
	}
	Expect(c.Server.ApplyFile(ctx, filepath.Join(c.Root, "manifests", "protect-blocks.yaml"))).To(Succeed())
	Eventually(ctx, deleteBlock).Should(refused)
	Expect(deleteVersion()).To(refused)
	Expect(blocks.DeleteCollection(ctx, metav1.DeleteOptions{DryRun: dryRun}, metav1.ListOptions{})).To(refused)

	By("deleting a block of an address space")
	Expect(tryDelete(ctx, c.Kinds, store(ctx, inSpace("blue", blockOf(me, pod(me)))))).To(refused)

	By("deleting CRDs")
	crds := c.Kinds.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	Expect(c.Server.Apply(ctx, []byte(otherCRD))).To(Succeed())
	for _, crd := range must(crds.List(ctx, metav1.ListOptions{})).Items {
		outcome := Succeed()
		if strings.HasSuffix(crd.GetName(), ".ipam.allod.io") {
			outcome = refused
		}
		Expect(crds.Delete(ctx, crd.GetName(), metav1.DeleteOptions{DryRun: dryRun})).To(outcome, crd.GetName())
	}

	By("rolling a migration from whereabouts back")
	for _, pool := range []string{"whereabouts-10.200.0.0-16", "lb-10-200-0-0"} {
		patch(`{"metadata":{"labels":{"ipam.allod.io/pool":"` + pool + `"}}}`)
		Expect(deleteBlock()).To(refused)
		Expect(deleteVersion()).To(Succeed())
	}

	By("looking at other lines")
	for slots, outcome := range map[string]OmegaMatcher{
		`null`: Succeed(),
		`["5 cooling - 7 type=workload released=2026-12-01T10:03:11Z", "6 allocated windows 8 type=windowsReserved"]`: Succeed(),
		`["5 allocated foreign.a 8 type=foreign mac=02:00:00:00:00:01"]`:                                              Succeed(),
		`["5 haunted"]`: refused,
	} {
		patch(`{"spec":{"slots":` + slots + `}}`)
		Expect(deleteBlock()).To(outcome, slots)
	}

	By("annotating")
	patch(`{"metadata":{"annotations":{"ipam.allod.io/allow-deletion":"true"}},"spec":{"slots":["` + pod(me) + `"]}}`)
	Expect(deleteBlock()).To(Succeed())

	By("removing the policy, because other specs delete their blocks")
	patch(`{"metadata":{"annotations":null}}`)
	bindings := c.Core.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings()
	must(bindings.Patch(ctx, name, "application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{}))
	Expect(bindings.Delete(ctx, name, metav1.DeleteOptions{})).To(Succeed())
	Eventually(ctx, deleteBlock).Should(Succeed())
})
