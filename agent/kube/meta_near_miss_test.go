// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestMetaNamesNearMisses(t *testing.T) {
	for key, want := range map[string]bool{
		"allod.io/ipv4pools":              true,
		"Allod.io/anything":               true,
		"ipam.allod.com/sticky":           true,
		"ipam.alod.io/sticky":             true,
		"cni.projectcalico.org/ipv4pools": true,
		"ipaddrs":                         true,
		"cni.projectcalico.org/ipv6pools": false, // ours stands beside it
		"ipam.allod.io/ipv4Pools":         false, // it fails the ADD instead
		"k8s.v1.cni.cncf.io/networks":     false,
		"example.com/sticky":              false,
		"allodium.example/owner":          false,
	} {
		m := metaOf(&metav1.ObjectMeta{Annotations: map[string]string{key: "a", "ipam.allod.io/ipv6pools": "b"}})
		if got := slices.Equal(m.NearMisses, []string{key}); got != want {
			t.Errorf("%s: near misses %q", key, m.NearMisses)
		}
		if _, isKept := m.Annotations[key]; isKept && want {
			t.Errorf("%s: its value is kept", key)
		}
	}
}
