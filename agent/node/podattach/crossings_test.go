// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"
)

// This file crosses all sources of an IP. In each combination an earlier pod starts, the cluster changes, and the owner's
// next pod starts or is the target of a migration. Every ADD of that pod must obey plainRules. Those must never repeat the
// table in choice.Decide, because a copy would have the same mistakes. crossings_cluster_test.go has the cluster.

type ownerKind string

const (
	ordinaryPod          ownerKind = "an ordinary pod"
	stickyPod            ownerKind = "a sticky pod"
	podWithClaim         ownerKind = "a pod with an IPAMClaim"
	persistentVM         ownerKind = "a VM"
	vmWithClaim          ownerKind = "a VM with an IPAMClaim"
	vmWithoutPersistence ownerKind = "a VM without persistence"
)

func (o ownerKind) isVM() bool {
	return o == persistentVM || o == vmWithClaim || o == vmWithoutPersistence
}

// hasClaims reports whether each interface has an IPAMClaim of its own.
func (o ownerKind) hasClaims() bool { return o == podWithClaim || o == vmWithClaim }

func (o ownerKind) keepsIPs() bool { return o != ordinaryPod && o != vmWithoutPersistence }

// ipSource is what the interface under test asks for.
type ipSource struct {
	name            string
	named, reserved []netip.Addr
}

// keptIP says what the earlier pod has left.
type keptIP struct {
	name string
	// earlier are the interfaces of the earlier pod. The fields below are about the first of them.
	earlier []nic
	// reservedFor is the MAC address for which its IPv4 address has been reserved since, or "".
	reservedFor string
	// hadSource says that it had the MAC address and the ipSource of the interface under test.
	hadSource bool
	// isReordered says that a network in front of it has been removed since.
	isReordered bool
}

func (k keptIP) hasSpare() bool { return slices.ContainsFunc(k.earlier, removed.is) }

// hasSibling reports whether the next pod has a second interface on the network.
func (k keptIP) hasSibling() bool {
	return k.reservedFor == sibling.mac || slices.ContainsFunc(k.earlier, sibling.is)
}

type migrationKind string

// An interface that the earlier pod lacks is added by the migration, and one that the target lacks is unplugged by it.
const (
	noMigration        migrationKind = "a restart"
	plainMigration     migrationKind = "a migration"
	unrecordedGuest    migrationKind = "a migration of a guest whose last interface has no record"
	renamingMigration  migrationKind = "a migration that renames net1 to a hashed name"
	migrationAfterward migrationKind = "a migration after the unplugging"
)

type namedRange string

const (
	noRange          namedRange = "no range"
	rangeOfNetwork   namedRange = "the network's range"
	rangeOfNamespace namedRange = "the namespace's range"
)

type networkKind string

const (
	lanBesideOther networkKind = "a LAN beside another plugin"
	lanBesideAllod networkKind = "a LAN beside Allod's pod network"
	podNetwork     networkKind = "the pod network"
	lanWithProbe   networkKind = "a LAN with a probe"
	dualStackLAN   networkKind = "a dual-stack LAN"
)

var (
	tested  = nic{name: "tested", mac: "02:00:00:00:00:01"}
	removed = nic{name: "removed", mac: "02:00:00:00:00:02"}
	sibling = nic{name: "sibling", mac: "02:00:00:00:00:03"}

	ipSources = []ipSource{
		{name: "nothing"},
		{name: "a named IP", named: parseAddrs("10.1.0.140")},
		{name: "a reserved IP", reserved: parseAddrs("10.1.0.22")},
		{name: "two reserved IPs", reserved: parseAddrs("10.1.0.22", "10.1.0.21")},
		{name: "a reserved IP in a disabled pool", reserved: parseAddrs("10.2.0.22")},
		{name: "a named and a reserved IP", named: parseAddrs("10.1.0.140"), reserved: parseAddrs("10.1.0.22")},
	}
	keptIPs = []keptIP{
		{name: "nothing"},
		{name: "its own IP", earlier: []nic{tested}},
		{name: "the IP that it asks for", earlier: []nic{tested}, hadSource: true},
		{name: "its own IP, reserved for another machine", earlier: []nic{tested}, reservedFor: removed.mac},
		{name: "its own IP, reserved for a new interface", earlier: []nic{tested}, reservedFor: sibling.mac},
		{name: "its own IP from another position", earlier: []nic{tested}, isReordered: true},
		{name: "its own IP from another position, reserved for another machine", earlier: []nic{tested}, isReordered: true, reservedFor: removed.mac},
		{name: "its own IP and that of a second interface", earlier: []nic{tested, sibling}},
		{name: "a spare IP", earlier: []nic{removed}},
		{name: "a spare IP that it asks for", earlier: []nic{removed}, hadSource: true},
		{name: "a spare IP, reserved for another machine", earlier: []nic{removed}, reservedFor: removed.mac},
		{name: "a spare IP and its own", earlier: []nic{removed, tested}},
	}
)

