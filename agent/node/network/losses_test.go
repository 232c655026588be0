// SPDX-License-Identifier: Apache-2.0

package network

import "testing"

func TestEndlessLossesDoNotStopAllPasses(t *testing.T) {
	var l losses
	c := objectCounts{endpoints: 2 * maxLossPauses}
	if l.needsPause(c) {
		t.Error("the first pass pauses")
	}
	pauses := 0
	for c.endpoints--; l.needsPause(c); c.endpoints-- {
		pauses++
	}
	if pauses != maxLossPauses {
		t.Errorf("%d pauses in a row, want %d", pauses, maxLossPauses)
	}
}

// The cache reports a deleted affinity before it removes it.
func TestLossOfAllAffinitiesLastsUntilOneReturns(t *testing.T) {
	var l losses
	one, none := objectCounts{affinities: 1}, objectCounts{}
	if l.needsPause(one) || l.needsPause(none) || l.lacksAffinities {
		t.Error("a released affinity counts as lost")
	}
	l.hasLostAffinity.Store(true)
	if !l.needsPause(one) {
		t.Error("no pause after a loss")
	}
	if l.needsPause(none) || !l.lacksAffinities {
		t.Error("after the pause the node does not know that all affinities are lost")
	}
	if l.needsPause(one) || l.lacksAffinities {
		t.Error("the loss outlasts a restored affinity")
	}
}
