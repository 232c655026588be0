// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kubestore"
	pools "github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

var _ = It("LoadBalancer rights are optional: without them the collector is ready and collects", func() {
	n := withReplica()
	kept := n.create("kept").awaitAddrs(anyV4)[0]
	small.stop()
	restore := func() { Expect(small.server.ApplyFile(small.ctx, rbacFile())).To(Succeed()) }
	DeferCleanup(restore)
	Expect(small.server.ApplyFile(small.ctx, "testdata/role-without-services.yaml")).To(Succeed())
	waiting, leaked := n.create("waiting"), small.leakPodAddress()

	small.start(1)
	small.await(func() error {
		return InterceptGomegaFailure(func() {
			Expect(small.replicas[0].Log()).To(And(
				MatchRegexp(`permissions are missing.*services/status`), ContainSubstring("leaked address released")))
		})
	})
	Expect(small.slots()).NotTo(HaveKey(leaked))
	Expect(small.replicas[0].AwaitReady(small.ctx)).To(Succeed())
	Expect(small.slots()).To(HaveKey(kept), "the address of a Service was released: breaks INV-2")
	Expect(waiting.get().Status).To(BeZero())

	restore()
	small.restart() // a running replica tries a refused watch again only after up to a minute
	waiting.awaitAddrs(anyV4)
})

// leakPodAddress gives an address to a pod that does not exist.
func (c *cluster) leakPodAddress() string {
	const node = "node-a"
	c.apply(lab.Pool("pods", "10.64.0.0/24", ""), lab.Configuration("leakGracePeriod: 1s"))
	suite.Must(c.server.CreateNode(c.ctx, apiserver.Node(node)))
	store := suite.Must(kubestore.New(c.server.Config(), kubestore.Options{}))
	defer store.Close()
	return suite.Must(ipam.New(store.Store(), ipam.Options{Clock: store}).Attach(c.ctx, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pools.Node{Name: node}, Use: pools.UseWorkload,
		Owner: block.Owner{
			Network: "net", Namespace: "default", Pod: "gone", PodUID: "95f1c2d4-0c1e-4f6d-8b2a-000000000001",
			ContainerID: fixture.Digest("gone"), IfName: "eth0", Node: node,
		},
	}})).V4[0].Addr.String()
}