// crossing is one combination.
type crossing struct {
	owner     ownerKind
	source    ipSource
	kept      keptIP
	migration migrationKind
	inRange   namedRange
	network   networkKind
	// readsReports says that the node can read which IPs the source of the migration reports. Direct mode cannot.
	readsReports bool
}

func (c crossing) String() string {
	text := fmt.Sprintf("%s on %s with %s asks for %s in %s, and has kept %s", c.owner, c.network, c.inRange, c.source.name, c.migration, c.kept.name)
	if c.readsReports {
		text += "; the source's report is known"
	}
	return text
}

// isPossible leaves out what cannot happen, and what is the same as another combination.
func (c crossing) isPossible() bool {
	hasSpare := c.kept.hasSpare()
	needsSecondLink := hasSpare || c.kept.isReordered || c.kept.hasSibling() || c.migration == renamingMigration
	switch {
	case c.migration != noMigration && !c.owner.isVM(), c.migration == noMigration && c.readsReports:
		return false
	case c.network == podNetwork && (needsSecondLink || (c.migration != noMigration && c.kept.earlier == nil)):
		return false
	case c.owner.hasClaims() && c.source.named != nil && c.kept.hasSibling(): // it would need "ips", which excludes a claim
		return false
	case c.migration == migrationAfterward:
		return hasSpare
	case c.migration == unrecordedGuest:
		return c.kept.earlier != nil && c.kept.earlier[len(c.kept.earlier)-1].is(tested) && !c.kept.isReordered
	case c.migration == renamingMigration:
		return c.kept.earlier != nil && !hasSpare && !c.kept.isReordered // KubeVirt cannot unplug a link that is called net1
	}
	return true
}

func listCrossings() (all []crossing) {
	for _, owner := range []ownerKind{ordinaryPod, stickyPod, podWithClaim, persistentVM, vmWithClaim, vmWithoutPersistence} {
		for _, source := range ipSources {
			for _, kept := range keptIPs {
				for _, migration := range []migrationKind{noMigration, plainMigration, unrecordedGuest, renamingMigration, migrationAfterward} {
					for _, inRange := range []namedRange{noRange, rangeOfNetwork, rangeOfNamespace} {
						for _, network := range []networkKind{lanBesideOther, lanBesideAllod, podNetwork, lanWithProbe, dualStackLAN} {
							all = append(all, crossing{owner, source, kept, migration, inRange, network, false}, crossing{owner, source, kept, migration, inRange, network, true})
						}
					}
				}
			}
		}
	}
	return slices.DeleteFunc(all, func(c crossing) bool { return !c.isPossible() })
}

// outcome is one ADD, with what an observer of the cluster knows about it.
type outcome struct {
	crossing
	nic nic
	// reservedFor has the MAC address of each reserved IP, and reserved has those of this interface.
	reservedFor map[netip.Addr]string
	reserved    []netip.Addr
	// had are the IPs of this interface in the earlier pod. inGuest are the same, if the guest still runs there.
	had, inGuest []netip.Addr
	// inUse are the IPs that the pod or its guest has on other interfaces, and spare those of a removed interface.
	inUse, spare []netip.Addr
	isDisabled   bool // secondCIDR is

	got, probed   []netip.Addr
	err           error
	before, after records
	// again is the answer to the same request once more.
	again      []netip.Addr
	errAgain   error
	afterAgain records
}

// asked returns the IPs that the interface names, or else the first one that is reserved for it.
func (o outcome) asked() []netip.Addr {
	if o.nic.named != nil {
		return o.nic.named
	}
	return o.reserved[:min(1, len(o.reserved))]
}

// isKept reports whether the owner was still recorded for all these IPs when the ADD began.
func (o outcome) isKept(addrs []netip.Addr) bool {
	return o.owner.keepsIPs() && addrs != nil && containsAll(slices.Collect(maps.Keys(o.before)), addrs)
}

func (o outcome) isReservedForOther(addr netip.Addr) bool {
	return o.reservedFor[addr] != "" && o.reservedFor[addr] != o.nic.mac
}

// looksLikeNewInterface reports a known limit. If a VM's link has another name after a restart, its record looks like that
// of a removed interface. So the VM does not get that IP if it is reserved for another MAC address.
func (o outcome) looksLikeNewInterface() bool {
	return o.owner == persistentVM && o.migration == noMigration && o.kept.isReordered && o.isReservedForOther(o.had[0])
}

