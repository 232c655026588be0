// SPDX-License-Identifier: Apache-2.0

package flannel

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
)

type example struct{ text, want string }

// check compares a result, or a part of the error.
func (e example) check(t *testing.T, got any, err error) {
	t.Helper()
	if part, fails := strings.CutPrefix(e.want, "error: "); fails != (err != nil) || fails && !strings.Contains(err.Error(), part) || !fails && fmt.Sprint(got) != e.want {
		t.Errorf("%q: %v, %v; want %s", e.text, got, err, e.want)
	}
}

var configs = []example{
	{`{"Network": "10.244.0.0/16", "Backend": {"Type": "vxlan"}}`, "{[10.244.0.0/16] vxlan 1 8472 false false} [flannel.1]"},
	{
		"\ufeff{\r\n" + `"network": "10.244.1.0/16", "EnableIPv6": true, "IPv6Network": "fd00::/56", "backend": {"type": "vxlan", "vni": 7, "port": 4789, "directRouting": true}}`,
		"{[10.244.0.0/16 fd00::/56] vxlan 7 4789 true false} [flannel.7 flannel-v6.7]",
	},
	{`{"EnableIPv4": false, "EnableIPv6": true, "IPv6Network": "fd00::/56", "Backend": {"Type": "host-gw"}}`, "{[fd00::/56] host-gw 0 0 true false} []"},
	{`{"Network": "10.244.0.0/16"}`, `error: the backend is "udp"`},
	{`{"Network": "10.244.0.0/16", "Backend": {"Type": "wireguard"}}`, `error: the backend is "wireguard"`},
	{`{"Network": "fd00::/56", "Backend": {"Type": "vxlan"}}`, "error: not a CIDR of its family"},
	{`{"EnableIPv4": false, "Backend": {"Type": "vxlan"}}`, "error: neither IPv4 nor IPv6"},
	{"", "error: not Flannel's JSON"},
}

func TestParseConfig(t *testing.T) {
	for _, e := range configs {
		c, err := ParseConfig([]byte(e.text))
		e.check(t, fmt.Sprint(c, c.Links()), err)
	}
}

func TestSubnets(t *testing.T) {
	c := Config{Networks: []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16")}}
	for _, e := range []example{
		{"fd00::/64 10.244.3.0/24", "[10.244.3.0/24]"}, {"", "error: no range in Flannel's network"}, {"10.245.0.0/24", "error: no range"}, {"10.244.0.0/15", "error: no range"},
	} {
		subnets, err := c.Subnets(strings.Fields(e.text))
		e.check(t, subnets, err)
	}
}

func FuzzConfig(f *testing.F) {
	for _, e := range configs {
		f.Add(e.text, "10.244.1.0/24")
	}
	f.Fuzz(func(t *testing.T, text, podCIDR string) {
		c, err := ParseConfig([]byte(text))
		if err != nil {
			return
		}
		if subnets, err := c.Subnets([]string{podCIDR}); len(c.Networks) == 0 || err == nil && (len(subnets) != len(c.Networks) || !c.Networks[0].Overlaps(subnets[0])) {
			t.Errorf("%+v has the subnets %v", c, subnets)
		}
	})
}

var envs = []example{
	{"FLANNEL_NETWORK=10.244.0.0/16\nFLANNEL_SUBNET=10.244.1.1/24\nFLANNEL_MTU=1450\nFLANNEL_IPMASQ=true\n", "{[10.244.0.0/16] [10.244.1.0/24] 1450 true}"},
	{
		"FLANNEL_IPV6_NETWORK=fd00::/56\r\nFLANNEL_IPV6_SUBNET=\"fd00:0:0:1::1/64\"\r\n\r\n# edited\r\nFLANNEL_NETWORK=10.1.0.0/16,10.2.0.0/16\r\nFLANNEL_SUBNET = 10.1.1.1/24\r\nFLANNEL_MTU=1500",
		"{[10.1.0.0/16 10.2.0.0/16 fd00::/56] [10.1.1.0/24 fd00:0:0:1::/64] 1500 false}",
	},
	{"FLANNEL_NETWORK=10.244.0.0/16\nFLANNEL_MTU=1450\n", "error: FLANNEL_SUBNET is missing"},
	{"FLANNEL_NETWORK=10.244.0.0/16\nFLANNEL_SUBNET=10.244.1.1\nFLANNEL_MTU=1450", "error: is not a CIDR"},
	{"", "error: FLANNEL_MTU"},
}

func TestParseEnv(t *testing.T) {
	for _, e := range envs {
		env, err := ParseEnv([]byte(e.text))
		e.check(t, env, err)
	}
}

const listText = `{"name": "cbr0", "cniVersion": "0.3.1", "plugins": [
	{"type": "flannel", "delegate": {"hairpinMode": true, "mtu": 1400}, "ipam": {"routes": [{"dst": "10.96.0.0/12"}]}}, {"type": "portmap"}]}`

func networkOf(listText, env string) (hostlocal.Network, error) {
	list, err := conflist.Parse([]byte(listText))
	var p Plugin
	var e Env
	if err == nil {
		p, err = PluginOf(list)
	}
	if err == nil {
		e, err = ParseEnv([]byte(env))
	}
	if err != nil {
		return hostlocal.Network{}, err
	}
	return p.Network(e)
}

// The call is the file that Flannel's plugin keeps for a DEL.
func TestDelegate(t *testing.T) {
	n, err := networkOf(listText, envs[0].text)
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"name": "cbr0", "cniVersion": "0.3.1", "type": "bridge", "hairpinMode": true, "isGateway": true, "ipMasq": false, "mtu": 1400,
		"ipam": {"type": "host-local", "ranges": [[{"subnet": "10.244.1.0/24"}]], "routes": [{"dst": "10.96.0.0/12"}, {"dst": "10.244.0.0/16"}]}}`
	var got, wanted any
	if json.Unmarshal(n.Call(n.Main), &got) != nil || json.Unmarshal([]byte(want), &wanted) != nil || !cmp.Equal(got, wanted) {
		t.Errorf("got %s", n.Call(n.Main))
	}
}

func FuzzNetwork(f *testing.F) {
	for _, e := range envs {
		f.Add(listText, e.text)
	}
	f.Fuzz(func(t *testing.T, listText, env string) {
		if n, err := networkOf(listText, env); err == nil && (len(n.Ranges) == 0 || !json.Valid(n.Text())) {
			t.Errorf("network %s", n.Text())
		}
	})
}
