// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// A refusal names the sandbox whose DEL would end it.
func TestRefusalOfAnOccupiedAddress(t *testing.T) {
	for _, cooldown := range []time.Duration{0, time.Minute} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/29", size(29))
		w.config(func(c *datastore.Config) { c.IPCooldown = cooldown })
		old := pod("node-b", "u1", "c1")
		w.create(w.attach(w.c, requestGiven(old)))
		_, err := w.attach(w.c, requestGiven(pod("node-a", "u2", "c2")))
		refused, isOccupied := errors.AsType[*block.OccupiedError](err)
		if !errors.Is(err, ErrAddressInUse) || isOccupied != (cooldown == 0) || (isOccupied && refused.Hold != block.Hold{Addr: givenAddr, By: old}) {
			t.Errorf("with a cooldown of %s: got %v, %+v", cooldown, err, refused)
		}
	}
}
