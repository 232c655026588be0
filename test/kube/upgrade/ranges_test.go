// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"sync/atomic"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// The pool lan has three addresses for everybody, and two for those who name the range. Each of the spaces
// blue and red has the same two addresses.
var (
	lan = lab.Pool("lan", "10.72.0.0/24",
		"assignmentMode: Manual, ranges: [{addresses: [10.72.0.63-10.72.0.65]}, {name: db, addresses: [10.72.0.20-10.72.0.21]}]")
	spaces       = poolInSpace("blue") + poolInSpace("red")
	cidrOfSpaces = netip.MustParsePrefix("10.73.0.0/24")
)

func poolInSpace(name string) string {
	return lab.Pool(name, cidrOfSpaces.String(), "assignmentMode: Manual, allowedUses: [Workload], ranges: [{addresses: [10.73.0.8/31]}], addressSpace: "+name)
}

// networkWith returns an IPv4 network with further fields of ipam.
func networkWith(name string, ipam fixture.Object) lab.Network {
	ipam["families"] = []string{"IPv4"}
	return lab.Network{Name: name, Main: fixture.Object{"type": "ptp"}, IPAM: ipam}
}

var (
	inBlue = networkWith("blue", fixture.Object{"addressSpace": "blue"})
	inRed  = networkWith("red", fixture.Object{"addressSpace": "red"})
)

var guests atomic.Int64

// tryJoin starts a pod whose only interface is on a network, with one ADD.
func (c *cluster) tryJoin(ctx context.Context, n *lab.Node, network lab.Network) (*lab.Pod, error) {
	GinkgoHelper()
	p := must(n.Sandbox(ctx, c.create(ctx, podOn(n, fmt.Sprint("guest-", guests.Add(1))))))
	Expect(p.Use(network, "net1")).To(Succeed())
	if err := p.TryAdd(ctx); err != nil {
		Expect(c.Server.DeletePod(ctx, lab.Namespace, p.Name)).To(Succeed())
		return nil, err
	}
	return p, p.Attached()
}

// join is tryJoin for a pool that may be about to become active.
func (c *cluster) join(ctx context.Context, n *lab.Node, network lab.Network) (p *lab.Pod) {
	GinkgoHelper()
	Eventually(ctx, func() (err error) {
		p, err = c.tryJoin(ctx, n, network)
		return err
	}).Should(Succeed())
	return p
}

func (c *cluster) reasonOf(ctx context.Context, pool string) string {
	GinkgoHelper()
	return c.run(ctx, `kubectl get ippools.ipam.allod.io "$POOL" -o jsonpath='{.status.conditions[?(@.type=="Allocatable")].reason}'`, "POOL="+pool)
}

var _ = It("The released version keeps the ranges and address spaces in today's embedded store", func(ctx SpecContext) {
	store := filepath.Join(GinkgoT().TempDir(), "allod.db")
	older, newer := fixture.Agent{Binary: released.agent(), Store: store}, fixture.Agent{Binary: today.agent(), Store: store}
	Expect(newer.Apply(ctx, lan+spaces)).To(Succeed())
	before := must(newer.Must(ctx, "", "show", "pools", "-o", "json"))
	Expect(before).To(And(ContainSubstring("10.72.0.20"), ContainSubstring("addressSpace")))

	Expect(older.Apply(ctx, apiserver.Manifest(v1alpha1.KindPool, "other", "cidr: 10.74.0.0/24"))).To(Succeed())
	must(older.Must(ctx, "", "delete", "ippool/other"))
	Expect(newer.Must(ctx, "", "show", "pools", "-o", "json")).To(Equal(before))
})
