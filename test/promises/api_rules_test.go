// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestGoAPI must report every incompatible change, and accept every compatible one.
func TestIncompatibleChanges(t *testing.T) {
	const old = `package p
		import "context"
		const Limit = 3
		type Store interface { Get(key string) error }
		type Pool struct { Name, CIDR string; secret int }
		func (Pool) Size() int { return 0 }
		type Entry[K comparable] struct { Key K }
		func Open(ctx context.Context, path string) (Pool, Entry[int], error) { panic(0) }`
	_, std := compiled(t, root)
	for name, c := range map[string]struct{ from, to, inner, want string }{
		"nothing":                 {},
		"a function removed":      {from: "func Open", to: "func open", want: "Open: removed"},
		"a method renamed":        {from: "Size()", to: "Length()", want: "Pool.Size: removed"},
		"a field renamed":         {from: "CIDR string", to: "Range string", want: "Pool.CIDR: removed"},
		"a constant changed":      {from: "= 3", to: "= 4", want: "Limit: value changed from 3 to 4"},
		"a signature changed":     {from: "path string", to: "path []byte", want: "Open: changed from func(context.Context, string) (Pool, Entry[int], error) to func(context.Context, []byte) (Pool, Entry[int], error)"},
		"a method to implement":   {from: "Get(", to: "Put(); Get(", want: "Store.Put: added"},
		"a struct not comparable": {from: "secret int", to: "secret []int", want: "Pool: old is comparable, new is not"},
		"a field and a function":  {from: "type Pool struct {", to: "func New() {}; type Pool struct { More int;"},
		"a better name":           {from: "type Pool struct", to: "type Pool = Range; type Range struct"},
		"a type that moved": {
			from: "type Pool struct { Name, CIDR string; secret int }\n\t\tfunc (Pool) Size() int { return 0 }", to: "type Pool = inner.Pool",
			inner: "type Pool struct { Name, CIDR string; other int }; func (Pool) Size() int { return 0 }",
		},
		"a type that moved and lost a field": {
			from: "type Pool struct { Name, CIDR string; secret int }\n\t\tfunc (Pool) Size() int { return 0 }", to: "type Pool = inner.Pool",
			inner: "type Pool struct { Name string }; func (Pool) Size() int { return 0 }", want: "Pool.CIDR: removed",
		},
		"a generic type that moved": {from: "type Entry[K comparable] struct { Key K }", to: "type Entry[K comparable] = inner.Entry[K]", inner: "type Entry[K comparable] struct { Key K }"},
	} {
		t.Run(name, func(t *testing.T) {
			const innerPath = "example.org/p/internal/inner"
			text := strings.Replace(old, c.from, c.to, 1)
			if c.inner != "" {
				text = strings.Replace(text, `import "context"`, `import "context"; import "`+innerPath+`"`, 1)
			}
			before, err := check(texts{"example.org/p": old}, std)
			if err != nil {
				t.Fatal(err)
			}
			released, err := apiText(before["example.org/p"], nil)
			if err != nil {
				t.Fatal(err)
			}
			after, err := check(texts{"example.org/p": text, innerPath: "package inner;" + c.inner}, std)
			if err != nil {
				t.Fatal(err)
			}
			pkgs := checked{done: after, rest: std}
			got, err := incompatible(texts{"example.org/p": released}, slices.Collect(maps.Values(after)), &pkgs)
			if err != nil {
				t.Fatal(err)
			}
			if all := strings.Join(got, "\n"); all != strings.TrimSuffix("example.org/p: "+c.want, "example.org/p: ") {
				t.Errorf("found %q, want %q", all, c.want)
			}
		})
	}
}
