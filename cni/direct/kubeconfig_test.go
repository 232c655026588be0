// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/internal/hostpaths"
)

func TestInstalledKubeconfig(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, kubeconfigPathFile)
	if got, err := InstalledKubeconfig(dir); got != "" || err != nil {
		t.Errorf("without the file: %q, %v", got, err)
	}
	// A damaged file is an error. The default path might lead to the embedded store instead.
	for text, want := range map[string]string{
		"/k3s/net.d/allod.d/kubeconfig\n": "/k3s/net.d/allod.d/kubeconfig",
		"/my k3s/kubeconfig\r\n":          "/my k3s/kubeconfig",
		"kubeconfig\n":                    "",
		"":                                "",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := InstalledKubeconfig(dir); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// Only the note beside the plugin counts, and only if the configuration names no kubeconfig.
func TestFindStoreChoosesTheKubeconfig(t *testing.T) {
	const installed = "/k3s/net.d/allod.d/kubeconfig"
	current, leftover := t.TempDir(), t.TempDir()
	for file, text := range map[string]string{
		filepath.Join(current, "allod"):             "",
		filepath.Join(current, kubeconfigPathFile):  installed,
		filepath.Join(leftover, kubeconfigPathFile): "/old/kubeconfig",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	linked := t.TempDir()
	err := errors.Join(os.Mkdir(filepath.Join(leftover, "allod"), 0o700), os.Symlink(filepath.Join(current, "allod"), filepath.Join(linked, "allod")))
	if err != nil {
		t.Fatal(err)
	}
	oddPath := ":/dev/null:" + leftover + ":" + linked
	for name, tt := range map[string]struct {
		agentBinary string
		named       bool
		want        string
	}{
		"no note beside this program": {"", false, hostpaths.DefaultKubeconfig},
		"the agent lies elsewhere":    {"/usr/bin/allod-agent", false, installed},
		"the default path is named":   {"/usr/bin/allod-agent", true, hostpaths.DefaultKubeconfig},
	} {
		store := plugin.Datastore{Type: plugin.StoreKubernetes, Kubeconfig: hostpaths.DefaultKubeconfig, NamesKubeconfig: tt.named}
		got, _, err := findStore(plugin.Conf{Datastore: store, AgentBinary: tt.agentBinary, PluginPath: oddPath})
		if err != nil || got.Datastore.Kubeconfig != tt.want {
			t.Errorf("%s: got %q, %v; want %q", name, got.Datastore.Kubeconfig, err, tt.want)
		}
	}
}
