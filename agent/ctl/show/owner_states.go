// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// maxSingleLookups is the number of addresses up to which show reads each owner by itself. That takes several
// calls for an owner, but no list of all pods.
const maxSingleLookups = 100

// addOwnerStates looks up the owners of those rows that belong to a VM or have a keeper, and fills in their state
// in place. It makes no call if there are no such rows.
func addOwnerStates(s snapshot.Snapshot, cmd *cobra.Command, st store.Store, rows []view.AddressRow) (err error) {
	rowsToFill := map[rowKey]*view.AddressRow{}
	for i, r := range rows {
		if r.IsOfVM() || r.Keeper != "" {
			rowsToFill[keyOfRow(r)] = &rows[i]
		}
	}
	rowOf := func(at snapshot.Place) *view.AddressRow {
		return rowsToFill[rowKey{at.AddressSpace, at.Block.CIDR.String(), at.Addr.String()}]
	}
	places := slices.DeleteFunc(s.WhereInAllSpaces(owner.Outlives), func(at snapshot.Place) bool { return rowOf(at) == nil })
	if len(places) == 0 {
		return nil
	}
	var o owners.Lookup
	if len(places) > maxSingleLookups {
		p := output.NewProgress(cmd.ErrOrStderr())
		o, err = owners.ReadAll(cmd.Context(), st, s, p, nil)
		p.Clear()
	}
	if len(places) <= maxSingleLookups || o.Refusal != nil { // A tenant may not list all pods.
		o, err = owners.Read(cmd.Context(), st, s, owners.HoldersAt(places))
	}
	if err != nil {
		return err
	}
	if why := o.WhyIncomplete(); why != "" {
		whose := "VMs"
		if places[0].Slot.IsSticky() {
			whose = "sticky addresses"
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "note: the state of some %s is not known: %s\n", whose, plaintext.Line(why))
	}
	j := owners.Judge(s, o, cli.ProgramOfOutput(cmd)).WithCollector(cmd.Context(), st, places)
	reserved := pool.IndexReservations(s.AllReservations())
	for _, at := range places {
		h := view.NewHolderRow(s.WithReservations(reserved.At(at.Addr)), at, j)
		switch {
		case h.Reason == string(owner.OwnerExists), h.VMState == owners.VMUnknown, h.Sticky == view.StickyUnknown:
			// The reason would add nothing to the state.
		case h.Sticky != "":
			h.StickyDetails = h.Why
		default:
			h.VMDetails += "; " + h.Why
		}
		*rowOf(at) = h.AddressRow
	}
	return nil
}

// addGroupMembers adds the members of sharing groups to their rows. It makes no call if no row has a group.
func addGroupMembers(cmd *cobra.Command, st store.Store, rows []view.AddressRow) error {
	o, err := owners.WithServices(cmd.Context(), st, owners.Lookup{}, slices.ContainsFunc(rows, view.AddressRow.IsOfGroup))
	if err != nil {
		return err
	}
	if why := o.WhyIncomplete(); why != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: the members of sharing groups are not known: %s\n", plaintext.Line(why))
	}
	for i, r := range rows {
		rows[i].Members = view.GroupMembers(o.LoadBalancers, r)
	}
	return nil
}
