// SPDX-License-Identifier: Apache-2.0

package record

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Reservation is an IPReservation.
type Reservation struct {
	Type
	Meta `json:"metadata"`
	Spec ReservationSpec `json:"spec"`
}

// ReservationSpec is described at v1alpha1.IPReservationSpec.
type ReservationSpec struct {
	ReservedCIDRs     []string         `json:"reservedCIDRs,omitempty"`
	AddressSpace      string           `json:"addressSpace,omitempty"`
	Hosts             []MACReservation `json:"hosts,omitempty"`
	NamespaceSelector string           `json:"namespaceSelector,omitempty"`
}

// MACReservation is described at v1alpha1.MACReservation.
type MACReservation struct {
	Name      string   `json:"name,omitempty"`
	MAC       string   `json:"mac"`
	Addresses []string `json:"addresses"`
}

// FromReservation returns the stored form of r.
func FromReservation(r pool.Reservation) *Reservation {
	o := &Reservation{Type: typeOf(KindReservation), Meta: Meta{Name: r.Name}, Spec: ReservationSpec{AddressSpace: r.AddressSpace, NamespaceSelector: r.NamespaceSelector}}
	for _, c := range r.CIDRs {
		o.Spec.ReservedCIDRs = append(o.Spec.ReservedCIDRs, c.String())
	}
	for _, m := range r.Hosts {
		stored := MACReservation{Name: m.Name, MAC: m.MAC}
		for _, addr := range m.Addrs {
			stored.Addresses = append(stored.Addresses, addr.String())
		}
		o.Spec.Hosts = append(o.Spec.Hosts, stored)
	}
	return o
}

// Reservation returns the value of o.
func (o *Reservation) Reservation() (pool.Reservation, error) {
	var errs []error
	r := pool.Reservation{Name: o.Name, AddressSpace: o.Spec.AddressSpace, NamespaceSelector: o.Spec.NamespaceSelector}
	for i, s := range o.Spec.ReservedCIDRs {
		c, err := parseCIDR(s)
		if err != nil {
			errs = append(errs, fmt.Errorf("spec.reservedCIDRs[%d]: %w", i, err))
			continue
		}
		r.CIDRs = append(r.CIDRs, c)
	}
	for i, stored := range o.Spec.Hosts {
		m, err := stored.parse()
		if err != nil {
			errs = append(errs, fmt.Errorf("spec.hosts[%d].%w", i, pool.NameMACReservation(err, stored.Name)))
		}
		r.Hosts = append(r.Hosts, m)
	}
	if errs != nil {
		return pool.Reservation{}, errors.Join(errs...)
	}
	return r, nil
}

// parse returns the value of h, or its first fault, beginning with the name of its field.
func (m MACReservation) parse() (pool.MACReservation, error) {
	mac, err := pool.ParseMAC(m.MAC)
	if err != nil {
		return pool.MACReservation{}, fmt.Errorf("mac: %w", err)
	}
	addrs := make([]netip.Addr, len(m.Addresses))
	for i, text := range m.Addresses {
		if addrs[i], err = netip.ParseAddr(text); err != nil {
			return pool.MACReservation{}, fmt.Errorf("addresses[%d]: %.50q is no IP address; write it like 192.168.10.21, without a prefix length", i, text)
		}
	}
	return pool.MACReservation{Name: m.Name, MAC: mac, Addrs: addrs}, nil
}

// Config is an IPAMConfiguration.
type Config struct {
	Type
	Meta `json:"metadata"`
	Spec ConfigSpec `json:"spec"`
}

