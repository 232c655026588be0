// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"net/netip"
	"regexp"
	"strconv"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// pair is a cluster of two nodes with a pod each.
type pair struct {
	cluster
	a, b       *lab.Node
	podA, podB *lab.Pod
}

const (
	eager      = "--network-resync=200ms" // makes resyncs frequent
	eventsOnly = "--network-resync=1h"    // leaves every repair to events
)

func (c cluster) pair(ctx context.Context) pair {
	GinkgoHelper()
	p := pair{cluster: c, a: c.node(ctx, "node-a", eager), b: c.node(ctx, "node-b", eager)}
	p.podA, p.podB = must(p.a.AddPod(ctx, "a")), must(p.b.AddPod(ctx, "b"))
	return p
}

func (p pair) across() traffic.Path   { return traffic.Between(p.podA.Netns, p.podB.IPs) }
func (p pair) fromHost() traffic.Path { return traffic.Between(p.a.Netns, p.podB.IPs) }

func (c cluster) kubectl(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return must(c.Server.Kubectl(ctx, args...))
}

// setInternalIPs changes the addresses in the Node object, as a kubelet does.
func (c cluster) setInternalIPs(ctx context.Context, n *lab.Node, ips ...netip.Addr) {
	GinkgoHelper()
	nodes := c.Core.CoreV1().Nodes()
	object := must(nodes.Get(ctx, n.Name, metav1.GetOptions{}))
	n.IPs, object.Status.Addresses = ips, nil
	for _, a := range ips {
		object.Status.Addresses = append(object.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a.String()})
	}
	must(nodes.UpdateStatus(ctx, object, metav1.UpdateOptions{}))
}

// recordedTunnelIPs returns a function that reads the tunnel addresses of a node from the store.
func (c cluster) recordedTunnelIPs(n *lab.Node) func(context.Context) (fixture.IPs, error) {
	return func(ctx context.Context) (ips fixture.IPs, err error) {
		all, err := c.Operator.Allocations(ctx)
		for _, h := range all {
			if h.State == fixture.Allocated && h.Node == n.Name && h.Pod == "" {
				ips = append(ips, h.Address)
			}
		}
		return ips, err
	}
}

// output returns a function that runs a script on a node.
func output(n *lab.Node, script string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) { return n.Run(ctx, script) }
}

// Scripts that print the objects of Allod.
const (
	linksAndRoutes = "ip -brief link show type vxlan; ip route show table all proto 108"
	allodObjects   = linksAndRoutes + "; nft list tables | grep allod || :"
)

// page returns a function that reads a page of a node's agent.
func page(n *lab.Node, path string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		_, body, err := n.Agent.Get(ctx, path)
		return body, err
	}
}

// metric returns a function that reads one series of a node's agent.
func metric(n *lab.Node, series string) func(context.Context) (float64, error) {
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (.*)$`)
	return func(ctx context.Context) (float64, error) {
		text, err := page(n, "/metrics")(ctx)
		if err != nil {
			return 0, err
		}
		return strconv.ParseFloat(line.ReplaceAllString(line.FindString(text), "$1"), 64)
	}
}

// awaitPasses waits until the agent has compared the kernel with its plan three more times.
func awaitPasses(ctx context.Context, n *lab.Node) {
	GinkgoHelper()
	passes := metric(n, "ipam_tunnel_sync_duration_seconds_count")
	Eventually(ctx, passes).Should(BeNumerically(">=", must(passes(ctx))+3))
}

func within(cidr string) OmegaMatcher { return Satisfy(netip.MustParsePrefix(cidr).Contains) }
