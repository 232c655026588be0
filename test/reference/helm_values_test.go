// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"

	"go.yaml.in/yaml/v3"
)

// docs/helm-values.md has the values of the chart, with the comments of values.yaml and the choices of its schema.
func TestReferenceOfHelmValues(t *testing.T) {
	var values yaml.Node
	if err := yaml.Unmarshal(renderChartFile(t, "values.yaml.in"), &values); err != nil {
		t.Fatal(err)
	}
	var valid schema
	if err := json.Unmarshal(renderChartFile(t, "values.schema.json.in"), &valid); err != nil {
		t.Fatal(err)
	}
	rows := [][]string{{"Value", "Default", "Description"}}
	rows = append(rows, listValues(t, "", values.Content[0], valid)...)
	Check(t, root+"docs/helm-values.md", map[string]string{"values": Table(rows)})
}

// renderChartFile fills in a template of the chart, like package chart, which is in another module. It leaves out the
// alerts and the fields of the CRDs, which have their own pages.
func renderChartFile(t *testing.T, name string) []byte {
	t.Helper()
	workloads := readObjects[map[string]any](t, "manifests/daemonset.yaml", "manifests/collector.yaml", "manifests/enforcer/daemonset.yaml")
	parsed, err := template.New(name).Funcs(template.FuncMap{
		"alerts":     func() []string { return nil },
		"specSchema": func(string) string { return "{}" },
		"field": func(kind, name, path string) (string, error) {
			i := slices.IndexFunc(workloads, func(o map[string]any) bool { return o["kind"] == kind && findField(o, "metadata.name") == name })
			if i < 0 {
				return "", fmt.Errorf("the manifests have no %s %s", kind, name)
			}
			text, err := json.Marshal(findField(workloads[i], path))
			return " " + string(text), err
		},
	}).Parse(Read(t, root+"install/release/chart/files/"+name))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := parsed.Execute(&text, map[string]string{"Repository": "IMAGE", "Tag": "VERSION"}); err != nil {
		t.Fatal(err)
	}
	return []byte(text.String())
}

func findField(value any, path string) any {
	for step := range strings.SplitSeq(path, ".") {
		switch parent := value.(type) {
		case map[string]any:
			value = parent[step]
		case []any:
			i, _ := strconv.Atoi(step)
			value = parent[i]
		}
	}
	return value
}

// podFields need no comment.
var podFields = []string{"resources", "tolerations", "affinity", "priorityClassName", "podLabels", "podAnnotations"}

// listValues returns a row for each value in a mapping. A group of values has no row of its own.
func listValues(t *testing.T, prefix string, mapping *yaml.Node, valid schema) (rows [][]string) {
	t.Helper()
	for pair := range slices.Chunk(mapping.Content, 2) {
		key, value := pair[0], pair[1]
		name, field := prefix+key.Value, valid.Properties[key.Value]
		if len(field.Properties) > 0 {
			rows = append(rows, listValues(t, name+".", value, field)...)
			continue
		}
		text := formatComment(key.HeadComment)
		if text == "" && slices.Contains(podFields, key.Value) {
			text = "As in a pod."
		}
		if text == "" {
			t.Errorf("values.yaml.in has no comment for %s", name)
		}
		if field.Enum != nil {
			var allowed []string
			for _, choice := range field.Enum {
				allowed = append(allowed, fmt.Sprint(choice))
			}
			text += " Allowed: " + Code(allowed...) + "."
		}
		rows = append(rows, []string{Code(name), Code(formatDefault(t, value)), text})
	}
	return rows
}

// formatComment joins the lines of a comment. An indented line is an example.
func formatComment(comment string) string {
	var lines []string
	for line := range strings.Lines(comment) {
		line = strings.TrimSpace(line)
		if example, isExample := strings.CutPrefix(line, "#   "); isExample {
			lines = append(lines, "Example: "+Code(example)+".")
		} else {
			lines = append(lines, strings.TrimPrefix(line, "# "))
		}
	}
	return strings.Join(lines, " ")
}

func formatDefault(t *testing.T, value *yaml.Node) string {
	t.Helper()
	var decoded any
	if err := value.Decode(&decoded); err != nil {
		t.Fatal(err)
	}
	if value.Kind == yaml.ScalarNode && decoded != "" {
		return value.Value
	}
	text, err := json.Marshal(decoded)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), ",", ", ") // so that the line can break
}
