// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/labels"
)

// The prefix lengths a block may have, by family. Larger blocks would outgrow
// etcd's object limit.
const (
	minBlockSize4, maxBlockSize4, defaultBlockSize4 = 24, 32, 26
	minBlockSize6, maxBlockSize6, defaultBlockSize6 = 120, 128, 122
)

// unusableRanges lists the ranges that no pool may overlap.
var unusableRanges = []struct {
	cidr netip.Prefix
	what string
}{
	{netip.MustParsePrefix("0.0.0.0/8"), "unspecified"},
	{netip.MustParsePrefix("127.0.0.0/8"), "loopback"},
	{netip.MustParsePrefix("169.254.0.0/16"), "link-local"},
	{netip.MustParsePrefix("224.0.0.0/4"), "multicast"},
	{netip.MustParsePrefix("255.255.255.255/32"), "broadcast"},
	{netip.MustParsePrefix("::/128"), "unspecified"},
	{netip.MustParsePrefix("::1/128"), "loopback"},
	{netip.MustParsePrefix("fe80::/10"), "link-local"},
	{netip.MustParsePrefix("ff00::/8"), "multicast"},
	{mapped, "IPv4-mapped"},
}

var mapped = netip.PrefixFrom(netip.AddrFrom16([16]byte{10: 0xff, 11: 0xff}), 96)

// WithDefaults returns s with every empty field that has a default filled in.
// blockSize becomes 26 or 122, or the pool's own length if that is longer, so
// that the smallest pools are legal (case C5). allowedUses becomes Workload and
// Tunnel, or Workload alone where a namespaceSelector or an address space rules tunnels out.
func (s Spec) WithDefaults() Spec {
	if s.BlockSize == 0 && s.CIDR.IsValid() {
		s.BlockSize = max(s.CIDR.Bits(), defaultBlockSize4)
		if s.CIDR.Addr().Is6() {
			s.BlockSize = max(s.CIDR.Bits(), defaultBlockSize6)
		}
	}
	if len(s.AllowedUses) == 0 {
		s.AllowedUses = []Use{UseWorkload}
		if s.NamespaceSelector == "" && s.AddressSpace == "" {
			s.AllowedUses = append(s.AllowedUses, UseTunnel)
		}
	}
	if s.AssignmentMode == "" {
		s.AssignmentMode = Automatic
	}
	if s.IPIPMode == "" {
		s.IPIPMode = Never
	}
	if s.VXLANMode == "" {
		s.VXLANMode = Never
	}
	s.Ranges = slices.Clone(s.Ranges)
	for i, r := range s.Ranges {
		s.Ranges[i] = r.withDefaults()
	}
	return s
}

// Validate returns everything that is wrong with the name and the spec of p,
// defaults filled in, as joined errors. Each begins with the field and says how to
// put it right.
func (p Pool) Validate() error {
	return errors.Join(append(p.Spec.validate(), labels.ValidateName(p.Name))...)
}

// ValidateChange returns an error if old must not be changed to p, whatever else the store has. The CIDR
// can only become one that contains it or lies in it; [FindEditObstacle] has the further rules for that.
// blockSize may change on its own; activation refuses the pool while blocks of another size exist (case C8).
func (p Pool) ValidateChange(old Pool) error {
	if err := old.CheckFeatures(); err != nil {
		return fmt.Errorf("spec: cannot be changed: %w", err)
	}
	if p.Spec.AddressSpace != old.Spec.AddressSpace {
		return errors.New("spec.addressSpace: cannot change; create another pool")
	}
	return p.validateResize(old.Spec)
}

// validateResize checks a change of the CIDR from that of old.
func (p Pool) validateResize(old Spec) error {
	switch next := p.Written(); {
	case next.CIDR == old.CIDR:
		return nil
	case !next.CIDR.Overlaps(old.CIDR):
		return fmt.Errorf("spec.cidr: cannot change from %v to %v; choose a CIDR that contains the old one or lies in it, or create another pool. For a LAN, see docs/pools.md#move-a-lan-to-another-subnet",
			old.CIDR, next.CIDR)
	case old.Gateway.Addr.IsValid() && next.Gateway != old.Gateway:
		return fmt.Errorf("spec.gateway: cannot change together with spec.cidr, because running pods keep their gateway; set it to %v", old.Gateway.Addr)
	case next.BlockSize != old.BlockSize && next.CIDR.Bits() <= old.BlockSize:
		return fmt.Errorf("spec.blockSize: cannot change from %d to %d together with spec.cidr; set it to %[1]d", old.BlockSize, next.BlockSize)
	}
	return nil
}

