// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containernetworking/cni/pkg/types"
	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/cni/agentapi"
)

// Each verb is tried with each version of the reference plugins, without a version, and with an
// invalid one.
func TestVersions(t *testing.T) {
	since := map[string]string{"ADD": "0.1.0", "CHECK": "0.4.0", "GC": "1.1.0", "STATUS": "1.1.0", "DEL": ""}
	for _, v := range []string{`"0.1.0"`, `"0.2.0"`, `"0.3.0"`, `"0.3.1"`, `"0.4.0"`, `"1.0.0"`, `"1.1.0"`, `null`, `""`, `"9.0.0"`, `"1.1"`, `"v1"`, `7`, `{}`} {
		for verb, first := range since {
			c := call{verb: verb, stdin: []byte(strings.Replace(conf(""), `"1.1.0"`, v, 1))}
			how := strict
			if verb == "DEL" || verb == "GC" {
				how = lenient
			}
			_, err := c.readConf(how)
			version := strings.Trim(v, `"`)
			if version == "null" || version == "" {
				version = "0.1.0"
			}
			served := version >= first && version <= "1.1.0" && len(version) == 5 || verb == "DEL"
			if (err == nil) != served {
				t.Errorf("%s with cniVersion %s: %v", verb, v, err)
			}
			if e := agentapi.AsError(err); err != nil && e.Code != types.ErrIncompatibleCNIVersion && e.Code != agentapi.CodeBadConfig {
				t.Errorf("%s with cniVersion %s: code %d", verb, v, e.Code)
			}
		}
	}
}

// An ADD for the plugin's own network namespace is refused before an address is taken, for any
// path to that namespace. A DEL ignores the namespace.
func TestHostsOwnNamespace(t *testing.T) {
	link := filepath.Join(t.TempDir(), "ns")
	if err := os.Symlink("/proc/self/ns/net", link); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/proc/self/ns/net", "/proc/thread-self/ns/net", link} {
		r := &recorder{reply: agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4")}}}
		c := cmdArgs(conf(""), "")
		c.netns, c.ifName = path, "absent0" // with eth0, a faulty plugin could cut this machine off
		_, err := over(r).serveAdd(t.Context(), c)
		if e, ok := errors.AsType[*agentapi.Error](err); !ok || e.Code != types.ErrInvalidNetNS || r.got != nil {
			t.Errorf("%s: %v, and the backend got %v", path, err, r.got)
		}
		if err := over(r).serveDel(t.Context(), c); err != nil || len(r.got) != 1 {
			t.Errorf("DEL with %s: %v, and the backend got %v", path, err, r.got)
		}
		c.anyNetns = true
		if _, err := over(r).serveAdd(t.Context(), c); err != nil {
			t.Errorf("CNI_NETNS_OVERRIDE: %v", err)
		}
	}
}

