// SPDX-License-Identifier: Apache-2.0

package arch

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var caseRow = regexp.MustCompile(`(?m)^\| ((?:[RDSECTKLX][0-9]+(?:, )?)+) \|`)

// caseName also matches the start of a test's name, as in TestX18EntryIsMissing.
var caseName = regexp.MustCompile(`\b[A-Z][0-9]+`)

// untested returns the cases in the document that are in none of the texts.
func untested(document string, texts []string) []string {
	named := caseName.FindAllString(strings.ReplaceAll(strings.Join(texts, "\n"), "func Test", " "), -1)
	var missing []string
	for _, m := range caseRow.FindAllStringSubmatch(document, -1) {
		for c := range strings.SplitSeq(m[1], ", ") {
			if !slices.Contains(named, c) {
				missing = append(missing, c)
			}
		}
	}
	return missing
}

// TestCasesAreTested checks that a test names each case of docs/design/cases.md.
func TestCasesAreTested(t *testing.T) {
	root := filepath.Join("..", "..")
	document, err := os.ReadFile(filepath.Join(root, "docs", "design", "cases.md"))
	if err != nil {
		t.Fatal(err)
	}
	if n := len(caseRow.FindAll(document, -1)); n < 29 {
		t.Errorf("%d cases in the document; is its table still read?", n)
	}
	var tests []string
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		tests = append(tests, string(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range untested(string(document), tests) {
		t.Errorf("case %s is named by no test", c)
	}
}

func TestUntestedFindsAGap(t *testing.T) {
	got := untested("| R12, R1 | x |\n| R11 | y |\n", []string{"// cases R11, R12"})
	if len(got) != 1 || got[0] != "R1" {
		t.Errorf("got %v, want R1", got)
	}
}
