// SPDX-License-Identifier: Apache-2.0

//go:build integration

package recovery

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// serviceOwner names a Service by its address. expectServicesUnchanged compares the Services themselves.
func serviceOwner(a netip.Addr) string { return "the Service with " + a.String() }

func tunnelOwner(node string) string { return "the tunnel of " + node }

// staleAffinityAge is the time after which the collector deletes an affinity without a block. Such an affinity is
// left if a lost block had no address in use, and `check` reports it until then.
const staleAffinityAge = 3 * time.Minute

// awaitAgreement waits until the store has exactly the addresses that are in use, and `check` has no
// problem to report.
//
// A pod that is deleted without a DEL serves as a marker. Once its addresses are released, the collector has
// seen every address for a whole grace period, and has released all that it takes for leaked.
func (c *cluster) awaitAgreement(ctx context.Context) {
	GinkgoHelper()
	marker := c.startOrdinaryPod(ctx, c.pick(c.Nodes))
	must(marker.Run(ctx, "ip link delete eth0"))
	c.pods = c.pods[:len(c.pods)-1]
	c.ledger.Ends(ledgerName(marker.Name))
	Expect(c.Server.DeletePod(ctx, metav1.NamespaceDefault, marker.Name)).To(Succeed())

	Eventually(ctx, func() error {
		c.wakeCollector(ctx)
		if err := c.compareWithStore(ctx); err != nil {
			return err
		}
		_, err := c.Operator.Must(ctx, "", "check")
		return err
	}).WithTimeout(fixture.Patience + staleAffinityAge).WithPolling(time.Second).Should(Succeed())
}

// wakeCollector changes a pool, which starts a pass within a second.
func (c *cluster) wakeCollector(ctx context.Context) {
	GinkgoHelper()
	change := fmt.Appendf(nil, `{"spec": {"nodeSelector": "n=%d"}}`, c.nextSerial())
	must(c.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Patch(ctx, "spare", types.MergePatchType, change, metav1.PatchOptions{}))
}

var passCount = regexp.MustCompile(`(?m)^ipam_gc_pass_duration_seconds_count (\d+)$`)

// awaitCollectorPasses waits for three more passes: one may be under way, the next one starts the grace
// period, and the third one acts.
func (c *cluster) awaitCollectorPasses(ctx context.Context) {
	GinkgoHelper()
	countPasses := func() int {
		c.wakeCollector(ctx)
		_, metrics, err := c.Collector.Get(ctx, "/metrics")
		match := passCount.FindStringSubmatch(must(metrics, err))
		Expect(match).NotTo(BeNil(), "the collector's metric of passes")
		return must(strconv.Atoi(match[1]))
	}
	Eventually(ctx, countPasses).WithPolling(time.Second).Should(BeNumerically(">=", countPasses()+3))
}

// compareWithStore judges the store by the ledger. A node may change its tunnel addresses, so these are
// read from its kernel each time.
func (c *cluster) compareWithStore(ctx context.Context) error {
	var inUse fixture.Ledger
	for _, h := range c.ledger.Held() {
		inUse.Added(ledgerName(h.Pod), h.Address)
	}
	for _, n := range c.Nodes {
		addrs, err := n.TunnelIPs()
		if err != nil {
			return err
		}
		if len(addrs) != len(c.Families) {
			return fmt.Errorf("%s has the tunnel addresses %v, want one of each family", n.Name, addrs)
		}
		inUse.Added(ledgerName(tunnelOwner(n.Name)), addrs...)
	}
	stored, err := c.Operator.Allocations(ctx)
	if err != nil {
		return err
	}
	for i, h := range stored {
		switch block.Type(h.Type) {
		case block.LoadBalancer:
			h.Pod = serviceOwner(h.Address)
		case block.VXLANTunnel, block.VXLANV6Tunnel:
			h.Pod = tunnelOwner(h.Node)
		}
		stored[i].ContainerID, stored[i].Pod, stored[i].IfName = h.Pod, h.Pod, "eth0"
	}
	return inUse.Judge(stored).Err()
}

// expectPodsReachEachOther probes every other pod from one pod of each node.
func (c *cluster) expectPodsReachEachOther(ctx context.Context) {
	GinkgoHelper()
	var sources []string
	for _, from := range c.pods {
		if slices.Contains(sources, from.Node.Name) {
			continue
		}
		sources = append(sources, from.Node.Name)
		for _, to := range c.pods {
			if to == from {
				continue
			}
			for _, a := range to.IPs {
				_, err := fixture.Small.Reach(ctx, from.Netns, fixture.EchoAt(a))
				Expect(err).NotTo(HaveOccurred(), "from %s on %s to %s on %s", from.Name, from.Node.Name, to.Name, to.Node.Name)
			}
		}
	}
	Expect(sources).To(HaveLen(len(c.Nodes)))
}

func (c *cluster) expectServicesUnchanged(ctx context.Context) {
	GinkgoHelper()
	owners := map[netip.Addr]string{}
	for name, addr := range c.services {
		Expect(c.readServiceAddress(ctx, name)).To(Equal(addr), "address of %s", name)
		Expect(owners).NotTo(HaveKey(addr), "%s has the address of another Service: breaks INV-1", name)
		owners[addr] = name
	}
}
