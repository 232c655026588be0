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

// buildSite builds a site of three pages with the real MkDocs and the project's settings. It returns one file of the site, or the
// output if the build fails.
func buildSite(t *testing.T, startPage, navigation, file string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "install/site"), os.DirFS(filepath.Join(root, "install/site"))); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, fstest.MapFS{
		"install/site/test.yml": {Data: []byte("INHERIT: mkdocs.yml\nnav: " + navigation)},
		"docs/README.md":        {Data: []byte("# Start\n\n" + startPage)},
		"docs/other.md":         {Data: []byte("# Other\n\n## 1. Who has `it`?\n")},
		"docs/design/why.md":    {Data: []byte("# Why\n\n## Reasons\n\nIt is simpler.\n")},
	}); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "mkdocs", "build", "--config-file", "install/site/test.yml", "--site-dir", filepath.Join(dir, "site"))
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "ALLOD_HOMEPAGE=https://example.com/allod", "ALLOD_SITE_URL=https://example.com/manual/")
	if out, err := cmd.CombinedOutput(); err != nil {
		return string(out), err
	}
	page, err := os.ReadFile(filepath.Join(dir, "site", file))
	return string(page), err
}

const allPages = "[README.md, other.md, design/why.md]"

func TestSiteIsChecked(t *testing.T) {
	for name, c := range map[string]struct {
		page, navigation, want string
		fails                  bool
	}{
		"an anchor of GitHub":           {"[a](other.md#1-who-has-it)", allPages, `href="other.html#1-who-has-it"`, false},
		"a file of the repository":      {"[a](../go.mod)", allPages, `href="https://example.com/allod/blob/main/go.mod"`, false},
		"a missing page":                {"[a](gone.md)", allPages, "gone.md", true},
		"a missing anchor":              {"[a](other.md#gone)", allPages, "other.html#gone", true},
		"a list without a blank line":   {"Do this:\n- first", allPages, "- first", true},
		"a list nested by two spaces":   {"- a\n  - b", allPages, "  - b", true},
		"a paragraph in a step":         {"1. a\n\n   b", allPages, "   b", true},
		"a list between fences":         {"```\na\n```\n\n- a\n  - b\n\n```\nc\n```", allPages, "  - b", true},
		"a third level by two spaces":   {"- a\n    - b\n      - c", allPages, "  - c", true},
		"a table without a blank line":  {"Text\n| a | b |\n|:-:|--|", allPages, "|:-:|", true},
		"a dash after code":             {"Text\n`a` - b", allPages, "</code> - b", false},
		"indented code":                 {"```yaml\na:\n  - b\n```", allPages, "<code>", false},
		"indented code between tildes":  {"~~~yaml\na:\n  - b\n~~~", allPages, "<code>", false},
		"a warning of GitHub":           {"> [!WARNING]\n> a", allPages, "[!WARNING]", true},
		"a page outside the navigation": {"", "[README.md]", "other.md is not in the navigation", true},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := buildSite(t, c.page, c.navigation, "index.html"); (err != nil) != c.fails || !strings.Contains(got, c.want) {
				t.Errorf("got error %v, want %q in:\n%s", err, c.want, got)
			}
		})
	}
}

func TestPageForAWrongURLLinksBelowTheSitesPath(t *testing.T) {
	page, err := buildSite(t, "", allPages, "404.html")
	if err != nil || !strings.Contains(page, `href="/manual/other.html"`) {
		t.Errorf("got error %v, want a link to /manual/other.html in:\n%s", err, page)
	}
}

func TestSearchHasNoSectionsOfTheDesign(t *testing.T) {
	index, err := buildSite(t, "", allPages, "search/search_index.json")
	if err != nil {
		t.Fatal(err, index)
	}
	for text, want := range map[string]bool{"other.html#1-who-has-it": true, "It is simpler.": true, "design/why.html#": false} {
		if strings.Contains(index, text) != want {
			t.Errorf("want %q in the index: %t; got:\n%s", text, want, index)
		}
	}
}

func TestSearchKeepsCommonWords(t *testing.T) {
	page, err := buildSite(t, "", allPages, "index.html")
	if err != nil || !strings.Contains(page, `"search.config.pipeline": "trimmer"`) {
		t.Errorf("got error %v, want a search without a filter for stop words in:\n%s", err, page)
	}
}
