// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/cni/agentapi"
)

var byValue = cmp.Options{
	cmp.Comparer(func(a, b netip.Addr) bool { return a == b }),
	cmp.Comparer(func(a, b netip.Prefix) bool { return a == b }),
	cmp.AllowUnexported(Conf{}, cniArgs{}, podRequest{}, staticList{}),
}

// conf returns a network configuration with the given fields in its ipam object.
func conf(ipam string) string {
	if ipam != "" {
		ipam = "," + ipam
	}
	return `{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"` + ipam + `}}`
}

func addrs(list ...string) []netip.Addr {
	var out []netip.Addr
	for _, s := range list {
		out = append(out, netip.MustParseAddr(s))
	}
	return out
}

func defaults() Conf {
	return Conf{
		CNIVersion: "1.1.0", Name: "net", Type: "macvlan", Segment: true, Probe: true, usesDefaultLink: true, names: []string{"net"}, Families: []Family{IPv4}, Mask: MaskPool,
		Socket: "/run/allod/agent.sock", LockFile: "/run/allod/host.lock",
		Datastore: Datastore{Path: "/var/lib/allod/ipam.db", Kubeconfig: "/etc/cni/net.d/allod.d/kubeconfig"},
	}
}

func TestConf(t *testing.T) {
	for name, c := range map[string]struct {
		stdin string
		want  func(*Conf)
	}{
		"everything has a default": {conf(""), func(*Conf) {}},
		"null is absent": {
			conf(`"families":null,"mask":null,"routes":null,"dns":null,"socket":null,"datastore":null`),
			func(*Conf) {},
		},
		"letter case and spaces": {conf(`"families":["ipv4"," IPV6 "],"ipv4Pools":[" 10.0.0.0/8 "],"routes":[{"dst":" 10.0.0.0/8"}]`), func(c *Conf) {
			c.Families, c.IPv4Pools = []Family{IPv4, IPv6}, []string{"10.0.0.0/8"}
			c.Routes = []Route{{Dst: netip.MustParsePrefix("10.0.0.0/8")}}
		}},
		"families": {conf(`"families":["IPv6","IPv4"]`), func(c *Conf) { c.Families = []Family{IPv6, IPv4} }},
		"pools by name and CIDR": {conf(`"ipv4Pools":["default-v4","10.0.0.0/8"],"ipv6Pools":["FD00:0::/64"]`), func(c *Conf) {
			c.IPv4Pools, c.IPv6Pools = []string{"default-v4", "10.0.0.0/8"}, []string{"fd00::/64"}
			c.Families = []Family{IPv4, IPv6}
		}},
		"only IPv6 pools":               {conf(`"ipv4Pools":[],"ipv6Pools":["lab"]`), func(c *Conf) { c.Families, c.IPv6Pools = []Family{IPv6}, []string{"lab"} }},
		"typed families win over pools": {conf(`"families":["IPv4"],"ipv6Pools":["lab"]`), func(c *Conf) { c.IPv6Pools = []string{"lab"} }},
		"ranges in an address space": {conf(`"addressSpace":"blue","ipv4Pools":["lan/team-a","lan.2/10"]`), func(c *Conf) {
			c.AddressSpace, c.IPv4Pools = "blue", []string{"lan/team-a", "lan.2/10"}
		}},
		"no pools":  {conf(`"ipv4Pools":[],"ipv6Pools":[]`), func(*Conf) {}},
		"mask":      {conf(`"mask":"block"`), func(c *Conf) { c.Mask = MaskBlock }},
		"no routes": {conf(`"routes":[]`), func(c *Conf) { c.Routes = []Route{} }},
		"routes": {conf(`"routes":[{"dst":"0.0.0.0/0"},{"dst":"fd00::/8","gw":"fe80::1"}]`), func(c *Conf) {
			c.Routes = []Route{
				{Dst: netip.MustParsePrefix("0.0.0.0/0")},
				{Dst: netip.MustParsePrefix("fd00::/8"), Gateway: netip.MustParseAddr("fe80::1")},
			}
		}},
		"dns": {conf(`"dns":{"nameservers":["10.0.0.10","fe80::1%eth0"],"domain":"a.b","search":["b"],"options":["ndots:5"]}`), func(c *Conf) {
			c.DNS = DNS{Nameservers: []string{"10.0.0.10", "fe80::1%eth0"}, Domain: "a.b", Search: []string{"b"}, Options: []string{"ndots:5"}}
		}},
		"paths": {conf(`"socket":"/s//x","agentBinary":"/a","lockFile":"/l","stateDir":"/v","nodeName":"node-1.example"`), func(c *Conf) {
			c.Socket, c.AgentBinary, c.LockFile, c.StateDir, c.NodeName = "/s/x", "/a", "/l", "/v", "node-1.example"
		}},
		"datastore bolt": {conf(`"datastore":{"type":"bolt","path":"/d"}`), func(c *Conf) { c.Datastore.Type, c.Datastore.Path = StoreBolt, "/d" }},
		"datastore kubernetes": {conf(`"datastore":{"type":"kubernetes","kubeconfig":"/k"}`), func(c *Conf) {
			c.Datastore.Type, c.Datastore.Kubeconfig, c.Datastore.NamesKubeconfig = StoreKubernetes, "/k", true
		}},
		"datastore by its path": {conf(`"datastore":{"path":"/d"}`), func(c *Conf) { c.Datastore.Type, c.Datastore.Path = StoreBolt, "/d" }},
		"datastore by its kubeconfig": {conf(`"datastore":{"kubeconfig":"/k"}`), func(c *Conf) {
			c.Datastore.Type, c.Datastore.Kubeconfig, c.Datastore.NamesKubeconfig = StoreKubernetes, "/k", true
		}},
		"datastore either": {conf(`"datastore":{"kubeconfig":"/k","path":"/d"}`), func(c *Conf) {
			c.Datastore = Datastore{Path: "/d", Kubeconfig: "/k", NamesKubeconfig: true}
		}},
		"static addresses": {
			strings.Replace(conf(""), `"ipam"`, `"runtimeConfig":{"portMappings":[1],"ips":["10.0.0.5","fd00::5/64","::ffff:10.0.0.6"]},"ipam"`, 1),
			func(c *Conf) {
				c.static = []staticList{{"runtimeConfig.ips", addrs("10.0.0.5", "fd00::5", "10.0.0.6")}}
			},
		},
		"a whole configuration": {`{"cniVersion":"1.1.0","name":"k8s-pod-network","type":"ptp","mtu":1450,"ipam":{"type":"allod",
			"families":["IPv4"],"ipv4Pools":["default-v4"],"ipv6Pools":[],"mask":"pool","routes":[{"dst":"0.0.0.0/0"}],
			"socket":"/run/allod/agent.sock","datastore":{"type":"kubernetes","kubeconfig":"/etc/cni/net.d/allod.d/kubeconfig"}}}`, func(c *Conf) {
			c.Name, c.names, c.Type, c.IPv4Pools = "k8s-pod-network", []string{"k8s-pod-network"}, "ptp", []string{"default-v4"}
			c.NeedGateway, c.Segment, c.Probe = true, false, false
			c.Routes = []Route{{Dst: netip.MustParsePrefix("0.0.0.0/0")}}
			c.Datastore.Type, c.Datastore.Kubeconfig, c.Datastore.NamesKubeconfig = StoreKubernetes, "/etc/cni/net.d/allod.d/kubeconfig", true
		}},
		"ptp needs a gateway": {strings.Replace(conf(""), "macvlan", "ptp", 1), func(c *Conf) { c.Type, c.NeedGateway, c.Segment, c.Probe = "ptp", true, false, false }},
		"a bridge that is gateway needs one": {
			strings.Replace(conf(""), `"macvlan"`, `"bridge","isGateway":true`, 1),
			func(c *Conf) {
				c.Type, c.NeedGateway, c.gatewayLink = "bridge", true, "cni0"
				c.hostLink, c.Probe, c.hasIsGateway = "cni0", false, true
			},
		},
		"a bridge that is default gateway needs one": {
			strings.Replace(conf(""), `"macvlan"`, `"bridge","isDefaultGateway":true`, 1),
			func(c *Conf) {
				c.Type, c.NeedGateway, c.addsDefaultRoute, c.gatewayLink = "bridge", true, true, "cni0"
				c.hostLink, c.Probe, c.hasIsGateway = "cni0", false, true
			},
		},
		"the gateway of a VLAN is on a link of its own": {
			strings.Replace(conf(""), `"macvlan"`, `"bridge","isGateway":true,"bridge":"br1","vlan":7`, 1),
			func(c *Conf) {
				c.Type, c.NeedGateway, c.gatewayLink = "bridge", true, "br1.7"
				c.hostLink, c.Probe, c.hasIsGateway = "br1", false, true
			},
		},
		"a plain bridge needs none": {
			strings.Replace(conf(""), `"macvlan"`, `"bridge","isGateway":false,"isDefaultGateway":"maybe"`, 1),
			func(c *Conf) { c.Type, c.hostLink = "bridge", "cni0" },
		},
		"isGateway of another plugin": {strings.Replace(conf(""), `"macvlan"`, `"macvlan","isGateway":true`, 1), func(c *Conf) { c.hasIsGateway = true }},
	} {
		t.Run(name, func(t *testing.T) {
			want := defaults()
			c.want(&want)
			want.Raw = []byte(c.stdin)
			for how, s := range map[string]strictness{"strict": strict, "lenient": lenient} {
				got, err := parseConf([]byte(c.stdin), s)
				if err != nil {
					t.Fatalf("%s: %v", how, err)
				}
				want.usesDefaultLink = want.Type == "macvlan"
				if diff := cmp.Diff(want, got, byValue); diff != "" {
					t.Errorf("%s (-want +got):\n%s", how, diff)
				}
			}
		})
	}
}

