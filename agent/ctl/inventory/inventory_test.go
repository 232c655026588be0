// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

type machine = clustertest.Machine

var shorten = strings.NewReplacer("192.168.10.", "", "02:00:00:00:00:", "", "shop/", "").Replace

func mac(last int) string { return fmt.Sprintf("02:00:00:00:00:%02d", last) }
func ip(last int) string  { return fmt.Sprint("192.168.10.", last) }

// newFleet returns a cluster in which the MAC address that ends with N has the reservation of the IP that ends with N.
func newFleet(t *testing.T, reserved []int, machines ...machine) *clustertest.Server {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	s.PutNodes(nodes)
	var hosts []string
	for _, n := range reserved {
		hosts = append(hosts, fmt.Sprintf("m%d %s %s", n, mac(n), ip(n)))
	}
	s.PutFleetLAN(hosts...)
	for _, m := range machines {
		s.PutMachine(m)
	}
	return s
}

func readRecords(t *testing.T, s *clustertest.Server) snapshot.Snapshot {
	t.Helper()
	records, err := s.Cluster.Snapshot(t.Context(), output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func mustRead(t *testing.T, s *clustertest.Server, records snapshot.Snapshot, q Question) Inventory {
	t.Helper()
	inv, err := Read(t.Context(), s.Cluster, records, q)
	if err != nil {
		t.Fatal(err)
	}
	return inv
}

// describeAddresses returns "MAC INTERFACE SOURCE" by the IPs of the pool lan.
func describeAddresses(t *testing.T, s *clustertest.Server) (map[string]string, Inventory) {
	records, q := readRecords(t, s), Question{Addresses: sets.New[Address]()}
	for row := range view.AddressRows(records) {
		q.Addresses.Insert(AddressOf(row))
	}
	inv, got := mustRead(t, s, records, q), map[string]string{}
	for row := range view.AddressRows(records) {
		if row = inv.Complete(row); row.Pool == "lan" {
			got[shorten(row.Address)] = shorten(row.InterfaceMAC + " " + row.InterfaceName + " " + row.SourceName())
		}
	}
	return got, inv
}

// describeHolders returns "HOLDER, STATE, REMARK" by the reserved IPs.
func describeHolders(t *testing.T, s *clustertest.Server) map[string]string {
	records := readRecords(t, s)
	var machines []Machine
	for _, space := range records.Spaces() {
		for _, e := range pool.ListMACEntries(space.Reservations...) {
			machines = append(machines, Machine{new(view.NewMACReservationRow(e, space))})
		}
	}
	mustRead(t, s, records, AskAbout(machines)).AddHolders(records, machines)
	got := map[string]string{}
	for _, m := range machines {
		got[m.AddressSpace+shorten(m.Address.String())] = shorten(m.Holder + ", " + m.State + ", " + m.Remark)
	}
	return got
}

func expect(t *testing.T, got, want map[string]string) {
	t.Helper()
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestInterfacesAndSources(t *testing.T) {
	static := func(last int) map[string]string { return map[string]string{annotation.AddrsKey: ip(last)} }
	s := newFleet(t, []int{1, 2, 3, 4, 5},
		machine{Name: "erp", IsVM: true, MAC: strings.ReplaceAll(mac(1), ":", "-"), IP: ip(1)},
		machine{Name: "archive", IsVM: true, IsStopped: true, MAC: mac(2), IP: ip(2)},
		machine{Name: "camera", MAC: mac(3), IP: ip(3)},
		machine{Name: "early", IsVM: true, MAC: mac(4), IP: ip(104)},
		machine{Name: "overrides", IsVM: true, MAC: mac(5), IP: ip(105), Annotations: static(105)},
		machine{Name: "halted", IsVM: true, IsStopped: true, IP: ip(106), Annotations: static(106)},
		machine{Name: "plain", IsVM: true, ReportedMAC: mac(7), IP: ip(107)},
		machine{Name: "dns", ReportedMAC: mac(8), IP: ip(108), Annotations: static(108)},
		machine{Name: "job", IP: ip(109)},
		machine{Name: "replaced", IsVM: true, IsStopped: true, MAC: mac(10), IP: ip(110)},
	)
	s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: replaced, uid: other},
		spec: {template: {spec: {networks: [{name: lan, multus: {networkName: lan}}], domain: {devices: {interfaces: [{name: lan, macAddress: "02:00:00:00:00:11"}]}}}}}`)
	s.PutBlock("lan", ip(111)+"/32", "0 allocated shop.db-0 5 type=sticky net=lan pod=shop/db-0 if=net1 keeper=StatefulSet.apps/db retention=Retain")
	got, inv := describeAddresses(t, s)
	expect(t, got, map[string]string{
		"1": "01 lan reserved", "2": "02 lan reserved", "3": "03 net1 reserved",
		"104": "04 lan ", "105": "05 lan static", "106": " lan static", "107": "07 lan sticky",
		"108": "08 net1 static", "109": " net1 automatic", "110": "  ", "111": "  sticky",
	})
	if inv.Unknown != "" {
		t.Error(inv.Unknown)
	}
}

func TestHoldersOfReservations(t *testing.T) {
	s := newFleet(t, []int{1, 2, 3, 4, 5, 6, 7, 8, 9},
		machine{Name: "erp", IsVM: true, MAC: mac(1), IP: ip(1)},
		machine{Name: "archive", IsVM: true, IsStopped: true, MAC: mac(2), IP: ip(2)},
		machine{Name: "camera", MAC: mac(3), IP: ip(3)},
		machine{Name: "early", IsVM: true, MAC: mac(4), IP: ip(104)},
		machine{Name: "copied", IsVM: true, IsStopped: true, MAC: mac(5)},
		machine{Name: "squatter", ReportedMAC: mac(66), IP: ip(6)},
		machine{Name: "original", IsVM: true, MAC: mac(7), IP: ip(7)},
		machine{Name: "clone", IsVM: true, IsStopped: true, MAC: mac(7)},
	)
	s.PutBlock("lan", ip(9)+"/32", "0 allocated lan.shop-gone 5 type=vm net=lan pod=shop/ if=eth0 vm=gone vmuid=vm-gone")
	expect(t, describeHolders(t, s), map[string]string{
		"1": "VM erp, running, ", "2": "VM archive, stopped, ", "3": "camera, running, ",
		"4": "VM early, running, does not have this IP, but 104",
		"5": "VM copied, stopped, does not have this IP",
		"6": "squatter, running, has another MAC address, 66",
		"7": "VM original, running, the reserved MAC address is set on VM clone",
		"8": ", absent, ", "9": "VM gone, deleted, ",
	})
}

func TestWhatCannotBeReadIsUnknown(t *testing.T) {
	for resource, want := range map[string][2]map[string]string{
		"pods":            {{"1": "01 lan ", "2": "  "}, {"1": "VM erp, running, ", "2": "camera, unknown, ", "3": ", unknown, "}},
		"virtualmachines": {{"1": "  ", "2": "02 net1 reserved"}, {"1": "VM erp, unknown, ", "2": "camera, running, ", "3": ", unknown, "}},
		"namespaces":      {{"1": "01 lan ", "2": "02 net1 "}, {"1": "VM erp, running, ", "2": "camera, running, ", "3": ", absent, "}},
	} {
		t.Run(resource, func(t *testing.T) {
			s := newFleet(t, []int{1, 2, 3}, machine{Name: "erp", IsVM: true, MAC: mac(1), IP: ip(1)}, machine{Name: "camera", MAC: mac(2), IP: ip(2)})
			s.Refuse(resource)
			got, inv := describeAddresses(t, s)
			expect(t, got, want[0])
			expect(t, describeHolders(t, s), want[1])
			if !strings.Contains(inv.Unknown, resource) {
				t.Errorf("the reason is %q", inv.Unknown)
			}
		})
	}
}

func TestTenantSeesItsOwnNamespace(t *testing.T) {
	s := newFleet(t, []int{1, 2, 3, 4}, machine{Name: "erp", IsVM: true, MAC: mac(1), IP: ip(1)}, machine{Name: "camera", MAC: mac(2), IP: ip(2)})
	s.PutBlock("lan", ip(3)+"/32", "0 allocated lan.bank-db 5 type=vm net=lan pod=bank/ if=eth0 vm=db vmuid=vm-db")
	s.Refuse("secrets")
	s.Intercept = func(r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "allod") && !strings.Contains(r.URL.Path, "/namespaces/shop") {
			r.URL.Path = "/api/v1/secrets"
		}
		return true
	}
	expect(t, describeHolders(t, s), map[string]string{"1": "VM erp, running, ", "2": "camera, running, ", "3": "VM bank/db, unknown, ", "4": ", unknown, "})
	got, _ := describeAddresses(t, s)
	expect(t, got, map[string]string{"1": "01 lan reserved", "2": "02 net1 reserved", "3": "  "})
}

func TestClusterWithoutKubeVirt(t *testing.T) {
	s := newFleet(t, []int{1})
	s.Intercept = func(r *http.Request) bool { return !strings.Contains(r.URL.Path, "kubevirt.io") }
	expect(t, describeHolders(t, s), map[string]string{"1": ", absent, "})
	s.PutBlock("lan", ip(1)+"/32", "0 allocated lan.shop-erp 5 type=vm net=lan pod=shop/ if=eth0 vm=erp vmuid=vm-erp")
	expect(t, describeHolders(t, s), map[string]string{"1": "VM erp, unknown, "}) // INV-2
}

func TestRequestsDoNotGrowWithTheMachines(t *testing.T) {
	count := func(n int) int32 {
		var reserved []int
		var machines []machine
		for i := 1; i <= n; i++ {
			reserved = append(reserved, i)
			machines = append(machines, machine{Name: fmt.Sprint("m", i), IsVM: i%3 > 0, IsStopped: i%3 == 1, MAC: mac(i), IP: ip(i)})
		}
		s := newFleet(t, reserved, machines...)
		var requests atomic.Int32
		s.Intercept = func(*http.Request) bool { return requests.Add(1) > 0 }
		describeAddresses(t, s)
		describeHolders(t, s)
		return requests.Load()
	}
	if few, many := count(3), count(60); few != many {
		t.Errorf("%d requests for 3 machines, and %d for 60", few, many)
	}
}

func TestRenamedInterfaceHasItsReservedIP(t *testing.T) {
	s := newFleet(t, []int{1}, machine{Name: "erp", IsVM: true, IsStopped: true, MAC: mac(1)})
	s.PutBlock("lan", ip(1)+"/32", "0 allocated lan.shop-erp 5 type=vm net=lan pod=shop/ if=pod3e23e816003 vm=erp vmuid=vm-erp")
	got, _ := describeAddresses(t, s)
	expect(t, got, map[string]string{"1": "01 lan reserved"})
}

func reserve(s *clustertest.Server, name, fields, mac, addr string) {
	s.PutYAML(fmt.Sprintf("apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: %s}, spec: {%s, hosts: [{mac: %q, addresses: [%s]}]}", name, fields, mac, addr))
}

func TestHolderIsOfTheSameAddressSpace(t *testing.T) {
	s := newFleet(t, []int{1})
	s.PutGuestInSpace("red", machine{Name: "r", MAC: mac(1)})
	s.PutGuestInSpace("blue", machine{Name: "b", MAC: mac(1), IsStopped: true})
	s.PutGuestInSpace("green", machine{Name: "g", MAC: mac(2), IsStopped: true})
	reserve(s, "red", "addressSpace: red", mac(1), "10.80.0.100")
	reserve(s, "blue", "addressSpace: blue", mac(1), "10.80.0.100")
	reserve(s, "green", `addressSpace: ""`, mac(2), "10.80.0.2")
	expect(t, describeHolders(t, s), map[string]string{
		"1": ", absent, ", "red10.80.0.100": "VM r, running, ", "blue10.80.0.100": "VM b, stopped, does not have this IP",
		"10.80.0.2": "VM g, stopped, does not have this IP",
	})
}

func TestHolderInAnExcludedNamespace(t *testing.T) {
	const excluded = "the namespaceSelector excludes its namespace"
	s := newFleet(t, nil, machine{Name: "copy", IsVM: true, IsStopped: true, MAC: mac(1)}, machine{Name: "early", IsVM: true, IsStopped: true, MAC: mac(2), IP: ip(2)},
		machine{Name: "clone", IsVM: true, IsStopped: true, MAC: mac(3)})
	s.PutYAML("apiVersion: v1, kind: Namespace, metadata: {name: zoo, labels: {team: a}}")
	s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: zoo, name: real, uid: real},
		spec: {template: {spec: {networks: [{name: lan, multus: {networkName: shop/lan}}], domain: {devices: {interfaces: [{name: lan, macAddress: "` + mac(3) + `"}]}}}}}`)
	for n := 1; n <= 3; n++ {
		reserve(s, fmt.Sprint("r", n), "namespaceSelector: team=a", mac(n), ip(n))
	}
	expect(t, describeHolders(t, s), map[string]string{
		"1": ", absent, the reserved MAC address is set on VM copy (in an excluded namespace)", "2": "VM early, stopped, " + excluded,
		"3": "VM zoo/real, stopped, does not have this IP; the reserved MAC address is set on VM clone (in an excluded namespace)",
	})
}
