// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containernetworking/cni/libcni"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
)

func TestCheckNetwork(t *testing.T) {
	for name, tt := range map[string]struct{ text, kubeconfig, err string }{
		"ipam":            {`{"name":"n","plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`, hostpaths.DefaultKubeconfig, ""},
		"second plugin":   {`{"name":"n","plugins":[{"type":"x"},{"type":"ptp","ipam":{"type":"allod","datastore":{"kubeconfig":"/k"}}}]}`, "/k", ""},
		"itself":          {`{"name":"n","plugins":[{"type":"allod"}]}`, hostpaths.DefaultKubeconfig, ""},
		"another IPAM":    {`{"name":"n","plugins":[{"type":"ptp","ipam":{"type":"host-local"}}]}`, "", `"ipam": {"type": "allod"}; ptp takes its addresses from "host-local"`},
		"no IPAM":         {`{"name":"n","plugins":[{"type":"portmap"}]}`, "", "no plugin in its list"},
		"one plugin":      {`{"name":"n","type":"ptp","ipam":{"type":"allod"}}`, "", "configuration of one plugin; put that into a list"},
		"no name":         {`{"plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`, "", "no name"},
		"empty name":      {`{"name":"","plugins":[{"type":"allod"}]}`, "", "it has no name"},
		"bad name":        {`{"name":"my net","plugins":[{"type":"allod"}]}`, "", `name "my net": invalid characters`},
		"other letters":   {`{"Name":"n","plugins":[{"type":"allod"}]}`, "", "no name"},
		"no plugins":      {`{"name":"n"}`, "", "no plugins"},
		"empty list":      {`{"name":"n","plugins":[]}`, "", "no plugins"},
		"no list":         {`{"name":"n","plugins":{"type":"allod"}}`, "", "plugins"},
		"no type":         {`{"name":"n","plugins":[{"ipam":{"type":"allod"}}]}`, "", "plugins[0] has no type"},
		"no version":      {`{"name":"n","cniVersion":1,"plugins":[{"type":"allod"}]}`, "", "cniVersion"},
		"unknown version": {`{"name":"n","cniVersion":"1.2.0","plugins":[{"type":"allod"}]}`, "", `cniVersion 1.2.0 does not exist: use one of 0.1.0, `},
		"two versions":    {`{"name":"n","cniVersion":"1.0.0","cniVersions":["1.0.0","9.0.0"],"plugins":[{"type":"allod"}]}`, hostpaths.DefaultKubeconfig, ""},
		"half a version":  {`{"name":"n","cniVersion":"v1","plugins":[{"type":"allod"}]}`, "", `cniVersion "v1"`},
		"no bool":         {`{"name":"n","disableGC":1,"plugins":[{"type":"allod"}]}`, "", "disableGC: want true or false"},
		"a bool as text":  {`{"name":"n","disableGC":"True","plugins":[{"type":"allod"}]}`, hostpaths.DefaultKubeconfig, ""},
		"null":            {"null", "", "no object"},
		"twice":           {`{"name":"n","plugins":[{"type":"allod"}],"plugins":[{"type":"ptp"}]}`, "", `duplicate field "plugins"`},
		"no JSON":         {"{\n\"name\": \"n\",\n}", "", "line 3: not JSON: invalid character '}'"},
		"YAML":            {`name: n`, "", "line 1: not JSON"},
		"nothing":         {"", "", "line 1: not JSON"},
		"array":           {"[]", "", "no object"},
		"wrong datastore": {`{"name":"n","plugins":[{"type":"ptp","ipam":{"type":"allod","datastore":"bolt"}}]}`, "", "datastore"},
	} {
		kubeconfig, err := checkNetwork([]byte(tt.text))
		if kubeconfig != tt.kubeconfig || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s: %q, %v; want %q, %q", name, kubeconfig, err, tt.kubeconfig, tt.err)
		}
		if _, refused := libcni.NetworkConfFromBytes([]byte(tt.text)); err == nil && refused != nil {
			t.Errorf("%s: accepted, and the runtime refuses it: %v", name, refused)
		}
	}
}

// The default configuration passes our own checks, and has the newest version that a runtime knows.
func TestRendered(t *testing.T) {
	for _, path := range []string{"", "/k3s/kubeconfig"} {
		text, err := install.Network{Families: []string{"IPv4", "IPv6"}, Kubeconfig: path}.Render()
		if err != nil {
			t.Fatal(err)
		}
		want := path
		if path == "" {
			want = hostpaths.DefaultKubeconfig
		}
		if got, err := checkNetwork(text); got != want || err != nil {
			t.Errorf("kubeconfig %q, %v; want %q", got, err, want)
		}
		if list, err := libcni.NetworkConfFromBytes(text); err != nil || list.CNIVersion != "1.1.0" {
			t.Errorf("%+v, %v", list, err)
		}
	}
}

// On one host podman finds the plugins of the distribution's package, so they are not missing.
// containerd needs links to them.
func TestPackagedPlugins(t *testing.T) {
	packaged := t.TempDir()
	if err := os.WriteFile(filepath.Join(packaged, "ptp"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	said := func(cluster bool) string {
		var text strings.Builder
		say := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
		r := &run{
			settings: config.Install{Families: []string{"IPv4"}, InCluster: cluster, BinDir: "/bins"}, packageDirs: []string{"/nowhere", packaged},
			options: install.Options{Dirs: install.Dirs{BinDir: "/bins"}, Warn: say}, note: say,
		}
		network, err := r.chooseNetwork()
		if err != nil {
			t.Fatal(err)
		}
		r.reportMissingPlugins(r.options.MissingPlugins(network))
		return text.String()
	}
	if got := said(false); !strings.Contains(got, "ln -s -t /bins "+packaged+"/ptp\n") || !strings.Contains(got, "/bins has no portmap,") {
		t.Errorf("one host: %s", got)
	}
	if got := said(true); !strings.Contains(got, "/bins has no ptp, portmap,") || strings.Contains(got, packaged) {
		t.Errorf("cluster: %s", got)
	}
}

// The network for one host works with the plugins of Debian 12, which know no cniVersion after
// 1.0.0. On a cluster a pod's address is not masqueraded, so other nodes see it.
func TestOneHost(t *testing.T) {
	for _, cluster := range []bool{false, true} {
		r := &run{
			settings: config.Install{Families: []string{"IPv4"}, InCluster: cluster},
			options:  install.Options{Dirs: install.Dirs{BinDir: t.TempDir(), ConfDir: t.TempDir()}, Warn: t.Logf}, note: t.Logf,
		}
		text, err := r.chooseNetwork()
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(string(text), `"ipMasq": true`); got == cluster {
			t.Errorf("in a cluster: %t, ipMasq: %t\n%s", cluster, got, text)
		}
		want := map[bool]string{false: "1.0.0", true: "1.1.0"}[cluster]
		if list, err := libcni.NetworkConfFromBytes(text); err != nil || list.CNIVersion != want {
			t.Errorf("in a cluster: %t: %+v, %v; want version %s", cluster, list, err, want)
		}
	}
}
