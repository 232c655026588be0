// SPDX-License-Identifier: Apache-2.0

// Package input reads text that people or other programs give to Allod, within one limit. A wrong path, such as that of
// a device or a disk image, then fails at once.
package input

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// MaxSize is the size of the largest input, in bytes.
const MaxSize = 16 << 20

// ErrTooLarge means that an input has more than MaxSize bytes.
var ErrTooLarge = errors.New("larger than 16 MiB; check that it is the right input")

// Read reads r to its end.
func Read(r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err == nil && len(text) > MaxSize {
		return nil, ErrTooLarge
	}
	return text, err
}

// ReadFile is [os.ReadFile] within the limit.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read only
	text, err := Read(f)
	if errors.Is(err, ErrTooLarge) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, err
}
