// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"maps"
	"net/netip"
	"time"
)

// rivalry is what the conflicts on one block have shown about its other writers.
//
// Of the hosts that write a block at the same time, one succeeds. To take turns, N hosts must spread their next attempts
// over N times the duration of one. So the pause is counted in attempts, and not in milliseconds. N is unknown, and the
// estimate grows with each conflict.
type rivalry struct {
	estimate int
}

const (
	firstEstimate = 8
	maxEstimate   = 64
	// maxRivalPause leaves a DEL time for another attempt.
	maxRivalPause = 1500 * time.Millisecond
)

// noteConflict returns the time over which to spread the next attempt. took is the duration of this one. Unless it
// began with a read, the other write may be long past.
func (r *rivalry) noteConflict(took time.Duration, hasRead bool) time.Duration {
	if !hasRead {
		return firstPause
	}
	r.estimate = min(max(3*r.estimate, firstEstimate), maxEstimate)
	return min(max(took, 4*firstPause)*time.Duration(r.estimate), maxRivalPause)
}

func (r *rivalry) noteSuccess() { r.estimate /= 2 }

// requeue puts changes back at the front of the queue after a conflict. A caller with a deadline tries until then.
func (c *Group) requeue(key netip.Prefix, q *commitQueue, batch []*queuedChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.conflictAt, func(_ netip.Prefix, at time.Time) bool { return c.options.Now().Sub(at) >= sharedFor })
	c.conflictAt[key] = c.options.Now()
	var again []*queuedChange
	for _, m := range batch {
		m.conflicts++
		m.hint, m.err = nil, nil
		switch {
		case isClosed(m.cancelled):
			m.giveUp()
		case !m.hasDeadline && m.conflicts == maxAttempts:
			m.fail(contentionError(key))
		default:
			again = append(again, m)
		}
	}
	q.waiting = append(again, q.waiting...)
}

const sharedFor = time.Minute

// IsShared reports whether several nodes use a cached block, and one of them has recently written it. The copy is then
// probably outdated, and a read before the write saves a call.
func (c *Group) IsShared(cidr netip.Prefix) bool {
	c.mu.Lock()
	isRecent := c.options.Now().Sub(c.conflictAt[cidr]) < sharedFor
	c.mu.Unlock()
	if !isRecent {
		return false
	}
	e, ok := c.Known(cidr)
	return ok && len(e.Value.Nodes()) > 1
}
