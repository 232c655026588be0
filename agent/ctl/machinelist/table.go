// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// table is the text of a file from its header on.
type table struct {
	text       string
	separator  rune
	linesAbove int
}

func (t table) newReader() *csv.Reader {
	r := csv.NewReader(strings.NewReader(t.text))
	r.Comma, r.FieldsPerRecord = t.separator, -1
	r.TrimLeadingSpace = t.separator != '\t' // It would take an empty cell's tab for a space.
	return r
}

// findTable looks for a header above the first machine. A row with both kinds of addresses beats a title that mentions one.
func findTable(text string, o Options) (best table, exists bool) {
	top, firstMachine := cutAtFirstMachine(text)
	bestKinds := 0
	for _, separator := range ",;\t" {
		if firstMachine != "" && !strings.ContainsRune(firstMachine, separator) { // A legend can list the titles with commas.
			continue
		}
		r := table{text: top, separator: separator}.newReader()
		r.LazyQuotes = true // The lines above the header are free text.
		for bestKinds < 2 {
			start := r.InputOffset()
			cells, err := r.Read()
			if err != nil {
				break
			}
			if kinds := parseHeader(cells, o).countKinds(); kinds > bestKinds && canBeHeader(cells) {
				best, bestKinds = table{text[start:], separator, strings.Count(text[:start], "\n")}, kinds
			}
		}
	}
	return best, bestKinds > 0
}

// cutAtFirstMachine returns the lines above the first one that has a MAC address and an IP, and that line.
func cutAtFirstMachine(text string) (top, machine string) {
	length := 0
	for line := range strings.Lines(text) {
		if isMachine(splitWords(line)) {
			return text[:length], line
		}
		length += len(line)
	}
	return text, ""
}

// canBeHeader is false for comments, for sentences, and for rows with addresses. A column may be called "#", and
// a header such as "#Name,MAC,IP" may begin with it.
func canBeHeader(cells []string) bool {
	first := strings.TrimSpace(cells[0])
	isComment := strings.HasPrefix(first, "#") && first != "#" && (strings.Contains(first, " ") || len(cells) < 3)
	isTitle := len(slices.DeleteFunc(slices.Clone(cells), isBlank)) < 2
	words := splitWords(strings.Join(cells, " "))
	return !isComment && !isTitle && !hasIP(words) && len(findMACs(words)) == 0
}

func isBlank(cell string) bool { return strings.TrimSpace(cell) == "" }

// explainQuotes turns an error of the CSV reader, which refuses only quotes, into advice.
func (t table) explainQuotes(err error) error {
	parseErr, ok := errors.AsType[*csv.ParseError](err)
	switch {
	case !ok:
		return err
	case errors.Is(err, csv.ErrBareQuote):
		return fmt.Errorf(`line %d: a cell has a quote, but does not begin with one; remove the quote, or write the cell like "19"" rack"`, t.linesAbove+parseErr.Line)
	}
	return fmt.Errorf("line %d: a cell begins with a quote, but does not end with one; correct the quotes", t.linesAbove+parseErr.StartLine)
}

// read returns the rows of the table, and the titles of the columns that their addresses come from. A file that was
// joined from several exports has a header for each.
func (t table) read(o Options) (entries []entry, titles []string, _ error) {
	r := t.newReader() // A reader with LazyQuotes would let an open quote swallow all later rows.
	var sections []*section
	for {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, nil, t.explainQuotes(err)
		}
		if !slices.ContainsFunc(cells, func(cell string) bool { return !isBlank(cell) }) {
			continue
		}
		line, _ := r.FieldPos(0)
		row := Row{Line: t.linesAbove + line}
		if len(sections) == 0 || sections[len(sections)-1].isEndedBy(cells, o) {
			s := &section{header: parseHeader(cells, o), used: map[pool.Family]map[int]bool{pool.V4: {}, pool.V6: {}}}
			if err := s.check(o); err != nil {
				return nil, nil, fmt.Errorf("%s: %w", row, err)
			}
			sections = append(sections, s)
			r.LazyQuotes = s.isOfKea() // Kea quotes no cell, and has JSON in one.
			continue
		}
		s := sections[len(sections)-1]
		if slices.ContainsFunc(cells, func(cell string) bool { return s.hasSwallowedRow(cell, t.separator) }) {
			return nil, nil, fmt.Errorf("%s: a cell begins with a quote, but does not end with one, and so would swallow the next row; correct the quotes", row)
		}
		e, err := s.readRow(row, cells, o)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", row, err)
		}
		s.rows = append(s.rows, e)
	}
	for _, s := range sections {
		s.markMovedCells(s.rows)
		entries = append(entries, s.rows...)
		used, err := s.listUsedTitles(o)
		if err != nil {
			return nil, nil, err
		}
		for _, title := range used {
			if !slices.Contains(titles, title) {
				titles = append(titles, title)
			}
		}
	}
	return replayLeases(entries), titles, nil
}

// section is a header, and what the rows below it have shown.
type section struct {
	header
	rows []entry
	used map[pool.Family]map[int]bool // the columns that have IPs
}

// isEndedBy reports whether the cells are another header.
func (s *section) isEndedBy(cells []string, o Options) bool {
	hasMAC := len(findMACs(splitWords(cellAt(cells, s.mac[0])))) > 0 // the quick answer for most rows
	return !hasMAC && canBeHeader(cells) && parseHeader(cells, o).countKinds() == 2
}

