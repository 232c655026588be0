// SPDX-License-Identifier: Apache-2.0

// Package image makes Allod's container image as an archive in the OCI image layout. It must need
// neither a container engine nor a registry.
package image

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
)

// Platform is the content of the image for one architecture.
type Platform struct {
	Arch  string // as GOARCH
	Files []archive.File
}

// Archive returns a tar archive with one image index, which has an image for each platform.
func Archive(e edition.Edition, platforms []Platform, created time.Time) ([]byte, error) {
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, p := range platforms {
		img, err := buildImage(e, p, created)
		if err != nil {
			return nil, fmt.Errorf("image for %s: %w", p.Arch, err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: plainImage{img}, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: p.Arch}},
		})
	}
	files, err := buildLayout(e, index)
	if err != nil {
		return nil, fmt.Errorf("write the OCI layout: %w", err)
	}
	return archive.Tar(files, created)
}

// plainImage keeps the library from giving the image an artifactType in the index. skopeo 1.9 drops that field, and
// then refuses to push the index because its digest would change.
type plainImage struct{ v1.Image }

func (plainImage) ArtifactType() (string, error) { return "", nil }

func buildImage(e edition.Edition, p Platform, created time.Time) (v1.Image, error) {
	packed, err := archive.TarGz(p.Files, created)
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed)), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{
		OS: "linux", Architecture: p.Arch, Created: v1.Time{Time: created}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{"/allod-agent"},
			Labels: map[string]string{
				"org.opencontainers.image.title":    "allod",
				"org.opencontainers.image.version":  e.Version,
				"org.opencontainers.image.licenses": "Apache-2.0",
			},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: created}, CreatedBy: "make release"}})
}

// buildLayout returns the files of the layout. The library writes a layout only to a directory.
func buildLayout(e edition.Edition, index v1.ImageIndex) ([]archive.File, error) {
	dir, err := os.MkdirTemp("", "allod-image-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	top, err := layout.Write(dir, empty.Index)
	if err != nil {
		return nil, err
	}
	err = top.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"io.containerd.image.name":          e.Image(), // containerd and podman name the image by this
		"org.opencontainers.image.ref.name": e.Tag,
	}))
	if err != nil {
		return nil, err
	}
	return archive.Read(os.DirFS(dir))
}
