// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func describePersistence(config datastore.Config, o block.Owner) choice.Persistence {
	return choice.Persistence{IsDisabled: !config.KubeVirtVMAddressPersistence, HasClaim: o.Keeper != ""}
}

// IsPersistent reports whether a VM's next launcher would get addr from the VM, instead of being served like an ordinary pod.
// o is the owner of addr, and named are the static IPs of that launcher. It assumes that a MAC reservation of addr is the VM's.
func IsPersistent(addr netip.Addr, o block.Owner, named []netip.Addr, config datastore.Config, reservations []pool.Reservation) bool {
	facts := choice.InterfaceFacts{Persistence: describePersistence(config, o)}
	facts.Persistence.IsNamedInUse = slices.Contains(named, addr)
	if len(pool.ListEntriesOfAddr(reservations, addr)) > 0 {
		facts.Fixed = []choice.FixedIP{{Addr: addr, Source: choice.Reserved}}
	}
	return !facts.LacksPersistence()
}
