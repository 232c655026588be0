// SPDX-License-Identifier: Apache-2.0

package show

import (
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestWithheldAddress(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.Withhold("10.64.1.5")
	addrs := []netip.Addr{netip.MustParseAddr("10.64.1.5")}
	part, err := readAddresses(t.Context(), s.Cluster, addrs, output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	list, err := findHolders(t.Context(), s.Cluster, part.Snapshot(), addrs, problem.Agent)
	if err != nil {
		t.Fatal(err)
	}
	list.WriteText(t.Output(), output.DefaultWidth)
	row := list.Addresses[0]
	if len(row.UsedBy) != 1 || !strings.Contains(row.Why, "shop/reporter") || !strings.Contains(row.Advice, "agent of node n1") {
		t.Errorf("want only the pod reporter, and what ends the wait: %+v", row)
	}

	for _, o := range []*showOptions{{format: formatTable}, {format: formatNetBox}} {
		l, err := o.listReservations(nil, s.Cluster, part.Snapshot())
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if err := o.write(&text, &text, l); err != nil {
			t.Fatal(err)
		}
		if got := text.String(); strings.Contains(got, "10.64.1.5") || strings.Contains(got, "Allod's own") != (o.format == formatTable) {
			t.Errorf("the reservation is shown as an operator's:\n%s", got)
		}
	}
}

func TestFreeAddressInAClosedBlock(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.Withhold("10.64.7.6")
	lost := datastore.AffinityKey{Owner: block.Host("n1"), CIDR: netip.MustParsePrefix("10.64.7.0/28")}
	s.Put(v1alpha1.FromAffinity(lost, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: 1}))
	addrs := []netip.Addr{netip.MustParseAddr("10.64.7.5"), netip.MustParseAddr("10.64.7.70"), netip.MustParseAddr("10.64.0.9")}
	part, err := readAddresses(t.Context(), s.Cluster, addrs, output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	list, err := findHolders(t.Context(), s.Cluster, part.Snapshot(), addrs, problem.Agent)
	if err != nil {
		t.Fatal(err)
	}
	for i, addr := range addrs {
		if row := list.Addresses[i]; (row.Advice != "") != lost.CIDR.Contains(addr) {
			t.Errorf("%s: %+v", addr, row)
		}
	}
}

func findHolder(t *testing.T, s *clustertest.Server, address string) view.HolderRow {
	t.Helper()
	addrs := []netip.Addr{netip.MustParseAddr(address)}
	part, err := readAddresses(t.Context(), s.Cluster, addrs, output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	list, err := findHolders(t.Context(), s.Cluster, part.Snapshot(), addrs, problem.Agent)
	if err != nil {
		t.Fatal(err)
	}
	return list.Addresses[0]
}

func TestFirstInterfaceIsNoUserInANamedSpace(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.PutVLANs()
	for address, users := range map[string]int{"192.168.10.2": 0, "192.168.10.3": 0, "10.64.1.3": 1} {
		s.PutPodOn("", "other", address)
		if row := findHolder(t, s, address); len(row.UsedBy) != users {
			t.Errorf("want %d users: %+v", users, row)
		}
	}
}

func TestOnlyReportsThatCountExplainAWithheldAddress(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.PutVLANs()
	s.Withhold("10.64.1.5", "10.64.0.2")
	for address, users := range map[string]int{"10.64.1.5": 2, "10.64.0.2": 1} { // only the first is free
		s.PutPodOn("apart", "other", address)
		if row := findHolder(t, s, address); len(row.UsedBy) != users {
			t.Errorf("want %d users: %+v", users, row)
		}
	}
	// The interface of web-1 has a recorded address.
	s.PutPodOn("", "web-1", "10.64.1.5")
	if row := findHolder(t, s, "10.64.1.5"); strings.Contains(row.Why, "web-1") {
		t.Errorf("web-1 is named: %+v", row)
	}
}
