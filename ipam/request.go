// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// AutoAssignRequest asks for addresses wherever there are some.
type AutoAssignRequest struct {
	Num4, Num6 int // how many of each family: all of both, or nothing (INV-11)
	// Handle is a name for the owner that nobody else uses, for example "service.shop.web".
	// ReleaseByHandle and IPsByHandle find the addresses by it.
	Handle block.HandleID
	// Type is the kind of owner, for example block.LoadBalancer. The collector on a cluster goes by it.
	Type  block.Type
	Owner block.Owner // for people, and to find the addresses again; see Assign
	Host  pool.Node   // where they are used; its name must not be empty
	// Namespace is the owner's. The namespaceSelector of a pool goes by it.
	Namespace pool.Namespace
	// OwnerLabels are the labels of the pod or the Service, for the selectors of ranges; nil if unknown.
	OwnerLabels map[string]string
	Use         pool.Use // which pools may serve, by their allowedUses; default: UseWorkload
	// HostLabels and NamespaceLabels, unless nil, look up the labels that Host and
	// Namespace do not carry. Each is called at most once for a request, and only if a
	// pool that could otherwise serve it has a selector. An error fails the request.
	HostLabels, NamespaceLabels func(context.Context) (map[string]string, error)
	// Pools4 and Pools6 name the pools to use, by name, by CIDR or as "pool/range"; empty means every
	// automatic pool. Selectors apply all the same.
	Pools4, Pools6 []string
	// MaxBlocksPerHost, unless 0, is the block limit for this request. It can only lower a configured
	// limit. If the configuration has 0, it replaces the default, and may be higher.
	MaxBlocksPerHost int
	NeedGateway      bool // only pools with a gateway will do
	BlockMask        bool // only pools whose gateway is inside each block will do
	// Segment says that the address is for an interface on a layer-2 segment, whose prefix is
	// the pool's, or with BlockMask the block's. Nobody gets the first and the last address
	// of it, as far as they have a [pool.Role].
	Segment bool
	// SpareLast holds back the last IPv4 address of that prefix, unless the request names the address.
	// The other pods of a routed prefix take it for the broadcast address, and cannot reach it.
	SpareLast bool
	// SpareFirst does the same for the first IPv4 address, which is a broadcast address before Linux 5.14.
	SpareFirst bool
	// HostAddrs are addresses of the host itself: nobody on this host gets one. A sandbox that has such
	// an address already keeps it.
	HostAddrs []netip.Addr
	// Routers are the gateways of the interface's routes. The request gets one only if it names it, or has it already.
	Routers []netip.Addr
	// Routing keeps an interface that its node routes off the LAN pools.
	Routing pool.Routing
	// Reserved4 and Reserved6 are the ordinals that the host keeps for itself in each
	// of its blocks (Windows). They force strictAffinity; pools whose blocks are too
	// small are skipped.
	Reserved4, Reserved6 block.HostReserved
	// MAC is the address of the interface, as in [pool.MACReservation], or "". Only a request with a host's MAC may name its addresses.
	MAC string
	// IsReservedForMAC says that the given addresses of the request are reserved for MAC by a [pool.MACReservation]; it is not about
	// the node. They then replace only the counts of their own families, and a guest that migrates keeps what it has.
	IsReservedForMAC bool
	// ForOtherInterfaces covers the addresses that other interfaces of the pod are to get. If such an address is kept for this
	// interface from an earlier sandbox, the request does not take it, and releases it only if an IPAMClaim keeps it.
	ForOtherInterfaces []netip.Prefix
	// Guard, unless nil, replaces [Options.Guard] for this request.
	Guard *Guard
	// EditReservation, unless nil, returns the reservation that this request obeys in place of a stored one. It must
	// not change its argument.
	EditReservation func(pool.Reservation) pool.Reservation
}

func (r AutoAssignRequest) validate() error {
	switch {
	case r.Num4 < 0 || r.Num6 < 0 || (r.Num4 == 0 && r.Num6 == 0):
		return fmt.Errorf("%w: %d IPv4 and %d IPv6 addresses asked for; set Num4 or Num6 (ReleaseByHandle releases all)", ErrInvalid, r.Num4, r.Num6)
	case r.Host.Name == "":
		return fmt.Errorf("%w: no node name; set Host.Name", ErrInvalid)
	}
	return errors.Join(records.ValidateHandleAndType(r.Handle, r.Type), records.ValidateOwnerNames(r.Owner, r.Host.Name), validateReserved(r.Reserved4, r.Reserved6))
}

// mayUseAnyBlock reports whether the owner may have addresses outside the host's blocks, so that the request
// has to list all blocks.
func (r AssignRequest) mayUseAnyBlock() bool {
	hasOtherHome := r.Home != block.Host(r.Host.Name)
	isOnOtherNode := r.Owner.Node != "" && r.Owner.Node != r.Host.Name
	return hasOtherHome || isOnOtherNode || RulesOf(r.Type).anywhere
}

// isStatic reports whether the addresses that r names are all that it wants of a family.
func (r AssignRequest) isStatic(f pool.Family) bool {
	return pool.IsFamilyStatic(f, r.Addrs, r.IsReservedForMAC)
}

func validateReserved(v4, v6 block.HostReserved) error {
	if err := errors.Join(v4.Validate(), v6.Validate()); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}

// criteria returns what r asks of its pools and addresses.
func (r AutoAssignRequest) criteria() search.Criteria {
	return search.Criteria{
		Request: permit.Request{
			Use: r.Use, Namespace: r.Namespace, Owner: pool.Owner{Name: cmp.Or(r.Owner.Pod, r.Owner.Service), Labels: r.OwnerLabels}, MAC: r.MAC,
			Segment: r.Segment, BlockMask: r.BlockMask, SpareFirst: r.SpareFirst, SpareLast: r.SpareLast, HostAddrs: r.HostAddrs, Routers: r.Routers,
			Routing: r.Routing,
		},
		Pools4: r.Pools4, Pools6: r.Pools6, Node: r.Host, Network: r.Owner.Network, NeedGateway: r.NeedGateway,
		NodeLabels: r.HostLabels, NamespaceLabels: r.NamespaceLabels,
	}
}

// terms returns what r asks of the blocks of its home.
func (r AutoAssignRequest) terms() home.Terms {
	return home.Terms{MaxBlocks: r.MaxBlocksPerHost, Reserved4: r.Reserved4, Reserved6: r.Reserved6, EditReservation: r.EditReservation}
}

// record returns what is stored with the addresses of r.
func (r AutoAssignRequest) record() take.Record {
	return take.Record{Handle: r.Handle, Type: r.Type, Owner: r.Owner}
}

// count returns the number of addresses of a family that r asks for.
func (r AutoAssignRequest) count(f pool.Family) int {
	if f == pool.V4 {
		return r.Num4
	}
	return r.Num6
}

var families = [...]pool.Family{pool.V4, pool.V6}

// Placement returns where the addresses of r are to be used. It has the labels that r carries, and looks
// none up.
func (r AutoAssignRequest) Placement(strictAffinity bool) pool.Placement {
	return r.criteria().Placement(strictAffinity)
}

// LookUpLabelsFor stores in r the labels that the selectors of p and its ranges need, unless r has them already.
func (r *AutoAssignRequest) LookUpLabelsFor(ctx context.Context, p pool.Pool) error {
	c := r.criteria()
	err := c.LookUpLabelsFor(ctx, p)
	r.Host, r.Namespace = c.Node, c.Namespace
	return err
}
