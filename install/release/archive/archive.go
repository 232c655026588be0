// SPDX-License-Identifier: Apache-2.0

// Package archive holds files in memory and packs them. The bytes of an archive must depend only on
// the files and the given time: not on their order, the user, the umask or the time zone.
package archive

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
)

// File is a file of a release, or of an archive in a release.
type File struct {
	Path       string // relative, with slashes
	Data       []byte
	Executable bool
}

// Mode returns the permissions of f.
func (f File) Mode() fs.FileMode {
	if f.Executable {
		return 0o755
	}
	return 0o644
}

// Read returns all files of fsys, sorted by path. None is executable.
func Read(fsys fs.FS) ([]File, error) {
	var files []File
	err := fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(fsys, name)
		files = append(files, File{Path: name, Data: data})
		return err
	})
	return files, err
}

// Below returns the files, moved into the directory dir.
func Below(dir string, files ...File) []File {
	moved := slices.Clone(files)
	for i := range moved {
		moved[i].Path = path.Join(dir, moved[i].Path)
	}
	return moved
}

// Sorted returns the files in the order of their paths.
func Sorted(files []File) []File {
	return slices.SortedFunc(slices.Values(files), func(a, b File) int { return strings.Compare(a.Path, b.Path) })
}

// Directories returns the directories that contain the files, each before its subfolders.
func Folders(files []File) []string {
	var dirs []string
	for _, f := range files {
		for dir := path.Dir(f.Path); dir != "."; dir = path.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// Tar returns a tar archive with the files and their directories. All belong to root.
func Tar(files []File, modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, dir := range Folders(files) {
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o755, ModTime: modified}); err != nil {
			return nil, fmt.Errorf("pack %s: %w", dir, err)
		}
	}
	for _, f := range Sorted(files) {
		if err := w.WriteHeader(&tar.Header{Name: f.Path, Mode: int64(f.Mode()), Size: int64(len(f.Data)), ModTime: modified}); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.Path, err)
		}
		if _, err := w.Write(f.Data); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.Path, err)
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

// Gzip compresses data. The result has neither a name nor a time.
func Gzip(data []byte) ([]byte, error) {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(data)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// TarGz returns the compressed result of [Tar].
func TarGz(files []File, modified time.Time) ([]byte, error) {
	data, err := Tar(files, modified)
	if err != nil {
		return nil, err
	}
	return Gzip(data)
}

// Zip returns a compressed ZIP archive with the files.
func Zip(files []File, modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, f := range Sorted(files) {
		header := &zip.FileHeader{Name: f.Path, Method: zip.Deflate, Modified: modified}
		header.SetMode(f.Mode())
		entry, err := w.CreateHeader(header)
		if err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.Path, err)
		}
		if _, err := entry.Write(f.Data); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.Path, err)
		}
	}
	err := w.Close()
	return out.Bytes(), err
}
