// SPDX-License-Identifier: Apache-2.0

// Package manifests renders the directory manifests as `kubectl kustomize` does. It must not name
// individual objects: the kustomization decides what Allod consists of.
package manifests

import (
	"bytes"
	"fmt"
	"path"
	"slices"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
)

// Directory has the files of the directory manifests.
type Folder []archive.File

// Overlay has the changes that an operator would write into a kustomization.
type Overlay struct {
	Edition    edition.Edition // for the image
	Namespace  string          // "": the namespace of the manifests
	Monitoring bool            // adds the component monitoring
}

// File returns the file with this path.
func (f Folder) File(name string) (archive.File, error) {
	for _, file := range f {
		if file.Path == name {
			return file, nil
		}
	}
	return archive.File{}, fmt.Errorf("manifests/%s does not exist, but a release needs it", name)
}

// ListStandalone returns the optional manifests that belong to no kustomization. A release and its chart have them as they are.
func (f Folder) ListStandalone() (files []archive.File, _ error) {
	for _, name := range []string{"default-pool.yaml", "vm-endpoints.yaml"} {
		file, err := f.File(name)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// LinkRunbooks returns the directory with the alerts' runbooks, which are paths in the repository, as URLs below base.
func (f Folder) LinkRunbooks(base string) Folder {
	const key = "runbook_url: "
	linked := slices.Clone(f)
	for i, file := range f {
		linked[i].Data = bytes.ReplaceAll(file.Data, []byte(key), []byte(key+base+"/"))
	}
	return linked
}

// Render returns the objects, in the order of kubectl.
func (f Folder) Render(o Overlay) (resmap.ResMap, error) {
	return f.renderKustomization("manifests", o)
}

// RenderNetworkPolicy returns the optional objects that keep the enforcer of NetworkPolicies active.
func (f Folder) RenderNetworkPolicy() (resmap.ResMap, error) {
	return f.renderKustomization("manifests/network-policy", Overlay{})
}

func (f Folder) renderKustomization(dir string, o Overlay) (resmap.ResMap, error) {
	k := types.Kustomization{
		Resources: []string{"../" + dir},
		Namespace: o.Namespace,
		Images:    []types.Image{{Name: "allod", NewName: o.Edition.Repository, NewTag: o.Edition.Tag}},
	}
	if o.Monitoring {
		k.Components = []string{"../manifests/monitoring"}
	}
	text, err := yaml.Marshal(k)
	if err != nil {
		return nil, err
	}
	memory := filesys.MakeFsInMemory()
	for _, file := range append(archive.Below("manifests", f...), archive.File{Path: "overlay/kustomization.yaml", Data: text}) {
		if err := memory.WriteFile(path.Join("/", file.Path), file.Data); err != nil {
			return nil, err
		}
	}
	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionUnspecified
	objects, err := krusty.MakeKustomizer(options).Run(memory, "/overlay")
	if err != nil {
		return nil, fmt.Errorf("render the manifests: %w; `kubectl kustomize %s` must work", err, dir)
	}
	return objects, nil
}
