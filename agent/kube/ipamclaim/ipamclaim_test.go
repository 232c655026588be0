// SPDX-License-Identifier: Apache-2.0

package ipamclaim

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
)

const camera = `{"name": "lan", "interface": "net1", "ipam-claim-reference": "camera"}`

var references = []struct{ name, key, value, ifName, want, refusal string }{
	{name: "its interface", key: multus.NetworksKey, value: "[" + camera + "]", ifName: "net1", want: "camera"},
	{name: "as an editor saved it", key: multus.NetworksKey, value: "\ufeff[\r\n" + camera + "\r\n]\r\n", ifName: "net1", want: "camera"},
	{name: "another interface", key: multus.NetworksKey, value: "[" + camera + `, {"name": "lab"}]`, ifName: "net2"},
	{name: "eth0", key: multus.NetworksKey, value: "[" + camera + "]", ifName: "eth0"},
	{name: "eth0 by the default network", key: multus.DefaultNetworkKey, value: `[{"name": "lan", "ipam-claim-reference": "camera"}]`, ifName: "eth0", want: "camera"},
	{name: "the short form", key: multus.NetworksKey, value: "infra/lan@net1", ifName: "net1"},
	{name: "case K33: no interface", key: multus.NetworksKey, value: `[{"name": "lan", "ipam-claim-reference": "camera"}]`, ifName: "net1", refusal: `"lan" has "ipam-claim-reference" and no "interface"`},
	{name: "case K30: an interface twice", key: multus.NetworksKey, value: "[" + camera + "," + camera + "]", ifName: "net1", refusal: "net1 is listed twice"},
	{name: "with addresses", key: multus.NetworksKey, value: `[{"interface": "net1", "ips": ["10.0.0.1"], "ipam-claim-reference": "c"}]`, ifName: "net1", refusal: `both "ips"`},
	{name: "with a namespace", key: multus.NetworksKey, value: `[{"interface": "net1", "ipam-claim-reference": "shop/camera"}]`, ifName: "net1", refusal: "not a valid name"},
	{name: "no list", key: multus.NetworksKey, value: camera, ifName: "net1", refusal: "want a JSON list"},
	{name: "two default networks", key: multus.DefaultNetworkKey, value: "[" + camera + "," + camera + "]", ifName: "eth0", refusal: "want one"},
}

func TestReference(t *testing.T) {
	for _, tt := range references {
		got, err := Reference(map[string]string{tt.key: tt.value}, tt.ifName)
		if got != tt.want || (err != nil) != (tt.refusal != "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%s: got %q, %v; want %q, %s", tt.name, got, err, tt.want, tt.refusal)
		}
	}
}

// A reference becomes a part of a URL and of a handle.
func FuzzReference(f *testing.F) {
	for _, tt := range references {
		f.Add(tt.value, tt.ifName)
	}
	f.Fuzz(func(t *testing.T, value, ifName string) {
		got, err := Reference(map[string]string{multus.NetworksKey: value, multus.DefaultNetworkKey: value}, ifName)
		if got != "" && (err != nil || len(validation.IsDNS1123Subdomain(got)) > 0) {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestStatus(t *testing.T) {
	foreign := map[string]any{"type": "Other", "status": "True", "reason": "Theirs", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}
	claim := Claim{&unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"conditions": []any{foreign}}}}}
	addrs := []netip.Prefix{netip.MustParsePrefix("fd00::5/64"), netip.MustParsePrefix("10.0.0.5/24")}
	for _, step := range []struct {
		name   string
		report Report
		want   string // "" if nothing is to be written
	}{
		{"case K45: no address is left", Report{Pod: "a", Err: ipam.ErrExhausted}, "[] <nil> False SubnetExhausted"},
		{"an ADD", Report{Addrs: addrs, Pod: "a"}, "[10.0.0.5/24 fd00::5/64] &{a} True SuccessfulAllocation"},
		{"the same", Report{Addrs: addrs, Pod: "a"}, ""},
		{"after the DEL", Report{Addrs: addrs}, "[10.0.0.5/24 fd00::5/64] <nil> True SuccessfulAllocation"},
		{"a refusal", Report{Pod: "b", Err: ipam.ErrCannotMove}, "[10.0.0.5/24 fd00::5/64] <nil> False InvalidRequest"},
		{"the collector leaves the refusal", Report{Addrs: addrs}, ""},
		{"a long error", Report{Err: errors.New(strings.Repeat("é", 40000))}, "[10.0.0.5/24 fd00::5/64] <nil> False InternalError"},
		{"released", Report{}, "[] <nil> False Released"},
	} {
		next, changed := claim.With(step.report)
		s, got := next.status(), ""
		if ours := s.Conditions[len(s.Conditions)-1]; changed {
			got = fmt.Sprint(s.IPs, " ", s.OwnerPod, " ", ours.Status, " ", ours.Reason)
			if len(ours.Message) > 32768 || s.Conditions[0].Reason != "Theirs" || next.Allocated() != (len(s.IPs) > 0) {
				t.Errorf("%s: conditions %+v", step.name, s.Conditions)
			}
		}
		if claim = next; got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}
