// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"errors"
	"testing"
	"time"

	"github.com/containernetworking/cni/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// once has the times of single calls, and the highest cost of one call.
type once struct {
	took []time.Duration
	cost cost
}

func (o *once) add(b burst) {
	o.took = append(o.took, b.wall)
	o.cost = series{burst{cost: o.cost}, b}.worst()
}

// scarce measures ADDs on a node whose blocks are full. One ADD claims a block; one gets the
// last address in 128 blocks of another node; one gets no address. The agent knows the pods.
func (found *budgets) scarce(t *testing.T, a *allod, pods []fixture.Sandbox) {
	t.Helper()
	a.c.must(a.c.createNode("node-full"))
	a.c.free(a.c.fill("node-full", "full", a.c.full)[1:2]) // the first address is the network address, which no interface gets
	claiming, last, none := a.contender, a.contender, a.contender
	claiming.config = a.ipam(object{"ipv4Pools": []string{"single"}})
	last.config = a.ipam(object{"ipv4Pools": []string{"full"}})
	none.config, last.pods, none.pods = last.config, pods[*rounds:], pods[*rounds+1:]

	var claim, end, full once
	for i := range *rounds {
		claiming.pods = pods[i:]
		claim.add(claiming.at(t, "ADD", 1))
		lastADD := last.at(t, "ADD", 1)
		t.Logf("the last address, round %d: %v", i+1, lastADD.cost.byKind)
		end.add(lastADD)
		full.add(none.refused(t))
		last.at(t, "DEL", 1)
	}
	tab := table{{"ADD of one pod", "median", "reads", "writes", "kB"}}
	for _, o := range []struct {
		what string
		once
	}{{"claims a block", claim}, {"gets the last address of 128 blocks", end}, {"is refused: 128 blocks are full", full}} {
		tab.row(o.what, milliseconds(median(o.took)), o.cost.reads, o.cost.writes, o.cost.bytes/1000)
	}
	tab.print(t.Output())
	found.add("reads of an ADD that claims a block", float64(claim.cost.reads), 2, "")
	found.add("writes of an ADD that claims a block", float64(claim.cost.writes), 4, "")
	found.add("calls for the last address of 128 blocks", float64(end.cost.reads+end.cost.writes), 3, "")
	found.add("calls when the pool is full", float64(full.cost.reads+full.cost.writes), 3, "")
}

// refused measures an ADD that must end with the error "try again later".
func (c *contender) refused(t *testing.T) (b burst) {
	t.Helper()
	b.cost = c.spent(t, func() {
		began := time.Now()
		a, err := c.plugin.Run(t.Context(), fixture.Call{Verb: "ADD", Sandbox: c.pods[0], Config: c.config})
		b.wall = time.Since(began)
		if err != nil {
			t.Fatal(err)
		}
		if e, ok := errors.AsType[*types.Error](a.Err()); !ok || e.Code != types.ErrTryAgainLater {
			t.Errorf("ADD from a full pool: %v", a.Err())
		}
	})
	return b
}
