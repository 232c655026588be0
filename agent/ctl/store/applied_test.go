// SPDX-License-Identifier: Apache-2.0

package store

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

// A pool that was stored and handed out nothing is told to be admitted, once.
func TestNoteAdmitted(t *testing.T) {
	now := pool.Admit([]pool.Pool{snapshottest.Pool()}, nil)
	for verb, want := range map[string]string{Unchanged: Admitted, Configured: Configured} {
		done := []Applied{{Ref: Ref{KindPool, "default-v4"}, Result: verb}, {Ref: Ref{KindReservation, "default-v4"}, Result: Unchanged}}
		noteActivatedPools(done, []pool.Pool{snapshottest.Pool()}, now)
		if done[0].Result != want || done[1].Result != Unchanged {
			t.Errorf("%s: %+v", verb, done)
		}
	}
	done := []Applied{{Ref: Ref{KindPool, "default-v4"}, Result: Unchanged}}
	if noteActivatedPools(done, now, now); done[0].Result != Unchanged {
		t.Errorf("again: %+v", done)
	}
	warnOfInactivePools(done, []pool.Pool{snapshottest.Pool()})
	if done[0].Warning != "is not active and assigns no IP addresses: NotAdmitted: the collector has not activated it yet" {
		t.Errorf("warning %q", done[0].Warning)
	}
}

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
