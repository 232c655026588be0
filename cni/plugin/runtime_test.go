// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/cni/agentapi"
)

// asked returns the request of an ADD in a dual-stack network, with top in its configuration.
func asked(top, args string) (agentapi.AddRequest, error) {
	stdin := conf(`"families":["IPv4","IPv6"],"ipv4Pools":["p"]`)
	if top != "" {
		stdin = strings.Replace(stdin, `"ipam"`, top+`,"ipam"`, 1)
	}
	call := cmdArgs(stdin, args)
	c, a, err := parseCall(call, strict)
	if err != nil {
		return agentapi.AddRequest{}, err
	}
	return buildAddRequest(call, c, a)
}

// A runtime may repeat one request in several places. If two places differ, the error names both.
func TestStaticAddressesByEachWay(t *testing.T) {
	for name, c := range map[string]struct {
		top, args string
		want      string // addresses, or "!" and words of the error
	}{
		"Multus":                      {`"runtimeConfig":{"ips":["10.0.0.5/24"]}`, "IgnoreUnknown=true;IP=10.0.0.5/24", "10.0.0.5"},
		"without the length":          {`"runtimeConfig":{"ips":["10.0.0.5/24"]}`, "IP=10.0.0.5", "10.0.0.5"},
		"in another order":            {`"runtimeConfig":{"ips":["10.0.0.5","10.0.0.6"]}`, "IP=10.0.0.6,10.0.0.5", "10.0.0.5 10.0.0.6"},
		"spelt differently":           {`"runtimeConfig":{"ips":["FD00::0:5"]}`, "IP=fd00:0::5/64", "fd00::5"},
		"IPv4 as IPv6":                {`"runtimeConfig":{"ips":["::ffff:10.0.0.5"]}`, "IP=10.0.0.5", "10.0.0.5"},
		"IP has room for one":         {`"runtimeConfig":{"ips":["10.0.0.5","fd00::5"]}`, "IP=10.0.0.5", "10.0.0.5 fd00::5"},
		"a family each":               {`"runtimeConfig":{"ips":["fd00::5"]}`, "IP=10.0.0.5", "10.0.0.5 fd00::5"},
		"args":                        {`"args":{"cni":{"ips":["10.0.0.5/24"],"labels":[{"key":"a","value":"b"}]}}`, "", "10.0.0.5"},
		"three ways":                  {`"args":{"cni":{"ips":["10.0.0.5"]}},"runtimeConfig":{"ips":["10.0.0.5"]}`, "IP=10.0.0.5", "10.0.0.5"},
		"other plugins' keys":         {`"runtimeConfig":{"mac":"c2:11:22:33:44:55","portMappings":[{"hostPort":80}],"bandwidth":{},"aliases":["a"],"cgroupPath":"/x"}`, "MAC=c2:11:22:33:44:55", ""},
		"nulls":                       {`"runtimeConfig":{"ips":null,"ipRanges":null,"dns":null},"args":{"cni":null}`, "", ""},
		"contradiction":               {`"runtimeConfig":{"ips":["10.0.0.5"]}`, "IP=10.0.0.6", "!IP in CNI_ARGS and runtimeConfig.ips 10.0.0.6"},
		"contradiction in args":       {`"args":{"cni":{"ips":["10.0.0.5"]}},"runtimeConfig":{"ips":["10.0.0.6"]}`, "", "!runtimeConfig.ips and args.cni.ips"},
		"contradiction in one of two": {`"runtimeConfig":{"ips":["10.0.0.5","10.0.0.6"]}`, "IP=10.0.0.7", "!10.0.0.7"},
		"args of another shape":       {`"args":{"cni":{"ips":"10.0.0.5"}}`, "", "!args.cni.ips: is a JSON string, want a list"},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := asked(c.top, c.args)
			if words, bad := strings.CutPrefix(c.want, "!"); bad {
				for word := range strings.FieldsSeq(words) {
					if err == nil || !strings.Contains(err.Error(), word) {
						t.Errorf("got %v, want %q", err, words)
					}
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(addrs(strings.Fields(c.want)...), r.Addrs, byValue); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// ipRanges choose pools. A part of a pool is refused, and so are ranges that contradict the static
// addresses.
func TestRangesChoosePools(t *testing.T) {
	ranges := func(s string) string { return `"runtimeConfig":{"ipRanges":` + s + `}` }
	request := func(num4, num6 int, p4, p6 []string) agentapi.AddRequest {
		return agentapi.AddRequest{Attachment: eth0, Num4: num4, Num6: num6, Pools4: p4, Pools6: p6, Segment: true}
	}
	p, q, six := "10.1.0.0/16", "10.2.0.0/16", "fd00::/64"
	for name, c := range map[string]struct {
		top  string
		want agentapi.AddRequest
	}{
		"a pool":      {ranges(`[[{"subnet":"10.1.0.0/16"}]]`), request(1, 0, []string{p}, nil)},
		"one of two":  {ranges(`[[{"subnet":"10.1.0.0/16"},{"subnet":"10.2.0.0/16"}]]`), request(1, 0, []string{p, q}, nil)},
		"dual stack":  {ranges(`[[{"subnet":"10.1.0.0/16"}],[{"subnet":"fd00:0::/64"}]]`), request(1, 1, []string{p}, []string{six})},
		"whole range": {ranges(`[[{"subnet":"10.1.0.0/16","rangeStart":"10.1.0.1","rangeEnd":"10.1.255.254"}]]`), request(1, 0, []string{p}, nil)},
		"containerd":  {ranges(`[{"Subnet":"fd00::/64","RangeStart":"","RangeEnd":"","Gateway":""},{"Subnet":"10.1.0.0/16"}]`), request(1, 1, []string{p}, []string{six})},
		"none":        {ranges(`[]`), request(1, 1, []string{"p"}, nil)},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := asked(c.top, "")
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, got, byValue, ignoreWiring); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
	for top, want := range map[string]string{
		ranges(`[[{"subnet":"10.1.0.0/16","rangeStart":"10.1.2.0"}]]`):    "runtimeConfig.ipRanges[0][0].rangeStart: a request cannot define a range; add a named range to spec.ranges of the IPPool, and ask for POOL/RANGE",
		ranges(`[[{"subnet":"10.1.0.0/16","rangeEnd":"10.1.2.0"}]]`):      "POOL/RANGE",
		ranges(`[[{"subnet":"10.1.0.0/16"}],[{"subnet":"10.2.0.0/16"}]]`): "[1]: a second IPv4 address",
		ranges(`[[{"subnet":"10.1.0.0/16"},{"subnet":"fd00::/64"}]]`):     "fd00::/64 is IPv6, the one before is not",
		ranges(`[[]]`):                                     "[0]: empty",
		ranges(`[[{"subnet":"10.1.0.1/16"}]]`):             "the network is 10.1.0.0/16",
		ranges(`[[{"subnet":"10.1.0.0/16","start":"x"}]]`): `unknown field "start"`,
		`"runtimeConfig":{"ips":["10.3.0.5"],"ipRanges":[[{"subnet":"10.1.0.0/16"}]]}`:                          "10.3.0.5 is in none of the ranges",
		`"runtimeConfig":{"ips":["10.1.0.5"],"ipRanges":[[{"subnet":"10.1.0.0/16"}],[{"subnet":"fd00::/64"}]]}`: "no address is named for range fd00::/64",
	} {
		if _, err := asked(top, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", top, err, want)
		}
	}
}

func TestBackendLearnsTheRequestedGateway(t *testing.T) {
	for _, gateway := range []string{"10.64.0.1", "10.64.0.2"} {
		ranges := `"runtimeConfig":{"ipRanges":[[{"subnet":"10.64.0.0/16","gateway":"` + gateway + `"}]]},"ipam"`
		for _, call := range []call{
			cmdArgs(conf(""), "GATEWAY="+gateway),
			cmdArgs(strings.Replace(conf(""), `"ipam"`, ranges, 1), ""),
		} {
			r := &recorder{reply: agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4")}}}
			if _, err := over(r).serveAdd(t.Context(), call); err != nil {
				t.Fatalf("%s: %v", gateway, err)
			}
			if asked := r.got[0].(agentapi.AddRequest).Gateways; !slices.Equal(asked, addrs(gateway)) {
				t.Errorf("the backend was asked for gateways %v, want %s", asked, gateway)
			}
		}
	}
}

func TestDNSAsContainerdSendsIt(t *testing.T) {
	got := DNS{Options: []string{"ndots:1"}}
	err := got.parseRuntime("dns", []byte(`{"Servers":["10.96.0.10"],"Searches":["cluster.local"],"Options":null}`))
	if diff := cmp.Diff(DNS{Nameservers: []string{"10.96.0.10"}, Search: []string{"cluster.local"}, Options: []string{"ndots:1"}}, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