// hasObstacle reports whether the ADD has a reason to fail.
func (o outcome) hasObstacle() bool {
	if o.nic.named != nil && o.inGuest != nil && !slices.Equal(o.nic.named, o.inGuest) {
		return true
	}
	if o.isKept(o.inGuest) {
		return false
	}
	isReported := o.migration == unrecordedGuest && o.readsReports && o.nic.named == nil
	if isReported && slices.ContainsFunc(o.inGuest, o.isReservedForOther) { // the guest can neither keep that IP nor change it
		return true
	}
	return slices.ContainsFunc(o.asked(), func(addr netip.Addr) bool {
		isOwners := slices.Contains(o.had, addr) && o.isKept(o.had)
		isOfOtherClaim := slices.Contains(o.spare, addr) && o.owner.hasClaims()
		isElsewhereInGuest := slices.Contains(o.inUse, addr) && o.migration != noMigration
		return isElsewhereInGuest || isOfOtherClaim || (o.isDisabled && secondCIDR.Contains(addr) && !isOwners)
	})
}

// plainRules hold for every ADD to which they apply.
var plainRules = []struct {
	name           string
	applies, holds func(o outcome) bool
}{
	{
		"an ADD with nothing in its way succeeds",
		func(o outcome) bool { return !o.hasObstacle() },
		func(o outcome) bool { return o.err == nil },
	},
	{
		"a failed ADD changes no record",
		func(o outcome) bool { return o.err != nil },
		func(o outcome) bool { return maps.Equal(o.before, o.after) },
	},
	{
		"a repeated ADD gives the same, and changes no record",
		func(outcome) bool { return true },
		func(o outcome) bool {
			return slices.Equal(o.got, o.again) && (o.err == nil) == (o.errAgain == nil) && maps.Equal(o.after, o.afterAgain)
		},
	},
	{
		"an interface that names no IP gets one of each family of its network",
		func(o outcome) bool { return o.err == nil && o.nic.named == nil },
		func(o outcome) bool {
			if o.network == dualStackLAN {
				return len(o.got) == 2 && o.got[0].Is4() && o.got[1].Is6()
			}
			return len(o.got) == 1 && o.got[0].Is4()
		},
	},
	{
		"a named IP is what the interface gets, or the ADD fails",
		func(o outcome) bool { return o.err == nil && o.nic.named != nil },
		func(o outcome) bool { return slices.Equal(o.got, o.nic.named) },
	},
	{
		"an interface with a reservation and nothing else gets no other IP",
		func(o outcome) bool {
			return o.err == nil && o.reserved != nil && o.nic.named == nil && o.inGuest == nil
		},
		func(o outcome) bool { return o.got[0] == o.reserved[0] },
	},
	{
		"no interface newly takes an IP that is reserved for another MAC address",
		func(o outcome) bool { return slices.ContainsFunc(o.got, o.isReservedForOther) },
		func(o outcome) bool { return slices.Contains(o.had, o.got[0]) },
	},
	{
		"no interface gets an IP that the pod or its guest has on another one, unless it asks for it",
		func(o outcome) bool { return o.err == nil && o.inUse != nil },
		func(o outcome) bool {
			return !slices.ContainsFunc(o.got, func(addr netip.Addr) bool { return slices.Contains(o.inUse, addr) && !slices.Contains(o.asked(), addr) })
		},
	},
	{
		"the IPs of a running guest never change without a refusal",
		func(o outcome) bool { return o.err == nil && o.isKept(o.inGuest) },
		func(o outcome) bool { return slices.Equal(o.got, o.inGuest) },
	},
	{
		"a guest on a LAN keeps the IP that its source reports, unless it names another or nothing is to stay the same",
		func(o outcome) bool {
			isToStay := o.owner.keepsIPs() || o.reserved != nil
			return o.err == nil && o.readsReports && o.network != podNetwork && o.inGuest != nil && !o.nic.isPlainEth0() && o.nic.named == nil && isToStay
		},
		func(o outcome) bool { return containsAll(o.got, o.inGuest) },
	},
	{
		"no ADD releases an IP of a running guest",
		func(o outcome) bool { return o.migration != noMigration && len(o.before) > 0 },
		func(o outcome) bool {
			return !slices.ContainsFunc(slices.Concat(o.inGuest, o.inUse), func(addr netip.Addr) bool { return o.before.has(addr) && !o.after.has(addr) })
		},
	},
	{
		"an interface that asks for nothing keeps its IPs, unless a new interface is to get one",
		func(o outcome) bool {
			return o.err == nil && len(o.asked()) == 0 && o.isKept(o.had) && o.reservedFor[o.had[0]] != sibling.mac && !o.looksLikeNewInterface()
		},
		func(o outcome) bool { return slices.Equal(o.got, o.had) },
	},
	{
		"an owner gets no further IP while it has an idle one",
		func(o outcome) bool {
			isIdle := o.isKept(o.spare) && o.reservedFor[o.spare[0]] == "" && !slices.Contains(o.inUse, o.spare[0])
			return o.err == nil && len(o.asked()) == 0 && isIdle && !o.owner.hasClaims()
		},
		func(o outcome) bool { return len(o.after) == len(o.before) },
	},
	{
		"an IP that nobody has asked for lies in the named range",
		func(o outcome) bool {
			return o.err == nil && o.inRange != noRange && len(o.asked()) == 0 && o.had == nil
		},
		func(o outcome) bool { return rangeCIDR.Contains(o.got[0]) || o.nic.isPlainEth0() },
	},
	{
		"an interface of the running guest is never probed",
		func(o outcome) bool { return o.network == lanWithProbe && o.inGuest != nil },
		func(o outcome) bool { return o.probed == nil },
	},
	{
		"any other interface probes an IP that had no record",
		func(o outcome) bool {
			return o.network == lanWithProbe && o.inGuest == nil && o.err == nil && !o.before.has(o.got[0])
		},
		func(o outcome) bool { return slices.Equal(o.probed, o.got) },
	},
	{
		"a routed eth0 gets no IP of a LAN pool",
		func(o outcome) bool { return o.err == nil && o.nic.link == "eth0" },
		func(o outcome) bool {
			if o.network == podNetwork {
				return !otherCIDR.Contains(o.got[0])
			}
			return otherCIDR.Contains(o.got[0])
		},
	},
}

