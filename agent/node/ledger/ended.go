// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/allod/allod/ipam/block"
)

// This file remembers the last few thousand attachments that have ended. That tells which of a pod's two sandboxes is the
// earlier one. The question is rare, so each answer reads the files.

const (
	endedName        = "ended"
	endedEarlierName = "ended-earlier"
	maxEndedSize     = 256 << 10 // of one file
)

func endedLine(a block.Attachment) []byte {
	return []byte(Key{ContainerID: a.ContainerID, IfName: a.IfName}.hash() + "\n") // a record may have a guessed network
}

func (l *Ledger) pathBesideBoots(name string) string { return filepath.Join(filepath.Dir(l.dir), name) }

// NoteEnded remembers that the runtime is done with an attachment. It only logs a failure, because a DEL must complete.
func (l *Ledger) NoteEnded(a block.Attachment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.noteEnded(a)
}

func (l *Ledger) noteEnded(a block.Attachment) {
	if err := l.appendEnded(endedLine(a)); err != nil {
		l.log.Warn("this node's ledger cannot note the end of a sandbox", "container", a.ContainerID, "err", err)
	}
}

func (l *Ledger) appendEnded(line []byte) error {
	path := l.pathBesideBoots(endedName)
	info, err := os.Stat(path)
	switch {
	case err != nil:
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	case info.Size() >= maxEndedSize:
		err = os.Rename(path, l.pathBesideBoots(endedEarlierName))
	}
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(line)
	return errors.Join(err, f.Close())
}

// HasEnded reports whether an attachment is known to have ended: by NoteEnded, or because an ADD has replaced its entry.
func (l *Ledger) HasEnded(a block.Attachment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasEnded(a)
}

// IsLate reports whether the sandbox of an ADD has ended, and the other one of its pod has not.
func (l *Ledger) IsLate(add, other Entry) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isLate(add, other)
}

func (l *Ledger) isLate(add, other Entry) bool {
	return l.hasEnded(add.Attachment()) && !l.hasEnded(other.Attachment())
}

func (l *Ledger) hasEnded(a block.Attachment) bool {
	return slices.ContainsFunc([]string{endedName, endedEarlierName}, func(name string) bool {
		text, _ := os.ReadFile(l.pathBesideBoots(name)) // without it nothing is known
		return bytes.Contains(text, endedLine(a))
	})
}
