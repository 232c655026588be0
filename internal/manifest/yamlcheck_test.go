// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// poolWith returns the manifest of a pool. The given fields begin in line 6.
func poolWith(fields string) string {
	return "apiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: {name: p}\nspec:\n  cidr: 10.0.0.0/16\n  " + fields + "\n"
}

func TestMisreadYAMLIsRefused(t *testing.T) {
	const isTag, quote = "as a tag", `nodeSelector: "!gpu"`
	for manifest, want := range map[string][]string{
		poolWith("nodeSelector: !gpu"):                             {"line 6: ", `"!gpu" ` + isTag, quote},
		poolWith("nodeSelector: !example.com/gpu"):                 {"line 6: ", isTag},
		poolWith("namespaceSelector: !untrusted, team=a"):          {"line 6: ", isTag},
		poolWith("nodeSelector: ! untrusted"):                      {"line 6: ", `"!" ` + isTag},
		poolWith(`nodeSelector: ! "untrusted"`):                    {"line 6: ", `"!" ` + isTag},
		poolWith("nodeSelector: !\n    untrusted"):                 {"line 6: ", `"!" ` + isTag},
		poolWith("nodeSelector: &a ! untrusted"):                   {"line 6: ", `"!" ` + isTag},
		poolWith("nodeSelector: !<!> untrusted"):                   {"line 6: ", `"!" ` + isTag},
		poolWith("nodeSelector: !!gpu"):                            {"line 6: ", isTag},
		poolWith("nodeSelector: !!map"):                            {"line 6: ", isTag},
		poolWith("allowedUses:\n  - !Tunnel Workload"):             {"line 7: ", isTag},
		poolWith("allowedUses: !not [Workload]"):                   {"line 6: ", isTag},
		strings.TrimSpace(poolWith("nodeSelector: !")):             {"line 6: ", `"!" ` + isTag},
		"# first\r\n---\r\n" + poolWith("nodeSelector: ! gpu"):     {"line 8: ", isTag},
		"kind: IPPool\nspec: {nodeSelector: !gpu}\n":               {"line 2: ", quote},
		poolWith("blockSize: 026"):                                 {"line 6: ", "026 has a leading zero"},
		poolWith("blockSize: 028"):                                 {"line 6: ", "028 has a leading zero"},
		poolWith("blockSize: +0_26"):                               {"line 6: ", "leading zero"},
		poolWith(`blockSize: !!int "026"`):                         {"line 6: ", "leading zero"},
		"{\"kind\": \"IPPool\",\n\"spec\": {\"blockSize\":\n026}}": {"line 3: ", "leading zero"},
		poolWith("allowedUses: &a [*a]"):                           {"line 6: ", "inside its own anchor"},
	} {
		_, _, err := Read(strings.NewReader(manifest), nil)
		for _, words := range want {
			if err == nil || !strings.Contains(err.Error(), words) {
				t.Errorf("%s\ngives %v, want an error with %q", manifest, err, words)
			}
		}
	}
}

func TestYAMLIsReadAsTyped(t *testing.T) {
	for fields, want := range map[string]v1alpha1.Selector{
		`nodeSelector: "!gpu"`:                                     "!gpu",
		`nodeSelector: '! gpu' # not ! gpu, !x or 026`:             "! gpu",
		"nodeSelector: >-\n    ! gpu":                              "! gpu",
		"nodeSelector: a!=b,\n    ! gpu":                           "a!=b, ! gpu",
		"nodeSelector: !!str 007\n  blockSize: !!int 26":           "007",
		"nodeSelector: rack=007\n  blockSize: 0":                   "rack=007",
		"namespaceSelector: &s \"!gpu\"\n  nodeSelector: *s":       "!gpu",
		"<<: {nodeSelector: gpu}\n  allowedUses: !!seq [Workload]": "gpu",
	} {
		objects, _, err := Read(strings.NewReader(poolWith(fields)), nil)
		if err != nil {
			t.Errorf("%s: %v", fields, err)
			continue
		}
		if got := objects[0].(*v1alpha1.IPPool).Spec.NodeSelector; got != want {
			t.Errorf("%s: the selector is %q, want %q", fields, got, want)
		}
	}
}

func TestAliasExpansionIsLimited(t *testing.T) {
	document := func(size, aliases int) string {
		return fmt.Sprintf("---\na: &a %s\nb: [%s]\n", strings.Repeat("x", size), strings.Repeat("*a,", aliases))
	}
	nested := "a0: &a0 []\n"
	for i := range 80 { // The expanded size exceeds 64 bits.
		nested += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for name, manifest := range map[string]string{
		"one large value":                document(100_000, 200),
		"documents that are small alone": strings.Repeat(document(10_000, 100), 20),
		"aliases of aliases":             nested,
	} {
		_, _, err := Read(strings.NewReader(manifest), nil)
		for _, err := range []error{err, CheckYAML([]byte(manifest))} {
			if err == nil || !strings.Contains(err.Error(), "expands the file to more than") {
				t.Errorf("%s: %.200v", name, err)
			}
		}
	}
}
