// SPDX-License-Identifier: Apache-2.0

package install

import (
	"cmp"
	"maps"
	"slices"
)

// op is the kind of a step. Each step is one atomic change of one file.
type op int

const (
	opRemoveTemporary op = iota // remove a temporary file
	opSave                      // hard-link a file of another program to its name with savedSuffix
	opCopyEdit                  // copy an installed file that somebody has edited
	opWriteRecord               // write the record
	opPut                       // write a file of Allod
	opSetAside                  // rename a configuration of another program to its name with savedSuffix
	opRestore                   // undo opSave or opSetAside
	opRemoveSaved               // remove the file with savedSuffix, because its program has written a new one
	opRemove                    // remove a file of Allod
	opRemoveRecord              // remove the record and its directory
	opCallLast                  // call Options.Last
)

// step is one step of a run.
type step struct {
	op     op
	name   string // of the file; for opRemoveTemporary its path
	record record // the new record, only for opWriteRecord
}

// hasConflist reports whether Conflist is installed, or a run has begun to install it.
func (s state) hasConflist() bool {
	exists := slices.ContainsFunc(s.files, func(f file) bool { return f.name == Conflist && f.exists })
	return exists || slices.Contains(s.record, Conflist)
}

// findBlockingConfs returns the configurations of another CNI plugin that prevent the installation of
// Conflist, which would move new pods to a different network. It returns nil if Conflist is installed
// already, because Allod then keeps it up to date.
func (s state) findBlockingConfs() []string {
	if s.hasConflist() {
		return nil
	}
	var podNetworks []string
	for _, o := range s.others {
		if o.exists && o.isPodNetwork {
			podNetworks = append(podNetworks, o.name)
		}
	}
	if podNetworks == nil {
		return s.beside // those of an earlier run still count, see record.Beside
	}
	return podNetworks
}

// omission has the reasons why a run leaves Conflist out, as the record stores them. The zero value has none.
type omission struct {
	beside  []string // see record.Beside
	pending string   // see record.Pending
}

// planInstall returns the steps of an Install.
//
// The order of the steps lets a run be killed at any point. A file of another program that has one of
// Allod's names is saved first, then the name is added to the record, and only then is the file replaced.
// So the saved file is always the original, even after upgrades. While an editable file is replaced, the
// record holds both its old and its new digest, so that neither text is mistaken for an edit. A second
// write of the record then drops the old digest, and a pending text that is no longer needed.
func planInstall(s state, omit omission) []step {
	var steps, puts []step
	beside := s.beside
	ours := slices.Clone(s.record)
	digestsDuring, digestsAfter := maps.Clone(s.wrote), maps.Clone(s.wrote) // during and after the puts
	for _, path := range s.temporary {
		steps = append(steps, step{op: opRemoveTemporary, name: path})
	}
	for _, name := range s.plugins {
		puts = append(puts, step{op: opPut, name: name})
	}
	for _, f := range s.files {
		if !f.want {
			continue
		}
		if f.name == Conflist {
			beside = omit.beside
			if len(omit.beside) > 0 || omit.pending != "" {
				continue
			}
		}
		if !slices.Contains(s.record, f.name) {
			ours = append(ours, f.name)
			wouldOverwrite := f.exists && !f.same
			if wouldOverwrite && !f.saved {
				steps = append(steps, step{op: opSave, name: f.name})
			}
		}
		if s.isEdited(f, assumeEdited) {
			steps = append(steps, step{op: opCopyEdit, name: f.name})
		}
		if f.wantedDigest != "" {
			digestsDuring[f.name], digestsAfter[f.name] = []string{f.wantedDigest}, []string{f.wantedDigest}
			if f.digest != "" && f.digest != f.wantedDigest { // the old file exists until opPut
				digestsDuring[f.name] = append(digestsDuring[f.name], f.digest)
			}
		}
		if !f.same {
			puts = append(puts, step{op: opPut, name: f.name})
		}
	}
	pendingDuring := cmp.Or(omit.pending, s.pending)
	isRecordCurrent := s.isCopyCurrent && len(ours) == len(s.record) &&
		maps.EqualFunc(digestsDuring, s.wrote, slices.Equal) &&
		slices.Equal(beside, s.beside) && pendingDuring == s.pending
	if !isRecordCurrent {
		steps = append(steps, step{op: opWriteRecord, record: record{ours, digestsDuring, beside, pendingDuring}})
	}
	steps = append(steps, puts...)
	if !maps.EqualFunc(digestsDuring, digestsAfter, slices.Equal) || pendingDuring != omit.pending {
		steps = append(steps, step{op: opWriteRecord, record: record{ours, digestsAfter, beside, omit.pending}})
	}
	return steps
}

// planSetAside returns the steps that rename the configurations that the runtime would prefer to
// Conflist. They must follow the steps of planInstall, so that the runtime always finds a network.
func planSetAside(s state) []step {
	var steps []step
	for _, o := range s.others {
		if o.exists && o.sortsFirst {
			steps = append(steps, step{op: opSetAside, name: o.name})
		}
	}
	return steps
}

// planUninstall returns the steps of an Uninstall, in the opposite order to an Install. It restores the
// files of other programs, keeps copies of edits, removes Allod's files, and removes the record last.
//
// A name with a saved file leaves the record before that file is restored. The restored file belongs to
// its program again, and no later run may remove it.
func planUninstall(s state) []step {
	var steps []step
	for _, path := range s.temporary {
		steps = append(steps, step{op: opRemoveTemporary, name: path})
	}
	for _, o := range s.others {
		switch {
		case o.saved && o.exists: // its program has written the file again
			steps = append(steps, step{op: opRemoveSaved, name: o.name})
		case o.saved:
			steps = append(steps, step{op: opRestore, name: o.name})
		}
	}
	for _, f := range s.files {
		if s.isEdited(f, assumeUnedited) {
			steps = append(steps, step{op: opCopyEdit, name: f.name})
		}
	}
	ours := slices.DeleteFunc(slices.Clone(s.record), func(name string) bool {
		return slices.ContainsFunc(s.files, func(f file) bool { return f.name == name && f.saved })
	})
	if len(ours) < len(s.record) {
		steps = append(steps, step{op: opWriteRecord, record: record{Files: ours, Wrote: s.wrote, Beside: s.beside}})
	}
	for _, f := range slices.Backward(s.files) {
		switch {
		case f.saved:
			steps = append(steps, step{op: opRestore, name: f.name})
		case f.exists && slices.Contains(ours, f.name):
			steps = append(steps, step{op: opRemove, name: f.name})
		}
	}
	if s.record != nil || s.empty {
		steps = append(steps, step{op: opRemoveRecord})
	}
	// The caller's step comes before Agent and the record are removed. If it fails, a second run needs both.
	at := slices.IndexFunc(steps, func(st step) bool { return st.name == Agent || st.op == opRemoveRecord })
	if at < 0 {
		at = len(steps)
	}
	return slices.Insert(steps, at, step{op: opCallLast})
}
