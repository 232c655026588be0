// SPDX-License-Identifier: Apache-2.0

// Package chart derives the Helm chart from the manifests. It must not keep a copy of any object.
//
// The chart has each object as a data file below objects/, which Helm does not evaluate, so braces
// in CEL and in alerts need no escapes. The templates in files/templates print these objects, and
// apply the values to the DaemonSets and the Deployment. Only objects that the manifests lack are
// templates: the settings, the hook that creates pools, the test, and the ServiceMonitor.
package chart

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"text/template"

	"sigs.k8s.io/kustomize/api/resource"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
	"github.com/allod/allod/install/release/manifests"
)

//go:embed all:files
var embedded embed.FS

// namespaceMark stands for the release's namespace in the objects. _helpers.tpl replaces it.
const namespaceMark = "namespace-of-the-helm-release"

// Files returns the files of the chart.
func Files(e edition.Edition, folder manifests.Folder) ([]archive.File, error) {
	plain, err := folder.Render(manifests.Overlay{Edition: e, Namespace: namespaceMark})
	if err != nil {
		return nil, err
	}
	monitored, err := folder.Render(manifests.Overlay{Edition: e, Namespace: namespaceMark, Monitoring: true})
	if err != nil {
		return nil, err
	}
	crds := slices.DeleteFunc(plain.Resources(), func(r *resource.Resource) bool { return !isCRD(r) })
	files, err := fixedFiles(e, defaults{plain: plain.Resources(), monitored: monitored.Resources()})
	if err != nil {
		return nil, err
	}
	for dir, objects := range map[string][]*resource.Resource{
		"crds":      crds,
		"plain":     slices.DeleteFunc(plain.Resources(), isCRD),
		"monitored": slices.DeleteFunc(monitored.Resources(), isCRD),
	} {
		for _, r := range objects {
			text, err := r.AsYAML()
			if err != nil {
				return nil, fmt.Errorf("write %s: %w", r.CurId(), err)
			}
			files = append(files, archive.File{Path: "objects/" + dir + "/" + fileName(r), Data: text})
		}
	}
	standalone, err := folder.ListStandalone()
	return archive.Sorted(append(files, standalone...)), err
}

func isCRD(r *resource.Resource) bool { return r.GetKind() == "CustomResourceDefinition" }

func fileName(r *resource.Resource) string {
	return strings.ToLower(r.GetKind()) + "_" + r.GetName() + ".yaml"
}

// fixedFiles returns the embedded files. A file with the suffix .in is a Go template, which takes
// the version and the defaults of the values from the edition and the objects.
func fixedFiles(e edition.Edition, d defaults) ([]archive.File, error) {
	sub, err := fs.Sub(embedded, "files")
	if err != nil {
		return nil, err
	}
	files, err := archive.Read(sub)
	if err != nil {
		return nil, err
	}
	functions := template.FuncMap{"field": d.formatField, "alerts": d.listAlerts, "specSchema": d.formatSpecSchema}
	for i, f := range files {
		name, isTemplate := strings.CutSuffix(f.Path, ".in")
		if !isTemplate {
			continue
		}
		t, err := template.New(name).Funcs(functions).Parse(string(f.Data))
		if err != nil {
			return nil, err
		}
		var text bytes.Buffer
		if err := t.Execute(&text, e); err != nil {
			return nil, fmt.Errorf("%w; adapt install/release/chart/files to the manifests", err)
		}
		files[i] = archive.File{Path: name, Data: text.Bytes()}
	}
	return files, nil
}
