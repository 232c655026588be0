// SPDX-License-Identifier: Apache-2.0

package poolmap

import (
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/ipam/block"
)

// glyph is the look of a cell. The symbols differ enough to be read without colour.
type glyph struct {
	symbol, meaning string
	color           output.Color
}

var (
	glyphFree         = glyph{"·", "free", output.Faint}
	glyphEmpty        = glyph{"_", "claimed, empty", output.Green}
	glyphLow          = glyph{"░", "up to 1/3", output.Green}
	glyphMedium       = glyph{"▒", "up to 2/3", output.Green}
	glyphHigh         = glyph{"▓", "over 2/3", output.Yellow}
	glyphFull         = glyph{"█", "full", output.Red}
	glyphInUse        = glyph{"█", "in use", output.Green}
	glyphCooling      = glyph{"~", "cooling down", output.Yellow}
	glyphReserved     = glyph{"x", "excluded", output.Faint}
	glyphOutside      = glyph{"-", "outside the ranges", output.Faint}
	glyphOtherMachine = glyph{"!", "another machine", output.Red}

	legendOrder = []glyph{glyphFree, glyphEmpty, glyphLow, glyphMedium, glyphHigh, glyphFull, glyphInUse, glyphCooling, glyphReserved, glyphOutside, glyphOtherMachine}
)

const (
	// A row has from 8 to 64 cells.
	minColumnBits, maxColumnBits = 3, 6
	// maxRows limits the rows that have a block. A row of 64 cells shows a /16 with the default block size in full.
	maxRows = 16
	// maxHostBitsOfDrawnLAN is the size of the largest LAN whose addresses fit into that many rows.
	maxHostBitsOfDrawnLAN = 10
)

// layout divides a pool into rows and cells. Each of them is a prefix.
type layout struct {
	cellBits, rowBits int
	rows              []netip.Prefix // those that are drawn, by address
	labelWidth        int
}

// chooseLayout returns the layout with the longest rows that fit into width.
func (p *Pool) chooseLayout(width int) layout {
	for columnBits := maxColumnBits; ; columnBits-- {
		l := p.finestLayout(columnBits)
		columns := 1 << (l.cellBits - l.rowBits)
		if l.labelWidth+len(" ")+columns <= width || columnBits == minColumnBits {
			return l
		}
	}
}

// isDrawnByAddress reports whether the picture has a cell for each address of the pool. A single block would show
// little, and the blocks of a LAN mean nothing.
func (p *Pool) isDrawnByAddress() bool {
	hostBits := p.spec.CIDR.Addr().BitLen() - p.spec.CIDR.Bits()
	return p.spec.BlockSize == p.spec.CIDR.Bits() || (p.isLAN && hostBits <= maxHostBitsOfDrawnLAN)
}

// countUnits names a number of addresses in the unit that matters for the pool.
func (p *Pool) countUnits(addresses *big.Int) string {
	if p.isLAN {
		return countNoun(addresses, "IP")
	}
	return countNoun(new(big.Int).Rsh(addresses, uint(p.spec.CIDR.Addr().BitLen()-p.spec.BlockSize)), "block")
}

// finestLayout returns the layout with the smallest cells in which at most maxRows rows have a block.
func (p *Pool) finestLayout(columnBits int) layout {
	whole := p.spec.CIDR
	l := layout{cellBits: p.spec.BlockSize}
	for _, b := range p.blocks { // A pool that is not active may have larger blocks than its spec says.
		l.cellBits = max(min(l.cellBits, b.CIDR.Bits()), whole.Bits())
	}
	if p.isDrawnByAddress() {
		l.cellBits = whole.Addr().BitLen()
	}
	for ; ; l.cellBits-- {
		l.rowBits = max(l.cellBits-columnBits, whole.Bits())
		if l.rows = p.chooseRows(l.rowBits); len(l.rows) <= maxRows || p.isDrawnByAddress() {
			break
		}
	}
	for _, row := range l.rows {
		l.labelWidth = max(l.labelWidth, len(row.Addr().String()))
	}
	return l
}

// chooseRows returns all rows of a small pool. Of a large pool it returns the rows that have a block, and at least one.
func (p *Pool) chooseRows(rowBits int) (rows []netip.Prefix) {
	whole := p.spec.CIDR
	const maxBitsOfSmallPool = 2
	if rowBits-whole.Bits() <= maxBitsOfSmallPool || p.isDrawnByAddress() {
		return splitPrefix(whole, rowBits)
	}
	for _, b := range p.blocks {
		if whole.Contains(b.CIDR.Addr()) {
			rows = append(rows, prefixOf(b.CIDR.Addr(), rowBits))
		}
	}
	if len(rows) == 0 {
		return []netip.Prefix{prefixOf(whole.Addr(), rowBits)}
	}
	slices.SortFunc(rows, netip.Prefix.Compare)
	return slices.Compact(rows)
}

func prefixOf(a netip.Addr, bits int) netip.Prefix { return netip.PrefixFrom(a, bits).Masked() }

