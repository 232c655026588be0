// SPDX-License-Identifier: Apache-2.0

package machinelist

import "slices"

// A separator in a cell without quotes moves the later cells to the right, and a missing cell moves them to the left.
// The column of IPs may then have the gateway. If that happens before the MAC address, the row has none and is skipped.
// Behind it, only a comparison with the other rows shows it.

// cellKind says what a cell has.
type cellKind int

const (
	blankCell cellKind = iota
	textCell
	ipCell
)

func classifyCell(cell string) cellKind {
	switch {
	case cell == "":
		return blankCell
	case hasIP(splitWords(cell)):
		return ipCell
	}
	return textCell
}

// shape is what shows whether the cells of a row have moved.
type shape struct {
	width int
	// before and after are the cells beside the first column of IPs that does not follow the MAC address directly.
	before, after cellKind
	// hasLaterIP is true if a missing cell could move an IP of another column into a column of IPs.
	hasLaterIP bool
}

// findExposedColumn returns the first column of IPs that another cell can move into while the MAC address stays.
func (h header) findExposedColumn() (column int, exists bool) {
	for _, column := range slices.Sorted(slices.Values(h.ip)) {
		if column > h.mac[0] && column-1 != h.mac[0] && !slices.Contains(h.ip, column-1) {
			return column, true
		}
	}
	return 0, false
}

func (h header) measureRow(cells []string) shape {
	s := shape{width: len(cells)}
	if column, exists := h.findExposedColumn(); exists {
		s.before, s.after = classifyCell(cellAt(cells, column-1)), classifyCell(cellAt(cells, column+1))
	}
	isBehindIP := false
	for column := h.mac[0] + 1; column < len(h.titles) && !s.hasLaterIP; column++ {
		isOfIPs := slices.Contains(h.ip, column)
		s.hasLaterIP = isBehindIP && !isOfIPs && (mentionsOther.MatchString(h.folded[column]) || classifyCell(cellAt(cells, column)) == ipCell)
		isBehindIP = isBehindIP || isOfIPs
	}
	return s
}

const faultMoreCells = "it has more cells than the header; put each cell that contains the separator in quotes, and remove empty cells at the end"

// markMovedCells gives a fault to the rows of one header whose cells seem to have moved.
func (h header) markMovedCells(rows []entry) {
	column, exists := h.findExposedColumn()
	followsOtherIPs := exists && (h.folded[column-1] == "host" || mentionsOther.MatchString(h.folded[column-1]))
	var widths []int
	kinds := map[cellKind]int{}
	for _, e := range rows {
		if len(e.macs) > 0 {
			widths = append(widths, e.shape.width)
			kinds[e.shape.before]++
		}
	}
	usualWidth := len(h.titles)
	if len(widths) > 1 { // Some programs end every row with a separator.
		usualWidth = max(usualWidth, slices.Min(widths))
	}
	hasMovedRight := func(s shape) bool {
		return followsOtherIPs && s.before == textCell && s.after == ipCell && kinds[ipCell] >= kinds[textCell]
	}
	precedesOtherIPs := slices.ContainsFunc(rows, func(e entry) bool { return e.shape.hasLaterIP && !hasMovedRight(e.shape) })
	for i, e := range rows {
		switch s := e.shape; {
		case e.fault != "":
		case exists && s.width > usualWidth:
			rows[i].fault = faultMoreCells
		case hasMovedRight(s):
			rows[i].fault = "it has text where other rows have an IP, so its cells may have moved; put each cell that contains the separator in quotes, or empty that cell"
		case s.width < len(h.titles) && len(e.addrs) > 0 && (precedesOtherIPs || (s.before == ipCell && kinds[ipCell] <= kinds[textCell])):
			rows[i].fault = "it has fewer cells than the header, so its IP may be that of another column; add the missing cells, even if they are empty"
		}
	}
}
