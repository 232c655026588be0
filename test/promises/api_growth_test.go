// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/test/promises/recorded"
)

// intendedAdditions has the exported names that the next release adds, each with the reason why users
// of the library need it. A key has the form "ipam/pool.Spec.CIDR".
var intendedAdditions = map[string]string{}

// The Go API does not grow by accident, because a released name can never be removed.
func TestGoAPIDoesNotGrow(t *testing.T) {
	today, rest := compiled(t, root)
	released := apiNames{}
	for _, r := range recorded.Releases() {
		pkgs, err := check(readTexts(t, r), rest)
		if err != nil {
			t.Fatalf("API of %s: %v", r.Commit, err)
		}
		maps.Copy(released, listAPINames(slices.Collect(maps.Values(pkgs))))
	}
	found := judgeGrowth(released, listAPINames(today), intendedAdditions)
	if len(found) > 0 {
		t.Errorf("%s\n\nUnexport a new name, or move it to an internal package. If users of the library need it, add it to "+
			"intendedAdditions. Remove stale entries from that list.", strings.Join(found, "\n"))
	}
}

// judgeGrowth returns a message for each name that is neither released nor intended, and for each
// stale entry of intended.
func judgeGrowth(released, today apiNames, intended map[string]string) (found []string) {
	for name := range today {
		if !released[name] && intended[name] == "" {
			found = append(found, name+" is new")
		}
	}
	for name := range intended {
		switch {
		case released[name]:
			found = append(found, name+" is a stale entry: it is released")
		case !today[name]:
			found = append(found, name+" is a stale entry: it does not exist")
		}
	}
	slices.Sort(found)
	return found
}

// apiNames is a set of exported names, in the form of the keys of intendedAdditions.
type apiNames map[string]bool

// listAPINames returns every name that a program can write if it imports these packages.
//
// A field or method is listed under the name through which a program reaches it. That may be an alias,
// a type that embeds it, or a function that returns an unexported type. So a type can move to an
// internal package without any change in the result.
func listAPINames(pkgs []*types.Package) apiNames {
	names := apiNames{}
	for _, pkg := range pkgs {
		for _, name := range pkg.Scope().Names() {
			o := pkg.Scope().Lookup(name)
			if !o.Exported() {
				continue
			}
			at := strings.TrimPrefix(pkg.Path(), module+"/") + "." + name
			names[at] = true
			if _, isType := o.(*types.TypeName); isType {
				names.addMembers(at, types.Unalias(o.Type()), nil)
			} else {
				names.addHiddenMembers(at, o.Type(), nil)
			}
		}
	}
	return names
}

// addMembers adds the exported fields and methods of t, also promoted ones. It leaves out those that other
// modules declare, which grow with our dependencies. within has the types around t, and ends a recursion.
func (names apiNames) addMembers(at string, t types.Type, within []types.Type) {
	if named, ok := t.(*types.Named); ok {
		t = named.Origin()
	}
	if slices.Contains(within, t) {
		return
	}
	within = append(within, t)
	add := func(member types.Object) {
		if member.Exported() && isInModule(member.Pkg()) {
			names[at+"."+member.Name()] = true
			names.addHiddenMembers(at+"."+member.Name(), member.Type(), within)
		}
	}
	for _, receiver := range []types.Type{t, types.NewPointer(t)} {
		for method := range types.NewMethodSet(receiver).Methods() {
			add(method.Obj())
		}
	}
	switch u := t.Underlying().(type) {
	case *types.Interface: // It has only methods.
	case *types.Struct:
		for field := range u.Fields() {
			add(field)
			if field.Embedded() {
				embedded := types.Unalias(field.Type())
				if pointer, ok := embedded.(*types.Pointer); ok {
					embedded = types.Unalias(pointer.Elem())
				}
				names.addMembers(at, embedded, within)
			}
		}
	default:
		names.addHiddenMembers(at, u, within)
	}
}

