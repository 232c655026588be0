// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// RangeRow is a range of a pool in the output of show, map and explain.
type RangeRow struct {
	Name      string   `json:"name,omitempty"`
	Addresses []string `json:"addresses"`
	Usage     `json:",inline"`
	// State is the status of the pool, or Full for a range of an active pool.
	State string `json:"state"`
	// AllowedUses are those of the pool unless the range has its own.
	AllowedUses       []pool.Use          `json:"allowedUses"`
	AssignmentMode    pool.AssignmentMode `json:"assignmentMode"`
	NamespaceSelector string              `json:"namespaceSelector,omitempty"`
	PodSelector       string              `json:"podSelector,omitempty"`
	ServiceSelector   string              `json:"serviceSelector,omitempty"`
}

func rangeRows(p pool.Pool, ranges []ipam.RangeUtilization, standing snapshot.Standing) (rows []RangeRow) {
	for _, u := range ranges {
		r := u.Range
		const overlapsCluster = false // The row of the pool says that.
		row := RangeRow{
			Name: r.Name, Usage: formatUsage(u.Usage), State: poolstate.Of(standing.Status, u.Available.Sign() == 0, overlapsCluster),
			AllowedUses: p.Spec.UsesOf(r), AssignmentMode: r.AssignmentMode,
			NamespaceSelector: r.NamespaceSelector, PodSelector: r.PodSelector, ServiceSelector: r.ServiceSelector,
		}
		for _, interval := range r.Addresses {
			row.Addresses = append(row.Addresses, string(interval))
		}
		rows = append(rows, row)
	}
	return rows
}

// nameRangeOf returns the name of the range of p that contains a, or "".
func nameRangeOf(p pool.Pool, a netip.Addr) string {
	r, _ := p.Spec.RangeOf(a)
	return r.Name
}

// Label returns the name of the range, or its addresses if it has none.
func (r RangeRow) Label() string { return cmp.Or(r.Name, plaintext.FirstFew(r.Addresses)) }

// Describe says in one line how full the range is.
func (r RangeRow) Describe() string {
	text := fmt.Sprintf("%s%s: %s of %s IPs in use", plaintext.FirstFew(r.Addresses), output.Prefixed(", range ", r.Name), r.Allocated, r.Usable())
	if r.Cooling != "0" {
		text += ", " + r.Cooling + " cooling down"
	}
	if r.State == poolstate.Full {
		text += ", full"
	}
	return text
}

// DescribeSelectors returns the selectors of the range with their names, or "".
func (r RangeRow) DescribeSelectors() string {
	all := output.Prefixed("; namespaceSelector ", r.NamespaceSelector) + output.Prefixed("; podSelector ", r.PodSelector) +
		output.Prefixed("; serviceSelector ", r.ServiceSelector)
	return strings.TrimPrefix(all, "; ")
}

// FullRanges returns the labels of the pool's ranges that are full.
func (r PoolRow) FullRanges() (labels []string) {
	for _, part := range r.Ranges {
		if part.State == poolstate.Full {
			labels = append(labels, part.Label())
		}
	}
	return labels
}

// DescribeEdit says that an edit of the pool is not in effect, and why, or returns "".
func (r PoolRow) DescribeEdit() string {
	return output.Prefixed("An edit of pool "+r.Name+" is not in effect, so its former settings apply: ", r.PendingEdit)
}

// JoinUses lists uses with sep between them.
func JoinUses(uses []pool.Use, sep string) string {
	names := make([]string, len(uses))
	for i, use := range uses {
		names[i] = string(use)
	}
	return strings.Join(names, sep)
}
