// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
)

// Finding is a conclusion of explain.
type Finding struct {
	What    string          `json:"what"`
	Action  string          `json:"action,omitempty"`
	Command problem.Command `json:"-"` // the command that Action introduces
	// Code and State are those of status. They are empty if the finding only explains.
	Code  string         `json:"code,omitempty"`
	State diagnose.State `json:"state,omitempty"`

	isDetail bool // the text has it only with --verbose
}

// MarshalJSON implements json.Marshaler. In the document, the action ends with its command.
func (f Finding) MarshalJSON() ([]byte, error) {
	type plain Finding
	f.Action = strings.TrimSpace(f.Action + " " + f.Command.String())
	return json.Marshal(plain(f))
}

// fromDiagnosis returns the findings of status that match. They lose the advice to run the command omitted, such as
// the one that is running. matches may be nil.
func fromDiagnosis(found []diagnose.Finding, omitted problem.Command, matches func(diagnose.Finding) bool) (all []Finding) {
	for _, f := range found {
		if matches != nil && !matches(f) {
			continue
		}
		if f.Command == omitted && omitted != (problem.Command{}) {
			f = f.WithoutCommand()
		}
		all = append(all, Finding{What: strings.Join(append([]string{f.Cause}, f.Evidence...), " "), Action: f.Advice(), Command: f.Command, Code: f.Code, State: f.State})
	}
	return all
}

func isNoProblem(f diagnose.Finding) bool { return !f.IsProblem() }

// findings is a list without duplicates, because many findings hold for several addresses.
type findings []Finding

// add appends a finding. what is a clause, which add turns into a sentence.
func (all *findings) add(what, action string) { all.addAll(Finding{What: what, Action: action}) }

func (all *findings) addAll(more ...Finding) {
	for _, f := range more {
		f.What = toSentence(f.What)
		if !slices.Contains(*all, f) {
			*all = append(*all, f)
		}
	}
}

// addFaults appends the findings of "check".
func (all *findings) addFaults(faults []audit.Finding, program problem.Program) {
	for _, f := range faults {
		all.add(f.Object+output.InSpace(f.AddressSpace)+": "+f.What, f.Action.For(program))
	}
}

// setResult puts the result before all other findings, and returns its sentence. lead starts the sentence.
func (all *findings) setResult(lead string, result Finding) string {
	result.What = toSentence(lead + result.What)
	*all = slices.Insert(*all, 0, result)
	return result.What
}

// concludeWithCauses makes the first of the causes the result, behind lead. The other causes follow it.
func (all *findings) concludeWithCauses(lead string, causes []Finding) string {
	var ordered findings
	ordered.addAll(causes[1:]...)
	ordered.addAll(*all...)
	*all = ordered
	first := causes[0]
	first.What = toClause(first.What)
	return all.setResult(lead, first)
}

// cannotTell returns the finding for something that could not be read. what starts the sentence.
func cannotTell(what string, err error) Finding {
	return Finding{What: what + " is unknown: " + output.OneLine(err)}
}

// toSentence returns a clause on one line, with a capital letter and a full stop.
func toSentence(clause string) string {
	first, size := utf8.DecodeRuneInString(clause)
	rest := strings.ReplaceAll(clause[size:], "\n", "; ") // joined errors contain line ends
	if strings.HasPrefix(clause, "kube-proxy") {
		return strings.TrimSuffix(string(first)+rest, ".") + "."
	}
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(rest, ".") + "."
}

// toClause lowers the first letter of a sentence, unless it starts with a name such as "IPv6" or "Allod".
func toClause(sentence string) string {
	word, _, _ := strings.Cut(sentence, " ")
	first, size := utf8.DecodeRuneInString(word)
	isName := word == "Allod" || word == "Multus" || word == "Services" || word == "Service" || strings.ContainsFunc(word[size:], unicode.IsUpper)
	if word == "" || isName {
		return sentence
	}
	return string(unicode.ToLower(first)) + sentence[size:]
}
