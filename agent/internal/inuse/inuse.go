// SPDX-License-Identifier: Apache-2.0

// Package inuse finds the addresses that the pods and the tunnels of a cluster report. The collector
// and "allod-agent apply" record them, so that a lost or new pool never hands them out. The package
// writes nothing.
package inuse

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net/netip"
	"slices"

	"go4.org/netipx"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/move"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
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
	NodeUID(name string) string
	NodesOfPodsWithClaims() map[string]string
	Fault() error
}

// Find returns a booking for each address of the pools that a pod, a ResourceClaim or a TunnelEndpoint reports.
// It is an ipam.InUseFunc for the client of any address space. The pools must all be in one space, and Find
// leaves out the addresses that belong to another.
func (c Cluster) Find(ctx context.Context, pools []pool.Pool) (iter.Seq[ipam.Booking], error) {
	pools, err := c.withoutMigrating(ctx, pools)
	if err != nil || len(pools) == 0 {
		return slices.Values([]ipam.Booking(nil)), err
	}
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
	holders, overlapping, err := withoutOtherSpaces(ctx, c.Spaces, pools[0].Spec.AddressSpace, ranges, holders)
	if err != nil {
		return nil, err
	}
	isAnnotated := findAnnotated(facts, ranges.Contains)
	var endpoints []tunnel.Endpoint
	if slices.ContainsFunc(pools, hasTunnel) {
		if endpoints, err = c.listEndpoints(ctx); err != nil {
			return nil, err
		}
	}
	devices, err := c.listDeviceBookings(ctx, facts, pools[0].Spec.AddressSpace, ranges.Contains)
	if err != nil {
		return nil, err
	}
	tunnels := tunnelBookings(endpoints, facts.NodeUID, ranges.Contains)
	return func(yield func(ipam.Booking) bool) {
		for h := range holders {
			mayBeElsewhere := slices.ContainsFunc(overlapping, func(cidr netip.Prefix) bool { return cidr.Contains(h.Addr) })
			booking := ipam.Booking{
				Addr: h.Addr, Handle: rebuilt.Handle(h.Namespace, h.Pod), Type: h.Type, Owner: h.Owner,
				IsUncertain: mayBeElsewhere || isAnnotated[podAddress{addr: h.Addr, podUID: h.PodUID}],
			}
			if !yield(booking) {
				return
			}
		}
		slices.Values(slices.Concat(devices, tunnels))(yield)
	}, nil
}

// findAnnotated returns the wanted addresses that pods report only in an annotation. The keys have no interface.
func findAnnotated(facts Facts, wanted func(netip.Addr) bool) map[podAddress]bool {
	found := map[podAddress]bool{}
	for p := range facts.Used() {
		for _, addr := range p.Addrs[len(p.Addrs)-p.Annotated:] {
			if wanted(addr) {
				found[podAddress{addr: addr, podUID: p.UID}] = true
			}
		}
	}
	return found
}

// IsFromReport reports whether a slot was recorded by [Cluster.Find] from a pod's status, and so names a pod but
// no network. Either the pod has its address from another CNI plugin, or its node's agent soon adds the network.
func IsFromReport(s block.Slot) bool {
	return s.State == block.Allocated && s.Type == block.Workload && s.Active.Network == "" && s.Active.PodUID != ""
}

// withoutMigrating leaves out the pools of a migration that is under way. The migration records their
// addresses with the sandboxes, and the old allocator still serves some of their DELs.
func (c Cluster) withoutMigrating(ctx context.Context, pools []pool.Pool) ([]pool.Pool, error) {
	isFromMigration := func(p pool.Pool) bool { return move.SourceOf(p) != "" }
	if !slices.ContainsFunc(pools, isFromMigration) {
		return pools, nil
	}
	records, err := move.ReadRecords(ctx, c.API)
	return slices.DeleteFunc(slices.Clone(pools), func(p pool.Pool) bool { return records[move.SourceOf(p)].Direction != "" }), err
}

func hasTunnel(p pool.Pool) bool {
	return p.Spec.HasTunnel()
}

// listEndpoints returns all TunnelEndpoints, or none if an older installation lacks the CRD or the permission.
func (c Cluster) listEndpoints(ctx context.Context) ([]tunnel.Endpoint, error) {
	endpoints, err := kube.NewEndpoints(c.API, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	err = endpoints.Fill(ctx, func(int) {})
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil, nil
	}
	return endpoints.All(), err
}

// tunnelBookings returns the wanted tunnel addresses of the endpoints whose Node exists.
func tunnelBookings(endpoints []tunnel.Endpoint, nodeUID func(string) string, wanted func(netip.Addr) bool) (bookings []ipam.Booking) {
	for _, e := range endpoints {
		if e.NodeUID != nodeUID(e.Node) {
			continue
		}
		var seen []netip.Addr // two tunnels can share an address
		for t := range e.Tunnels().All {
			addr := e.Addresses[t.Encap].Of(t.Family)
			if !wanted(addr) || slices.Contains(seen, addr) {
				continue
			}
			seen = append(seen, addr)
			bookings = append(bookings, ipam.Booking{
				Addr: addr, Handle: ipam.TunnelHandle(t.AddressType(), e.Node), Type: t.AddressType(),
				Owner: tunnel.Node{Name: e.Node, UID: e.NodeUID}.AddressOwner(t),
			})
		}
	}
	return bookings
}