func TestDuplicateKeys(t *testing.T) {
	for text, want := range map[string][]string{
		`{"ipam":{"mask":"pool","mask":"pool"}}`:                                                nil,
		`{"ipam":{"mask":"pool","mask":"host"}}`:                                                {"ipam.mask"},
		`{"ipam":{"mask":"pool"},"IPAM":{"mask":"host"}}`:                                       {"IPAM"},
		`{"ipam":{"a":1,"b":[2]},"Ipam":{"b": [2], "a" : 1}}`:                                   nil,
		`{"ipam":{"routes":[{"dst":"a"},{"dst":"a","Dst":"b"}]}}`:                               {"ipam.routes[1].Dst"},
		`{"mtu":1,"mtu":2,"x":{"a":1,"a":2}}`:                                                   nil, // keys of other plugins
		`{"cni.dev/attachments":[{"containerID":"a","ifname":"x"}],"cni.dev/attachments":null}`: {"cni.dev/attachments"},
		`{"ipam":{"a":{"b":1,"b":2},"a":{"b":1,"b":2}}}`:                                        {"ipam.a.b", "ipam.a.b"},
		`{"ipam":9007199254740993,"ipam":9007199254740992}`:                                     {"ipam"},
		`{"name":"a","ipam":[],"name":"b","ipam":[[]]}`:                                         {"name", "ipam"},
		`{"ipam":{"mask":"pool","maſ\u212a":"host"}}`:                                           {"ipam.maſ\u212a"},
		manyKeys(100_000): {"ipam.k7"},

		`{"ipam":{"families":["IPv4"],"families":["ipv4"],"lockFile":"/a/b","lockFile":"/a//b"}}`: nil,
		`{"ipam":{"ipv6Pools":["fd00::/64"],"ipv6Pools":["FD00:0::/64"]}}`:                        nil,
		`{"ipam":{"routes":[{"dst":"::/0","gw":"fd00::1","gw":"FD00::01"}]}}`:                     nil,
		`{"runtimeConfig":{"ips":["10.0.0.5/24"],"ips":["10.0.0.5"]}}`:                            nil,
		`{"runtimeConfig":{"ips":["10.0.0.5"],"ips":["10.0.0.6"]}}`:                               {"runtimeConfig.ips"},
		`{"runtimeConfig":{"ips":["10.0.0.5","fd00::5"],"ips":["fd00::5","10.0.0.5"]}}`:           nil,
		`{"ipam":{"dns":{"nameservers":["fd00::1"]},"dns":{"nameservers":["FD00::1"]}}}`:          nil,
		`{"ipam":{"dns":{"nameservers":["fd00::1"]},"dns":{"nameservers":["fd00::2"]}}}`:          {"ipam.dns"},
		`{"ipam":{"ipv4Pools":["a","b"],"ipv4Pools":["b","a"]}}`:                                  {"ipam.ipv4Pools"},      // the first pool is tried first
		`{"ipam":{"datastore":{"path":"a","path":"b"}}}`:                                          {"ipam.datastore.path"}, // both are invalid
	} {
		if got := duplicateKeys([]byte(text), topKeys()); !slices.Equal(want, got) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// manyKeys returns a configuration with n keys in one object, one of them twice. A scanner that
// compared each key with all others would take longer than a runtime waits.
func manyKeys(n int) string {
	var b strings.Builder
	b.WriteString(`{"ipam":{`)
	for i := range n {
		fmt.Fprintf(&b, `"k%d":%d,`, i, i)
	}
	return b.String() + `"k7":8}}`
}

// ADD refuses a key that occurs twice with different values. DEL completes, unless the key
// selects the store. GC releases nothing if the key decides what is released (INV-2, INV-10).
func TestDuplicateKeysByVerb(t *testing.T) {
	const a, b = `[{"containerID":"a","ifname":"eth0"}]`, `[]`
	both := func(key, x, y string) string {
		return strings.Replace(conf(""), `"ipam"`, `"`+key+`":`+x+`,"`+key+`":`+y+`,"ipam"`, 1)
	}
	for name, c := range map[string]struct {
		stdin   string
		del, gc bool // reach the backend
	}{
		"mask":                    {conf(`"mask":"pool","mask":"block"`), true, true},
		"type":                    {both("type", `"ptp"`, `"bridge"`), true, true},
		"ips":                     {both("runtimeConfig", `{"ips":["10.0.0.5"]}`, `{"ips":["10.0.0.6"]}`), true, true},
		"datastore":               {conf(`"datastore":{"path":"/a"},"datastore":{"path":"/b"}`), false, false},
		"path":                    {conf(`"datastore":{"path":"/a","path":"/b"}`), false, false},
		"nodeName":                {conf(`"nodeName":"a","nodeName":"b"`), true, false},
		"ipam, one store":         {both("IPAM", `{"type":"allod","mask":"host"}`, `{"type":"allod"}`), true, true},
		"ipam, two stores":        {both("IPAM", `{"type":"allod","datastore":{"path":"/a"}}`, `{"type":"allod"}`), false, false},
		"ipam, two nodes":         {both("IPAM", `{"type":"allod","nodeName":"a"}`, `{"type":"allod"}`), true, false},
		"name":                    {both("name", `"net"`, `"other"`), true, false},
		"valid attachments":       {both("cni.dev/attachments", a, b), true, false},
		"attachment's ID":         {both("cni.dev/attachments", `[{"containerID":"a","containerID":"b","ifname":"eth0"}]`, `[]`), true, false},
		"valid ones, letter case": {strings.Replace(conf(""), `"ipam"`, `"cni.dev/attachments":[],"CNI.dev/attachments":`+a+`,"ipam"`, 1), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			stdin := c.stdin
			if !strings.Contains(stdin, "cni.dev") {
				stdin = strings.Replace(stdin, `"ipam"`, `"cni.dev/attachments":[],"ipam"`, 1)
			}
			add, del, gc := &recorder{}, &recorder{}, &recorder{}
			if _, err := over(add).serveAdd(t.Context(), cmdArgs(stdin, "")); add.got != nil || !strings.Contains(err.Error(), "twice") {
				t.Errorf("ADD: %v, backend got %v", err, add.got)
			}
			if err := over(del).serveDel(t.Context(), cmdArgs(stdin, "")); (err == nil) != c.del || (del.got != nil) != c.del {
				t.Errorf("DEL: %v, backend got %v", err, del.got)
			}
			if err := over(gc).serveGC(t.Context(), cmdArgs(stdin, "")); (err == nil) != c.gc || (gc.got != nil) != c.gc {
				t.Errorf("GC: %v, backend got %v", err, gc.got)
			}
		})
	}
}

// If the configuration has two network names, the ADD may have used either. A DEL releases the
// interface under both.
func TestDelUnderEachName(t *testing.T) {
	r := &recorder{}
	if err := over(r).serveDel(t.Context(), cmdArgs(`{"name":"net","Name":"other","type":"ptp"}`, "")); err != nil {
		t.Fatal(err)
	}
	other := eth0
	other.Network = "other"
	if diff := cmp.Diff([]any{agentapi.DelRequest{Attachment: eth0, Netns: "/n"}, agentapi.DelRequest{Attachment: other, Netns: "/n"}}, r.got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestNetnsOverrideIsRead(t *testing.T) {
	for value, want := range map[string]bool{"1": true, "True": true, "0": false, "": false} {
		t.Setenv("CNI_NETNS_OVERRIDE", value)
		if c, err := readCall(nil); err != nil || c.anyNetns != want {
			t.Errorf("%q: %v, %v", value, c.anyNetns, err)
		}
	}
}
