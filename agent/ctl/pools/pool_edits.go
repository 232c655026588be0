// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// AnnounceResizes says for each pool whose CIDR changes what else has to change with it.
func AnnounceResizes(p *output.Progress, done []Applied) {
	for _, a := range done {
		if a.resize == "" {
			continue
		}
		p.Say("note: %s changes %s. Running pods keep their prefix length. Allod cannot change these for you:", a.Ref, a.resize)
		p.Say("- kube-proxy's clusterCIDR (--cluster-cidr), if the pool is the pod network")
		p.Say("- routers, and programs that announce the addresses, such as MetalLB or a BGP speaker")
		p.Say("- the address of a bridge that you configured yourself. With isGateway, the next ADD on each node updates the gateway")
	}
}

// noteHoldersOutsideRanges says how many owners have an address outside the new ranges of a pool.
func noteHoldersOutsideRanges(done []Applied, s snapshot.Snapshot, pools []pool.Pool) {
	reserved := pool.IndexReservations(s.AllReservations())
	for _, p := range pools {
		a := resultOfPool(done, p.Name)
		if a == nil || !a.HasNewAddresses {
			continue
		}
		outside, space := 0, s.WithReservations(reserved.Narrow(p.Spec.CIDR)).In(p.Spec.AddressSpace)
		isOfHost := func(at snapshot.Place) bool {
			return len(pool.ListEntriesOfAddr(space.Reservations, at.Addr)) > 0
		}
		for _, b := range space.Blocks {
			if p.Spec.CIDR.Overlaps(b.CIDR) {
				outside += len(slices.DeleteFunc(b.OutsideRanges(p), isOfHost))
			}
		}
		if outside > 0 {
			a.Notes = append(a.Notes, problem.Textf(`has %s in use outside its ranges. The owners keep their IPs. `+
				`But a pod that asks for such an IP cannot start again, unless it is sticky. To list them, run "%s"`, output.Count(outside, "IP"), problem.OwnCommand("check")))
		}
	}
}

// warnOfOtherSpaces warns about each applied reservation that contains addresses of a pool in another address
// space, to which it does not apply. It stays silent if that pool never assigns these addresses anyway, or if the reservation
// names an address space with a pool for it.
func warnOfOtherSpaces(done []Applied, pools []pool.Pool, reservations []pool.Reservation) {
	for _, r := range reservations {
		a := resultOfReservation(done, r.Name)
		if a == nil {
			continue
		}
		cidrs := r.Prefixes()
		isMeant := func(p pool.Pool) bool {
			return p.Spec.AddressSpace == r.AddressSpace && slices.ContainsFunc(cidrs, p.Spec.CIDR.Overlaps)
		}
		if r.AddressSpace != "" && slices.ContainsFunc(pools, isMeant) {
			continue
		}
		var wanted []pool.Occupied
		for _, cidr := range cidrs {
			wanted = append(wanted, pool.Occupied{CIDR: cidr})
		}
		for _, p := range pools {
			if p.Spec.AddressSpace == r.AddressSpace || len(p.Collisions(pool.NewUnassignable(p, reservations), wanted)) == 0 {
				continue
			}
			setting := "without spec.addressSpace"
			if p.Spec.AddressSpace != "" {
				setting = "with spec.addressSpace: " + p.Spec.AddressSpace
			}
			a.Risks = append(a.Risks, fmt.Sprintf("does not apply to pool %s (%v), which is in another address space. "+
				"To cover the addresses there, create a reservation %s", p.Name, p.Spec.CIDR, setting))
		}
	}
}

// warnOfMACReservations warns about the applied MAC reservations whose interfaces will not get their IPs.
func warnOfMACReservations(done []Applied, pools []pool.Pool, reservations []pool.Reservation) {
	bySpace := map[string]*pool.ReservationIndex{}
	for _, r := range reservations {
		a := resultOfReservation(done, r.Name)
		if a == nil {
			continue
		}
		if bySpace[r.AddressSpace] == nil {
			isOfOtherSpace := func(o pool.Reservation) bool { return o.AddressSpace != r.AddressSpace }
			bySpace[r.AddressSpace] = pool.IndexReservations(slices.DeleteFunc(slices.Clone(reservations), isOfOtherSpace))
		}
		// A conflict counts for the later reservation, so the applied one goes last.
		others := slices.DeleteFunc(bySpace[r.AddressSpace].Narrow(r.Prefixes()...), func(o pool.Reservation) bool { return o.Name == r.Name })
		for _, f := range permit.FindReservationFaults(append(others, r), pools) {
			if f.Reservation == r.Name {
				a.Risks = append(a.Risks, "has a MAC reservation that does not apply: "+f.What)
			}
		}
	}
}

