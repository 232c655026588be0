// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/allod/allod/internal/filelock"
)

// lockTimeout limits the wait for the host lock. This wait does not count towards the time limit
// of a request (case R8).
const lockTimeout = 60 * time.Second

// HostLock is a file lock. Processes of this host hold the lock while they change allocations.
// The file contains a generation number, and every exclusive holder raises it. A process with
// allocations in memory reads them from the store again after the generation has changed.
type HostLock struct{ Path string }

// errNotHostLock means that the file exists with other content than a generation.
var errNotHostLock = errors.New("the file is not a host lock of Allod; nothing was written to it")

// generationSize is the size of the file in bytes: 20 digits and a newline.
const generationSize = 21

// Exclusive takes the lock and raises the generation. The caller must call release.
func (l HostLock) Exclusive(ctx context.Context) (release func(), err error) {
	const exclusive = true
	return l.acquire(ctx, exclusive, "ipam.lockFile", raiseGeneration)
}

// Shared takes the lock for reading, and returns the generation, which cannot change until
// release. The requests of one agent share the lock, because they use the same memory.
func (l HostLock) Shared(ctx context.Context) (gen uint64, release func(), err error) {
	const exclusive = false
	release, err = l.acquire(ctx, exclusive, "lock-file", func(f *os.File) (err error) {
		gen, err = readGeneration(f)
		return err
	})
	return gen, release, err
}

// acquire takes the lock and calls use with the locked file. setting is the name of the setting
// that holds the path, for the advice in errors.
func (l HostLock) acquire(ctx context.Context, exclusive bool, setting string, use func(*os.File) error) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	lock, err := l.lockFile(ctx, exclusive)
	if _, isPathError := errors.AsType[*fs.PathError](err); isPathError {
		return nil, fmt.Errorf("host lock: %w (set %s to a file that can be written)", err, setting)
	}
	if err != nil {
		return nil, fmt.Errorf("host lock: %w", err)
	}
	if err := use(lock.File()); err != nil {
		lock.Release()
		return nil, fmt.Errorf("host lock %s: %w (set %s to a file of its own)", l.Path, err, setting)
	}
	return lock.Release, nil
}

// lockFile creates the lock's directory if necessary, and locks the file.
func (l HostLock) lockFile(ctx context.Context, exclusive bool) (*filelock.Lock, error) {
	if err := os.MkdirAll(filepath.Dir(l.Path), 0o755); err != nil {
		return nil, err
	}
	return filelock.Acquire(ctx, l.Path, exclusive)
}

// readGeneration reads the generation from a lock file. A new file has generation 0.
func readGeneration(f io.ReaderAt) (uint64, error) {
	buf := make([]byte, generationSize+1)
	n, err := f.ReadAt(buf, 0)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return 0, err
	case n == 0:
		return 0, nil
	case n != generationSize || buf[generationSize-1] != '\n':
		return 0, errNotHostLock
	}
	g, err := strconv.ParseUint(string(buf[:generationSize-1]), 10, 64)
	if err != nil {
		return 0, errNotHostLock
	}
	return g, nil
}

// raiseGeneration writes the next generation in place. It must not replace the file, because a new file
// would not be locked. The write is so short that a killed process cannot leave half of it.
func raiseGeneration(f *os.File) error {
	g, err := readGeneration(f)
	if err != nil {
		return err
	}
	if g == 0 { // somebody may have removed the file: the new one must not repeat old generations
		g = uint64(time.Now().UnixNano())
	}
	_, err = f.WriteAt(fmt.Appendf(nil, "%020d\n", g+1), 0)
	return err
}
