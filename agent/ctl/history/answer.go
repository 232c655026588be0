// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// Result says how certain an Answer is.
type Result string

// The results. Scripts may rely on them.
const (
	Held     Result = "held"     // the owners had the address
	Probably Result = "probably" // the owner got the address earlier, and its release is not recorded
	Nobody   Result = "nobody"   // complete journals show that the address was free
	Unknown  Result = "unknown"
)

// Answer says who had an address at one time, or who had it last.
type Answer struct {
	// At is the time of the question. It is zero if the question is about the last owner.
	At     time.Time `json:"at,omitzero"`
	Result Result    `json:"result"`
	// Owners has several elements if the address changed hands within the second.
	Owners []Tenure `json:"owners,omitempty"`
	// Before and After are the nearest known owners, if none is known for the time itself.
	Before *Tenure `json:"before,omitempty"`
	After  *Tenure `json:"after,omitempty"`
	// Notes are sentences that say what could not be found out, and why.
	Notes []string `json:"notes,omitempty"`
}

// evidence has the journals that were read, and the reasons why others were not.
type evidence struct {
	journals  map[string]journal.Extract // by node; the key of an embedded store's journal is ""
	missing   []string                   // sentences
	isCluster bool
	program   problem.Program // which the notes advise
}

const (
	noteFromJournal      = "This is what the journal shows."
	noteNoRelease        = "The release is not in the journal. The host may have crashed, or the store was replaced."
	noteNoReleaseOnNodes = `The release is not in a node's journal. Probably the collector or "%s release" released the IP. ` +
		"The collector logs its releases: kubectl logs -n kube-system -l app.kubernetes.io/component=gc --tail=-1"
	noteService = "The collector allocates the IPs of LoadBalancer Services, so no node's journal has them. " +
		"Search its log: kubectl logs -n kube-system -l app.kubernetes.io/component=gc --tail=-1"
)

func (ev evidence) explainMissingRelease() string {
	if ev.isCluster {
		return fmt.Sprintf(noteNoReleaseOnNodes, ev.program)
	}
	return noteNoRelease
}

// answerAt says who had the address at a time.
func (ev evidence) answerAt(line timeline, at time.Time) Answer {
	covering, before, after := line.split(at)
	if len(covering) > 0 {
		return Answer{At: at, Result: Held, Owners: covering}
	}
	a := Answer{At: at, Result: Unknown, Before: before, After: after, Notes: slices.Clone(ev.missing)}
	switch {
	case before != nil && !before.hasKnownEnd():
		a.Result, a.Owners, a.Before = Probably, []Tenure{*before}, nil
		a.Notes = slices.Concat([]string{ev.explainMissingRelease()}, a.Notes, ev.describeGaps(before.From, endOfTime))
		return a
	case after != nil && after.From.IsZero():
		a.Notes = append(a.Notes, "No journal says when the next owner got the IP, so it may have had the IP already.")
	}
	// The address was free if no allocation is missing since the last release. Without such a release, an
	// allocation that is older than the journals would show by its release, which can be at any later time.
	from, until := at, endOfTime
	if before != nil {
		from, until = before.Until, at
	}
	a.Notes = slices.Concat(a.Notes, ev.describeReach(from), ev.describeGaps(from, until))
	if len(a.Notes) == 0 && before == nil && ev.isCluster {
		a.Notes = []string{"No node's journal has an owner for that time. An owner would not show if it got the IP before the journals begin " +
			"and the collector released it, or if its node has been deleted."}
	}
	if len(a.Notes) > 0 {
		return a
	}
	a.Result, a.Notes = Nobody, []string{noteFromJournal}
	if ev.isCluster {
		a.Notes = append(a.Notes, "All current nodes were asked. The journals of deleted nodes are not included.")
	}
	return a
}

// answerLast says who had a free or cooling address last. isRecorded says that the store still names that owner.
func (ev evidence) answerLast(line timeline, isRecorded bool) Answer {
	if len(line) == 0 {
		// Name the beginning of the journals, however early it is.
		return Answer{Result: Unknown, Notes: slices.Concat(ev.missing, ev.describeReach(time.Time{}), ev.describeGaps(time.Time{}, endOfTime))}
	}
	last := line[len(line)-1]
	a := Answer{Result: Held, Owners: []Tenure{last}}
	switch {
	case isRecorded && last.From.IsZero():
		a.Notes = slices.Concat([]string{"No journal says when the last owner got the IP."}, ev.missing)
	case isRecorded: // Nobody can have had it since.
	case !last.hasKnownEnd():
		a.Notes = slices.Concat([]string{ev.explainMissingRelease()}, ev.missing, ev.describeGaps(last.From, endOfTime))
	default:
		a.Notes = slices.Concat(ev.missing, ev.describeReach(last.Until), ev.describeGaps(last.Until, endOfTime))
	}
	return a
}

var endOfTime = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// describeReach returns sentences about the journals that do not reach back to from.
func (ev evidence) describeReach(from time.Time) []string {
	var empty, short []string
	var latest time.Time
	for _, node := range slices.Sorted(maps.Keys(ev.journals)) {
		switch begins := toSecond(ev.journals[node].Begins); {
		case begins.IsZero():
			empty = append(empty, node)
		case begins.After(from):
			short = append(short, node)
			if begins.After(latest) {
				latest = begins
			}
		}
	}
	var notes []string
	if len(empty) > 0 {
		notes = append(notes, fmt.Sprintf("The journal%s is empty.", ev.nameNodes(empty)))
	}
	if len(short) > 0 {
		notes = append(notes, fmt.Sprintf("The journal%s does not reach back before %s.", ev.nameNodes(short), output.Time(latest)))
	}
	return notes
}

// describeGaps returns a sentence about the journals that have lost entries in a period, if there are any.
func (ev evidence) describeGaps(from, until time.Time) []string {
	var nodes []string
	var all journal.Period
	for _, node := range slices.Sorted(maps.Keys(ev.journals)) {
		for _, gap := range ev.journals[node].Gaps {
			if gap.Until.Before(from) || toSecond(gap.From).After(until) {
				continue
			}
			if len(nodes) == 0 || gap.From.Before(all.From) {
				all.From = gap.From
			}
			if gap.Until.After(all.Until) {
				all.Until = gap.Until
			}
			nodes = append(nodes, node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("The journal%s has a gap between %s and %s. The disk was full or read-only, or the host crashed.",
		ev.nameNodes(slices.Compact(nodes)), output.Time(all.From), output.Time(all.Until))}
}

// nameNodes returns the words that follow "The journal".
func (ev evidence) nameNodes(nodes []string) string {
	switch {
	case !ev.isCluster:
		return ""
	case len(nodes) == 1:
		return " of node " + nodes[0]
	}
	return " of nodes " + plaintext.FirstFew(nodes)
}