// splitPrefix returns the prefixes of this length in whole. The caller makes sure that they are few.
func splitPrefix(whole netip.Prefix, bits int) (parts []netip.Prefix) {
	for a := whole.Addr(); whole.Contains(a); {
		part := netip.PrefixFrom(a, bits)
		parts = append(parts, part)
		a = netipx.PrefixLastIP(part).Next()
	}
	return parts
}

// cellUse counts the addresses in a cell.
type cellUse struct {
	allocated, cooling int64
	reservedTaken      int64 // allocated or cooling although they are reserved
	isClaimed          bool
}

func (p *Pool) countCells(cellBits int) map[netip.Prefix]cellUse {
	cells := map[netip.Prefix]cellUse{}
	for _, b := range p.blocks {
		first := prefixOf(b.CIDR.Addr(), cellBits)
		use := cells[first]
		use.isClaimed = use.isClaimed || isClaimed(b)
		cells[first] = use
		for a, slot := range b.All() {
			cell := prefixOf(a, cellBits)
			use := cells[cell]
			if slot.State == block.Cooling {
				use.cooling++
			} else {
				use.allocated++
			}
			if p.unassignable.Contains(a) {
				use.reservedTaken++
			}
			cells[cell] = use
		}
	}
	return cells
}

// glyphOf returns the look of a cell. Its fill level is the taken share of the addresses that can be assigned.
func (p *Pool) glyphOf(cell netip.Prefix, use cellUse) glyph {
	taken := use.allocated + use.cooling
	usable := powerOfTwo(cell.Addr().BitLen() - cell.Bits())
	usable.Sub(usable, p.unassignable.Count(cell))
	usable.Add(usable, big.NewInt(use.reservedTaken))
	isAtMost := func(thirds int64) bool {
		return big.NewInt(3*taken).Cmp(new(big.Int).Mul(usable, big.NewInt(thirds))) <= 0
	}
	isAddress := cell.IsSingleIP()
	switch {
	case isAddress && taken == 0 && p.spec.IsOutsideRanges(cell.Addr()):
		return glyphOutside
	case usable.Sign() == 0, taken == 0 && p.usage.Available.Sign() == 0: // No pod gets what is left of a full pool.
		return glyphReserved
	case taken == 0 && use.isClaimed && !isAddress && !p.isLAN:
		return glyphEmpty
	case taken == 0:
		return glyphFree
	case isAddress && use.allocated == 0:
		return glyphCooling
	case isAddress && slices.Contains(p.OtherMachines, cell.Addr()):
		return glyphOtherMachine
	case isAddress:
		return glyphInUse
	case isAtMost(1):
		return glyphLow
	case isAtMost(2):
		return glyphMedium
	case big.NewInt(taken).Cmp(usable) < 0:
		return glyphHigh
	}
	return glyphFull
}

// draw returns the lines of the picture, and of its legend.
func (p *Pool) draw(t output.Terminal) (lines []string) {
	l := p.chooseLayout(t.Width)
	cells := p.countCells(l.cellBits)
	isShown := map[glyph]bool{}
	gapState := " unclaimed"
	if p.isLAN {
		gapState = " unused"
	}
	addGap := func(from, to *big.Int) {
		if gap := new(big.Int).Sub(to, from); gap.Sign() > 0 {
			lines = append(lines, t.Paint(output.Faint, "... "+p.countUnits(gap)+gapState))
		}
	}
	drawnUpTo := numberOf(p.spec.CIDR.Addr())
	for _, row := range l.rows {
		addGap(drawnUpTo, numberOf(row.Addr()))
		var symbols strings.Builder
		for _, cell := range splitPrefix(row, l.cellBits) {
			g := p.glyphOf(cell, cells[cell])
			isShown[g] = true
			symbols.WriteString(t.Paint(g.color, g.symbol))
		}
		lines = append(lines, fmt.Sprintf("%-*s %s", l.labelWidth, row.Addr(), symbols.String()))
		drawnUpTo = endOf(row)
	}
	addGap(drawnUpTo, endOf(p.spec.CIDR))

	legend := []phrase{unpainted(p.describeCell(l.cellBits) + ":")}
	for _, g := range legendOrder {
		if isShown[g] {
			legend = append(legend, phrase{t.Paint(g.color, g.symbol) + " " + g.meaning, 2 + len(g.meaning)})
		}
	}
	return append(lines, joinPhrases(legend, t.Width)...)
}

func (p *Pool) describeCell(cellBits int) string {
	if cellBits == p.spec.CIDR.Addr().BitLen() {
		return "1 cell = 1 IP"
	}
	return fmt.Sprintf("1 cell = %s (/%d)", p.countUnits(powerOfTwo(p.spec.CIDR.Addr().BitLen()-cellBits)), cellBits)
}

func numberOf(a netip.Addr) *big.Int { return new(big.Int).SetBytes(a.AsSlice()) }

// endOf returns the number of the first address after cidr.
func endOf(cidr netip.Prefix) *big.Int {
	n := numberOf(netipx.PrefixLastIP(cidr))
	return n.Add(n, big.NewInt(1))
}

// countNoun is output.Count for a number that may be huge.
func countNoun(n *big.Int, noun string) string {
	count := poolstate.Count(n)
	if count == "1" {
		return "1 " + noun
	}
	return count + " " + noun + "s"
}
