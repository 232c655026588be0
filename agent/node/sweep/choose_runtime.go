// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// answer is a runtime's list of its sandboxes.
type answer struct {
	runtime   Source
	sandboxes []Sandbox
}

// listSandboxes asks all runtimes at the same time, because a runtime that was removed can leave a socket
// that never answers. It returns the answers in the order of the runtimes, and the errors of the
// others. As soon as an answer has the sandbox of our own pod, it cancels the other calls.
func (s *Sweeper) listSandboxes(ctx context.Context) ([]answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, errs := make([]answer, len(s.Runtimes)), make([]error, len(s.Runtimes))
	var all sync.WaitGroup
	for i, r := range s.Runtimes {
		all.Go(func() {
			sandboxes, err := r.List(ctx)
			answers[i], errs[i] = answer{r, sandboxes}, err
			// Inside a pod the proof needs no allocations.
			if s.OwnPod != "" && provesRuntime(sandboxes, nil, s.OwnPod, s.Node) {
				cancel()
			}
		})
	}
	all.Wait()
	var answered []answer
	var absent []string // sockets
	var failed []error
	for i, a := range answers {
		switch err := errs[i]; {
		case err == nil:
			answered = append(answered, a)
		case errors.Is(err, ErrNoSocket):
			absent = append(absent, a.runtime.String())
		default:
			failed = append(failed, err)
		}
	}
	if len(absent) == len(answers) {
		return nil, fmt.Errorf("%s: %w", strings.Join(absent, ", "), ErrNoSocket)
	}
	return answered, errors.Join(failed...)
}

// chooseAnswer returns the answer of the runtime that runs this node's pods. A machine can have several
// runtimes, such as Docker's own containerd beside the containerd of k3s. If no answer proves to be from the
// right runtime, it returns the first.
func (s *Sweeper) chooseAnswer(answered []answer, allocations []Allocation) answer {
	i := slices.IndexFunc(answered, func(a answer) bool { return provesRuntime(a.sandboxes, allocations, s.OwnPod, s.Node) })
	if i < 0 {
		return answered[0]
	}
	s.proven.Store(new(answered[i].runtime))
	return answered[i]
}

// unprovenError returns the error for the case that no runtime has proved to run this node's pods. It says how
// many sandboxes each runtime listed, and includes failed, the errors of the other runtimes.
func (s *Sweeper) unprovenError(answered []answer, failed error) error {
	var counts strings.Builder
	for _, a := range answered {
		fmt.Fprintf(&counts, "%s lists %d sandboxes, ", a.runtime, len(a.sandboxes))
	}
	missing := "the agent's own pod " + s.OwnPod
	if s.OwnPod == "" {
		missing = "a running pod with an IP address from Allod"
	}
	return errors.Join(fmt.Errorf("%w: %sand %s is not among them; is it the kubelet's runtime?", ErrUnproven, &counts, missing), failed)
}
