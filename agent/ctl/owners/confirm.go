// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
)

// maxParallelReads is how many objects are read at the same time.
const maxParallelReads = 20

// ConfirmFindings returns those findings of audit.Owners that a second look still shows. The store and the
// owners are not read at the same moment, so a pod that starts or ends in between can look like a fault.
// ConfirmFindings reads the blocks of the findings again, then their pods, nodes and the Services, and repeats
// the audit. Only this look knows the networks of the pods.
func ConfirmFindings(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, found []audit.Finding) ([]audit.Finding, error) {
	if len(found) == 0 {
		return nil, nil
	}
	var addrs []netip.Addr
	var holders []owner.Holder
	for _, f := range found {
		holders = append(holders, f.Holders()...)
		if f.Addr.IsValid() {
			addrs = append(addrs, f.Addr)
		}
	}
	// A pod that seemed to use an address without a record may meanwhile have one in any address space.
	for _, space := range s.Spaces() {
		var err error
		if s, err = rereadBlocks(ctx, c, s.In(space.AddressSpace), addrs); err != nil {
			return nil, c.Diagnose(err)
		}
	}
	s = s.In("")
	o, err := Read(ctx, c, s, holders)
	if err != nil {
		return nil, err
	}
	const needsServices = true
	if o, err = WithServices(ctx, c, o, needsServices); err != nil {
		return nil, err
	}
	second := markApart(ctx, c, o, found)
	// The second look reads only some keepers and VMs, so the findings about all of them stay as they were.
	isAboutAllKeepers := func(f audit.Finding) bool { return f.Code == audit.RetainedAddresses || f.Code == audit.UnknownKeepers }
	confirmed := slices.DeleteFunc(audit.Lasting(audit.Owners(s, second), found), isAboutAllKeepers)
	for _, f := range found {
		if isAboutAllKeepers(f) {
			confirmed = append(confirmed, f)
		}
	}
	// Keep the finding that the VMs could not be listed. If the second look failed too, confirmed has it already.
	if i := slices.IndexFunc(found, HasCode(audit.UnknownVirtualMachines)); i >= 0 && o.vmFault == nil {
		confirmed = append(confirmed, found[i])
	}
	return confirmed, nil
}

// HasCode returns a predicate that matches the findings with the code c.
func HasCode(c audit.Code) func(audit.Finding) bool {
	return func(f audit.Finding) bool { return f.Code == c }
}

// rereadBlocks reads the blocks of these addresses again, and returns s with the new versions. A block that is
// gone is dropped, and an unreadable one moves to s.Unreadable.
func rereadBlocks(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, addrs []netip.Addr) (snapshot.Snapshot, error) {
	finder := snapshot.NewFinder(s)
	isWanted := map[netip.Prefix]bool{}
	for _, a := range addrs {
		for _, at := range finder.Find(a) {
			if at.Block.CIDR.IsValid() {
				isWanted[at.Block.CIDR] = true
			} else if cidr, ok := at.Pool.BlockOf(a); ok { // the block may have been created meanwhile
				isWanted[cidr] = true
			}
		}
	}

	cidrs := slices.Collect(maps.Keys(isWanted))
	blocks := make([]snapshot.Block, len(cidrs))
	errs := make([]error, len(cidrs)) // of the blocks that are missing or unreadable
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelReads)
	for i, cidr := range cidrs {
		g.Go(func() error {
			e, err := c.Records.Store().Spaces.Open(s.AddressSpace).Blocks.Get(ctx, cidr)
			_, isUnreadable := errors.AsType[*datastore.UnreadableError](err)
			if isUnreadable || errors.Is(err, datastore.ErrNotFound) {
				errs[i] = err
				return nil
			}
			blocks[i] = snapshot.Block{Block: e.Value, UID: e.UID}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return s, err
	}

	s.Blocks = slices.DeleteFunc(slices.Clone(s.Blocks), func(b snapshot.Block) bool { return isWanted[b.CIDR] })
	for i, b := range blocks {
		switch {
		case errs[i] == nil:
			s.Blocks = append(s.Blocks, b)
		case !errors.Is(errs[i], datastore.ErrNotFound):
			s.Unreadable = append(slices.Clone(s.Unreadable), snapshot.Unreadable{Object: s.BlockObject(cidrs[i]), Err: errs[i]})
		}
	}
	s.Sort()
	return s, nil
}
