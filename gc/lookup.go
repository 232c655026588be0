// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// HoldersOf returns the holder of an allocated address. If the address outlives its pods, its sandboxes
// follow as holders of the type block.Workload.
func HoldersOf(a netip.Addr, s block.Slot) []owner.Holder {
	holders := []owner.Holder{HolderOf(a, s)}
	if s.Unknown() {
		return holders
	}
	holders[0].Keeper = s.Keeper()
	if owner.Outlives(s) {
		for _, o := range s.Sandboxes() {
			holders = append(holders, owner.Holder{Type: block.Workload, Owner: o, Addr: a})
		}
	}
	return holders
}

// PresenceOf returns the presences of the node and of the owner that [Classify] needs for an allocation.
func PresenceOf(f OwnerLookup, a netip.Addr, s block.Slot) (node, ownerIs owner.Presence) {
	h := HolderOf(a, s)
	if kind := owner.KindOf(h.Type); kind.OutlivesPod() {
		seen := kind.Observe(cachedLookup(f), a, &s)
		return seen.Node, seen.Owner
	}
	return f.Node(h.Node), PresenceOfPod(f, h)
}

// PresenceOfPod is like OwnerLookup.Owners, but tells a pod that is Stuck from one that is Absent.
func PresenceOfPod(f OwnerLookup, h owner.Holder) owner.Presence {
	is := f.Owners(h)[0]
	if sandboxes, ok := f.(SandboxLookup); ok {
		return withSandbox(is, h, f.Node, sandboxes.StuckPods)
	}
	return is
}

// withSandbox returns the presence of the pod of h, given what the API server says of it. Only a Ready node is asked for its
// sandboxes: a silent node keeps its addresses anyway, and an operator has declared any other node dead.
func withSandbox(pod owner.Presence, h owner.Holder, node func(string) owner.Presence, stuckOn func(node string) StuckPods) owner.Presence {
	if pod != owner.Absent || h.PodUID == "" || h.Node == "" || node(h.Node) != owner.Present {
		return pod
	}
	switch stuck := stuckOn(h.Node); {
	case stuck.AreUnknown:
		return owner.Unknown
	case slices.Contains(stuck.UIDs, h.PodUID):
		return owner.Stuck
	}
	return owner.Absent
}

// cachedLookup answers from f. If f knows no VMs or no keepers, all of them are Unknown.
func cachedLookup(f OwnerLookup) owner.Lookup {
	return owner.Lookup{
		Node:  func(name string) owner.Presence { return f.Node(name) },
		Owner: func(h owner.Holder) owner.Presence { return PresenceOfPod(f, h) },
		VM: func(o block.Owner) owner.VM {
			if vms, ok := f.(VMLookup); ok {
				return vms.VM(o)
			}
			return owner.VM{}
		},
		Keeping: func(h owner.Holder) owner.Keeping {
			if keepers, ok := f.(KeeperLookup); ok && h.Keeper != "" {
				return keepers.Keeping(h)
			}
			return owner.Keeping{}
		},
	}
}

// liveReads asks the API server about the leaks of one batch. It reads each node, and its stuck pods, only once. Its methods
// are safe for concurrent use.
type liveReads struct {
	live  LiveLookup
	nodes perNode[owner.Presence]
	stuck perNode[StuckPods]
}

func newLiveReads(f LiveLookup) *liveReads { return &liveReads{live: f} }

// perNode has the answer to one question for each node.
type perNode[Answer any] struct {
	mu    sync.Mutex
	reads map[string]func() (Answer, error)
}

func (p *perNode[Answer]) readOnce(ctx context.Context, node string, read func(context.Context, string) (Answer, error)) (Answer, error) {
	p.mu.Lock()
	if p.reads == nil {
		p.reads = map[string]func() (Answer, error){}
	}
	once, ok := p.reads[node]
	if !ok {
		once = sync.OnceValues(func() (Answer, error) { return read(ctx, node) })
		p.reads[node] = once
	}
	p.mu.Unlock()
	return once() // outside the lock, so that the reads of other nodes do not wait for this one
}

func (r *liveReads) readNode(ctx context.Context, name string) (owner.Presence, error) {
	return r.nodes.readOnce(ctx, name, r.live.Node)
}

func (r *liveReads) readStuckPods(ctx context.Context, node string) (StuckPods, error) {
	sandboxes, ok := r.live.(LiveSandboxLookup)
	if !ok {
		return StuckPods{}, nil
	}
	return r.stuck.readOnce(ctx, node, sandboxes.StuckPods)
}

// readOwner is PresenceOfPod with live reads. After an error the presence means nothing.
func (r *liveReads) readOwner(ctx context.Context, h owner.Holder) (owner.Presence, error) {
	is, err := r.live.Owner(ctx, h)
	is = withSandbox(is, h, untilError(ctx, &err, r.readNode), untilError(ctx, &err, r.readStuckPods))
	return is, err
}

func (r *liveReads) readVM(ctx context.Context, o block.Owner) (owner.VM, error) {
	vms, ok := r.live.(LiveVMLookup)
	if !ok {
		return owner.VM{}, fmt.Errorf("it is unknown whether VM %s/%s exists", o.Namespace, o.VM)
	}
	return vms.VM(ctx, o)
}

func (r *liveReads) readKeeping(ctx context.Context, h owner.Holder) (owner.Keeping, error) {
	keepers, ok := r.live.(LiveKeeperLookup)
	if !ok {
		return owner.Keeping{}, errors.New("it is unknown whether the owning controller or claim exists")
	}
	return keepers.Keeping(ctx, h)
}

// withLookup calls use with a Lookup that makes live reads, and returns the error of the first read that
// fails. After that error the Lookup makes no more reads and answers Unknown.
func (r *liveReads) withLookup(ctx context.Context, use func(owner.Lookup)) error {
	var err error
	use(owner.Lookup{
		Node:    untilError(ctx, &err, r.readNode),
		Owner:   untilError(ctx, &err, r.readOwner),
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
