// SPDX-License-Identifier: Apache-2.0

package show

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/allod/allod/agent/ctl/inventory"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/snapshot"
)

// AddressList is the document of "show addresses" in JSON and YAML. listAddresses writes it in batches.
type AddressList struct {
	Addresses []view.AddressRow `json:"addresses"`
}

// rowKey identifies a row. An address can be in several spaces and blocks.
type rowKey struct{ space, block, address string }

func keyOfRow(r view.AddressRow) rowKey { return rowKey{r.AddressSpace, r.Block, r.Address} }

// selectRows yields the rows that the arguments, --pool and --node select, in all namespaces.
func (o *showOptions) selectRows(s snapshot.Snapshot) iter.Seq[view.AddressRow] {
	rows := view.AddressRows(s)
	switch {
	case len(o.ips) > 0:
		var named []view.AddressRow
		for _, ip := range o.ips {
			named = append(named, view.RowsOfAddress(s, ip)...)
		}
		rows = slices.Values(named)
	case o.subject == subjectBorrowed:
		rows = view.BorrowedRows(s)
	}
	return keepRows(rows, func(r view.AddressRow) bool {
		isOnNode := o.node == "" || r.Node == o.node || r.AlternateOrZero().Node == o.node
		isSelected := o.isOfPool(r.Pool) || o.isOfPool(r.Pool+output.Prefixed("/", r.Range))
		return isOnNode && isSelected
	})
}

func keepRows(rows iter.Seq[view.AddressRow], isKept func(view.AddressRow) bool) iter.Seq[view.AddressRow] {
	return func(yield func(view.AddressRow) bool) {
		for r := range rows {
			if isKept(r) && !yield(r) {
				return
			}
		}
	}
}

// listAddresses lists the subjects addresses and borrowed. A row takes 600 bytes, so it keeps only the rows that
// need a look at their owner, and makes the others again whenever they are needed.
func (o *showOptions) listAddresses(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	selected, namespace := o.selectRows(s), o.chooseNamespace(st)
	isInNamespace := func(r view.AddressRow) bool { return namespace == "" || r.Namespace == namespace }
	var detailed []view.AddressRow
	indexOf := map[rowKey]int{} // in detailed
	inAllNamespaces, listed, hasSpaces := 0, 0, false
	hasInventory, reserved := o.format != formatTable && o.format != formatNetBox, listReservedForMACs(s)
	for r := range selected {
		inAllNamespaces++
		if !isInNamespace(r) {
			continue
		}
		listed++
		if o.format == formatTable && (r.IsOfVM() || (len(reserved) > 0 && reserved.Has(inventory.AddressOf(r)))) {
			hasInventory = true // The table of a pod network needs no list of its pods.
		}
		if r.AddressSpace != "" && (o.format != formatNetBox || isForNetBox(r)) {
			hasSpaces = true
		}
		if _, isRepeated := indexOf[keyOfRow(r)]; !isRepeated && (r.IsOfVM() || r.Keeper != "" || r.SharingKey != "") {
			indexOf[keyOfRow(r)] = len(detailed)
			detailed = append(detailed, r)
		}
	}
	if err := addOwnerStates(s, cmd, st, detailed); err != nil {
		return listing{}, err
	}
	if err := addGroupMembers(cmd, st, detailed); err != nil {
		return listing{}, err
	}
	var inv inventory.Inventory
	if hasInventory {
		var err error
		if inv, err = readInventory(cmd, st, s, askAboutRows(keepRows(selected, isInNamespace))); err != nil {
			return listing{}, err
		}
	}
	rows := func(yield func(view.AddressRow) bool) {
		for r := range keepRows(selected, isInNamespace) {
			if i, isDetailed := indexOf[keyOfRow(r)]; isDetailed {
				r = detailed[i]
			}
			if !yield(inv.Complete(r)) {
				return
			}
		}
	}

	_, isCluster := st.Cluster()
	l := listing{
		writeDocument: func(w io.Writer, f output.Format) error { return output.WriteList(w, f, "addresses", rows) },
		grid:          o.addressGrid(s, rows, detailed, hasSpaces, hasInventory && isCluster),
	}
	if o.isFlagForm {
		return l, nil
	}
	what := "addresses"
	if o.subject == subjectBorrowed {
		what = "borrowed addresses"
	}
	l.ifEmpty = "No " + what + " found" + output.Prefixed(" in namespace ", namespace) + o.describeFilters() + "."
	if namespace != "" {
		l.ifEmpty += fmt.Sprintf(" Use -A for all namespaces (%s).", output.CountIrregular(inAllNamespaces, "address", "addresses"))
	}
	isPartialExport := o.namespace == "" && !o.format.isForPeople() && listed > 0 && listed < inAllNamespaces
	if isPartialExport {
		l.notes = append(l.notes, fmt.Sprintf("note: this is only namespace %s (%d of %d addresses). Use -A for all namespaces.", namespace, listed, inAllNamespaces))
	}
	return l, nil
}

// chooseNamespace returns the namespace whose addresses are listed, or "" for all. Who asks about a pool, a node or
// an IP address wants to know all its users, so the namespace of the context does not apply then.
func (o *showOptions) chooseNamespace(st store.Store) string {
	c, isCluster := st.Cluster()
	switch {
	case o.allNamespaces:
		return ""
	case o.namespace != "":
		return o.namespace
	case o.isFlagForm, !isCluster, o.pool != "", o.node != "", len(o.ips) > 0:
		return ""
	}
	return c.Namespace
}

