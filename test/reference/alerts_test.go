// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// docs/alerts.md has a section for each alert of rules.yaml. The comment above a rule is its further advice.
func TestReferenceOfAlerts(t *testing.T) {
	var manifest struct {
		Spec struct {
			Groups []struct {
				Name  string
				Rules []yaml.Node
			}
		}
	}
	if err := yaml.Unmarshal([]byte(Read(t, root+"manifests/monitoring/rules.yaml")), &manifest); err != nil {
		t.Fatal(err)
	}
	parts := map[string]string{}
	for _, group := range manifest.Spec.Groups {
		for _, rule := range group.Rules {
			parts[group.Name] += describeAlert(t, rule)
		}
	}
	Check(t, root+"docs/alerts.md", parts)
}

func describeAlert(t *testing.T, node yaml.Node) string {
	t.Helper()
	var rule struct {
		Alert, Expr, For    string
		Labels, Annotations map[string]string
	}
	if err := node.Decode(&rule); err != nil {
		t.Fatal(err)
	}
	delay := "at once"
	if rule.For != "" {
		delay = "after " + Code(rule.For)
	}
	summary, advice := removeTemplates(rule.Annotations["summary"]), removeTemplates(rule.Annotations["description"])
	if strings.Contains(summary+advice, "{{") {
		t.Errorf("%s has a template that removeTemplates does not know: %s %s", rule.Alert, summary, advice)
	}
	comment := strings.ReplaceAll(formatComment(node.HeadComment), "](docs/", "](")
	return fmt.Sprintf("### %s\n\n**%s.** Severity %s, fires %s.\n\n%s\n\n```promql\n%s\n```\n\n",
		rule.Alert, summary, Code(rule.Labels["severity"]), delay, strings.TrimSpace(advice+"\n\n"+comment), strings.TrimSpace(rule.Expr))
}

// templates has the replacements that turn an annotation into a text for the manual, in order.
var templates = []struct{ pattern, replacement string }{
	{`{{ if eq \$labels.result "(\w+)" }}`, "Result `$1`: "},
	{`{{ else if eq \$labels.result "(\w+)" }}`, " Result `$1`: "},
	{`{{ else }}`, " Other results: "},
	{`{{ with .*?{{ end }}|{{ end }}`, ""},
	{`{{ \$value \| humanizePercentage }}`, "N%"},
	{`{{ \$value \| humanizeDuration }}`, "DURATION"},
	{`{{ \$value }}`, "N"},
	{`{{ or \$labels.node \$labels.instance }}|{{ \$labels.node }}`, "NODE"},
	{`{{ \$labels.ippool }}`, "POOL"},
	{`{{ \$labels.range }}`, "RANGE"},
	{`{{ \$labels.result }}`, "RESULT"},
	{`{{ \$labels.condition }}`, "CONDITION"},
	{`{{ \$labels.op }}`, "OPERATION"},
	{`"(kubectl [^"]*)"`, "`$1`"},
	{`: (kubectl .*?)(\. |$)`, ": `$1`$2"},
}

func removeTemplates(text string) string {
	for _, t := range templates {
		text = regexp.MustCompile(t.pattern).ReplaceAllString(text, t.replacement)
	}
	return text
}
