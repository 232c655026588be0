// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

const reservedMAC = "00:50:56:aa:bb:01"

func hostWith(mac string, addrs ...string) (m pool.MACReservation) {
	for _, addr := range addrs {
		m.Addrs = append(m.Addrs, netip.MustParseAddr(addr))
	}
	m.MAC = mac
	return m
}

// addBesideReservations serves r for a pod. It returns the addresses or the error, and the number of reads of the instance.
func addBesideReservations(t *testing.T, r agentapi.AddRequest, pod kube.Meta, listed ...pool.MACReservation) (result string, reads int) {
	a := newAttacher(t, pod, listed...)
	r.Network, r.ContainerID, r.Pod, r.HostMask = "net", "c1", agentapi.Pod{Namespace: "shop", Name: "p", UID: pod.UID}, true
	reply, err := attach(t, a, r)
	reads = a.Pods.Live.(*oneCluster).instanceReads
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
	own := func(addrs ...string) []pool.MACReservation {
		return []pool.MACReservation{hostWith(reservedMAC, addrs...)}
	}
	for name, tt := range map[string]struct {
		listed            []pool.MACReservation
		mac, pool, static string
		num6              int
		want              string
	}{
		"outside the ranges":           {listed: own("10.1.0.21"), mac: "00-50-56-AA-BB-01", pool: "lan", want: "<10.1.0.21>"},
		"a clone":                      {listed: own("10.1.0.21"), mac: "00:50:56:aa:bb:02", pool: "lan", want: "<10.1.0.101>"},
		"no MAC address":               {listed: own("10.1.0.21"), pool: "lan", want: "<10.1.0.101>"},
		"only IPs of its network":      {listed: own("10.2.0.5", "10.1.0.21", "fd00::8"), mac: reservedMAC, pool: "lan", want: "<10.1.0.21>"},
		"the other family":             {listed: own("10.1.0.21"), mac: reservedMAC, pool: "lan", num6: 1, want: "<10.1.0.21><fd00::8>"},
		"a Manual pool is unnamed":     {listed: own("10.1.0.21"), mac: reservedMAC, want: "<10.0.0.8>"},
		"a pool for other nodes":       {listed: own("10.3.0.21"), mac: reservedMAC, want: "<10.0.0.8>"},
		"a pool for this node":         {listed: own("10.4.0.21"), mac: reservedMAC, pool: "here", want: "<10.4.0.21>"},
		"no automatic range":           {listed: own("10.2.0.21"), mac: reservedMAC, pool: "closed", want: "<10.2.0.21>"},
		"another tenant's range":       {listed: own("10.1.0.200"), mac: reservedMAC, pool: "lan", want: "namespaceSelector"},
		"its own request wins":         {listed: own("10.1.0.21"), mac: reservedMAC, pool: "lan", static: "10.1.0.101", want: "<10.1.0.101>"},
		"it names its host's IP":       {listed: own("10.1.0.21"), mac: reservedMAC, pool: "lan", static: "10.1.0.21", want: "<10.1.0.21>"},
		"it names another's IP":        {listed: own("10.1.0.21"), pool: "lan", static: "10.1.0.21", want: reservedMAC},
		"its IP has two hosts":         {listed: own("10.1.0.100"), mac: reservedMAC, pool: "lan", want: "02:00:00:00:00:00"},
		"it has two IPs":               {listed: own("10.1.0.21", "10.1.0.22"), mac: reservedMAC, pool: "lan", want: "<10.1.0.21>"},
		"only its second IP conflicts": {listed: own("10.1.0.21", "10.1.0.100"), mac: reservedMAC, pool: "lan", want: "<10.1.0.21>"},
		"another range is named":       {listed: own("10.2.0.20"), mac: reservedMAC, pool: "closed/x", want: "<10.2.0.20>"},
		"its pool is disabled":         {listed: own("10.5.0.21"), mac: reservedMAC, pool: "off lan", want: "disabled"},
		"the conflict is another's":    {listed: own("10.1.0.100"), mac: "00:50:56:aa:bb:02", pool: "lan", want: "<10.1.0.101>"},
	} {
		r := agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "net2"}, Num4: 1, Num6: tt.num6, Pools4: strings.Fields(tt.pool)}
		if tt.static != "" {
			r.Addrs = []netip.Addr{netip.MustParseAddr(tt.static)}
		}
		pod := kube.Meta{UID: "u1", Networks: multus.ParseNetworks(`[{"name": "a", "mac": "02:00:00:00:00:00"}, {"name": "b", "mac": "`+tt.mac+`"}]`, "shop")}
		got, _ := addBesideReservations(t, r, pod, tt.listed...)
		if isServed := strings.HasPrefix(got, "<"); (isServed && got != tt.want) || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestLauncherFindsItsHostWithoutAnotherRead(t *testing.T) {
	r := agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "eth0"}, Num4: 1, Pools4: []string{"lan"}}
	pod := kube.Meta{UID: "u1", Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi"}}
	if got, reads := addBesideReservations(t, r, pod, hostWith(reservedMAC, "10.1.0.21")); got != "<10.1.0.21>" || reads != 1 {
		t.Errorf("got %s after %d reads", got, reads)
	}
	pod.Launcher.MigrationUID = "m"
	if got, _ := addBesideReservations(t, r, pod, hostWith(reservedMAC, "10.1.0.100")); !strings.HasPrefix(got, "<") {
		t.Errorf("a conflict stops a migration: %s", got)
	}
}
