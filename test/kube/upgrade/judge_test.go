// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
)

// keeper is the owner in the ledger of an address that does not end with a sandbox.
func keeper(kind block.Type, a netip.Addr) fixture.Sandbox {
	return fixture.Sandbox{ContainerID: fmt.Sprint(kind, " ", a), Pod: string(kind)}
}

// keep notes addresses of a type other than "workload".
func (c *cluster) keep(kind block.Type, ips ...netip.Addr) {
	for _, a := range ips {
		c.ledger.Added(keeper(kind, a), a)
	}
}

// drop notes that the addresses of keep are no longer needed.
func (c *cluster) drop(kind block.Type, ips ...netip.Addr) {
	for _, a := range ips {
		c.ledger.Ends(keeper(kind, a))
	}
}

// faults compares the ledger with the store. The load must be paused.
func (c *cluster) faults(ctx context.Context) fixture.Faults {
	GinkgoHelper()
	stored := must(fixture.Agent{Binary: today.agent(), Kubeconfig: c.home.Kubeconfig()}.Allocations(ctx))
	// The ledger knows no address spaces, so it would take their addresses for duplicates.
	stored = slices.DeleteFunc(stored, func(h fixture.Allocation) bool { return cidrOfSpaces.Contains(h.Address) })
	for i, h := range stored {
		if kind := block.Type(h.Type); kind != block.Workload {
			stored[i].ContainerID, stored[i].IfName = keeper(kind, h.Address).ContainerID, "eth0"
		}
	}
	return c.ledger.Judge(stored)
}

// changed returns a line for each steady pod whose interface no longer has its first addresses.
func (c *cluster) changed() (lines []string) {
	GinkgoHelper()
	for _, p := range c.steady {
		var now fixture.IPs
		for _, prefix := range must(p.Addrs("eth0")) {
			now = append(now, prefix.Addr())
		}
		if !slices.Equal(now, p.IPs) {
			lines = append(lines, fmt.Sprintf("pod %s had %v, and has %v", p.Name, p.IPs, now))
		}
	}
	return lines
}

var judgements, wakings atomic.Int64

// wakeCollector changes a pool, which starts a pass within a second.
func (c *cluster) wakeCollector(ctx context.Context) {
	GinkgoHelper()
	change := fmt.Appendf(nil, `{"spec": {"nodeSelector": "n=%d"}}`, wakings.Add(1))
	must(c.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Patch(ctx, "spare", types.MergePatchType, change, metav1.PatchOptions{}))
}

// judge pauses the load, and waits until the store has exactly the addresses of the ledger. First it
// loses a DEL. So the collector has looked at every address for a whole grace period, and has
// released what it takes for leaked.
func (c *cluster) judge(ctx context.Context) {
	GinkgoHelper()
	c.load.paused(func() {
		n := c.Nodes[0]
		Expect(c.lose(ctx, c.start(ctx, n, podOn(n, fmt.Sprint("bait-", judgements.Add(1)))))).To(Succeed())
		Eventually(ctx, func() error {
			c.wakeCollector(ctx)
			f := c.faults(ctx)
			if len(f.Duplicates)+len(f.LiveFrees) > 0 {
				return StopTrying("the ledger and the store differ").Wrap(f.Err())
			}
			return f.Err()
		}).WithPolling(500 * time.Millisecond).Should(Succeed())
	})
	Expect(c.changed()).To(BeEmpty())
	Expect(c.policyRefusals(ctx)).To(BeZero(), "writes that an admission policy has refused")
}

var flow = fixture.Flow{Interval: 25 * time.Millisecond}

// streams starts counted packets from each steady pod to the next one, in both families. They end
// with the spec.
func (c *cluster) streams(ctx context.Context) traffic.Streams {
	GinkgoHelper()
	var paths []traffic.Path
	for i, p := range c.steady {
		paths = append(paths, traffic.Between(p.Netns, c.steady[(i+1)%len(c.steady)].IPs))
	}
	return traffic.StartOf(ctx, flow, paths...)
}

// policyRefusals returns the API server's own count. Programs may repeat a refused write without a word.
func (c *cluster) policyRefusals(ctx context.Context) float64 {
	GinkgoHelper()
	text := must(c.Core.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx))
	return sum(string(text), "apiserver_validating_admission_policy_check_total", `enforcement_action="deny"`)
}
