// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// Subject is an address that the operator asks about.
type Subject struct {
	Addr netip.Addr
	// AddressSpace is "" for the default space.
	AddressSpace string
	// Record is the address's slot as it is stored. It names the last owner even after the cooldown has ended.
	Record block.Slot
	// BlockNode is the node that has the address's block, or "".
	BlockNode string
	// OfServices is true if the address's pool is for LoadBalancer Services.
	OfServices bool
}

// Search finds the past owners of addresses.
type Search struct {
	// At is the time to answer for. If it is zero, the search is for the last owner.
	At time.Time
	// Program is the program that the notes advise.
	Program problem.Program
	// ListNodes returns the nodes of a cluster. It is nil for an embedded store, whose journal Ask returns for the node "".
	ListNodes func(context.Context) ([]string, error)
	Ask       func(ctx context.Context, node string, addrs []netip.Addr) (journal.Extract, error)
	// Only, unless empty, has the only nodes to ask.
	Only     []string
	Progress *output.Progress
}

const (
	// parallelAsks limits the exec sessions that are open at the API server at one time.
	parallelAsks = 16
	// askTimeout limits the wait for one node, which may be down.
	askTimeout = 15 * time.Second
)

// Run returns an answer for each subject. It first asks the nodes that most likely know the answer. Any other node
// can have borrowed the address or had its block earlier, so the others are asked until all answers are certain.
func (s Search) Run(ctx context.Context, subjects []Subject) ([]Answer, error) {
	r := searchRun{Search: s, subjects: subjects, failures: map[string]error{}}
	r.evidence = evidence{journals: map[string]journal.Extract{}, isCluster: s.ListNodes != nil, program: s.Program}
	for _, subject := range subjects {
		if !slices.Contains(r.addrs, subject.Addr) { // A journal answers for all address spaces at once.
			r.addrs = append(r.addrs, subject.Addr)
		}
	}
	switch {
	case r.isSettled():
	case r.isCluster:
		r.askCluster(ctx)
	default:
		r.askNodes(ctx, []string{""})
	}
	s.Progress.Clear()
	r.missing = append(r.missing, r.describeFailures()...)
	answers := make([]Answer, len(subjects))
	for i, subject := range subjects {
		answers[i] = r.answer(subject)
	}
	return answers, context.Cause(ctx)
}

// searchRun is the state of one Search.
type searchRun struct {
	Search
	subjects []Subject
	addrs    []netip.Addr
	total    int // the number of nodes that may be asked

	mu sync.Mutex // guards the rest while nodes are asked
	evidence
	failures  map[string]error // by node
	forbidden error            // no node can be asked
}

func (r *searchRun) answer(s Subject) Answer {
	line := newTimeline(s, r.journals)
	var a Answer
	if r.At.IsZero() {
		a = r.answerLast(line, s.Record.State == block.Cooling)
	} else {
		a = r.answerAt(line, r.At.UTC())
	}
	if s.OfServices && r.isCluster && a.Result != Held {
		a.Notes = append(a.Notes, noteService)
		if a.Result == Nobody {
			a.Result = Unknown
		}
	}
	return a
}

// isSettled reports whether more journals could not change any answer.
func (r *searchRun) isSettled() bool {
	for _, s := range r.subjects {
		a := r.answer(s)
		if a.Result != Held {
			return false
		}
		owner := a.Owners[0]
		if r.At.IsZero() {
			lacksBeginning := owner.From.IsZero() && s.Record.Active.Node != ""
			if s.Record.State != block.Cooling || (lacksBeginning && !r.wasAsked(s.Record.Active.Node)) {
				return false
			}
			continue
		}
		// A sticky address and that of a VM can have been on another node in the middle of a tenure.
		canMove := owner.Type.PassesToNextPod() || owner.Type.Migrates()
		if canMove && !owner.Current {
			return false
		}
	}
	return true
}

func (r *searchRun) wasAsked(node string) bool {
	_, hasAnswered := r.journals[node]
	return hasAnswered || r.failures[node] != nil
}

func (r *searchRun) askCluster(ctx context.Context) {
	nodes, err := r.ListNodes(ctx)
	if apierrors.IsForbidden(err) {
		r.forbidden = err
		return
	}
	if err != nil {
		r.missing = append(r.missing, "The journals of the nodes were not read: "+output.OneLine(err))
		return
	}
	var likely []string
	for _, s := range r.subjects {
		likely = append(likely, s.Record.Active.Node, s.BlockNode)
	}
	likely = slices.DeleteFunc(likely, func(node string) bool { return node == "" })
	all := sortedSet(slices.Concat(nodes, likely))
	r.total = len(all)
	if len(r.Only) > 0 {
		r.askNodes(ctx, sortedSet(r.Only))
	} else {
		r.askNodes(ctx, sortedSet(likely))
		// A question about the present must stay quick in a large cluster.
		if !r.At.IsZero() || len(all) <= parallelAsks {
			r.askNodes(ctx, slices.DeleteFunc(slices.Clone(all), r.wasAsked))
		}
	}
	unasked := slices.DeleteFunc(all, r.wasAsked)
	switch {
	case r.total == 0 && len(r.Only) == 0:
		r.missing = append(r.missing, "No node agent was found, so there is no journal to read.")
	case r.forbidden != nil || r.isSettled() || len(unasked) == 0:
	case len(r.Only) > 0:
		r.missing = append(r.missing, fmt.Sprintf("%d of %d nodes were not asked. Leave out --node to ask them too.", len(unasked), r.total))
	default:
		r.missing = append(r.missing, fmt.Sprintf(`%d of %d nodes were not asked. Add --at "1s ago" to ask all, or name some with --node.`, len(unasked), r.total))
	}
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// askNodes reads the journals of nodes. It stops when all answers are certain, or the permission is missing.
func (r *searchRun) askNodes(ctx context.Context, nodes []string) {
	if r.forbidden != nil || r.isSettled() {
		return
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var g errgroup.Group
	g.SetLimit(parallelAsks)
	for _, node := range nodes {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error {
			extract, err := r.askInTime(ctx, node)
			r.mu.Lock()
			defer r.mu.Unlock()
			switch {
			case ctx.Err() != nil:
			case apierrors.IsForbidden(err):
				r.forbidden = err
				stop()
			case err != nil:
				r.failures[node] = err
			default:
				r.journals[node] = extract
				if len(extract.Entries) > 0 && r.isSettled() {
					stop()
				}
			}
			if r.isCluster {
				r.Progress.Count("reading the journals of the nodes: %d of %d", len(r.journals)+len(r.failures), r.total)
			}
			return nil
		})
	}
	_ = g.Wait() // The errors are in r.
}

func (r *searchRun) askInTime(ctx context.Context, node string) (journal.Extract, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	extract, err := r.Ask(ctx, node, r.addrs)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("the agent on node %s did not answer within %v; check that the node is up", node, askTimeout)
	}
	return extract, err
}

// describeFailures returns sentences about the journals that could not be read. It gives only the first reason,
// because thousands of nodes can fail.
func (r *searchRun) describeFailures() []string {
	if r.forbidden != nil {
		return []string{
			"The journals of the nodes were not read: " + plaintext.Message(r.forbidden.Error()),
			"The journals need the roles allod-viewer and allod-troubleshooter (docs/security.md#roles-for-people).",
		}
	}
	nodes := slices.Sorted(maps.Keys(r.failures))
	if len(nodes) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("The journal%s was not read: %s", r.nameNodes(nodes), plaintext.Message(r.failures[nodes[0]].Error()))}
}
