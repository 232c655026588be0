// SPDX-License-Identifier: Apache-2.0

package show

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// PoolList is the document of "show pools" in JSON and YAML.
type PoolList struct {
	Pools []view.PoolRow `json:"pools"`
	// BlocksWithoutPool are the blocks that no pool counts.
	BlocksWithoutPool []string `json:"blocksWithoutPool,omitempty"`
}

func (o *showOptions) listPools(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	if err := view.CheckPoolsExist(s, o.names...); err != nil {
		return listing{}, err
	}
	around, err := view.ReadSurroundings(cmd.Context(), st, s)
	if err != nil {
		return listing{}, err
	}
	rows := slices.DeleteFunc(view.PoolRows(s, around), func(r view.PoolRow) bool { return !o.isNamed(r.Name) || !o.isOfPool(r.Name) })
	list := PoolList{Pools: rows, BlocksWithoutPool: view.BlocksWithoutPool(s)}
	l := listing{document: list, grid: withSpaces(o.poolGrid(s, rows), o.format, rows, func(r view.PoolRow) string { return r.AddressSpace })}
	if ranges := o.rangeGrid(rows); len(ranges.Rows) > 0 && o.format.isForPeople() && !o.noHeaders {
		l.footer = "\n" + ranges.Text(output.TerminalOf(cmd.OutOrStdout()), true)
	}
	if len(s.Unreadable) == 0 {
		l.ifEmpty = view.NoPoolsAdvice(s, cli.Program(cmd))
	}
	if warning := view.DescribeBlocksWithoutPool(s, cli.Program(cmd)); warning != "" {
		l.notes = append(l.notes, warning)
	}
	if c, ok := st.Cluster(); ok && c.NodesError() != nil {
		l.notes = append(l.notes, "note: a pool that is shown as OK may overlap the nodes, because they cannot be listed: "+c.NodesError().Error())
	}
	asksForNetwork := false
	for _, r := range rows {
		if advice := r.Advice(cli.Program(cmd)); advice != "" && o.format.isForPeople() {
			l.notes = append(l.notes, advice)
		}
		if edit := r.DescribeEdit(); edit != "" {
			l.notes = append(l.notes, edit)
		}
		asksForNetwork = asksForNetwork || r.NATOutgoing || r.Tunnel != poolstate.NoTunnel
	}
	isNetworkOff := !s.Embedded && s.Settings().NodeNetwork != datastore.NetworkEnabled
	if asksForNetwork && isNetworkOff && o.format.isForPeople() {
		l.notes = append(l.notes, fmt.Sprintf("note: Allod sets up no new tunnel or NAT, because nodeNetwork is not Enabled. To enable it, run: %s configure --node-network Enabled", cli.Program(cmd)))
	}
	return l, nil
}

func (o *showOptions) poolGrid(s snapshot.Snapshot, rows []view.PoolRow) output.Grid {
	type row = view.PoolRow
	if o.format == formatNetBox {
		var cells [][]string
		for _, r := range rows {
			cells = append(cells, []string{r.CIDR, "container", "Allod pool " + r.Name})
		}
		return netBoxGrid(cells)
	}
	poolOf := func(r row) *v1alpha1.IPPool {
		p, _ := s.In(r.AddressSpace).Pool(r.Name)
		return v1alpha1.FromPool(p.WithSpec(p.Spec)) // without an edit that is not in effect
	}
	c := columns[row]{
		"POOL": func(r row) string { return r.Name },
		"CIDR": func(r row) string { return r.CIDR },
		"STATUS": func(r row) string {
			if len(r.NamedBy) > 0 {
				return r.State + " (for network " + strings.Join(r.NamedBy, ", ") + ")"
			}
			return r.State
		},
		"USABLE":    func(r row) string { return formatCount(o.format, r.Usable()) },
		"TUNNEL":    func(r row) string { return r.Tunnel },
		"NAT":       func(r row) string { return output.YesOrNo(r.NATOutgoing) },
		"NETWORK":   func(r row) string { return string(r.Network) },
		"BLOCKSIZE": func(r row) string { return "/" + strconv.Itoa(r.BlockSize) },
		"BLOCKS":    func(r row) string { return strconv.Itoa(r.Blocks) },
		"GATEWAY":   func(r row) string { return poolOf(r).Spec.Gateway },
		"USES": func(r row) string {
			var uses []string
			for _, use := range poolOf(r).Spec.AllowedUses {
				uses = append(uses, string(use))
			}
			return strings.Join(uses, ",")
		},
		"MODE":               func(r row) string { return string(poolOf(r).Spec.AssignmentMode) },
		"NODE_SELECTOR":      func(r row) string { return string(poolOf(r).Spec.NodeSelector) },
		"NAMESPACE_SELECTOR": func(r row) string { return string(poolOf(r).Spec.NamespaceSelector) },
	}
	addUsageColumns(c, o.format, func(r row) view.Usage { return r.Usage })
	header := "POOL CIDR STATUS TOTAL IN_USE COOLING RESERVED FREE TUNNEL NAT"
	if o.format.isForPeople() { // USABLE is the number that map, explain and kubectl show.
		header = "POOL CIDR STATUS USABLE IN_USE COOLING FREE EXCLUDED TUNNEL NAT NETWORK"
	}
	if o.format != formatTable {
		header += " BLOCKSIZE BLOCKS GATEWAY USES MODE NODE_SELECTOR NAMESPACE_SELECTOR"
	}
	hasRanges := slices.ContainsFunc(rows, func(r row) bool { return len(r.Ranges) > 0 })
	if o.format == formatCSV && hasRanges { // CSV has no room for a second table.
		c["RANGES"] = joinRanges
		header += " RANGES"
	}
	g := c.grid(header, rows)
	g.Columns[2].ColorOf = view.ColorOfState
	return g
}

