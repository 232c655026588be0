// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"unicode/utf8"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam/block"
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
	// Reserved4 and Reserved6 are the ordinals that the host keeps for itself in each
	// of its blocks (Windows). They force strictAffinity; pools whose blocks are too
	// small are skipped.
	Reserved4, Reserved6 block.HostReserved
}

func (r AutoAssignRequest) validate() error {
	switch {
	case r.Num4 < 0 || r.Num6 < 0 || (r.Num4 == 0 && r.Num6 == 0):
		return fmt.Errorf("%w: %d IPv4 and %d IPv6 addresses asked for; set Num4 or Num6 (ReleaseByHandle releases all)", ErrInvalid, r.Num4, r.Num6)
	case r.Host.Name == "":
		return fmt.Errorf("%w: no node name; set Host.Name", ErrInvalid)
	}
	return errors.Join(validateHandleAndType(r.Handle, r.Type), validateOwnerNames(r.Owner, r.Host.Name), r.validateReserved())
}

// maxHandle limits the length of a handle. The longest consists of two names, see SandboxHandle.
const maxHandle = 2*maxName + 1

// validateHandleAndType refuses a handle or an allocation type that cannot be recorded.
func validateHandleAndType(h block.HandleID, t block.Type) error {
	switch {
	case h == "":
		return fmt.Errorf("%w: no handle; set Handle to a name for the owner", ErrInvalid)
	case t == "":
		return fmt.Errorf("%w: no allocation type; set Type, for example to block.Workload", ErrInvalid)
	case len(h) > maxHandle:
		return fmt.Errorf("%w: the handle has %d bytes, at most %d are recorded", ErrInvalid, len(h), maxHandle)
	case len(t) > maxName:
		return fmt.Errorf("%w: the allocation type has %d bytes, at most %d are recorded", ErrInvalid, len(t), maxName)
	case !utf8.ValidString(string(h)):
		return fmt.Errorf("%w: the handle is not UTF-8: %q", ErrInvalid, h)
	case !utf8.ValidString(string(t)):
		return fmt.Errorf("%w: the allocation type is not UTF-8: %q", ErrInvalid, t)
	}
	return nil
}

// maxName limits the length of every name in an allocation, so that a full block stays small enough for the
// store. It is the longest name that Kubernetes allows.
const maxName = 253

// validateOwnerNames refuses names that are too long to record, or that are not UTF-8 and so could not be
// found again.
func validateOwnerNames(o block.Owner, node string) error {
	for what, s := range map[string]string{
		"network": o.Network, "namespace": o.Namespace, "pod": o.Pod, "pod UID": o.PodUID, "container ID": o.ContainerID,
		"interface": o.IfName, "VM": o.VM, "VMI UID": o.VMIUID, "node UID": o.NodeUID, "node": node,
		"VM UID": o.VMUID, "migration UID": o.MigrationUID, "Service": o.Service, "Service UID": o.ServiceUID, "sharing group": o.SharingKey,
		"keeper's kind": o.Keeper.Kind(), "keeper": o.Keeper.Name(), "retention": string(o.Retention), "named families": o.Named, "replaced addresses": o.Replaces,
		"MAC address": o.MAC, "probing node": o.SeenFrom, "ResourceClaim": o.Claim,
	} {
		if len(s) > maxName {
			return fmt.Errorf("%w: the name of the %s has %d bytes, at most %d are recorded", ErrInvalid, what, len(s), maxName)
		}
		if !utf8.ValidString(s) {
			return fmt.Errorf("%w: the name of the %s is not UTF-8: %q", ErrInvalid, what, s)
		}
	}
	return nil
}

func (r AutoAssignRequest) familyRequests() []familyRequest {
	return []familyRequest{{family: pool.V4, n: r.Num4, pools: r.Pools4}, {family: pool.V6, n: r.Num6, pools: r.Pools6}}
}

// mayUseAnyBlock reports whether the owner may have addresses outside the host's blocks, so that the request
// has to list all blocks.
func (r AssignRequest) mayUseAnyBlock() bool {
	hasOtherHome := r.Home != block.Host(r.Host.Name)
	isOnOtherNode := r.Owner.Node != "" && r.Owner.Node != r.Host.Name
	return hasOtherHome || isOnOtherNode || RulesOf(r.Type).anywhere
}

// familyRequestOf returns the part of r that is for the family of addr.
func (r AutoAssignRequest) familyRequestOf(addr netip.Addr) familyRequest {
	if pool.FamilyOf(addr) == pool.V4 {
		return r.familyRequests()[0]
	}
	return r.familyRequests()[1]
}

// familyRequest asks for n addresses of one family. pools has names or CIDRs, and may be empty.
type familyRequest struct {
	family pool.Family
	n      int
	pools  []string
	addr   netip.Addr // the address that the request names, if it does
}

// isForSandbox reports whether the owner of the request is known by its attachment, and not by its handle.
func (r AssignRequest) isForSandbox() bool {
	return r.Type.EndsWithSandbox() && r.Owner.ContainerID != ""
}

// isSameOwner reports whether s belongs to the owner of the request.
func (r AssignRequest) isSameOwner(s block.Slot) bool {
	if r.isForSandbox() {
		return rebuilt.Holds(s, r.Owner.Attachment())
	}
	anyInterface := r.isSticky() && r.Owner.Keeper.IsClaim() // an IPAMClaim stands for one interface, whatever its name
	return s.Handle == r.Handle && s.Active.Network == r.Owner.Network && (anyInterface || s.Active.IfName == r.Owner.IfName)
}

// isSticky reports whether the addresses of the request pass from pod to pod.
func (r AssignRequest) isSticky() bool { return r.Type.PassesToNextPod() && r.Owner.Keeper != "" }
