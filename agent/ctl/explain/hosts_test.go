// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func TestInterfaceWithAnotherAddressThanItsHost(t *testing.T) {
	const mac = "00:50:56:aa:bb:01"
	for _, tt := range []struct { // the pod has 10.1.0.5, and pod shop/other has 10.1.0.7
		ofHost, multus, ipAddrs, want string
		afterRestart                  survival
	}{
		{"10.1.0.5", "", "", "", survives},
		{"fd00::5", "", "", "", survives},
		{"10.1.0.6", "", "", "next start", survivesNot},
		{"10.1.0.7", "", "", "pod shop/other has", survivesNot},
		{"10.1.0.5 10.1.0.6", "", "", "will fail", survivesNot},
		{"10.1.0.63", "", "", "broadcast", survivesNot},
		{"10.9.0.6", "", "", "only if it lies in a pool", survives},
		{"10.1.0.6", "", "10.1.0.5", annotation.AddrsKey, survives},
		{"10.1.0.6", `, "ips": ["10.1.0.5/26"]`, "", "Multus", survives},
	} {
		cidr, now := netip.MustParsePrefix("10.1.0.0/26"), time.Unix(1e9, 0)
		b, errNew := block.New(cidr, block.Host("n1"), 1, now)
		b, _, err := b.Assign(block.AddrAt(cidr, 5), block.Request{Handle: "h", Type: block.Workload, Now: now, Owner: block.Owner{PodUID: "u1", IfName: "net1"}})
		b, _, errOther := b.Assign(block.AddrAt(cidr, 7), block.Request{Handle: "o", Type: block.Workload, Now: now, Owner: block.Owner{Namespace: "shop", Pod: "other"}})
		if err := errors.Join(errNew, err, errOther); err != nil {
			t.Fatal(err)
		}
		k := requestCase{pod: kube.Meta{UID: "u1", Networks: selection.Parse(`[{"name": "lan", "mac": "`+mac+`"`+tt.multus+`}]`, "shop")}}
		if tt.ipAddrs != "" {
			k.pod.Annotations = map[string]string{annotation.AddrsKey: tt.ipAddrs}
		}
		k.s.Blocks, k.s.Pools = []snapshot.Block{{Block: b.Relabel("lan", nil)}}, []pool.Pool{{Name: "lan", Spec: pool.Spec{CIDR: cidr}.WithDefaults()}}
		host := pool.Host{MAC: mac}
		for addr := range strings.FieldsSeq(tt.ofHost) {
			host.Addrs = append(host.Addrs, netip.MustParseAddr(addr))
		}
		k.s.Reservations = []pool.Reservation{{Name: "vms", Hosts: []pool.Host{host}}}
		got, afterRestart := k.explainHosts(k.listPlaces(), vmipam.Instance{})
		if (len(got) == 0) != (tt.want == "") || !strings.Contains(fmt.Sprint(got), tt.want) || afterRestart != tt.afterRestart {
			t.Errorf("%+v: %v, %s", tt, got, afterRestart)
		}
	}
}

func TestStoppedVMThatItsHostKeepsFromStarting(t *testing.T) {
	for want, listed := range map[string]string{ // the VM has 10.64.99.0
		"two MAC addresses":  `{mac: "02:00:00:00:00:0a", addresses: [10.64.99.0]}, {mac: "02:00:00:00:00:0b", addresses: [10.64.99.0]}`,
		"pod shop/other has": `{mac: "02:00:00:00:00:0a", addresses: [10.64.98.5]}`,
	} {
		s := clustertest.NewCluster(t, 16)
		for _, fields := range []string{
			`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: db, uid: db}, spec: {template: {spec:
				{networks: [{name: lan, multus: {}}], domain: {devices: {interfaces: [{name: lan, macAddress: 02-00-00-00-00-0A}]}}}}}`,
			`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms}, spec: {hosts: [` + listed + `]}`,
			`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-99-0-28}, spec: {format: 1, cidr: 10.64.99.0/28, sequence: "5", queue: 1-15,
				slots: [0 allocated lan.c 5 type=vm vm=db vmuid=db pod=shop/ net=lan if=net1]}`,
			`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-98-0-28}, spec: {format: 1, cidr: 10.64.98.0/28, sequence: "5", queue: "0-4,6-15",
				slots: [5 allocated lan.d 5 type=workload pod=shop/other uid=o cid=d node=node-12 net=lan if=net1]}`,
		} {
			var object map[string]any
			must(t, yaml.Unmarshal([]byte("{"+fields+"}"), &object))
			s.Put(object)
		}
		_, text := explainObject(t, s, "vm/db", false)
		if text = strings.Join(strings.Fields(text), " "); !strings.Contains(text, want) {
			t.Errorf("want a warning with %q in\n%s", want, text)
		}
	}
}
