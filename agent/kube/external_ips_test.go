// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"
)

func TestServiceIPsInEveryFormThatTheAPIServerAccepts(t *testing.T) {
	got := fmt.Sprint(ParseServiceIPs("192.168.010.020", "", "::ffff:192.0.2.1", "FD00:0::01"))
	if want := "[192.168.10.20 192.0.2.1 fd00::1]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestExternalIPsOfSpecAndStatus(t *testing.T) {
	e := ExternalIPs{API: api(t, func(string) (int, string) {
		return http.StatusOK, `{"items":[{"spec":{"externalIPs":["192.0.2.1"]},"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.2"}]}}}]}`
	})}
	for addr, want := range map[string]int{"192.0.2.1": 1, "192.0.2.2": 1, "192.0.2.3": 0} {
		if got, err := e.Find(t.Context(), netip.MustParseAddr(addr)); err != nil || len(got) != want {
			t.Errorf("%s: %v, %v", addr, got, err)
		}
	}
}
