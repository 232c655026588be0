// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// listBlocksAndAffinities returns the blocks and affinities that belong to p.
func listBlocksAndAffinities(ctx context.Context, s datastore.Store, p pool.Pool) (
	blocks []datastore.Entry[netip.Prefix, block.Block], affinities []datastore.Entry[datastore.AffinityKey, datastore.Affinity], err error,
) {
	if blocks, err = s.Blocks.List(ctx, datastore.Query{Strict: true}); err != nil {
		return nil, nil, err
	}
	if affinities, err = s.Affinities.List(ctx, datastore.Query{Strict: true}); err != nil {
		return nil, nil, err
	}
	blocks = slices.DeleteFunc(blocks, func(e datastore.Entry[netip.Prefix, block.Block]) bool { return !p.Spec.CIDR.Overlaps(e.Key) })
	affinities = slices.DeleteFunc(affinities, func(e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) bool {
		return !p.Spec.CIDR.Overlaps(e.Key.CIDR)
	})
	if len(blocks)+len(affinities) == 0 {
		return nil, nil, nil
	}
	pools, err := s.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, nil, err
	}
	// Which pool a block belongs to depends on all pools.
	var now snapshot.Snapshot
	for _, e := range pools {
		now.Pools = append(now.Pools, e.Value)
	}
	blocks = slices.DeleteFunc(blocks, func(e datastore.Entry[netip.Prefix, block.Block]) bool {
		return !now.InPool(p, e.Value.Pool, e.Key)
	})
	affinities = slices.DeleteFunc(affinities, func(e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) bool {
		return !now.InPool(p, e.Value.Pool, e.Key.CIDR)
	})
	return blocks, affinities, nil
}

// checkPoolUnused returns an error if any address in the blocks of a pool is allocated or cooling.
func checkPoolUnused(p pool.Pool, blocks []block.Block, now time.Time, cooldown time.Duration, isOnCluster bool) error {
	allocated, cooling, err := countUsed(blocks, now, cooldown)
	if err != nil || allocated+cooling == 0 {
		return err
	}
	var steps []problem.Text
	if addrs, pods := listRetained(blocks); len(addrs) == allocated && 0 < allocated && allocated <= maxNamedRetained {
		steps = append(steps, problem.Plain("only sticky IPs are left, whose pods do not exist now: "+plaintext.FirstFew(pods)),
			problem.Textf(`if these pods may get other IPs, run "%s", and delete the pool again`, problem.OwnCommand("release "+strings.Join(addrs, " "))))
	} else {
		if !p.Deleting && !p.Spec.Disabled {
			steps = append(steps, problem.Plain("to retire the pool, first apply it with disabled: true"))
		}
		steps = append(steps, problem.Textf(`%s, and delete it again. To list its IPs, run "%s"`, adviceToWait(blocks), problem.OwnCommand("show addresses --pool %s", p.Name)))
		steps = append(steps, adviceForLastingOwners(blocks)...)
	}
	if isOnCluster {
		steps = append(steps, problem.Plain("to rename the pool instead, or to move a LAN to another subnet, see docs/pools.md#change-a-pool"))
	}
	state := "it is still in use"
	if p.Deleting {
		state = "it is marked as deleted and allocates no new IPs, but is still in use"
	}
	what := output.Count(allocated, "IP") + " " + output.IsOrAre(allocated) + " allocated"
	if cooling > 0 {
		what += fmt.Sprintf(", and %d %s in cooldown", cooling, output.IsOrAre(cooling))
	}
	return cli.WithSteps(fmt.Errorf("%s: %s", state, what), steps...)
}

// maxNamedRetained limits the addresses in an advised command.
const maxNamedRetained = 8

// listRetained returns the sticky addresses that wait for their next pod, and the names of those pods. Waiting does not free them.
func listRetained(blocks []block.Block) (addrs, pods []string) {
	for _, b := range blocks {
		for addr, slot := range b.All() {
			if slot.Retained() {
				addrs, pods = append(addrs, addr.String()), append(pods, slot.Owner().String())
			}
		}
	}
	return addrs, pods
}

// countUsed counts the allocated addresses of blocks, and those that are still cooling at now. It returns an error
// for a block that has neither and still is not empty, because its records are unreadable.
func countUsed(blocks []block.Block, now time.Time, cooldown time.Duration) (allocated, cooling int, err error) {
	for _, b := range blocks {
		// The records of strangers are deleted with their block.
		b, _ = b.ReleaseWhere(func(_ netip.Addr, s block.Slot) bool { return s.IsForeign() }, now.Add(-cooldown))
		b, _ = b.Collect(now, cooldown)
		counts := b.Counts()
		allocated += counts.Allocated
		cooling += counts.Cooling
		if !b.Empty() && counts.Allocated+counts.Cooling == 0 {
			return 0, 0, problem.Errorf(`block %s has damaged or unreadable IP address records: run "%s"`, b.CIDR, problem.OwnCommand("check"))
		}
	}
	return allocated, cooling, nil
}

// adviceToWait says what to wait for before the pool of these blocks can be deleted.
func adviceToWait(blocks []block.Block) string {
	for _, b := range blocks {
		for _, slot := range b.All() {
			if slot.Type == block.LoadBalancer {
				return "wait until no pod or Service has an IP of it and the cooldown is over"
			}
		}
	}
	return "wait until its pods are gone"
}

// adviceForLastingOwners returns advice for the addresses in blocks whose owners outlive their pods, such as VMs
// and Services. Owners with the same advice share two steps.
func adviceForLastingOwners(blocks []block.Block) (steps []problem.Text) {
	type advice struct {
		stays      string
		newAddress problem.Text
	}
	var kinds []advice
	owners := map[advice]map[string]bool{}
	for _, b := range blocks {
		for _, slot := range b.All() {
			var a advice
			a.stays, a.newAddress = audit.AdviceFor(slot)
			if a.stays == "" || slot.IsForeign() { // Another machine does not keep the pool from being deleted.
				continue
			}
			if owners[a] == nil {
				kinds = append(kinds, a)
				owners[a] = map[string]bool{}
			}
			owners[a][slot.Owner().String()] = true
		}
	}
	for _, a := range kinds {
		steps = append(steps, problem.Textf("%s: %s", a.stays, plaintext.FirstFew(slices.Sorted(maps.Keys(owners[a])))), a.newAddress)
	}
	return steps
}