// ConfigSpec is described at v1alpha1.IPAMConfigurationSpec.
type ConfigSpec struct {
	StrictAffinity               bool     `json:"strictAffinity,omitempty"`
	AutoAllocateBlocks           *bool    `json:"autoAllocateBlocks,omitempty"`
	MaxBlocksPerHost             int      `json:"maxBlocksPerHost,omitempty"`
	KubeVirtVMAddressPersistence string   `json:"kubeVirtVMAddressPersistence,omitempty"`
	IPCooldownSeconds            int      `json:"ipCooldownSeconds,omitempty"`
	LeakGracePeriod              string   `json:"leakGracePeriod,omitempty"`
	NodeNetwork                  string   `json:"nodeNetwork,omitempty"`
	VXLANVNI                     int      `json:"vxlanVNI,omitempty"`
	VXLANPort                    int      `json:"vxlanPort,omitempty"`
	WireGuard                    string   `json:"wireguard,omitempty"`
	WireGuardPort                int      `json:"wireguardPort,omitempty"`
	NATExcept                    []string `json:"natExcept,omitempty"`
	NetworkPolicyEnforcer        string   `json:"networkPolicyEnforcer,omitempty"`
}

// The values of KubeVirtVMAddressPersistence. Enabled is the default.
const (
	Enabled  = "Enabled"
	Disabled = "Disabled"
)

// FromConfig returns the stored form of c with every field written out.
func FromConfig(c datastore.Config) *Config {
	auto := c.AutoAllocateBlocks
	persistence := Enabled
	if !c.KubeVirtVMAddressPersistence {
		persistence = Disabled
	}
	return &Config{
		Type: typeOf(KindConfiguration),
		Meta: Meta{Name: datastore.DefaultConfig},
		Spec: ConfigSpec{
			StrictAffinity: c.StrictAffinity, AutoAllocateBlocks: &auto, MaxBlocksPerHost: c.MaxBlocksPerHost,
			KubeVirtVMAddressPersistence: persistence,
			IPCooldownSeconds:            int(c.IPCooldown / time.Second),
			LeakGracePeriod:              c.LeakGracePeriod.String(),
			NodeNetwork:                  string(c.NodeNetwork), VXLANVNI: c.VXLANVNI, VXLANPort: c.VXLANPort,
			WireGuard: string(c.WireGuard), WireGuardPort: c.WireGuardPort, NATExcept: c.NATExcept.Items(),
			NetworkPolicyEnforcer: c.NetworkPolicyEnforcer,
		},
	}
}

// Config returns the value of o. An absent field has its default (case R15). The error names fields
// whose text cannot be parsed; the value's Faults name them, too.
func (o *Config) Config() (datastore.Config, error) {
	c := o.toValue(datastore.ConfigFaults{})
	// Only parse errors are reported here, so they are validated in a configuration that breaks no other rule.
	onlyParseFaults := datastore.Config{AutoAllocateBlocks: true, Faults: c.Faults}
	return c, onlyParseFaults.Validate()
}

// toValue converts o. It adds a fault for each field whose text cannot be parsed to f, the faults that
// the caller has found already.
func (o *Config) toValue(f datastore.ConfigFaults) datastore.Config {
	c := datastore.ConfigDefaults()
	c.Faults = f
	s := o.Spec
	c.StrictAffinity = s.StrictAffinity
	c.MaxBlocksPerHost = s.MaxBlocksPerHost
	c.NodeNetwork = datastore.NodeNetwork(s.NodeNetwork)
	c.VXLANVNI = s.VXLANVNI
	c.VXLANPort = s.VXLANPort
	c.WireGuard = datastore.WireGuardMode(s.WireGuard)
	c.WireGuardPort = s.WireGuardPort
	c.NetworkPolicyEnforcer = s.NetworkPolicyEnforcer
	c.NATExcept = datastore.CIDRList(strings.Join(s.NATExcept, ","))
	for _, item := range s.NATExcept { // the joined text hides an item that is empty or has a comma
		if _, err := parseCIDR(item); err != nil {
			c.Faults.NATExcept = cmp.Or(c.Faults.NATExcept, err.Error())
		}
	}
	if s.AutoAllocateBlocks != nil {
		c.AutoAllocateBlocks = *s.AutoAllocateBlocks
	}
	switch s.KubeVirtVMAddressPersistence {
	case "":
	case Enabled, Disabled:
		c.KubeVirtVMAddressPersistence = s.KubeVirtVMAddressPersistence == Enabled
	default:
		c.Faults.KubeVirtVMAddressPersistence = fmt.Sprintf("%q is neither %s nor %s", s.KubeVirtVMAddressPersistence, Enabled, Disabled)
	}
	if s.IPCooldownSeconds > math.MaxInt32 || s.IPCooldownSeconds < math.MinInt32 {
		c.Faults.IPCooldown = fmt.Sprintf("%d is outside 0 to %d", s.IPCooldownSeconds, int(datastore.MaxIPCooldown.Seconds()))
	} else {
		c.IPCooldown = time.Duration(s.IPCooldownSeconds) * time.Second
	}
	if s.LeakGracePeriod != "" {
		d, err := time.ParseDuration(s.LeakGracePeriod)
		if err != nil {
			c.Faults.LeakGracePeriod = fmt.Sprintf("%q is no duration such as 15m", s.LeakGracePeriod)
		}
		c.LeakGracePeriod = d
	}
	return c
}

