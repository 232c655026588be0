// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/kube/apiserver"
)

var epoch = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)

// longest returns a name with as many characters as Kubernetes allows.
func longest(start string) string { return start + strings.Repeat("x", 253-len(start)) }

// wordy returns an owner with every field that a pod can have, and the longest names.
func wordy(node string, i int) block.Owner {
	uid := fmt.Sprintf("95f1c7a2-0d0b-4c1e-9b55-%012d", i)
	return block.Owner{
		Network: longest("net"), Namespace: strings.Repeat("n", 63), Pod: longest(fmt.Sprint("pod-", i)), PodUID: uid,
		ContainerID: fmt.Sprintf("%064x", i), IfName: "net123456789012", Node: node, VM: longest("vm"), VMIUID: uid, VMUID: uid,
		MigrationUID: uid, Keeper: block.NewKeeper(block.ClaimKind, longest("claim")), Retention: block.RetainWhenScaled,
	}
}

// full returns the largest block, with an allocation of one node in every slot.
func full(node string, t block.Type) block.Block {
	GinkgoHelper()
	b := must(block.New(largest, block.Host(node), 1, epoch))
	for i := range b.Size() {
		b, _ = b.Allocate(block.Request{N: 1, Handle: block.HandleID(longest(fmt.Sprint(i))), Type: t, Owner: wordy(node, i), Now: epoch})
	}
	Expect(b.Counts().Allocated).To(Equal(block.MaxSize))
	return b
}

// changeAll changes the owners of every slot.
func changeAll(b block.Block, change func(i int, s block.Slot) block.OwnerUpdate) block.Block {
	GinkgoHelper()
	for i := range b.Size() {
		s, _ := b.Slot(b.Addr(i))
		var err error
		b, _, err = b.SetOwner(b.Addr(i), change(i, s), block.OwnerPrecondition{}, epoch)
		Expect(err).NotTo(HaveOccurred())
	}
	return b
}

func releaseAll(b block.Block) block.Block {
	b, _ = b.ReleaseWhere(func(netip.Addr, block.Slot) bool { return true }, epoch)
	return b
}

// The API server refuses a write if the policy needs too many steps to judge it. These writes need most: each
// changes all slots of the largest block, and all names are as long as they can be.
var _ = Describe("At the largest block a node", Ordered, func() {
	writer, peer := longest("writer"), longest("peer")
	var try func(ctx SpecContext, was, now block.Block) error

	BeforeAll(func(ctx SpecContext) {
		must(c.Server.CreateNode(ctx, apiserver.Node(writer)))
		as := client(must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, "allod-agent", writer)))
		try = func(ctx SpecContext, was, now block.Block) error {
			now.Seq = max(now.Seq, was.Seq)
			return tryUpdate(ctx, as, store(ctx, encoded(was)), encoded(now))
		}
	})

	It("takes all slots", func(ctx SpecContext) {
		Expect(try(ctx, must(block.New(largest, block.Host(writer), 1, epoch)), full(writer, block.Workload))).To(Succeed())
	})

	It("releases all slots", func(ctx SpecContext) {
		Expect(try(ctx, full(writer, block.Workload), releaseAll(full(writer, block.Workload)))).To(Succeed())
	})

	It("takes over another node's cooled block, and all its slots", func(ctx SpecContext) {
		Expect(try(ctx, releaseAll(full(peer, block.Workload)), full(writer, block.Workload))).To(Succeed())
	})

	It("promotes the owners of all slots", func(ctx SpecContext) {
		migrating := changeAll(full(peer, block.VM), func(i int, _ block.Slot) block.OwnerUpdate {
			return block.OwnerUpdate{Alternate: new(wordy(writer, i))}
		})
		Expect(try(ctx, migrating, changeAll(migrating, func(_ int, s block.Slot) block.OwnerUpdate {
			return block.OwnerUpdate{Active: &s.Alternate, Alternate: &s.Active}
		}))).To(Succeed())
	})

	It("is refused another node's last slot by the rule, not by a limit", func(ctx SpecContext) {
		was := changeAll(full(writer, block.Workload), func(i int, _ block.Slot) (u block.OwnerUpdate) {
			if i == block.MaxSize-1 {
				u.Active = new(wordy(peer, i))
			}
			return u
		})
		Expect(try(ctx, was, releaseAll(was))).To(beRefused(notItsOwn))
	})
})
