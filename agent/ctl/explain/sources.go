// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"net/netip"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
)

func isRowOf(row view.HolderRow, at snapshot.Place) bool {
	return row.Address == at.Addr.String() && row.AddressSpace == at.AddressSpace
}

// addSource sets the source and the MAC address in a row, if one of the interfaces has its address.
func (k requestCase) addSource(row *view.HolderRow, interfaces []nextstart.Interface) {
	for _, i := range interfaces {
		for _, at := range i.Places {
			if isRowOf(*row, at) {
				// An annotation or a MAC reservation that names the IP is a fact. Any other source is a prediction.
				source := k.FindSource(i, at)
				if i.WhyUnknown == "" || source == choice.Named || source == choice.Reserved || source == choice.Guest {
					row.Source, row.SourceDetails = source, describeSource(source, i.Request)
				}
				k.addMAC(row, i.Request.Sent.IfName, at)
			}
		}
	}
}

// describeSource returns the words for a row of choice.Decide.
func describeSource(source choice.Source, r podrequest.Request) string {
	switch source {
	case choice.Guest:
		return "taken over from the running guest, in a migration"
	case choice.Named:
		return "requested by " + nextstart.DescribeNaming(r)
	case choice.Reserved:
		return "reserved for its MAC address " + r.MAC
	case choice.Kept:
		return "sticky, from an earlier start"
	case choice.Spare:
		return "left over from another interface of the same owner"
	case choice.Automatic:
		if r.Has(choice.Reserved) { // By names the reservation for the other family
			return "chosen automatically"
		}
		return "chosen automatically" + output.Prefixed(" from the pools in ", r.By)
	}
	return "assigned earlier; a new start would not get this IP"
}

// OfferedIP is an IP that the rehearsal of a waiting pod has got. An automatic one is only an example.
type OfferedIP struct {
	Address netip.Addr    `json:"address"`
	Source  choice.Source `json:"source"`

	details string // the source in words
}

// listOffered returns the IPs that the rehearsal has got.
func (a addResult) listOffered() (offered []OfferedIP) {
	if a.err != nil {
		return nil
	}
	for _, got := range a.assigned.All() {
		offered = append(offered, OfferedIP{Address: got.Addr, Source: got.Source, details: describeSource(got.Source, a.request)})
	}
	return offered
}
