// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/pool"
)

func TestGuestWithTheClustersDNSServer(t *testing.T) {
	const noted = "note GuestHasClusterDNS[shop/virt-launcher-db-a]"
	withPolicy := func(policy corev1.DNSPolicy) func(lanSite) {
		return func(s lanSite) {
			s.reserve("10.1.0.100", "") // so that the guest is read in any case
			s.changeLauncher(func(p *corev1.Pod) {
				p.Spec.DNSPolicy, p.Spec.DNSConfig = policy, &corev1.PodDNSConfig{Nameservers: []string{"10.1.0.2"}}
			})
		}
	}
	for name, tt := range map[string]struct {
		change func(lanSite)
		want   string
	}{
		"the default":                  {func(lanSite) {}, noted},
		"a dnsConfig without a policy": {withPolicy(corev1.DNSClusterFirst), noted},
		"its own servers":              {withPolicy(corev1.DNSNone), ""},
		"the node's servers":           {withPolicy(corev1.DNSDefault), ""},
		"two guests": {func(s lanSite) {
			s.PutLANGuest(clustertest.LANGuest{Name: "erp", Addrs: []string{"10.1.0.31"}})
		}, "note GuestHasClusterDNS[shop/virt-launcher-db-a shop/virt-launcher-erp-a]"},
		"it has the pod network too": {func(s lanSite) {
			s.PutLANGuest(clustertest.LANGuest{Name: "db", Addrs: []string{"10.1.0.100"}, HasPodNetwork: true})
		}, ""},
		"the node is its gateway": {func(s lanSite) { s.PutBridge("lan", `"isGateway":true,"ipam":{"type":"allod","ipv4Pools":["lan"]}`) }, ""},
		"no pool is made for the pod network": {func(s lanSite) {
			s.PutPool("v4", func(spec *pool.Spec) { *spec = pool.Spec{CIDR: spec.CIDR, BlockSize: 28} })
			s.PutPool("lan", func(spec *pool.Spec) { *spec = pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24"), BlockSize: 28} })
		}, noted},
		"the pool is routed": {func(s lanSite) {
			s.PutPool("lan", func(spec *pool.Spec) { spec.CIDR = netip.MustParsePrefix("10.1.0.0/24") })
		}, ""},
		"KubeVirt runs no DHCP server for it": {func(s lanSite) {
			s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: db, uid: vmi-db}, status: {nodeName: n0},
				spec: {networks: [{name: lan, multus: {}}], domain: {devices: {interfaces: [{name: lan, sriov: {}}]}}}`)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANSite(t)
			tt.change(s)
			if r := readReport(t, s.Server); summarizeFindings(r, "GuestHas") != tt.want {
				t.Errorf("want %q, got %+v", tt.want, r.Findings)
			}
		})
	}
}
