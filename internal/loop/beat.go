// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"math/rand/v2"
	"time"
)

// This file makes the periodic checks of a process run at the same moments. Waking an idle process costs more
// CPU than most checks do.

// phase keeps the processes of a cluster out of step, because a check may call the API server.
var phase = rand.N(time.Hour)

// UntilNextBeat returns the time until the next beat of an interval: more than zero, and at most the interval. Each beat of
// an interval is also a beat of the intervals that divide it.
func UntilNextBeat(interval time.Duration) time.Duration {
	return interval - (time.Duration(time.Now().UnixNano())+phase)%interval
}
