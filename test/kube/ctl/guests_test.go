// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

var _ = Describe("status about a guest on a LAN", func() {
	const mac, link = "02:00:00:00:10:21", "pod094a367b026"
	var (
		t    testing.TB
		o    *operator
		db   guest
		addr netip.Addr
	)
	// run starts the VM with only the LAN, and returns its IP there.
	run := func(ctx SpecContext) netip.Addr {
		pod, err := db.Start(ctx, "node-a")
		must(t, err)
		must(t, db.PatchInstance(ctx, fixture.Object{"spec": json.RawMessage(`{"networks": [{"name": "lan", "multus": {"networkName": "vm-lan"}}],
			"domain": {"devices": {"interfaces": [{"name": "lan", "bridge": {}, "macAddress": "` + mac + `"}]}}}`)}))
		report(t, sandboxOf(pod, link), corev1.PodRunning, netip.MustParseAddr("172.30.0.2"))
		return db.add(pod, link)
	}
	reserve := func(ip, selector string) {
		must(t, server.Apply(t.Context(), []byte(apiserver.Manifest(v1alpha1.KindReservation, "vms",
			fmt.Sprintf("namespaceSelector: %q, hosts: [{mac: %q, addresses: [%s]}]", selector, mac, ip)))))
	}
	// listFindings returns the state, the code and the pods of each finding about reservations or guests.
	listFindings := func() (all []string) {
		var status struct {
			Findings []struct {
				Code, State string
				Pods        []string
			}
		}
		must(t, json.Unmarshal([]byte(o.run("", "status", "-o", "json").lacks("no permission").out), &status))
		for _, f := range status.Findings {
			if strings.HasPrefix(f.Code, "Reservation") || strings.HasPrefix(f.Code, "Guest") {
				Expect(f.Pods).To(ConsistOf(namespace + "/" + db.Pod.Name))
				all = append(all, f.State+" "+f.Code)
			}
		}
		return all
	}
	const ofDNS = "note GuestHasClusterDNS"

	BeforeEach(func(ctx SpecContext) {
		t = GinkgoTB()
		empty(t)
		account(t, "guests", nil).apply(poolManifest("lan", "cidr: 192.168.10.0/24, gateway: 192.168.10.1") +
			poolManifest("pods", "cidr: 10.64.0.0/24, vxlanMode: Always, nodeSelector: unused")).ends(0)
		o = account(t, "guests", rulesOf(t, "viewer.yaml"))
		node(t, "node-a", "machine-a", true)
		node(t, "node-b", "machine-b", true)
		db = newGuest(t, kubeVirt(t), "db")
		db.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": fmt.Sprintf(`[{"name": "vm-lan", "interface": %q, "mac": %q}]`, link, mac)}
		must(t, server.Apply(ctx, []byte(apiserver.NetworksCRD)))
		must(t, server.Apply(ctx, []byte(`{apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: vm-lan},
			spec: {config: '{"cniVersion": "1.0.0", "name": "net", "type": "bridge", "ipam": {"type": "allod", "ipv4Pools": ["lan"]}}'}}`)))
		DeferCleanup(func(ctx SpecContext) {
			must(t, raw.Resource(apiserver.Networks).Namespace(namespace).Delete(ctx, "vm-lan", deleteNow))
		})
		addr = run(ctx)
	})

	It("warns, as explain does, until the VM has its reserved IP, and not while it is stopped", func(ctx SpecContext) {
		Expect(listFindings()).To(ConsistOf(ofDNS))
		reserve("192.168.10.231", "")
		Expect(listFindings()).To(ConsistOf(ofDNS, "warning ReservationNotApplied"))
		o.explain("vm shop/db").ends(0, "nterface lan has "+addr.String()+", and not 192.168.10.231", "DNS servers: the cluster's")

		By("naming the VM once during a migration")
		m, err := db.Migrate(ctx, "node-b")
		must(t, err)
		Expect(db.add(m.Target, link)).To(Equal(addr))
		report(t, sandboxOf(m.Target, link), corev1.PodRunning, netip.MustParseAddr("172.30.0.3"))
		Expect(listFindings()).To(ConsistOf(ofDNS, "warning ReservationNotApplied"))

		reserve(addr.String(), "")
		Expect(listFindings()).To(ConsistOf(ofDNS))

		reserve("192.168.10.231", "")
		must(t, db.Stop(ctx))
		Expect(listFindings()).To(BeEmpty())
	})

	It("advises no restart to a holder whose namespace the reservation excludes", func() {
		reserve(addr.String(), "team=a")
		Expect(listFindings()).To(ConsistOf(ofDNS, "warning ReservationBlocked"))
		o.explain("vm shop/db").ends(0, "next start will fail", "survive a restart: no")
	})
})
