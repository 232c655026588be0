// SPDX-License-Identifier: Apache-2.0

package flannel

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
)

// Type is the name of Flannel's CNI plugin.
const Type = "flannel"

// Plugin is Flannel's entry in a network configuration.
type Plugin struct {
	SubnetFile string // flanneld writes an Env there
	// DataDir has a file for each sandbox, with the configuration of its ADD. Without the file a DEL frees nothing.
	DataDir string

	list  conflist.List
	index int
}

// PluginOf finds Flannel in a network configuration.
func PluginOf(c conflist.List) (Plugin, error) {
	p := Plugin{list: c, index: slices.IndexFunc(c.Plugins, func(o conflist.Object) bool { return o["type"] == Type })}
	if p.index < 0 {
		return p, errors.New("it does not call the plugin flannel")
	}
	err := conflist.Decode(c.Plugins[p.index], &p)
	p.SubnetFile, p.DataDir = cmp.Or(p.SubnetFile, "/run/flannel/subnet.env"), cmp.Or(p.DataDir, "/var/lib/cni/flannel")
	return p, err
}

// Env is flanneld's result for its node.
type Env struct {
	Networks, Subnets []netip.Prefix // IPv4 first
	MTU               int
	Masquerades       bool
}

// ParseEnv parses subnet.env.
func ParseEnv(text []byte) (Env, error) {
	values := map[string]string{}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, "=")
		values[strings.TrimSpace(key)] = strings.Trim(value, "\"' \t\r\n")
	}
	var errs []error
	prefixes := func(keys ...string) (all []netip.Prefix) {
		for _, key := range keys {
			for text := range strings.FieldsFuncSeq(values[key], func(r rune) bool { return r == ',' || r == ' ' }) {
				p, err := netip.ParsePrefix(text)
				all = append(all, p.Masked()) // a subnet is written with the gateway's address
				if err != nil {
					errs = append(errs, fmt.Errorf("%s: %q is not a CIDR", key, text))
				}
			}
		}
		if all == nil {
			errs = append(errs, fmt.Errorf("%s is missing", keys[0]))
		}
		return all
	}
	e := Env{
		Networks: prefixes("FLANNEL_NETWORK", "FLANNEL_IPV6_NETWORK"), Subnets: prefixes("FLANNEL_SUBNET", "FLANNEL_IPV6_SUBNET"),
		Masquerades: values["FLANNEL_IPMASQ"] == "true",
	}
	var err error
	if e.MTU, err = strconv.Atoi(values["FLANNEL_MTU"]); err != nil || e.MTU <= 0 {
		errs = append(errs, fmt.Errorf("FLANNEL_MTU: %q is not an MTU", values["FLANNEL_MTU"]))
	}
	return e, errors.Join(errs...)
}

// Network returns the network as Flannel's plugin runs it with e. The plugin calls a delegate, by default a
// bridge with host-local, so the result has the configuration of that delegate in Flannel's place.
func (p Plugin) Network(e Env) (hostlocal.Network, error) {
	flannelEntry := p.list.Plugins[p.index]
	// withOverrides returns defaults, overwritten with the object that Flannel's entry has under key.
	withOverrides := func(key string, defaults conflist.Object) conflist.Object {
		given, _ := flannelEntry[key].(conflist.Object)
		maps.Copy(defaults, given)
		return defaults
	}
	delegate := withOverrides("delegate", conflist.Object{"type": "bridge", "ipMasq": !e.Masquerades, "mtu": e.MTU})
	if _, set := delegate["isGateway"]; !set && delegate["type"] == "bridge" {
		delegate["isGateway"] = true
	}
	if capabilities, ok := flannelEntry["capabilities"]; ok { // the plugin hands runtimeConfig on
		delegate["capabilities"] = capabilities
	}
	ipam := withOverrides("ipam", conflist.Object{"type": hostlocal.Type})
	routes, _ := ipam["routes"].([]any)
	routes = slices.Clone(routes)
	for _, network := range e.Networks {
		routes = append(routes, conflist.Object{"dst": network.String()})
	}
	var sets []any
	for _, subnet := range e.Subnets {
		sets = append(sets, []any{conflist.Object{"subnet": subnet.String()}})
	}
	ipam["routes"] = routes
	ipam["ranges"] = sets
	delegate["ipam"] = ipam
	return hostlocal.NetworkOf(p.list.With(p.index, delegate))
}
