// SPDX-License-Identifier: Apache-2.0

package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// DescribeAllocation names an address of an address space, and its owner.
func DescribeAllocation(space string, l gc.Leak) string {
	return fmt.Sprintf("%s%s (%s)", l.Addr, output.InSpace(space), l.Slot.Owner().String())
}

// Batch has the allocations to release in one address space.
type Batch struct {
	space  snapshot.Snapshot
	leaks  []gc.Leak
	owners gc.LiveLookup // with which Release checks the owners again; nil with --force
}

// Releaser releases allocations of a store, and prints a line for each to Out.
type Releaser struct {
	Store         store.Store
	Out           io.Writer
	Progress      *output.Progress
	Program       problem.Program // which its refusals advise
	force, dryRun bool
	released      int
	Skipped       int   // allocations that were left alone
	OutputErr     error // the first error of a write to Out

	allPods *owners.Lookup // nil until an address is found to be withheld
}

// releaseNamed releases the addresses and handles that the operator has named. If one of them is refused, it
// releases none. With an address it releases all addresses of the same owner.Unit (INV-9). onlySpace is the value of
// --address-space.
func (r *Releaser) releaseNamed(ctx context.Context, s snapshot.Snapshot, addrs []netip.Addr, handles []string, onlySpace string) error {
	spaces, err := selectSpaces(s, onlySpace)
	if err != nil {
		return cli.NothingChanged(err)
	}
	type unitInSpace struct {
		space string
		owner.Unit
	}
	namedUnits := map[unitInSpace]bool{}
	var errs []error
	for _, a := range addrs {
		places := s.FindInAllSpaces(a)
		if onlySpace != "" {
			places = spaces[0].Find(a)
		}
		if err := checkOneSpace(places); err != nil {
			errs = append(errs, err)
			continue
		}
		for _, at := range places {
			switch row := view.PlaceRow(s, at); {
			case row.UnknownOwner:
				errs = append(errs, problem.Errorf(`%s: its record cannot be read (see "%s")`, a, problem.OwnCommand("check")))
			case row.State == snapshot.StateAllocated:
				namedUnits[unitInSpace{at.AddressSpace, owner.UnitOf(at.Slot)}] = true
			default:
				r.Say("%s%s is not in use: %s", a, output.InSpace(at.AddressSpace), row.State)
				r.warn(r.describeWithheld(ctx, s.In(at.AddressSpace), at))
			}
		}
	}

	var batches []Batch
	hasAddress := map[block.HandleID]bool{}
	for _, space := range spaces {
		all := owners.FindAllocations(space, func(l gc.Leak) bool {
			return slices.Contains(handles, string(l.Slot.Handle)) || namedUnits[unitInSpace{space.AddressSpace, owner.UnitOf(l.Slot)}]
		})
		for _, l := range all {
			hasAddress[l.Slot.Handle] = true
		}
		if r.force {
			batches = append(batches, Batch{space: space, leaks: all})
			continue
		}
		leaked, refused, err := r.SelectLeaked(ctx, space, all)
		if err != nil {
			return cli.NothingChanged(err)
		}
		batches = append(batches, leaked)
		for _, why := range refused {
			errs = append(errs, cli.WithSteps(why, adviseAfterRefusal(why)))
		}
	}
	for _, id := range handles {
		if !hasAddress[block.HandleID(id)] {
			r.Say("handle %s has no address", id)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return cli.NothingChanged(err)
	}
	return r.Release(ctx, batches...)
}

// selectSpaces returns the address space with this name on the command line, or all spaces for "".
func selectSpaces(s snapshot.Snapshot, name string) ([]snapshot.Snapshot, error) {
	if name == "" {
		return s.Spaces(), nil
	}
	var known []string
	for _, space := range s.Spaces() {
		known = append(known, cmp.Or(space.AddressSpace, store.DefaultSpace))
		if known[len(known)-1] == name {
			return []snapshot.Snapshot{space}, nil
		}
	}
	return nil, view.CheckKnown("address space", known, name)
}

// checkOneSpace returns an error if the places of an address are in several address spaces. That holds also if the
// address is in use in only one of them, because the operator may mean an owner that has released it meanwhile.
func checkOneSpace(places []snapshot.Place) error {
	var names []string
	for _, at := range places {
		names = append(names, cmp.Or(at.AddressSpace, store.DefaultSpace))
	}
	if names = slices.Compact(names); len(names) == 1 {
		return nil
	}
	return problem.Errorf(`%s is in several address spaces (%s); choose one with --address-space ("%s" shows the owners)`,
		places[0].Addr, strings.Join(names, ", "), problem.OwnCommand("who-has %s", places[0].Addr.String()))
}

// adviseAfterRefusal says what to do about an address that SelectLeaked has refused. It offers --force only with its risk.
func adviseAfterRefusal(why error) problem.Text {
	switch {
	case errors.Is(why, errVMExists):
		return problem.Textf("%s. If the VM still runs, two pods can then have the same IP", owner.NewVMAddress)
	case errors.Is(why, errServiceHasIt):
		return owner.NewServiceAddress
	case errors.Is(why, errPodExists):
		return problem.Plain("to give this IP to another workload, see docs/static-ips.md#give-an-ip-to-another-workload")
	}
	return problem.Plain("if you are sure that nothing uses the IP, add --force. Otherwise two pods can then have the same IP")
}

// errPodExists is the reason to keep the address of a pod that is not being deleted.
var errPodExists = errors.New("the pod exists")

// errVMExists is the reason to keep the address of a VM that exists; only --force takes it away. That holds
// also if the VM runs without the address, because every VM seems to do so for a moment while it shuts down.
var errVMExists = errors.New("its VM exists")

// errServiceHasIt is the reason to keep the address of a Service. --force would not help, because the
// collector records the address again.
var errServiceHasIt = errors.New("a Service has it")

// SelectLeaked returns the allocations that may be released without --force: those that are leaked by the rule of
// the collector (INV-13), and retained sticky addresses that no pod waits for. refused has the reason to keep each
// of the others. all must be of the address space of s.
func (r *Releaser) SelectLeaked(ctx context.Context, s snapshot.Snapshot, all []gc.Leak) (leaked Batch, refused []error, err error) {
	o, err := r.readOwners(ctx, s, owners.HoldersOf(all))
	if err != nil {
		return Batch{}, nil, err
	}
	space := s.AddressSpace
	leaked = Batch{space: s, owners: o.Live()}
	j := owners.Judge(s, o, r.Program)
	for _, a := range all {
		if a.Slot.OfVM() && o.VM(a.Slot.Active).Is == owner.Present {
			_, details := j.VMState(a.Slot)
			why := fmt.Errorf("%s is kept: %w (%s)", DescribeAllocation(space, a), errVMExists, details)
			if l, _ := j.Suspect(space, a); l.Reason == owner.InterfaceGone {
				why = fmt.Errorf("%s is kept: its VM exists, and runs without it; the collector releases it if that lasts", DescribeAllocation(space, a))
			}
			refused = append(refused, why)
			continue
		}
		if l, suspect := j.Suspect(space, a); suspect && l.Reason != owner.SiblingIsInUse {
			leaked.leaks = append(leaked.leaks, l)
			continue
		}
		services := o.LoadBalancers.NamesKeeping(gc.HolderOf(a.Addr, a.Slot))
		if a.Slot.OfService() && len(services) > 0 {
			refused = append(refused, fmt.Errorf("%s is kept: %w (%s)", DescribeAllocation(space, a), errServiceHasIt, plaintext.FirstFew(services)))
			continue
		}
		_, reason := j.Classify(space, a.Block, a.Addr, a.Slot)
		if reason == owner.OwnerExists && a.Slot.Active.Pod != "" {
			refused = append(refused, fmt.Errorf("%s is kept: %w", DescribeAllocation(space, a), errPodExists))
			continue
		}
		if reason == owner.Retained && a.Slot.IsSticky() {
			if why := checkRetainedIsUnwanted(space, a, o); why != nil {
				refused = append(refused, why)
			} else {
				a.Reason = reason
				leaked.leaks = append(leaked.leaks, a)
			}
			continue
		}
		_, why, _ := strings.Cut(j.DescribeReason(reason, a.Addr, a.Slot), ": ") // "kept" replaces the label, such as "In use"
		if node := a.Slot.Active.Node; reason == owner.OwnerEnding && o.Node(node) == owner.Silent {
			why += ". Node " + node + " is not Ready. " + withheld.AdviceForDeadNode
		}
		refused = append(refused, fmt.Errorf("%s is kept: %s%s", DescribeAllocation(space, a), why, output.Prefixed(": ", o.WhyIncomplete())))
	}
	return leaked, refused, nil
}

// reportDelay is the time that an agent gets to report a stuck pod. It needs up to seven seconds.
const reportDelay = 10 * time.Second

// readOwners is owners.Read for a release. A pod may have been deleted by force a moment ago, and nothing tells when. So if its
// node's agent would report a sandbox that still runs, the agent gets the time for that.
func (r *Releaser) readOwners(ctx context.Context, s snapshot.Snapshot, holders []owner.Holder) (owners.Lookup, error) {
	o, err := owners.Read(ctx, r.Store, s, holders)
	if some, ok := o.Partial(); err != nil || !ok || !slices.ContainsFunc(holders, some.MayTurnOutStuck) {
		return o, err
	}
	select {
	case <-time.After(reportDelay):
		return owners.Read(ctx, r.Store, s, holders)
	case <-ctx.Done():
		return owners.Lookup{}, context.Cause(ctx)
	}
}

// checkRetainedIsUnwanted returns why a retained address needs --force, or nil. That its StatefulSet still exists
// is no reason, because the operator accepts that the next pod gets a new address.
func checkRetainedIsUnwanted(space string, a gc.Leak, o owners.Lookup) error {
	switch pod := a.Slot.Active; {
	case !a.Slot.Retained():
		return fmt.Errorf("%s is kept: its pod no longer exists, but may still run because node %s has seen no CNI DEL; after a release the next pod gets another address", DescribeAllocation(space, a), pod.Node)
	case pod.Keeper.IsClaim(): // any pod may be waiting for it
		return fmt.Errorf("%s is kept: %s exists; delete the claim", DescribeAllocation(space, a), pod.KeeperName())
	case o.Keeping(gc.HolderOf(a.Addr, a.Slot)).Successor != owner.Absent:
		return fmt.Errorf("%s is kept: a new pod with this name waits for it", DescribeAllocation(space, a))
	}
	return nil
}

// Release releases the allocations as the collector does, all addresses of an owner.Unit together, and prints what
// became of each. It stops soon after the first failure.
func (r *Releaser) Release(ctx context.Context, batches ...Batch) error {
	total := 0
	for _, b := range batches {
		total += len(b.leaks)
	}
	for _, b := range batches {
		if err := r.releaseBatch(ctx, b, total); err != nil {
			return err
		}
	}
	return nil
}

// releaseBatch releases the allocations of one address space. total counts those of all spaces.
func (r *Releaser) releaseBatch(ctx context.Context, b Batch, total int) error {
	space := b.space.AddressSpace
	// The operator does not wait for a grace period. It is 1 ns, because 0 would turn the collection off.
	releaser := gc.Releaser{Live: b.owners, Force: r.force, Policy: gc.Policy{Grace: 1}}
	if !r.dryRun { // without clients the releaser only checks the owners
		releaser.Client, releaser.VMs = r.Store.InSpace(space).Clients()
	}
	for results, err := range releaser.Release(ctx, b.leaks) {
		var failed error // the first; the others most often are the same
		for _, f := range results {
			switch {
			case f.Owned():
				r.reportSkipped(space, f.Leak, "by now it has an owner, or its node has changed")
			case f.Err != nil:
				failed = cmp.Or(failed, f.Err)
			case r.dryRun:
				r.released++
				r.Say("%s would be released", DescribeAllocation(space, f.Leak))
				r.warn(r.listWarnings(ctx, b.space, f.Leak)...)
			case f.Outcome == block.Released:
				r.released++
				r.Say("%s released", DescribeAllocation(space, f.Leak))
				r.warn(r.listWarnings(ctx, b.space, f.Leak)...)
			default:
				r.reportSkipped(space, f.Leak, f.Outcome.String())
			}
		}
		failed = cmp.Or(failed, err)
		if failed != nil {
			return fmt.Errorf("%d of %s released; run the same command again to release the rest: %w", r.released, output.CountIrregular(total, "address", "addresses"), r.Store.Diagnose(failed))
		}
		r.Progress.Count("released: %d of %d", r.released, total)
	}
	return nil
}

func (r *Releaser) reportSkipped(space string, l gc.Leak, why string) {
	r.Skipped++
	r.Say("%s skipped: %s", DescribeAllocation(space, l), why)
}

// warn writes the warnings that are not empty below the last line, with a line for each sentence.
func (r *Releaser) warn(warnings ...string) {
	for _, warning := range warnings {
		if warning == "" {
			continue
		}
		lead := "  warning: "
		for _, sentence := range strings.SplitAfter(warning+".", ". ") {
			r.Say("%s%s", lead, strings.TrimSpace(sentence))
			lead = strings.Repeat(" ", len(lead))
		}
	}
}

// Say writes a line of the result.
func (r *Releaser) Say(format string, args ...any) {
	r.Progress.Clear()
	if _, err := fmt.Fprintln(r.Out, plaintext.Line(fmt.Sprintf(format, args...))); err != nil && r.OutputErr == nil {
		r.OutputErr = fmt.Errorf("write output (what was released stays so): %w", err)
	}
}
