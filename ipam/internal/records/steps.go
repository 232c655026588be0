// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
)

// Steps runs a step for each of many objects, reports the progress, and collects the errors. A failed
// step does not stop the others (case R14).
type Steps struct {
	Total    int
	Progress func(done, of int) // may be nil

	done int
	errs []error
}

// Run calls step and records its error. It returns false, without calling step, if ctx is cancelled.
func (s *Steps) Run(ctx context.Context, step func() error) bool {
	if ctx.Err() != nil {
		s.errs = append(s.errs, context.Cause(ctx))
		return false
	}
	s.errs = append(s.errs, step())
	s.done++
	if s.Progress != nil {
		s.Progress(s.done, s.Total)
	}
	return true
}

// Err joins the errors of the steps.
func (s *Steps) Err() error { return errors.Join(s.errs...) }
