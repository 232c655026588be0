// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/multus"
)

func TestSettingsOfARunningGuest(t *testing.T) {
	const restart, notShown, clusterDNS = "If the router has changed", "does not show which one", "GuestHasClusterDNS"
	gotGateway := func(gateway string) func(lanStage, *corev1.Pod) {
		return func(_ lanStage, p *corev1.Pod) {
			p.Annotations[multus.StatusKey] = strings.Replace(p.Annotations[multus.StatusKey], `[{`,
				`[{"interface": "eth0", "gateway": ["172.30.0.1"]}, {"gateway": ["fd00:1::1", "`+gateway+`"], `, 1)
		}
	}
	hasDNS := func(policy corev1.DNSPolicy) func(lanStage, *corev1.Pod) {
		return func(_ lanStage, p *corev1.Pod) {
			p.Spec.DNSPolicy, p.Spec.DNSConfig = policy, &corev1.PodDNSConfig{Nameservers: []string{"10.1.0.2", "10.1.0.3"}}
		}
	}
	for name, tt := range map[string]struct {
		change func(lanStage, *corev1.Pod)
		want   []string
	}{
		"its gateway": {gotGateway("10.1.0.1"), []string{
			"gateway 10.1.0.1", `"gateway": "10.1.0.1"`, "interface lan on network lan", `"interfaceName": "lan"`, `"ifName": "` + clustertest.LinkOfLAN,
			"!" + restart, "!" + notShown, "!last migration",
		}},
		"the router has moved":  {gotGateway("10.1.0.254"), []string{`"gateway": "10.1.0.254"`, `"poolGateway": "10.1.0.1"`, restart}},
		"an unreported gateway": {gotGateway("<nil>"), []string{`!"gateway"`, `"poolGateway": "10.1.0.1"`, notShown, "!" + restart}},
		"the network names the router": {func(s lanStage, p *corev1.Pod) {
			gotGateway("10.1.0.254")(s, p)
			s.PutBridge("lan", `"ipam":{"type":"allod","ipv4Pools":["lan"],"routes":[{"dst":"0.0.0.0/0","gw":"10.1.0.254"}]}`)
		}, []string{"gateway 10.1.0.254", "!" + restart}},
		"the network may name the router": {func(s lanStage, p *corev1.Pod) {
			gotGateway("10.1.0.254")(s, p)
			s.Refuse(definitionsResource)
		}, []string{"gateway 10.1.0.254", "!" + restart}},
		"after a migration": {func(s lanStage, p *corev1.Pod) {
			gotGateway("10.1.0.1")(s, p)
			p.Labels["kubevirt.io/migrationJobUID"] = "m"
		}, []string{"gateway 10.1.0.1 (as of the last migration", `"hasMigrated": true`}},
		"another gateway after a migration": {func(s lanStage, p *corev1.Pod) {
			gotGateway("10.1.0.254")(s, p)
			p.Labels["kubevirt.io/migrationJobUID"] = "m"
		}, []string{"has got the gateway 10.1.0.254 (as of the last migration", restart}},
		"its own DNS servers": {hasDNS(corev1.DNSNone), []string{"DNS servers: 10.1.0.2, 10.1.0.3", "!inheritedFrom", "!" + clusterDNS}},
		"the cluster's first": {hasDNS(corev1.DNSClusterFirst), []string{"DNS servers: the cluster's, 10.1.0.2", `"inheritedFrom": "cluster"`, clusterDNS}},
		"the node's first":    {hasDNS(corev1.DNSDefault), []string{`"inheritedFrom": "node"`, "!" + clusterDNS}},
		"the launcher of an earlier run": {func(s lanStage, p *corev1.Pod) {
			gotGateway("10.1.0.1")(s, p)
			p.OwnerReferences[0].UID = "earlier"
		}, []string{`!"gateway"`, `!"dns"`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.PutLAN("10.1.0.1")
			launcher := s.PutLANGuest(clustertest.LANGuest{Name: "db", MAC: testMAC, Addrs: []string{"10.1.0.100"}})
			tt.change(s, launcher)
			s.Put(launcher)
			expectWords(t, s, "vm/db", tt.want...)
		})
	}
}

func TestSettingsOfAStoppedVM(t *testing.T) {
	s := newLANStage(t)
	s.PutLAN("10.1.0.1")
	s.PutOnLAN("lan.shop-db", "type=vm vm=db vmuid=db pod=shop/ net=lan if="+clustertest.LinkOfLAN, "10.1.0.100")
	for dns, want := range map[string]string{"": "the cluster's", "dnsPolicy: None, dnsConfig: {nameservers: [10.1.0.2]},": "10.1.0.2"} {
		s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: db, uid: db}, spec: {template: {spec: {` + dns + `
			networks: [{name: lan, multus: {networkName: lan}}], domain: {devices: {interfaces: [{name: lan, bridge: {}}]}}}}}`)
		expectWords(t, s, "vm/db", "DNS servers: "+want+" (by the template", "the pool's gateway is 10.1.0.1", "interface lan on", `!"gateway"`, "!GuestHasClusterDNS")
	}
}

func TestGuestBehindNATHasNotThePoolsGateway(t *testing.T) {
	s := newLANStage(t)
	s.PutVM()
	expectWords(t, s, "vm/db", "interface default on", "DNS servers: the cluster's", "!ateway", "!GuestHasClusterDNS")
}