func TestCrossingsOfTheSourcesOfAnIP(t *testing.T) {
	const maxShown = 3 // for each rule
	// The short form takes a few of the pairs of a range and a network, for each combination of the rest.
	const shortStep = 11
	crossings, applied, broken := listCrossings(), map[string]int{}, map[string]int{}
	results := map[string]string{}
	for i, c := range crossings {
		if testing.Short() && i%shortStep != 0 {
			continue
		}
		outcomes := play(t, c)
		results[c.String()] = describeOutcomes(outcomes)
		for _, o := range outcomes {
			for _, rule := range plainRules {
				if !rule.applies(o) {
					continue
				}
				applied[rule.name]++
				if rule.holds(o) {
					continue
				}
				if broken[rule.name]++; broken[rule.name] <= maxShown {
					t.Errorf("broken: %s\n%s\ninterface %s (%s) had %v, and got %v, %v; then %v, %v", rule.name, c, o.nic.name, o.nic.link, o.had, o.got, o.err, o.again, o.errAgain)
				}
			}
		}
	}
	t.Logf("%d combinations", len(crossings))
	compareWithRecord(t, results)
	for _, rule := range plainRules {
		t.Logf("%d of %d ADDs break: %s", broken[rule.name], applied[rule.name], rule.name)
		if applied[rule.name] == 0 {
			t.Errorf("applies to no ADD: %s", rule.name)
		}
	}
}

// play runs one combination, and returns its ADDs.
func play(t *testing.T, c crossing) []outcome {
	w := newCrossingCluster(t, c)
	asking := tested
	asking.named = c.source.named

	earlier := slices.Clone(c.kept.earlier)
	if c.kept.hadSource {
		earlier[0].mac, earlier[0].named = asking.mac, asking.named
		w.reserve(asking.mac, c.source.reserved...)
	}
	first := w.createPod("n1", earlier)
	if c.migration == unrecordedGuest {
		w.startWithOtherIPAM(first)
	} else {
		w.start(first)
	}

	if !c.kept.hadSource {
		w.reserve(asking.mac, c.source.reserved...)
	}
	if c.kept.reservedFor != "" {
		w.reserve(c.kept.reservedFor, first.ips[earlier[0].name][0])
	}
	w.disableSecondPool()
	switch c.migration {
	case noMigration:
		w.stop(first)
	case migrationAfterward:
		w.unplug(first, removed)
	default:
	}

	next := []nic{asking}
	if c.kept.hasSibling() {
		next = append(next, sibling)
	}
	return w.startObserved(w.createPod("n2", next))
}

func parseAddrs(texts ...string) (addrs []netip.Addr) {
	for _, text := range texts {
		addrs = append(addrs, netip.MustParseAddr(text))
	}
	return addrs
}

func containsAll(addrs, wanted []netip.Addr) bool {
	return !slices.ContainsFunc(wanted, func(addr netip.Addr) bool { return !slices.Contains(addrs, addr) })
}
