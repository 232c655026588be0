// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// largest is the CIDR of the specs' block. No block has more slots.
var largest = netip.MustParsePrefix("10.200.0.0/24")

// blockOf returns a block with these lines. owner is a node, a whole affinity, or "".
func blockOf(owner string, lines ...string) *unstructured.Unstructured {
	GinkgoHelper()
	if owner != "" && !strings.Contains(owner, ":") {
		owner = "host:" + owner
	}
	o := object(apiserver.Manifest(v1alpha1.KindBlock, dashed(largest.String()), fmt.Sprintf("format: 1, cidr: %s, affinity: %q", largest, owner)))
	if len(lines) > 0 {
		Expect(unstructured.SetNestedStringSlice(o.Object, lines, "spec", "slots")).To(Succeed())
	}
	return o
}

// encoded returns b as the library writes it.
func encoded(b block.Block) *unstructured.Unstructured {
	GinkgoHelper()
	return &unstructured.Unstructured{Object: must(runtime.DefaultUnstructuredConverter.ToUnstructured(v1alpha1.FromBlock(b)))}
}

// The lines of slot 5.

func pod(node string) string {
	return "5 allocated pods.c1 7 type=workload net=pods pod=shop/web uid=u1 cid=c1 if=eth0 node=" + node
}

func device(node string) string {
	return "5 allocated dra.c1.u1 7 type=dra net=allod.io/fabric pod=shop/train uid=u1 if=0000:8a:00.0 node=" + node + " claim=nic"
}

func cooling(node string) string {
	return "5 cooling - 7 type=workload released=2026-12-01T10:00:00Z last=pods.c1 net=pods pod=shop/web node=" + node
}

func vm(active, alternate string) string {
	line := "5 allocated pods.shop-db 7 type=vm net=pods pod=shop/virt-launcher-db-1 node=" + active + " vm=db vmuid=v1"
	if alternate != "" {
		line += " alt-pod=shop/virt-launcher-db-2 alt-node=" + alternate
	}
	return line
}

func sticky(fields string) string {
	return "5 allocated shop.web-0 7 type=sticky net=pods pod=shop/web-0 " + fields + " keeper=StatefulSet.apps/web"
}

const (
	free     = ""
	service  = "5 allocated lb-1 7 type=loadBalancer svc=web svcuid=s1"
	reserved = "5 allocated windows 7 type=windowsReserved node=" + other
	stranger = "5 allocated foreign.a 8 type=foreign net=pods mac=02:00:00:00:00:01 seenfrom=" + other
	unread   = "5 what is this"
	// neighbour is in every block of the table of slots, and never changes.
	neighbour = "6 allocated pods.c2 8 type=workload net=pods pod=shop/db node=" + third
)

// The refusals.
const (
	allowed    = ""
	notItsOwn  = "change a slot that is not its own"
	forged     = "give a slot to another node or to a Service"
	secondLine = "write a second line for a slot"
	noSlot     = "write a line that belongs to no slot"
)

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

