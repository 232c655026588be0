// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
)

func newOffice(t *testing.T) *clustertest.Server {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	s.PutNodes(nodes)
	s.PutFleetLAN("erp 00:50:56:0a:bb:31 192.168.10.31", "print 00:50:56:0a:bb:73 192.168.10.73", "scan 00:50:56:0a:bb:74 192.168.10.74")
	s.PutMachine(clustertest.Machine{Name: "squatter", IP: "192.168.10.74"})
	s.PutBlock("lan", "192.168.10.75/32", "0 allocated foreign 5 type=foreign mac=00:50:56:0a:bb:75 seenfrom=n0")
	s.PutMachine(clustertest.Machine{Name: "erp", IsVM: true, MAC: "00:50:56:0A:BB:31", IP: "192.168.10.31"})
	s.PutMachine(clustertest.Machine{Name: "copy", IsVM: true, IsStopped: true, MAC: "00-50-56-0a-bb-31"})
	return s
}

// The columns of 04ad5e65 keep their positions in CSV.
func TestInventoryInEachFormat(t *testing.T) {
	s := newOffice(t)
	for _, tt := range []struct {
		command, format string
		want            []string
	}{
		{"show addresses -A", "table", []string{"AGE MAC INTERFACE SOURCE", "00:50:56:0a:bb:31 lan reserved", "eth0 automatic"}},
		{"show addresses --pool v4", "wide", []string{"IF MAC INTERFACE SOURCE", "eth0 automatic"}},
		{"show addresses -A", "csv", []string{",if,vm,sticky,address_space,mac,interface,source ", ",,,00:50:56:0a:bb:31,lan,reserved"}},
		{"show addresses -A", "json", []string{`"interfaceName": "lan", "interfaceMAC": "00:50:56:0a:bb:31", "source": "Reserved"`}},
		{"show reservations", "table", []string{"ADDRESS HOLDER STATE REMARK", "192.168.10.31 VM shop/erp running", "absent"}},
		{"show reservations", "csv", []string{",reserved_cidrs,machine,mac,address,address_space,holder,namespace,state,remark", "192.168.10.31,,VM shop/erp,shop,running,", "192.168.10.73,,,,absent,"}},
		{"show reservations", "json", []string{`"holder": "VM shop/erp", "namespace": "shop", "state": "running"`}},
		{"who-has 0050560abb31", "table", []string{"VM shop/erp, running", "192.168.10.31 (reserved)", "VM shop/copy, stopped", "IPReservation fleet"}},
		{"who-has 0050560abb73 0050560abb99", "table", []string{"No pod or VM has the MAC address 00:50:56:0a:bb:73", "192.168.10.73 for print", "no MAC reservation"}},
		{"who-has 0050560abb74", "table", []string{"allocated to shop/squatter, running"}},
		{"who-has 0050560abb75", "table", []string{"a machine that Allod does not manage", "192.168.10.75"}},
	} {
		out := runWithFormat(t, s, tt.command, tt.format)
		for _, want := range tt.want {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				t.Errorf("%s -o %s lacks %q:\n%s", tt.command, tt.format, want, out)
			}
		}
	}
}

func TestTableOfAPodNetworkListsNoPods(t *testing.T) {
	s := newOffice(t)
	for _, format := range []string{"table", "netbox"} {
		out := runWithFormat(t, s, "show addresses --pool v4", format)
		if lists := s.TakeLists(); lists["pods"] > 0 || strings.Contains(out, "SOURCE") {
			t.Errorf("lists %v for:\n%s", lists, out)
		}
	}
}

func TestWhoHasReadsEachSpellingOfAMAC(t *testing.T) {
	s := newOffice(t)
	macs := []string{"00:50:56:0A:BB:31", "00-50-56-0a-bb-31", "0050.560a.BB31", "0050560ABB31", "0:50:56:a:bb:31"}
	ips := []string{"00:50:56:0a:bb:31:00:01", "00:50:56:0a:bb::31", "::50:56:0a:bb:31"}
	var list view.HolderList
	if err := json.Unmarshal([]byte(runOn(t, s, "who-has "+strings.Join(slices.Concat(macs, ips), " "))), &list); err != nil {
		t.Fatal(err)
	}
	if len(list.MACs) != len(macs) || len(list.Addresses) != len(ips) {
		t.Fatalf("got %+v", list)
	}
	for i, row := range list.MACs {
		if len(row.Hosts) != 1 || len(row.Interfaces) != 2 || row.Interfaces[0].VM != "erp" || row.IsIncomplete {
			t.Errorf("%s: got %+v", macs[i], row)
		}
	}
}

func TestWhoHasShowsTheSpaceAndTheSelectorOfAReservation(t *testing.T) {
	s := newOffice(t)
	s.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
		spec: {addressSpace: red, namespaceSelector: team=a, hosts: [{mac: "02:00:00:00:00:01", addresses: [10.80.0.41]}]}`)
	out := strings.Join(strings.Fields(runWithFormat(t, s, "who-has 020000000001", "table")), " ")
	if !strings.Contains(out, "10.80.0.41 in address space red") || !strings.Contains(out, "team=a") {
		t.Error(out)
	}
}