// ValidateChange returns an error if old must not be changed to r.
func (r Reservation) ValidateChange(old Reservation) error {
	if r.AddressSpace != old.AddressSpace {
		return errors.New("spec.addressSpace: cannot change; create another reservation")
	}
	return nil
}

// Validate returns everything that is wrong with r as joined errors.
func (r Reservation) Validate() error {
	errs := []error{labels.ValidateName(r.Name), ValidateAddressSpace("spec.addressSpace", r.AddressSpace)}
	if len(r.CIDRs) == 0 && len(r.Hosts) == 0 {
		errs = append(errs, errors.New("spec.reservedCIDRs: empty; name at least one CIDR, or a MAC reservation in spec.hosts"))
	}
	if r.NamespaceSelector != "" && len(r.Hosts) == 0 {
		errs = append(errs, errors.New("spec.namespaceSelector: limits only spec.hosts, which is empty; remove it, and use a range to keep IPs for some namespaces"))
	}
	errs = append(errs, validateSelector("spec.namespaceSelector", r.NamespaceSelector))
	for i, m := range r.Hosts {
		if err := m.validate(); err != nil {
			errs = append(errs, fmt.Errorf("spec.hosts[%d].%w", i, NameMACReservation(err, m.Name)))
		}
	}
	for i, c := range r.CIDRs {
		if err := validateCanonical(c); err != nil {
			errs = append(errs, fmt.Errorf("spec.reservedCIDRs[%d]: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

// validate returns the first fault of h, beginning with the name of its field.
func (m MACReservation) validate() error {
	switch mac, err := ParseMAC(m.MAC); {
	case err != nil:
		return fmt.Errorf("mac: %w", err)
	case mac != m.MAC:
		return fmt.Errorf("mac: %q is not in its stored form; write %s", m.MAC, mac)
	case len(m.Addrs) == 0:
		return errors.New("addresses: empty; name at least one IP address")
	}
	for i, addr := range m.Addrs {
		if !addr.IsValid() || addr.Is4In6() || addr.Zone() != "" {
			return fmt.Errorf("addresses[%d]: %q is no plain IPv4 or IPv6 address", i, addr)
		}
	}
	return nil
}

func (s Spec) validate() []error {
	var errs []error
	if err := s.validateCIDR(); err != nil {
		errs = append(errs, err)
	} else {
		// These can only be judged against a valid CIDR.
		errs = append(errs, s.validateBlockSize(), s.validateGateway())
		errs = append(errs, s.validateRanges()...)
	}
	errs = append(errs,
		validateSelector("spec.nodeSelector", s.NodeSelector),
		validateSelector("spec.namespaceSelector", s.NamespaceSelector))
	errs = append(errs, s.validateUses("spec.allowedUses", s.AllowedUses)...)
	errs = append(errs, s.validateAddressSpace()...)
	errs = append(errs, s.validateModes()...)
	return errs
}

// validateCanonical requires the one spelling of a CIDR that object names and comparisons
// rely on.
func validateCanonical(c netip.Prefix) error {
	switch {
	case !c.IsValid():
		return errors.New("missing or not a CIDR; write it like 10.0.0.0/16 or fd00::/64")
	case c.Addr().Is4In6():
		return fmt.Errorf("%v is an IPv4-mapped IPv6 CIDR; write it as IPv4", c)
	case c.Masked() != c:
		return fmt.Errorf("%v has host bits set; write %v", c, c.Masked())
	}
	return nil
}

func (s Spec) validateCIDR() error {
	if err := validateCanonical(s.CIDR); err != nil {
		return fmt.Errorf("spec.cidr: %w", err)
	}
	for _, u := range unusableRanges {
		if s.CIDR.Overlaps(u.cidr) {
			return fmt.Errorf("spec.cidr: %v overlaps %v (%s), which hosts cannot use; choose another range", s.CIDR, u.cidr, u.what)
		}
	}
	return nil
}

func (s Spec) validateBlockSize() error {
	shortest, longest := minBlockSize4, maxBlockSize4
	if s.CIDR.Addr().Is6() {
		shortest, longest = minBlockSize6, maxBlockSize6
	}
	shortest = max(shortest, s.CIDR.Bits())
	if s.BlockSize < shortest || s.BlockSize > longest {
		return fmt.Errorf("spec.blockSize: %d does not fit %v; choose %d to %d, or leave it out", s.BlockSize, s.CIDR, shortest, longest)
	}
	return nil
}

func (s Spec) validateGateway() error {
	g := s.Gateway
	switch {
	case g == Gateway{}:
		return nil
	case g.First && g.Second:
		return errors.New(`spec.gateway: both "first" and "second"; choose one`)
	case g.Second && g.Addr.IsValid():
		return fmt.Errorf("spec.gateway: both \"second\" and %v; choose one", g.Addr)
	case g.First && g.Addr.IsValid():
		return fmt.Errorf("spec.gateway: both \"first\" and %v; choose one", g.Addr)
	case g.First && s.BlockSize == s.CIDR.Addr().BitLen():
		return fmt.Errorf("spec.gateway: \"first\" takes the only address of each block of /%d; set spec.blockSize to %d or less, or name one address",
			s.BlockSize, s.BlockSize-1)
	case g.Second && s.BlockSize == s.CIDR.Addr().BitLen():
		return fmt.Errorf("spec.gateway: \"second\" needs more than one address in each block of /%d; set spec.blockSize to %d or less, or name one address",
			s.BlockSize, s.BlockSize-1)
	case g.First, g.Second:
		return nil
	case !s.CIDR.Contains(g.Addr): // nor does it contain an address with a zone
		return fmt.Errorf("spec.gateway: %v is not in spec.cidr %v; correct one of them, or for a router outside the subnet remove spec.gateway, and name it as \"gw\" in the network's routes", g.Addr, s.CIDR)
	}
	return nil
}

// selectorHints translate expressions of other selector languages.
var selectorHints = []struct{ text, hint string }{
	{"all()", "leave it empty to select all"},
	{"has(", "write the key alone for \"has the label\", !key for \"has not\""},
	{"&&", "separate requirements with commas"},
	{"||", "use \"key in (a, b)\""},
	{"'", "write values without quotes"},
	{"\"", "write values without quotes"},
}

func validateSelector(field, text string) error {
	_, err := labels.Parse(text)
	if err == nil {
		return nil
	}
	hint := "use the Kubernetes syntax: key=value, key in (a, b), key, !key"
	for _, h := range selectorHints {
		if strings.Contains(text, h.text) {
			hint = h.hint
			break
		}
	}
	return fmt.Errorf("%s: %q: %w; %s", field, text, err, hint)
}

// validateUses checks the uses of the pool or of one of its ranges.
func (s Spec) validateUses(field string, uses []Use) []error {
	var errs []error
	add := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf(field+": "+format, args...))
	}
	if len(uses) == 0 {
		add("empty; list Workload, Tunnel or LoadBalancer")
	}
	for i, u := range uses {
		switch {
		case u != UseWorkload && u != UseTunnel && u != UseLoadBalancer:
			add("unknown use %q; use Workload, Tunnel or LoadBalancer", string(u))
		case slices.Contains(uses[:i], u):
			add("%s is listed twice; remove one", u)
		}
	}
	if slices.Contains(uses, UseLoadBalancer) {
		if slices.ContainsFunc(uses, func(u Use) bool { return u != UseLoadBalancer }) {
			add("LoadBalancer cannot be combined with other uses; give it a pool or a range of its own")
		}
		if s.NodeSelector != "" {
			add("LoadBalancer addresses belong to no node; remove spec.nodeSelector")
		}
		if s.HasTunnel() {
			add("LoadBalancer addresses are not encapsulated; set spec.ipipMode and spec.vxlanMode to Never")
		}
	}
	if slices.Contains(uses, UseTunnel) && s.NamespaceSelector != "" {
		add("Tunnel addresses belong to no namespace; remove Tunnel or spec.namespaceSelector")
	}
	return errs
}

// HasTunnel reports whether the pool asks for VXLAN or IPIP, so that Allod routes its blocks.
func (s Spec) HasTunnel() bool { return s.IPIPMode.isOn() || s.VXLANMode.isOn() }

func (m TunnelMode) isOn() bool { return m == Always || m == CrossSubnet }

func (s Spec) validateModes() []error {
	var errs []error
	if m := s.AssignmentMode; m != Automatic && m != Manual {
		errs = append(errs, fmt.Errorf("spec.assignmentMode: unknown mode %q; use Automatic or Manual", string(m)))
	}
	for _, f := range []struct {
		field string
		mode  TunnelMode
	}{{"spec.ipipMode", s.IPIPMode}, {"spec.vxlanMode", s.VXLANMode}} {
		if f.mode != Never && !f.mode.isOn() {
			errs = append(errs, fmt.Errorf("%s: unknown mode %q; use Never, Always or CrossSubnet", f.field, string(f.mode)))
		}
	}
	if s.IPIPMode.isOn() && s.CIDR.Addr().Is6() {
		errs = append(errs, errors.New("spec.ipipMode: IPIP carries IPv4 only; set Never, and spec.vxlanMode if the pool needs a tunnel"))
	}
	if s.IPIPMode.isOn() && s.VXLANMode.isOn() {
		errs = append(errs, errors.New("spec.ipipMode: cannot be on together with spec.vxlanMode; set one of them to Never"))
	}
	return errs
}
