// SPDX-License-Identifier: Apache-2.0

package store

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"
)

// delete knows every name that the CRDs give a kind, and kubectl's other spellings.
func TestKindNames(t *testing.T) {
	for kind := range kindNames {
		files, err := filepath.Glob("../../../manifests/crds/*_" + kind + "s.yaml")
		if err != nil || len(files) != 1 {
			t.Fatalf("%s: %v, %v", kind, files, err)
		}
		text, err := os.ReadFile(files[0])
		if err != nil {
			t.Fatal(err)
		}
		var crd struct {
			Spec struct {
				Names struct {
					Kind, Singular, Plural string
					ShortNames             []string
				}
			}
		}
		if err := yaml.Unmarshal(text, &crd); err != nil {
			t.Fatal(err)
		}
		n := crd.Spec.Names
		if want := slices.Concat([]string{n.Singular, n.Plural}, n.ShortNames); !slices.Equal(kindNames[kind], want) {
			t.Errorf("%s: %q, the CRD has %q", kind, kindNames[kind], want)
		}
		for _, name := range slices.Concat(kindNames[kind], []string{n.Kind, n.Singular + ".ipam.allod.io", n.Plural + ".ipam.allod.io"}) {
			if r, err := ParseRef(name + "/blue"); err != nil || r != (Ref{kind, "blue"}) {
				t.Errorf("%s/blue: %v, %v", name, r, err)
			}
		}
	}
}
