// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestExponential(t *testing.T) {
	e := Backoff{First: 3, Max: 20}
	for range 2 {
		for i, want := range []time.Duration{3, 6, 12, 20, 20} {
			if got := e.Next(); got != want || e.Last() != want {
				t.Errorf("pause %d is %d, and Last returns %d; want %d", i, got, e.Last(), want)
			}
		}
		e.Reset()
	}
}

func TestJitter(t *testing.T) {
	for range 1000 {
		if d := Jitter(10); d < 5 || d >= 15 {
			t.Fatalf("Jitter(10) = %d; want 5 to 14", d)
		}
	}
}

func TestSleep(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	if err := Sleep(ctx, 0); err != nil {
		t.Error(err)
	}
	cause := errors.New("stopped")
	cancel(cause)
	if err := Sleep(ctx, time.Hour); !errors.Is(err, cause) {
		t.Errorf("got %v; want the cause", err)
	}
}
