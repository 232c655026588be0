// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam/pool"
)

// spaceNameOf returns the name of the address space for a network_name. Different names get different spaces.
func spaceNameOf(scope string) string {
	if pool.ValidateAddressSpace("", scope) == nil {
		return scope
	}
	sum := sha256.Sum256([]byte(scope))
	return fmt.Sprintf("%s-%x", migrations.ShortName(scope), sum[:4])
}

// assignSpaces gives each network and each IPPool its address space. All networks with one network_name are in one
// space, because they share their IPPools.
func (w *world) assignSpaces() {
	spaces := map[string]string{} // by network_name
	for _, p := range w.madePools() {
		spaces[p.Spec.AddressSpace] = p.Spec.AddressSpace // its networks may have been deleted
	}
	isChosen := map[string]bool{}
	for _, n := range w.networks {
		if !isChosen[n.scope] {
			spaces[n.scope], isChosen[n.scope] = w.chooseSpace(n.scope), true
		}
	}
	for _, n := range w.networks {
		n.space = spaces[n.scope]
	}
	for _, p := range w.ipPools {
		switch {
		case len(p.users) > 0:
			p.space = p.users[0].space
		case !p.canReopen():
			// Only the name of the IPPool tells its network_name. The longest one that fits is the most likely.
			longest := ""
			for scope := range spaces {
				if len(scope) > len(longest) && strings.HasPrefix(p.name, scope+"-") {
					longest = scope
				}
			}
			p.space = spaces[longest]
		}
	}
}

// chooseSpace returns the address space for the networks with a network_name. They get a space of their own only if
// a network with another network_name has some of their addresses. A choice that a move has written stays, whichever
// networks are added or deleted, because the records of the addresses in use are in that space (INV-2).
func (w *world) chooseSpace(scope string) string {
	hasScope := func(n *network) bool { return n.scope == scope }
	for _, p := range w.ipPools {
		if p.canReopen() && slices.ContainsFunc(p.users, hasScope) {
			return p.space
		}
	}
	own := filter(w.networks, hasScope)
	if i := slices.IndexFunc(own, func(n *network) bool { return n.moved }); i >= 0 {
		return addressSpaceOf(configOf(own[i].object))
	}
	space := spaceNameOf(scope)
	hasPool := slices.ContainsFunc(w.madePools(), func(p pool.Pool) bool { return p.Spec.AddressSpace == space })
	isRival := func(other *network) bool { return !hasScope(other) && slices.ContainsFunc(own, other.sharesSubnetWith) }
	if hasPool || slices.ContainsFunc(w.networks, isRival) {
		return space
	}
	return ""
}

func (n *network) sharesSubnetWith(other *network) bool {
	return slices.ContainsFunc(other.spans, func(s span) bool { return n.spanIn(s.cidr).usable != nil })
}

// madePools returns the pools that a move from whereabouts has made, in all address spaces, without the shared ones.
func (w *world) madePools() []pool.Pool {
	return filter(w.allod.AllPools(), func(p pool.Pool) bool {
		return migration.SourceOf(p) == migration.Whereabouts && p.Spec.AssignmentMode == pool.Manual && !hasServiceRanges(p)
	})
}
