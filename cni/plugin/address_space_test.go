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

// An older agent ignores the address space, and answers for the default one.
func TestAgentMustConfirmTheAddressSpace(t *testing.T) {
	stdin := strings.Replace(conf(`"addressSpace":"blue"`), `"ipam"`, `"prevResult":{"ips":[{"address":"10.0.0.5/16"}]},"ipam"`, 1)
	for _, answersFor := range []string{"blue", ""} {
		isConfirmed := answersFor == "blue"
		r := &recorder{reply: agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4")}, AddressSpace: answersFor}}
		_, err := over(r).serveAdd(t.Context(), cmdArgs(stdin, ""))
		if add, _ := r.got[0].(agentapi.AddRequest); add.AddressSpace != "blue" {
			t.Errorf("the backend got %+v", r.got[0])
		}
		_, isReleased := r.got[len(r.got)-1].(agentapi.DelRequest)
		if (err == nil) != isConfirmed || isReleased == isConfirmed {
			t.Errorf("ADD with a reply for %q: %v, released: %t", answersFor, err, isReleased)
		}

		r = &recorder{err: &agentapi.Error{Code: agentapi.CodeMismatch, Msg: "10.0.0.5 is free", AddressSpace: answersFor}}
		if err := over(r).serveCheck(t.Context(), cmdArgs(stdin, "")); (err != nil) != isConfirmed {
			t.Errorf("CHECK with a mismatch in %q: %v", answersFor, err)
		}
	}
}
