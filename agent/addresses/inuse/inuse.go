// SPDX-License-Identifier: Apache-2.0

// Package inuse finds the addresses that are in use on a cluster, so that a lost or new pool never hands them out. Those
// of devices and tunnels (sources.go) are recorded. What a pod reports is recorded only when a pool becomes active, and
// is otherwise withheld (reports.go).
package inuse

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Finder is the source of the reports.
type Finder struct {
	API *rest.Config
	// Pods returns the pods and nodes.
	Pods func(context.Context) (PodLookup, error)
	// Spaces has the records of the other address spaces.
	Spaces *datastore.Spaces
}

// PodLookup has the methods of ownerlookup.Cache that Find calls.
type PodLookup interface {
	gc.ReportLookup
	gc.OwnerLookup
	MayLackSandbox(namespace, name string) bool
	NodeUID(name string) string
	NodesOfPodsWithClaims() map[string]string
	Fault() error
}

// Find returns a booking for each address of the pools that a pod or one of the sources reports.
// It is an ipam.InUseFunc for the client of any address space. The pools must all be in one space, and Find
// leaves out the addresses that belong to another.
func (f Finder) Find(ctx context.Context, pools []pool.Pool) (iter.Seq[ipam.Booking], error) {
	return f.find(ctx, pools, f.listOfPods, f.listOfSources)
}

// FindInSources is Find without the reports of pods. Only their nodes record those again after a loss.
func (f Finder) FindInSources(ctx context.Context, pools []pool.Pool) (iter.Seq[ipam.Booking], error) {
	return f.find(ctx, pools, f.listOfSources)
}

// lister returns the uses of some pools, and perhaps others.
type lister func(context.Context, PodLookup, []pool.Pool) (iter.Seq[usage.Use], error)

func (f Finder) find(ctx context.Context, pools []pool.Pool, listers ...lister) (iter.Seq[ipam.Booking], error) {
	pools, err := f.withoutMigrating(ctx, pools)
	if err != nil || len(pools) == 0 {
		return slices.Values([]ipam.Booking(nil)), err
	}
	pods, err := f.Pods(ctx)
	if err != nil {
		return nil, err
	}
	if _, current := pods.Reported(netip.Addr.IsValid); !current {
		return nil, errors.Join(errors.New("the watch of pods is interrupted"), pods.Fault())
	}
	lists := make([]iter.Seq[usage.Use], len(listers))
	for i, list := range listers {
		if lists[i], err = list(ctx, pods, pools); err != nil {
			return nil, err
		}
	}
	return func(yield func(ipam.Booking) bool) {
		for _, uses := range lists {
			for u := range uses {
				b := u.Booking()
				b.IsUncertain = true // only the node knows
				if _, isWanted := FindPool(pools, u.Addr); isWanted && !yield(b) {
					return
				}
			}
		}
	}, nil
}

func (f Finder) listOfSources(ctx context.Context, pods PodLookup, pools []pool.Pool) (iter.Seq[usage.Use], error) {
	devices, err := listDevices(ctx, f.API, pools[0].Spec.AddressSpace, pods.NodesOfPodsWithClaims(), f.ListAllPools)
	if err != nil {
		return nil, err
	}
	tunnels, err := listEndpointAddresses(ctx, f.API, pools, pods.NodeUID)
	return slices.Values(append(devices, tunnels...)), err
}

func (f Finder) listOfPods(ctx context.Context, pods PodLookup, pools []pool.Pool) (iter.Seq[usage.Use], error) {
	reservations, err := f.listReservations(ctx, pools)
	if err != nil {
		return nil, err
	}
	holders, _ := pods.Reported(func(addr netip.Addr) bool { // find has checked the watch
		return slices.ContainsFunc(pools, func(p pool.Pool) bool {
			return p.Spec.CIDR.Contains(addr) && !permit.IsLeftToOthers(p, addr, reservations)
		})
	})
	reports := func(yield func(withheld.Report) bool) {
		for h := range holders {
			if mayHaveSandbox(pods, h.Owner) && !yield(withheld.Report{Addr: h.Addr, Pod: h.Owner}) {
				return
			}
		}
	}
	all, err := f.ListAllPools(ctx)
	if err != nil {
		return nil, err
	}
	overlapping := slices.DeleteFunc(all, func(other pool.Pool) bool {
		return !slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Overlaps(other.Spec.CIDR) })
	})
	if others := ListOtherSpaces(overlapping, pools[0].Spec.AddressSpace); len(others) > 0 {
		here, err := CompareElsewhere(ctx, f.Spaces, others, slices.Collect(reports))
		if err != nil {
			return nil, err
		}
		reports = slices.Values(here)
	}
	return func(yield func(usage.Use) bool) {
		for r := range reports {
			if !yield(usage.Use{Addr: r.Addr, Owner: r.Pod}) {
				return
			}
		}
	}, nil
}

// listReservations returns the reservations of the pools' address space, if they can matter for [permit.IsLeftToOthers].
func (f Finder) listReservations(ctx context.Context, pools []pool.Pool) (reservations []pool.Reservation, _ error) {
	if !slices.ContainsFunc(pools, func(p pool.Pool) bool { return len(p.Spec.Ranges) > 0 }) {
		return nil, nil
	}
	entries, err := f.Spaces.Open(pools[0].Spec.AddressSpace).Reservations.List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	for _, e := range entries {
		reservations = append(reservations, e.Value)
	}
	return reservations, nil
}

// mayHaveSandbox is false if a working kubelet says that the pod has no sandbox.
func mayHaveSandbox(pods PodLookup, pod block.Owner) bool {
	if !pods.MayLackSandbox(pod.Namespace, pod.Pod) || pods.Node(pod.Node) != owner.Present {
		return true
	}
	return pods.Owners(owner.Holder{Type: block.Workload, Owner: pod})[0] == owner.Terminating
}

// FindPool returns the pool in which addr may get a record.
func FindPool(pools []pool.Pool, addr netip.Addr) (_ pool.Pool, ok bool) {
	for _, p := range pools {
		if MayBeRecorded(addr, p) {
			return p, true
		}
	}
	return pool.Pool{}, false
}

// MayBeRecorded reports whether addr is in the pool, and may get a record. A router may run in a pod, and has the
// gateway then. The ranges do not matter, because an owner keeps its address when they change.
func MayBeRecorded(addr netip.Addr, p pool.Pool) bool {
	return p.Spec.CIDR.Contains(addr) && permit.Request{}.Judge(p, addr, permit.InUse).Outcome == permit.Granted
}

// ListAllPools returns the pools of all address spaces.
func (f Finder) ListAllPools(ctx context.Context) (pools []pool.Pool, err error) {
	entries, err := f.Spaces.Pools.List(ctx, datastore.Query{})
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
func (f Finder) withoutMigrating(ctx context.Context, pools []pool.Pool) ([]pool.Pool, error) {
	isFromMigration := func(p pool.Pool) bool { return migration.SourceOf(p) != "" }
	if !slices.ContainsFunc(pools, isFromMigration) {
		return pools, nil
	}
	records, err := migration.ReadRecords(ctx, f.API)
	return slices.DeleteFunc(slices.Clone(pools), func(p pool.Pool) bool { return records[migration.SourceOf(p)].Direction != "" }), err
}
