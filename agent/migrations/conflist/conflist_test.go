// SPDX-License-Identifier: Apache-2.0

package conflist

import (
	"strings"
	"testing"
)

func withoutSpace(text []byte) string { return strings.Join(strings.Fields(string(text)), "") }

func TestParse(t *testing.T) {
	const ptp = `{"name":"n","type":"ptp"}`
	for _, tt := range []struct{ name, text, want, refusal string }{
		{name: "one plugin becomes a list", text: "\ufeff" + ptp + "\r\n", want: `{"cniVersion":"","name":"n","plugins":[` + ptp + `]}`},
		{name: "unknown keys stay", text: `{"name":"n","plugins":[{"type":"a"}],"x":1.0}`, want: `{"name":"n","plugins":[{"type":"a"}],"x":1.0}`},
		{name: "text after the object", text: ptp + "}", refusal: "text follows"},
		{name: "no object", text: `[]`, refusal: "not a JSON object"},
		{name: "no plugins", text: `{"name":"n","plugins":[]}`, refusal: "no plugins"},
		{name: "a plugin that is no object", text: `{"name":"n","plugins":[1]}`, refusal: "plugins[0] has no type"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			list, err := Parse([]byte(tt.text))
			if tt.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), tt.refusal) {
					t.Errorf("got %v; want an error with %q", err, tt.refusal)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := withoutSpace(list.Text()); got != tt.want {
				t.Errorf("got %s; want %s", got, tt.want)
			}
		})
	}
}

func TestFindPluginEditsInPlace(t *testing.T) {
	for _, text := range []string{`{"ipam":{"type":"old"}}`, `{"plugins":[1,{"ipam":{"type":"dhcp"}},{"ipam":{"type":"old"}}]}`} {
		config, err := ParseObject([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		FindPlugin(config, "old")["ipam"] = Object{"type": "new"}
		if got, want := withoutSpace(Encode(config)), strings.Replace(text, "old", "new", 1); got != want {
			t.Errorf("got %s; want %s", got, want)
		}
		if p := FindPlugin(config, "old"); p != nil {
			t.Errorf("%v still has the old type", p)
		}
	}
}
