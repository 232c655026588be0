// SPDX-License-Identifier: Apache-2.0

package plaintext

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// These functions read text that people or other programs give to Allod, within a limit. A wrong path, such as that of
// a device or a disk image, then fails at once.

// MaxSize is the size of the largest manifest or configuration, in bytes.
const MaxSize = 16 << 20

// ErrTooLarge ends the error about an input that exceeds its limit.
var ErrTooLarge = errors.New("check that it is the right input")

// Read reads r to its end.
func Read(r io.Reader) ([]byte, error) { return ReadAtMost(r, MaxSize) }

// ReadAtMost is [Read] with another limit, which is a whole number of MiB.
func ReadAtMost(r io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err == nil && len(text) > limit {
		return nil, fmt.Errorf("larger than %d MiB; %w", limit>>20, ErrTooLarge)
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