// A DEL ignores an invalid version and type.
func TestTopLevelErrors(t *testing.T) {
	for stdin, want := range map[string]string{
		strings.Replace(conf(`"routes":[{"dst":"10.0.0.0/8"},{"dst":"10.0.0.0/8","table":0}]`), "1.1.0", "0.2.0", 1): "ipam.routes[1]: in cniVersion 0.2.0 a route can have only dst and gw",
		strings.Replace(conf(""), `"1.1.0"`, "7", 1):                                                                 "cniVersion: is a JSON number, want a string",
		strings.Replace(conf(""), `"macvlan"`, "7", 1):                                                               "type: is a JSON number, want a string",
		strings.Replace(conf(""), `"net"`, "7", 1):                                                                   "name: is a JSON number, want a string",
	} {
		_, err := cmdArgs(stdin, "").readConf(strict)
		if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeBadConfig || !strings.HasPrefix(e.Details, want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if got, err := parseConf([]byte(stdin), lenient); err != nil || got.Datastore != defaults().Datastore {
			t.Errorf("INV-10: lenient: %+v, %v", got, err)
		}
	}
}

// The installation judges one plugin of a list. The runtime adds the name and the version later.
func TestJudge(t *testing.T) {
	if err := Judge([]byte(`{"type":"ptp","ipam":{"type":"allod","routes":[{"dst":"0.0.0.0/0","priority":5}]}}`)); err != nil {
		t.Error(err)
	}
	if err := Judge([]byte(`{"type":"ptp","ipam":{"type":"allod","mask":"x"}}`)); err == nil {
		t.Error("a mask that does not exist passes")
	}
}

// Some editors begin a file with a byte order mark.
func TestByteOrderMark(t *testing.T) {
	if got, err := parseConf([]byte("\ufeff"+conf("")), strict); err != nil || got.Name != "net" {
		t.Errorf("%+v, %v", got, err)
	}
}

// Every error names the field. The same configuration does not stop a DEL (INV-10), for
// which the field keeps its default.
func TestConfErrorsNameTheField(t *testing.T) {
	for name, c := range map[string]struct {
		stdin string
		want  string // start of the details
	}{
		"no ipam":                 {`{"cniVersion":"1.1.0","name":"net","type":"macvlan"}`, "ipam: missing"},
		"null ipam":               {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":null}`, "ipam: missing"},
		"ipam is a list":          {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":[]}`, "ipam: is a JSON array, want an object"},
		"no type":                 {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{}}`, "ipam.type: missing"},
		"null type":               {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":null}}`, "ipam.type: missing"},
		"other type":              {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"host-local"}}`, `ipam.type: "host-local", want "allod"`},
		"unknown field":           {conf(`"subnet":"10.0.0.0/8"`), "ipam.subnet: unknown field (known: addressSpace, agentBinary, datastore, dns, families,"},
		"field in other case":     {conf(`"Mask":"pool"`), "ipam.Mask: unknown field"},
		"families no list":        {conf(`"families":"IPv4"`), "ipam.families: is a JSON string, want a list"},
		"families empty":          {conf(`"families":[]`), "ipam.families: empty"},
		"families unknown":        {conf(`"families":["IPv4","ipv5"]`), `ipam.families[1]: "ipv5", want one of IPv4, IPv6`},
		"families twice":          {conf(`"families":["IPv4","IPv4"]`), "ipam.families[1]: IPv4 twice"},
		"pools no strings":        {conf(`"ipv4Pools":[1]`), "ipam.ipv4Pools: is a JSON number, want a string"},
		"pool empty":              {conf(`"ipv4Pools":["a",""]`), `ipam.ipv4Pools[1]: "" is neither`},
		"pool an address":         {conf(`"ipv4Pools":["10.0.0.1"]`), `ipam.ipv4Pools[0]: "10.0.0.1" is neither`},
		"pool in capitals":        {conf(`"ipv6Pools":["Default"]`), `ipam.ipv6Pools[0]: "Default" is neither`},
		"pool no CIDR":            {conf(`"ipv4Pools":["10.0.0.0/33"]`), `ipam.ipv4Pools[0]: "10.0.0.0/33" is not a CIDR`},
		"pool a mistyped CIDR":    {conf(`"ipv4Pools":["10.0.0/8"]`), `ipam.ipv4Pools[0]: "10.0.0/8" is not a CIDR`},
		"range without a name":    {conf(`"ipv4Pools":["lan/"]`), `ipam.ipv4Pools[0]: "lan/" is not pool/range`},
		"pool with host bits":     {conf(`"ipv4Pools":["10.0.0.1/8"]`), "ipam.ipv4Pools[0]: 10.0.0.1/8 has host bits set; the network is 10.0.0.0/8"},
		"pool of other family":    {conf(`"ipv6Pools":["10.0.0.0/8"]`), "ipam.ipv6Pools[0]: 10.0.0.0/8 is IPv4"},
		"mask":                    {conf(`"mask":"26"`), `ipam.mask: "26", want one of pool, block, host`},
		"mask no string":          {conf(`"mask":26`), "ipam.mask: is a JSON number, want a string"},
		"route without dst":       {conf(`"routes":[{}]`), `ipam.routes[0].dst: "" is not a CIDR`},
		"route with host bits":    {conf(`"routes":[{"dst":"10.0.0.1/8"}]`), "ipam.routes[0].dst: 10.0.0.1/8 has host bits"},
		"route with a bad gw":     {conf(`"routes":[{"dst":"10.0.0.0/8","gw":"x"}]`), `ipam.routes[0].gw: "x" is not an address`},
		"route's gw of other":     {conf(`"routes":[{"dst":"10.0.0.0/8","gw":"fd00::1"}]`), "ipam.routes[0].gw: fd00::1 is IPv6, dst is not"},
		"route's unknown field":   {conf(`"routes":[{"dst":"10.0.0.0/8","via":"x"}]`), `ipam.routes: unknown field "via"`},
		"route's mtu below 0":     {conf(`"routes":[{"dst":"10.0.0.0/8","mtu":-1}]`), "ipam.routes: mtu: is a JSON number -1, want a whole number up to 4294967295"},
		"route's scope":           {conf(`"routes":[{"dst":"10.0.0.0/8","scope":"link"}]`), "ipam.routes: scope: is a JSON string, want a whole number up to 255"},
		"routes no list":          {conf(`"routes":{}`), "ipam.routes: is a JSON object, want a list"},
		"dns unknown field":       {conf(`"dns":{"nameserver":[]}`), "ipam.dns.nameserver: unknown field (known: domain, nameservers, options, search)"},
		"dns nameserver":          {conf(`"dns":{"nameservers":["ns1"]}`), `ipam.dns.nameservers[0]: "ns1" is not an address`},
		"dns domain":              {conf(`"dns":{"domain":"a b"}`), "ipam.dns.domain: "},
		"dns search":              {conf(`"dns":{"search":["a",""]}`), "ipam.dns.search[1]: "},
		"dns options":             {conf(`"dns":{"options":["a\nb"]}`), "ipam.dns.options[0]: "},
		"socket relative":         {conf(`"socket":"run/x"`), `ipam.socket: "run/x" is not an absolute path`},
		"socket too long":         {conf(`"socket":"/` + strings.Repeat("x", 107) + `"`), "ipam.socket: longer than the 107 bytes"},
		"readyFile relative":      {conf(`"readyFile":"ready"`), "ipam.readyFile: "},
		"agentBinary relative":    {conf(`"agentBinary":"allod-agent"`), "ipam.agentBinary: "},
		"lockFile empty":          {conf(`"lockFile":""`), "ipam.lockFile: "},
		"stateDir relative":       {conf(`"stateDir":"state"`), `ipam.stateDir: "state" is not an absolute path`},
		"nodeName":                {conf(`"nodeName":"Node_1"`), "ipam.nodeName: "},
		"nodeName too long":       {conf(`"nodeName":"` + strings.Repeat("x", 254) + `"`), "ipam.nodeName: "},
		"datastore no object":     {conf(`"datastore":"bolt"`), "ipam.datastore: is a JSON string, want an object"},
		"datastore type":          {conf(`"datastore":{"type":"etcd"}`), `ipam.datastore.type: "etcd", want one of bolt, kubernetes`},
		"datastore path":          {conf(`"datastore":{"path":"x"}`), "ipam.datastore.path: "},
		"datastore kubeconfig":    {conf(`"datastore":{"kubeconfig":7}`), "ipam.datastore.kubeconfig: is a JSON number"},
		"datastore unknown field": {conf(`"datastore":{"file":"/x"}`), "ipam.datastore.file: unknown field (known: kubeconfig, path, type)"},
		"runtimeConfig no object": {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"},"runtimeConfig":1}`, "runtimeConfig: is a JSON number"},
		"ips no list":             {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"},"runtimeConfig":{"ips":"10.0.0.5"}}`, "runtimeConfig.ips: is a JSON string, want a list"},
		"ips no address":          {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"},"runtimeConfig":{"ips":["10.0.0.5","x"]}}`, `runtimeConfig.ips[1]: "x" is not an address`},
		"ips bad length":          {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"},"runtimeConfig":{"ips":["10.0.0.5/33"]}}`, "runtimeConfig.ips[0]: "},
		"ips multicast":           {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"},"runtimeConfig":{"ips":["224.0.0.1"]}}`, "runtimeConfig.ips[0]: "},
		"ips zone":                {`{"cniVersion":"1.1.0","name":"net","type":"macvlan","ipam":{"type":"allod"},"runtimeConfig":{"ips":["fe80::1%eth0"]}}`, "runtimeConfig.ips[0]: "},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := parseConf([]byte(c.stdin), strict)
			e, ok := errors.AsType[*agentapi.Error](err)
			if !ok {
				t.Fatalf("got %T %v", err, err)
			}
			if e.Code != agentapi.CodeBadConfig || !strings.HasPrefix(e.Details, c.want) {
				t.Errorf("code %d, details %q: want code %d, details %q…", e.Code, e.Details, agentapi.CodeBadConfig, c.want)
			}

			got, err := parseConf([]byte(c.stdin), lenient)
			if strings.HasPrefix(c.want, "ipam.datastore") { // an invalid datastore stops a DEL too
				if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeBadConfig || !strings.HasPrefix(e.Details, c.want) {
					t.Errorf("lenient: %v, want code %d that names the field", err, agentapi.CodeBadConfig)
				}
				return
			}
			if err != nil {
				t.Fatalf("INV-10: lenient: %v", err)
			}
			if strings.HasPrefix(c.want, "ipam.nodeName") != (got.nodeNameErr != nil) {
				t.Errorf("lenient: a node name that cannot be read is noted as %v", got.nodeNameErr)
			}
			want := defaults()
			want.Raw, got.nodeNameErr = []byte(c.stdin), nil
			if diff := cmp.Diff(want, got, byValue); diff != "" {
				t.Errorf("INV-10: lenient (-want +got):\n%s", diff)
			}
		})
	}
}

func TestConfReportsAllErrorsAtOnce(t *testing.T) {
	_, err := parseConf([]byte(conf(`"mask":"x","nodeName":"_","colour":"red"`)), strict)
	for _, field := range []string{"ipam.mask", "ipam.nodeName", "ipam.colour"} {
		if err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s is not named in: %v", field, err)
		}
	}
	if err != nil && strings.Contains(err.Error(), "\n") {
		t.Errorf("more than one line: %v", err)
	}
}

// Lenient keeps the valid fields beside an invalid one, also within an object: a DEL must
// find the store of the ADD.
func TestLenientKeepsGoodFields(t *testing.T) {
	got, err := parseConf([]byte(conf(`"socket":"/s","mask":5,"datastore":{"type":"bolt","path":"/d"}`)), lenient)
	if err != nil || got.Socket != "/s" || got.Datastore.Path != "/d" || got.Mask != MaskPool {
		t.Errorf("got %+v, %v", got, err)
	}
}

// A DEL finds the store even if the letter case of the fields has changed since the ADD. The
// DEL is refused if the store's field is invalid (INV-3).
func TestLenientInAnyLetterCase(t *testing.T) {
	got, err := parseConf([]byte(conf(`"DataStore":{"path":"/d"},"lockfile":"/l","nodename":"n"`)), lenient)
	if err != nil || got.Datastore.Path != "/d" || got.Datastore.Type != StoreBolt || got.LockFile != "/l" || got.NodeName != "n" {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := parseConf([]byte(conf(`"dataStore":7`)), lenient); err == nil || !strings.Contains(err.Error(), "ipam.dataStore") {
		t.Errorf("a store that cannot be read: %v", err)
	}
}

func TestConfUndecodable(t *testing.T) {
	for name, stdin := range map[string]string{"empty": "", "cut": `{"name":`, "a list": "[]"} {
		for how, s := range map[string]strictness{"strict": strict, "lenient": lenient} {
			_, err := parseConf([]byte(stdin), s)
			if e, ok := errors.AsType[*agentapi.Error](err); !ok || e.Code != agentapi.CodeUndecodable {
				t.Errorf("%s, %s: got %v", name, how, err)
			}
		}
	}
}

// Choose returns the configured store, else Kubernetes if the kubeconfig exists, else the
// embedded store if its file exists.
func TestChooseStore(t *testing.T) {
	for _, tt := range []struct {
		typ    StoreType
		exists []string
		hidden string // path for which stat fails
		want   StoreType
	}{
		{StoreBolt, []string{"/k"}, "", StoreBolt},
		{StoreKubernetes, []string{"/d"}, "", StoreKubernetes},
		{StoreUnset, []string{"/k", "/d"}, "", StoreKubernetes},
		{StoreUnset, []string{"/d"}, "", StoreBolt},
		{StoreUnset, []string{"/d"}, "/k", StoreUnset}, // an unreadable path may be the store in use
		{StoreUnset, nil, "", StoreUnset},
	} {
		d := Datastore{Type: tt.typ, Path: "/d", Kubeconfig: "/k"}
		got, err := d.Choose(func(path string) error {
			switch {
			case path == tt.hidden:
				return &fs.PathError{Op: "stat", Path: path, Err: fs.ErrPermission}
			case slices.Contains(tt.exists, path):
				return nil
			}
			return fs.ErrNotExist
		})
		if got != tt.want || (err != nil) != (tt.want == StoreUnset) {
			t.Errorf("%+v with %v: %q, %v; want %q", d, tt.exists, got, err, tt.want)
		}
		if e := agentapi.AsError(err); err != nil && (e.Code != agentapi.CodeTryAgain || !strings.Contains(e.Error(), "/k")) {
			t.Errorf("no store: %v; want code 11 that names the paths", err)
		}
	}
}

// The error for a file that is no network configuration stays short.
func TestManyUnknownFields(t *testing.T) {
	var fields strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&fields, `,"k%d":1`, i)
	}
	err := Judge([]byte(`{"cniVersion":"1.1.0","name":"net","type":"ptp","ipam":{"type":"allod"` + fields.String() + `}}`))
	if err == nil || !strings.Contains(err.Error(), "ipam.k0: unknown field") || !strings.Contains(err.Error(), "ipam: 990 more unknown fields") {
		t.Errorf("%v", err)
	}
}
