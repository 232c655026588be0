// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// sources are the type-checked packages of the programs, in one version.
type sources struct {
	dir  string
	pkgs []*types.Package
	info types.Info
}

// lastSources is a cache, because several lists read the same sources.
var lastSources *sources

func code(t *testing.T, v version) *sources {
	t.Helper()
	if lastSources != nil && lastSources.dir == v.dir {
		return lastSources
	}
	s := &sources{dir: v.dir, info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}}}
	pkgs, imports := listed(t, v.dir, "./cni/...", "./agent/...")
	for _, p := range pkgs {
		if !strings.HasPrefix(p.ImportPath, module+"/") {
			continue
		}
		fset, syntax := token.NewFileSet(), []*ast.File{}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			syntax = append(syntax, file)
		}
		conf := types.Config{Importer: imports}
		pkg, err := conf.Check(p.ImportPath, fset, syntax, &s.info)
		if err != nil {
			t.Fatal(err)
		}
		s.pkgs = append(s.pkgs, pkg)
	}
	lastSources = s
	return s
}

// promised matches constant strings that users may have written down: annotations, labels and
// finalizers, variables of the environment and of CNI_ARGS, paths and names on a node.
var promised = regexp.MustCompile(`^([\w.-]*allod\.io(/[\w.-]+)?|(ALLOD|K8S)_[A-Z0-9_]+|/(etc|opt|run|var)/[\w./-]+|\.?allod[.-][\w.-]*\w)$`)

// wellKnown lists the promised strings among the constants of the code.
func wellKnown(t *testing.T, v version) []string { return findConstants(t, v, promised) }

func findConstants(t *testing.T, v version, pattern *regexp.Regexp) []string {
	var all []string
	for _, found := range code(t, v).info.Types {
		if found.Value != nil && found.Value.Kind() == constant.String && pattern.MatchString(constant.StringVal(found.Value)) {
			all = append(all, constant.StringVal(found.Value))
		}
	}
	return all
}

var socketPath = regexp.MustCompile(`^/v\d+/\w+$`)

// protocol lists the paths and the JSON fields of the protocol between plugin and agent.
func protocol(t *testing.T, v version) []string {
	all := findConstants(t, v, socketPath)
	for _, pkg := range code(t, v).pkgs {
		if pkg.Path() != module+"/cni/agentapi" {
			continue
		}
		for _, name := range pkg.Scope().Names() {
			if o, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && o.Exported() {
				all = append(all, jsonFields(name, o.Type(), nil, func(*types.Named) {})...)
			}
		}
	}
	return all
}

// answers lists the fields of the JSON documents that the operator's commands declare. So it also
// has the fields that are only filled in a cluster.
func answers(t *testing.T, v version) []string {
	var documents []*types.Named
	isPart := map[string]bool{} // by name, because each package has its own copy of the types that it imports
	for _, pkg := range code(t, v).pkgs {
		if !strings.HasPrefix(pkg.Path()+"/", module+"/agent/ctl/") {
			continue
		}
		for _, name := range pkg.Scope().Names() {
			if o, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && !o.IsAlias() {
				if named, ok := o.Type().(*types.Named); ok && len(jsonFields("", named, nil, func(*types.Named) {})) > 0 {
					documents = append(documents, named)
					jsonFields("", named, nil, func(part *types.Named) { isPart[part.String()] = true })
				}
			}
		}
	}
	var all []string
	for _, d := range documents {
		if !isPart[d.String()] {
			all = append(all, jsonFields("", d, nil, func(*types.Named) {})...)
		}
	}
	if len(all) == 0 {
		t.Fatal("no JSON document found: where are the operator's commands now?")
	}
	return all
}

// jsonFields lists the paths of the fields with a JSON name below a type. within has the types
// around this type. seen is called with each named type inside.
func jsonFields(at string, t types.Type, within []types.Type, seen func(*types.Named)) (all []string) {
	for _, outer := range within {
		if types.Identical(outer, t) {
			return nil
		}
	}
	within = append(within, t)
	if named, ok := types.Unalias(t).(*types.Named); ok && len(within) > 1 {
		seen(named)
	}
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return jsonFields(at, u.Elem(), within, seen)
	case *types.Slice:
		return jsonFields(at+"[]", u.Elem(), within, seen)
	case *types.Map:
		return jsonFields(at+"[]", u.Elem(), within, seen)
	case *types.Struct:
		for i := range u.NumFields() {
			name, _, _ := strings.Cut(reflect.StructTag(u.Tag(i)).Get("json"), ",")
			switch {
			case name == "" && u.Field(i).Embedded():
				all = append(all, jsonFields(at, u.Field(i).Type(), within, seen)...)
			case name != "" && name != "-":
				all = append(all, at+"."+name)
				all = append(all, jsonFields(at+"."+name, u.Field(i).Type(), within, seen)...)
			}
		}
	}
	return all
}
