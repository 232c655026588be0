// SPDX-License-Identifier: Apache-2.0

package timers

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A timer that is already due runs on the thread that reads it, so these timers run in parallel.
func TestDueTimers(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		var readers sync.WaitGroup
		for range 8 {
			readers.Go(func() {
				for range 50_000 {
					<-time.After(0)
				}
			})
		}
		readers.Wait()
	})
}