// decodeConfig reads a stored configuration field by field. An unreadable field becomes a fault
// of the value, and the other fields can still be used.
func decodeConfig(raw []byte) (string, datastore.Config, Object, error) {
	var stored struct {
		Type
		Meta `json:"metadata"`
		Spec json.RawMessage `json:"spec"`
	}
	if err := json.Unmarshal(raw, &stored); err != nil {
		return "", datastore.Config{}, nil, err
	}
	var fields map[string]json.RawMessage
	isSpecUnreadable := len(stored.Spec) > 0 && json.Unmarshal(stored.Spec, &fields) != nil
	o := Config{Type: stored.Type, Meta: stored.Meta}
	var f datastore.ConfigFaults
	for _, field := range []struct {
		name, complaint string
		value           any
		fault           *string
	}{
		{"strictAffinity", "neither true nor false", &o.Spec.StrictAffinity, &f.StrictAffinity},
		{"autoAllocateBlocks", "neither true nor false", &o.Spec.AutoAllocateBlocks, &f.AutoAllocateBlocks},
		{"maxBlocksPerHost", "not a number of blocks", &o.Spec.MaxBlocksPerHost, &f.MaxBlocksPerHost},
		{"kubeVirtVMAddressPersistence", "not a string", &o.Spec.KubeVirtVMAddressPersistence, &f.KubeVirtVMAddressPersistence},
		{"ipCooldownSeconds", "not a number of seconds", &o.Spec.IPCooldownSeconds, &f.IPCooldown},
		{"leakGracePeriod", "not a string", &o.Spec.LeakGracePeriod, &f.LeakGracePeriod},
		{"nodeNetwork", "not a string", &o.Spec.NodeNetwork, &f.NodeNetwork},
		{"vxlanVNI", "not a number", &o.Spec.VXLANVNI, &f.VXLANVNI},
		{"vxlanPort", "not a number", &o.Spec.VXLANPort, &f.VXLANPort},
		{"wireguard", "not a string", &o.Spec.WireGuard, &f.WireGuard},
		{"wireguardPort", "not a number", &o.Spec.WireGuardPort, &f.WireGuardPort},
		{"natExcept", "not a list of CIDRs", &o.Spec.NATExcept, &f.NATExcept},
		{"networkPolicyEnforcer", "not a string", &o.Spec.NetworkPolicyEnforcer, &f.NetworkPolicyEnforcer},
	} {
		if text, ok := fields[field.name]; ok && json.Unmarshal(text, field.value) != nil {
			*field.fault = fmt.Sprintf("%s is %s", text, field.complaint)
		} else if isSpecUnreadable {
			*field.fault = "not known, because spec has no fields"
		}
	}
	return o.Name, o.toValue(f).Safe(), &o, nil
}

func parseCIDR(s string) (netip.Prefix, error) {
	c, err := netip.ParsePrefix(s)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("%q is no CIDR such as 10.0.0.0/16", s)
	}
	return c, nil
}
