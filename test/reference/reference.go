// SPDX-License-Identifier: Apache-2.0

// Package reference keeps the generated parts of the manual equal to the code. A generator is a test whose name
// begins with TestReference, in a package that REFERENCE_PKGS of the Makefile lists. `make verify` runs these tests,
// and `make generate` runs them with -update. The generators that only read files are in this package.
package reference

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Update is the flag -update.
var Update = flag.Bool("update", false, "rewrite the generated parts of the manual, and golden files")

// Check compares the generated parts of a page with parts, or rewrites them if -update is set. In the page, a part
// stands between the lines "<!-- generated: NAME -->" and "<!-- end -->".
func Check(t *testing.T, path string, parts map[string]string) {
	t.Helper()
	old := Read(t, path)
	fresh, err := replaceParts(old, parts)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	if fresh == old {
		return
	}
	if !*Update {
		t.Errorf("%s is out of date, run `make generate` (-page +code):\n%s", path, cmp.Diff(old, fresh))
		return
	}
	if err := os.WriteFile(path, []byte(fresh), 0o644); err != nil {
		t.Fatal(err)
	}
}

var generatedPart = regexp.MustCompile(`(?s)<!-- generated: (\S+) -->\n.*?<!-- end -->\n`)

// replaceParts returns the page with new parts. It puts blank lines around each, because MkDocs would take a marker
// for a row of a table.
func replaceParts(page string, parts map[string]string) (string, error) {
	placed := map[string]bool{}
	for _, m := range generatedPart.FindAllStringSubmatch(page, -1) {
		name := m[1]
		text := strings.TrimSpace(parts[name])
		if text == "" {
			return "", fmt.Errorf("nothing generates the part %q", name)
		}
		page = strings.Replace(page, m[0], "<!-- generated: "+name+" -->\n\n"+text+"\n\n<!-- end -->\n", 1)
		placed[name] = true
	}
	for name := range parts {
		if !placed[name] {
			return "", fmt.Errorf("add the lines <!-- generated: %s --> and <!-- end -->", name)
		}
	}
	return page, nil
}

// Table returns a Markdown table. The first row is its header.
func Table(rows [][]string) string {
	var b strings.Builder
	oneLine := strings.NewReplacer("|", `\|`, "\n", " ")
	for i, row := range rows {
		for _, cell := range row {
			b.WriteString("| " + oneLine.Replace(cell) + " ")
		}
		b.WriteString("|\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return b.String()
}

// Code returns the values as code spans with commas between them. It leaves out empty values.
func Code(values ...string) string {
	var spans []string
	for _, v := range values {
		if v != "" {
			spans = append(spans, "`"+v+"`")
		}
	}
	return strings.Join(spans, ", ")
}

// Read returns the text of a file.
func Read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
