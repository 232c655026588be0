// SPDX-License-Identifier: Apache-2.0

package labels

import (
	"strings"
	"testing"

	kube "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"pgregory.net/rapid"
)

// sets are labels that the selectors of the tests tell apart.
var sets = []map[string]string{
	nil, {"a": ""}, {"a": "b"}, {"a": "5"}, {"a": "-7", "b": "c"}, {"a": "in", "x.y/z": "1"}, {"b": "x"}, {"in": "a", "notin": "b"},
}

// sameSelector holds a selector against apimachinery: what it refuses, what it selects.
func sameSelector(t rapid.TB, text string) {
	t.Helper()
	if strings.ContainsRune(text, 0) {
		return // which ends a text there
	}
	got, err := Parse(text)
	want, wantErr := kube.Parse(text)
	if (err != nil) != (wantErr != nil) {
		t.Fatalf("%q: %v, apimachinery: %v", text, err, wantErr)
	}
	if err != nil {
		return
	}
	if (len(got) == 0) != want.Empty() {
		t.Errorf("%q selects everything: %t, apimachinery: %t", text, len(got) == 0, want.Empty())
	}
	for _, set := range sets {
		if got.Matches(set) != want.Matches(kube.Set(set)) {
			t.Errorf("%q of %v: %t, apimachinery: %t", text, set, got.Matches(set), want.Matches(kube.Set(set)))
		}
	}
}

var selectors = []string{
	"", " ", "a", "!a", "! a", "!!a", "a=b", "a==b", "a===b", "a = b", "a!=b", "a=", "a==,b", "a=!b", "a=b c", "a b", "a,b", "a,", ",a", "a,,b",
	"a in (b)", "a in(b,5)", "a in ()", "a in (,)", "a in (b,)", "a in (,b)", "a in (b,,c)", "a in (b c)", "a in b", "a in", "a in (b", "a in (b=c)",
	"a notin (b)", "a notin ()", "a>4", "a > 5", "a<4", "a<-3", "a>x", "a>", "a>9223372036854775808", "a in (in, notin)", "in in (a)", "notin=b", "in",
	"a=in", "x.y/z", "x.y/z=1", "/z", "x/", "x/y/z", "X/y", "a=é", "é", "a=b_", "-a", "a=" + strings.Repeat("b", 63), "a=" + strings.Repeat("b", 64),
	strings.Repeat("a", 64), "!a=b", "!a in (b)", "(a)", "a)", "a\t=\nb\r,b", "a=b,a!=5", "all()", "has(a)", "a && b", "a='b'", "a\x00b",
}

func TestSelector(t *testing.T) {
	for _, text := range selectors {
		sameSelector(t, text)
	}
}

// sameNames holds names, keys and values against apimachinery.
func sameNames(t rapid.TB, s string) {
	t.Helper()
	for rule, c := range map[string]struct {
		err  error
		want []string
	}{
		"name":  {CheckName(s), validation.IsDNS1123Subdomain(s)},
		"value": {CheckValue(s), validation.IsValidLabelValue(s)},
		"key":   {checkKey(s), validation.IsQualifiedName(s)},
	} {
		if (c.err != nil) != (len(c.want) > 0) {
			t.Errorf("%s %q: %v, apimachinery: %v", rule, s, c.err, c.want)
		}
	}
}

func TestNames(t *testing.T) {
	for _, s := range []string{
		"", "a", "A", "a.b", "a..b", ".a", "a.", "a-b", "-a", "a-", "a_b", "a.-b", "a/b", "a/b/c", "/a", "a/", "A/b", "a.b/C_d", "é", "a\n", "a b", "0", "_", ".",
		strings.Repeat("a", 63), strings.Repeat("a", 64), strings.Repeat("a", 253), strings.Repeat("a", 254), strings.Repeat("a.", 127) + "a",
		strings.Repeat("a", 253) + "/b", strings.Repeat("a", 254) + "/b",
	} {
		sameNames(t, s)
	}
}

// Text of the parts that selectors and names are made of, in any order.
func TestRandomText(t *testing.T) {
	part := rapid.SampledFrom([]string{
		"a", "b", "in", "notin", "5", "-7", "x.y/z", "A", "_", "-", ".", "/", "é",
		"=", "==", "!=", "!", "(", ")", ",", ">", "<", " ", " ", "\t", " in (", " notin (",
	})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(part, 0, 12).Draw(t, "parts"), "")
		sameSelector(t, text)
		sameNames(t, text)
	})
}

func FuzzSelector(f *testing.F) {
	for _, text := range selectors {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		sameSelector(t, text)
		sameNames(t, text)
	})
}