// joinRanges returns the ranges of a pool for one cell, such as "10.0.0.8/29 shop=10.0.0.20-10.0.0.29,10.0.0.40".
func joinRanges(p view.PoolRow) string {
	var ranges []string
	for _, r := range p.Ranges {
		text := strings.Join(r.Addresses, ",")
		if r.Name != "" {
			text = r.Name + "=" + text
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, " ")
}

// rangeGrid returns a table with the ranges of the pools.
func (o *showOptions) rangeGrid(pools []view.PoolRow) output.Grid {
	type row struct {
		pool string
		view.RangeRow
	}
	var rows []row
	for _, p := range pools {
		for _, r := range p.Ranges {
			rows = append(rows, row{p.Name, r})
		}
	}
	c := columns[row]{
		"RANGE":     func(r row) string { return r.pool + output.Prefixed("/", r.Name) },
		"ADDRESSES": func(r row) string { return strings.Join(r.Addresses, ",") },
		"STATUS":    func(r row) string { return r.State },
		"USABLE":    func(r row) string { return formatCount(o.format, r.Usable()) },
		"USES":      func(r row) string { return view.JoinUses(r.AllowedUses, ",") },
		"MODE":      func(r row) string { return string(r.AssignmentMode) },
		"SELECTORS": row.DescribeSelectors,
	}
	addUsageColumns(c, o.format, func(r row) view.Usage { return r.Usage })
	header := "RANGE ADDRESSES STATUS USABLE IN_USE COOLING FREE EXCLUDED"
	if o.format == formatWide {
		header += " USES MODE SELECTORS"
	}
	g := c.grid(header, rows)
	g.Columns[1].CanShrink = o.format == formatTable
	g.Columns[2].ColorOf = view.ColorOfState
	return g
}

// addUsageColumns adds the columns of a view.Usage.
func addUsageColumns[R any](c columns[R], f format, usageOf func(R) view.Usage) {
	c["TOTAL"] = func(r R) string { return formatCount(f, usageOf(r).Capacity) }
	c["IN_USE"] = func(r R) string { return usageOf(r).Allocated }
	c["COOLING"] = func(r R) string { return usageOf(r).Cooling }
	c["RESERVED"] = func(r R) string { return formatCount(f, usageOf(r).Reserved) }
	c["EXCLUDED"] = c["RESERVED"] // Tables with TOTAL have the name of the JSON field.
	c["FREE"] = func(r R) string { return formatCount(f, usageOf(r).Available) }
}

// formatCount rounds the huge counts of IPv6 for the default table. All other formats get the exact number.
func formatCount(f format, decimal string) string {
	n, isNumber := new(big.Int).SetString(decimal, 10)
	if f != formatTable || !isNumber {
		return decimal
	}
	return poolstate.Count(n)
}

// BlockList is the document of "show blocks" in JSON and YAML.
type BlockList struct {
	Blocks []view.BlockRow `json:"blocks"`
}

func (o *showOptions) listBlocks(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	type row = view.BlockRow
	rows := slices.DeleteFunc(view.BlockRows(s, view.NewSurroundings(cmd.Context(), st)), func(r row) bool {
		isOnNode := o.node == "" || r.Affinity == block.Host(o.node).String()
		return !isOnNode || !o.isOfPool(r.Pool)
	})
	l := listing{document: BlockList{Blocks: rows}}
	if !o.isFlagForm {
		l.ifEmpty = "No blocks found" + o.describeFilters() + ". A node claims a block when it needs its first address."
	}
	c := columns[row]{
		"BLOCK":    func(r row) string { return r.CIDR },
		"POOL":     func(r row) string { return r.Pool },
		"AFFINITY": func(r row) string { return r.Affinity },
		"NODE":     func(r row) string { return strings.TrimPrefix(r.Affinity, string(block.HostAffinity)+":") },
		"CLAIMED":  func(r row) string { return r.ClaimedAt },
		"AGE":      func(r row) string { return formatAge(r.ClaimedAt, s.At) },
	}
	addUsageColumns(c, o.format, func(r row) view.Usage { return r.Usage })
	switch {
	case o.format == formatNetBox:
		var cells [][]string
		for _, r := range rows {
			cells = append(cells, []string{r.CIDR, "active", "Allod block of " + cmp.Or(c["NODE"](r), "no node") + ", pool " + r.Pool})
		}
		l.grid = netBoxGrid(cells)
	case o.format != formatTable:
		l.grid = c.grid("BLOCK POOL NODE TOTAL IN_USE COOLING RESERVED FREE CLAIMED", rows)
	case o.isFlagForm:
		l.grid = c.grid("BLOCK AFFINITY TOTAL IN_USE COOLING RESERVED FREE POOL CLAIMED", rows)
	default:
		l.grid = c.grid("BLOCK POOL NODE IN_USE COOLING FREE AGE", rows)
		l.grid.Columns[2].CanShrink = true
	}
	l.grid = withSpaces(l.grid, o.format, rows, func(r row) string { return r.AddressSpace })
	return l, nil
}
