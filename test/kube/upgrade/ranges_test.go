// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"net/netip"
	"os"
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
	forEverybody = []string{"10.72.0.63", "10.72.0.64", "10.72.0.65"}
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
	onLAN  = networkWith("lan", fixture.Object{"ipv4Pools": []string{"lan"}})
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

// exhaust returns the addresses that a network gives on a node until it refuses, and releases them.
func (c *cluster) exhaust(ctx context.Context, n *lab.Node, network lab.Network) (got []string) {
	GinkgoHelper()
	const moreThanAnyRange = 8
	var pods []*lab.Pod
	for range moreThanAnyRange {
		p, err := c.tryJoin(ctx, n, network)
		if err != nil {
			break
		}
		pods, got = append(pods, p), append(got, p.IPs[0].String())
	}
	for _, p := range pods {
		Expect(p.Delete(ctx)).To(Succeed())
	}
	return got
}

func (c *cluster) replaceNode(ctx context.Context, n *lab.Node, v *version) {
	GinkgoHelper()
	Expect(n.Agent.Stop()).To(Succeed())
	c.install(ctx, n, v)
	c.startAgent(ctx, n, v)
}

func (c *cluster) reasonOf(ctx context.Context, pool string) string {
	GinkgoHelper()
	return c.run(ctx, `kubectl get ippools.ipam.allod.io "$POOL" -o jsonpath='{.status.conditions[?(@.type=="Allocatable")].reason}'`, "POOL="+pool)
}

// servesOtherPools starts and ends a pod of the default pools on each node.
func (c *cluster) servesOtherPools(ctx context.Context) {
	GinkgoHelper()
	for _, n := range c.Nodes {
		Expect(c.end(ctx, c.start(ctx, n, podOn(n, fmt.Sprint("plain-", guests.Add(1)))))).To(Succeed())
	}
}

var _ = fromBeforeRanges && !fromFirstRelease && Describe("Pools with ranges and address spaces", Ordered, func() {
	var (
		c         *cluster
		a, b, old *lab.Node
		blue, red *lab.Pod
	)
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx, released)
		a, b, old = c.Nodes[0], c.Nodes[1], c.Nodes[2]
		c.download(ctx, today)
		c.follow(ctx, "kubectl apply -f install.yaml")
		Expect(c.Server.AwaitRoles(ctx)).To(Succeed())
		c.replaceNode(ctx, a, today)
		c.replaceNode(ctx, b, today)
	})

	// checkNothingOutside asks on each node for all that lan and the spaces give.
	checkNothingOutside := func(ctx context.Context) {
		GinkgoHelper()
		for _, n := range c.Nodes {
			Expect(c.exhaust(ctx, n, onLAN)).To(Or(BeEmpty(), HaveEach(BeElementOf(forEverybody))), "addresses of lan on %s", n.Name)
			if blue != nil {
				Expect(c.exhaust(ctx, n, inBlue)).NotTo(ContainElement(blue.IPs[0].String()), "addresses of blue on %s", n.Name)
				Expect(c.exhaust(ctx, n, inRed)).NotTo(ContainElement(red.IPs[0].String()), "addresses of red on %s", n.Name)
			}
		}
		if blue != nil { // A network without addressSpace cannot see the records of a space.
			for _, name := range []string{"blue", "red"} {
				Expect(c.exhaust(ctx, old, networkWith("plain", fixture.Object{"ipv4Pools": []string{name}}))).To(BeEmpty(), "addresses of pool %s", name)
			}
		}
		c.servesOtherPools(ctx)
	}
	// awaitPass returns when the collector has activated a new pool, and so has judged all others.
	awaitPass := func(ctx context.Context) {
		GinkgoHelper()
		i := guests.Add(1)
		name := fmt.Sprint("marker-", i)
		c.apply(ctx, lab.Pool(name, fmt.Sprintf("fd00:99:%d::/112", i), "assignmentMode: Manual"))
		Eventually(ctx, c.reasonOf).WithArguments(name).Should(Equal("OK"))
	}

	It("are not activated by the released collector", func(ctx SpecContext) {
		c.apply(ctx, lan+spaces)
		awaitPass(ctx)
		for _, n := range c.Nodes {
			Expect(c.exhaust(ctx, n, onLAN)).To(BeEmpty(), "addresses of lan on %s", n.Name)
		}
		c.servesOtherPools(ctx)
	})

	It("wait for the last agent, and serve after its upgrade", func(ctx SpecContext) {
		c.restartCollector(today)
		Eventually(ctx, c.reasonOf).WithArguments("lan").Should(Equal("WaitingForAgents"))
		Expect(c.exhaust(ctx, a, onLAN)).To(BeEmpty())
		c.servesOtherPools(ctx)

		c.replaceNode(ctx, old, today)
		Expect(c.join(ctx, a, onLAN).Delete(ctx)).To(Succeed())
		blue, red = c.join(ctx, a, inBlue), c.join(ctx, b, inRed)
		Expect([]netip.Addr{blue.IPs[0], red.IPs[0]}).To(HaveEach(netip.MustParseAddr("10.73.0.8")))
	})

	It("keep a released agent that joins later inside the ranges, and out of the spaces", func(ctx SpecContext) {
		c.replaceNode(ctx, old, released)
		Eventually(ctx, c.exhaust).WithArguments(old, onLAN).Should(ConsistOf(forEverybody))
		Expect(c.exhaust(ctx, old, inBlue)).To(BeEmpty())

		By("naming the pool of a space in an annotation")
		object := podOn(old, "asks-for-blue")
		object.Annotations = map[string]string{"ipam.allod.io/ipv4pools": `["blue"]`}
		Expect(must(old.Sandbox(ctx, c.create(ctx, object))).TryAdd(ctx)).NotTo(Succeed())

		By("calling the released agent with today's plugin")
		c.install(ctx, old, today)
		Expect(c.exhaust(ctx, old, inBlue)).To(BeEmpty())
		c.install(ctx, old, released)
		checkNothingOutside(ctx)
	})

	It("stay inside their ranges under a released collector that comes back", func(ctx SpecContext) {
		c.restartCollector(released)
		awaitPass(ctx)
		checkNothingOutside(ctx)

		By("editing the ranges, which that collector cannot judge")
		c.run(ctx, `kubectl patch ippools.ipam.allod.io lan --type json -p '[{"op":"add","path":"/spec/ranges/1/addresses/-","value":"10.72.0.22"}]'`)
		awaitPass(ctx)
		checkNothingOutside(ctx)
	})

	It("stay inside their ranges after a rollback of the CRDs", func(ctx SpecContext) {
		c.run(ctx, `kubectl apply -f "$CRDS"`, "CRDS="+filepath.Join(released.Root, "manifests", "crds"))
		Eventually(ctx, c.run).WithArguments("kubectl get ippools.ipam.allod.io lan -o jsonpath='{.spec.ranges}'").Should(BeEmpty())
		awaitPass(ctx)
		Eventually(ctx, c.exhaust).WithArguments(old, onLAN).Should(ConsistOf(forEverybody))
		checkNothingOutside(ctx)

		By("starting today's collector under the released CRDs")
		c.restartCollector(today)
		awaitPass(ctx)
		checkNothingOutside(ctx)
	})

	It("stay inside their ranges when the CRDs are upgraded again", func(ctx SpecContext) {
		c.follow(ctx, "kubectl apply -f install.yaml")
		c.replaceNode(ctx, old, today)
		awaitPass(ctx)
		checkNothingOutside(ctx)

		By("applying the pools again")
		c.run(ctx, "kubectl delete ippools.ipam.allod.io blue red") // They have lost their space, which cannot change.
		c.apply(ctx, lan+spaces)
		Expect(c.join(ctx, old, networkWith("db", fixture.Object{"ipv4Pools": []string{"lan/db"}})).IPs[0].String()).To(Equal("10.72.0.20"))
		Expect(c.join(ctx, old, inBlue).IPs[0].String()).To(Equal("10.73.0.9"))
	})
})

