// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/testbed"
)

// leakGracePeriod is the shortest time that the collector accepts for the IPs of VMs.
const leakGracePeriod = 5 * time.Minute

// backNetwork is a second, dual-stack subnet on the LAN, with reservations.
const backNetwork = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: back }
spec: { cidr: 192.168.20.0/24, assignmentMode: Manual }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: back6 }
spec: { cidr: "fd00:20::/120", assignmentMode: Manual }
---
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: back, namespace: shop }
spec:
  config: |
    { "cniVersion": "1.0.0", "name": "back", "type": "bridge", "bridge": "br0",
      "ipam": { "type": "allod", "families": ["IPv4", "IPv6"], "ipv4Pools": ["back"], "ipv6Pools": ["back6"], "routes": [] } }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: { name: back }
spec:
  hosts:
    - { name: db-back, mac: "02:00:00:00:20:21", addresses: [192.168.20.21] }
    - { name: db-late, mac: "02:00:00:00:20:22", addresses: [192.168.20.22] }
`

// plainNetwork has no IPAM, until servedNetwork replaces it.
const plainNetwork = `
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: plain, namespace: shop }
spec:
  config: '{ "cniVersion": "1.0.0", "name": "plain", "type": "bridge", "bridge": "br0", "ipam": {} }'
`

const servedNetwork = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: plain }
spec: { cidr: 192.168.30.0/24, assignmentMode: Manual }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: { name: plain }
spec:
  hosts: [{ mac: "02:00:00:00:30:41", addresses: [192.168.30.41] }]
---
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: plain, namespace: shop }
spec:
  config: |
    { "cniVersion": "1.0.0", "name": "plain", "type": "bridge", "bridge": "br0",
      "ipam": { "type": "allod", "ipv4Pools": ["plain"], "routes": [], "probe": true } }
`

// plug returns the patch that adds an interface to a VM.
func plug(name, network, mac string) string {
	return fmt.Sprintf(`{"op": "add", "path": "/spec/template/spec/networks/-", "value": {"name": %q, "multus": {"networkName": %q}}},
		{"op": "add", "path": "/spec/template/spec/domain/devices/interfaces/-", "value": {"name": %[1]q, "bridge": {}, "macAddress": %[3]q}}`, name, network, mac)
}

const unplugSecond = `{"op": "add", "path": "/spec/template/spec/domain/devices/interfaces/1/state", "value": "absent"}`

// hotPlug patches the interfaces of a running VM, and waits until it has only these, after the migration.
func (v *vm) hotPlug(ctx context.Context, patch string, want ...string) {
	GinkgoHelper()
	v.expectMigration(ctx, func() { v.patch(ctx, patch) })
	v.site.await(ctx, "kubectl -n shop get vm "+v.name+" -o 'jsonpath={.spec.template.spec.networks[*].name}'", Equal(strings.Join(want, " ")))
}

// awaitLink returns the guest's name for the interface with this MAC address.
func (v *vm) awaitLink(ctx context.Context, mac string) (link string) {
	GinkgoHelper()
	Eventually(ctx, func() string {
		link = v.run(ctx, "grep -l "+mac+" /sys/class/net/*/address | cut -d/ -f5")
		return link
	}).Should(HavePrefix("eth"))
	return link
}

// expectAddress waits until the guest has an IPv4 address on the interface with this MAC address.
func (v *vm) expectAddress(ctx context.Context, mac string, matcher OmegaMatcher) {
	GinkgoHelper()
	link := v.awaitLink(ctx, mac)
	Eventually(ctx, func() string { return v.run(ctx, "ip -4 -o address show dev "+link) }).Should(And(ContainSubstring(" inet "), matcher))
}

const cloneDB = `
apiVersion: clone.kubevirt.io/v1beta1
kind: VirtualMachineClone
metadata: { name: copy, namespace: shop }
spec:
  source: { apiGroup: kubevirt.io, kind: VirtualMachine, name: db }
  target: { apiGroup: kubevirt.io, kind: VirtualMachine, name: copy }
`

