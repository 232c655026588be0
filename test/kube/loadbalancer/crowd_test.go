// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"fmt"
	"math/rand/v2"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// crowd is a cluster with many Services and two replicas.
type crowd struct {
	*cluster
	teams    [2]namespace
	services []service
	random   *rand.Rand
}

func staticAddr(i int) string { return fmt.Sprintf("10.201.0.%d", 1+i/10) }

// grow adds Services until the crowd has n. Of ten Services one is static, two share an address, and
// two are dual-stack, one of them in the sharing group. Both namespaces use the same sharing keys.
func (c *crowd) grow(n int) {
	for i := len(c.services); i < n; i++ {
		key := fmt.Sprint("group-", i/20)
		edits := map[int][]edit{
			0:  {asksFor(staticAddr(i))},
			10: {func(s *corev1.Service) { s.Spec.LoadBalancerIP = staticAddr(i) }},
		}[i%20]
		edits = append(edits, map[int][]edit{1: {shares(key, 80)}, 2: {shares(key, 443), dualStack}, 3: {dualStack}}[i%10]...)
		c.services = append(c.services, c.teams[i/10%2].create(fmt.Sprintf("web-%04d", i), edits...))
	}
}

// awaitServed waits until each Service of our class has one address for each family, and no other
// Service has an address or our condition. Then the ledger judges the store.
func (c *crowd) awaitServed() {
	GinkgoHelper()
	c.catchUp()
	c.await(func() error {
		for _, s := range c.services {
			o, addrs, reason := c.ledger.latest(s.uid), 0, ""
			if class := o.Spec.LoadBalancerClass; class != nil && *class == ourClass {
				addrs, reason = len(o.Spec.IPFamilies), assigned
			}
			if len(shown(o)) != addrs || condition(o).Reason != reason {
				return fmt.Errorf("%s has %v and the condition %+v, want %d addresses and the reason %q", s.name, shown(o), condition(o), addrs, reason)
			}
		}
		return nil
	})
	c.settle()
}

// killAtRandom kills the leader at write number first, and then after every 1 to gap writes, until
// the spec ends.
func (c *crowd) killAtRandom(first, gap int) {
	left, earlier := first, len(c.traffic.killed())
	c.traffic.killAt(func(call) moment {
		if left--; left > 0 {
			return never
		}
		left = 1 + c.random.IntN(gap)
		return []moment{before, after}[c.random.IntN(2)]
	})
	DeferCleanup(func() {
		c.traffic.killAt(nil)
		c.awaitPass()
		kills, places := c.traffic.killed()[earlier:], map[string]int{}
		for _, place := range kills {
			places[place]++
		}
		Expect(kills).NotTo(BeEmpty())
		AddReportEntry("figures", fmt.Sprintf("%d kills at random writes: %v", len(kills), places))
	})
}

func crowdSpecs() {
	var c crowd
	size := byForm(160, 1000)
	BeforeAll(func() {
		seed := suite.Must(fixture.Seed())
		AddReportEntry("figures", fmt.Sprintf("%d Services, ALLOD_SEED=%d", size, seed))
		c.cluster, c.random = newCluster(), rand.New(rand.NewPCG(seed, 0))
		c.teams = [2]namespace{c.newNamespace(), c.newNamespace()}
		DeferCleanup(c.stop)
	})

	It("gets its addresses within the rate limit, while leaders are killed (cases L1, L2, L3)", func() {
		start := time.Now()
		c.grow(size * 3 / 4)
		c.killAtRandom(byForm(3, 6)*apiBurst, size/5+20) // the first leader lives long enough to reach the limit
		c.start(2)
		c.grow(size)
		c.awaitServed()
		for i := 0; i < size; i += 10 {
			Expect(shown(c.services[i].get())).To(ConsistOf(staticAddr(i)))
			Expect(shown(c.services[i+2].get())).To(ConsistOf(shown(c.services[i+1].get())[0], anyV6))
		}
		AddReportEntry("figures", "the busiest leader made "+suite.Must(judgeRate(c.traffic.since(start))))
	})

	It("costs no write at rest or for a restart (cases L4, L19)", func() {
		Expect(c.measure("a restart of both replicas", func() { c.restart() })).To(BeEmpty())
		rest := byForm(time.Second, time.Minute)
		Expect(c.measure(fmt.Sprint(rest, " at rest"), func() { <-time.After(rest) })).To(BeEmpty())
	})

	It("costs four writes for one more Service, and no list of all Services or handles", func() {
		var start time.Time
		create := func() {
			start = time.Now()
			c.teams[0].create("one-more", fromPool("fixed")).awaitReason(assigned) // its blocks have room
		}
		Expect(c.measure("one new Service", create)).To(HaveExactElements(
			HaveSuffix("/ipamhandles"), ContainSubstring("/ipamblocks/"), HaveSuffix("/one-more/status"), HaveSuffix("/events")))
		isFullRead := func(c call) bool { return c.String() == "list services" || c.String() == "list ipamhandles" }
		Expect(only(c.traffic.since(start), isFullRead)).To(BeEmpty())
	})

	Describe("stays as it is while the leader is killed at every write of", func() { scriptSpecs(&c) })

	It("keeps its addresses when a pool is added, split and disabled (case L5)", func() {
		c.killAtRandom(2, 8)
		c.apply(pool("added", "10.199.0.0/24"))
		c.teams[0].create("after-add", fromPool("added")).awaitAddrs(HavePrefix("10.199.0."))
		suite.Must(c.operator.Must(c.ctx, "", "split", "ippool/v4", "--into", "2"))
		c.teams[0].create("after-split", fromPool("v4-0,v4-1")).awaitAddrs(anyV4)
		c.apply(pool("v4-0", "10.200.0.0/22", "disabled: true"), pool("v4-1", "10.200.4.0/22", "disabled: true"))
		c.teams[0].create("after-disable").awaitAddrs(HavePrefix("10.199.0."))
		c.restart()
		c.awaitPass()
		c.awaitServed()
	})

	It("gives addresses back after changes of type and class (case L12)", func() {
		c.killAtRandom(3, size/8)
		for i := 0; i+1 < size; i += 23 { // 23 meets each kind of Service
			c.services[i].change(clusterIP)
			c.services[i+1].change(clusterIP, ofClass(otherClass))
		}
		c.awaitServed()
		c.services[24].change(clusterIP, ofClass(ourClass))
		c.awaitServed()
	})

	It("catches up with changes that no leader saw (cases L6, L7, L14)", func() {
		c.stop()
		for i := 10; i < size; i += 11 {
			c.services[i].remove()
		}
		replaced, undecided := c.services[5], c.services[6]
		lost, kept := shown(replaced.get())[0], shown(undecided.get())[0]
		replaced.remove()
		c.services[5] = c.teams[0].create(replaced.name)
		undecided.change(clusterIP, ofClass(ourClass))

		c.killAtRandom(3, size/8)
		c.start(2)
		c.awaitServed()
		c.services[5].awaitAddrs(Not(Equal(lost))) // its pool is disabled
		undecided.awaitAddrs(kept)
	})

	It("leaves no slot and no intent after its deletion", func() {
		c.killAtRandom(3, size/5+60)
		for _, team := range c.teams {
			team.empty()
		}
		c.settle()
		Expect(c.slots()).To(BeEmpty())
		Expect(c.intents()).To(BeEmpty())
		suite.Must(judgeRate(c.traffic.since(time.Time{})))
		AddReportEntry("figures", fmt.Sprintf("%d kills in all; after at least %d the waiting replica took over", len(c.traffic.killed()), c.takeovers))
	})
}
