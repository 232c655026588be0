// SPDX-License-Identifier: Apache-2.0

// Package inuse finds the addresses that are in use on a cluster. The node agents, the collector and "allod-agent apply"
// record them, so that a lost or new pool never hands them out. sources.go lists where they come from. The package
// writes nothing.
package inuse

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"go4.org/netipx"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/internal/migration"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Cluster is the source of the reports.
type Cluster struct {
	API *rest.Config
	// Facts returns the pods and nodes.
	Facts func(context.Context) (Facts, error)
	// Spaces has the records of the other address spaces.
	Spaces *datastore.Spaces
}

// Facts has the methods of kubefacts.Facts that Find calls.
type Facts interface {
	gc.ReportFacts
	Used() iter.Seq[kubefacts.Pod]
	MayLackSandbox(namespace, name string) bool
	NodeUID(name string) string
	NodesOfPodsWithClaims() map[string]string
	Fault() error
}

// Find returns a booking for each address of the pools that a pod or one of the sources reports.
// It is an ipam.InUseFunc for the client of any address space. The pools must all be in one space, and Find
// leaves out the addresses that belong to another.
func (c Cluster) Find(ctx context.Context, pools []pool.Pool) (iter.Seq[ipam.Booking], error) {
	pools, err := c.withoutMigrating(ctx, pools)
	if err != nil || len(pools) == 0 {
		return slices.Values([]ipam.Booking(nil)), err
	}
	space := pools[0].Spec.AddressSpace
	var builder netipx.IPSetBuilder
	for _, p := range pools {
		builder.AddPrefix(p.Spec.CIDR)
	}
	ranges, err := builder.IPSet()
	if err != nil {
		return nil, err
	}
	facts, err := c.Facts(ctx)
	if err != nil {
		return nil, err
	}
	holders, current := facts.Reported(ranges.Contains)
	if !current {
		return nil, errors.Join(errors.New("the watch of pods is interrupted"), facts.Fault())
	}
	holders, overlapping, err := withoutOtherSpaces(ctx, c.Spaces, space, ranges, holders)
	if err != nil {
		return nil, err
	}
	isDoubtful := findDoubtful(facts, ranges.Contains)
	others, err := scope{
		api: c.API, space: space, pools: pools, listAllPools: c.listAllPools,
		nodesOfClaims: facts.NodesOfPodsWithClaims(), nodeUID: facts.NodeUID,
	}.listUses(ctx, sources)
	if err != nil {
		return nil, err
	}
	isWanted := func(addr netip.Addr) bool {
		return slices.ContainsFunc(pools, func(p pool.Pool) bool { return MayBeRecorded(addr, p) })
	}
	return func(yield func(ipam.Booking) bool) {
		for h := range holders {
			u := usage.Use{Addr: h.Addr, Owner: h.Owner, Evidence: usage.Reported}
			u.IsGuess = usage.MayBeOfOtherSpace(h.Addr, space, overlapping) || isDoubtful[podAddress{h.Addr, h.PodUID}]
			if isWanted(u.Addr) && !yield(u.Booking()) {
				return
			}
		}
		for _, u := range others {
			if isWanted(u.Addr) && !yield(u.Booking()) {
				return
			}
		}
	}, nil
}

// MayBeRecorded reports whether addr is in the pool, and may get a record. A router may run in a pod, and has the
// gateway then.
func MayBeRecorded(addr netip.Addr, p pool.Pool) bool {
	return p.Spec.CIDR.Contains(addr) && !permit.IsLeftToOthers(p, addr) && permit.Request{}.Judge(p, addr, permit.InUse).Outcome == permit.Granted
}

// podAddress is an address of a pod.
type podAddress struct {
	addr   netip.Addr
	podUID string
}

// findDoubtful returns the wanted addresses that pods report only in an annotation, or may have given up.
func findDoubtful(facts Facts, wanted func(netip.Addr) bool) map[podAddress]bool {
	found := map[podAddress]bool{}
	for p := range facts.Used() {
		for i, addr := range p.Addrs {
			if wanted(addr) && (i >= len(p.Addrs)-p.Annotated || facts.MayLackSandbox(p.Namespace, p.Name)) {
				found[podAddress{addr, p.UID}] = true
			}
		}
	}
	return found
}

func (c Cluster) listAllPools(ctx context.Context) (pools []pool.Pool, err error) {
	entries, err := c.Spaces.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, nil
}

// withoutMigrating leaves out the pools of a migration that is under way. The migration records their
// addresses with the sandboxes, and the old allocator still serves some of their DELs.
func (c Cluster) withoutMigrating(ctx context.Context, pools []pool.Pool) ([]pool.Pool, error) {
	isFromMigration := func(p pool.Pool) bool { return migration.SourceOf(p) != "" }
	if !slices.ContainsFunc(pools, isFromMigration) {
		return pools, nil
	}
	records, err := migration.ReadRecords(ctx, c.API)
	return slices.DeleteFunc(slices.Clone(pools), func(p pool.Pool) bool { return records[migration.SourceOf(p)].Direction != "" }), err
}
