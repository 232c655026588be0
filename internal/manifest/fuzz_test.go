// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"sigs.k8s.io/yaml"
)

// FuzzReadManifest: an accepted object can be written as YAML and is accepted again with the
// same value. An error names a line.
func FuzzReadManifest(f *testing.F) {
	text, err := os.ReadFile("testdata/manifest.yaml")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	for _, s := range []string{goodPool, goodRes + separator + goodPool, "", "---", "...\n", "a: &a [*a]\n", "{", "--- # x\n" + goodPool, exported, "[" + `{"a":1}` + "]{", "\xff\xfe{\x00}\x00"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		objects, _, err := Read(bytes.NewReader(data), nil)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") && !strings.HasPrefix(err.Error(), "manifest: ") {
				t.Fatalf("error names no line: %v", err)
			}
			return
		}
		var again bytes.Buffer
		for _, o := range objects {
			y, err := yaml.Marshal(o)
			if err != nil {
				t.Fatal(err)
			}
			again.WriteString(separator)
			again.Write(y)
		}
		got, _, err := Read(&again, nil)
		if err != nil {
			t.Fatalf("its own output is refused: %v\n%s", err, again.String())
		}
		if d := cmp.Diff(objects, got, cmpopts.EquateEmpty()); d != "" {
			t.Fatalf("(-want +got):\n%s", d)
		}
	})
}
