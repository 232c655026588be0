// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// readReports reads outputs of "check -o json". The error names every file that has no complete
// report.
func readReports(files []string) ([]view.Report, error) {
	var reports []view.Report
	var errs []error
	for _, f := range files {
		r, err := readReport(f)
		if err != nil {
			errs = append(errs, fmt.Errorf("report %s: %w", f, err))
			continue
		}
		reports = append(reports, r)
	}
	return reports, errors.Join(errs...)
}

// maxReportSize is the largest size of a report. A million leaks take less.
const maxReportSize = 1 << 30

func readReport(path string) (view.Report, error) {
	f, err := os.Open(path)
	if err != nil {
		return view.Report{}, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() > maxReportSize || info.Mode()&os.ModeDevice != 0 {
		return view.Report{}, errors.Join(err, errors.New("it is a device, or too large for a report"))
	}
	text, err := io.ReadAll(io.LimitReader(f, maxReportSize)) // a pipe has no size
	if err != nil {
		return view.Report{}, err
	}
	return parseReport(text)
}

func parseReport(text []byte) (view.Report, error) {
	var r view.Report
	want := problem.Textf(`give the output of "%s"`, problem.OwnCommand("check -o json"))
	if err := json.Unmarshal(text, &r); err != nil {
		return r, problem.Errorf("it is truncated, or not JSON: %w; %s", err, want)
	}
	n := r.Summary.Problems + r.Summary.Notices
	switch {
	case r.Store == "" || r.At == "" || r.Problems == nil:
		return r, problem.Errorf("it is not a report; %s", want)
	case n != len(r.Problems):
		return r, problem.Errorf("its summary counts %s, and it has %d: it was changed or cut; %s", output.Count(n, "finding"), len(r.Problems), want)
	case r.Unknown != "":
		return r, fmt.Errorf("it does not say what is leaked: %s", r.Unknown)
	}
	return r, nil
}

// checkSameStore returns an error if the report is of another store than the one with this identity. The identity
// of a cluster is "kubernetes/UID", or only "kubernetes" if the account may not read the UID. The short form
// matches every cluster; the UIDs of the blocks then tell them apart.
func checkSameStore(r view.Report, identity string) error {
	if r.Store == identity || strings.HasPrefix(identity, r.Store+"/") || strings.HasPrefix(r.Store, identity+"/") {
		return nil
	}
	return fmt.Errorf("the report of %s is from another store (%s, and this is %s)", r.At, r.Store, identity)
}

// allocationID identifies an allocation. It changes when the address is allocated again, or its block is
// created again.
type allocationID struct{ space, address, block, blockUID, sequence, handle, podUID string }

func idOfRow(a view.AddressRow) allocationID {
	return allocationID{a.AddressSpace, a.Address, a.Block, a.BlockUID, a.Sequence, a.Handle, a.PodUID}
}

func idOfAllocation(space string, l gc.Leak) allocationID {
	return allocationID{space, l.Addr.String(), l.Block.String(), l.BlockUID, strconv.FormatUint(l.Slot.Seq, 10), string(l.Slot.Handle), l.Slot.Active.PodUID}
}

// leakedInAllReports returns the allocations that are leaked in every report.
func leakedInAllReports(reports []view.Report) map[allocationID]bool {
	var common map[allocationID]bool // leaked in all reports so far
	for i, r := range reports {
		next := map[allocationID]bool{}
		for _, p := range r.Problems {
			if p.Code != audit.LeakedAddress || p.Allocation == nil {
				continue
			}
			if id := idOfRow(*p.Allocation); i == 0 || common[id] {
				next[id] = true
			}
		}
		common = next
	}
	return common
}

// releaseReported releases the allocations that are leaked in every report. It skips those that have changed
// since, and those that have an owner now.
func (r *Releaser) releaseReported(ctx context.Context, s snapshot.Snapshot, reports []view.Report) error {
	identity := r.Store.Identity(ctx)
	for _, report := range reports {
		if err := checkSameStore(report, identity); err != nil {
			return cli.NothingChanged(err)
		}
	}
	leaked := leakedInAllReports(reports)
	changed := len(leaked)
	var batches []Batch
	for _, space := range s.Spaces() {
		batch, unchanged, err := r.selectReported(ctx, space, leaked)
		if err != nil {
			return cli.NothingChanged(err)
		}
		batches, changed = append(batches, batch), changed-unchanged
	}
	err := r.Release(ctx, batches...)
	verb := "released"
	if r.dryRun {
		verb = "would be released"
	}
	r.Say("%d %s, %d skipped, %d no longer as reported", r.released, verb, r.Skipped, changed)
	return err
}

// selectReported returns those of the leaked allocations that may be released in one address space, and prints why
// it skips others. unchanged counts the leaked allocations that the space still has.
func (r *Releaser) selectReported(ctx context.Context, s snapshot.Snapshot, leaked map[allocationID]bool) (batch Batch, unchanged int, err error) {
	handles := map[block.HandleID]bool{}
	for l := range leaked {
		handles[block.HandleID(l.handle)] = true
	}
	all := owners.FindAllocations(s, func(l gc.Leak) bool { return handles[l.Slot.Handle] })

	// The addresses of a unit are released together, so one that is not in every report keeps them all (INV-9).
	keptUnits := map[owner.Unit]bool{}
	for _, l := range all {
		if leaked[idOfAllocation(s.AddressSpace, l)] {
			unchanged++
		} else {
			keptUnits[owner.UnitOf(l.Slot)] = true
		}
	}
	var candidates []gc.Leak
	for _, l := range all {
		switch {
		case !keptUnits[owner.UnitOf(l.Slot)]:
			candidates = append(candidates, l)
		case leaked[idOfAllocation(s.AddressSpace, l)]:
			r.reportSkipped(s.AddressSpace, l, "its handle has an address that is not in every report")
		}
	}
	batch, refused, err := r.SelectLeaked(ctx, s, candidates)
	for _, why := range refused {
		r.Skipped++
		r.Say("skipped: %v", why)
	}
	return batch, unchanged, err
}
