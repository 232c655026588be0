// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	head      = "apiVersion: ipam.allod.io/v1alpha1\n"
	goodPool  = head + "kind: IPPool\nmetadata: {name: p}\nspec: {cidr: 10.0.0.0/16}\n"
	goodRes   = head + "kind: IPReservation\nmetadata: {name: p}\nspec: {reservedCIDRs: [10.0.0.0/30]}\n"
	separator = "---\n"
)

func TestReadManifest(t *testing.T) {
	text, err := os.ReadFile("testdata/manifest.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string]string{
		"as it is": string(text),
		"from DOS": strings.ReplaceAll(string(text), "\n", "\r\n"),
	} {
		objects, _, err := Read(strings.NewReader(data), nil)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var refs []string
		for _, o := range objects {
			refs = append(refs, o.Ref())
		}
		want := []string{"IPPool/green", "IPReservation/routers", "IPPool/green-v6", "IPAMConfiguration/default"}
		if d := cmp.Diff(want, refs); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
		// The two pools together, and the configuration, have every field set.
		p := objects[0].(*v1alpha1.IPPool).Spec
		other := objects[2].(*v1alpha1.IPPool).Spec
		p.NamespaceSelector, p.Ranges, p.AddressSpace = other.NamespaceSelector, other.Ranges, other.AddressSpace
		p.NodeSubnets, p.RangesOnly = other.NodeSubnets, other.RangesOnly
		covered(t, p)
		covered(t, objects[3].(*v1alpha1.IPAMConfiguration).Spec)
	}
}

func TestReadManifestRefuses(t *testing.T) {
	for name, tt := range map[string]struct{ in, want string }{
		"unknown field":             {goodPool + "  # x\nbogus: 1\n", `line 6: unknown field "bogus"`},
		"unknown field in the spec": {goodRes + separator + head + "kind: IPPool\nmetadata: {name: q}\nspec: {cidr: 10.0.0.0/16, blocksize: 26}\n", `line 9: unknown field "spec.blocksize": write blockSize; letter case counts`},
		"field twice":               {head + "kind: IPPool\nmetadata: {name: q}\nspec: {cidr: 10.0.0.0/16, cidr: 10.1.0.0/16}\n", `line 4: not YAML: key "cidr" already set`},
		"unknown kind":              {goodRes + separator + goodRes + "..." + "\n" + head + "kind: Pod\n", `line 12: kind: Pod cannot be applied`},
		"kind of the library":       {head + "kind: IPAMBlock\n", `line 2: kind: IPAMBlock cannot`},
		"unknown version":           {"apiVersion: ipam.allod.io/v9\nkind: IPPool\n", `line 1: apiVersion: "ipam.allod.io/v9"`},
		"no version":                {"kind: IPPool\n", "line 1: apiVersion: missing; want ipam.allod.io/v1alpha1"},
		"no kind":                   {head + "metadata: {name: q}\n", "line 1: kind: missing"},
		"not an object":             {"hello\n", "line 1: a string, not an object"},
		"string for a number":       {head + "kind: IPPool\nmetadata: {name: q}\nspec: {cidr: 10.0.0.0/16, blockSize: '26'}\n", "line 4: spec.blockSize: want a whole number, have a string"},
		"string for a bool":         {head + "kind: IPPool\nmetadata: {name: q}\nspec: {cidr: 10.0.0.0/16, natOutgoing: maybe}\n", "line 4: spec.natOutgoing: want true or false, have a string"},
		"number for a string":       {head + "kind: IPAMConfiguration\nmetadata: {name: default}\nspec: {leakGracePeriod: 5}\n", "line 4: spec.leakGracePeriod: want a string, have a number"},
		"string for a list":         {head + "kind: IPReservation\nmetadata: {name: q}\nspec: {reservedCIDRs: 10.0.0.0/8}\n", "line 4: spec.reservedCIDRs: want a list, have a string"},
		"list for a string":         {head + "kind: IPPool\nmetadata: {name: q}\nspec: {cidr: [10.0.0.0/16]}\n", "line 4: spec.cidr: want a string, have a list"},
		"object for a list":         {head + "kind: IPReservation\nmetadata: {name: q}\nspec: {reservedCIDRs: {a: b}}\n", "line 4: spec.reservedCIDRs: want a list, have an object"},
		"bool for a string":         {head + "kind: IPPool\nmetadata: {name: q}\nspec: {cidr: yes}\n", "line 4: spec.cidr: want a string, have true or false"},
		"no name":                   {head + "kind: IPPool\nspec: {cidr: 10.0.0.0/16}\n", "line 1: metadata.name: missing"},
		"bad name":                  {head + "kind: IPPool\nmetadata: {name: P}\nspec: {cidr: 10.0.0.0/16}\n", "metadata.name"},
		"namespace":                 {head + "kind: IPPool\nmetadata: {name: p, namespace: shop}\nspec: {cidr: 10.0.0.0/16}\n", "line 3: metadata.namespace"},
		"same object twice":         {goodPool + separator + goodRes + separator + goodPool, "line 13: metadata.name: IPPool/p is already in line 1"},
		"wrong type":                {head + "kind: IPPool\nmetadata: {name: p}\nspec: {cidr: 10.0.0.0/16, blockSize: large}\n", "spec.blockSize"},
		"value out of bounds":       {goodRes + separator + head + "kind: IPPool\nmetadata: {name: p}\nspec: {cidr: 10.0.0.0/16, blockSize: 3}\n", "line 9: IPPool/p: spec.blockSize"},
		"rule across fields":        {head + "kind: IPAMConfiguration\nmetadata: {name: default}\nspec: {autoAllocateBlocks: false}\n", "line 4: IPAMConfiguration/default: spec.autoAllocateBlocks"},
		"second configuration":      {head + "kind: IPAMConfiguration\nmetadata: {name: second}\n", "line 3: IPAMConfiguration/second: metadata.name"},
		"no YAML":                   {"{", "line 1: not YAML"},
		"a list":                    {"- a\n", "line 1: a string, not an object"},
		"text":                      {"hello\n", "line 1: a string"},
		"too large":                 {strings.Repeat("#", MaxSize+1), "larger than"},
		// A YAML decoder would read the first of these two documents and ignore the second.
		"hidden document": {goodPool + "--- {kind: Pod, apiVersion: v1}\n", `line 5: apiVersion: "v1"`},
		"hidden behind a carriage return": {
			strings.ReplaceAll(goodPool+"---\nkind: Pod\n", "\n", "\r"),
			`line 6: apiVersion: ""`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			objects, _, err := Read(strings.NewReader(tt.in), nil)
			if err == nil || !strings.Contains(err.Error(), tt.want) || objects != nil {
				t.Errorf("%d objects, error %v; want %q", len(objects), err, tt.want)
			}
		})
	}
}