// addressGrid returns the table of the rows. Only those that are also in detailed can have details of their owner.
func (o *showOptions) addressGrid(s snapshot.Snapshot, rows iter.Seq[view.AddressRow], detailed []view.AddressRow, hasSpaces, hasInventory bool) output.Grid {
	type row = view.AddressRow
	spaceTitle, spaceColumn := o.format.spaceTitle(), ""
	if hasSpaces {
		spaceColumn = " " + spaceTitle
	}
	c := columns[row]{
		"ADDRESS":   func(r row) string { return r.Address },
		"STATE":     row.TableState,
		"OWNER":     row.OwnerName,
		"NAMESPACE": func(r row) string { return r.Namespace },
		"TYPE":      func(r row) string { return r.Type },
		"NODE":      func(r row) string { return r.Node },
		"POOL":      func(r row) string { return r.Pool },
		"BLOCK":     func(r row) string { return r.Block },
		"AFFINITY":  func(r row) string { return r.Affinity },
		"NETWORK":   func(r row) string { return r.Network },
		"CONTAINER": func(r row) string { return view.ShortContainerID(r.ContainerID) },
		"IF":        func(r row) string { return r.IfName },
		"SINCE":     func(r row) string { return r.Since },
		"AGE":       func(r row) string { return formatAge(r.Since, s.At) },
		"VM":        func(r row) string { return r.VMDetails },
		spaceTitle:  func(r row) string { return r.AddressSpace },
		"CLAIM":     func(r row) string { return r.ResourceClaim },
		"STICKY":    func(r row) string { return r.StickyDetails },
		"MAC":       func(r row) string { return cmp.Or(r.InterfaceMAC, r.MAC) },
		"INTERFACE": func(r row) string { return r.InterfaceName },
		"SOURCE":    row.SourceName,
	}
	if o.format == formatNetBox {
		c["ADDRESS"], c["STATUS"], c["DESCRIPTION"] = netBoxAddress, netBoxStatus, netBoxDescription
		return c.lazyGrid("ADDRESS STATUS DESCRIPTION"+spaceColumn, keepRows(rows, isForNetBox))
	}
	details := "" // the columns that only some owners fill
	for _, title := range []string{"VM", "STICKY", "CLAIM"} {
		if slices.ContainsFunc(detailed, func(r row) bool { return c[title](r) != "" }) {
			details += " " + title
		}
	}
	var header string
	switch {
	case o.format == formatCSV:
		c["CONTAINER"] = func(r row) string { return r.ContainerID }
		header = "ADDRESS STATE OWNER NODE POOL SINCE NAMESPACE TYPE BLOCK AFFINITY NETWORK CONTAINER IF VM STICKY"
	case o.format == formatWide:
		header = "ADDRESS STATE OWNER NODE POOL SINCE TYPE BLOCK AFFINITY NETWORK CONTAINER IF" + details
	case o.isFlagForm && o.subject == subjectBorrowed:
		header = "ADDRESS OWNER NODE BLOCK AFFINITY POOL SINCE" + details
	case o.isFlagForm:
		header = "ADDRESS STATE OWNER CONTAINER IF NODE POOL SINCE" + details
	case o.subject == subjectBorrowed:
		header = "ADDRESS OWNER NODE AFFINITY POOL AGE"
	default:
		header = "ADDRESS STATE OWNER NODE POOL AGE"
	}
	switch {
	case o.format == formatCSV: // Scripts find a column by its position, so none depends on the rows.
		header += " " + spaceTitle + " MAC INTERFACE SOURCE"
	case hasInventory:
		header += spaceColumn + " MAC INTERFACE SOURCE"
	default:
		header += spaceColumn
	}
	g := c.lazyGrid(header, rows)
	for i, column := range g.Columns {
		switch column.Title {
		case "STATE":
			g.Columns[i].ColorOf = view.ColorOfState
		case "OWNER", "NODE", "AFFINITY":
			g.Columns[i].CanShrink = !o.isFlagForm
		}
	}
	return g
}

// isForNetBox is false for a free address, for which NetBox has no record.
func isForNetBox(r view.AddressRow) bool {
	return r.State != snapshot.StateFree && r.State != snapshot.StateUnmanaged
}

// netBoxAddress adds the prefix length that NetBox requires. That of a single host is right in every network.
func netBoxAddress(r view.AddressRow) string {
	addr, _ := netip.ParseAddr(r.Address) // The row was made of an address.
	return netip.PrefixFrom(addr, addr.BitLen()).String()
}

func netBoxStatus(r view.AddressRow) string {
	switch r.TableState() {
	case snapshot.StateAllocated:
		return "active"
	case snapshot.StateCooling, view.StickyLeaked:
		return "deprecated"
	}
	return "reserved"
}

func netBoxDescription(r view.AddressRow) string {
	return fitNetBoxDescription("Allod" + output.Prefixed(" pool ", r.Pool) + output.Prefixed(": ", r.OwnerName()) + output.Prefixed(" on ", r.Node))
}

// formatAge returns the time from a result of output.Time until now, as kubectl prints it.
func formatAge(since string, now time.Time) string {
	t, err := time.Parse(time.RFC3339, since)
	if err != nil {
		return ""
	}
	return duration.HumanDuration(max(now.Sub(t), 0))
}
