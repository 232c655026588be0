// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// inSpace turns a block, an affinity or a handle into the same record of an address space.
func inSpace(space string, o *unstructured.Unstructured) *unstructured.Unstructured {
	o.SetKind(v1alpha1.KindInSpace(o.GetKind()))
	o.SetName(v1alpha1.NameInSpace(space, o.GetName()))
	o.SetLabels(map[string]string{v1alpha1.LabelAddressSpace: space})
	return o
}

var _ = Describe("In an address space a node", func() {
	create := func(ctx SpecContext, manifest string) error {
		return tryCreate(ctx, asMyNode, inSpace("blue", object(manifest)))
	}

	It("writes its own affinities, and no handle of a Service", func(ctx SpecContext) {
		Expect(create(ctx, affinityOf(me))).To(Succeed())
		Expect(tryDelete(ctx, asMyNode, store(ctx, inSpace("red", object(affinityOf(me)))))).To(Succeed())
		Expect(create(ctx, affinityOf(other))).To(beRefused("write an affinity"))
		Expect(create(ctx, handle("pods.shop-db"))).To(Succeed())
		Expect(create(ctx, handle(ipam.ServiceHandle(block.Owner{Namespace: "shop", SharingKey: "web"})))).To(beRefused("write the IPAMHandle"))
	})

	It("releases only its own addresses", func(ctx SpecContext) {
		mine := store(ctx, inSpace("blue", blockOf(me, pod(me))))
		Expect(tryUpdate(ctx, asMyNode, mine, inSpace("blue", blockOf(me)))).To(Succeed())
		theirs := store(ctx, inSpace("red", blockOf(me, pod(other))))
		Expect(tryUpdate(ctx, asMyNode, theirs, inSpace("red", blockOf(me)))).To(beRefused("change a slot"))
	})

	It("labels a record with the space of its name", func(ctx SpecContext) {
		for _, labels := range []map[string]string{nil, {v1alpha1.LabelAddressSpace: "red"}} {
			o := inSpace("blue", object(emptyBlock))
			o.SetLabels(labels)
			Expect(tryCreate(ctx, asMyNode, o)).To(beRefused("label a record"))
		}
	})
})
