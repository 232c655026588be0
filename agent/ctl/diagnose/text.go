// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// nameAll returns "node a" or "3 nodes (a, b, c)". It names only the first few.
func nameAll(noun string, names []string) string {
	if len(names) == 1 {
		return noun + " " + names[0]
	}
	return fmt.Sprintf("%s (%s)", output.Count(len(names), noun), plaintext.FirstFew(names))
}

// verbFor returns the form of a verb that goes with n things.
func verbFor(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// sentence returns text with a capital first letter and a full stop.
func sentence(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return withFullStop(string(unicode.ToUpper(first)) + text[size:])
}

func withFullStop(text string) string {
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}

// age returns the time since t as kubectl shows it.
func (f HealthFacts) age(t time.Time) string { return duration.HumanDuration(max(f.now.Sub(t), 0)) }

// timeAndAge returns "2026-12-01T10:00:00Z (5m ago)".
func (f HealthFacts) timeAndAge(t time.Time) string {
	return fmt.Sprintf("%s (%s ago)", output.Time(t), f.age(t))
}

// unreadFinding returns the finding for a source that could not be read. what names the source.
func unreadFinding(what string, err error) Finding {
	f := Finding{State: Unknown, isUnread: true, Evidence: []string{output.OneLine(err)}}
	switch {
	case errors.As(err, new(*trust.AmbiguousError)):
		f.Code, f.Cause = "SeveralInstallations", "Allod seems to be installed more than once."
		f.Evidence = []string{sentence(output.OneLine(err))}
		f.Command = problem.KubectlCommand("get pods -A -o wide -l " + ofAllod)
	case apierrors.IsForbidden(err):
		f.Code, f.Cause = "PermissionMissing", "This account has no permission to read "+what+"."
	case apierrors.IsNotFound(err):
		f.Code, f.Cause = "CRDMissing", "The cluster lacks a CRD for "+what+"."
	default:
		f.Code, f.Cause = "ReadFailed", "Reading "+what+" failed."
	}
	return f
}

// unreadPart returns a part whose source could not be read.
func unreadPart(name PartName, what string, err error) Part {
	p := Part{Name: name, State: Unknown}
	p.Summary = p.addUnread(what, err)
	return p
}

// addUnread adds the finding for a source that could not be read, and returns the summary.
func (p *Part) addUnread(what string, err error) (summary string) {
	p.add(unreadFinding(what, err))
	return "cannot be read"
}

// theRecords names the source that most parts need.
const theRecords = "Allod's pools and blocks"

// groups collects values by key, and keeps the keys in the order of their first use.
type groups[K comparable, V any] struct {
	keys   []K
	values map[K][]V
}

func (g *groups[K, V]) add(key K, values ...V) {
	if g.values == nil {
		g.values = map[K][]V{}
	}
	if _, exists := g.values[key]; !exists {
		g.keys = append(g.keys, key)
	}
	g.values[key] = append(g.values[key], values...)
}

// all yields each key with its values.
func (g *groups[K, V]) all(yield func(K, []V) bool) {
	for _, key := range g.keys {
		if !yield(key, g.values[key]) {
			return
		}
	}
}

// nodeMessage is what the agent of a node has said about a problem.
type nodeMessage struct{ node, text string }

// findingOfMessages returns the cause, evidence and nodes of a problem that one or more nodes have reported.
func findingOfMessages(messages []nodeMessage) Finding {
	var f Finding
	first, areEqual := messages[0], true
	for _, m := range messages {
		f.Nodes = append(f.Nodes, m.node)
		areEqual = areEqual && m.text == first.text
	}
	f.Nodes = slices.Compact(f.Nodes)
	f.Cause = "On " + nameAll("node", f.Nodes) + ": " + sentence(first.text)
	if !areEqual {
		f.Evidence = []string{"These details are those of " + first.node + "."}
	}
	return f
}
