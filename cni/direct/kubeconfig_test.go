// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/cni/plugin"
)

func TestReadKubeconfigPath(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	file := filepath.Join(dirs[1], kubeconfigPathFile)
	if got, err := readKubeconfigPath(dirs); got != plugin.DefaultKubeconfig || err != nil {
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
		if got, err := readKubeconfigPath(dirs); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// The installed kubeconfig replaces only the default, not a path that the configuration names.
func TestFindStoreKeepsANamedKubeconfig(t *testing.T) {
	const installed = "/k3s/net.d/allod.d/kubeconfig"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, kubeconfigPathFile), []byte(installed), 0o600); err != nil {
		t.Fatal(err)
	}
	for named, want := range map[bool]string{false: installed, true: plugin.DefaultKubeconfig} {
		store := plugin.Datastore{Type: plugin.StoreKubernetes, Kubeconfig: plugin.DefaultKubeconfig, NamesKubeconfig: named}
		if got, _, err := findStore(plugin.Conf{Datastore: store, PluginPath: "/nonexistent:" + dir}); err != nil || got.Datastore.Kubeconfig != want {
			t.Errorf("named: %t: got %q, %v; want %q", named, got.Datastore.Kubeconfig, err, want)
		}
	}
}
