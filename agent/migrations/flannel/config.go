// SPDX-License-Identifier: Apache-2.0

// Package flannel reads Flannel's configuration, the annotations of its nodes, and its files on a node.
// Flannel has no allocator of its own: its CNI plugin calls a bridge with host-local. The package does
// no I/O.
package flannel

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/agent/kube/flannelnode"
)

// The backends that a move can continue.
const (
	VXLAN  = flannelnode.VXLAN
	HostGW = "host-gw"
)

// ConfigKey is the key of Flannel's ConfigMap with the text of a Config.
const ConfigKey = "net-conf.json"

// Config is Flannel's configuration for the cluster.
type Config struct {
	Networks []netip.Prefix `json:"networks"` // one or two, IPv4 first
	Backend  string         `json:"backend"`
	VNI      int            `json:"vni,omitempty"`
	Port     int            `json:"port,omitempty"`
	Direct   bool           `json:"direct,omitempty"` // nodes of one subnet use no tunnel
	GBP      bool           `json:"gbp,omitempty"`    // the VXLAN header has the extension GBP
}

// ParseConfig parses net-conf.json, and fills in Flannel's defaults. It refuses other backends by name.
func ParseConfig(text []byte) (Config, error) {
	raw := struct {
		Network, IPv6Network   string
		EnableIPv4, EnableIPv6 bool
		Backend                struct {
			Type               string
			VNI, Port          int
			DirectRouting, GBP bool
		}
	}{EnableIPv4: true}
	if err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), &raw); err != nil {
		return Config{}, fmt.Errorf("it is not Flannel's JSON: %w", err)
	}
	const defaultBackend, defaultVNI, kernelsPort = "udp", 1, 8472
	c := Config{Backend: cmp.Or(raw.Backend.Type, defaultBackend), Direct: true}
	switch b := raw.Backend; c.Backend {
	case HostGW:
	case VXLAN:
		c.VNI = cmp.Or(b.VNI, defaultVNI)
		c.Port = cmp.Or(b.Port, kernelsPort)
		c.Direct = b.DirectRouting
		c.GBP = b.GBP
	default:
		return Config{}, fmt.Errorf("the backend is %q, and Allod can take over only from %s and %s", c.Backend, VXLAN, HostGW)
	}
	for _, n := range []struct {
		key, text   string
		enabled, v4 bool
	}{{"Network", raw.Network, raw.EnableIPv4, true}, {"IPv6Network", raw.IPv6Network, raw.EnableIPv6, false}} {
		if !n.enabled {
			continue
		}
		network, err := netip.ParsePrefix(n.text)
		if err != nil || network.Addr().Is4() != n.v4 || network.Addr().Is4In6() {
			return Config{}, fmt.Errorf("%s %q is not a CIDR of its family", n.key, n.text)
		}
		c.Networks = append(c.Networks, network.Masked())
	}
	if c.Networks == nil {
		return Config{}, errors.New("it enables neither IPv4 nor IPv6")
	}
	return c, nil
}

// Links returns the names of Flannel's VXLAN links, in the order of the networks.
func (c Config) Links() (names []string) {
	for _, n := range c.Networks {
		switch {
		case c.Backend != VXLAN:
		case n.Addr().Is4():
			names = append(names, fmt.Sprintf("flannel.%d", c.VNI))
		default:
			names = append(names, fmt.Sprintf("flannel-v6.%d", c.VNI))
		}
	}
	return names
}

// Subnets returns a node's range in each network. Flannel ignores a pod CIDR of a family that is off.
func (c Config) Subnets(podCIDRs []string) (subnets []netip.Prefix, err error) {
	for _, network := range c.Networks {
		subnet, found := findSubnet(network, podCIDRs)
		if !found {
			return nil, fmt.Errorf("its spec.podCIDRs %v have no range in Flannel's network %s", podCIDRs, network)
		}
		subnets = append(subnets, subnet)
	}
	return subnets, nil
}

// findSubnet returns the first pod CIDR that lies in network and has at least four addresses.
func findSubnet(network netip.Prefix, podCIDRs []string) (netip.Prefix, bool) {
	for _, text := range podCIDRs {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			continue
		}
		isInside := network.Contains(p.Addr()) && p.Bits() >= network.Bits()
		if isInside && p.Bits() <= p.Addr().BitLen()-2 {
			return p.Masked(), true
		}
	}
	return netip.Prefix{}, false
}
