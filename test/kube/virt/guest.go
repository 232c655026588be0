// SPDX-License-Identifier: Apache-2.0

package virt

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/test/fixture"
)

// bridgeBinding takes the addresses and the MAC address from a launcher's eth0, and makes it a port of a bridge.
const bridgeBinding = `ip address flush eth0; ip link set eth0 address 02:00:00:00:00:01
	ip link add k6t up type bridge; ip link set eth0 master k6t; ip link set eth0 type bridge_slave learning off`

const plugGuest = `ip link set tap0 master k6t up`

// Lease is what KubeVirt's DHCP server tells a guest with the binding bridge.
type Lease struct {
	Address netip.Prefix
	Routes  []fixture.Route
}

// ReadLease derives the lease from a link of a launcher, by the rules of pkg/network/setup/netpod and
// pkg/network/dhcp in KubeVirt 1.8. The guest gets the first IPv4 address with its prefix length. It gets
// the IPv4 routes of the main table in the kernel's order, except that the default route comes last and
// the route to the address's own subnet is left out.
func ReadLease(launcher *fixture.Netns, link string) (Lease, error) {
	addrs, err := launcher.Addrs(link)
	if err != nil {
		return Lease{}, err
	}
	routes, err := launcher.Routes(link)
	if err != nil {
		return Lease{}, err
	}
	first := slices.IndexFunc(addrs, func(p netip.Prefix) bool { return p.Addr().Is4() })
	if first < 0 {
		return Lease{}, fmt.Errorf("launcher %s has no IPv4 address, so KubeVirt would offer no lease", launcher.Name)
	}
	var specific, defaults []fixture.Route
	for _, r := range routes {
		switch {
		case !r.Dst.Addr().Is4(), r.Dst == addrs[first].Masked():
		case r.Dst.Bits() == 0:
			defaults = append(defaults, r)
		default:
			specific = append(specific, r)
		}
	}
	return Lease{Address: addrs[first], Routes: append(specific, defaults...)}, nil
}

// BootGuest connects the empty namespace guest to a launcher's eth0, as the binding bridge does. The guest
// takes over the launcher's MAC address, and configures its own eth0 from KubeVirt's DHCP lease. BootGuest
// returns the guest's address.
func BootGuest(ctx context.Context, launcher, guest *fixture.Netns) (netip.Addr, error) {
	offer, err := ReadLease(launcher, "eth0")
	if err != nil {
		return netip.Addr{}, err
	}
	const addCable = `mac=$(ip -brief link show eth0 | awk '{print $3}'); ip link add tap0 type veth peer eth0 address "$mac" netns "$1"`
	if _, err := launcher.Run(ctx, addCable+"; "+bridgeBinding+"; "+plugGuest, guest.Path); err != nil {
		return netip.Addr{}, err
	}
	// A guest does not notice a migration, so the move of its cable must not flush its neighbours.
	// They do not expire either, so only an announcement can correct them.
	script := `ip link set eth0 up; cd /proc/sys/net
		echo 0 | tee */conf/eth0/*_evict_nocarrier; echo 3600 | tee */neigh/eth0/delay_first_probe_time`
	script += fmt.Sprintf("; ip address add %s dev eth0", offer.Address)
	for _, r := range offer.Routes {
		script += fmt.Sprintf("; ip route add %s dev eth0", r.Dst)
		if r.Via.IsValid() {
			script += fmt.Sprintf(" via %s", r.Via)
		}
	}
	_, err = guest.Run(ctx, script)
	return offer.Address.Addr(), err
}

// MoveGuest takes the guest of BootGuest from one launcher to another. The guest keeps its lease.
func MoveGuest(ctx context.Context, source, target *fixture.Netns) error {
	if _, err := source.Run(ctx, `ip link set tap0 netns "$1"`, target.Path); err != nil {
		return err
	}
	_, err := target.Run(ctx, bridgeBinding+"; "+plugGuest)
	return err
}
