// SPDX-License-Identifier: Apache-2.0

package annotation

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"go4.org/netipx"
)

var replicaCases = []struct {
	list string
	n    int64
	want string // "[]" for an error
}{
	{"10.0.0.9, 10.0.0.1", 1, "[10.0.0.1]"},
	{"\ufeff10.0.0.9/24;\r\n\r\n10.0.0.254 - 10.0.1.3\r\n", 4, "[10.0.1.1]"},
	{`["FD00::1-fd00:1::", "10.0.0.1/24-10.0.0.3/24"]`, 2, "[10.0.0.3 fd00::3]"},
	{"fd00::1-fd00:1::", 1 << 32, "[fd00::1:0:1]"},
	{"255.255.255.254-255.255.255.255", 2, "[]"},
	{"10.0.0.1-10.0.0.3, fd00::1", 1, "[]"},
	{"10.0.0.1-10.0.0.3, 10.0.0.3", 0, "[]"},
	{"10.0.0.3-10.0.0.1", 0, "[]"},
	{"10.0.0.1-3", 0, "[]"},
	{"10.0.0.16/32", 0, "[10.0.0.16]"},
	{"10.0.0.16/28", 0, "[]"},
	{"", 0, "[]"},
}

func TestAddressesOfAReplica(t *testing.T) {
	for _, tt := range replicaCases {
		ranges, errList := Ranges("list", tt.list)
		got, err := NthOfEachFamily(ranges, tt.n)
		if err = errors.Join(errList, err); fmt.Sprint(got) != tt.want || (err == nil) != (got != nil) {
			t.Errorf("%+v: %v, %v", tt, got, err)
		}
	}
}

func FuzzReplicasShareNoAddress(f *testing.F) {
	for _, tt := range replicaCases {
		f.Add(tt.list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		ranges, _ := Ranges("list", list)
		var given []netip.Addr
		for n := range int64(20) {
			addrs, _ := NthOfEachFamily(ranges, n)
			for _, addr := range addrs {
				if slices.Contains(given, addr) || !slices.ContainsFunc(ranges, func(r netipx.IPRange) bool { return r.Contains(addr) }) {
					t.Fatalf("replica %d gets %s after %v", n, addr, given)
				}
				given = append(given, addr)
			}
		}
	})
}
