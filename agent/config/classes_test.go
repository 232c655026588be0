// SPDX-License-Identifier: Apache-2.0

package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestClasses(t *testing.T) {
	for text, want := range map[string]Classes{
		"a.io/x":                  {"a.io/x"},
		"a.io/x, b.io/y":          {"a.io/x", "b.io/y"},
		"a.io/x;b.io/y\r\n":       {"a.io/x", "b.io/y"},
		`["", "a.io/x"]`:          {"", "a.io/x"},
		`[ 'a.io/x', '' ]`:        {"a.io/x", ""},
		`""`:                      {""},
		"[ ]":                     {},
		"[a.io/x]":                {"a.io/x"},
		Classes{"", "y"}.String(): {"", "y"},
	} {
		if got, err := parseClasses(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
	// A stray comma must not take the Services of a cloud provider (case L11).
	for text, want := range map[string]string{"a.io/x,": "an entry is empty", "[,a]": "an entry is empty", "a/b/c": "is not a valid loadBalancerClass", `"a`: "is not a valid"} {
		if _, err := parseClasses(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", text, err, want)
		}
	}
}

func TestClassesInAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "gc.yaml")
	if err := os.WriteFile(file, []byte("load-balancer-classes:\n- \"\"\n- a.io/x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := loadGC(t, "--config", file); err != nil || !slices.Equal(got.LoadBalancerClasses, Classes{"", "a.io/x"}) {
		t.Errorf("%q, %v", got.LoadBalancerClasses, err)
	}
}

// A text serves Services without a class only if it has a pair of quotes for them.
func FuzzClasses(f *testing.F) {
	f.Add(`["", 'a.io/x'];b`)
	f.Add("[,]")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseClasses(text)
		if err != nil {
			return
		}
		if slices.Contains(got, "") && !strings.Contains(text, `""`) && !strings.Contains(text, "''") {
			t.Errorf("%q has the empty class", text)
		}
		if again, err := parseClasses(got.String()); err != nil || !slices.Equal(again, got) {
			t.Errorf("%q gives %s, and then %s, %v", text, got, again, err)
		}
	})
}
