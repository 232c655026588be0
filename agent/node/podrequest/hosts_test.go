// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

const hostMAC = "00:50:56:aa:bb:01"

// clusterWithVM has an instance whose eth0 has hostMAC, and counts how often it is read.
type clusterWithVM struct {
	besideCluster
	reads *int
}

func (c clusterWithVM) Instance(_ context.Context, namespace, name string) (vmipam.Instance, error) {
	*c.reads++
	return vmipam.Instance{Namespace: namespace, Name: name, UID: "vmi", VMUID: "vm", Node: "n0", MACs: map[string]string{"eth0": "0050.56AA.BB01"}}, nil
}

func (clusterWithVM) Node(context.Context, string) (kube.Meta, error) { return kube.Meta{}, nil }

func hostWith(mac string, addrs ...string) (h pool.Host) {
	for _, addr := range addrs {
		h.Addrs = append(h.Addrs, netip.MustParseAddr(addr))
	}
	h.MAC = mac
	return h
}

// addBesideHosts serves r for a pod. It returns the addresses or the error, and the number of reads of the instance.
func addBesideHosts(t *testing.T, r agentapi.AddRequest, pod kube.Meta, listed ...pool.Host) (result string, reads int) {
	store := memstore.New(memstore.Options{}).Store()
	for name, spec := range map[string]pool.Spec{
		"pods":   {CIDR: netip.MustParsePrefix("10.0.0.8/32"), BlockSize: 32},
		"six":    {CIDR: netip.MustParsePrefix("fd00::8/128"), BlockSize: 128},
		"zone":   {CIDR: netip.MustParsePrefix("10.3.0.0/24"), NodeSelector: "zone=other"},
		"closed": {CIDR: netip.MustParsePrefix("10.2.0.0/24"), AssignmentMode: pool.Manual, Ranges: []pool.AddressRange{{Name: "x", Addresses: []pool.Interval{"10.2.0.9"}}}},
		"lan": {CIDR: netip.MustParsePrefix("10.1.0.0/24"), AssignmentMode: pool.Manual, RangesOnly: true, Ranges: []pool.AddressRange{
			{Addresses: []pool.Interval{"10.1.0.100-10.1.0.101"}}, {Addresses: []pool.Interval{"10.1.0.200"}, NamespaceSelector: "team=other"},
		}},
	} {
		if _, err := store.Pools.Create(t.Context(), name, pool.Pool{Name: name, Spec: spec.WithDefaults()}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := store.Reservations.Create(t.Context(), "vms", pool.Reservation{Hosts: append(listed, hostWith("02:00:00:00:00:00", "10.1.0.100"))}); err != nil {
		t.Fatal(err)
	}
	c, lib := clusterWithVM{besideCluster{pod: pod}, &reads}, ipam.New(store, ipam.Options{})
	around := Surroundings{Facts: c, Live: c, Node: "n1", IPAM: lib, VMs: vmipam.New(lib, store, nil), Store: store, Log: slog.New(slog.DiscardHandler)}
	r.Network, r.ContainerID, r.Pod, r.HostMask = "net", "c1", agentapi.Pod{Namespace: "shop", Name: "p", UID: pod.UID}, true
	reply, err := (&direct.Service{IPAM: lib, Node: pool.Node{Name: "n1"}, Cluster: around}).Add(t.Context(), r)
	if err != nil {
		return err.Error(), reads
	}
	if reply.Asked != nil {
		t.Errorf("the plugin is told to expect %+v", reply.Asked)
	}
	for _, a := range reply.Addresses {
		result += "<" + a.Addr.String() + ">"
	}
	return result, reads
}

func TestInterfaceAsksForTheAddressesOfItsHost(t *testing.T) {
	own := func(addrs ...string) []pool.Host { return []pool.Host{hostWith(hostMAC, addrs...)} }
	for name, tt := range map[string]struct {
		listed            []pool.Host
		mac, pool, static string
		num6              int
		want              string
	}{
		"outside the ranges":        {listed: own("10.1.0.21"), mac: "00-50-56-AA-BB-01", pool: "lan", want: "<10.1.0.21>"},
		"a clone":                   {listed: own("10.1.0.21"), mac: "00:50:56:aa:bb:02", pool: "lan", want: "<10.1.0.101>"},
		"no MAC address":            {listed: own("10.1.0.21"), pool: "lan", want: "<10.1.0.101>"},
		"only IPs of its network":   {listed: own("10.2.0.5", "10.1.0.21", "fd00::8"), mac: hostMAC, pool: "lan", want: "<10.1.0.21>"},
		"the other family":          {listed: own("10.1.0.21"), mac: hostMAC, pool: "lan", num6: 1, want: "<10.1.0.21><fd00::8>"},
		"a Manual pool is unnamed":  {listed: own("10.1.0.21"), mac: hostMAC, want: "<10.0.0.8>"},
		"a pool for other nodes":    {listed: own("10.3.0.21"), mac: hostMAC, want: "<10.0.0.8>"},
		"no automatic range":        {listed: own("10.2.0.21"), mac: hostMAC, pool: "closed", want: "<10.2.0.21>"},
		"another tenant's range":    {listed: own("10.1.0.200"), mac: hostMAC, pool: "lan", want: "namespaceSelector"},
		"its own request wins":      {listed: own("10.1.0.21"), mac: hostMAC, pool: "lan", static: "10.1.0.101", want: "<10.1.0.101>"},
		"it names its host's IP":    {listed: own("10.1.0.21"), mac: hostMAC, pool: "lan", static: "10.1.0.21", want: "<10.1.0.21>"},
		"it names another's IP":     {listed: own("10.1.0.21"), pool: "lan", static: "10.1.0.21", want: hostMAC},
		"its IP has two hosts":      {listed: own("10.1.0.100"), mac: hostMAC, pool: "lan", want: "02:00:00:00:00:00"},
		"it has two IPs":            {listed: own("10.1.0.21", "10.1.0.22"), mac: hostMAC, pool: "lan", want: "10.1.0.22"},
		"the conflict is another's": {listed: own("10.1.0.100"), mac: "00:50:56:aa:bb:02", pool: "lan", want: "<10.1.0.101>"},
	} {
		r := agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "net2"}, Num4: 1, Num6: tt.num6, Pools4: strings.Fields(tt.pool)}
		if tt.static != "" {
			r.Addrs = []netip.Addr{netip.MustParseAddr(tt.static)}
		}
		pod := kube.Meta{UID: "u1", Networks: selection.Parse(`[{"name": "a", "mac": "02:00:00:00:00:00"}, {"name": "b", "mac": "`+tt.mac+`"}]`, "shop")}
		got, _ := addBesideHosts(t, r, pod, tt.listed...)
		if isServed := strings.HasPrefix(got, "<"); (isServed && got != tt.want) || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestLauncherFindsItsHostWithoutAnotherRead(t *testing.T) {
	r := agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "eth0"}, Num4: 1, Pools4: []string{"lan"}}
	pod := kube.Meta{UID: "u1", Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi"}}
	if got, reads := addBesideHosts(t, r, pod, hostWith(hostMAC, "10.1.0.21")); got != "<10.1.0.21>" || reads != 1 {
		t.Errorf("got %s after %d reads", got, reads)
	}
	pod.Launcher.MigrationUID = "m"
	if got, _ := addBesideHosts(t, r, pod, hostWith(hostMAC, "10.1.0.21", "10.1.0.22")); !strings.HasPrefix(got, "<") {
		t.Errorf("a conflict stops a migration: %s", got)
	}
}
