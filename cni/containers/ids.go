// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"bytes"
	"slices"
)

// idSet finds container IDs in text.
type idSet struct {
	ids     map[string]bool
	lengths []int // of the IDs, each once
}

func newIDSet(ids []string) idSet {
	s := idSet{ids: map[string]bool{}}
	for _, id := range ids {
		if id != "" {
			s.ids[id] = true
			s.lengths = append(s.lengths, len(id))
		}
	}
	slices.Sort(s.lengths)
	s.lengths = slices.Compact(s.lengths)
	return s
}

// findIn returns the IDs in text. An ID counts only as a whole word: "libpod-3f9c.scope" has the ID
// 3f9c, "3f9c8a" does not.
func (s idSet) findIn(text []byte) []string {
	var found []string
	for at := range text {
		if !isWordBoundary(text, at) {
			continue
		}
		for _, n := range s.lengths {
			end := at + n
			if end > len(text) || !isWordBoundary(text, end) {
				continue
			}
			if s.ids[string(text[at:end])] {
				found = append(found, string(text[at:end]))
			}
		}
	}
	return found
}

// isWordBoundary reports whether a word can begin or end at position at.
func isWordBoundary(text []byte, at int) bool {
	if at == 0 || at == len(text) {
		return true
	}
	return !isAlphanumeric(text[at-1]) || !isAlphanumeric(text[at])
}

func isAlphanumeric(c byte) bool {
	return ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
}

// cgroupPaths returns the paths in a cgroup file. Its lines are like
// "8:cpu,memory:/libpod-3f9c.scope". The first two fields are left out, because a container may be
// called 8 or memory.
func cgroupPaths(text []byte) []byte {
	var paths []byte
	for line := range bytes.Lines(text) {
		if parts := bytes.SplitN(line, []byte(":"), 3); len(parts) == 3 {
			line = parts[2]
		}
		paths = append(paths, line...)
	}
	return paths
}

// lookUpVariable returns the value of a variable in the environment of a process, or "".
func lookUpVariable(environ []byte, name string) string {
	for v := range bytes.SplitSeq(environ, []byte{0}) {
		if value, ok := bytes.CutPrefix(v, []byte(name+"=")); ok {
			return string(value)
		}
	}
	return ""
}