var _ = fromBeforeRanges && It("The released version refuses an embedded store that has a pool with ranges, and opens it again without", func(ctx SpecContext) {
	store := filepath.Join(GinkgoT().TempDir(), "allod.db")
	run := func(v *version, stdin string, args ...string) error {
		_, err := fixture.Agent{Binary: v.agent(), Store: store}.Must(ctx, stdin, args...)
		return err
	}
	Expect(run(today, lan, "apply", "-f", "-")).To(Succeed())
	before := must(os.ReadFile(store))
	Expect(run(released, apiserver.Manifest(v1alpha1.KindPool, "other", "cidr: 10.74.0.0/24"), "apply", "-f", "-")).NotTo(Succeed())
	Expect(os.ReadFile(store)).To(Equal(before))

	Expect(run(today, lab.Pool("lan", "10.72.0.0/24", "assignmentMode: Manual"), "apply", "-f", "-")).To(Succeed())
	Expect(run(released, "", "show", "--pools")).To(Succeed())
})

var _ = !fromBeforeRanges && It("The released version keeps the ranges and address spaces in today's embedded store", func(ctx SpecContext) {
	store := filepath.Join(GinkgoT().TempDir(), "allod.db")
	older, newer := fixture.Agent{Binary: released.agent(), Store: store}, fixture.Agent{Binary: today.agent(), Store: store}
	Expect(newer.Apply(ctx, lan+spaces)).To(Succeed())
	before := must(newer.Must(ctx, "", "show", "pools", "-o", "json"))
	Expect(before).To(And(ContainSubstring("10.72.0.20"), ContainSubstring("addressSpace")))

	Expect(older.Apply(ctx, apiserver.Manifest(v1alpha1.KindPool, "other", "cidr: 10.74.0.0/24"))).To(Succeed())
	must(older.Must(ctx, "", "delete", "ippool/other"))
	Expect(newer.Must(ctx, "", "show", "pools", "-o", "json")).To(Equal(before))
})
