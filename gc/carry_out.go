// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// The kinds of work in a Plan, for the log and for an Observer. They are also the values of a label of the metrics.
const (
	opRelease    = "release leaked addresses"
	opCollect    = "collect cooled addresses"
	opAffinities = "give up block affinities"
	opRepair     = "repair block affinities"
	opNode       = "give up the blocks of a node that is gone"
	opRelabel    = "label blocks again"
	opActivate   = "admission of IP pools"
)

// ListOperations returns the kinds of work whose failure an Observer can hear of.
func ListOperations() []string {
	return []string{opRelease, opCollect, opAffinities, opRepair, opNode, opRelabel, opActivate, opRestore, opWithhold, opClear, opRebind, opIntent}
}

// carryOut carries out a Plan. A failed item does not stop the others (case D15). The returned
// function records the results in the State, and reports whether the next Plan should follow at
// once: this Plan was cut, and some of it succeeded. It is nil if there was nothing to do.
func (r *Runner) carryOut(ctx context.Context, p Plan) (report func(*State) (more bool)) {
	if p.Empty() {
		return nil
	}
	refuted, progressed := r.repairAllocations(ctx, p)
	failed := r.releaseLeaks(ctx, p)
	progressed = progressed || len(failed) < len(p.Leaks)
	if len(p.Collect) > 0 {
		got, err := r.Client.CollectBlocks(ctx, p.Collect, len(p.Collect))
		r.reportFailure(ctx, opCollect, err)
		progressed = progressed || len(got.Blocks)+len(got.Deleted) > 0
	}
	const mustBeEmpty = true
	err := r.Client.ReleaseAffinities(ctx, p.Claims, mustBeEmpty)
	r.reportFailure(ctx, opAffinities, err)
	progressed = progressed || (len(p.Claims) > 0 && err == nil)
	for _, node := range p.Repair {
		r.reportFailure(ctx, opRepair, r.Client.RepairHostAffinities(ctx, node), "node", node)
	}
	for _, node := range p.Nodes {
		r.clearNode(ctx, node)
	}
	relabelled := false
	if len(p.Relabel) > 0 {
		_, err := r.Client.RelabelBlocks(ctx, p.Relabel)
		r.reportFailure(ctx, opRelabel, err)
		relabelled = err == nil
	}
	active := false
	if p.Activate {
		_, err := r.Client.ReconcilePools(ctx)
		r.reportFailure(ctx, opActivate, err)
		active = err == nil
	}
	confirmed := r.confirmGraceStarts(ctx, p)
	progressed = progressed || len(confirmed) > 0
	return func(s *State) bool {
		s.plans++
		for _, k := range confirmed {
			s.startGrace(k, time.Now())
		}
		for _, l := range p.Leaks {
			s.Released(l, failed[l.identity()])
		}
		for _, k := range refuted {
			delete(s.gone, k) // the pod may still run, so its grace period starts again
		}
		if relabelled {
			s.Relabelled(p.Relabel)
		}
		if active {
			s.hints.tried = p.hints
		}
		return progressed && p.Cut
	}
}

// reportFailure logs and counts err, unless it is nil or ctx has ended. A block that is in use again is no failure.
func (r *Runner) reportFailure(ctx context.Context, what string, err error, args ...any) {
	err = withoutErrors(err, ipam.ErrBlockNotEmpty, ipam.ErrBlockHeld)
	if err == nil || ctx.Err() != nil {
		return
	}
	r.Observer.Failed(what)
	r.Log.WarnContext(ctx, what+": not done, tried again with the next pass", append(args, "err", err)...)
}

// withoutErrors removes these errors from a joined error.
func withoutErrors(err error, these ...error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var rest []error
		for _, e := range joined.Unwrap() {
			rest = append(rest, withoutErrors(e, these...))
		}
		return errors.Join(rest...)
	}
	if slices.ContainsFunc(these, func(t error) bool { return errors.Is(err, t) }) {
		return nil
	}
	return err
}

// releaseLeaks releases the leaks of a Plan, and returns the errors of those that it did not release.
func (r *Runner) releaseLeaks(ctx context.Context, p Plan) (failed map[allocationID]error) {
	failed = map[allocationID]error{}
	releaser := Releaser{Client: r.Client, VMs: r.vms, Live: r.Live, Policy: p.Policy, Workers: r.Workers}
	for results, err := range releaser.Release(ctx, p.Leaks) {
		r.reportFailure(ctx, opRelease, err)
		for _, f := range results {
			switch {
			case f.Err != nil:
				failed[f.identity()] = f.Err
			case f.Outcome == block.Released:
				r.reportReclaimed(ctx, f.Leak)
			default: // another writer was first, and the watch brings the new state (case D14)
				r.Log.DebugContext(ctx, "leaked address not released, because its allocation has changed", "addr", f.Addr, "outcome", f.Outcome)
			}
		}
	}
	return failed
}

func (r *Runner) reportReclaimed(ctx context.Context, l Leak) {
	if l.Reason == owner.Expires { // nothing has leaked
		r.Log.InfoContext(ctx, "the record of an address has expired", "addr", l.Addr, "owner", l.Slot.Owner().String(), "pool", l.Pool)
		return
	}
	r.Observer.Reclaimed(l)
	o := l.Slot.Active
	r.Log.LogAttrs(ctx, slog.LevelInfo, "leaked address released", slog.Any("addr", l.Addr), slog.String("reason", string(l.Reason)),
		slog.String("handle", string(l.Slot.Handle)), slog.String("namespace", o.Namespace), slog.String("pod", o.Pod), slog.String("node", o.Node),
		slog.String("pool", l.Pool), slog.String("container", o.ContainerID), slog.String("interface", o.IfName))
}

// clearNode releases the affinities of a node that is gone. If other nodes have addresses in its blocks,
// the addresses and the blocks stay, and the blocks have no affinity any more.
func (r *Runner) clearNode(ctx context.Context, gone GoneNode) {
	node, err := r.Live.Node(ctx, gone.Name)
	if err != nil {
		r.reportFailure(ctx, opNode, err, "node", gone.Name)
		return
	}
	if node != owner.Absent {
		return // the node is back (case D5)
	}
	const mustBeEmpty = false
	if err := r.Client.ReleaseAffinities(ctx, gone.Claims, mustBeEmpty); err != nil {
		r.reportFailure(ctx, opNode, err, "node", gone.Name)
		return
	}
	r.Log.InfoContext(ctx, "node no longer exists: its blocks were released", "node", gone.Name)
}
