// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// Releaser releases addresses whose owners are gone. The collector and the commands of operators
// release through it.
type Releaser struct {
	// Client writes the releases. Without a Client nothing is written: a dry run.
	Client *ipam.Client
	// VMs keeps the intents of VMs in step with the releases. It may be nil for a store without VMs.
	VMs *vmipam.Client
	// Live confirms each leak right before its release.
	Live LiveLookup
	// Force releases without asking Live.
	Force bool
	// Policy is the policy by which the leaks were found.
	Policy Policy
	// Workers is how many live reads run at the same time; 0 means DefaultWorkers.
	Workers int
}

// ReleaseResult says what became of one address.
type ReleaseResult struct {
	Leak
	// Outcome is the result of the write; 0 if nothing was written.
	Outcome block.Outcome
	// Err says why the address was not released, if no Outcome does.
	Err error
}

// Owned reports whether a live read found an owner of the address, or of another address of the
// same Unit. A pod counts as an owner while its node is not Ready.
func (r ReleaseResult) Owned() bool { return isOwned(r.Err) }

func isOwned(err error) bool { return errors.Is(err, errOwned) || errors.Is(err, errSilent) }

var (
	// errOwned: a live read has found the owner. The next Plan has the leak behind the others, in
	// case the cache does not notice the owner.
	errOwned = errors.New("it has an owner")
	// errSilent: a live read has found that the node is not Ready.
	errSilent = errors.New("its node is not Ready")
	// errInUse: a live read contradicts what the passes saw of an address that outlives its pods, so the
	// grace period starts again. It reads and counts as errOwned.
	errInUse = fmt.Errorf("%w", errOwned)
)

// releaseBatch is how many leaks are confirmed before they are released. With fewer, less time
// passes between the confirmation and the release.
const releaseBatch = 100

// Release releases the leaks in batches, and yields what became of each batch. Leaks of one Unit
// must follow each other. All addresses of a Unit are released, or none (INV-9). The error joins
// the failures of the batch: a failure costs only the addresses that it concerns (case D15), and an
// address that has an owner is no failure.
func (r Releaser) Release(ctx context.Context, leaks []Leak) iter.Seq2[[]ReleaseResult, error] {
	return func(yield func([]ReleaseResult, error) bool) {
		for rest := leaks; len(rest) > 0; {
			n := batchLength(rest, releaseBatch)
			if !yield(r.releaseOneBatch(ctx, rest[:n])) {
				return
			}
			rest = rest[n:]
		}
	}
}

// batchLength returns the length of the next batch: n leaks, and more if needed to end with a whole handle.
func batchLength(leaks []Leak, n int) int {
	if len(leaks) <= n {
		return len(leaks)
	}
	for n < len(leaks) && leaks[n].Slot.Handle == leaks[n-1].Slot.Handle {
		n++
	}
	return n
}

// releaseOneBatch confirms the leaks, unless Force is set, and releases the confirmed ones, unless this is a dry run.
// The intent (IPAMHandle) of a VM is marked as releasing before the release and written again after it, so that a
// crash in between leaves a mark that a later pass repairs.
func (r Releaser) releaseOneBatch(ctx context.Context, leaks []Leak) ([]ReleaseResult, error) {
	results := make([]ReleaseResult, len(leaks))
	for i, l := range leaks {
		results[i].Leak = l
	}
	var failed []error
	if !r.Force {
		failed = r.confirmLeaks(ctx, results)
	}
	if r.Client == nil {
		return results, errors.Join(failed...)
	}
	marked, err := r.markIntents(ctx, results)
	failed = append(failed, err)
	var due []int // for each release, its index in results
	var releases []ipam.Release
	for i, f := range results {
		if f.Err == nil {
			due = append(due, i)
			releases = append(releases, f.releaseRequest())
		}
	}
	got, err := r.Client.ReleaseIPs(ctx, releases)
	for i, holderStateIndex := range due {
		results[holderStateIndex].Outcome = got.Outcomes[i]
		if got.Outcomes[i] == 0 { // its block was not written
			results[holderStateIndex].Err = err
		}
	}
	return results, errors.Join(append(failed, err, r.syncIntents(ctx, marked))...)
}

// releaseRequest asks for exactly the allocation that was seen (INV-8).
func (l Leak) releaseRequest() ipam.Release {
	return ipam.Release{Block: l.Block, Release: block.Release{
		Addr: l.Addr, Seq: l.Slot.Seq, Handle: l.Slot.Handle, Owner: &l.Slot.Active, BlockUID: l.BlockUID,
	}}
}

// confirmLeaks checks each leak with live reads. It sets Err of each address that is not to be released, and returns
// the errors of failed reads. Each call reads the nodes again, because a Plan takes minutes, and a node may be back
// by the next batch (case D5).
func (r Releaser) confirmLeaks(ctx context.Context, results []ReleaseResult) (failed []error) {
	live := newLiveReads(r.Live)
	var g errgroup.Group
	g.SetLimit(cmp.Or(r.Workers, DefaultWorkers))
	for i := range results {
		g.Go(func() error {
			results[i].Err = r.confirmLeak(ctx, live, results[i].Leak)
			return nil
		})
	}
	_ = g.Wait() // the errors are in results
	// If one address of a Unit must stay, all of them stay (INV-9).
	kept := map[owner.Unit]error{}
	for _, f := range results {
		if f.Err != nil && kept[owner.UnitOf(f.Slot)] == nil {
			kept[owner.UnitOf(f.Slot)] = f.Err
		}
		if f.Err != nil && !f.Owned() {
			failed = append(failed, f.Err)
		}
	}
	for i := range results {
		results[i].Err = cmp.Or(results[i].Err, kept[owner.UnitOf(results[i].Slot)])
	}
	return failed
}

// confirmLeak asks the API server whether l is still leaked, by the rule that found it, and returns nil
// if it is. It always reads the node, because the cached node may be old.
func (r Releaser) confirmLeak(ctx context.Context, live *liveReads, l Leak) error {
	h := HolderOf(l.Addr, l.Slot)
	if owner.KindOf(h.Type).Lifetime > 0 { // no object could contradict the age
		return nil
	}
	if kind := owner.KindOf(h.Type); kind.OutlivesPod() {
		return r.confirmOutliving(ctx, live, l, kind)
	}
	var err error
	node, ownerIs := owner.Unknown, owner.Unknown
	if h.Node != "" {
		if node, err = live.readNode(ctx, h.Node); err != nil {
			return err
		}
	}
	if node == owner.Silent && l.Reason != owner.OwnerHasAnother {
		return errSilent
	}
	if !owner.IsTunnel(h.Type) {
		if ownerIs, err = live.readOwner(ctx, h); err != nil {
			return err
		}
	}
	if verdict, _ := l.reclassify(r.Policy, node, ownerIs); verdict != Leaked {
		return errOwned
	}
	return nil
}
