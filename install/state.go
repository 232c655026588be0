// SPDX-License-Identifier: Apache-2.0

package install

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
)

// state is the state of a host. The steps of a run are derived from it.
type state struct {
	record    []string            // record.Files; nil: no record exists
	wrote     map[string][]string // record.Wrote
	beside    []string            // record.Beside
	pending   string              // record.Pending
	files     []file              // one for each name in installOrder
	plugins   []string            // the ReferencePlugins that this run must write
	others    []foreignConf       // network configurations of other programs
	temporary []string            // paths of temporary files of killed runs
	empty     bool                // the record's directory exists, and has no files but temporary ones

	isCopyCurrent  bool     // the record and its copy are equal
	lostMigrations []string // networks of a migration that a reboot has deleted
}

// file is the state of one of the files that Allod installs.
type file struct {
	name   string
	exists bool
	saved  bool // a copy with savedSuffix exists: a file of another program
	want   bool // this run installs the file
	same   bool // the file is up to date
	ours   bool // Allod installed the file; somebody may have edited it since

	// Only for files that people edit:
	digest       string // of the current text; "" if the file does not exist
	wantedDigest string // digest of the text to install
}

// The values for ifUnknown of isEdited.
const assumeEdited, assumeUnedited = true, false

// isEdited reports whether somebody has changed f since its installation. If the record has no digest
// of f, the result is ifUnknown.
func (s state) isEdited(f file, ifUnknown bool) bool {
	wrote, known := s.wrote[f.name]
	switch {
	case !f.ours:
		return false
	case f.digest == "", f.digest == f.wantedDigest:
		return false
	case !known:
		return ifUnknown
	}
	return !slices.Contains(wrote, f.digest)
}

// readState reads the state of a host. sources are the files to install; nil for an Uninstall.
func readState(ctx context.Context, h Dirs, sources map[string]Source, isConfDirInMemory bool) (state, error) {
	var s state
	r, err := readRecord(h.Path(recordFile))
	if err != nil {
		return s, err
	}
	copied, _ := readRecord(h.Path(recordCopy)) // A damaged copy is written again.
	s.isCopyCurrent = reflect.DeepEqual(r, copied)
	if r.Files == nil && isConfDirInMemory {
		if r, err = recoverRecord(h); err != nil {
			return s, err
		}
		// No program writes a migration's network again, so waiting for it would leave the node without a network.
		isMigration := func(name string) bool { return strings.HasSuffix(name, MovedSuffix) }
		s.lostMigrations = slices.DeleteFunc(slices.Clone(r.Beside), func(name string) bool { return !isMigration(name) })
		r.Beside = slices.DeleteFunc(r.Beside, isMigration)
	}
	s.record, s.wrote, s.beside, s.pending = r.Files, r.Wrote, r.Beside, r.Pending
	for _, name := range unrecorded {
		switch found, err := exists(h.Path(name)); {
		case err != nil:
			return s, err
		case found:
			s.record = append(s.record, name)
		}
	}
	for _, name := range installOrder {
		f, err := readFile(h, name, slices.Contains(s.record, name))
		if err != nil {
			return s, err
		}
		if src := sources[name]; src != nil {
			f.want = true
			if f.same, err = src.Same(ctx, h.Path(name)); err != nil {
				return s, fmt.Errorf("%s: %w", h.Path(name), err)
			}
			if slices.Contains(editable, name) {
				f.wantedDigest = digestOf(src)
			}
		}
		s.files = append(s.files, f)
	}
	s.plugins = slices.DeleteFunc(ReferencePlugins(), func(name string) bool { return sources[name] == nil })
	if s.others, err = listForeignConfs(h); err != nil {
		return s, err
	}
	if s.temporary, err = temporaryFiles(h, time.Now()); err != nil {
		return s, err
	}
	left, err := os.ReadDir(h.Path(privateDir))
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	isPermanent := func(e fs.DirEntry) bool { return !privateTemporary.MatchString(e.Name()) }
	s.empty = !slices.ContainsFunc(left, isPermanent)
	return s, err
}

// readFile reads the state of one file. recorded means that the record lists the file.
func readFile(h Dirs, name string, recorded bool) (file, error) {
	f := file{name: name, ours: recorded}
	info, err := os.Lstat(h.Path(name))
	switch {
	case err == nil && info.IsDir():
		return f, fmt.Errorf("%s is a directory: move it away", h.Path(name))
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return f, err
	}
	f.exists = err == nil
	isRegular := f.exists && info.Mode().IsRegular()
	if isRegular && slices.Contains(editable, name) {
		text, err := plaintext.ReadFile(h.Path(name))
		if err != nil {
			return f, err
		}
		f.digest = digest(text)
	}
	saved, err := os.Lstat(h.savedPath(name))
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	f.saved = true
	if f.exists && !os.SameFile(info, saved) {
		f.ours = true // an Uninstall was killed after it had removed the name from the record
	}
	return f, nil
}

