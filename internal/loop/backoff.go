// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff is a series of pauses that starts at First and doubles up to Max.
type Backoff struct {
	First, Max time.Duration

	last time.Duration
}

// Next returns the next pause.
func (e *Backoff) Next() time.Duration {
	e.last = min(max(2*e.last, e.First), e.Max)
	return e.last
}

// Last returns the last result of Next, or 0 at the start of the series.
func (e *Backoff) Last() time.Duration { return e.last }

// Reset starts the series again.
func (e *Backoff) Reset() { e.last = 0 }

// Jitter returns a random duration between 0.5 and 1.5 times d, so that processes that failed together do
// not retry together. d must be positive.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d) }

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
