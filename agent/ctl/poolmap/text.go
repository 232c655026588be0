// SPDX-License-Identifier: Apache-2.0

package poolmap

import (
	"fmt"
	"math/big"
	"strings"
	"unicode/utf8"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// phrase is text that is not broken across lines. Its width does not count the sequences for colours.
type phrase struct {
	text  string
	width int
}

func unpainted(text string) phrase {
	text = plaintext.Line(text)
	return phrase{text, utf8.RuneCountInString(text)}
}

// joinPhrases puts as many phrases on each line as fit into width.
func joinPhrases(phrases []phrase, width int) (lines []string) {
	const gap = "  "
	used := 0
	for i, p := range phrases {
		if i == 0 || used+len(gap)+p.width > width {
			lines, used = append(lines, p.text), p.width
			continue
		}
		lines[len(lines)-1] += gap + p.text
		used += len(gap) + p.width
	}
	return lines
}

// text returns the picture of the pool with its figures. program is the name of this program.
func (p *Pool) text(t output.Terminal, program problem.Program) string {
	use := fmt.Sprintf("%s of %s IPs in use", p.Allocated, poolstate.Count(poolstate.Usable(p.usage)))
	if p.usage.Cooling.Sign() > 0 {
		use += ", " + p.Cooling + " cooling down"
	}
	state := unpainted(p.State)
	state.text = t.Paint(view.ColorOfState(p.State), state.text)
	lines := joinPhrases([]phrase{unpainted("Pool " + p.Name), unpainted(p.CIDR + output.InSpace(p.AddressSpace)), state, unpainted(use)}, t.Width)
	lines = append(lines, p.draw(t)...)
	lines = append(lines, "")

	const labelWidth = len("Namespaces  ")
	addItem := func(label, text string) {
		if text == "" {
			return
		}
		for _, line := range output.Wrap(plaintext.Line(text), t.Width-labelWidth) {
			lines = append(lines, fmt.Sprintf("%-*s%s", labelWidth, label, line))
			label = ""
		}
	}
	label := "Ranges"
	for _, r := range p.Ranges {
		addItem(label, r.Describe())
		label = ""
	}
	addItem("Namespaces", describeUsers(p.Namespaces, t.Width-labelWidth))
	addItem("Nodes", describeUsers(p.Nodes, t.Width-labelWidth))
	var otherMachines []string
	for _, addr := range p.OtherMachines {
		otherMachines = append(otherMachines, addr.String())
	}
	addItem("Conflicts", output.Prefixed("Other machines use ", plaintext.FirstFew(otherMachines)))
	if p.isActive() {
		addItem("Room", p.describeRoom())
		addItem("Forecast", p.describeForecast())
	}
	addItem("Edit", p.DescribeEdit())
	if cause, step, _ := strings.Cut(p.Advice(program), "\n"); cause != "" {
		addItem("Problem", cause)
		addItem("", step)
	}
	return strings.TrimRight(strings.Join(lines, "\n"), "\n") + "\n"
}

// describeUsers lists as many of the largest users as fit into width, and counts the rest.
func describeUsers(users []User, width int) string {
	const (
		maxNamed       = 5
		roomForNumbers = len(" (100000) and 10000 more")
	)
	var parts []string
	text := ""
	for i, u := range users[:min(len(users), maxNamed)] {
		parts = append(parts, fmt.Sprintf("%s (%d)", plaintext.Shorten(u.Name, max(width-roomForNumbers, 1)), u.Addresses))
		longer := strings.Join(parts, ", ")
		if rest := len(users) - 1 - i; rest > 0 {
			longer += fmt.Sprintf(" and %d more", rest)
		}
		if i > 0 && utf8.RuneCountInString(longer) > width {
			break
		}
		text = longer
	}
	return text
}

func (p *Pool) describeRoom() string {
	if p.isLAN {
		return countNoun(p.usage.Available, "IP") + " free."
	}
	total := powerOfTwo(p.spec.BlockSize - p.spec.CIDR.Bits())
	text := fmt.Sprintf("%s of %s free", poolstate.Count(p.freeBlocks), countNoun(total, "block"))
	blocks, nodes := p.countNodeBlocks()
	switch {
	case p.nodeRoom == nil, p.State == poolstate.Full:
		return text + "."
	case p.nodeRoom.Sign() == 0 && p.spec.NodeSubnets:
		return text + ". A new node gets no IP from this pool, because nodeSubnets is set."
	case p.nodeRoom.Sign() == 0 && p.isAffinityStrict:
		return text + ". A new node gets no IP from this pool, because strictAffinity is set."
	case p.nodeRoom.Sign() == 0:
		return text + ". A new node has to borrow IPs from the blocks of other nodes."
	case blocks == nodes, p.nodeRoom.Cmp(big.NewInt(1)) == 0:
		return fmt.Sprintf("%s: enough for %s.", text, countNoun(p.nodeRoom, "more node"))
	}
	return fmt.Sprintf("%s: enough for %s at %.1f blocks a node.", text, countNoun(p.nodeRoom, "more node"), float64(blocks)/float64(nodes))
}

func (p *Pool) describeForecast() string {
	var text string
	switch f := p.Forecast; f.Result {
	case resultExhausted:
		return "" // The pool's advice says so.
	case resultGrowing:
		text = fmt.Sprintf("Full in about %s, if it keeps growing by %s IPs a day.", f.describeDate(), formatRate(f.PerDay))
	case resultDistant:
		text = fmt.Sprintf("Not full within five years, if it keeps growing by %s IPs a day.", formatRate(f.PerDay))
	case resultUneven:
		text = "Unknown: the ages of the IPs show bursts or replaced pods, not steady growth."
	default:
		text = "Unknown: it takes at least four days of use and eight IPs to see a trend."
	}
	if f := p.BlockForecast; f.Result == resultGrowing && !p.isLAN {
		text += fmt.Sprintf(" The free blocks last about %s, if nodes keep claiming %s a day.", f.describeDate(), formatRate(f.PerDay))
	}
	if p.Forecast.Result == resultGrowing {
		text += " Add a pool before then."
	}
	return text
}

func (f Forecast) describeDate() string {
	date, _, _ := strings.Cut(f.ExhaustedAt, "T")
	return output.Count(f.DaysLeft, "day") + " (" + date + ")"
}

func formatRate(perDay float64) string {
	if perDay >= 10 {
		return fmt.Sprintf("%.0f", perDay)
	}
	return fmt.Sprintf("%.2g", perDay)
}