// checkNoListIsReplaced refuses MAC reservations that would replace a stored list with which the applied ones share nothing.
// That is another list under the same name, as a second import makes by default.
func checkNoListIsReplaced(stored, applied []pool.Reservation) error {
	macs, addrs, hasList := map[string]bool{}, map[netip.Addr]bool{}, map[string]bool{}
	for _, r := range applied {
		for _, e := range pool.ListMACEntries(r) {
			macs[e.MAC], addrs[e.Addr], hasList[r.Name] = true, true, true
		}
	}
	var errs []error
	for _, r := range stored {
		entries := pool.ListMACEntries(r)
		if !hasList[r.Name] || len(entries) == 0 || slices.ContainsFunc(entries, func(e pool.MACEntry) bool { return macs[e.MAC] || addrs[e.Addr] }) {
			continue
		}
		ref := store.Ref{Kind: store.KindReservation, Name: r.Name}
		errs = append(errs, cli.WithSteps(
			fmt.Errorf("%s: it has other machines, which would all lose their MAC reservations, such as that of %s", ref, entries[0].Addr),
			problem.Textf(`to keep both lists, give the new one another name; "%s" has the flag --name`, problem.OwnCommand("import")),
			problem.Textf(`to replace the stored list, first run "%s"`, problem.OwnCommand("delete %s", ref.String()))))
	}
	return errors.Join(errs...)
}

// checkNoSelectorIsDropped refuses MAC reservations without a namespaceSelector in place of ones that have it, as a second import
// without that flag makes. A warning would come after other namespaces have got access to the IPs.
func checkNoSelectorIsDropped(stored, applied []pool.Reservation) error {
	var errs []error
	for _, r := range stored {
		isOpened := func(next pool.Reservation) bool {
			return next.Name == r.Name && len(next.Hosts) > 0 && next.NamespaceSelector == ""
		}
		if r.NamespaceSelector == "" || !slices.ContainsFunc(applied, isOpened) {
			continue
		}
		lift := problem.KubectlCommand(`patch ipreservations.ipam.allod.io %s --type merge -p '{"spec":{"namespaceSelector":null}}'`, r.Name)
		errs = append(errs, cli.WithSteps(
			fmt.Errorf("%s: it would lose its namespaceSelector %q, and every namespace could take its IPs", store.Ref{Kind: store.KindReservation, Name: r.Name}, r.NamespaceSelector),
			problem.Textf(`to keep the limit, add spec.namespaceSelector to the manifest; "%s" has the flag --namespace-selector`, problem.OwnCommand("import")),
			problem.Textf("to lift it, run %s first", lift)))
	}
	return errors.Join(errs...)
}

// warnOfDroppedIPs warns about the IPs that lose their MAC reservations. apply replaces an object as a whole, and a new
// export lacks each machine that is switched off. It also lacks the CIDRs that were added by hand.
func warnOfDroppedIPs(done []Applied, before, after []pool.Reservation) {
	type ip struct {
		addressSpace string
		addr         netip.Addr
	}
	stays := map[ip]bool{}
	for _, r := range after {
		for _, e := range pool.ListMACEntries(r) {
			stays[ip{r.AddressSpace, e.Addr}] = true
		}
	}
	for _, r := range before {
		a := resultOfReservation(done, r.Name)
		if a == nil {
			continue
		}
		for _, e := range pool.ListMACEntries(r) {
			if !stays[ip{r.AddressSpace, e.Addr}] && !e.Addr.IsLinkLocalUnicast() {
				a.Risks = append(a.Risks, fmt.Sprintf("drops a MAC reservation: %s is no longer reserved for %s", e.Addr, e))
			}
		}
		hasOnlyHosts := func(next pool.Reservation) bool { return next.Name == r.Name && len(next.CIDRs) == 0 }
		if len(r.CIDRs) > 0 && slices.ContainsFunc(after, hasOnlyHosts) {
			a.Risks = append(a.Risks, fmt.Sprintf("drops all its reservedCIDRs, such as %s", r.CIDRs[0]))
		}
	}
}
