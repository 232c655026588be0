// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

const root = "../../"

// readObjects decodes all documents of some YAML files in the repository.
func readObjects[T any](t *testing.T, files ...string) (all []T) {
	t.Helper()
	for _, file := range files {
		for document := range strings.SplitSeq(strings.TrimPrefix(Read(t, root+file), "---\n"), "\n---\n") {
			var object T
			if err := yaml.Unmarshal([]byte(document), &object); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			all = append(all, object)
		}
	}
	return all
}

func TestReplaceParts(t *testing.T) {
	const page = "before\n<!-- generated: a -->\nold\n<!-- end -->\nafter\n"
	const want = "before\n<!-- generated: a -->\n\nnew\n\n<!-- end -->\nafter\n"
	if got, err := replaceParts(page, map[string]string{"a": "new\n"}); got != want || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for fault, parts := range map[string]map[string]string{
		"a part without a generator": {},
		"an empty part":              {"a": "\n"},
		"a part without markers":     {"a": "new", "b": "new"},
	} {
		if _, err := replaceParts(page, parts); err == nil {
			t.Errorf("%s is accepted", fault)
		}
	}
}
