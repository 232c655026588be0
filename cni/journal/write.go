// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Journal names the files of one journal. Its methods are safe for concurrent use, also by several processes.
type Journal struct {
	Dir string
	// SpareMarker, unless "", is the path of the marker for lost entries if Dir cannot be written at all. It
	// belongs on another file system.
	SpareMarker string

	fileSize int64 // replaces the size limit of a file in tests
}

// MarkerName is the name of the marker for lost entries. Its modification time is the time of the first loss.
const MarkerName = "history-incomplete"

// OfNode returns the journal that the node agent and direct mode share. lockFile is the host lock.
func OfNode(stateDir, lockFile string) Journal {
	return Journal{Dir: filepath.Join(stateDir, "history"), SpareMarker: filepath.Join(filepath.Dir(lockFile), MarkerName)}
}

// OfStore returns the journal of the embedded store in the file path. It needs no spare marker, because no
// address changes while the store's disk is read-only.
func OfStore(path string) Journal { return Journal{Dir: path + ".history"} }

// series is a sequence of numbered files.
type series struct {
	prefix   string
	files    int   // how many are kept
	fileSize int64 // in bytes; a file that has reached it is full
}

// Refusals have files of their own, because the kubelet repeats a failed ADD for as long as the pod exists.
var (
	changes  = series{prefix: "changes-", files: 8, fileSize: 2 << 20}
	refusals = series{prefix: "refusals-", files: 2, fileSize: 512 << 10}
)

const suffix = ".jsonl"

func (s series) fileName(number int) string { return fmt.Sprintf("%s%06d%s", s.prefix, number, suffix) }

// listNumbers returns the numbers of the files of s in a directory, in ascending order.
func (s series) listNumbers(dir []fs.DirEntry) []int {
	var numbers []int
	for _, file := range dir {
		n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(file.Name(), s.prefix), suffix))
		if err == nil && file.Name() == s.fileName(n) && file.Type().IsRegular() {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// Append adds an entry. If that fails, it leaves a marker, so that readers know of the loss.
func (j Journal) Append(e Entry) error {
	if e.Event == Refused {
		return j.appendLines(refusals, e)
	}
	entries := []Entry{e}
	lostSince, hasLoss := j.findLoss()
	if hasLoss {
		entries = []Entry{{Time: time.Now().UTC(), Event: Gap, Since: lostSince}, e}
	}
	if err := j.appendLines(changes, entries...); err != nil {
		if e.Event == Gap {
			j.markLoss(e.Since)
		} else {
			j.markLoss(e.Time)
		}
		return err
	}
	if hasLoss {
		for _, marker := range j.markers() {
			_ = os.Remove(marker) // A marker that stays only makes the gap longer.
		}
	}
	return nil
}

func (j Journal) markers() []string {
	markers := []string{filepath.Join(j.Dir, MarkerName)}
	if j.SpareMarker != "" {
		markers = append(markers, j.SpareMarker)
	}
	return markers
}

// findLoss returns the time of the oldest marker, or false if there is none.
func (j Journal) findLoss() (since time.Time, found bool) {
	for _, marker := range j.markers() {
		info, err := os.Lstat(marker)
		if err != nil {
			continue
		}
		if !found || info.ModTime().Before(since) {
			since, found = info.ModTime().UTC(), true
		}
	}
	return since, found
}

// markLoss creates a marker with the time of a lost entry, unless one exists.
func (j Journal) markLoss(at time.Time) {
	for _, marker := range j.markers() {
		f, err := os.OpenFile(marker, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrExist) {
			return
		}
		if err == nil {
			_ = f.Close()                  // The file is empty.
			_ = os.Chtimes(marker, at, at) // The time of its creation is almost as good.
			return
		}
	}
}

// appendLines appends entries to the newest file of a series, in one write.
func (j Journal) appendLines(s series, entries ...Entry) error {
	var text []byte
	for _, e := range entries {
		line, err := json.Marshal(e)
		if err != nil {
			return err
		}
		text = append(append(text, line...), '\n')
	}
	f, size, err := j.openNewest(s)
	if err != nil {
		return err
	}
	// A crash or a full disk can leave half a line. The new entry must not become a part of it.
	last := []byte{'\n'}
	if size > 0 {
		_, _ = f.ReadAt(last, size-1) // If this fails, the reader finds a damaged line at worst.
	}
	if last[0] != '\n' {
		text = append([]byte{'\n'}, text...)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// openNewest opens the newest file of a series and returns its size. It starts a new file if that one is full.
func (j Journal) openNewest(s series) (*os.File, int64, error) {
	dir, err := os.ReadDir(j.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(j.Dir, 0o700)
	}
	if err != nil {
		return nil, 0, err
	}
	numbers := s.listNumbers(dir)
	newest := 1
	if len(numbers) > 0 {
		newest = numbers[len(numbers)-1]
	}
	for ; ; newest++ {
		for len(numbers) > 0 && numbers[0] <= newest-s.files {
			err := os.Remove(filepath.Join(j.Dir, s.fileName(numbers[0])))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, 0, err
			}
			numbers = numbers[1:]
		}
		f, err := os.OpenFile(filepath.Join(j.Dir, s.fileName(newest)), os.O_RDWR|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o600)
		if err != nil {
			return nil, 0, err
		}
		info, err := f.Stat()
		if err == nil && !info.Mode().IsRegular() {
			err = fmt.Errorf("%s is not a regular file; remove it", f.Name())
		}
		if err == nil && info.Size() < cmp.Or(j.fileSize, s.fileSize) {
			return f, info.Size(), nil
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, 0, err
		}
	}
}