var _ = Describe("A node's token", func() {
	DescribeTable("in any block",
		func(ctx SpecContext, was, now, refusal string) {
			// The harder case of each: a right in another node's block, a refusal in the node's own.
			outcome, owner := Succeed(), other
			if refusal != allowed {
				outcome, owner = beRefused(refusal), me
			}
			stored := store(ctx, blockOf(owner, lines(was+"\n"+neighbour)...))
			Expect(tryUpdate(ctx, asMyNode, stored, blockOf(owner, lines(now+"\n"+neighbour)...))).To(outcome)
		},
		Entry("borrows a free slot", free, pod(me), allowed),
		Entry("gives its slot to a machine that has answered a probe", pod(me), stranger, allowed),
		Entry("takes the slot of such a machine, to probe again", stranger, pod(me), allowed),
		Entry("releases its own slot", pod(me), cooling(me), allowed),
		Entry("borrows a free slot for a DRA device", free, device(me), allowed),
		Entry("releases its own DRA device", device(me), cooling(me), allowed),
		Entry("releases the DRA device of another node", device(other), cooling(other), notItsOwn),
		Entry("takes the DRA device of another node", device(other), device(me), notItsOwn),
		Entry("records a DRA device for another node", free, device(other), forged),
		Entry("collects another node's cooled slot", cooling(other), free, allowed),
		Entry("collects and takes a cooled slot with one write", cooling(other), pod(me), allowed),
		Entry("lowers a release time in the future", cooling(other), strings.Replace(cooling(other), "T10", "T09", 1), allowed),
		Entry("joins a VM as the target of its migration", vm(other, ""), vm(other, me), allowed),
		Entry("promotes a VM's owner", vm(other, me), vm(me, other), allowed),
		Entry("leaves a VM that has migrated away", vm(other, me), vm(other, ""), allowed),
		Entry("makes the address of another node's launcher the VM's", strings.Replace(vm(other, ""), "type=vm", "type=workload", 1), vm(other, me), allowed),
		Entry("takes a sticky address that waits", sticky("uid=u1"), sticky("node="+me), allowed),
		Entry("takes a sticky address from a dead node", sticky("node="+other), sticky("node="+me), allowed),
		Entry("gives a sticky address back after a failed ADD", sticky("node="+me), sticky("node="+other), allowed),
		Entry("writes the line of a slot whose line has lost its ordinal", "5allocated", "5 allocated - 0\n5allocated", allowed),
		Entry("leaves its sticky address", sticky("node="+me), sticky("uid=u1"), allowed),
		Entry("writes the line of a slot that was lost", free, "5 allocated - 0", allowed),
		Entry("keeps a line that it cannot read", unread+"\n"+unread, unread+"\n"+unread+"\n7"+pod(me)[1:], allowed),

		Entry("releases no slot of another node", pod(other), cooling(other), notItsOwn),
		Entry("gives no slot of another node to a stranger", pod(other), stranger, notItsOwn),
		Entry("reorders no fields of another node", pod(other)+" later=1", strings.Replace(pod(other), " net=", " later=1 net=", 1), notItsOwn),
		Entry("drops no slot of another node", pod(other), free, notItsOwn),
		Entry("takes no slot of another node", pod(other), pod(me), notItsOwn),
		Entry("does not join the slot of another node", pod(other), pod(other)+" alt-node="+me, notItsOwn),
		Entry("does not make another node's slot sticky", pod(other), strings.Replace(pod(other), "workload", "sticky", 1), notItsOwn),
		Entry("does not exchange handle and sequence of another node's slot", pod(other), strings.Replace(pod(other), "pods.c1 7", "7 pods.c1", 1), notItsOwn),
		Entry("drops no tunnel address of another node", "5 allocated vxlan 7 type=vxlanTunnelAddress node="+other+" nodeuid=n1", free, notItsOwn),
		Entry("drops no address of a Service", service, free, notItsOwn),
		Entry("drops no address without a node", "5 allocated mine 7 type=workload", free, notItsOwn),
		Entry("drops no line that it cannot read", unread, free, notItsOwn),
		Entry("drops no reserved ordinal", reserved, free, notItsOwn),
		Entry("allocates nothing for another node", free, pod(other), forged),
		Entry("allocates nothing under another spelling of a name", free, pod("%6Eode-ab"), forged),
		Entry("does not give its slot away", pod(me), pod(other), forged),
		Entry("does not bring a released slot back", cooling(other), pod(other), forged),
		Entry("sends no VM to a third node", vm(other, me), vm(third, me), forged),
		Entry("allocates nothing for a Service", free, service+" node="+me, forged),
		Entry("names no Service by way of another key", pod(me)+" alt-svcuid=s1", pod(me)+" svcuid=s1", forged),
		Entry("names no node by way of another key", pod(me)+" alt-alt-node="+third, pod(me)+" alt-node="+third, forged),
		Entry("adds no line without an ordinal", free, "x\nx", noSlot),
		Entry("adds no line beyond the largest block", free, "256"+pod(me)[1:], noSlot),
		Entry("does not copy another node's line", pod(other), pod(other)+"\n"+pod(other), secondLine),
		Entry("adds no bare ordinal to another node's slot", pod(other), pod(other)+"\n5", secondLine),
		Entry("adds no line to another node's slot", pod(other), pod(other)+"\n"+pod(me), secondLine),
	)

	DescribeTable("changes the affinity of a block",
		func(ctx SpecContext, from, was, to, now string, may bool) {
			outcome := Succeed()
			if !may {
				outcome = beRefused("change the affinity of this block")
			}
			stored := store(ctx, blockOf(from, lines(was)...))
			Expect(tryUpdate(ctx, asMyNode, stored, blockOf(to, lines(now)...))).To(outcome)
		},
		Entry("of another node, with only a stranger", other, stranger, me, free, true),
		Entry("without an owner, even if others use it", "", pod(other), me, pod(other), true),
		Entry("of another node, if it is empty", other, free, me, free, true),
		Entry("of another node, if its last slot has cooled", other, cooling(other), me, free, true),
		Entry("of another node, and releases the reserved ordinals", other, reserved, me, cooling(other), true),
		Entry("of its own to none", me, pod(other), "", pod(other), true),
		Entry("not of another node, while it is in use", other, pod(other), me, pod(other), false),
		Entry("not of another node, with a write that empties it", other, sticky("node="+other), me, free, false),
		Entry("not of another node to none", other, free, "", free, false),
		Entry("not of a virtual owner", "virtual:load-balancer", free, me, free, false),
		Entry("not to an owner who does not exist, from whom the collector would take it", other, pod(other), "host:host:"+other, pod(other), false),
		Entry("not to an unreadable one", "", free, "host:", free, false),
		Entry("not to another node", me, free, other, free, false),
	)

	It("creates blocks for itself only", func(ctx SpecContext) {
		Expect(tryCreate(ctx, asMyNode, blockOf(me))).To(Succeed())
		Expect(tryCreate(ctx, asMyNode, blockOf(me, pod(me)))).To(Succeed(), "as the released version does")
		Expect(tryCreate(ctx, asMyNode, blockOf(other))).To(beRefused("change the affinity"))
		Expect(tryCreate(ctx, asMyNode, blockOf(me, pod(other)))).To(beRefused(forged))
	})

	It("hides no second line in a line", func(ctx SpecContext) {
		Expect(tryCreate(ctx, asMyNode, blockOf(me, pod(me)+" x=\n7 y"))).To(beRefused(noSlot))
	})

	It("does not lock a block by a newer format", func(ctx SpecContext) {
		stored, next := store(ctx, blockOf(other)), blockOf(other)
		Expect(unstructured.SetNestedField(next.Object, int64(2), "spec", "format")).To(Succeed())
		Expect(tryUpdate(ctx, asMyNode, stored, next)).To(beRefused("write a block of another format"))
	})
})
