// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode/utf8"
)

// MaxIPCooldown is the longest cooldown that may be configured.
const MaxIPCooldown = 1200 * time.Second

// longestGrace is the grace period if the stored one cannot be read. It is longer than any real
// grace period, and short enough to be added to a time.
const longestGrace = 100 * 365 * 24 * time.Hour

const maxVNI, maxPort = 1<<24 - 1, 1<<16 - 1

// maxNATExcept limits [Config.NATExcept], because each entry is a rule in the kernel of every node.
const maxNATExcept = 256

// maxEnforcerName is the greatest number of characters in [Config.NetworkPolicyEnforcer].
const maxEnforcerName = 64

// CIDRList is a list of CIDRs with commas between them. It is not a slice, so that a [Config] can be
// compared with ==. The zero value is the empty list.
type CIDRList string

// Items returns the text of each CIDR.
func (l CIDRList) Items() []string {
	if l == "" {
		return nil
	}
	return strings.Split(string(l), ",")
}

// Prefixes returns the CIDRs, or an error for the first one that is malformed.
func (l CIDRList) Prefixes() ([]netip.Prefix, error) {
	var prefixes []netip.Prefix
	for _, item := range l.Items() {
		p, err := netip.ParsePrefix(item)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%q is no CIDR such as 10.0.0.0/16", item)
		case p.Addr().Is4In6():
			return nil, fmt.Errorf("%v is an IPv4-mapped IPv6 CIDR; write it as IPv4", p)
		case p != p.Masked():
			return nil, fmt.Errorf("%v has host bits set; write %v", p, p.Masked())
		}
		prefixes = append(prefixes, p)
	}
	return prefixes, nil
}

// Validate returns an error for every rule that c breaks, joined. Each error begins with the
// path of the field in an IPAMConfiguration.
func (c Config) Validate() error {
	var errs []error
	f := c.findFaults()
	// A rule about two fields applies only if neither field has a fault of its own.
	areAffinityFieldsValid := f.StrictAffinity == "" && f.AutoAllocateBlocks == ""
	if areAffinityFieldsValid && !c.AutoAllocateBlocks && !c.StrictAffinity {
		f.AutoAllocateBlocks = "false needs spec.strictAffinity true: every address would be borrowed"
	}
	port := cmp.Or(c.WireGuardPort, DefaultWireGuardPort)
	arePortsValid := f.VXLANPort == "" && f.WireGuardPort == ""
	if arePortsValid && c.WireGuard.On() && port == cmp.Or(c.VXLANPort, DefaultVXLANPort) {
		f.WireGuardPort = fmt.Sprintf("%d is the port of VXLAN too; change spec.wireguardPort or spec.vxlanPort", port)
	}
	for _, of := range []struct{ field, fault string }{
		{"strictAffinity", f.StrictAffinity},
		{"autoAllocateBlocks", f.AutoAllocateBlocks},
		{"maxBlocksPerHost", f.MaxBlocksPerHost},
		{"kubeVirtVMAddressPersistence", f.KubeVirtVMAddressPersistence},
		{"ipCooldownSeconds", f.IPCooldown},
		{"leakGracePeriod", f.LeakGracePeriod},
		{"nodeNetwork", f.NodeNetwork},
		{"vxlanVNI", f.VXLANVNI},
		{"vxlanPort", f.VXLANPort},
		{"wireguard", f.WireGuard},
		{"wireguardPort", f.WireGuardPort},
		{"natExcept", f.NATExcept},
		{"networkPolicyEnforcer", f.NetworkPolicyEnforcer},
	} {
		if of.fault != "" {
			errs = append(errs, fmt.Errorf("spec.%s: %s", of.field, of.fault))
		}
	}
	return errors.Join(errs...)
}

// findFaults returns c.Faults and a fault for each field whose value is out of bounds.
func (c Config) findFaults() ConfigFaults {
	f := c.Faults
	if c.MaxBlocksPerHost < 0 {
		f.MaxBlocksPerHost = fmt.Sprintf("%d is negative; 0 means %d", c.MaxBlocksPerHost, DefaultMaxBlocksPerHost)
	}
	if c.IPCooldown < 0 || c.IPCooldown > MaxIPCooldown {
		f.IPCooldown = fmt.Sprintf("%v is outside 0 to %d seconds", c.IPCooldown, int(MaxIPCooldown.Seconds()))
	} else if c.IPCooldown%time.Second != 0 {
		f.IPCooldown = fmt.Sprintf("%v is not a whole number of seconds", c.IPCooldown)
	}
	if c.LeakGracePeriod < 0 {
		f.LeakGracePeriod = fmt.Sprintf("%v is negative; 0s turns the collection of leaked addresses off", c.LeakGracePeriod)
	}
	if n := c.NodeNetwork; n != "" && n != NetworkEnabled && n != NetworkDisabled {
		f.NodeNetwork = fmt.Sprintf("%q is neither %s nor %s", n, NetworkEnabled, NetworkDisabled)
	}
	if c.VXLANVNI < 0 || c.VXLANVNI > maxVNI {
		f.VXLANVNI = fmt.Sprintf("%d is outside 1 to %d; 0 means %d", c.VXLANVNI, maxVNI, DefaultVXLANVNI)
	}
	if c.VXLANPort < 0 || c.VXLANPort > maxPort {
		f.VXLANPort = fmt.Sprintf("%d is outside 1 to %d; 0 means %d", c.VXLANPort, maxPort, DefaultVXLANPort)
	}
	if m := c.WireGuard; m != "" && m != WireGuardDisabled && !m.On() {
		f.WireGuard = fmt.Sprintf("%q is not %s, %s or %s", m, WireGuardDisabled, WireGuardPreferred, WireGuardRequired)
	}
	if c.WireGuardPort < 0 || c.WireGuardPort > maxPort {
		f.WireGuardPort = fmt.Sprintf("%d is outside 1 to %d; 0 means %d", c.WireGuardPort, maxPort, DefaultWireGuardPort)
	}
	if except, err := c.NATExcept.Prefixes(); err != nil {
		f.NATExcept = err.Error()
	} else if len(except) > maxNATExcept {
		f.NATExcept = fmt.Sprintf("has %d entries; at most %d are allowed", len(except), maxNATExcept)
	}
	if n := utf8.RuneCountInString(c.NetworkPolicyEnforcer); n > maxEnforcerName {
		f.NetworkPolicyEnforcer = fmt.Sprintf("has %d characters; at most %d are allowed", n, maxEnforcerName)
	}
	return f
}

// Safe returns c in the form that stores return. If a field cannot be used, Faults has the reason. Three
// such fields also get a safe value: the default block limit, the longest cooldown, an endless grace
// period. So releases and the collector go on, and free nothing too early. Code that allocates addresses
// calls [Config.Validate] first.
func (c Config) Safe() Config {
	c.Faults = c.findFaults()
	if c.Faults.MaxBlocksPerHost != "" {
		c.MaxBlocksPerHost = 0
	}
	if c.Faults.IPCooldown != "" {
		c.IPCooldown = MaxIPCooldown
	}
	if c.Faults.LeakGracePeriod != "" {
		c.LeakGracePeriod = longestGrace
	}
	return c
}
