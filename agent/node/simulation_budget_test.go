// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file counts the requests that an ADD sends to the API server, and compares them with docs/design/scale.md.

import (
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
)

// kubernetes is the table of a request for one of Kubernetes' own objects.
const kubernetes = "Kubernetes"

// request is a call to the API server.
type request struct {
	verb, table string
	key         string // "" for a list
	hasFailed   bool
}

func (r request) String() string {
	if r.hasFailed {
		return r.verb + " " + r.table + " (fails)"
	}
	return r.verb + " " + r.table
}

func (r request) isFailedWrite() bool { return r.verb == "write" && r.hasFailed }

// namingTx names a request after the first object that its transaction reads.
type namingTx struct {
	kv.Tx
	request *request
}

func (t namingTx) name(table, key string) {
	if t.request.table == "" {
		t.request.table, t.request.key = strings.TrimPrefix(table, "space-"), key
	}
}

func (t namingTx) Get(table, key string) ([]byte, bool) {
	t.name(table, key)
	return t.Tx.Get(table, key)
}

func (t namingTx) All(table string) iter.Seq2[string, []byte] {
	t.name(table, "")
	return t.Tx.All(table)
}

// countRequest adds a request of p to the ADD that has sent it, if one has.
func (p *process) countRequest(ctx context.Context, r request) {
	w := p.w
	if r.isFailedWrite() {
		w.locked(func() { p.conflictAt[r.key] = time.Now() })
	}
	if call, isOfAdd := ctx.Value(addCallKey{}).(*addCall); isOfAdd {
		w.locked(func() {
			call.requests = append(call.requests, r)
			if r.table == kubernetes { // a rival may have got the address since the start
				maps.Copy(call.holds, call.listHolds())
			}
			if r.isFailedWrite() {
				call.by.failedWrites = append(call.by.failedWrites, r)
			}
		})
	}
}

// transact runs fn in a transaction, and describes that as a request.
func (w *world) transact(verb string, run func(context.Context, func(kv.Tx) error) error, fn func(kv.Tx) error) (request, error) {
	r := request{verb: verb}
	err := run(w.ctx, func(tx kv.Tx) error { return fn(namingTx{tx, &r}) })
	r.hasFailed = err != nil
	return r, err
}

// checkBudget fails if an agent has sent too many requests for an ADD that has got these addresses. The caller holds the mutex.
func (w *world) checkBudget(c *addCall, s *sandbox, i *iface, got []netip.Addr) {
	if budget := w.addCostOfWaiting(c, w.findBudget(c, s, i, got)); len(c.requests) > budget {
		w.fail(overBudget, s.pod.name, "the ADD of %s of %s has sent %d requests, and its budget is %d: %v", i.name, s, len(c.requests), budget, c.requests)
	}
	w.counts.budgeted++
}

