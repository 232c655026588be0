// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

const (
	// chunkSize is the number of steps that share their block writes.
	chunkSize = 50
	// maxLostRaces is the number of races that a step may lose in a row before it counts as failed.
	maxLostRaces = 4
)

// setbacks has the owners whose last attempt was unsuccessful, and that still have a step.
type setbacks map[block.HandleID]setback

type setback struct {
	attempts int // in a row
	last     time.Time
}

// isFresh reports whether the owner of s has no unsuccessful attempt on record.
func (b setbacks) isFresh(s plan.Step) bool { return b[s.Handle].attempts == 0 }

// forgetUnplanned forgets the setbacks of owners that have no step in a full pass.
func (b setbacks) forgetUnplanned(steps []plan.Step) {
	planned := map[block.HandleID]bool{}
	for _, s := range steps {
		planned[s.Handle] = true
	}
	maps.DeleteFunc(b, func(h block.HandleID, _ setback) bool { return !planned[h] })
}

// splitIntoChunks groups the steps into chunks, in the order in which they are written. Steps whose last attempt
// failed come last, in small chunks and the least recently tried first, so that they delay no other Service.
func (b setbacks) splitIntoChunks(steps []plan.Step) [][]plan.Step {
	var fresh, failed []plan.Step
	for _, s := range steps {
		if b.isFresh(s) {
			fresh = append(fresh, s)
		} else {
			failed = append(failed, s)
		}
	}
	slices.SortStableFunc(failed, func(x, y plan.Step) int { return b[x.Handle].last.Compare(b[y.Handle].last) })
	return slices.AppendSeq(slices.Collect(slices.Chunk(fresh, chunkSize)), slices.Chunk(failed, workers))
}

// recordSetback counts an unsuccessful attempt, and reports whether it is a failure rather than a lost race.
func (b setbacks) recordSetback(h block.HandleID, err error) (failure bool) {
	b[h] = setback{attempts: b[h].attempts + 1, last: time.Now()}
	return b[h].attempts > maxLostRaces || !isLostRace(err)
}

// isLostRace reports whether a write has failed because its object had changed since the pass read it.
func isLostRace(err error) bool {
	return slices.ContainsFunc([]error{
		datastore.ErrConflict, datastore.ErrExists, datastore.ErrNotFound, ipam.ErrAddressInUse, ipam.ErrAddressCooling,
	}, func(lost error) bool { return errors.Is(err, lost) })
}
