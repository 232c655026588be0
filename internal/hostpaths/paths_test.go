// SPDX-License-Identifier: Apache-2.0

package hostpaths

import (
	"slices"
	"testing"
)

func TestParseSetting(t *testing.T) {
	want := []Path{{Socket, "/run/a b"}, {Store, "/srv/ipam.db"}}
	for _, text := range []string{"socket=/run/a b,datastore.path=/srv/ipam.db", " ipam.Socket = /run/a b\r\n\r\ndatastore.path=/srv/ipam.db; "} {
		if got, err := ParseSetting(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"/run/a", "socket=a", "path=/a", "socket=/a lockFile=/b"} {
		if got, err := ParseSetting(text); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestAllows(t *testing.T) {
	in := Installation{ConfDir: "/cni", Own: []Path{{Kubeconfig, "/cni/k"}}, Allowed: []Path{{StateDir, "/state"}}}
	in.ofFiles = ParseSections([]byte(`{"delegates": [{"plugins": [{"ipam": {"type": "allod", "socket": "/s"}}, {"ipam": {"type": "dhcp", "socket": "/dhcp"}}]}]}`))
	for p, want := range map[Path]bool{
		{Kubeconfig, "/cni/k"}: true, {StateDir, "//state/"}: true, {Socket, "/s"}: true, {Socket, DefaultSocket}: true, {ReadyFile, "/cni/gone.conflist"}: true,
		{LockFile, "/cni/k"}: false, {StateDir, "/state/below"}: false, {StateDir, "/link/../state"}: false, {Socket, "/dhcp"}: false,
		{LockFile, DefaultStore}: false, {ReadyFile, "/cni/../secret"}: false, {LockFile, "/cni/gone.conflist"}: false, {StateDir, ""}: true,
	} {
		if in.Allows(p) != want {
			t.Errorf("%s: want %t", p, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("socket=/a")
	f.Add(`{"delegate": {"ipam": {"type": "allod", "datastore": {"path": "/a"}}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		ParseSections([]byte(text))
		paths, _ := ParseSetting(text)
		for _, p := range paths {
			if again, err := ParseSetting(p.String()); err != nil || !slices.Equal(again, []Path{p}) {
				t.Errorf("%s: %v, %v", p, again, err)
			}
		}
	})
}

func TestSectionHasEveryKey(t *testing.T) {
	got := ParseSections([]byte(`{"delegate": {"ipam": {"type": "allod", "agentBinary": "/a", "socket": "/b", "lockFile": "/c", "stateDir": "/d",
		"readyFile": "/e", "datastore": {"kubeconfig": "/f", "path": "/g"}}}}`))
	want := []Path{{AgentBinary, "/a"}, {Socket, "/b"}, {LockFile, "/c"}, {StateDir, "/d"}, {ReadyFile, "/e"}, {Kubeconfig, "/f"}, {Store, "/g"}}
	if len(got) != 1 || !slices.Equal(got[0].Paths, want) {
		t.Errorf("got %v", got)
	}
}

func TestSectionKnowsItsStore(t *testing.T) {
	for store, want := range map[string]bool{
		`"type": "bolt"`: true, `"path": "/a"`: true, ``: false, `"path": "/a", "kubeconfig": "/b"`: false, `"type": "kubernetes", "path": "/a"`: false,
	} {
		if got := ParseSections([]byte(`{"ipam": {"type": "allod", "datastore": {` + store + `}}}`)); got[0].IsEmbedded != want {
			t.Errorf("%s: want %t", store, want)
		}
	}
}
