// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/cni/plugin"
)

func TestReadKubeconfigPath(t *testing.T) {
	file := filepath.Join(t.TempDir(), kubeconfigPathFile)
	if got, err := readKubeconfigPath(file); got != plugin.DefaultKubeconfig || err != nil {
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
		if got, err := readKubeconfigPath(file); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}
