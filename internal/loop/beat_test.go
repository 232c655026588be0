// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowLoopsAddNoWakeUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shortest, period = 250 * time.Millisecond, time.Minute
		end := time.Now().Add(period)
		var mu sync.Mutex
		wakeUps := map[int64]bool{}
		var loops sync.WaitGroup
		for _, interval := range []time.Duration{shortest, time.Second, 2 * time.Second, 5 * time.Second} {
			loops.Go(func() {
				for time.Until(end) >= UntilNextBeat(interval) {
					pause := UntilNextBeat(interval)
					if pause <= 0 || pause > interval {
						t.Errorf("the interval %s has a pause of %s", interval, pause)
						return
					}
					now := <-time.After(pause)
					mu.Lock()
					wakeUps[now.UnixNano()] = true
					mu.Unlock()
					<-time.After(interval / 100) // the check takes time
				}
			})
		}
		loops.Wait()
		if want := int(period / shortest); len(wakeUps) != want {
			t.Errorf("%d wake-ups, want %d", len(wakeUps), want)
		}
	})
}
