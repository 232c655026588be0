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
	return j.readSeries(changes, func(e Entry) bool { return slices.Contains(addrs, e.Addr) })
}

// readSeries returns the entries of a series for which keep is true.
func (j Journal) readSeries(s series, keep func(Entry) bool) (Extract, error) {
	// Look for a marker first. A writer removes it only after it has appended the gap.
	lostSince, hasLoss := j.findLoss()
	dir, err := os.ReadDir(j.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Extract{}, fmt.Errorf("cannot read the history journal: %w", err)
	}
	p := parser{keep: keep}
	previous := 0
	for _, number := range s.listNumbers(dir) {
		text, err := os.ReadFile(filepath.Join(j.Dir, s.fileName(number)))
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

// Health is what a journal knows about recent trouble.
type Health struct {
	// Refusals are the failed ADDs after which no ADD has succeeded on the same network, oldest first.
	Refusals []Entry
	Gaps     []Period
}

// ReadHealth returns the refusals and gaps since a time.
func (j Journal) ReadHealth(since time.Time) (Health, error) {
	refused, err := j.readSeries(refusals, func(e Entry) bool { return e.Event == Refused && !e.Time.Before(since) })
	if err != nil {
		return Health{}, err
	}
	added, err := j.readSeries(changes, func(e Entry) bool {
		return e.Why == ByADD && slices.Contains([]Event{Allocated, Reassigned, Shared}, e.Event) && !e.Time.Before(since)
	})
	if err != nil {
		return Health{}, err
	}
	lastSuccess := map[string]time.Time{}
	for _, e := range added.Entries {
		lastSuccess[e.Network] = e.Time
	}
	return Health{
		Refusals: slices.DeleteFunc(refused.Entries, func(e Entry) bool { return lastSuccess[e.Network].After(e.Time) }),
		Gaps:     slices.DeleteFunc(added.Gaps, func(gap Period) bool { return gap.Until.Before(since) }),
	}, nil
}

// parser builds an Extract from the lines of a journal.
type parser struct {
	Extract
	keep      func(Entry) bool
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
		} else if p.keep(e) {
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
