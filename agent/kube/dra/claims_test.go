// SPDX-License-Identifier: Apache-2.0

package dra

import (
	"encoding/json"
	"slices"
	"testing"

	resourcev1 "k8s.io/api/resource/v1"

	"github.com/allod/allod/ipam/block"
)

const claimWithDevices = `{"metadata": {"namespace": "shop", "name": "nics", "uid": "c1"}, "status": {
	"reservedFor": [{"resource": "pods", "name": "web", "uid": "p1"}],
	"allocation": {"devices": {
		"results": [
			{"request": "a", "driver": "dra.net", "pool": "n", "device": "pci-0000-8a-00-0"},
			{"request": "b", "driver": "dra.net", "pool": "n", "device": "net-mv2gqmjoge"},
			{"request": "b", "driver": "dra.net", "pool": "n", "device": "net-a"},
			{"request": "b", "driver": "dra.net", "pool": "n", "device": "late"},
			{"request": "b", "driver": "example.com", "pool": "n", "device": "gpu"},
			{"request": "c", "driver": "dra.net", "pool": "n", "device": "eth3"}],
		"config": [
			{"opaque": {"driver": "example.com", "parameters": {"profile": "allod.io/wrong"}}},
			{"requests": ["a"], "opaque": {"driver": "dra.net", "parameters": {"profile": "allod.io/first"}}},
			{"requests": ["c"], "opaque": {"driver": "dra.net", "parameters": {}}},
			{"opaque": {"driver": "dra.net", "parameters": {"profile": "allod.io/rest"}}}]}},
	"devices": [
		{"driver": "dra.net", "pool": "n", "device": "pci-0000-8a-00-0", "networkData": {"ips": ["10.0.0.1/24", "none"]}},
		{"driver": "dra.net", "pool": "n", "device": "net-mv2gqmjoge", "networkData": {"ips": ["10.0.0.2/24"]}},
		{"driver": "dra.net", "pool": "n", "device": "net-a", "networkData": {"ips": ["fd00::3/64"]}},
		{"driver": "dra.net", "pool": "n", "device": "late"},
		{"driver": "example.com", "pool": "n", "device": "gpu", "networkData": {"ips": ["10.0.0.4/24"]}},
		{"driver": "dra.net", "pool": "n", "device": "eth3", "networkData": {"ips": ["10.0.0.5/24"]}}]}}`

func TestAddressesOf(t *testing.T) {
	var claim resourcev1.ResourceClaim
	if err := json.Unmarshal([]byte(claimWithDevices), &claim); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range addressesOf(&claim) {
		got = append(got, b.Addr.String()+" "+b.Owner.Network+" "+b.Owner.IfName)
	}
	want := []string{"10.0.0.1 allod.io/first 0000:8a:00.0", "10.0.0.2 allod.io/rest eth1.1", "fd00::3 allod.io/rest net-a"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func FuzzAddressesOf(f *testing.F) {
	f.Add([]byte(claimWithDevices))
	f.Fuzz(func(t *testing.T, data []byte) {
		var claim resourcev1.ResourceClaim
		_ = json.Unmarshal(data, &claim) // a part of a claim is an input too
		for _, b := range addressesOf(&claim) {
			if _, err := ParseProfile(b.Owner.Network); err != nil || !b.Addr.IsValid() || b.Type != block.DRA {
				t.Errorf("%+v: %v", b, err)
			}
		}
	})
}
