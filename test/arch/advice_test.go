// SPDX-License-Identifier: Apache-2.0

package arch

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// sharedCommand matches the section of a command in docs/cli.md, unless only allod-agent has that command.
var sharedCommand = regexp.MustCompile(`(?m)^## ([a-z-]+)\n\n[^*\n]*$`)

// compileAdviceRule returns a rule against the name allod-agent before a command that kubectl allod has too.
func compileAdviceRule(t *testing.T) func(source) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root, "docs/cli.md"))
	if err != nil {
		t.Fatal(err)
	}
	var verbs []string
	for _, match := range sharedCommand.FindAllStringSubmatch(string(page), -1) {
		verbs = append(verbs, match[1])
	}
	advised := regexp.MustCompile(`allod-agent\s+(` + strings.Join(verbs, "|") + `)\b[^"\n;]*`)
	return func(s source) (found []string) {
		// These packages have only commands of allod-agent, or the files of a single host.
		if !s.production() || s.dir() == "agent/installation" || strings.HasPrefix(s.path, "install/") {
			return nil
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				for _, command := range advised.FindAllString(literal.Value, -1) {
					if !strings.Contains(command, "--stopped") && !strings.Contains(command, "--datastore") {
						found = append(found, s.at(n, "%q is wrong for kubectl allod: use problem.OwnCommand", command))
					}
				}
			}
			return true
		})
		return found
	}
}

func TestAdviceFitsBothPrograms(t *testing.T) {
	check := compileAdviceRule(t)
	for _, s := range sources(t) {
		for _, found := range check(s) {
			t.Error(found)
		}
	}
}

func TestAdviceRuleFindsSharedCommands(t *testing.T) {
	check := compileAdviceRule(t)
	for text, want := range map[string]int{
		`see "allod-agent check", or "allod-agent who-has"`: 2, `run "allod-agent install"`: 0,
		`run "allod-agent release --stopped"`: 0, "allod-agent checks the node": 0,
	} {
		s, err := parse("ipam/x.go", "package x\nconst advice = `"+text+"`")
		if err != nil {
			t.Fatal(err)
		}
		if found := check(s); len(found) != want {
			t.Errorf("%s: got %q, want %d findings", text, found, want)
		}
	}
}
