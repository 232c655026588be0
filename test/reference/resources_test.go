// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// schema is the part of JSON Schema that the manual shows, for a CRD or for the chart.
type schema struct {
	Type        any // a name, or a list of names
	Description string
	Enum        []any
	Required    []string
	Properties  map[string]schema
	Items       *schema
	MaxItems    int
	Validations []struct{ Rule string } `json:"x-kubernetes-validations"`
}

func readSpecSchema(t *testing.T, plural string) schema {
	t.Helper()
	type crd struct {
		Spec struct {
			Versions []struct {
				Schema struct{ OpenAPIV3Schema schema }
			}
		}
	}
	found := readObjects[crd](t, "manifests/crds/ipam.allod.io_"+plural+".yaml")[0]
	return found.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
}

// docs/resources.md has the fields of the CRDs that users write. Their texts are the comments in package v1alpha1.
func TestReferenceOfResources(t *testing.T) {
	pool, reservation := readSpecSchema(t, "ippools"), readSpecSchema(t, "ipreservations")
	Check(t, root+"docs/resources.md", map[string]string{
		"pool":          fieldTable(t, pool),
		"range":         fieldTable(t, *pool.Properties["ranges"].Items),
		"reservation":   fieldTable(t, reservation),
		"host":          fieldTable(t, *reservation.Properties["hosts"].Items),
		"configuration": fieldTable(t, readSpecSchema(t, "ipamconfigurations")),
	})
}

// The CRDs declare neither defaults nor enums. A default is the last sentence of a comment, and the allowed values are
// in a CEL rule.
var (
	defaultSentence = regexp.MustCompile(` The default is ([^.]*)\.$`)
	enumRule        = regexp.MustCompile(`^(?:self|self\.all\(u, u) in \[([^\]]*)\]\)?$`)
)

func fieldTable(t *testing.T, object schema) string {
	t.Helper()
	rows := [][]string{{"Field", "Type", "Default", "Description"}}
	optional := slices.DeleteFunc(slices.Sorted(maps.Keys(object.Properties)), func(name string) bool { return slices.Contains(object.Required, name) })
	for _, name := range slices.Concat(object.Required, optional) {
		field := object.Properties[name]
		goName, text, _ := strings.Cut(strings.ReplaceAll(field.Description, "\n", " "), " ")
		if !strings.EqualFold(goName, name) {
			t.Errorf("the comment of the field %s must begin with its name", name)
		}
		byDefault := ""
		switch m := defaultSentence.FindStringSubmatch(text); {
		case m != nil:
			byDefault, text = m[1], strings.TrimSuffix(text, m[0])
		case slices.Contains(object.Required, name):
			byDefault = "required"
		case field.Type == "boolean":
			byDefault = "false"
		}
		rows = append(rows, []string{Code(name), describeType(field), cmp.Or(byDefault, "unset"), Code(name) + " " + text})
	}
	return Table(rows)
}

func describeType(field schema) string {
	allowed := ""
	for _, v := range field.Validations {
		if m := enumRule.FindStringSubmatch(v.Rule); m != nil {
			allowed = Code(strings.Split(strings.ReplaceAll(m[1], "'", ""), ", ")...)
		}
	}
	switch {
	case field.Items == nil:
		return cmp.Or(allowed, fmt.Sprint(field.Type))
	case allowed != "":
		return "list of " + allowed
	}
	return fmt.Sprintf("up to %d %ss", field.MaxItems, field.Items.Type)
}

// docs/resources.md describes every annotation that users write.
func TestReferenceHasAllAnnotations(t *testing.T) {
	page := Read(t, root+"docs/resources.md")
	for file, key := range map[string]string{
		"agent/kube/annotation/annotation.go": `Key += Prefix \+ "(\w+)"`,
		"tunnel/underlay.go":                  `Annotation = v1alpha1.Group \+ "/([\w-]+)"`,
		"manifests/protect-blocks.yaml":       `annotations\[\?'ipam.allod.io/([\w-]+)'`,
	} {
		found := regexp.MustCompile(key).FindAllStringSubmatch(Read(t, root+file), -1)
		if found == nil {
			t.Errorf("%s has no annotation", file)
		}
		for _, m := range found {
			if !strings.Contains(page, Code(m[1])) {
				t.Errorf("docs/resources.md lacks the annotation %s of %s", m[1], file)
			}
		}
	}
}
