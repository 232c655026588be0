// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/cni/plugin"
)

func listWith(ipam string) string {
	return `{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "mtu": 1450, "ipam": {"type": "host-local", ` + ipam + `}}, {"type": "portmap"}]}`
}

func networkOf(text string) (Network, error) {
	list, err := conflist.Parse([]byte(text))
	if err != nil {
		return Network{}, err
	}
	return NetworkOf(list)
}

var networks = []struct{ name, text, want string }{
	{"defaults", listWith(`"ranges": [[{"subnet": "10.1.0.0/24"}]]`), "10.1.0.0/24 via 10.1.0.1 has [10.1.0.1-10.1.0.254]"},
	{"IPv6 has no broadcast address", listWith(`"subnet": "FD00:0::/64"`), "fd00::/64 via fd00::1 has [fd00::1-fd00::ffff:ffff:ffff:ffff]"},
	{
		"the old form is the first set", listWith(`"subnet": "10.1.0.0/24", "gateway": "10.1.0.254", "rangeStart": "10.1.0.128", "ranges": [[{"subnet": "fd00::/120"}]]`),
		"10.1.0.0/24 via 10.1.0.254 has [10.1.0.128-10.1.0.254]; fd00::/120 via fd00::1 has [fd00::1-fd00::ff]",
	},
	{
		"ranges of one subnet", listWith(`"ranges": [[{"subnet": "10.1.0.0/24", "rangeEnd": "10.1.0.63"}, {"subnet": "10.1.0.0/24", "rangeStart": "10.1.0.128"}]]`),
		"10.1.0.0/24 via 10.1.0.1 has [10.1.0.1-10.1.0.63 10.1.0.128-10.1.0.254]",
	},
	{
		"one plugin, byte order mark, CR LF, other case", "\ufeff{\r\n\"name\": \"n\", \"type\": \"ptp\",\r\n\"ipam\": {\"type\": \"host-local\", \"Subnet\": \"10.1.0.0/30\"}}\r\n",
		"10.1.0.0/30 via 10.1.0.1 has [10.1.0.1-10.1.0.2]",
	},
	{"no range", listWith(`"routes": []`), "error: neither ipam.subnet nor ipam.ranges"},
	{"host bits", listWith(`"subnet": "10.1.0.1/24"`), `error: subnet "10.1.0.1/24" is not a CIDR`},
	{"too small", listWith(`"subnet": "10.1.0.0/31"`), "error: four or more addresses"},
	{"Calico's word", listWith(`"subnet": "usePodCidr"`), `error: subnet "usePodCidr"`},
	{"gateway outside", listWith(`"subnet": "10.1.0.0/24", "gateway": "10.2.0.1"`), "error: not an address of subnet"},
	{"end before start", listWith(`"subnet": "10.1.0.0/24", "rangeStart": "10.1.0.9", "rangeEnd": "10.1.0.8"`), "error: comes before"},
	{"two addresses of a family", listWith(`"ranges": [[{"subnet": "10.1.0.0/24"}], [{"subnet": "10.2.0.0/24"}]]`), "error: two IPv4 addresses"},
	{"overlapping subnets", listWith(`"ranges": [[{"subnet": "10.1.0.0/24"}, {"subnet": "10.1.0.0/23"}]]`), "error: overlap"},
	{"resolvConf", listWith(`"subnet": "10.1.0.0/24", "resolvConf": "/etc/resolv.conf"`), "error: resolvConf"},
	{"ranges of the runtime", `{"name": "n", "type": "ptp", "capabilities": {"ipRanges": true}, "ipam": {"type": "host-local"}}`, "error: capabilities.ipRanges"},
	{"a name that is a path", `{"name": "../n", "type": "ptp"}`, `error: name "../n"`},
	{"another IPAM plugin", `{"name": "n", "type": "ptp", "ipam": {"type": "dhcp"}}`, "error: no plugin takes its addresses from host-local"},
	{"no object", `[]`, "error: not a JSON object"},
}

