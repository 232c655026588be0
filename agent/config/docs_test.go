// SPDX-License-Identifier: Apache-2.0

package config

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the generated parts of docs/configuration.md")

// docs/configuration.md lists the settings of the modes. -update rewrites the lists.
func TestModeDocs(t *testing.T) {
	const path = "../../docs/configuration.md"
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	fresh := string(raw)
	for mode, settings := range map[string][]setting{"node": new(Node).settings(), "gc": new(GC).settings(), "network-policy": new(NetworkPolicy).settings()} {
		start, end := "<!-- generated: "+mode+" -->\n", "<!-- end -->\n"
		before, rest, found := strings.Cut(fresh, start)
		_, after, closed := strings.Cut(rest, end)
		if !found || !closed {
			t.Fatalf("%s has no part between %s and %s", path, start, end)
		}
		fresh = before + start + table(settings) + end + after
	}
	if *update {
		if err := os.WriteFile(path, []byte(fresh), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(fresh, string(raw)); diff != "" {
		t.Errorf("%s is out of date, run the test with -update (-want +got):\n%s", path, diff)
	}
}

func table(all []setting) string {
	var b strings.Builder
	b.WriteString("| Setting | Default | Meaning |\n|---|---|---|\n")
	for _, s := range all {
		def := s.def
		if def != "" {
			def = "`" + def + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", s.name, def, s.usage)
	}
	return b.String()
}
