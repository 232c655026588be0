// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/allod/allod/agent/ctl/history"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// WriteText prints a paragraph for each address: the answer in one sentence, and then labelled details.
func (l HolderList) WriteText(w io.Writer, width int) {
	p := paragraphs{w: w, width: width}
	for i, r := range l.Addresses {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if r.History != nil && !r.History.At.IsZero() {
			p.writePast(r)
		} else {
			p.writePresent(r)
		}
	}
	for i, r := range l.MACs {
		if i+len(l.Addresses) > 0 {
			fmt.Fprintln(w)
		}
		p.writeMAC(r)
	}
	notes := []string{
		output.Prefixed("Owners are not known: ", l.Unknown),
		output.Prefixed("It is unknown whether a pod uses an IP without a record: ", l.UsersUnknown),
		l.Collector,
	}
	for _, note := range notes {
		if note != "" {
			fmt.Fprintln(w)
			p.writeSentences("", endSentence(note))
		}
	}
}

// paragraphs prints wrapped text.
type paragraphs struct {
	w     io.Writer
	width int
}

func (p paragraphs) writePresent(r HolderRow) {
	p.writeSentences("", r.name()+" is "+r.describeState()+".")
	if r.State == snapshot.StateAllocated {
		p.writeDetail("Since", r.Since)
		p.writeDetail("Interface", describeInterface(journal.Holder{IfName: r.IfName, ContainerID: r.ContainerID, Network: r.Network, Claim: r.ResourceClaim}))
	}
	p.writeDetail("Pool", r.Pool+output.Prefixed(", range ", r.Range)+output.Prefixed(", block ", r.Block))
	p.writeDetail("VM", strings.ReplaceAll(r.VMDetails, ", ", "; ")) // A line may then end after each pod.
	p.writeDetail("Sticky", r.StickyDetails)
	if r.Why != whyFree {
		p.writeDetail("Status", endSentence(r.Why))
	}
	p.writeDetail("Next step", r.Advice)
	p.writeDetail("Warning", r.Warning)
	switch {
	case r.History != nil && len(r.History.Owners) > 0:
		p.writeDetail("Last owner", describeTenure(r.History.Owners[0]))
	case r.History != nil:
		p.writeDetail("Last owner", "unknown: no record of an earlier owner was found")
	case r.State == snapshot.StateCooling:
		p.writeDetail("Last owner", r.describeOwner()+", until "+r.Since)
	}
	if r.History != nil {
		p.writeNotes(r.History.Notes)
	}
}

func (p paragraphs) writePast(r HolderRow) {
	a := r.History
	at := output.Time(a.At)
	var names []string
	for _, t := range a.Owners {
		names = append(names, t.Owner+output.Prefixed(" on node ", t.Node))
	}
	owners := strings.Join(names, ", and then to ")
	switch a.Result {
	case history.Held:
		p.writeSentences("", fmt.Sprintf("At %s, %s was allocated to %s.", at, r.name(), owners))
	case history.Probably:
		p.writeSentences("", fmt.Sprintf("At %s, %s was still allocated to %s, unless it had been released.", at, r.name(), owners))
	case history.Nobody:
		p.writeSentences("", fmt.Sprintf("At %s, %s was not allocated.", at, r.name()))
	default:
		p.writeSentences("", fmt.Sprintf("It is not known who had %s at %s.", r.name(), at))
	}
	for _, t := range a.Owners {
		p.writeDetail("Period", describePeriod(t))
		p.writeDetail("Interface", describeInterface(t.Holder))
	}
	if a.Before != nil {
		p.writeDetail("Before", describeTenure(*a.Before))
	}
	if a.After != nil {
		p.writeDetail("After", describeTenure(*a.After))
	}
	p.writeDetail("Now", r.describeState())
	p.writeNotes(a.Notes)
}

func (p paragraphs) writeNotes(notes []string) {
	for _, note := range notes {
		p.writeDetail("Note", note)
	}
}

// name returns the address, with its address space unless that is the default one.
func (r HolderRow) name() string { return r.Address + output.InSpace(r.AddressSpace) }

