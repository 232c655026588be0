// SPDX-License-Identifier: Apache-2.0

package loop

// Signal wakes the one goroutine that receives from it. It remembers a single notification: all that
// arrive while the goroutine is busy cause one more round, and none is lost. Call [NewSignal] to make one.
type Signal chan struct{}

// NewSignal returns a Signal without a pending notification.
func NewSignal() Signal { return make(Signal, 1) }

// Notify makes a notification pending. It never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// IsPending reports whether a notification waits to be received.
func (s Signal) IsPending() bool { return len(s) > 0 }

// Clear drops the pending notification of each signal. A loop calls it right before it reads its input,
// because that read covers all changes so far.
func Clear(signals ...<-chan struct{}) {
	for _, s := range signals {
		select {
		case <-s:
		default:
		}
	}
}
