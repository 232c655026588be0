// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// readManifests reads and validates the objects of all sources. A source is a file, a directory, or
// "-" for stdin. Of a directory it reads *.yaml, *.yml and *.json by name, and no subdirectories. If
// anything is wrong, it returns all errors together and no objects. foreign reads the objects of other
// products, and converted then returns what has become of them.
func readManifests(sources []string, stdin io.Reader, errOut io.Writer, foreign manifest.ForeignReader, converted func() ([]v1alpha1.Object, error)) ([]v1alpha1.Object, error) {
	var (
		objects []v1alpha1.Object
		errs    []error
		seen    = map[string]string{}
	)
	files, err := expandDirectories(sources)
	if err != nil {
		errs = append(errs, err)
	}
	add := func(origin string, list []v1alpha1.Object, err error) {
		if err != nil {
			errs = append(errs, err)
		}
		for _, o := range list {
			if first, dup := seen[o.Ref()]; dup {
				errs = append(errs, fmt.Errorf("%s: metadata.name: %s is already in %s", origin, o.Ref(), first))
				continue
			}
			seen[o.Ref()] = origin
			objects = append(objects, o)
		}
	}
	for _, f := range files {
		list, err := readManifest(f, stdin, errOut, foreign)
		add(f, list, err)
	}
	list, err := converted()
	add("--convert", list, err)
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	if len(objects) == 0 {
		return nil, fmt.Errorf("no objects in %s", strings.Join(sources, ", "))
	}
	return objects, nil
}

// expandDirectories replaces each directory by the manifests in it.
func expandDirectories(sources []string) ([]string, error) {
	var files []string
	var errs []error
	for _, s := range sources {
		if s == "-" {
			files = append(files, s)
			continue
		}
		info, err := os.Stat(s)
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("manifest: %w", err))
		case !info.IsDir():
			files = append(files, s)
		default:
			in, err := manifestsIn(s)
			files = append(files, in...)
			if err != nil {
				errs = append(errs, err)
			}
		}
	}
	return files, errors.Join(errs...)
}

func manifestsIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	var files []string
	for _, e := range entries { // sorted by name
		if !e.IsDir() && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(e.Name())) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("manifest: no .yaml, .yml or .json in directory %s", dir)
	}
	return files, nil
}

// readManifest reads one file, or stdin. Each error, and each warning that it prints, names the file.
func readManifest(name string, stdin io.Reader, errOut io.Writer, foreign manifest.ForeignReader) ([]v1alpha1.Object, error) {
	r := stdin
	if name == "-" {
		name = "standard input"
	} else {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("manifest: %w", err)
		}
		defer func() { _ = f.Close() }() // read only
		r = f
	}
	objects, warnings, err := manifest.Read(r, foreign)
	if err != nil {
		return nil, cli.PrefixErrors(name, err)
	}
	for _, warning := range warnings {
		fmt.Fprintf(errOut, "warning: %s: %s\n", name, warning)
	}
	return objects, nil
}
