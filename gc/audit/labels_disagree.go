// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// checkLabels compares the stored labels of a block with the labels that its content calls
// for. The label for free space may promise more than there is: releases write it without
// knowing the reservations, and it only costs an assignment one read.
func (a *audit) checkLabels(b snapshot.Block, object problem.Subject) {
	want := b.Block
	space := a.spaceOf(b)
	promisesTooLittle := slices.Index(spaces, b.Space) < slices.Index(spaces, space)
	if promisesTooLittle {
		want.Space = space
	}
	wanted := v1alpha1.FromBlock(want).Labels
	if !a.isDefaultSpace() && !a.Embedded {
		wanted[v1alpha1.LabelAddressSpace] = a.AddressSpace
	}
	stored := maps.Clone(b.Labels)
	for _, labels := range []map[string]string{wanted, stored} { // a stored block may lack the labels of VMs
		maps.DeleteFunc(labels, func(key, _ string) bool { return strings.HasPrefix(key, v1alpha1.LabelVMPrefix) })
	}
	var diff []string
	for _, k := range slices.Sorted(maps.Keys(wanted)) {
		have, ok := stored[k]
		switch {
		case !ok:
			diff = append(diff, fmt.Sprintf("%s is missing, want %q", k, wanted[k]))
		case have != wanted[k]:
			diff = append(diff, fmt.Sprintf("%s is %q, want %q", k, have, wanted[k]))
		}
	}
	for _, k := range slices.Sorted(maps.Keys(stored)) {
		if _, ok := wanted[k]; !ok && v1alpha1.Own(k) {
			diff = append(diff, fmt.Sprintf("%s should not be set", k))
		}
	}
	if len(diff) > 0 {
		a.add(LabelsDisagree, object, "%s", strings.Join(diff, "; "))
	}
}

// spaces are the values of the label for free space. Each promises more than the one before.
var spaces = []block.Space{block.SpaceFull, block.SpaceReserved, block.SpaceCooling, block.SpaceFree}

// spaceOf returns the free space of b. Without a pool the label cannot be computed, and counts as
// right.
func (a *audit) spaceOf(b snapshot.Block) block.Space {
	u, ok := a.unassignable[b.Pool]
	if !ok {
		return b.Space
	}
	return b.Relabel(b.Pool, func(x netip.Addr) bool { return !u.Contains(x) }).Space
}
