// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/internal/plaintext"
)

func TestLargeKubeconfigIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, plaintext.MaxSize+1)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", "/missing:"+path)
	for _, flag := range []string{"", path} {
		if _, _, err := loadRESTConfig(config.Datastore{Kubeconfig: flag}); !errors.Is(err, plaintext.ErrTooLarge) {
			t.Errorf("--kubeconfig %q: %v", flag, err)
		}
	}
}
