// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
)

// archive writes the tar.gz file, and keeps the list of what is missing from it. It is safe for concurrent use.
type archive struct {
	file    *os.File
	dir     string // the one directory at the top of the archive
	created time.Time

	mu       sync.Mutex
	progress *output.Progress
	gzip     *gzip.Writer
	tar      *tar.Writer
	files    int
	missing  []string
	err      error // of the first write that failed
}

// createArchive creates the file, which only its owner can read. If name is "", the file is named after the time.
func createArchive(name string, now time.Time, p *output.Progress) (*archive, error) {
	dir := "allod-bugreport-" + now.Format("20060102-150405")
	name = cmp.Or(name, dir+".tar.gz")
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("the file %s already exists; remove it, or choose another name with --file", name)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot create the archive: %w; choose another path with --file", err)
	}
	compressed := gzip.NewWriter(f)
	return &archive{file: f, dir: dir, created: now, progress: p, gzip: compressed, tar: tar.NewWriter(compressed)}, nil
}

// say prints a line of progress.
func (a *archive) say(format string, args ...any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.progress.Say(format, args...)
}

// noteMissing records that something could not be collected, unless err is nil.
func (a *archive) noteMissing(what string, err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	line := plaintext.Message(redactText(fmt.Sprintf("%s: %v", what, err)))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.missing = append(a.missing, line)
	a.progress.Say("warning: cannot collect %s", line)
}

// addText adds a file, unless text is empty.
func (a *archive) addText(name, text string) { a.write(name, []byte(redactText(text))) }

// addObjects adds a YAML file with the objects, unless there are none. It changes them.
func (a *archive) addObjects(name string, objects []map[string]any) {
	var text []byte
	for _, o := range objects {
		document, err := yaml.Marshal(redactObject(o))
		a.noteMissing("an object in "+name, err)
		text = append(append(text, "---\n"...), document...)
	}
	a.write(name, text)
}

// partName matches the names that a node may give its files. Other names could lead out of the archive's directory.
var partName = regexp.MustCompile(`^\w[\w.-]{0,99}$`)

// addParts adds the files of a node or host to the directory dir.
func (a *archive) addParts(dir string, parts []Part) {
	for _, p := range parts {
		if !partName.MatchString(p.Name) {
			a.noteMissing("a file in "+dir, fmt.Errorf("its name %s is invalid", plaintext.Quote(p.Name)))
			continue
		}
		if p.Error != "" {
			a.noteMissing(path.Join(dir, p.Name), errors.New(p.Error))
		}
		a.addText(path.Join(dir, p.Name), p.Text)
	}
}

func (a *archive) write(name string, data []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil || len(data) == 0 {
		return
	}
	a.err = a.tar.WriteHeader(&tar.Header{Name: path.Join(a.dir, name), Mode: 0o600, Size: int64(len(data)), ModTime: a.created})
	if a.err != nil {
		return
	}
	_, a.err = a.tar.Write(data)
	a.files++
}

// finish adds the list of what is missing, and closes the file. If a write has failed or ctx has ended, it removes
// the file, so that nobody sends half an archive.
func (a *archive) finish(ctx context.Context) error {
	if len(a.missing) > 0 {
		a.addText("missing.txt", strings.Join(slices.Sorted(slices.Values(a.missing)), "\n")+"\n")
	}
	err := cmp.Or(context.Cause(ctx), a.err, a.tar.Close(), a.gzip.Close(), a.file.Close())
	if err == nil {
		return nil
	}
	return errors.Join(fmt.Errorf("no archive was written: %w", err), os.Remove(a.file.Name()))
}
