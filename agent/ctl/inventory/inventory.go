// SPDX-License-Identifier: Apache-2.0

// Package inventory joins the records of IP addresses with the pods and VMs that have them. No record has the MAC address of
// an interface, its name in a VM, or the reason for its IP, so these come from lists of the pods and VMs.
package inventory

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/snapshot"
)

// Address is an IP in an address space.
type Address struct {
	Space string
	Addr  netip.Addr
}

// Question selects the interfaces that have one of the IPs or one of the MAC addresses.
type Question struct {
	Addresses sets.Set[Address]
	MACs      sets.Set[string]
}

// record identifies the record of an IP. Only overlapping blocks have two for one Address.
type record struct {
	Address
	block netip.Prefix
}

func recordAt(at snapshot.Place) record {
	return record{Address{at.AddressSpace, at.Addr}, at.Block.CIDR}
}

// Inventory is the answer to a Question.
type Inventory struct {
	// Unknown says why some of it is missing, or is "".
	Unknown string

	byRecord       map[record]*view.InterfaceRow
	byMAC          map[string][]*view.InterfaceRow
	spaces         map[*view.InterfaceRow]string // the address space of each interface for which that is known
	namespaceMetas map[string]answer[kube.Meta]
	hasAll         bool // the pods and VMs of all namespaces have been read
}

// Read answers q about the records in s. What cannot be read is unknown, so its only error is that of ctx.
func Read(ctx context.Context, st store.Store, s snapshot.Snapshot, q Question) (Inventory, error) {
	c, isCluster := st.Cluster()
	if !isCluster || len(q.Addresses)+len(q.MACs) == 0 {
		return Inventory{}, nil
	}
	r := newReader(c, s, q)
	r.read(ctx)
	if r.fault != nil {
		r.Unknown = output.OneLine(r.fault)
	}
	for _, interfaces := range r.byMAC {
		slices.SortFunc(interfaces, func(x, y *view.InterfaceRow) int {
			return cmp.Or(cmp.Compare(len(y.Addresses), len(x.Addresses)), cmp.Compare(x.OwnerName(), y.OwnerName()), cmp.Compare(x.Interface, y.Interface))
		})
	}
	return r.Inventory, context.Cause(ctx)
}

// AddressOf returns the address of a row.
func AddressOf(row view.AddressRow) Address {
	addr, _ := netip.ParseAddr(row.Address) // The row was made of an address.
	return Address{row.AddressSpace, addr}
}

// findInterface returns the interface that has the IP of a row, or nil.
func (inv Inventory) findInterface(row view.AddressRow) *view.InterfaceRow {
	if len(inv.byRecord) == 0 {
		return nil
	}
	cidr, _ := netip.ParsePrefix(row.Block) // Without a block there is no record.
	return inv.byRecord[record{AddressOf(row), cidr}]
}

// Complete returns row with its interface, its MAC address and its source, as far as they are known.
func (inv Inventory) Complete(row view.AddressRow) view.AddressRow {
	i := inv.findInterface(row)
	if i == nil {
		return row
	}
	row.InterfaceName, row.InterfaceMAC = i.Interface, i.MAC
	for _, a := range i.Addresses {
		if (Address{a.AddressSpace, a.Address}) == AddressOf(row) {
			row.Source = a.Source
		}
	}
	return row
}

// ListInterfaces returns the interfaces with a MAC address of the question, those with IPs first. Unless isComplete, there
// may be others.
func (inv Inventory) ListInterfaces(mac string) (all []view.InterfaceRow, isComplete bool) {
	for _, i := range inv.byMAC[mac] {
		all = append(all, *i)
	}
	return all, inv.hasAll
}