const snapshotDB = `
apiVersion: snapshot.kubevirt.io/v1beta1
kind: VirtualMachineSnapshot
metadata: { name: db, namespace: shop }
spec:
  source: { apiGroup: kubevirt.io, kind: VirtualMachine, name: db }
`

const restoreDB = `
apiVersion: snapshot.kubevirt.io/v1beta1
kind: VirtualMachineRestore
metadata: { name: db, namespace: shop }
spec:
  target: { apiGroup: kubevirt.io, kind: VirtualMachine, name: db }
  virtualMachineSnapshotName: db
`

// createLikeTutorial starts a VM that differs from the tutorial's by its name and MAC address.
func (s *site) createLikeTutorial(ctx context.Context, name, mac string) {
	GinkgoHelper()
	s.apply(ctx, strings.NewReplacer("name: db", "name: "+name, reservedMAC, mac).Replace(suite.ManualBlock(s.readSection(tutorial, stepVM), "yaml")))
}

func (s *site) listAllocated(ctx context.Context) string {
	GinkgoHelper()
	return suite.Must(s.read(ctx, "kubectl allod show addresses"))
}

var _ = Describe("Beside another CNI plugin, a VM on the LAN", Ordered, ContinueOnFailure, func() {
	var (
		s                    *site
		db, deleted, stopped *vm
	)
	BeforeAll(func(ctx SpecContext) {
		s = startSite(ctx, testbed.Options{OtherCNI: true, HasMutatingPolicies: true})
		s.installKubeVirt(ctx, kubeadm.ThinMultus, "Snapshot")
		s.installAllod(ctx)
		s.run(ctx, "kubectl allod configure --leak-grace-period "+leakGracePeriod.String())
		s.buildBridges(ctx)
		s.addPools(ctx, func() { s.follow(ctx, stepNetwork) })
		db = s.followFromVM(ctx)
	})
	BeforeEach(func(ctx SpecContext) { s.watchAlarms(ctx) })
	JustAfterEach(func(ctx SpecContext) { s.describeFailure(ctx) })
	AfterEach(func() { s.stopAlarms() })

	It("gets an IP of the automatic range if it has no reservation", func(ctx SpecContext) {
		s.createLikeTutorial(ctx, "deleted", "02:00:00:00:10:98")
		s.createLikeTutorial(ctx, "stopped", "02:00:00:00:10:99")
		deleted, stopped = s.findVM(ctx, "deleted", db.client), s.findVM(ctx, "stopped", db.client)
		Expect([]string{deleted.ip.String(), stopped.ip.String()}).To(HaveEach(MatchRegexp(`^192\.168\.10\.1\d\d$`)))

		// Their grace period passes during the next specs.
		stopped.stop(ctx)
		defer deleted.beginSlowMigration(ctx)()
		deleted.delete(ctx)
	})

	It("keeps a connection through migrations back and forth", func(ctx SpecContext) {
		db.migrateRepeatedly(ctx, measuredMigrations, func() {})
		db.expectConfigured(ctx)
	})

	It("reaches a pod on the same card", func(ctx SpecContext) { db.putPodBeside(ctx) })

	It("waits with a migration until the other node has its bridge again", func(ctx SpecContext) {
		expectOpen := openConnection(ctx, db.client, db.ip)
		_, target := db.findNodes(ctx)
		s.stopAlarms()
		suite.Must(target.Run(ctx, "ip link delete br0"))
		Eventually(ctx, s.listFindings).Should(ContainElement(HaveField("Code", "NodeLacksBridge")))
		db.expectMigration(ctx, func() {
			db.virtctl(ctx, "migrate")
			s.await(ctx, "kubectl allod explain vm shop/db | tr -s ' \\n' ' '", ContainSubstring("br0 has no uplink"))
			expectOpen()
			suite.Must(target.Run(ctx, "ip link set eth1 master br0"))
		})
		expectOpen()
	})

	It("loses no packet in migrations that are cancelled", func(ctx SpecContext) { db.cancelMigrations(ctx) })

	It("keeps its IP through a forced restart, a restart during a migration, and a start on the other node", func(ctx SpecContext) {
		db.restart(ctx, func() { db.virtctl(ctx, "restart --force --grace-period=0") })
		db.restart(ctx, func() {
			defer db.beginSlowMigration(ctx)()
			db.virtctl(ctx, "restart")
		})
		own, other := db.findNodes(ctx)
		db.restart(ctx, func() {
			db.stop(ctx)
			s.run(ctx, "kubectl cordon "+own.Station.Name)
			db.virtctl(ctx, "start")
		})
		s.run(ctx, "kubectl uncordon "+own.Station.Name)
		Expect(db.readInstance(ctx, "{.status.nodeName}")).To(Equal(other.Station.Name))
	})

	It("keeps a connection while its node is drained", func(ctx SpecContext) {
		db.patch(ctx, `{"op": "add", "path": "/spec/template/spec/evictionStrategy", "value": "LiveMigrate"}`)
		db.restart(ctx, func() { db.virtctl(ctx, "restart") })
		db.moveTo(ctx, s.Nodes[1])
		expectOpen := openConnection(ctx, db.client, db.ip)
		db.expectMigration(ctx, func() { s.run(ctx, "kubectl drain node-b --ignore-daemonsets --delete-emptydir-data --timeout 5m") })
		s.run(ctx, "kubectl uncordon node-b")
		expectOpen()
	})

	It("gets the reserved IP on a hot-plugged interface, keeps it in a migration, and runs on without it", func(ctx SpecContext) {
		s.addPools(ctx, func() { s.apply(ctx, backNetwork) })
		suite.Must(s.Router.Run(ctx, "ip address add 192.168.20.1/24 dev lan"))
		expectOpen := openConnection(ctx, db.client, db.ip)
		db.hotPlug(ctx, plug("back", "back", "02:00:00:00:20:21"), "lan", "back")
		expectBackOpen := openConnection(ctx, db.client, netip.MustParseAddr("192.168.20.21"))
		db.migrate(ctx)
		expectBackOpen()
		db.hotPlug(ctx, unplugSecond, "lan")
		expectOpen()
	})

	It("heeds the reservations when a hot-plugged interface follows an unplugged one", func(ctx SpecContext) {
		const unreserved, reserved = "02:00:00:00:99:99", "02:00:00:00:20:22"
		db.hotPlug(ctx, plug("other", "back", unreserved), "lan", "other")
		db.expectAddress(ctx, unreserved, Not(ContainSubstring(" 192.168.20.21/")))
		db.hotPlug(ctx, unplugSecond+", "+plug("late", "back", reserved), "lan", "late")
		db.expectAddress(ctx, reserved, ContainSubstring(" 192.168.20.22/"))
		db.hotPlug(ctx, unplugSecond, "lan")
	})

	It("migrates with its connections after a network has gained Allod, with a reservation and a probe", func(ctx SpecContext) {
		const mac, ip = "02:00:00:00:30:41", "192.168.30.41"
		s.apply(ctx, plainNetwork)
		suite.Must(s.Router.Run(ctx, "ip address add 192.168.30.1/24 dev lan"))
		db.hotPlug(ctx, plug("plain", "plain", mac), "lan", "plain")
		Expect(db.run(ctx, "ip address add "+ip+"/24 dev "+db.awaitLink(ctx, mac))).To(BeEmpty())
		expectOpen := openConnection(ctx, db.client, netip.MustParseAddr(ip))
		s.addPools(ctx, func() { s.apply(ctx, servedNetwork) })
		db.migrate(ctx)
		expectOpen()
		s.await(ctx, "kubectl allod who-has "+ip, ContainSubstring("shop/db "))
		db.hotPlug(ctx, unplugSecond, "lan")
	})

	It("has a clone with an IP of the automatic range, which migrates without a MAC address", func(ctx SpecContext) {
		db.stop(ctx)
		s.apply(ctx, cloneDB)
		s.run(ctx, "kubectl -n shop wait vmclone/copy --for condition=Ready --timeout 5m", "virtctl -n shop start copy")
		clone := s.findVM(ctx, "copy", db.client)
		Expect(clone.ip.String()).To(MatchRegexp(`^192\.168\.10\.1\d\d$`))
		expectOpen := openConnection(ctx, clone.client, clone.ip)
		clone.migrate(ctx)
		expectOpen()
		clone.delete(ctx)
	})

	It("has its IP after a restore", func(ctx SpecContext) {
		s.apply(ctx, snapshotDB)
		s.run(ctx, "kubectl -n shop wait vmsnapshot/db --for condition=Ready --timeout 5m")
		s.apply(ctx, restoreDB)
		s.run(ctx, "kubectl -n shop wait vmrestore/db --for condition=Ready --timeout 5m")
		db.virtctl(ctx, "start")
		db.expectConfigured(ctx)
	})

	It("waits while another machine has its reserved IP", func(ctx SpecContext) {
		const mac, ip, otherMAC = "02:00:00:00:10:22", "192.168.10.22", "00:50:56:aa:bb:01"
		s.stopAlarms()
		s.run(ctx, fmt.Sprintf(`kubectl patch ipreservation servers --type json -p '[{"op": "add", "path": "/spec/hosts/-", "value": {"mac": %q, "addresses": [%q]}}]'`, mac, ip))
		suite.Must(s.Router.Run(ctx, `ip link add other address "$1" link lan up type macvlan; ip address add "$2/32" dev other
			echo 1 >/proc/sys/net/ipv4/conf/lan/arp_ignore`, otherMAC, ip))
		s.createLikeTutorial(ctx, "imported", mac)
		s.await(ctx, "kubectl allod explain vm shop/imported || true", ContainSubstring(otherMAC))
		suite.Must(s.Router.Run(ctx, "ip link delete other"))
		imported := s.findVM(ctx, "imported", db.client)
		Expect(imported.ip.String()).To(Equal(ip))
		imported.delete(ctx)
	})

	It("keeps its IP without an edit, if it is imported from an export or has run without Allod", func(ctx SpecContext) { s.importVMs(ctx) })

	It("gets the reserved IP of the VM that it replaces, as soon as that VM's sandbox has ended", func(ctx SpecContext) { s.replaceVMs(ctx) })

	It("comes back with its IP after the death of its node", func(ctx SpecContext) {
		db.surviveDeathOfNode(ctx)
	})

	It("loses its IP to the collector when it is deleted, but not while it is stopped", func(ctx SpecContext) {
		// The collector looks every half grace period, so it may notice the deletion that much later.
		Eventually(ctx, s.listAllocated).WithTimeout(2*leakGracePeriod+fixture.Patience).WithPolling(5*time.Second).
			ShouldNot(ContainSubstring("shop/"+deleted.name), "breaks INV-3")
		stopped.virtctl(ctx, "start")
		stopped.expectRunning(ctx)
	})

	It("keeps a connection while Allod is uninstalled, and can come back to Allod", func(ctx SpecContext) {
		stopped.delete(ctx)
		s.run(ctx, "kubectl -n shop delete network-attachment-definitions back plain --ignore-not-found")
		db.leaveAllod(ctx)

		s.installAllod(ctx)
		s.run(ctx, "kubectl apply -f vm-lan.yaml")
		db.migrate(ctx)
	})

	It("ends with the tutorial's last commands", func(ctx SpecContext) {
		s.follow(ctx, "Clean up")
		s.run(ctx, "kubectl wait --for delete --timeout 5m namespace/shop")
	})
})
