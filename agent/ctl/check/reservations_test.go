// SPDX-License-Identifier: Apache-2.0

package check

import (
	"io"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/ipam/block"
)

func TestOtherHoldersOfReservedIPs(t *testing.T) {
	const own, other = "02:00:00:00:00:0a", "02:00:00:00:00:0b"
	const ofPod, ofVM = "type=workload pod=shop/app uid=app cid=c node=n0 net=lan if=net1", "type=vm vm=app vmuid=app pod=shop/ net=lan if=net1"
	pod := func(mac string) string {
		return `apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: app, annotations: {k8s.v1.cni.cncf.io/networks: '[{"name": "lan", "mac": "` + mac + `"}]'}}`
	}
	guest := func(mac string) string {
		return `{networks: [{name: b, multus: {}}], domain: {devices: {interfaces: [{name: a}, {name: b, macAddress: "` + mac + `"}]}}}`
	}
	const kubevirt = "apiVersion: kubevirt.io/v1, metadata: {namespace: shop, name: app}, "
	const deleting = `apiVersion: kubevirt.io/v1, metadata: {namespace: shop, name: app, deletionTimestamp: "2027-01-01T00:00:00Z"}, `
	for name, tt := range map[string]struct {
		record, object string
		want           audit.Severity
		says           string
	}{
		"its pod":                    {record: ofPod, object: pod("02-00-00-00-00-0A")},
		"its stopped VM":             {record: ofVM, object: kubevirt + "kind: VirtualMachine, spec: {template: {spec: " + guest(own) + "}}"},
		"its instance":               {record: ofVM, object: kubevirt + "kind: VirtualMachineInstance, spec: " + guest(own)},
		"a pod that is deleted":      {record: ofPod},
		"another pod":                {ofPod, pod(other), audit.SeverityProblem, other},
		"a pod without one":          {ofPod, pod(""), audit.SeverityProblem, "shop/app"},
		"another VM":                 {ofVM, kubevirt + "kind: VirtualMachine, spec: {template: {spec: " + guest(other) + "}}", audit.SeverityProblem, other},
		"an unplugged interface":     {ofVM, kubevirt + "kind: VirtualMachine", audit.SeverityNotice, "shop/app"},
		"a deleted VM":               {record: ofVM},
		"a deleted VM with a claim":  {ofVM + " keeper=" + block.ClaimKind + "/app", "", audit.SeverityNotice, "shop/app"},
		"a VM that is being deleted": {record: ofVM, object: deleting + "kind: VirtualMachine, spec: {template: {spec: " + guest(other) + "}}"},
		"such an instance":           {record: ofVM, object: deleting + "kind: VirtualMachineInstance, spec: " + guest(other)},
		"a tunnel":                   {"type=vxlanTunnelAddress node=n0", "", audit.SeverityProblem, "n0"},
	} {
		t.Run(name, func(t *testing.T) {
			server, _ := clustertest.NewHealthyCluster(t, 1)
			server.PutBlock("v4", "10.64.99.0/28", "2 allocated h 5 "+tt.record)
			server.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms}, spec: {hosts: [{mac: "` + own + `", addresses: [10.64.99.2, 10.64.99.3, 192.0.2.1]}]}`)
			if tt.object != "" {
				server.PutYAML(tt.object)
			}
			s, err := store.ReadCompact(t.Context(), server.Cluster, output.NewProgress(io.Discard))
			if err != nil {
				t.Fatal(err)
			}
			found, err := readReservationFindings(t.Context(), server.Cluster, s)
			if err != nil || len(found) != min(len(tt.want), 1) {
				t.Fatalf("got %+v, %v", found, err)
			}
			for _, f := range found {
				if f.Severity != tt.want || f.Code != audit.HostConflict || !strings.Contains(f.What, "10.64.99.2") || !strings.Contains(f.What, tt.says) {
					t.Errorf("got %+v", f)
				}
			}
		})
	}
}

func TestHolderInAnExcludedNamespace(t *testing.T) {
	for name, tt := range map[string]struct {
		selector, refused string
		isStopped         bool
		want              int
	}{
		"stopped":              {selector: "team=a", isStopped: true, want: 1},
		"running":              {selector: "team=a", want: 1},
		"selected":             {selector: "!team", isStopped: true},
		"unreadable namespace": {selector: "team=a", refused: "namespaces"},
	} {
		t.Run(name, func(t *testing.T) {
			const mac, ip = "02:00:00:00:00:0a", "192.168.10.5"
			server, _ := clustertest.NewHealthyCluster(t, 1)
			server.PutFleetLAN()
			server.PutMachine(clustertest.Machine{Name: "copy", IsVM: true, IsStopped: tt.isStopped, MAC: mac, IP: ip})
			server.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
				spec: {namespaceSelector: "` + tt.selector + `", hosts: [{mac: "` + mac + `", addresses: [` + ip + `]}]}`)
			if tt.refused != "" {
				server.Refuse(tt.refused)
			}
			s, err := store.ReadCompact(t.Context(), server.Cluster, output.NewProgress(io.Discard))
			if err != nil {
				t.Fatal(err)
			}
			found, err := readReservationFindings(t.Context(), server.Cluster, s)
			if err != nil || len(found) != tt.want {
				t.Fatalf("got %+v, %v", found, err)
			}
			for _, f := range found {
				isRight := f.Code == audit.HostConflict && f.Severity == audit.SeverityProblem
				if !isRight || !strings.Contains(f.What, "shop/copy") || !strings.Contains(f.Action.String(), "release --force "+ip) {
					t.Errorf("got %+v", f)
				}
			}
		})
	}
}