func TestReadManifestReportsEverything(t *testing.T) {
	_, _, err := Read(strings.NewReader(
		head+"kind: IPPool\nmetadata: {name: p}\nspec: {cidr: wrong, gateway: wrong}\n"+separator+"kind: Pod\n"), nil)
	for _, want := range []string{"line 4: IPPool/p: spec.cidr", "line 4: IPPool/p: spec.gateway", "line 6: apiVersion"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v; want it to say %q", err, want)
		}
	}
}

func TestReadManifestOfNothing(t *testing.T) {
	for _, in := range []string{"", "\n \n", "---\n---\n", "# a comment\n", separator + "# one\n" + separator} {
		if objects, _, err := Read(strings.NewReader(in), nil); err != nil || len(objects) != 0 {
			t.Errorf("%q: %d objects, %v; want none", in, len(objects), err)
		}
	}
}

func TestReadManifestReadError(t *testing.T) {
	broken := errors.New("disk on fire")
	if _, _, err := Read(iotest.ErrReader(broken), nil); !errors.Is(err, broken) {
		t.Errorf("error %v; want %v", err, broken)
	}
}

func covered(t *testing.T, spec any) {
	t.Helper()
	v := reflect.ValueOf(spec)
	for i := range v.NumField() {
		if v.Field(i).IsZero() {
			t.Errorf("%T: the sample leaves %s out", spec, v.Type().Field(i).Name)
		}
	}
}

func TestPrefixEachKeepsWrappers(t *testing.T) {
	inner := fmt.Errorf("spec.cidr: %w", errors.Join(errors.New("a"), errors.New("b")))
	var got []string
	for _, e := range prefixEach("document 1: ", errors.Join(inner, errors.New("c"))) {
		got = append(got, e.Error())
	}
	if want := []string{"document 1: spec.cidr: a\nb", "document 1: c"}; !slices.Equal(got, want) {
		t.Errorf("%q; want %q", got, want)
	}
}
