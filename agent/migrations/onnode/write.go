// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// writeFile creates or replaces a file in one step, unless the file has this text.
func (w *taskRun) writeFile(path string, text []byte) error {
	if has, err := os.ReadFile(path); err == nil && bytes.Equal(has, text) {
		return nil
	}
	return w.finishWrite("wrote", path, renameio.WriteFile(path, text, 0o600, renameio.WithTempDir(filepath.Dir(path))))
}

// removeFile removes a file or an empty directory, if it exists.
func (w *taskRun) removeFile(path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return w.finishWrite("removed", path, err)
}

func (w *taskRun) makeDir(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil
	}
	return w.finishWrite("made the directory", path, os.MkdirAll(path, 0o755))
}

// finishWrite takes the result of a write to path. After a success it syncs the directory, so that a power
// cut cannot undo this write and keep a later one, and then reports the write.
func (w *taskRun) finishWrite(verb, path string, err error) error {
	if err == nil {
		err = syncDir(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("change %s: %w", path, err)
	}
	return w.Did(verb + " " + path)
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
