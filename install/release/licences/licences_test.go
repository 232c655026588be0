// SPDX-License-Identifier: Apache-2.0

package licences

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/install/release/archive"
)

func TestListFindsTheFilesAboveUsedPackages(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                  "module main.test\ngo 1.26\nrequire dep.test v1.0.0\nreplace dep.test => ./dep\n",
		"main.go":                 "package main\nimport _ \"dep.test/forked/used\"\nfunc main() {}\n",
		"LICENSE":                 "of the main module",
		"dep/go.mod":              "module dep.test\n",
		"dep/LICENSE.txt":         "of the module",
		"dep/LICENSE.docs":        "of the documents",
		"dep/NOTICE":              "a notice",
		"dep/forked/COPYING":      "of forked code",
		"dep/forked/used/used.go": "package used\n",
		"dep/unused/LICENSE":      "of an unused package",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	modules, err := List(t.Context(), Query{Dir: dir, Arch: runtime.GOARCH, Patterns: []string{"."}})
	if err != nil || len(modules) != 2 || modules[1].Path != Standard {
		t.Fatalf("got %d modules and %v, want dep.test and the standard library", len(modules), err)
	}
	var paths []string
	for _, f := range modules[0].Files {
		paths = append(paths, f.Path)
	}
	if want := []string{"LICENSE.txt", "NOTICE", "forked/COPYING"}; !slices.Equal(paths, want) {
		t.Errorf("files %q, want %q", paths, want)
	}
	for _, want := range []string{"dep.test v1.0.0: forked/COPYING", "of forked code", "a notice", "The Go Authors"} {
		if !strings.Contains(string(Notices(modules)), want) {
			t.Errorf("the notices lack %q", want)
		}
	}
}

func TestJudge(t *testing.T) {
	apache, err := os.ReadFile("../../../LICENSE")
	if err != nil {
		t.Fatal(err)
	}
	permitted := archive.File{Path: "LICENSE", Data: apache}
	notice := archive.File{Path: "NOTICE", Data: []byte("Made by somebody.")}
	mozilla := archive.File{Path: "forked/LICENSE", Data: []byte(`This Source Code Form is subject to the terms of the Mozilla Public
		License, v. 2.0. If a copy of the MPL was not distributed with this file, You can obtain one at http://mozilla.org/MPL/2.0/.`)}
	for name, tt := range map[string]struct {
		files []archive.File
		list  []string
		cause string
	}{
		"permitted, with a notice": {files: []archive.File{permitted, notice}, list: Shipped},
		"MPL in a test":            {files: []archive.File{permitted, mozilla}, list: Unshipped},
		"MPL in a binary":          {files: []archive.File{permitted, mozilla}, list: Shipped, cause: "MPL-2.0 is not permitted"},
		"only a notice":            {files: []archive.File{notice}, list: Shipped, cause: "it has no licence file"},
		"own terms":                {files: []archive.File{permitted, {Path: "COPYING", Data: []byte("Ask us first.")}}, list: Shipped, cause: "COPYING is an unknown licence"},
	} {
		err := Judge([]Module{{Path: "dep.test", Version: "v1.0.0", Files: tt.files}}, tt.list)
		if (err == nil) != (tt.cause == "") || err != nil && !strings.Contains(err.Error(), "dep.test v1.0.0: "+tt.cause) {
			t.Errorf("%s: got %v, want %q", name, err, tt.cause)
		}
	}
}
