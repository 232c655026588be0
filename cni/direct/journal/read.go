// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Extract is what a journal knows about some addresses.
type Extract struct {
	// Begins is the time of the journal's oldest entry. It is zero if the journal is empty.
	Begins time.Time `json:"begins,omitzero"`
	// Gaps are the periods after Begins in which entries may be missing.
	Gaps    []Period `json:"gaps,omitempty"`
	Entries []Entry  `json:"entries,omitempty"`
}

// Period is a span of time that includes both ends.
type Period struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// Read returns the entries about these addresses, oldest first. A journal that does not exist is empty.
func (j Journal) Read(addrs []netip.Addr) (Extract, error) {
	// Look for a marker first. A writer removes it only after it has appended the gap.
	lostSince, hasLoss := j.findLoss()
	dir, err := os.ReadDir(j.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Extract{}, fmt.Errorf("cannot read the history journal: %w", err)
	}
	p := parser{addrs: addrs}
	previous := 0
	for _, number := range changes.listNumbers(dir) {
		text, err := os.ReadFile(filepath.Join(j.Dir, changes.fileName(number)))
		if errors.Is(err, fs.ErrNotExist) { // A writer has just rotated the files.
			continue
		}
		if err != nil {
			return Extract{}, fmt.Errorf("cannot read the history journal: %w", err)
		}
		p.isDamaged = p.isDamaged || number != previous+1
		p.parseFile(text)
		previous = number
	}
	now := time.Now().UTC()
	p.endDamage(now)
	if hasLoss {
		p.Gaps = append(p.Gaps, Period{lostSince, now})
	}
	return p.Extract, nil
}

// parser builds an Extract from the lines of a journal.
type parser struct {
	Extract
	addrs     []netip.Addr
	last      time.Time // of the last readable entry
	isDamaged bool      // something is missing or unreadable after that entry
}

func (p *parser) parseFile(text []byte) {
	for line := range bytes.Lines(text) {
		if string(line) == "\n" { // A writer took another's unfinished write for a torn line.
			continue
		}
		var e Entry
		if json.Unmarshal(line, &e) != nil || e.Time.IsZero() || e.Event == "" {
			p.isDamaged = true
			continue
		}
		p.endDamage(e.Time)
		p.last = e.Time
		if p.Begins.IsZero() {
			p.Begins = e.Time
		}
		if e.Event == Gap {
			p.Gaps = append(p.Gaps, Period{e.Since, e.Time})
		} else if slices.Contains(p.addrs, e.Addr) {
			p.Entries = append(p.Entries, e)
		}
	}
}

// endDamage records a gap from the last readable entry until the given time, if there was damage in between.
func (p *parser) endDamage(until time.Time) {
	if p.isDamaged && !p.Begins.IsZero() {
		ends := []time.Time{p.last, until} // Concurrent writers can append in another order than that of their times.
		slices.SortFunc(ends, time.Time.Compare)
		p.Gaps = append(p.Gaps, Period{ends[0], ends[1]})
	}
	p.isDamaged = false
}
