// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"errors"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
)

// The defaults of --api-rate and --api-burst.
const (
	apiRate  = 50
	apiBurst = 100
)

// judgeRate requires that no process was ever ahead of the limit, counted from its first write of
// the Lease. A slow machine only delays calls, so it cannot fail this check. client-go does not
// limit the opening of a watch. figures describes the process with the most calls.
func judgeRate(calls []call) (figures string, err error) {
	began, made, most := map[string]time.Time{}, map[string]float64{}, 0.0
	for _, c := range calls {
		if began[c.by].IsZero() && (c.isWork() || c.Resource == "leases" && c.Verb != "get") {
			began[c.by] = c.at
		}
		if !c.isWork() || c.Verb == "watch" {
			continue
		}
		made[c.by]++
		n, seconds := made[c.by], c.at.Sub(began[c.by]).Seconds()
		text := fmt.Sprintf("%.0f calls in %.1f s, and the limit allows %.0f", n, seconds, apiBurst+apiRate*seconds)
		if n > apiBurst+apiRate*seconds {
			return "", errors.New("a leader made " + text)
		}
		if n > most {
			most, figures = n, text
		}
	}
	return figures, nil
}

// measure reports the calls that do causes, and returns the writes. Only the figures depend on the
// silence at both ends: the writes include a further pass.
func (c *cluster) measure(what string, do func()) (writes []string) {
	GinkgoHelper()
	c.awaitSilence()
	start, bytes := time.Now(), c.traffic.bytes.Load()
	do()
	c.awaitSilence()
	calls, kinds := only(c.traffic.since(start), call.isWork), map[string]int{}
	for _, made := range calls {
		kinds[made.String()]++
	}
	AddReportEntry("figures", fmt.Sprintf("%s: %d calls, %d writes for Services, %d kB: %v",
		what, len(calls), len(only(calls, call.isWrite)), (c.traffic.bytes.Load()-bytes)/1000, kinds))
	c.awaitPass()
	return c.traffic.writesSince(start)
}

// awaitSilence waits for a pause that is longer than the second between two passes.
func (c *cluster) awaitSilence() {
	GinkgoHelper()
	silence, start := byForm(1200*time.Millisecond, 4*time.Second), time.Now()
	c.await(func() error {
		if calls := only(c.traffic.since(time.Now().Add(-silence)), call.isWork); len(calls) > 0 || time.Since(start) < silence {
			return fmt.Errorf("the leader does not come to rest: %v", calls)
		}
		return nil
	})
}
