// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/pool"
)

func TestAddressSpaceHasTheNamesOfPools(t *testing.T) {
	for _, name := range []string{"", "blue", "vlan-10", "10", "default", "Blue", "a.b", "a/b", "-a", " a", strings.Repeat("a", 63), strings.Repeat("a", 64)} {
		got, want := Judge([]byte(conf(`"addressSpace":"`+name+`"`))), pool.ValidateAddressSpace("spec.addressSpace", name)
		if (got == nil) != (want == nil) {
			t.Errorf("%q: the plugin says %v, and a pool %v", name, got, want)
		}
	}
}

func TestRequestsNameTheAddressSpace(t *testing.T) {
	stdin := strings.Replace(conf(`"addressSpace":"blue"`), `"ipam"`, `"prevResult":{"ips":[{"address":"10.0.0.5/16"}]},"ipam"`, 1)
	r := &recorder{reply: agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4")}, AddressSpace: "blue"}}
	_, err := over(r).serveAdd(t.Context(), cmdArgs(stdin, ""))
	if add, _ := r.got[0].(agentapi.AddRequest); err != nil || add.AddressSpace != "blue" {
		t.Errorf("ADD: %v; the backend got %+v", err, r.got[0])
	}

	r = &recorder{err: &agentapi.Error{Code: agentapi.CodeMismatch, Msg: "10.0.0.5 is free", AddressSpace: "blue"}}
	err = over(r).serveCheck(t.Context(), cmdArgs(stdin, ""))
	if check, _ := r.got[0].(agentapi.CheckRequest); err == nil || check.AddressSpace != "blue" {
		t.Errorf("CHECK with a mismatch: %v; the backend got %+v", err, r.got[0])
	}
}
