// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/install"
)

func TestInstalledNetworkIsServed(t *testing.T) {
	text, err := install.Network{Families: []string{"IPv4", "IPv6"}}.Render()
	if err != nil {
		t.Fatal(err)
	}
	n := Parse(string(text))
	if r := n.Request; !n.IsServed() || !n.HasPortmap || n.Plugin != "ptp" || r.Network != "k8s-pod-network" || r.Num4+r.Num6 != 2 || !r.NeedGateway {
		t.Errorf("%+v", n)
	}
}

func TestParse(t *testing.T) {
	for plugins, want := range map[string]struct {
		ipam            IPAM
		plugin, refusal string
	}{
		``:                        {},
		`{`:                       {},
		`null`:                    {ipam: Other},
		`{"type": 1, "ipam": 2}`:  {ipam: Other},
		`{"type": "multus-shim"}`: {ipam: BehindMultus, plugin: "multus-shim"},
		`{"type": "macvlan", "ipam": {"type": "dhcp"}}`:                    {ipam: Other, plugin: "macvlan"},
		`{"type": "tap"}, {"type": "ptp", "ipam": {"type": "allod"}}`:      {ipam: Allod, plugin: "ptp"},
		`{"type": "ptp", "ipam": {"type": "allod", "ipv4Pool": ["v4"]}}`:   {Allod, "ptp", "ipv4Pool"},
		`{"type": "ptp", "ipam": {"type": "allod", "mask": "a nonsense"}}`: {Allod, "ptp", "ipam.mask"},
	} {
		n := Parse(`{"name": "net", "cniVersion": "1.0.0", "plugins": [` + plugins + `]}`)
		isRefusalRight := (n.Refusal == nil) == (want.refusal == "") && (n.Refusal == nil || strings.Contains(n.Refusal.Error(), want.refusal))
		if n.IPAM != want.ipam || n.Plugin != want.plugin || !isRefusalRight || n.HasPortmap {
			t.Errorf("%s: %+v", plugins, n)
		}
	}
}

func TestParseDefinition(t *testing.T) {
	const single = `{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "allod"}}`
	for config, want := range map[string]struct {
		ipam    IPAM
		network string // "" unless it is served
	}{
		single: {Allod, "lan"},
		`{"cniVersion": "1.0.0", "name": "own", "plugins": [` + single + `]}`: {Allod, "own"},
		`{"ipam": {"type": "allod",}}`:                                        {ipam: Allod},
		`{"ipam": {"type": "dhcp",}}`:                                         {},
		``:                                                                    {},
	} {
		if n := ParseDefinition(config, "lan"); n.IPAM != want.ipam || n.Request.Network != want.network || n.IsServed() != (want.network != "") {
			t.Errorf("%s: %+v", config, n)
		}
	}
}

func TestListDefinitionsReadsAllPagesOrFails(t *testing.T) {
	for code, want := range map[int]int{http.StatusOK: 2, http.StatusNotFound: 0, http.StatusForbidden: 0} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(code)
			next := map[string]string{"": "2"}[r.FormValue("continue")]
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "AnyList", "metadata": {"continue": %q}, "items": [{"metadata": {"name": "lan%[1]s"}}]}`, next)
		}))
		t.Cleanup(server.Close)
		if got, err := ListDefinitions(t.Context(), dynamic.NewForConfigOrDie(&rest.Config{Host: server.URL})); len(got) != want || (err != nil) != (code == http.StatusForbidden) {
			t.Errorf("status %d: %v, %v", code, got, err)
		}
	}
}
