// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// maxFormerNames limits [Pool.FormerNames]; the oldest are forgotten.
const maxFormerNames = 32

// FindMeant returns the pools that the reference want names. If there is none, it returns those that have taken over from
// the pool that want named, by a rename or a split. They serve no new request for want, but its owner keeps its address in them.
func FindMeant(pools []Pool, want string) []Pool {
	var named, successors []Pool
	name, _ := SplitReference(want)
	cidr, _ := netip.ParsePrefix(want) // for a name this is the zero Prefix, which contains nothing
	isNamed, whyMalformed := parsePoolReference(want)
	for _, p := range pools {
		isInFormerCIDR := p.Succeeds != "" && cidr.Contains(p.Spec.CIDR.Addr())
		switch {
		case whyMalformed == "" && isNamed(p):
			named = append(named, p)
		case isInFormerCIDR, slices.Contains(p.listFormerNames(), name):
			successors = append(successors, p)
		}
	}
	if len(named) > 0 {
		return named
	}
	return successors
}

// listFormerNames returns FormerNames. A stored part of a split pool may have none, but its name ends in its number.
func (p Pool) listFormerNames() []string {
	if len(p.FormerNames) > 0 || p.Succeeds == "" {
		return p.FormerNames
	}
	var names []string
	for name := p.Name; ; { // A part may have been split again.
		i := strings.LastIndex(name, "-")
		if _, err := strconv.Atoi(name[i+1:]); i < 0 || err != nil {
			return names
		}
		name = name[:i]
		names = slices.Insert(names, 0, name)
	}
}

// formerNamesOfSuccessor returns the FormerNames of a pool that takes over from p.
func (p Pool) formerNamesOfSuccessor() []string {
	names := slices.DeleteFunc(slices.Clone(p.listFormerNames()), func(name string) bool { return name == p.Name })
	names = append(names, p.Name)
	return names[max(0, len(names)-maxFormerNames):]
}
