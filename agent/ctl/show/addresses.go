// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/snapshot"
)

// AddressList is the document of "show addresses" in JSON and YAML.
type AddressList struct {
	Addresses []view.AddressRow `json:"addresses"`
}

// listAddresses lists the subjects addresses and borrowed.
func (o *showOptions) listAddresses(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	var rows []view.AddressRow
	switch {
	case len(o.ips) > 0:
		for _, ip := range o.ips {
			rows = append(rows, view.RowsOfAddress(s, ip)...)
		}
	case o.subject == subjectBorrowed:
		rows = view.BorrowedRows(s)
	default:
		rows = view.AddressRows(s)
	}
	rows = slices.DeleteFunc(rows, func(r view.AddressRow) bool {
		isOnNode := o.node == "" || r.Node == o.node || r.AlternateOrZero().Node == o.node
		isSelected := o.isOfPool(r.Pool) || o.isOfPool(r.Pool+output.Prefixed("/", r.Range))
		return !isOnNode || !isSelected
	})
	inAllNamespaces := len(rows)
	namespace := o.chooseNamespace(st)
	rows = slices.DeleteFunc(rows, func(r view.AddressRow) bool { return namespace != "" && r.Namespace != namespace })
	if err := addOwnerStates(s, cmd, st, rows); err != nil {
		return listing{}, err
	}
	if err := addGroupMembers(cmd, st, rows); err != nil {
		return listing{}, err
	}

	l := listing{document: AddressList{Addresses: rows}, grid: o.addressGrid(s, rows)}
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
	isPartialExport := o.namespace == "" && !o.format.isForPeople() && len(rows) > 0 && len(rows) < inAllNamespaces
	if isPartialExport {
		l.notes = append(l.notes, fmt.Sprintf("note: this is only namespace %s (%d of %d addresses). Use -A for all namespaces.", namespace, len(rows), inAllNamespaces))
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

func (o *showOptions) addressGrid(s snapshot.Snapshot, rows []view.AddressRow) output.Grid {
	type row = view.AddressRow
	spaceOf := func(r row) string { return r.AddressSpace }
	if o.format == formatNetBox {
		// NetBox has no record for a free address.
		rows = slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.State == snapshot.StateFree || r.State == snapshot.StateUnmanaged })
		return withSpaces(netBoxGrid("ADDRESS", netBoxAddresses(rows)), o.format, rows, spaceOf)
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
		"STICKY":    func(r row) string { return r.StickyDetails },
	}
	details := "" // the columns that only some owners fill
	for _, title := range []string{"VM", "STICKY"} {
		if slices.ContainsFunc(rows, func(r row) bool { return c[title](r) != "" }) {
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
	g := c.grid(header, rows)
	for i, column := range g.Columns {
		switch column.Title {
		case "STATE":
			g.Columns[i].ColorOf = view.ColorOfState
		case "OWNER", "NODE", "AFFINITY":
			g.Columns[i].CanShrink = !o.isFlagForm
		}
	}
	return withSpaces(g, o.format, rows, spaceOf)
}

// netBoxAddresses returns the rows for netBoxGrid. NetBox requires a prefix length, and that of a single host is
// right in every network.
func netBoxAddresses(rows []view.AddressRow) (cells [][]string) {
	for _, r := range rows {
		status := "reserved"
		switch r.TableState() {
		case snapshot.StateAllocated:
			status = "active"
		case snapshot.StateCooling, view.StickyLeaked:
			status = "deprecated"
		}
		addr, _ := netip.ParseAddr(r.Address) // The row was made of an address.
		description := "Allod" + output.Prefixed(" pool ", r.Pool) + output.Prefixed(": ", r.OwnerName()) + output.Prefixed(" on ", r.Node)
		cells = append(cells, []string{netip.PrefixFrom(addr, addr.BitLen()).String(), status, description})
	}
	return cells
}

// formatAge returns the time from a result of output.Time until now, as kubectl prints it.
func formatAge(since string, now time.Time) string {
	t, err := time.Parse(time.RFC3339, since)
	if err != nil {
		return ""
	}
	return duration.HumanDuration(max(now.Sub(t), 0))
}
