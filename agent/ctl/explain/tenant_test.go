// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

const definitionsResource = "networkattachmentdefinitions"

func TestTenantOnThePodNetwork(t *testing.T) {
	selectNodes := func(s lanStage) { s.PutPool("v4", func(spec *pool.Spec) { spec.NodeSelector = "!edge" }) }
	for name, tt := range map[string]struct {
		object string
		change func(lanStage)
		want   []string
	}{
		"its pod":       {"pod/web-0", func(lanStage) {}, []string{"has the IP 10.64.0.2 from pool v4", "In use: the pod exists", "PermissionMissing", "!assumed"}},
		"no such pod":   {"pod/nothing", func(lanStage) {}, []string{"does not exist"}},
		"another's pod": {"pod/web-0", func(s lanStage) { s.LimitToTenant("other") }, []string{"10.64.0.2", "the pod exists is unknown", "!does not exist", "!Leaked"}},
		"its deleted pod": {
			"pod/gone", func(s lanStage) {
				s.PutBlock("v4", "10.64.9.0/28", "2 allocated net.g 5 type=workload pod=shop/gone uid=6ba7b810-9dad-11d1-80b4-00c04fd430c8 cid=g node=n0 net=net if=eth0")
			},
			[]string{"does not exist, but still has", "unknown whether it still runs", "!Leaked", "!whether the pod exists"},
		},
		"its waiting pod": {"pod/new", func(s lanStage) { s.PutWaitingPod("new", "n0", time.Second, "", "") }, []string{"10.64.0.", "is free", "!no agent"}},
		"only the Event tells": {
			"pod/new", func(s lanStage) {
				selectNodes(s)
				s.PutWaitingPod("new", "n0", time.Minute, sandboxFailed, `failed to setup network for sandbox "3a": plugin type="ptp" failed (add): pool v4 is full [allod:PoolFull v4]`)
			},
			[]string{"has no IP address: its", "the pod would get is unknown", "!cause is unknown"},
		},
		"its running VM": {
			"vm/db", func(s lanStage) { s.PutVM() },
			[]string{"running on node n0", `"vmState": "running"`, "restart: yes", "migration: yes", "other users of its IPs, are unknown"},
		},
		"its VM in a pool for some nodes": {
			"vm/db", func(s lanStage) { s.PutVM(); selectNodes(s) },
			[]string{"running on node n0", "restart: unknown", "migration: unknown", "!cannot move", "!will fail"},
		},
		"its VM has lost its launcher": {
			"vm/db", func(s lanStage) {
				launcher := s.PutVM()
				launcher.Status.Phase = corev1.PodFailed
				s.Put(launcher)
			},
			[]string{`"vmState": "unknown"`},
		},
		"its deleted VM": {
			"vm/old", func(s lanStage) {
				s.PutBlock("v4", "10.64.9.0/28", "2 allocated net.shop-old 5 type=vm vm=old vmuid=old pod=shop/ net=net if=eth0")
			},
			[]string{"the VM was deleted", "if a collector runs, which is unknown", "!Services"},
		},
		"its stopped VM": {"vm/app", func(s lanStage) { s.putOwner("vm", "", false) }, []string{"shop/app, stopped", "restart: yes", "sticky, from an earlier start"}},
		"another's VM":   {"vm/db", func(s lanStage) { s.PutVM(); s.LimitToTenant("other") }, []string{"shop/db, unknown", "10.64.99.2", "!traffic", "!does not exist", "!deleted"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.LimitToTenant("shop")
			tt.change(s)
			expectWords(t, s, tt.object, tt.want...)
		})
	}
}

// The configuration of a network decides on the next start, so a tenant gets a prediction only if it may read that.
func TestTenantOnALAN(t *testing.T) {
	for name, tt := range map[string]struct {
		reserved  string
		isRefused bool
		want      []string
	}{
		"readable":         {"10.1.0.6", false, []string{"and not 10.1.0.6", "takes effect at the next start", "restart: no"}},
		"refused":          {"10.1.0.6", true, []string{"and not 10.1.0.6", "next start is unknown", "restart: unknown", "!would not get", "!takes effect"}},
		"refused, matches": {"10.1.0.21", true, []string{"reserved for its MAC address", "restart: unknown", "!and not"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.reserve(tt.reserved)
			s.putOwner("vm", "", true)
			s.LimitToTenant("shop")
			if tt.isRefused {
				s.Refuse(definitionsResource)
			}
			expectWords(t, s, "vm/app", tt.want...)
		})
	}
}

func TestTenantLearnsThatItsIPIsReservedForOthers(t *testing.T) {
	s := newLANStage(t)
	s.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
		spec: {namespaceSelector: team=red, hosts: [{mac: "` + testMAC + `", addresses: [10.1.0.21]}]}`)
	s.putOwner("vm", "", true)
	s.Refuse(definitionsResource)
	expectWords(t, s, "vm/app", "has 10.1.0.21, but", "restart: unknown")
}

func TestTenantLearnsOfALinkThatIsDown(t *testing.T) {
	s := newLANStage(t)
	_, nodes := clustertest.NewHealthyCluster(t, 1)
	nodes[0].Report.Status.Networks = []v1alpha1.NetworkReport{{Name: "lan", Link: "eth1", LinkState: catalog.LinkDown, CutOff: []string{"shop/app"}}}
	s.PutNodes(nodes)
	s.putOwner("pod", "", true)
	s.LimitToTenant("shop")
	expectWords(t, s, "pod/app", "has a problem: the link eth1 of network lan is down", "may be outdated")
}

func TestTenantLearnsWhyItsPodWaits(t *testing.T) {
	s := newLANStage(t)
	s.PutWaitingPod("new", "n0", time.Minute, sandboxFailed,
		`failed to setup network for sandbox "3a": plugin type="multus" failed (add): cannot find a network-attachment-definition (typo) in namespace (shop)`)
	s.LimitToTenant("shop")
	expectWords(t, s, "pod/new", "has no IP address: Multus finds no network typo")
}

func TestAForbiddenIPAMClaimStopsNoPod(t *testing.T) {
	s := newLANStage(t)
	s.putOwner("pod", `k8s.v1.cni.cncf.io/networks: '[{"name": "lan", "interface": "net1", "ipam-claim-reference": "c"}]'`, false)
	s.Refuse("ipamclaims")
	expectWords(t, s, "pod/app", "IPAMClaim shop/c is unknown", "!gets no IP")
}