func digest(text []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(text)) }

// digestOf returns the digest of a Text or Public, and "" for any other source.
func digestOf(src Source) string {
	switch text := src.(type) {
	case Text:
		return digest(text)
	case Public:
		return digest(text)
	}
	return ""
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// record is the content of the file installed.json. People may read it, too.
type record struct {
	// Files are the names of the installed files.
	Files []string `json:"files"`
	// Wrote has the digests of the installed files that people edit. During an upgrade a file has
	// two digests: of the old text and of the new text. A file has no entry if its digest is unknown.
	Wrote map[string][]string `json:"wrote,omitempty"`
	// Beside has the names of another CNI plugin's configurations, if Conflist was not installed
	// because of them. Conflist is not installed even after these files disappear: some plugins
	// remove their configuration at every start.
	Beside []string `json:"beside,omitempty"`
	// Pending is the text of Conflist, if that was not due yet. InstallPending takes it from here.
	Pending string `json:"pending,omitempty"`
}

// recoverRecord returns the record that a reboot has deleted. If Allod is not installed, the result has no Files.
func recoverRecord(h Dirs) (record, error) {
	// A copy without the agent is left over from an uninstallation.
	if isInstalled, err := exists(h.Path(Agent)); !isInstalled {
		return record{Wrote: map[string][]string{}}, err
	}
	r, err := readRecord(h.Path(recordCopy))
	if err != nil || r.Files != nil {
		return r, err
	}
	// Without a copy, this file shows that Allod has installed the binaries.
	hasPaths, err := exists(h.Path(hostpaths.File))
	if hasPaths {
		r.Files = []string{Agent, Plugin}
	}
	return r, err
}

// readRecord reads the record or its copy. If the file does not exist, the result has no Files.
func readRecord(path string) (record, error) {
	text, err := plaintext.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return record{Wrote: map[string][]string{}}, nil
	}
	if err != nil {
		return record{}, fmt.Errorf("record of the installation: %w", err)
	}
	r := record{Wrote: map[string][]string{}}
	err = json.Unmarshal(text, &r)
	for _, name := range r.Files {
		if !isOurs(name) {
			err = errors.Join(err, fmt.Errorf("unknown file %q", name))
		}
	}
	if err != nil {
		return record{}, fmt.Errorf("record of the installation %s: %w; remove the record; the installed files then count as files of another owner", path, err)
	}
	r.Files = append([]string{}, r.Files...) // never nil, because nil means that no record exists
	if r.Wrote == nil {                      // null in the file
		r.Wrote = map[string][]string{}
	}
	return r, nil
}

// writeRecord writes r and its copy, with the Files in installOrder. It leaves out the unrecorded ones.
func (o Options) writeRecord(r record) error {
	r.Files = slices.DeleteFunc(slices.Clone(installOrder), func(name string) bool {
		return slices.Contains(unrecorded, name) || !slices.Contains(r.Files, name)
	})
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	write := func(name string, dirMode fs.FileMode) error {
		// An Uninstall writes the record too, and may not find its directory.
		if err := os.MkdirAll(filepath.Dir(o.Path(name)), dirMode); err != nil {
			return err
		}
		return writeAtomically(o.Path(name), bytes.NewReader(append(text, '\n')), 0o600)
	}
	if err := write(recordFile, 0o700); err != nil || o.isBinDirReadOnly {
		return err
	}
	if err := write(recordCopy, 0o755); err != nil {
		return err
	}
	return syncDir(o.BinDir)
}

// temporaryFiles lists the temporary files of interrupted writes. Their names are like .allod123,
// for the target allod. The agent may just be renewing the token or the kubeconfig, so their
// temporary files count only after an hour.
func temporaryFiles(h Dirs, now time.Time) ([]string, error) {
	var found []string
	paths := []string{h.Path(recordFile), h.Path(recordCopy)}
	for _, name := range editable {
		paths = append(paths, h.Path(name)+editedSuffix)
	}
	for _, name := range append(ReferencePlugins(), installOrder...) {
		paths = append(paths, h.Path(name))
	}
	for _, path := range paths {
		isRenewedByAgent := path == h.Path(Token) || path == h.Path(Kubeconfig)
		dir, base := filepath.Split(path)
		temporary := regexp.MustCompile(`^\.` + regexp.QuoteMeta(base) + `[0-9]+$`)
		entries, err := readDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.Type().IsRegular() || !temporary.MatchString(e.Name()) {
				continue
			}
			info, err := e.Info()
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if isRenewedByAgent && now.Sub(info.ModTime()) < time.Hour {
				continue
			}
			found = append(found, filepath.Join(dir, e.Name()))
		}
	}
	return found, nil
}

// readDir is os.ReadDir, but returns no entries and no error if the directory does not exist.
func readDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}
