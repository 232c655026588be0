// SPDX-License-Identifier: Apache-2.0

package annotation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestRequestsOfOtherProducts(t *testing.T) {
	for want, keys := range map[string]string{
		AddrsKey: `network.kubevirt.io/addresses static-ip.harvesterhci.io/nic-1 kubevirtiphelper.k8s.binbash.org/static-ip
			ovn.kubernetes.io/ip_address lan.shop.ovn.kubernetes.io/ip_address lan.shop.kubernetes.io/ip_address.net1
			cni.projectcalico.org/ipAddrs cni.projectcalico.org/ipAddrsNoIpam cni.projectcalico.org/net-0.ipAddrs ipam.antrea.io/pod-ips`,
		IPv4PoolsKey: `ovn.kubernetes.io/ip_pool lan.shop.kubernetes.io/logical_switch ipam.antrea.io/ippools ipam.cilium.io/ip-pool
			ipam.cilium.io/ipv4-pool ipam.spidernet.io/ippool ipam.spidernet.io/ippools ipam.spidernet.io/subnet ipam.spidernet.io/subnets
			ipam.spidernet.io/default-ipv4-ippool`,
		IPv6PoolsKey:  `ipam.cilium.io/ipv6-pool ipam.spidernet.io/default-ipv6-ippool`,
		ReplicaIPsKey: `networking.alibaba.com/ip-pool`,
		"": `cni.projectcalico.org/podIP cni.projectcalico.org/podIPs k8s.ovn.org/pod-networks ovn.kubernetes.io/mac_address
			k8s.v1.cni.cncf.io/network-status ipam.spidernet.io/ippool-reclaim example.com/ip_address`,
	} {
		for key := range strings.FieldsSeq(keys) {
			if got, named := FindMeantKey(key), NearMisses(map[string]string{key: "x"}); got != want || (named != nil) != (want != "") {
				t.Errorf("%s: means %q, want %q; the near misses are %q", key, got, want, named)
			}
			if named := NearMisses(map[string]string{key: "x", want: "y"}); named != nil {
				t.Errorf("%q is named beside its counterpart", named)
			}
		}
	}
}

func TestResultsOfKubeOVNAreNoNearMisses(t *testing.T) {
	const onLAN = "lan.shop.kubernetes.io/ip_address"
	for keys, want := range map[string][]string{
		"ovn.kubernetes.io/logical_switch ovn.kubernetes.io/cidr":           nil, // a namespace
		"ovn.kubernetes.io/ip_address ovn.kubernetes.io/allocated " + onLAN: {onLAN},
		onLAN + ".net1 lan.shop.ovn.net1.kubernetes.io/allocated":           nil,
		onLAN + " lan.shopping.kubernetes.io/allocated":                     {onLAN},
		onLAN + " lan.shop.kubernetes.io/mac_address":                       {onLAN},
	} {
		annotations := map[string]string{}
		for key := range strings.FieldsSeq(keys) {
			annotations[key] = "x"
		}
		if got := NearMisses(annotations); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestFindAskedAddrs(t *testing.T) {
	for _, tt := range []struct{ key, value, want string }{
		{"network.kubevirt.io/addresses", `{"lan":["10.0.0.5/24", "fd00::5"],"lab":["10.1.0.5"]}`, "[10.0.0.5 fd00::5 10.1.0.5]"},
		{"kubevirtiphelper.k8s.binbash.org/static-ip", `{"net1":"10.0.0.5"}`, "[10.0.0.5]"},
		{"ovn.kubernetes.io/ip_pool", "10.0.0.5,fd00::5;10.0.0.6", "[10.0.0.5 fd00::5 10.0.0.6]"},
		{"cni.projectcalico.org/ipv4pools", `["10.0.0.0/24", "blue"]`, "[]"},
	} {
		if got := FindAskedAddrs(tt.key, tt.value); fmt.Sprint(got) != tt.want {
			t.Errorf("%s: got %v, want %s", tt.value, got, tt.want)
		}
	}
	if got := FindAskedAddrs("ipAddrs", strings.Repeat("::1 ", 2*MaxItems)); len(got) != MaxItems {
		t.Errorf("got %d IPs", len(got))
	}
}
