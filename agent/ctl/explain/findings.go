// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/audit"
)

// Finding is a conclusion of explain.
type Finding struct {
	What   string `json:"what"`
	Action string `json:"action,omitempty"`
}

// findings is a list without duplicates, because many findings hold for several addresses.
type findings []Finding

// add appends a finding. what is a clause, which add turns into a sentence.
func (all *findings) add(what, action string) { all.addAll(Finding{what, action}) }

func (all *findings) addAll(more ...Finding) {
	for _, f := range more {
		f.What = toSentence(f.What)
		if !slices.Contains(*all, f) {
			*all = append(*all, f)
		}
	}
}

// addFaults appends the findings of "check".
func (all *findings) addFaults(faults []audit.Finding) {
	for _, f := range faults {
		all.add(f.Object+output.InSpace(f.AddressSpace)+": "+f.What, f.Action)
	}
}

// setResult puts the result before all other findings, and returns its sentence.
func (all *findings) setResult(what, action string) string {
	*all = slices.Insert(*all, 0, Finding{toSentence(what), action})
	return (*all)[0].What
}

// concludeWithCauses makes the first of the causes the result, behind lead. The other causes follow it.
func (all *findings) concludeWithCauses(lead string, causes []Finding) string {
	var ordered findings
	ordered.addAll(causes[1:]...)
	ordered.addAll(*all...)
	*all = ordered
	return all.setResult(lead+toClause(causes[0].What), causes[0].Action)
}

// cannotTell returns the finding for something that could not be read. what starts the sentence.
func cannotTell(what string, err error) Finding {
	return Finding{What: what + " is unknown: " + output.OneLine(err)}
}

// toSentence returns a clause on one line, with a capital letter and a full stop.
func toSentence(clause string) string {
	first, size := utf8.DecodeRuneInString(clause)
	rest := strings.ReplaceAll(clause[size:], "\n", "; ") // joined errors contain line ends
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(rest, ".") + "."
}

// toClause lowers the first letter of a sentence, unless it starts with a name such as "IPv6" or "Allod".
func toClause(sentence string) string {
	word, _, _ := strings.Cut(sentence, " ")
	first, size := utf8.DecodeRuneInString(word)
	isName := word == "Allod" || word == "Multus" || strings.ContainsFunc(word[size:], unicode.IsUpper)
	if word == "" || isName {
		return sentence
	}
	return string(unicode.ToLower(first)) + sentence[size:]
}
