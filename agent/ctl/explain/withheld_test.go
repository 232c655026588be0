// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestPodWaitsForWithheldAddress(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.Withhold("10.64.1.5", "10.64.9.15", "10.66.0.1", "10.66.0.2")
	const pod = "apiVersion: v1, kind: Pod, spec: {nodeName: n0}, metadata: {namespace: shop, uid: u, name: "
	for _, fields := range []string{
		pod + `plain}`,
		pod + `static, annotations: {ipam.allod.io/ipAddrs: '["10.64.1.5"]'}}`,
		pod + `crowded, annotations: {ipam.allod.io/ipv4pools: '["tiny"]'}}`,
		pod + `db-0, annotations: {ipam.allod.io/sticky: Retain}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s, controller: true}]}`,
	} {
		s.PutYAML(fields)
	}
	sticky := block.Owner{Network: "net", Namespace: "shop", Pod: "db-0", IfName: "eth0", Keeper: block.NewKeeper(block.StatefulSetKind, "db")}
	b, err := block.Decode(block.Wire{Format: 1, CIDR: "10.64.9.0/28", Sequence: "5", Queue: "0-14", Slots: []string{
		"15 allocated " + string(sticky.StickyHandle()) + " 5 type=sticky net=net pod=shop/db-0 if=eth0 keeper=StatefulSet.apps/db retention=Retain",
	}})
	must(t, err)
	s.Put(v1alpha1.FromBlock(b.Relabel("v4", nil)))
	const onLAN = `error adding container to network "lan": `
	s.PutWaitingPod("second", "n0", time.Minute, "FailedCreatePodSandBox", onLAN+"10.64.1.5: it is withheld")
	s.PutWaitingPod("full", "n0", time.Minute, "FailedCreatePodSandBox", onLAN+"pool tiny has no usable IP address")

	for name, addr := range map[string]string{"static": "10.64.1.5", "db-0": "10.64.9.15", "crowded": "10.66.0.2", "second": "10.64.1.5", "full": "10.66.0.2"} {
		doc, text := explainObject(t, s, "pod/"+name, false)
		want := addr + " is withheld, because it is reported without a record by pod shop/reporter on node n1."
		if !strings.Contains(doc, want) || !strings.Contains(doc, "until the agent of node n1") {
			t.Errorf("want %q, and what ends the wait:\n%s", want, text)
		}
	}
	if doc, text := explainObject(t, s, "pod/plain", false); strings.Contains(doc, "withheld") {
		t.Errorf("the pod needs no withheld address:\n%s", text)
	}
}

func TestStatusNamesWithheldAddressAndClosedBlock(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.Withhold("10.66.0.0", "10.66.0.1", "10.66.0.2", "10.66.0.3")
	lost := datastore.AffinityKey{Owner: block.Host("n1"), CIDR: netip.MustParsePrefix("10.64.7.0/28")}
	s.Put(v1alpha1.FromAffinity(lost, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: 1}))
	got := fmt.Sprintf("%+v", diagnose.Judge(readStatus(t, s), problem.Agent))
	for text, want := range map[string]bool{
		"shop/reporter on node n1": true, "withheld until the agent of node n1": true, "who-has 10.66.0.": true,
		"closed until node n1": true, "Do not delete the affinity": true,
		"reservation": false, "unscheduled": false, "unstarted": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("want %q: %t\n%s", text, want, got)
		}
	}
}

// status shows the findings of check. Each case waits for their second look, so they run side by side.
func TestNamedSpaceIgnoresOtherNetworks(t *testing.T) {
	for name, tc := range map[string]struct {
		network, refused string
		isAlarming       bool
	}{
		"another plugin's VLAN":    {network: "apart"},
		"eth0":                     {},
		"the network of the space": {network: "blue", isAlarming: true},
		"a missing definition":     {network: "gone", isAlarming: true},
		"a forbidden definition":   {network: "apart", refused: "networkattachmentdefinitions", isAlarming: true},
		"eth0 of unknown origin":   {refused: "nodereports", isAlarming: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, nodes := clustertest.NewHealthyCluster(t, 2)
			s.PutNodes(nodes)
			s.PutVLANs()
			s.PutPodOn(tc.network, "twin", "192.168.10.2")
			s.PutPodOn(tc.network, "single", "192.168.10.3")
			s.Refuse(tc.refused)
			status := fmt.Sprintf("%+v", diagnose.Judge(readStatus(t, s), problem.Agent))
			for _, code := range []audit.Code{audit.UsedByAnother, audit.UsedNotAllocated} {
				if strings.Contains(status, string(code)) != tc.isAlarming {
					t.Errorf("want %s: %t\n%s", code, tc.isAlarming, status)
				}
			}
			if strings.Contains(status, string(audit.UsedTwice)) || strings.Contains(status, "withheld") {
				t.Errorf("status says too much:\n%s", status)
			}
			if doc, text := explainObject(t, s, "pod/twin", false); strings.Contains(doc, string(audit.UsedByAnother)) != tc.isAlarming {
				t.Errorf("want an alarm: %t\n%s", tc.isAlarming, text)
			}
		})
	}
}