// addHiddenMembers adds the members of those types in t that a program cannot name.
func (names apiNames) addHiddenMembers(at string, t types.Type, within []types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			names.addHiddenMembers(at, argument, within)
		}
		if o := t.Obj(); isInModule(o.Pkg()) && !o.Exported() {
			names.addMembers(at, t, within)
		}
	case *types.Struct, *types.Interface:
		names.addMembers(at, t, within)
	case *types.Signature:
		for _, tuple := range []*types.Tuple{t.Params(), t.Results()} {
			for v := range tuple.Variables() {
				names.addHiddenMembers(at, v.Type(), within)
			}
		}
	case *types.Map:
		names.addHiddenMembers(at, t.Key(), within)
		names.addHiddenMembers(at, t.Elem(), within)
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		names.addHiddenMembers(at, t.Elem(), within)
	}
}

func isInModule(pkg *types.Package) bool {
	return pkg != nil && strings.HasPrefix(pkg.Path(), module+"/")
}

// TestGoAPIDoesNotGrow must report every new name and every stale entry, and nothing else.
func TestGrowthIsFound(t *testing.T) {
	const old = `package p
		import "example.org/other"
		type Store interface { Get() }
		type Pool struct { Name string; Limits struct { Max int }; base; other.Meta }
		type base struct { UID string }
		type cursor struct { Next *cursor }
		func Open() []*cursor { return nil }
		type Entry struct { Key string }
		// more`
	const entry = "type Entry struct { Key string }"
	for name, c := range map[string]struct {
		from, to, inner, other, newPackage string
		intended, want                     []string
	}{
		"nothing":                        {},
		"unexported names":               {from: "// more", to: "func open() {}; func (Pool) size() {}; type unused struct { Field int }"},
		"a function":                     {from: "// more", to: "func New() {}", want: []string{"p.New is new"}},
		"a constant and a variable":      {from: "// more", to: "const A = 1; var B int", want: []string{"p.A is new", "p.B is new"}},
		"a type":                         {from: "// more", to: "type T struct { F int }", want: []string{"p.T is new", "p.T.F is new"}},
		"a method":                       {from: "// more", to: "func (*Pool) Size() {}", want: []string{"p.Pool.Size is new"}},
		"a method of an interface":       {from: "Get()", to: "Get(); Put()", want: []string{"p.Store.Put is new"}},
		"a field":                        {from: "Name string", to: "Name, CIDR string", want: []string{"p.Pool.CIDR is new"}},
		"a field of a nested struct":     {from: "Max int", to: "Min, Max int", want: []string{"p.Pool.Limits.Min is new"}},
		"a promoted field":               {from: "UID string", to: "UID, Rev string", want: []string{"p.Pool.Rev is new"}},
		"a method of an unexported type": {from: "// more", to: "func (cursor) Close() {}", want: []string{"p.Open.Close is new"}},
		"a package":                      {newPackage: "func New() {}", want: []string{"q.New is new"}},
		"a method in another module":     {other: "func (Meta) String() string { return `` }"},
		"a type that moved":              {from: entry, to: "type Entry = inner.Entry", inner: entry + "; func Shared() {}"},
		"a type that moved and grew": {
			from: entry, to: "type Entry = inner.Entry", inner: entry + "; func (Entry) Size() {}", want: []string{"p.Entry.Size is new"},
		},
		"an intended addition":         {from: "// more", to: "func New() {}", intended: []string{"p.New"}},
		"an entry that does not exist": {intended: []string{"p.New"}, want: []string{"p.New is a stale entry: it does not exist"}},
		"an entry that is released":    {intended: []string{"p.Open"}, want: []string{"p.Open is a stale entry: it is released"}},
	} {
		t.Run(name, func(t *testing.T) {
			const p, q, inner, other = module + "/p", module + "/q", module + "/internal/inner", "example.org/other"
			const meta = "package other; type Meta struct { Labels []string };"
			text := strings.Replace(old, c.from, c.to, 1)
			if c.inner != "" {
				text = strings.Replace(text, "import", fmt.Sprintf("import %q; import", inner), 1)
			}
			before, err := check(texts{p: old, other: meta}, nil)
			if err != nil {
				t.Fatal(err)
			}
			after, err := check(texts{p: text, q: "package q;" + c.newPackage, inner: "package inner;" + c.inner, other: meta + c.other}, nil)
			if err != nil {
				t.Fatal(err)
			}
			intended := map[string]string{}
			for _, name := range c.intended {
				intended[name] = "a reason"
			}
			got := judgeGrowth(listAPINames([]*types.Package{before[p]}), listAPINames([]*types.Package{after[p], after[q]}), intended)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
