// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// lanSample returns an active pool whose name lists its traits, such as "manual+ranges".
func lanSample(i int, name string) Pool {
	first := netip.AddrFrom4([4]byte{10, byte(i), 0, 0})
	if strings.Contains(name, "v6") {
		first = netip.AddrFrom16([16]byte{0xfd, byte(i)})
	}
	s := Spec{CIDR: netip.PrefixFrom(first, first.BitLen()-8), Gateway: Gateway{Addr: first.Next()}}
	for trait := range strings.SplitSeq(name, "+") {
		switch trait {
		case "vxlan":
			s.VXLANMode = Always
		case "ipip":
			s.IPIPMode = CrossSubnet
		case "nat":
			s.NATOutgoing = true
		case "marked":
			s.PodNetwork = true
		case "manual":
			s.AssignmentMode = Manual
		case "disabled":
			s.Disabled = true
		case "ranges":
			s.Ranges = []AddressRange{{Addresses: []Interval{Interval(first.Next().Next().String())}}}
		case "subnets":
			s.NodeSubnets = true
		case "first":
			s.Gateway = Gateway{First: true}
		case "second":
			s.Gateway = Gateway{Second: true}
		case "services":
			s.AllowedUses = []Use{UseLoadBalancer}
		case "space":
			s.AddressSpace, s.AssignmentMode = "blue", Manual
		}
	}
	return Pool{Name: name, Spec: s.WithDefaults(), Status: Status{Finalizer: true, Allocatable: true, Reason: ReasonOK}}
}

func lanSamples(names string) (pools []Pool) {
	for i, name := range strings.Fields(names) {
		pools = append(pools, lanSample(i, name))
	}
	return pools
}

func TestFindLANs(t *testing.T) {
	for names, want := range map[string]string{
		"plain":                             "",
		"plain other":                       "",
		"ranges":                            "",
		"ranges other+ranges":               "",
		"manual":                            "manual",
		"space":                             "space",
		"vxlan plain ranges":                "plain ranges",
		"ipip plain":                        "plain",
		"nat plain":                         "plain",
		"marked plain":                      "plain",
		"marked+disabled plain":             "plain",
		"marked+v6 plain":                   "plain",
		"marked+manual plain":               "",
		"vxlan+manual nat+manual":           "",
		"vxlan subnets first second":        "",
		"manual+subnets manual+first":       "",
		"vxlan services manual+services":    "",
		"plain ranges":                      "ranges",
		"plain marked+ranges":               "plain",
		"subnets ranges":                    "ranges",
		"v6 ranges":                         "",
		"services ranges":                   "",
		"manual ranges":                     "manual",
		"disabled ranges v6+ranges":         "ranges",
		"manual+ranges plain other+ranges":  "manual+ranges other+ranges",
		"marked+ranges other+marked+ranges": "",
	} {
		pools := lanSamples(names)
		var got []string
		for _, p := range pools {
			if FindLANs(pools).Has(p) {
				got = append(got, p.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("of %q the LAN pools are %q, want %q", names, got, want)
		}
	}
}

func TestRoutedInterfaceGetsALANPoolOnlyByItsConfiguration(t *testing.T) {
	pools := lanSamples("lan marked space")
	routed := Routing{ByNode: true}
	for name, tt := range map[string]struct {
		request Request
		want    []string
	}{
		"a shared segment":           {Request{}, []string{"lan", "marked"}},
		"a routed interface":         {Request{Requester: withRouting(routed)}, []string{"marked"}},
		"an annotation names it":     {Request{Requester: withRouting(routed), Requested: []string{"lan"}}, nil},
		"the network names another":  {Request{Requester: withRouting(Routing{ByNode: true, Named: []string{"marked"}}), Requested: []string{"lan"}}, nil},
		"the network names it":       {Request{Requester: withRouting(Routing{ByNode: true, Named: []string{"lan"}}), Requested: []string{"lan"}}, []string{"lan"}},
		"the network names its CIDR": {Request{Requester: withRouting(Routing{ByNode: true, Named: []string{"10.0.0.0/24"}}), Requested: []string{"lan"}}, []string{"lan"}},
		"the network has its space":  {Request{Requester: Requester{Link: Link{Routing: routed}, AddressSpace: "blue"}}, []string{"space"}},
	} {
		tt.request.Family, tt.request.Use = V4, UseWorkload
		selection := Select(pools, tt.request)
		var got []string
		for _, p := range selection.Pools {
			got = append(got, p.Name)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
		if len(got) == 0 && !strings.Contains(selection.Skipped[0].Reason, "spec.podNetwork") {
			t.Errorf("%s: the reason does not name the field: %v", name, selection.Skipped)
		}
	}
}

func TestSecondaryInterfaceOnALANGetsThePodNetworksPoolOnlyOnRequest(t *testing.T) {
	onLAN := Routing{IsSecondary: true}
	for name, tt := range map[string]struct {
		pools   string
		request Request
		want    string
	}{
		"beside a LAN pool":       {"lan marked nat", Request{Requester: withRouting(onLAN)}, "lan"},
		"that is disabled":        {"disabled marked", Request{Requester: withRouting(onLAN)}, ""},
		"that is Manual":          {"manual marked", Request{Requester: withRouting(onLAN)}, "marked"},
		"of the other family":     {"v6 marked", Request{Requester: withRouting(onLAN)}, "marked"},
		"without a LAN pool":      {"marked", Request{Requester: withRouting(onLAN)}, "marked"},
		"by its name":             {"lan marked", Request{Requester: withRouting(onLAN), Requested: []string{"marked"}}, "marked"},
		"by one of its addresses": {"lan marked", Request{Requester: withRouting(onLAN), Addr: netip.MustParseAddr("10.1.0.9")}, "lan marked"},
		"the first interface":     {"lan marked", Request{}, "lan marked"},
		"a routed interface":      {"lan marked", Request{Requester: withRouting(Routing{IsSecondary: true, ByNode: true})}, "marked"},
	} {
		tt.request.Family, tt.request.Use = V4, UseWorkload
		var got []string
		for _, p := range Select(lanSamples(tt.pools), tt.request).Pools {
			got = append(got, p.Name)
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
		}
	}
}

func withRouting(r Routing) Requester { return Requester{Link: Link{Routing: r}} }
