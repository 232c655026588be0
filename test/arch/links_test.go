// SPDX-License-Identifier: Apache-2.0

package arch

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

var (
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan     = regexp.MustCompile("`[^`\n]*`")
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
	markdownLink = regexp.MustCompile(`(?m)(?:\]\(|^\[[^]^]+\]: +|\b(?:src|href)=")([^)\s"]+)`)
	// pageInText matches a page that a message, a comment or an alert names, from the root of the repository.
	pageInText = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
)

// anchors returns the anchors that GitHub gives the headings of a page.
func anchors(page string) []string {
	var all []string
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if n := seen[anchor]; n > 0 {
			all = append(all, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}

// linkTargets returns what a file links to inside the repository, as paths from the root with an optional anchor.
func linkTargets(file, text string) []string {
	if path.Ext(file) != ".md" {
		return pageInText.FindAllString(text, -1)
	}
	targets := pageInText.FindAllString(strings.Join(codeSpan.FindAllString(text, -1), " "), -1)
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
	for _, m := range markdownLink.FindAllStringSubmatch(prose, -1) {
		switch link := m[1]; {
		case strings.Contains(link, ":"): // a URL
		case strings.HasPrefix(link, "#"):
			targets = append(targets, file+link)
		default:
			targets = append(targets, path.Join(path.Dir(file), link))
		}
	}
	return targets
}

func resolves(repository fs.FS, target string) bool {
	file, anchor, hasAnchor := strings.Cut(target, "#")
	if !hasAnchor {
		_, err := fs.Stat(repository, file)
		return err == nil
	}
	page, err := fs.ReadFile(repository, file)
	return err == nil && slices.Contains(anchors(string(page)), anchor)
}

// findBrokenLinks checks the links of all files, and returns the broken ones and the number of all.
func findBrokenLinks(repository fs.FS) (broken []string, count int, err error) {
	// Two tests have broken links as examples, and test/promises has records of older versions.
	skipped := []string{".git", "bin", "test/arch/links_test.go", "test/arch/site_test.go", "test/promises/testdata"}
	err = fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isSkipped := slices.Contains(skipped, file)
		if isSkipped && entry.IsDir() {
			return fs.SkipDir
		}
		if isSkipped || !entry.Type().IsRegular() {
			return nil
		}
		text, err := fs.ReadFile(repository, file)
		if err != nil {
			return err
		}
		for _, target := range linkTargets(file, string(text)) {
			count++
			if !resolves(repository, target) {
				broken = append(broken, file+": "+target)
			}
		}
		return nil
	})
	return broken, count, err
}

// Every link in a document resolves, and so does every page that a help text, a message or an alert names.
func TestLinks(t *testing.T) {
	broken, count, err := findBrokenLinks(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range broken {
		t.Errorf("broken link in %s", link)
	}
	if count < 300 {
		t.Errorf("only %d links were found; are the documents still read?", count)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	repository := fstest.MapFS{
		"README.md": {Data: []byte("[a](docs/a.md#1-who-has-it) [b](docs/b.md) ![c](c.svg) [d](#top) `[e](e.md)` [f](https://example.com/f)")},
		"docs/a.md": {Data: []byte("# 1. Who has `it`?\n```sh\n# comment\n```\n## X\n## X\n[a](../README.md) [b](#x-1) [c](#comment)")},
		"docs/c.md": {Data: []byte("[a](d.md \"title\") <img src=\"e.svg\"> <a href=\"i.md\"> `docs/f.md` [g](mailto:g@example.com)\n[h]: h.md\n[^1]: Note")},
		"help.go":   {Data: []byte(`"see docs/a.md#x, or docs/a.md#y and docs/gone.md."`)},
	}
	broken, _, err := findBrokenLinks(repository)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"README.md: docs/b.md", "README.md: c.svg", "README.md: README.md#top",
		"docs/a.md: docs/a.md#comment",
		"docs/c.md: docs/f.md", "docs/c.md: docs/d.md", "docs/c.md: docs/e.svg", "docs/c.md: docs/i.md", "docs/c.md: docs/h.md",
		"help.go: docs/a.md#y", "help.go: docs/gone.md",
	}
	if diff := cmp.Diff(want, broken); diff != "" {
		t.Errorf("broken links (-want +got):\n%s", diff)
	}
}
