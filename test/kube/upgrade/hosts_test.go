// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

var _ = Describe("A released agent", func() {
	It("keeps serving beside hosts, which today's agent obeys", func(ctx SpecContext) {
		const mac = "00:50:56:aa:bb:01"
		ofHost := netip.MustParseAddr("10.64.200.21")
		c := newCluster(ctx, released)
		c.startLoad(ctx)
		c.applyManifests(ctx, today)
		c.apply(ctx, apiserver.Manifest(v1alpha1.KindReservation, "vms", `hosts: [{name: db, mac: "`+mac+`", addresses: [`+ofHost.String()+`]}]`))
		older, newer := c.Nodes[0], c.Nodes[1]
		c.replacePod(ctx, newer, today)

		By("starting a released agent and collector, which then list a reservation without CIDRs")
		Expect(older.Agent.Stop()).To(Succeed())
		c.startAgent(ctx, older, released)
		c.restartCollector(released)
		c.awaitServed(ctx, older)

		object := podOn(newer, "db")
		object.Annotations = map[string]string{multus.DefaultNetworkKey: `[{"name": "pods", "mac": "` + mac + `"}]`}
		Expect(c.start(ctx, newer, object).IPs).To(ContainElement(ofHost))
		c.awaitServed(ctx, older)
		Expect(c.run(ctx, "kubectl get ipreservations.ipam.allod.io vms -o jsonpath='{.spec.hosts[0].mac}'")).To(Equal(mac))
	})
})
