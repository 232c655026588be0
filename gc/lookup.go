// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"github.com/allod/allod/gc/internal/owner"
	"github.com/allod/allod/ipam/block"
)

// Outlives reports whether an address stays allocated after the DEL of its pod, as that of a VM does.
func Outlives(s block.Slot) bool { return owner.Outlives(s) }

// HoldersOf returns the holder of an allocated address. If the address outlives its pods, its sandboxes
// follow as holders of the type block.Workload.
func HoldersOf(a netip.Addr, s block.Slot) []Holder {
	holders := []Holder{HolderOf(a, s)}
	if s.Unknown() {
		return holders
	}
	holders[0].Keeper = s.Keeper()
	if owner.Outlives(s) {
		for _, o := range s.Sandboxes() {
			holders = append(holders, Holder{Type: block.Workload, Owner: o, Addr: a})
		}
	}
	return holders
}

// PresenceOf returns the presences of the node and of the owner that [Classify] needs for an allocation.
func PresenceOf(f Facts, a netip.Addr, s block.Slot) (node, ownerIs Presence) {
	h := HolderOf(a, s)
	if kind := owner.KindOf(h.Type); kind.OutlivesPod() {
		seen := kind.Observe(cachedLookup(f), a, &s)
		return seen.Node, seen.Owner
	}
	return f.Node(h.Node), f.Owners(h)[0]
}

// cachedLookup answers from f. If f knows no VMs or no keepers, all of them are Unknown.
func cachedLookup(f Facts) owner.Lookup {
	return owner.Lookup{
		Node:  func(name string) Presence { return f.Node(name) },
		Owner: func(h Holder) Presence { return f.Owners(h)[0] },
		VM: func(o block.Owner) VM {
			if vms, ok := f.(VMFacts); ok {
				return vms.VM(o)
			}
			return VM{}
		},
		Keeping: func(h Holder) Keeping {
			if keepers, ok := f.(KeeperFacts); ok && h.Keeper != "" {
				return keepers.Keeping(h)
			}
			return Keeping{}
		},
	}
}

// liveReads asks the API server about the leaks of one batch. It reads each node only once. Its methods are
// safe for concurrent use.
type liveReads struct {
	facts LiveFacts
	mu    sync.Mutex
	nodes map[string]func() (Presence, error)
}

func newLiveReads(f LiveFacts) *liveReads {
	return &liveReads{facts: f, nodes: map[string]func() (Presence, error){}}
}

func (r *liveReads) readNode(ctx context.Context, name string) (Presence, error) {
	r.mu.Lock()
	read, ok := r.nodes[name]
	if !ok {
		read = sync.OnceValues(func() (Presence, error) { return r.facts.Node(ctx, name) })
		r.nodes[name] = read
	}
	r.mu.Unlock()
	return read() // outside the lock, so that the reads of other nodes do not wait for this one
}

func (r *liveReads) readVM(ctx context.Context, o block.Owner) (VM, error) {
	vms, ok := r.facts.(LiveVMFacts)
	if !ok {
		return VM{}, fmt.Errorf("it is unknown whether VM %s/%s exists", o.Namespace, o.VM)
	}
	return vms.VM(ctx, o)
}

func (r *liveReads) readKeeping(ctx context.Context, h Holder) (Keeping, error) {
	keepers, ok := r.facts.(LiveKeeperFacts)
	if !ok {
		return Keeping{}, errors.New("it is unknown whether the owning controller or claim exists")
	}
	return keepers.Keeping(ctx, h)
}

// withLookup calls use with a Lookup that makes live reads, and returns the error of the first read that
// fails. After that error the Lookup makes no more reads and answers Unknown.
func (r *liveReads) withLookup(ctx context.Context, use func(owner.Lookup)) error {
	var err error
	use(owner.Lookup{
		Node:    untilError(ctx, &err, r.readNode),
		Owner:   untilError(ctx, &err, r.facts.Owner),
		VM:      untilError(ctx, &err, r.readVM),
		Keeping: untilError(ctx, &err, r.readKeeping),
	})
	return err
}

// untilError returns a function that calls read and stores its error in *err. Once *err is set, the function
// returns the zero value.
func untilError[Question, Answer any](ctx context.Context, err *error, read func(context.Context, Question) (Answer, error)) func(Question) Answer {
	return func(q Question) Answer {
		var unknown Answer
		if *err != nil {
			return unknown
		}
		answer, readErr := read(ctx, q)
		if readErr != nil {
			*err = readErr
			return unknown
		}
		return answer
	}
}
