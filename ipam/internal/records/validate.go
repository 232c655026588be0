// SPDX-License-Identifier: Apache-2.0

package records

import (
	"fmt"
	"net/netip"
	"unicode/utf8"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/failure"
)

// ValidateAddr returns why addr cannot be an address of a pool.
func ValidateAddr(addr netip.Addr) error {
	switch {
	case !addr.IsValid():
		return fmt.Errorf("%w: the zero netip.Addr is no address", failure.ErrInvalid)
	case addr.Is4In6():
		return fmt.Errorf("%w: it is an IPv4 address in IPv6 form; use %s (netip.Addr.Unmap)", failure.ErrInvalid, addr.Unmap())
	case addr.Zone() != "":
		return fmt.Errorf("%w: it has a zone; use %s", failure.ErrInvalid, addr.WithZone(""))
	}
	return nil
}

// maxHandle limits the length of a handle. The longest consists of two names, see ipam.SandboxHandle.
const maxHandle = 2*maxName + 1

// ValidateHandleAndType refuses a handle or an allocation type that cannot be recorded.
func ValidateHandleAndType(h block.HandleID, t block.Type) error {
	switch {
	case h == "":
		return fmt.Errorf("%w: no handle; set Handle to a name for the owner", failure.ErrInvalid)
	case t == "":
		return fmt.Errorf("%w: no allocation type; set Type, for example to block.Workload", failure.ErrInvalid)
	case len(h) > maxHandle:
		return fmt.Errorf("%w: the handle has %d bytes, at most %d are recorded", failure.ErrInvalid, len(h), maxHandle)
	case len(t) > maxName:
		return fmt.Errorf("%w: the allocation type has %d bytes, at most %d are recorded", failure.ErrInvalid, len(t), maxName)
	case !utf8.ValidString(string(h)):
		return fmt.Errorf("%w: the handle is not UTF-8: %q", failure.ErrInvalid, h)
	case !utf8.ValidString(string(t)):
		return fmt.Errorf("%w: the allocation type is not UTF-8: %q", failure.ErrInvalid, t)
	}
	return nil
}

// maxName limits the length of every name in an allocation, so that a full block stays small enough for the
// store. It is the longest name that Kubernetes allows.
const maxName = 253

// ValidateOwnerNames refuses names that are too long to record, or that are not UTF-8 and so could not be
// found again.
func ValidateOwnerNames(o block.Owner, node string) error {
	for what, s := range map[string]string{
		"network": o.Network, "namespace": o.Namespace, "pod": o.Pod, "pod UID": o.PodUID, "container ID": o.ContainerID,
		"interface": o.IfName, "VM": o.VM, "VMI UID": o.VMIUID, "node UID": o.NodeUID, "node": node,
		"VM UID": o.VMUID, "migration UID": o.MigrationUID, "Service": o.Service, "Service UID": o.ServiceUID, "sharing group": o.SharingKey,
		"keeper's kind": o.Keeper.Kind(), "keeper": o.Keeper.Name(), "retention": string(o.Retention), "named families": o.Named, "replaced addresses": o.Replaces,
		"MAC address": o.MAC, "probing node": o.SeenFrom, "ResourceClaim": o.Claim,
	} {
		if len(s) > maxName {
			return fmt.Errorf("%w: the name of the %s has %d bytes, at most %d are recorded", failure.ErrInvalid, what, len(s), maxName)
		}
		if !utf8.ValidString(s) {
			return fmt.Errorf("%w: the name of the %s is not UTF-8: %q", failure.ErrInvalid, what, s)
		}
	}
	return nil
}