func TestNetworkOf(t *testing.T) {
	for _, tt := range networks {
		t.Run(tt.name, func(t *testing.T) {
			n, err := networkOf(tt.text)
			var got []string
			for _, r := range n.Ranges {
				got = append(got, fmt.Sprintf("%s via %s has %v", r.Subnet, r.Gateway, r.Usable().Ranges()))
			}
			if part, fails := strings.CutPrefix(tt.want, "error: "); fails != (err != nil) || fails && !strings.Contains(err.Error(), part) || !fails && strings.Join(got, "; ") != tt.want {
				t.Errorf("%q, %v; want %s", got, err, tt.want)
			}
		})
	}
}

func subnetName(r Range) []string { return []string{r.Subnet.String()} }

func TestX14UnderAllodKeepsNameAndKeys(t *testing.T) {
	n, err := networkOf(listWith(`"dataDir": "/run/ipam", "ranges": [[{"subnet": "fd00::/64"}], [{"subnet": "10.1.0.0/24"}, {"subnet": "10.2.0.0/24"}]]`))
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "mtu": 1450, "ipam": {"type": "allod", "mask": "pool", "routes": [],
		"families": ["IPv6", "IPv4"], "ipv4Pools": ["10.1.0.0/24", "10.2.0.0/24"], "ipv6Pools": ["fd00::/64"]}}, {"type": "portmap"}]}`
	var got, wanted any
	moved := n.UnderAllod(subnetName, conflist.Object{"mask": "pool"})
	if json.Unmarshal(moved.Text(), &got) != nil || json.Unmarshal([]byte(want), &wanted) != nil || !cmp.Equal(got, wanted) {
		t.Errorf("got %s", moved.Text())
	}
	if err := plugin.Judge(moved.Call(n.Main)); err != nil {
		t.Errorf("the plugin refuses the network: %v", err)
	}
	if i, _ := n.IPAM(Type); i != 0 || n.DataDir != "/run/ipam" {
		t.Errorf("the old network has changed: %s", n.Text())
	}
}

// The text of a network gives the same ranges again, and they are usable.
func FuzzNetwork(f *testing.F) {
	for _, tt := range networks {
		f.Add(tt.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, err := networkOf(text)
		if err != nil {
			return
		}
		if again, err := networkOf(string(n.Text())); err != nil || fmt.Sprint(again.Ranges) != fmt.Sprint(n.Ranges) {
			t.Errorf("%v becomes %v, %v", n.Ranges, again.Ranges, err)
		}
		for _, r := range n.Ranges {
			if !r.Subnet.Contains(r.Gateway) || !r.Subnet.Contains(r.Spans[0].To()) || !r.Spans[0].IsValid() {
				t.Errorf("range %v", r)
			}
		}
		if _, err := conflist.Parse(n.UnderAllod(subnetName, nil).Text()); err != nil {
			t.Error(err)
		}
	})
}

var leaseFiles = []struct{ name, content, want string }{
	{"10.1.0.2", "c1\r\nnet1", "c1 net1"},
	{"10.1.0.2", "c1\r\nnet1\n", "c1 net1"},
	{"10.1.0.2", "c1", "c1 eth0"},
	{"fd00::2", "c1\nnet1\n", "c1 net1"},
	{"10.1.0.2", "", " "},
	{"10.1.0.2", "\x00\x00\x00", " "},
	{"10.1.0.2", "../../etc/passwd\r\neth0", " "},
	{"10.1.0.2", "three words here", " "},
	{"FD00::2", "c1", "no lease"},
	{"lock", "", "no lease"},
	{LastFile, "10.1.0.2", "no lease"},
}

func TestParseLease(t *testing.T) {
	for _, tt := range leaseFiles {
		got := "no lease"
		if l, ok := ParseLease(tt.name, []byte(tt.content)); ok {
			got = l.ContainerID + " " + l.IfName
		}
		if got != tt.want {
			t.Errorf("%s with %q: %q, want %q", tt.name, tt.content, got, tt.want)
		}
	}
}

func FuzzLease(f *testing.F) {
	for _, tt := range leaseFiles {
		f.Add(tt.name, tt.content)
	}
	f.Fuzz(func(t *testing.T, name, content string) {
		l, ok := ParseLease(name, []byte(content))
		if again, _ := ParseLease(l.Addr.String(), l.Text()); ok && (again != l || l.Addr != netip.MustParseAddr(name) || strings.ContainsAny(l.ContainerID, "/\x00")) {
			t.Errorf("%+v becomes %+v", l, again)
		}
	})
}