// hasSwallowedRow reports whether a further line of a cell is a row of its own, with a MAC address in the column for that.
func (s *section) hasSwallowedRow(cell string, separator rune) bool {
	_, further, _ := strings.Cut(cell, "\n")
	for line := range strings.Lines(further) {
		cells := strings.Split(line, string(separator))
		if len(cells) > 1 && len(findMACs(splitWords(cellAt(cells, s.mac[0])))) > 0 {
			return true
		}
	}
	return false
}

// hashValue matches the values that begin with #: a number, and the errors of spreadsheets, such as #N/A and #REF!.
var hashValue = regexp.MustCompile(`^#(\d|N/?[AV]$|\S*[!?]$)`)

func isCommentedOut(firstCell string) bool {
	return strings.HasPrefix(firstCell, "#") && !hashValue.MatchString(firstCell)
}

func cellAt(cells []string, column int) string {
	if column < 0 || column >= len(cells) {
		return ""
	}
	return strings.TrimSpace(cells[column])
}

func (s *section) readRow(row Row, cells []string, o Options) (entry, error) {
	e := entry{Row: row, macText: cellAt(cells, s.mac[0]), shape: s.measureRow(cells)}
	if len(s.name) > 0 {
		name := strings.Join(strings.Fields(cellAt(cells, s.name[0])), " ")
		e.Name = plaintext.Shorten(plaintext.Line(name), pool.MaxMACReservationName)
		e.isNameGarbled = !utf8.ValidString(name)
	}
	if isCommentedOut(cellAt(cells, 0)) {
		if words := splitWords(strings.Join(cells, " ")); isMachine(words) {
			e.markCommentedOut("it begins with #, and so is a comment", words, o.CIDRs)
		} else {
			e.ignored = "it is a comment"
		}
		return e, nil
	}
	if kind, isOfInfoblox := strings.CutPrefix(strings.ToLower(s.titles[0]), "header-"); isOfInfoblox &&
		fold(kind) != fold(cells[0]) && isMachine(splitWords(strings.Join(cells, " "))) {
		return entry{}, fmt.Errorf("this export of Infoblox has a record of the type %.50q below the header for %.50q; move each header directly above its records",
			cells[0], kind)
	}
	if len(cells) > len(s.titles) && slices.ContainsFunc(cells[len(s.titles):], func(cell string) bool { return !isBlank(cell) }) {
		e.fault = faultMoreCells
		return e, nil
	}
	e.macs = findMACs(splitWords(e.macText))
	if len(s.network) > 0 {
		e.network = cellAt(cells, s.network[0])
	}
	for _, column := range s.state {
		e.ended = cmp.Or(e.ended, findEnd(s.folded[column], fold(cellAt(cells, column))))
	}
	e.isEndUnsure = slices.Contains(unsureStates, e.ended)
	for _, column := range s.expiry {
		e.addDoubt(doubtExpiry(cellAt(cells, column), o.Now))
	}
	if s.isOfKea() {
		s.readLease(&e, cells, o.Now)
	}
	for _, column := range s.otherMAC {
		if macs := findMACs(splitWords(cellAt(cells, column))); len(macs) > 0 && !slices.Equal(macs, e.macs) {
			e.addDoubt(fmt.Sprintf("the column %s has another MAC address, which is not read; give each interface its own row", s.listTitles([]int{column})))
		}
	}
	for _, column := range slices.Concat(s.ip, s.unsureIP) {
		cell, isSure := cellAt(cells, column), slices.Contains(s.ip, column)
		found := new(ips) // The IPs of an unsure column only count the column as used.
		if isSure {
			found, e.ipText = &e.ips, cmp.Or(e.ipText, cell)
		}
		if isSure && strings.HasPrefix(cell, "System.") && strings.HasSuffix(cell, "[]") {
			return entry{}, fmt.Errorf("the column %s has %.50s instead of IPs; in PowerShell, join the list with -join ' ' before Export-Csv",
				s.listTitles([]int{column}), cell)
		}
		addrs := found.add(splitWords(cell), o.CIDRs)
		for _, addr := range addrs {
			s.used[pool.FamilyOf(addr)][column] = true
		}
		if isSure && len(addrs) > 0 {
			e.weighProse(cell)
		}
	}
	return e, nil
}

// weighProse notes the words beside the IPs of a cell. Those before an IP may deny it, as in "was 192.168.10.33".
func (e *entry) weighProse(cell string) {
	words := splitWords(cell)
	switch first := slices.IndexFunc(words, isProse); {
	case first < 0:
	case hasIP(words[first:]) || mentionsOther.MatchString(fold(cell)):
		e.fault = fmt.Sprintf("%.50q may not be the machine's IP; leave only its own IP in that cell", cell)
	default:
		e.addDoubt(fmt.Sprintf("%.50q has words beside the IP; check that the IP is the machine's own", cell))
	}
}

// listUsedTitles returns the titles of the columns that the addresses come from, or an error if those are ambiguous.
func (s *section) listUsedTitles(o Options) ([]string, error) {
	titles := []string{s.titles[s.mac[0]]}
	for _, family := range []pool.Family{pool.V4, pool.V6} {
		used := slices.Sorted(maps.Keys(s.used[family]))
		if err := s.checkIPColumns(family, used, o); err != nil {
			return nil, err
		}
		for _, column := range used {
			titles = append(titles, s.titles[column])
		}
	}
	return titles, nil
}
