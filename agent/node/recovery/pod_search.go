// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
)

const (
	// searchHoldsFor is the time for which the result of a search serves further questions, also if it is an error.
	searchHoldsFor = time.Minute
	// searchTimeout limits one search. The API server keeps the further pages of a list for about as long.
	searchTimeout = 5 * time.Minute
)

var errSearching = errors.New("the node agent is reading all pods of the cluster; the runtime tries again")

// podFinder reads all pods of the cluster, and returns those that match.
type podFinder func(ctx context.Context, matches func(kube.PodState) bool) ([]kube.PodState, error)

// podSearch finds the pods that report an address, in a cluster that is too large to compare. That can take longer
// than an ADD may, so it goes on in the background, and one search serves all addresses of the node.
type podSearch struct {
	findPods podFinder
	listOwn  func() []netip.Addr // returns the addresses that are recorded for this node
	// takeLoss reports whether there was a sign of a loss since its last call.
	takeLoss  func() bool
	questions chan question
}

func newPodSearch(find podFinder, listOwn func() []netip.Addr, takeLoss func() bool) *podSearch {
	return &podSearch{findPods: find, listOwn: listOwn, takeLoss: takeLoss, questions: make(chan question)}
}

// question asks who reports addr.
type question struct {
	addr   netip.Addr
	answer chan<- searchResult // it has room for one
}

// searchResult has the pods that report one of the addresses.
type searchResult struct {
	addrs     []netip.Addr
	reporters []kube.PodState
	err       error
	endedAt   time.Time
}

// findReporters returns at least the pods that report addr.
func (s *podSearch) findReporters(ctx context.Context, addr netip.Addr) ([]kube.PodState, error) {
	answer := make(chan searchResult, 1)
	select {
	case s.questions <- question{addr, answer}:
	case <-ctx.Done():
		return nil, errSearching
	}
	select {
	case result := <-answer:
		return result.reporters, result.err
	case <-ctx.Done():
		return nil, errSearching
	}
}

// run answers the questions until ctx ends.
func (s *podSearch) run(ctx context.Context) error {
	var last searchResult
	for {
		select {
		case q := <-s.questions:
			if s.takeLoss() || time.Since(last.endedAt) >= searchHoldsFor || !slices.Contains(last.addrs, q.addr) {
				last = s.search(ctx, append(s.listOwn(), q.addr))
			}
			q.answer <- last
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *podSearch) search(ctx context.Context, addrs []netip.Addr) searchResult {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	reporters, err := s.findPods(ctx, func(p kube.PodState) bool {
		return slices.ContainsFunc(p.ListReported(), func(addr netip.Addr) bool { return slices.Contains(addrs, addr) })
	})
	if err != nil {
		err = fmt.Errorf("find out whether another pod has the address: %w", err)
	}
	return searchResult{addrs, reporters, err, time.Now()}
}
