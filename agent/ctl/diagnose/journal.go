// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

const (
	// journalMemory is how long a refusal or a gap in the journal is reported.
	journalMemory = 24 * time.Hour
	// freshRefusal is how long a refusal is a failure. Nothing repeats an ADD on one host, so the cause of an older
	// one may be gone.
	freshRefusal = 10 * time.Minute
)

// judgeADDs reports the networks of one host whose last CNI ADD was refused.
func judgeADDs(f HealthFacts) Part {
	p := Part{Name: ADDs, State: OK, Summary: "no open refusal"}
	var byNetwork groups[string, journal.Entry]
	for _, e := range f.journal.value.Refusals {
		byNetwork.add(e.Network, e)
	}
	if count := len(f.journal.value.Refusals); count > 0 {
		p.Summary = fmt.Sprintf("%d refused", count)
	} else if f.journal.err != nil { // the part Journal says why
		p.State, p.Summary = Unknown, "not recorded"
	}
	for network, refusals := range byNetwork.all {
		last := refusals[len(refusals)-1]
		found := Finding{
			Code:  "ADDsRefused",
			Cause: fmt.Sprintf("A container got no IP on network %s: %s", network, withFullStop(plaintext.Shorten(last.Error, maxEventLength))),
			Evidence: []string{fmt.Sprintf("Allod has refused %s there, the last at %s. None has succeeded since.",
				output.Count(len(refusals), "CNI ADD"), f.timeAndAge(last.Time))},
			Command: problem.OwnCommand("show"),
		}
		if f.now.Sub(last.Time) > freshRefusal {
			found.State = Warning
		}
		p.add(found)
	}
	return p
}

// judgeJournal checks the history journal of one host. Containers get IPs without it, so its faults are warnings.
func judgeJournal(f HealthFacts) Part {
	p := Part{Name: Journal, State: OK, Summary: "no recent gap"}
	switch gaps := f.journal.value.Gaps; {
	case f.journal.err != nil:
		p.Summary = "unusable"
		p.add(Finding{
			Code:     "JournalUnusable",
			Cause:    "The history journal cannot be read or written, so refused ADDs and past owners of IPs may be missing.",
			Evidence: []string{sentence(output.OneLine(f.journal.err))},
		})
	case len(gaps) > 0:
		last := gaps[len(gaps)-1]
		p.Summary = "incomplete"
		p.add(Finding{
			Code:     "JournalIncomplete",
			Cause:    `The history journal has lost entries, so "who-has --at" has a gap.`,
			Evidence: []string{fmt.Sprintf("The last gap is from %s to %s.", output.Time(last.From), f.timeAndAge(last.Until))},
		})
	}
	return p
}
