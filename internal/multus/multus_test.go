// SPDX-License-Identifier: Apache-2.0

package multus

import (
	"fmt"
	"strings"
	"testing"
)

func TestSecondaryInterfaces(t *testing.T) {
	for text, want := range map[string]string{
		"":                 "",
		"lan, shop/lab@x ": "net1 x",
		`[{"name": "lan", "interface": "pod1"}, {"name": "lab"}]`: "pod1 net2",
		"\ufeff" + `[{"name": "lan", "interface": "pod1"}]`:       "pod1",
		`[{"name": "lan", "interface": "pod1", "ips": 1}]`:        "pod1",
		`[{"name": "lan", "interface":`:                           "",
	} {
		if got := strings.Join(SecondaryInterfaces(text), " "); got != want {
			t.Errorf("%q: got %q; want %q", text, got, want)
		}
	}
}

func TestParseStatus(t *testing.T) {
	for _, tt := range []struct {
		name, text, want string
		isIncomplete     bool
	}{
		{"only space", " \n", "[]", false},
		{"byte order mark", "\ufeff" + `[{"name": "a/b", "interface": "net1", "ips": ["10.0.0.1"]}]`, "[{a/b net1 [10.0.0.1]}]", false},
		{"other spellings", `[{"ips": ["::ffff:10.0.0.1", "fd00::2/64", "fe80::1%eth0"]}]`, "[{  [10.0.0.1 fd00::2 fe80::1]}]", false},
		{"names of other types", `[{"name": 1, "interface": [], "ips": ["10.0.0.1"]}]`, "[{  [10.0.0.1]}]", false},
		{"one network is unreadable", `[{"ips": 1}, {"ips": ["10.0.0.1"]}]`, "[{  []} {  [10.0.0.1]}]", true},
		{"leading zeros are ambiguous", `[{"ips": ["010.0.0.1", "10.0.0.2"]}]`, "[{  [10.0.0.2]}]", true},
		{"cut short", `[{"ips": ["10.0.0.1"]`, "[]", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := ParseStatus(tt.text)
			if fmt.Sprint(got) != tt.want || (err != nil) != tt.isIncomplete {
				t.Errorf("got %v, %v; want %s, and an error: %t", got, err, tt.want, tt.isIncomplete)
			}
		})
	}
}

func TestOldKeyNamesTheInterface(t *testing.T) {
	got, err := ParseSelections(`[{"interfaceRequest": "old"}, {"interface": "new", "interfaceRequest": "ignored"}]`)
	if err != nil || len(got) != 2 || got[0].Interface != "old" || got[1].Interface != "new" {
		t.Errorf("got %+v, %v", got, err)
	}
}