// describeState returns the words that follow "ADDRESS is".
func (r HolderRow) describeState() string {
	state := r.State
	if state == snapshot.StateReserved && len(r.Hosts) == 0 {
		state = "excluded"
	}
	switch {
	case r.ClusterIPOf != "":
		return "the ClusterIP of Service " + r.ClusterIPOf
	case r.State == snapshot.StateAllocated && r.Sticky == StickyRetained:
		return "retained for " + r.describeOwner()
	case r.State == snapshot.StateAllocated && r.MAC != "":
		return "used by a machine that Allod does not manage, with MAC " + r.MAC + ", seen from node " + r.SeenFrom
	case r.State == snapshot.StateAllocated:
		return "allocated to " + r.describeOwner()
	case r.State == snapshot.StateCooling:
		return "cooling down after its release"
	case r.State == snapshot.StateUnmanaged:
		return "not managed by Allod"
	case r.NodeIPOf != "" && r.State == snapshot.StateReserved:
		return "excluded, and node " + r.NodeIPOf + " has it"
	case r.NodeIPOf != "":
		return "recorded as " + state + ", but node " + r.NodeIPOf + " uses it"
	case len(r.ExternalIPOf) > 0:
		return "an external IP of Service " + plaintext.FirstFew(r.ExternalIPOf)
	case len(r.UsedBy) > 0:
		return "recorded as " + state + ", but a pod uses it"
	}
	return state
}

func (r HolderRow) describeOwner() string {
	name := r.OwnerName() // It has the kind already for VMs and Services.
	hasKind := r.VM != "" || r.SharingKey != "" || r.Service != ""
	switch {
	case r.UnknownOwner:
		name = "an unknown owner"
	case hasKind, r.MAC != "":
	case r.Pod != "":
		name = "pod " + name
	case r.ContainerID != "":
		name = "container " + ShortContainerID(r.ContainerID)
	default:
		name = block.KindHandle + " " + name
	}
	return name + output.Prefixed(" on node ", r.Node)
}

// DescribeDevice names the DRA device that has an address.
func DescribeDevice(device, claim, profile string) string {
	return "device " + device + " of ResourceClaim " + claim + ", with profile " + profile
}

func describeInterface(h journal.Holder) string {
	if h.Claim != "" {
		return DescribeDevice(h.IfName, h.Claim, h.Network)
	}
	parts := []string{h.IfName, output.Prefixed("of container ", ShortContainerID(h.ContainerID)), output.Prefixed("on network ", h.Network)}
	return strings.Join(strings.Fields(strings.Join(parts, " ")), " ")
}

func describeTenure(t history.Tenure) string {
	return t.Owner + output.Prefixed(" on node ", t.Node) + ", " + describePeriod(t)
}

func describePeriod(t history.Tenure) string {
	describe := func(at time.Time) string { return cmp.Or(output.Time(at), "an unknown time") }
	until := describe(t.Until)
	if t.Current {
		until = "now"
	}
	text := "from " + describe(t.From) + " until " + until
	if t.Retained {
		text += "; retained without a running pod"
	}
	return text + output.Prefixed("; released: ", string(t.ReleasedBy))
}

// writeDetail prints a labelled line, unless text is empty.
func (p paragraphs) writeDetail(label, text string) {
	if text != "" {
		p.writeSentences(fmt.Sprintf("  %-12s", label), text)
	}
}

// writeSentences prints text after prefix, and indents further lines as far. It prefers to break lines between
// clauses, so that a command stays in one piece.
func (p paragraphs) writeSentences(prefix, text string) {
	const leastWidth = 40
	const margin = 2
	width := max(p.width-len(prefix)-margin, leastWidth)
	var lines []string
	for _, clause := range splitClauses(plaintext.Line(text)) {
		last := len(lines) - 1
		switch {
		case last >= 0 && utf8.RuneCountInString(lines[last]+" "+clause) <= width:
			lines[last] += " " + clause
		case strings.HasPrefix(clause, "kubectl "): // A broken command could not be pasted.
			lines = append(lines, clause)
		default:
			lines = append(lines, output.Wrap(clause, width)...)
		}
	}
	for _, line := range lines {
		fmt.Fprintln(p.w, prefix+line)
		prefix = strings.Repeat(" ", len(prefix))
	}
}

// splitClauses splits text after each full stop, semicolon and colon that a blank follows.
func splitClauses(text string) []string {
	return strings.Split(strings.NewReplacer(". ", ".\n", "; ", ";\n", ": ", ":\n").Replace(text), "\n")
}

// endSentence adds a full stop to text, unless it has one or ends with a command.
func endSentence(text string) string {
	clauses := splitClauses(text)
	last := clauses[len(clauses)-1]
	if text == "" || strings.HasSuffix(text, ".") || strings.HasPrefix(last, "kubectl ") || strings.HasPrefix(last, "allod-agent ") {
		return text
	}
	return text + "."
}
