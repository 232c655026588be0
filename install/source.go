// SPDX-License-Identifier: Apache-2.0

package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/renameio/v2"
)

// Source has the content of one file.
type Source interface {
	// Same reports whether Write would leave the file at path unchanged. It returns false if the
	// file does not exist. Same changes nothing.
	Same(ctx context.Context, path string) (bool, error)
	// Write creates or replaces the file at path, in one atomic step.
	Write(ctx context.Context, path string) error
}

// Binary is the path of an executable to copy. The target may be running: its process keeps the
// old file.
type Binary string

// Same implements Source.
func (b Binary) Same(_ context.Context, path string) (bool, error) {
	in, err := os.Open(string(b))
	if err != nil {
		return false, err
	}
	defer in.Close()
	return isUpToDate(path, in, 0o755)
}

// Write implements Source.
func (b Binary) Write(_ context.Context, path string) error {
	in, err := os.Open(string(b))
	if err != nil {
		return err
	}
	defer in.Close()
	return writeAtomically(path, in, 0o755)
}

// Text is the content of a file that only root can read, as the CIS benchmark requires.
type Text []byte

// Same implements Source.
func (t Text) Same(_ context.Context, path string) (bool, error) {
	return isUpToDate(path, bytes.NewReader(t), 0o600)
}

// Write implements Source.
func (t Text) Write(_ context.Context, path string) error {
	return writeAtomically(path, bytes.NewReader(t), 0o600)
}

// Public is the content of a file that all users can read.
type Public []byte

// Same implements Source.
func (p Public) Same(_ context.Context, path string) (bool, error) {
	return isUpToDate(path, bytes.NewReader(p), 0o644)
}

// Write implements Source.
func (p Public) Write(_ context.Context, path string) error {
	return writeAtomically(path, bytes.NewReader(p), 0o644)
}

// writeAtomically creates or replaces the file at path in one atomic step.
func writeAtomically(path string, content io.Reader, mode fs.FileMode) error {
	// The temporary file is in the same directory: another directory may be on another file system, or
	// give the file another SELinux label.
	f, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(mode))
	if err != nil {
		return err
	}
	if _, err := io.Copy(f, content); err != nil {
		return errors.Join(err, f.Cleanup())
	}
	if err := f.CloseAtomicallyReplace(); err != nil {
		return errors.Join(err, f.Cleanup())
	}
	return nil
}

// isUpToDate reports whether the file at path has this content and mode, and belongs to this process's
// user. A file of another user does not count, because that user could change it.
func isUpToDate(path string, content io.Reader, mode fs.FileMode) (bool, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	isOwnFile := ok && int(stat.Uid) == os.Geteuid()
	if info.Mode() != mode || !isOwnFile {
		return false, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return hasSameContent(f, content)
}

func hasSameContent(a, b io.Reader) (bool, error) {
	bufA, bufB := make([]byte, 64<<10), make([]byte, 64<<10)
	for {
		n, errA := io.ReadFull(a, bufA)
		m, errB := io.ReadFull(b, bufB)
		if !bytes.Equal(bufA[:n], bufB[:m]) {
			return false, nil
		}
		if errA == nil && errB == nil {
			continue
		}
		for _, err := range []error{errA, errB} {
			isEnd := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
			if err != nil && !isEnd {
				return false, fmt.Errorf("compare: %w", err)
			}
		}
		return true, nil // the last parts are equal, so both files have ended
	}
}
