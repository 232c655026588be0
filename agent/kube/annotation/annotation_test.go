// SPDX-License-Identifier: Apache-2.0

package annotation

import (
	"fmt"
	"strings"
	"testing"
)

func TestAddrs(t *testing.T) {
	for value, want := range map[string]string{
		"10.0.0.5/24, ::ffff:10.0.0.6, ::ffff:10.0.0.7/120": "[10.0.0.5 10.0.0.6 10.0.0.7]",
		"10.0.0.5, 10.0.0.5/24":                             "[]",
		"10.0.0.256":                                        "[]",
		"fd00::1%eth0":                                      "[]",
		"10.0.0.5" + strings.Repeat(" ", MaxSize) + "::1":   "[]",
	} {
		if got, err := Addrs("list", value); fmt.Sprint(got) != want || (err == nil) != (got != nil) {
			t.Errorf("%.60s: %v, %v", value, got, err)
		}
	}
}

func TestNameWithoutItsPrefixIsANearMiss(t *testing.T) {
	for _, key := range []string{"ipv4pools", "ipv6pools", "ipAddrs", "replicaIPs", "ipFamilies"} {
		if got := NearMisses(map[string]string{key: ""}); len(got) != 1 {
			t.Errorf("%s: %v", key, got)
		}
	}
}
