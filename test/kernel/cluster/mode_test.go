// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"fmt"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// mode has the settings that choose the tunnels.
type mode struct {
	tunnel    fixture.Encapsulation // of the pools: VXLAN or IPIP
	when      string                // Always, CrossSubnet or Never
	wireGuard string
}

var (
	never = mode{fixture.VXLAN, "Never", "Disabled"}
	vxlan = mode{fixture.VXLAN, "Always", "Disabled"}
	ipip  = mode{fixture.IPIP, "Always", "Disabled"}
)

func (m mode) crossSubnet() mode { return mode{m.tunnel, "CrossSubnet", m.wireGuard} }
func (m mode) preferred() mode   { return mode{m.tunnel, m.when, "Preferred"} }
func (m mode) required() mode    { return mode{m.tunnel, m.when, "Required"} }

func (m mode) String() string {
	return fmt.Sprintf("%sMode %s, WireGuard %s", m.tunnel, m.when, m.wireGuard)
}

// tunnelOf returns the tunnel of a family's pool. IPIP cannot carry IPv6.
func (m mode) tunnelOf(f fixture.Family) fixture.Encapsulation {
	if f == fixture.IPv6 {
		return fixture.VXLAN
	}
	return m.tunnel
}

// tunnels returns the tunnels that a node must have for a family.
func (m mode) tunnels(f fixture.Family) []fixture.Encapsulation {
	switch {
	case m.when == "Never":
		return nil
	case m.wireGuard == "Required":
		return []fixture.Encapsulation{fixture.WireGuard}
	case m.wireGuard == "Preferred":
		return []fixture.Encapsulation{fixture.WireGuard, m.tunnelOf(f)}
	}
	return []fixture.Encapsulation{m.tunnelOf(f)}
}

// between returns the form that the packets between two members must have.
func (m mode) between(a, b member, f fixture.Family) fixture.Encapsulation {
	if m.when == "Never" || m.when == "CrossSubnet" && m.wireGuard == "Disabled" && a.subnet == b.subnet {
		return fixture.Plain
	}
	return m.tunnels(f)[0]
}

var podRanges = map[fixture.Family]string{fixture.IPv4: "10.64.0.0/16", fixture.IPv6: "fd00:64::/112"}

// manifest returns the configuration and a pool for each family.
func (m mode) manifest(families []fixture.Family) string {
	text := lab.Configuration("nodeNetwork: Enabled, wireguard: " + m.wireGuard)
	for _, f := range families {
		text += lab.Pool(string(f[len("IP"):]), podRanges[f], fmt.Sprintf("natOutgoing: true, %sMode: %s", m.tunnelOf(f), m.when))
	}
	return text
}
