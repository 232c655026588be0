// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// texts is the exported API of packages as Go source without function bodies, by import path.
type texts map[string]string

// homes are types that have moved. The key is the present place of a type, the value the place
// at which the recorded API declares the type. Both are an import path, a dot and a name.
type homes map[string]string

// apiWriter writes the exported API of one package.
type apiWriter struct {
	pkg   *types.Package
	homes homes

	out     strings.Builder
	used    []*types.Package  // the packages that marker numbers
	imports map[string]string // names of imported packages, by path
	done    map[string]bool   // names that are declared or waiting
	waiting []string          // unexported types that the API mentions
}

// apiText returns the exported API of pkg. A type that has moved is declared at its home, so that
// its alias there counts as the type itself.
func apiText(pkg *types.Package, moved homes) (string, error) {
	w := &apiWriter{pkg: pkg, homes: moved, imports: map[string]string{}, done: map[string]bool{}}
	for _, name := range pkg.Scope().Names() {
		if token.IsExported(name) {
			w.done[name] = true
			w.object(pkg.Scope().Lookup(name))
		}
	}
	for len(w.waiting) > 0 {
		name := w.waiting[0]
		w.waiting = w.waiting[1:]
		w.object(pkg.Scope().Lookup(name))
	}
	head := "package " + pkg.Name() + "\n\n"
	for _, path := range slices.Sorted(maps.Keys(w.imports)) {
		head += fmt.Sprintf("import %s %q\n", w.imports[path], path)
	}
	text, err := format.Source([]byte(head + "\n" + inventedName.ReplaceAllString(w.out.String(), "")))
	if err != nil {
		return "", fmt.Errorf("API of %s: %w", pkg.Path(), err)
	}
	return string(text), nil
}

// inventedName matches the names that the compiler gives to the unnamed results of a function that ranges over an
// iterator. They are not valid Go.
var inventedName = regexp.MustCompile(`#rv\d+ `)

func (w *apiWriter) object(o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		typ := ""
		if basic, ok := o.Type().(*types.Basic); !ok || basic.Info()&types.IsUntyped == 0 {
			typ = w.typ(o.Type())
		}
		fmt.Fprintf(&w.out, "const %s %s = %s\n", o.Name(), typ, o.Val().ExactString())
	case *types.Var:
		fmt.Fprintf(&w.out, "var %s %s\n", o.Name(), w.typ(o.Type()))
	case *types.Func:
		body := ""
		if o.Signature().TypeParams().Len() > 0 {
			body = " {}" // the type checker wants one
		}
		fmt.Fprintf(&w.out, "func %s%s%s\n", o.Name(), w.signature(o), body)
	case *types.TypeName:
		w.typeName(o)
	}
}

func (w *apiWriter) typeName(o *types.TypeName) {
	named, ok := types.Unalias(o.Type()).(*types.Named)
	if !ok { // an alias of a type without a name
		fmt.Fprintf(&w.out, "\ntype %s = %s\n", o.Name(), w.typ(types.Unalias(o.Type())))
		return
	}
	here := w.pkg.Path() + "." + o.Name()
	home := place(named)
	if to, moved := w.homes[home]; moved {
		home = to
	}
	if home != here {
		var params *types.TypeParamList
		if alias, ok := o.Type().(*types.Alias); ok {
			params = alias.TypeParams()
		} else {
			params = named.TypeParams()
		}
		fmt.Fprintf(&w.out, "\ntype %s%s = %s\n", o.Name(), w.params(params), w.typ(named))
		return
	}
	named = named.Origin()
	fmt.Fprintf(&w.out, "\ntype %s%s %s\n", o.Name(), w.params(named.TypeParams()), w.underlying(named))
	for m := range named.Methods() {
		if !m.Exported() {
			continue
		}
		star, params := "", []string{}
		if _, ok := m.Signature().Recv().Type().(*types.Pointer); ok {
			star = "*"
		}
		for p := range m.Signature().RecvTypeParams().TypeParams() {
			params = append(params, p.Obj().Name())
		}
		of := ""
		if len(params) > 0 {
			of = "[" + strings.Join(params, ", ") + "]"
		}
		fmt.Fprintf(&w.out, "func (%s%s%s) %s%s\n", star, o.Name(), of, m.Name(), w.signature(m))
	}
}

