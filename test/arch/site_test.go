// SPDX-License-Identifier: Apache-2.0

//go:build integration

package arch

import (
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// buildSite builds a site of four pages with the real MkDocs and the project's settings. It returns one file of the site, or the
// output if the build fails.
func buildSite(t *testing.T, startPage, settings, file string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "install/site"), os.DirFS(filepath.Join(root, "install/site"))); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, fstest.MapFS{
		"install/site/test.yml": {Data: []byte("INHERIT: mkdocs.yml\n" + settings)},
		"docs/README.md":        {Data: []byte("# Start\n\n" + startPage)},
		"docs/other.md":         {Data: []byte("# Other\n\n## 1. Who has `it`?\n")},
		"docs/findings.md":      {Data: []byte("# Findings\n\n| Code | By |\n|---|---|\n| `PoolFull` | a |\n| `PoolFull` | b |\n")},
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

const (
	navigation = "nav: [README.md, other.md, findings.md, design/why.md]\n"
	allPages   = navigation + "extra: { first_hits: [[owner, other.html#1-who-has-it]] }"
)

func TestSiteIsChecked(t *testing.T) {
	for name, c := range map[string]struct {
		page, settings, want string
		fails                bool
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
		"a page outside the navigation": {"", "nav: [README.md]", "other.md is not in the navigation", true},
		"a link to a finding":           {"[a](findings.md#poolfull)", allPages, `href="findings.html#poolfull"`, false},
		"a first hit that is gone":      {"", navigation + "extra: { first_hits: [[a, other.html#gone]] }", "other.html#gone", true},
		"a table with long cells":       {"| a | `b` |\n|--|--|\n| c | This cell is too long for a phone. |", allPages, `<td data-label="b">This`, false},
		"a table with short cells":      {"| a | b |\n|--|--|\n| c | d |", allPages, "<td>d", false},
		"a drawing, which cannot wrap":  {"```text\na\n```", allPages, `class="language-text highlight"`, false},
		"output in columns":             {"```console\n$ a\nb  c\n```", allPages, `<span class="go columns">b  c`, false},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := buildSite(t, c.page, c.settings, "index.html"); (err != nil) != c.fails || !strings.Contains(got, c.want) {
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

func TestSearchLeadsToTheFirstHits(t *testing.T) {
	index, err := buildSite(t, "", allPages, "search/search_index.json")
	if err != nil || !regexp.MustCompile(`"other.html#1-who-has-it"[^}]*"tags": \["owner"\]`).MatchString(index) {
		t.Errorf("got error %v, want the section to have the tag owner in:\n%s", err, index)
	}
}

func TestFindingWithTwoRowsHasOneAnchor(t *testing.T) {
	page, err := buildSite(t, "", allPages, "findings.html")
	if err != nil || strings.Count(page, `id="poolfull"`) != 1 || strings.Count(page, `href="#poolfull"`) != 2 {
		t.Errorf("got error %v, want one anchor and two links to it in:\n%s", err, page)
	}
}

func TestCopyButtonTakesOnlyCommands(t *testing.T) {
	commands := []string{
		"echo '<b>' &\n",
		"helm install \\\n  --wait \\\n  allod\n",
		"true &&\n  ls |\n  wc\n",
		"kubectl apply \\\n  -f - <<'EOF'\nkind: IPPool\n\n$ no prompt\nEOF\n",
		"cat <<EOF | wc\ntext\nEOF\n",
		"cat <<<word\n",
	}
	const output = "word\nit costs $ 1 \\\nEOF\n"
	page, err := buildSite(t, "```console\n$ "+strings.Join(commands, output+"$ ")+output+"```", allPages, "index.html")
	if err != nil {
		t.Fatal(err, page)
	}
	_, code, _ := strings.Cut(page, "<code>")
	code, _, _ = strings.Cut(code, "</code>")
	hidden := regexp.MustCompile(`<span class="g[po]">[^<]*</span>`) // allod.css hides these while the button copies.
	if got, want := html.UnescapeString(hidden.ReplaceAllString(code, "")), strings.Join(commands, ""); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestLinkToTheRepositoryAsksNoServer(t *testing.T) {
	page, err := buildSite(t, "", allPages, "index.html")
	if err != nil || !strings.Contains(page, `href="https://example.com/allod"`) || strings.Contains(page, `data-md-component="source"`) {
		t.Errorf("got error %v, want a plain link without the theme's widget in:\n%s", err, page)
	}
}
