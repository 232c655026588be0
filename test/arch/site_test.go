// SPDX-License-Identifier: Apache-2.0

//go:build integration

package arch

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// buildSite builds a site of two pages with the real MkDocs and the project's settings. It returns the start page, or the output if the build fails.
func buildSite(t *testing.T, startPage, navigation string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "install/site"), os.DirFS(filepath.Join(root, "install/site"))); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, fstest.MapFS{
		"install/site/test.yml": {Data: []byte("INHERIT: mkdocs.yml\nnav: " + navigation)},
		"docs/README.md":        {Data: []byte("# Start\n\n" + startPage)},
		"docs/other.md":         {Data: []byte("# Other\n\n## 1. Who has `it`?\n")},
	}); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "mkdocs", "build", "--config-file", "install/site/test.yml", "--site-dir", filepath.Join(dir, "site"))
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "ALLOD_HOMEPAGE=https://example.com/allod")
	if out, err := cmd.CombinedOutput(); err != nil {
		return string(out), err
	}
	page, err := os.ReadFile(filepath.Join(dir, "site/index.html"))
	return string(page), err
}

func TestSiteIsChecked(t *testing.T) {
	const bothPages = "[README.md, other.md]"
	for name, c := range map[string]struct {
		page, navigation, want string
		fails                  bool
	}{
		"an anchor of GitHub":           {"[a](other.md#1-who-has-it)", bothPages, `href="other.html#1-who-has-it"`, false},
		"a file of the repository":      {"[a](../go.mod)", bothPages, `href="https://example.com/allod/blob/main/go.mod"`, false},
		"a missing page":                {"[a](gone.md)", bothPages, "gone.md", true},
		"a missing anchor":              {"[a](other.md#gone)", bothPages, "other.html#gone", true},
		"a list without a blank line":   {"Do this:\n- first", bothPages, "- first", true},
		"a page outside the navigation": {"", "[README.md]", "other.md is not in the navigation", true},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := buildSite(t, c.page, c.navigation); (err != nil) != c.fails || !strings.Contains(got, c.want) {
				t.Errorf("got error %v, want %q in:\n%s", err, c.want, got)
			}
		})
	}
}
