// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

const (
	labelWidth    = 15   // of the column with the labels of fields
	minTextWidth  = 20   // on a narrower terminal, lines overflow
	maxItems      = 12   // of a field; JSON has all
	maxTextLength = 1500 // of one item or finding
)

// page writes an explanation as text, in the style of "kubectl describe". It escapes all text and wraps it.
type page struct {
	w       io.Writer
	width   int
	program problem.Program
	// isVerbose adds the details that do not support the result.
	isVerbose bool
}

// details returns the page for the fields that need --verbose.
func (p page) details() page {
	if !p.isVerbose {
		p.w = io.Discard
	}
	return p
}

// clean returns text as one printable line.
func (p page) clean(text string) string {
	text = plaintext.Line(strings.Join(strings.Fields(text), " "))
	return plaintext.Shorten(text, maxTextLength)
}

// writeWrapped writes text behind lead. Further lines are indented by hang more than the first.
func (p page) writeWrapped(lead, text string, hang int) {
	indent := len(lead) + hang
	width := max(p.width-indent, minTextWidth)
	for _, line := range output.Wrap(p.clean(text), width) {
		for part := range slices.Chunk([]rune(line), width) { // a single word can be too long
			fmt.Fprintln(p.w, lead+string(part))
			lead = strings.Repeat(" ", indent)
		}
	}
}

// writeField writes a label with its items, one below the other. It writes nothing if all items are empty.
func (p page) writeField(label string, items ...string) {
	items = slices.DeleteFunc(slices.Clone(items), func(item string) bool { return item == "" })
	if len(items) > maxItems {
		items = append(items[:maxItems], fmt.Sprintf("and %d more (see -o json)", len(items)-maxItems))
	}
	label += ":"
	for _, item := range items {
		p.writeWrapped(fmt.Sprintf("%-*s", labelWidth, label), item, 2)
		label = ""
	}
}

// writeResult writes the first finding, which is the result.
func (p page) writeResult(all findings) {
	p.writeWrapped("", all[0].What, 0)
	p.writeAction(all[0])
}

func (p page) writeFindings(all findings) {
	for _, f := range all {
		if f.isDetail && !p.isVerbose {
			continue
		}
		fmt.Fprintln(p.w)
		p.writeWrapped("- ", f.What, 0)
		p.writeAction(f)
	}
}

// writeAction writes the next step. Its command is never wrapped, so that it can be copied.
func (p page) writeAction(f Finding) {
	const lead = "  Next: "
	action, command := p.clean(f.Action), plaintext.Line(f.Command.For(p.program))
	whole := strings.TrimSpace(action + " " + command)
	switch {
	case whole == "":
	case action == "" || len(lead)+utf8.RuneCountInString(whole) <= p.width:
		fmt.Fprintln(p.w, lead+whole)
	default:
		p.writeWrapped(lead, action, 0)
		if command != "" {
			fmt.Fprintln(p.w, strings.Repeat(" ", len(lead))+command)
		}
	}
}

func (p page) writeAnnotations(annotations map[string]string) {
	var items []string
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		items = append(items, key+": "+annotations[key])
	}
	p.writeField("Annotations", items...)
}

// writeAllocations writes each address with its record, and below it what will happen to it.
func (p page) writeAllocations(label string, rows []view.HolderRow) {
	for _, a := range rows {
		record := fmt.Sprintf("%s (%s)", a.Address, a.TableState()) + output.Prefixed(" from pool ", a.Pool) +
			output.Prefixed("/", a.Range) + output.InSpace(a.AddressSpace) +
			output.Prefixed(", owner ", a.OwnerName()) + output.Prefixed(" on node ", a.Node)
		place := a.IfName + output.Prefixed(" on network ", a.Network) + output.Prefixed(", container ", view.ShortContainerID(a.ContainerID))
		if a.ResourceClaim != "" {
			place = view.DescribeDevice(a.IfName, a.ResourceClaim, a.Network)
		}
		place, why := strings.TrimLeft(place+output.Prefixed(", since ", a.Since), ", "), a.Why
		if !p.isVerbose && owner.Reason(a.Reason) == owner.OwnerExists {
			place, why = "", ""
		}
		p.writeField(label, record, a.SourceDetails, a.MACDetails, place, a.VMDetails, why)
	}
}

func (p page) writePoolChoices(label string, choices []PoolChoice) {
	var eligible, others []string
	for _, c := range choices {
		if c.Serves {
			eligible = append(eligible, c.Name+" is eligible"+output.Prefixed(" with the ranges ", plaintext.FirstFew(c.Ranges)))
		} else {
			others = append(others, c.Name+" is not eligible: "+c.Why)
		}
	}
	p.writeField(label, append(eligible, others...)...)
}
