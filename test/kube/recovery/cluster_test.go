// SPDX-License-Identifier: Apache-2.0

//go:build integration

package recovery

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// manifests have 32 addresses of each family for pods, of which a case uses 22. The grace period ends
// between any two passes of the collector, so a wrong verdict has its effect in a short test. The pool
// "spare" is for wakeCollector.
var manifests = lab.Configuration("nodeNetwork: Enabled, leakGracePeriod: 1ms") +
	apiserver.Manifest(v1alpha1.KindReservation, "broadcast", "reservedCIDRs: [10.64.0.31/32]") +
	lab.Pool("v4", "10.64.0.0/27", "blockSize: 29, vxlanMode: Always") +
	lab.Pool("v6", "fd00:64::/123", "blockSize: 125, vxlanMode: Always") +
	apiserver.Manifest(v1alpha1.KindPool, "services", "cidr: 10.70.0.0/29, blockSize: 29, allowedUses: [LoadBalancer]") +
	lab.Pool("spare", "10.99.0.0/24", "assignmentMode: Manual")

// cluster is the lab of one case. Errors fail the spec.
type cluster struct {
	*lab.Lab
	kubevirt *virt.KubeVirt
	random   *rand.Rand

	ledger   fixture.Ledger
	pods     []*lab.Pod // that run
	services map[string]netip.Addr
	serial   int // for unique names
}

func newCluster(ctx context.Context, random *rand.Rand) *cluster {
	GinkgoHelper()
	c := &cluster{Lab: must(lab.Start(ctx, lab.Options{Programs: programs, Servers: servers})), random: random, services: map[string]netip.Addr{}}
	DeferCleanup(func(ctx SpecContext) error {
		if CurrentSpecReport().Failed() {
			GinkgoWriter.Println(c.Describe(ctx))
		}
		return c.Close()
	})
	c.kubevirt = must(virt.Install(ctx, c.Server))
	Expect(c.Server.ApplyFile(ctx, filepath.Join("..", "sticky", "testdata", "ipamclaims.yaml"))).To(Succeed())
	Expect(c.Operator.Apply(ctx, manifests)).To(Succeed())
	return c
}

func (c *cluster) addNode(ctx context.Context, name string) *lab.Node {
	GinkgoHelper()
	n := must(c.AddNode(ctx, name))
	Expect(n.StartAgent(ctx)).To(Succeed())
	return n
}

// startAgents does not wait for the agents to be ready, so that pods meet them while they start.
func (c *cluster) startAgents(nodes []*lab.Node) {
	GinkgoHelper()
	for _, n := range nodes {
		Expect(n.Agent.Start()).To(Succeed())
	}
}

func (c *cluster) pick(nodes []*lab.Node) *lab.Node { return nodes[c.random.IntN(len(nodes))] }

func (c *cluster) nextSerial() int {
	c.serial++
	return c.serial
}

func isRunning(d *lab.Daemon) bool {
	select {
	case <-d.Done():
		return false
	default:
		return true
	}
}