// underlying returns the type literal of a declaration. Only one of the unexported fields of a
// struct remains. It keeps the struct comparable, or not comparable.
func (w *apiWriter) underlying(named *types.Named) string {
	s, ok := named.Underlying().(*types.Struct)
	if !ok {
		return w.typ(named.Underlying())
	}
	var fields []*types.Var
	var hidden types.Type
	for f := range s.Fields() {
		switch {
		case f.Exported() || f.Embedded():
			fields = append(fields, f)
		case !types.Comparable(f.Type()):
			hidden = types.NewSlice(types.Typ[types.Int])
		case hidden == nil:
			hidden = types.Typ[types.Int]
		}
	}
	if hidden != nil {
		fields = append(fields, types.NewField(token.NoPos, named.Obj().Pkg(), "_", hidden, false))
	}
	return w.typ(types.NewStruct(fields, nil))
}

func (w *apiWriter) signature(f *types.Func) string {
	return strings.TrimPrefix(w.typ(f.Signature()), "func")
}

func (w *apiWriter) params(list *types.TypeParamList) string {
	var all []string
	for p := range list.TypeParams() {
		all = append(all, p.Obj().Name()+" "+w.typ(p.Constraint()))
	}
	if len(all) == 0 {
		return ""
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// marker stands for the name of a package until the home of the type behind the marker is known.
var marker = regexp.MustCompile(`ζ(\d+)ζ\.(\w+)`)

// typ returns the text of a type, with the import names of this package.
func (w *apiWriter) typ(t types.Type) string {
	text := types.TypeString(t, func(p *types.Package) string {
		i := slices.Index(w.used, p)
		if i < 0 {
			i = len(w.used)
			w.used = append(w.used, p)
		}
		return fmt.Sprintf("ζ%dζ", i)
	})
	return marker.ReplaceAllStringFunc(text, func(found string) string {
		m := marker.FindStringSubmatch(found)
		i, _ := strconv.Atoi(m[1])
		at := w.used[i].Path() + "." + m[2]
		if home, moved := w.homes[at]; moved {
			at = home
		}
		dot := strings.LastIndexByte(at, '.')
		path, name := at[:dot], at[dot+1:]
		if path != w.pkg.Path() {
			return w.imported(path) + "." + name
		}
		if !w.done[name] && !token.IsExported(name) {
			w.waiting = append(w.waiting, name)
		}
		w.done[name] = true
		return name
	})
}

// imported returns the name of an import: the end of its path, made unique and fit for a name.
func (w *apiWriter) imported(path string) string {
	if name, ok := w.imports[path]; ok {
		return name
	}
	parts := strings.Split(path, "/")
	name := parts[len(parts)-1]
	for i := len(parts) - 2; i >= 0 && slices.Contains(slices.Collect(maps.Values(w.imports)), name); i-- {
		name = parts[i] + name
	}
	w.imports[path] = regexp.MustCompile(`\W`).ReplaceAllString(name, "")
	return w.imports[path]
}

func place(named *types.Named) string {
	o := named.Origin().Obj()
	if o.Pkg() == nil { // error, comparable
		return o.Name()
	}
	return o.Pkg().Path() + "." + o.Name()
}

// checked type-checks texts. Their imports are other texts, or come from rest.
type checked struct {
	texts texts
	rest  types.Importer
	done  map[string]*types.Package // nil while a package is being checked
	fset  *token.FileSet
}

func check(all texts, rest types.Importer) (map[string]*types.Package, error) {
	c := &checked{texts: all, rest: rest, done: map[string]*types.Package{}, fset: token.NewFileSet()}
	for path := range all {
		if _, err := c.Import(path); err != nil {
			return nil, err
		}
	}
	return c.done, nil
}

// Import implements types.Importer.
func (c *checked) Import(path string) (*types.Package, error) {
	text, ours := c.texts[path]
	pkg, begun := c.done[path]
	if pkg != nil {
		return pkg, nil
	}
	// A home can close a circle of imports that the packages themselves do not have. The compiled
	// package serves then: apidiff compares types of other packages by name.
	if !ours || begun {
		return c.rest.Import(path)
	}
	c.done[path] = nil
	file, err := parser.ParseFile(c.fset, path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	conf := types.Config{Importer: c, IgnoreFuncBodies: true}
	pkg, err = conf.Check(path, c.fset, []*ast.File{file}, nil)
	if err != nil {
		return nil, fmt.Errorf("API of %s: %w", path, err)
	}
	c.done[path] = pkg
	return pkg, nil
}
