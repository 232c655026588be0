// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"strings"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// site is a cluster with both ends of every path.
type site struct {
	cluster
	setup
	a, b, c            *lab.Node
	client, neighbour  *lab.Pod // on a
	remote             *lab.Pod // on b
	borrower           *lab.Pod // on c, with addresses from the blocks of a
	toClient, toRemote *lab.Service
}

// setup has the differences between sites.
type setup struct {
	families []fixture.Family
	host     string   // a script that runs on each node before its agent
	proxy    []string // flags of kube-proxy
	// crossSubnet gives the pools this mode, and puts node-c behind the router. The switches carry
	// pod addresses.
	crossSubnet bool
}

// fastResync lets resyncs happen while a spec watches.
const fastResync = "--network-resync=1s"

func (s *site) start(ctx context.Context, o setup) {
	s.cluster, s.setup = newCluster(ctx, o.families...), o
	near, far := fixture.FirstSubnet, fixture.FirstSubnet
	if o.crossSubnet {
		far = fixture.SecondSubnet
		Expect(s.CarryPods(ctx, true)).To(Succeed())
		s.setMode(ctx, "CrossSubnet")
	}
	node := func(name string, subnet fixture.Subnet) *lab.Node {
		n := must(s.AddNodeIn(ctx, subnet, name))
		must(n.Run(ctx, o.host))
		Expect(n.StartAgent(ctx, fastResync)).To(Succeed())
		awaitCondition(ctx, n, v1alpha1.ConditionReady)
		return n
	}
	s.a, s.b, s.c = node("node-a", near), node("node-b", near), node("node-c", far)
	s.client, s.neighbour = must(s.a.AddPod(ctx, "client")), must(s.a.AddPod(ctx, "neighbour"))
	s.remote = must(s.b.AddPod(ctx, "remote"))
	var borrowed fixture.IPs
	for _, a := range s.neighbour.IPs {
		borrowed = append(borrowed, a.Next())
	}
	s.borrower = must(s.c.AddPod(ctx, "borrower", borrowed...))
	Expect(strings.Count(s.run(ctx, "show", "--borrowed"), "/borrower")).To(Equal(len(s.Families)), "borrowed addresses")
	s.toClient, s.toRemote = must(s.client.Expose(ctx)), must(s.remote.Expose(ctx))
	// node-c runs no kube-proxy, whose rules in FORWARD could hide the lack of ours.
	Expect(s.a.StartProxy(o.proxy...)).To(Succeed())
	Expect(s.b.StartProxy(o.proxy...)).To(Succeed())
}

func (s *site) gateways() (ips fixture.IPs) {
	for _, f := range s.Families {
		ips = append(ips, podRanges[f].Addr().Next())
	}
	return ips
}

// hostSource returns the source of the packets from node-a to the pods of node-b.
func (s *site) hostSource() fixture.IPs {
	if s.crossSubnet {
		return s.a.IPs
	}
	return must(s.a.TunnelIPs())
}

// paths is the table of paths. Each row returns its path, and the source that the target must see.
var paths = []struct {
	name string
	on   func(*site) (traffic.Path, fixture.IPs)
}{
	{"pod to pod on the same node", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.neighbour.IPs), s.client.IPs
	}},
	{"pod to pod on another node (case T44)", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.remote.IPs), s.client.IPs
	}},
	{"pod to the outside", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.Outside.IPs), s.a.IPs
	}},
	{"pod to another host", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.b.IPs), s.a.IPs
	}},
	{"pod to Service to remote pod", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.toRemote.IPs), s.client.IPs
	}},
	{"pod to Service to itself", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.toClient.IPs), s.gateways()
	}},
	{"host to remote pod", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.a.Netns, s.remote.IPs), s.hostSource()
	}},
	{"host to Service to remote pod (case T47)", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.a.Netns, s.toRemote.IPs), s.hostSource()
	}},
	{"outside to NodePort to remote pod", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Path{From: s.Outside.Netns, To: s.a.IPs, Port: s.toRemote.NodePort}, s.hostSource()
	}},
	{"pod of the block's owner to a borrowed address (case T25)", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.client.Netns, s.borrower.IPs), s.client.IPs
	}},
	{"pod of a third node to a borrowed address", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.remote.Netns, s.borrower.IPs), s.remote.IPs
	}},
	{"borrowed address to the outside", func(s *site) (traffic.Path, fixture.IPs) {
		return traffic.Between(s.borrower.Netns, s.Outside.IPs), s.c.IPs
	}},
}

func (s *site) everyPath() (all []traffic.Path) {
	for _, row := range paths {
		p, _ := row.on(s)
		all = append(all, p)
	}
	return all
}

// withEveryPath gives an Ordered container a site, and a spec for each path.
func withEveryPath(o setup) *site {
	s := &site{}
	BeforeAll(func(ctx SpecContext) { s.start(ctx, o) })
	for _, row := range paths {
		It("carries small packets, the full MTU and 100 kB: "+row.name, func(ctx SpecContext) {
			p, source := row.on(s)
			Expect(p.To).To(HaveLen(len(s.Families)))
			Expect(p.Carries(ctx, s.a.MTU)).To(ConsistOf(source), "source addresses")
		})
	}
	return s
}

// itLosesNothing adds the specs in which the agents end and start again.
func itLosesNothing(s *site) {
	DescribeTable("loses no packet on any path while the agents",
		func(ctx SpecContext, signal syscall.Signal) {
			t := traffic.Start(ctx, s.everyPath()...)
			for _, n := range s.Nodes {
				n.Agent.End(signal)
			}
			t.Flow(ctx)
			for _, p := range s.everyPath() {
				p.Carries(ctx, s.a.MTU)
			}
			for _, n := range s.Nodes {
				Expect(n.Agent.Start()).To(Succeed())
				n.Agent.End(signal) // in the middle of its start
				Expect(n.StartAgent(ctx, fastResync)).To(Succeed())
				t.Flow(ctx)
			}
			for _, p := range s.everyPath() {
				p.Carries(ctx, s.a.MTU)
			}
			t.LostNothing(ctx)
		},
		Entry("restart (case T19)", syscall.SIGTERM),
		Entry("are killed (case T20)", syscall.SIGKILL),
	)
}