// findBudget returns the number of requests that an ADD may send. It is one write for each address, and more for each
// circumstance that costs more.
func (w *world) findBudget(c *addCall, s *sandbox, i *iface, got []netip.Addr) int {
	budget, t := len(got), templates[s.pod.name]
	addIf := func(applies bool, requests int) {
		if applies {
			budget += requests
		}
	}
	addIf(c.lacksPod, 1)
	addIf(c.isFirst(), 1) // the node's blocks
	// Each of the agent's three other watches that lists again meanwhile may have met a restored store too.
	addIf(c.began.Sub(c.by.relistedAt) < relistTime, 3)
	// With the pods it lists the blocks, and those that each other node has in the other address space.
	addIf(c.hasListed, 2+len(nodeNames)-1)
	// Each write of another request may have taken the address or the block that this one has chosen.
	writesOfOthers := max(0, w.judge.writes-c.writesBefore-c.countWrites())
	budget += 2 * writesOfOthers
	w.noteUnrecordedReports(c)
	for _, node := range c.unrecorded { // such a report is checked against the pod's network and node
		addIf(c.hasListed || node == s.node.name, 2)
	}
	for _, addr := range c.kept {
		addIf(!slices.Contains(got, addr), 2) // it is released
	}
	if !c.hasNetwork { // before and after its write, it checks that the network has not come from another address space
		budget += 2 * w.countOverlappingPools(i.network.space)
	}
	isStatic := (t.static != "" && i.name == "eth0") || w.findHost(s.pod, i).addr.IsValid()
	for _, addr := range got {
		addIf(isStatic || !w.isInOwnBlock(s.node, place{i.network.space, addr}), 1)
		addIf(t.hasKeeper(), 1)
		wasCooling := w.options.has("cooldown") && c.began.Sub(c.released[place{i.network.space, addr}].at) < cooldown
		addIf(wasCooling, 2) // the agent has looked for another address, in its own blocks and in those of others
		addIf(c.hasOtherWriter(place{i.network.space, addr}), 1)
	}
	claimed, shared := map[string]bool{}, map[string]bool{}
	for _, r := range c.requests {
		addIf(r.isFailedWrite(), 2) // another node was first, so the agent reads the block and writes again
		addIf(c.rereadsForOther(r), 1)
		// A claim has met a pool that the agent's watch does not have yet. The agent undoes it, and reads everything again.
		addIf(r.table == kv.Config && c.began.Sub(w.calm.poolEditedAt) < time.Minute, 8)
		if r.verb == "write" && r.table == kv.Affinities {
			claimed[r.key] = true
		}
		if at := c.by.conflictAt[r.key]; r.verb == "read" && r.key != "" && c.began.Sub(at) < time.Minute {
			shared[r.key] = true // for a minute after a conflict, the agent reads the block before it writes
		}
	}
	budget += 5*len(claimed) + len(shared)
	addIf(len(claimed) > 0 && i.network == railNetwork, 1) // a node must not get a second subnet
	// The page has no budgets for the rest, so these are the measured costs.
	addIf(s.pod.launcher != nil, 9*len(got))                             // the instance, the VM's handle, and the write that makes the address the VM's
	addIf(s.pod.launcher != nil && s.pod.launcher.MigrationUID != "", 5) // the source's addresses, and the guest's earlier ones
	addIf(s.pod.launcher != nil && isStatic, 2)                          // the reserved address, and the launchers that may report it
	addIf(c.hasOldName, 5)                                               // the VM's handles again, and the new one once more after the write
	addIf(t.hasClaim && i.name == "net1", 3)                             // the claim, its last pod, and a rival for it
	addIf(t.isSticky && i.name != "eth0", len(s.pod.wiring.asked)+1)     // the pod's networks, and the pools
	// The addresses of a claim or a VM lie in several objects, so another writer makes the ADD start over.
	addIf(writesOfOthers > 0 && (s.pod.launcher != nil || (t.hasClaim && i.name == "net1")), budget)
	// If the agent's last list has had a report of the address, the first attempt fails, and the agent judges its reports again.
	wasReported := func(addr netip.Addr) bool { return c.by.knows[i.network.space].reported[addr] }
	addIf(slices.ContainsFunc(got, wasReported), budget+1+3*len(c.by.knows[i.network.space].reported))
	return budget + 2*c.otherMachines // the record of each is read and written
}

// noteUnrecordedReports notes the pods that report an address which is not recorded for them, and returns those addresses.
func (w *world) noteUnrecordedReports(c *addCall) map[netip.Addr]bool {
	addrs := map[netip.Addr]bool{}
	for _, p := range w.objects.pods {
		for _, r := range p.listReports() {
			isRecordedIn := func(space string) bool {
				return slices.ContainsFunc(w.judge.records[place{space, r.Addr}].Sandboxes(), func(o block.Owner) bool { return o.PodUID == p.uid })
			}
			if !slices.ContainsFunc(spaceNames, isRecordedIn) {
				c.unrecorded[p.uid], addrs[r.Addr] = p.node, true
			}
		}
	}
	return addrs
}

// rereadsForOther reports whether r reads a block again after a write that another ADD has sent in vain. The ADDs of an agent
// share their writes, and any of them may lead the next attempt.
func (c *addCall) rereadsForOther(r request) bool {
	failed := request{verb: "write", table: r.table, key: r.key, hasFailed: true}
	return r.verb == "read" && slices.Contains(c.by.failedWrites[c.failedBefore:], failed) && !slices.Contains(c.requests, failed)
}

func (c *addCall) countWrites() (count int) {
	for _, r := range c.requests {
		if r.verb == "write" && !r.hasFailed {
			count++
		}
	}
	return count
}

// hasOtherWriter reports whether somebody else had last changed a record near at, in a block that the agent's cache may have.
func (c *addCall) hasOtherWriter(at place) bool {
	cidr := netip.PrefixFrom(at.addr, at.addr.BitLen()-2).Masked()
	for other, by := range c.lastWriters {
		if other.space == at.space && cidr.Contains(other.addr) && by != c.by.name {
			return true
		}
	}
	return false
}

func (w *world) isInOwnBlock(n *simNode, at place) bool {
	blocks, err := w.mem.Store().Spaces.Open(at.space).Blocks.List(w.ctx, datastore.Query{Node: n.name})
	w.must(err)
	return slices.ContainsFunc(blocks, func(e datastore.Entry[netip.Prefix, block.Block]) bool {
		return e.Key.Contains(at.addr) && e.Value.Affinity == block.Host(n.name)
	})
}

// countOverlappingPools returns how many pools of the other address space overlap a pool of this one.
func (w *world) countOverlappingPools(space string) (count int) {
	pools, err := w.mem.Store().Spaces.Pools.List(w.ctx, datastore.Query{})
	w.must(err)
	for _, e := range pools {
		if e.Value.Spec.AddressSpace != space && e.Value.Spec.CIDR.Overlaps(w.blueCIDR()) {
			count++
		}
	}
	return count
}
