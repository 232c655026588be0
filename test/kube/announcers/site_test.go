// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// site is a dual-stack cluster with the pools of the page. Its methods fail the spec on an error.
type site struct {
	*lab.Lab
	edge   *lab.Node               // runs the announcer and kube-proxy
	web    *lab.Pod                // on another node, behind the tunnel
	client fixture.Station         // on the nodes' segment, outside the cluster
	pools  map[string]netip.Prefix // of the page, by name
	admin  apiserver.Workstation
}

func startSite(ctx context.Context) *site {
	programs, remove, err := fixture.FindPrograms(ctx, "test-announcers", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	s := &site{pools: map[string]netip.Prefix{}}
	s.Lab = suite.Must(lab.Start(ctx, lab.Options{Programs: programs}))
	DeferCleanup(s.Close)
	plugin := map[string]string{"kubectl-allod": s.Operator.Binary} // allod-agent has all commands of the plugin
	s.admin = suite.Must(s.Server.Workstation(GinkgoT().TempDir(), plugin))

	pools := example("kind: IPPool")
	for _, o := range suite.Must(apiserver.Decode([]byte(pools))) {
		cidr, _, _ := unstructured.NestedString(o.Object, "spec", "cidr")
		s.pools[o.GetName()] = suite.Must(netip.ParsePrefix(cidr))
	}
	const tunnelled = "vxlanMode: Always, natOutgoing: true"
	Expect(s.Operator.Apply(ctx, pools+lab.Configuration("nodeNetwork: Enabled")+
		lab.Pool("pods-v4", "10.64.0.0/16", tunnelled)+lab.Pool("pods-v6", "fd00:64::/112", tunnelled))).To(Succeed())

	s.edge = suite.Must(s.AddNode(ctx, "edge"))
	worker := suite.Must(s.AddNode(ctx, "worker"))
	Expect(s.edge.StartProxy("--proxy-mode=nftables")).To(Succeed())
	for _, n := range s.Nodes {
		Expect(n.StartAgent(ctx)).To(Succeed())
	}
	s.web = suite.Must(worker.AddPod(ctx, "web"))
	s.client = suite.Must(s.Plug(ctx, s.Outside.Netns, fixture.NIC{Name: "segment", Subnet: fixture.FirstSubnet}))
	return s
}

func (s *site) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	Expect(s.Server.Apply(ctx, []byte(manifest))).To(Succeed())
}

func (s *site) setPoolsDisabled(ctx context.Context, disabled bool) {
	GinkgoHelper()
	patch := fmt.Appendf(nil, `{"spec": {"disabled": %t}}`, disabled)
	for name := range s.pools {
		suite.Must(s.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{}))
	}
}

// unused returns an address of each pool that is neither allocated nor cooling.
func (s *site) unused(ctx context.Context) (addrs []netip.Addr) {
	GinkgoHelper()
	taken := map[netip.Addr]bool{}
	for _, h := range suite.Must(s.Operator.Allocations(ctx)) {
		taken[h.Address] = true
	}
	for _, p := range s.pools {
		a := p.Addr()
		for taken[a] {
			a = a.Next()
		}
		addrs = append(addrs, a)
	}
	return addrs
}

func (s *site) inPools(a netip.Addr) bool {
	for _, p := range s.pools {
		if p.Contains(a) {
			return true
		}
	}
	return false
}

// allocated returns the addresses of the pools that Allod has allocated.
func (s *site) allocated(ctx context.Context) (addrs []netip.Addr, err error) {
	allocations, err := s.Operator.Allocations(ctx)
	for _, h := range allocations {
		if h.State == fixture.Allocated && s.inPools(h.Address) {
			addrs = append(addrs, h.Address)
		}
	}
	return addrs, err
}

// announced returns the addresses of the pools that answer the client's ARP or NDP. A failed
// connection would not show the end of an announcement, because kube-proxy drops the address too.
func (s *site) announced(ctx context.Context) (addrs []netip.Addr, err error) {
	if _, err := s.client.Run(ctx, "ip neighbour flush dev segment"); err != nil {
		return nil, err
	}
	probing, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	var wg sync.WaitGroup
	for _, p := range s.pools {
		for a := p.Addr(); p.Contains(a); a = a.Next() {
			wg.Go(func() { fixture.Small.Answers(probing, s.client.Netns, fixture.EchoAt(a)) })
		}
	}
	wg.Wait()
	neighbours, err := s.client.Run(ctx, "ip neighbour show dev segment")
	for line := range strings.Lines(neighbours) {
		if a := netip.MustParseAddr(strings.Fields(line)[0]); s.inPools(a) && strings.Contains(line, "lladdr") {
			addrs = append(addrs, a)
		}
	}
	return addrs, err
}

// reach waits until the client reaches the pod at each address, over TCP.
func (s *site) reach(ctx context.Context, addrs ...netip.Addr) {
	GinkgoHelper()
	for _, a := range addrs {
		suite.Must(fixture.Bulk.Reach(ctx, s.client.Netns, fixture.EchoAt(a)))
	}
}

// awaitOnly waits until exactly these addresses are allocated and announced, and lead to the pod.
func (s *site) awaitOnly(ctx context.Context, addrs ...netip.Addr) {
	GinkgoHelper()
	Eventually(ctx, s.allocated).Should(ConsistOf(addrs), "allocated addresses")
	s.reach(ctx, addrs...)
	Eventually(ctx, s.announced).Should(ConsistOf(addrs), "addresses that answer ARP or NDP")
}
