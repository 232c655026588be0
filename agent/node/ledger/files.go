// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// unfinishedName is the file to which an entry is written before it gets its name.
const unfinishedName = "unfinished"

// Dir returns the directory that has the ledgers of all boots.
func Dir(lockFile string) string { return lockFile + ".ledger" }

// hash stands for k on the disk, because its fields can be long, and can have any character.
func (k Key) hash() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q%q%q", k.Space, k.Network, k.ContainerID, k.IfName))
	return hex.EncodeToString(sum[:16])
}

func (k Key) fileName() string { return k.hash() + ".json" }

var errDamaged = errors.New("the entry is damaged")

// parseEntry returns the entry in the file with this name and text.
func parseEntry(name string, text []byte) (e Entry, err error) {
	if err := json.Unmarshal(text, &e); err != nil {
		return Entry{}, fmt.Errorf("%w: %w", errDamaged, err)
	}
	lacksAddress := len(e.Addresses) == 0 || slices.ContainsFunc(e.Addresses, func(a Address) bool { return !a.Addr.IsValid() })
	if lacksAddress || e.fileName() != name {
		return Entry{}, errDamaged
	}
	return e, nil
}

func readFile(dir string, file fs.DirEntry) (Entry, error) {
	if !file.Type().IsRegular() {
		return Entry{}, errDamaged
	}
	text, err := os.ReadFile(filepath.Join(dir, file.Name()))
	if err != nil {
		return Entry{}, err
	}
	return parseEntry(file.Name(), text)
}

func (l *Ledger) removeOtherBoots() {
	boots, _ := os.ReadDir(filepath.Dir(l.dir)) // readFiles reports the error
	for _, boot := range boots {
		if dir := l.pathBesideBoots(boot.Name()); boot.IsDir() && dir != l.dir {
			_ = os.RemoveAll(dir) // it is never read
		}
	}
}

// readFiles returns the entries in dir, and removes damaged ones.
func (l *Ledger) readFiles(dir string) (entries []Entry, _ error) {
	files, err := os.ReadDir(dir)
	if err != nil && !isMissing(err) {
		return nil, err
	}
	for _, file := range files {
		path := filepath.Join(dir, file.Name())
		switch e, err := readFile(dir, file); {
		case err == nil:
			entries = append(entries, e)
		case !errors.Is(err, errDamaged):
			return nil, err
		default:
			if file.Name() != unfinishedName {
				l.log.Warn("a damaged entry is removed from this node's ledger; the agent makes it again from the pod's record", "file", path, "err", err)
			}
			_ = os.RemoveAll(path) // the next read skips it again
		}
	}
	return entries, nil
}

// writeFile does not sync, because no entry outlasts a power cut. A kill leaves the old entry or the new one.
func writeFile(dir string, e Entry) error {
	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	unfinished := filepath.Join(dir, unfinishedName)
	if err := os.WriteFile(unfinished, append(text, '\n'), 0o600); err != nil {
		return err
	}
	return os.Rename(unfinished, filepath.Join(dir, e.fileName()))
}

func removeFile(dir string, k Key) error {
	if err := os.Remove(filepath.Join(dir, k.fileName())); !isMissing(err) {
		return err
	}
	return nil
}

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
