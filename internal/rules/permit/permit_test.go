// SPDX-License-Identifier: Apache-2.0

package permit

import (
	"net/netip"
	"testing"

	"pgregory.net/rapid"

	"github.com/allod/allod/ipam/pool"
)

func activePool(name string, spec pool.Spec) pool.Pool {
	return pool.Pool{Name: name, Spec: spec.WithDefaults(), Status: pool.Status{Allocatable: true, Finalizer: true}}
}

func reservation(name, cidr string) pool.Reservation {
	return pool.Reservation{Name: name, CIDRs: []netip.Prefix{netip.MustParsePrefix(cidr)}}
}

func lan() pool.Pool {
	return activePool("lan", pool.Spec{
		CIDR: netip.MustParsePrefix("10.0.0.0/26"), BlockSize: 29, Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.0.0.1")},
		Ranges: []pool.AddressRange{
			{Addresses: []pool.Interval{"10.0.0.0-10.0.0.9", "10.0.0.63"}},
			{Name: "db", Addresses: []pool.Interval{"10.0.0.10-10.0.0.19"}},
			{Name: "other", Addresses: []pool.Interval{"10.0.0.20-10.0.0.29"}, NamespaceSelector: "team=other"},
			{Name: "services", Addresses: []pool.Interval{"10.0.0.30-10.0.0.39"}, AllowedUses: []pool.Use{pool.UseLoadBalancer}},
		},
	})
}

func ofPod() Request {
	return Request{
		Requester: pool.Requester{
			Use: pool.UseWorkload, Namespace: pool.Namespace{Name: "shop", Labels: map[string]string{}}, Node: pool.Node{Name: "a"},
			HostAddrs: []netip.Addr{netip.MustParseAddr("10.0.0.3")}, Link: pool.Link{Routers: []netip.Addr{netip.MustParseAddr("10.0.0.6")}},
		},
		Reservations: []pool.Reservation{reservation(pool.ClusterReservation, "10.0.0.4/32"), reservation("printer", "10.0.0.5/32")},
	}
}

func TestJudge(t *testing.T) {
	const g, a, r = Granted, Another, Refused
	names := func(names ...string) func(*Request) { return func(r *Request) { r.Requested = names } }
	routed := func(named ...string) func(*Request) {
		return func(r *Request) {
			renamed := pool.Pool{Name: "lan", FormerNames: []string{"old"}, Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/26")}}
			r.Pools, r.Routing = []pool.Pool{{Spec: pool.Spec{PodNetwork: true}}, renamed}, pool.Routing{ByNode: true, Named: named}
		}
	}
	hasLeft := func(r *Request) { routed()(r); r.HadRequested, r.Requested = true, nil }
	withHosts := func(mac string) func(*Request) {
		return func(r *Request) {
			addrs := []netip.Addr{netip.MustParseAddr("10.0.0.2")}
			r.MAC, r.Reservations = mac, []pool.Reservation{{Name: "vms", Hosts: []pool.MACReservation{{MAC: "own", Addrs: addrs}}}}
		}
	}
	limited := func(mac string, selectors ...string) func(*Request) {
		return func(r *Request) {
			withHosts(mac)(r)
			hosts := r.Reservations[0].Hosts
			for _, selector := range selectors {
				r.Reservations = append(r.Reservations, pool.Reservation{Name: "limited", Hosts: hosts, NamespaceSelector: selector})
			}
		}
	}
	for name, tt := range map[string]struct {
		addr string
		set  func(*Request)
		want [6]Outcome // Automatic, Static, Kept, KeptStatic, Repeated, InUse
	}{
		"nothing is wrong":                {"10.0.0.2", nil, [6]Outcome{g, g, g, g, g, g}},
		"its range is named":              {"10.0.0.10", names("lan/db"), [6]Outcome{g, g, g, g, g, g}},
		"another pool is named":           {"10.0.0.2", names("wan"), [6]Outcome{a, g, a, g, a, g}},
		"another range is named":          {"10.0.0.2", names("lan/db"), [6]Outcome{a, g, a, g, g, g}},
		"that and the pool as such":       {"10.0.0.2", names("lan/db", "lan"), [6]Outcome{g, g, g, g, g, g}},
		"its range is no longer named":    {"10.0.0.10", nil, [6]Outcome{a, g, g, g, g, g}},
		"outside all ranges":              {"10.0.0.50", names("lan/db"), [6]Outcome{a, r, g, g, g, g}},
		"in another tenant's range":       {"10.0.0.20", names("lan/db"), [6]Outcome{a, g, g, g, g, g}},
		"in a range for Services":         {"10.0.0.30", names("lan/db"), [6]Outcome{a, g, g, g, g, g}},
		"the gateway":                     {"10.0.0.1", nil, [6]Outcome{a, r, g, g, g, r}},
		"the gateway of a route":          {"10.0.0.6", nil, [6]Outcome{a, g, g, g, g, g}},
		"this node's":                     {"10.0.0.3", nil, [6]Outcome{a, r, r, r, g, g}},
		"another node's":                  {"10.0.0.4", nil, [6]Outcome{a, r, r, r, g, g}},
		"a node's, in an unnamed pool":    {"10.0.0.4", names("wan"), [6]Outcome{a, r, a, r, a, g}},
		"reserved":                        {"10.0.0.5", nil, [6]Outcome{a, g, g, g, g, g}},
		"its own host's":                  {"10.0.0.2", withHosts("own"), [6]Outcome{a, g, g, g, g, g}},
		"another host's":                  {"10.0.0.2", withHosts("other"), [6]Outcome{a, r, g, g, g, g}},
		"a host's, without a MAC":         {"10.0.0.2", withHosts(""), [6]Outcome{a, r, g, g, g, g}},
		"a host's, for its namespace":     {"10.0.0.2", limited("own", "!team"), [6]Outcome{a, g, g, g, g, g}},
		"a host's, for other namespaces":  {"10.0.0.2", limited("own", "!team", "team"), [6]Outcome{a, r, r, r, g, g}},
		"that, with another MAC":          {"10.0.0.2", limited("other", "team"), [6]Outcome{a, r, r, r, g, g}},
		"a host's, with a bad selector":   {"10.0.0.2", limited("own", "a && b"), [6]Outcome{a, r, r, r, g, g}},
		"beside a limited host":           {"10.0.0.7", limited("own", "team"), [6]Outcome{g, g, g, g, g, g}},
		"the broadcast address":           {"10.0.0.63", func(r *Request) { r.Segment = true }, [6]Outcome{a, r, g, g, g, g}},
		"that of its block":               {"10.0.0.7", func(r *Request) { r.Segment, r.BlockMask = true, true }, [6]Outcome{a, r, g, g, g, g}},
		"the last of a routed prefix":     {"10.0.0.63", func(r *Request) { r.SpareLast = true }, [6]Outcome{a, g, g, g, g, g}},
		"a Service, in its range":         {"10.0.0.30", func(r *Request) { r.Use, r.Requested = pool.UseLoadBalancer, []string{"lan/services"} }, [6]Outcome{g, g, g, g, g, g}},
		"a Service, at the subnet's end":  {"10.0.0.63", func(r *Request) { r.Use = pool.UseLoadBalancer }, [6]Outcome{a, r, g, g, g, g}},
		"a Service, outside all ranges":   {"10.0.0.50", func(r *Request) { r.Use = pool.UseLoadBalancer }, [6]Outcome{a, r, g, g, g, g}},
		"of a LAN, on a routed interface": {"10.0.0.2", routed(), [6]Outcome{g, g, r, r, g, g}},
		"whose network names the pool":    {"10.0.0.2", routed("lan"), [6]Outcome{g, g, g, g, g, g}},
		"or its former name":              {"10.0.0.2", routed("old"), [6]Outcome{g, g, g, g, g, g}},
		"which has left the LAN":          {"10.0.0.2", hasLeft, [6]Outcome{a, g, a, r, a, g}},
	} {
		request := ofPod()
		if tt.set != nil {
			tt.set(&request)
		}
		for way, want := range tt.want {
			if got := request.Judge(lan(), netip.MustParseAddr(tt.addr), Way(way)); got.Outcome != want || got.Reason.IsZero() != (want == Granted) {
				t.Errorf("%s, way %d: got %+v, want the outcome %d", name, way, got, want)
			}
		}
	}
}

func TestMACReservationIsExemptFromTheRanges(t *testing.T) {
	p, addr := lan(), netip.MustParseAddr("10.0.0.50")
	r := Request{Requester: pool.Requester{Use: pool.UseWorkload, Link: pool.Link{MAC: "own"}}}
	for _, want := range []Outcome{Refused, Granted} {
		if got := r.Judge(p, addr, Static); got.Outcome != want {
			t.Errorf("with %v: got %+v", r.Reservations, got)
		}
		if got := IsLeftToOthers(p, addr, r.Reservations); got != (want == Refused) {
			t.Errorf("with %v it is left to others: %t", r.Reservations, got)
		}
		r.Reservations = []pool.Reservation{{Name: "vms", Hosts: []pool.MACReservation{{MAC: "own", Addrs: []netip.Addr{addr}}}}}
	}
	p.Spec.AllowedUses = []pool.Use{pool.UseLoadBalancer}
	if !IsLeftToOthers(p, addr, r.Reservations) {
		t.Error("a pool for Services gives nobody the IP of a MAC reservation")
	}
}

// An owner that no longer names a Manual pool has asked to leave it.
func TestOwnerLeavesAManualPool(t *testing.T) {
	p := lan()
	p.Spec.AssignmentMode = pool.Manual
	for hadRequested, want := range map[bool]Outcome{true: Another, false: Granted} {
		if got := (Request{HadRequested: hadRequested}).Judge(p, netip.MustParseAddr("10.0.0.2"), Kept); got.Outcome != want {
			t.Errorf("it had named the pool: %t; got %+v", hadRequested, got)
		}
	}
}

// A search skips by Skipped, and a new sandbox asks Judge. A rule must be in both.
func TestSkippedAgreesWithJudge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, r := lan(), ofPod()
		if rapid.Bool().Draw(t, "no ranges") {
			p.Spec.Ranges = nil
		}
		if rapid.Bool().Draw(t, "IPv6") {
			p = activePool("lan", pool.Spec{CIDR: netip.MustParsePrefix("fd00::/122"), BlockSize: 125})
		}
		if rapid.Bool().Draw(t, "a Service") {
			r.Use, p.Spec.AllowedUses = pool.UseLoadBalancer, []pool.Use{pool.UseLoadBalancer}
		}
		r.Requested = rapid.SliceOfN(rapid.SampledFrom([]string{"lan", "lan/db", "lan/other", "wan"}), 0, 2).Draw(t, "requested")
		for _, flag := range []*bool{&r.Segment, &r.BlockMask, &r.SpareFirst, &r.SpareLast} {
			*flag = rapid.Bool().Draw(t, "flag")
		}
		for _, selected := range pool.Select([]pool.Pool{p}, pool.Request{Family: p.Family(), Requested: r.Requested, Requester: pool.Requester{Use: r.Use, Namespace: r.Namespace}}).Pools {
			skipped := r.Skipped(selected, pool.NewUnassignable(p, r.Reservations))
			for addr := p.Spec.CIDR.Addr(); p.Spec.CIDR.Contains(addr); addr = addr.Next() {
				if got := r.Judge(p, addr, Automatic); (got.Outcome != Granted) != skipped.Contains(addr) {
					t.Fatalf("%s: Judge says %+v, and Skipped the opposite", addr, got)
				}
			}
		}
	})
}

// The edit would otherwise wait for the next pod again. A pod that has the address still gets its record.
func TestGatewayOfAWaitingEdit(t *testing.T) {
	p, addr := lan(), netip.MustParseAddr("10.0.0.2")
	p.Edit = &pool.Edit{Spec: p.Spec}
	p.Edit.Spec.Gateway.Addr = addr
	for way, want := range map[Way]Outcome{Automatic: Another, Static: Refused, Kept: Granted, InUse: Granted} {
		if got := ofPod().Judge(p, addr, way); got.Outcome != want {
			t.Errorf("way %d: got %+v", way, got)
		}
	}
}

// Only the selectors for namespaces and owners decide whom a pool admits.
func TestIsAdmitted(t *testing.T) {
	for name, tt := range map[string]struct {
		addr string
		edit func(*pool.Pool)
		want bool
	}{
		"a named range":          {"10.0.0.10", func(*pool.Pool) {}, true},
		"outside all ranges":     {"10.0.0.50", func(*pool.Pool) {}, true},
		"an inactive pool":       {"10.0.0.2", func(p *pool.Pool) { p.Status = pool.Status{} }, true},
		"a pool of other nodes":  {"10.0.0.2", func(p *pool.Pool) { p.Spec.NodeSelector = "rack=9" }, true},
		"another tenant's range": {"10.0.0.20", func(*pool.Pool) {}, false},
		"another tenant's pool":  {"10.0.0.2", func(p *pool.Pool) { p.Spec.NamespaceSelector = "team=other" }, false},
		"a range for Services":   {"10.0.0.30", func(*pool.Pool) {}, false},
	} {
		p := lan()
		tt.edit(&p)
		if got := ofPod().IsAdmitted(p, netip.MustParseAddr(tt.addr)); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// A network names two pools, and one of them is renamed. The owner of one of its addresses must not move to the other.
func TestRenameMovesNoOwnerToAnotherPool(t *testing.T) {
	of := func(name, cidr, succeeds string) pool.Pool {
		return pool.Pool{Name: name, Succeeds: succeeds, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults()}
	}
	old, waiting, renamed := of("old", "10.0.0.0/24", ""), of("new", "10.0.0.0/24", ""), of("new", "10.0.0.0/24", "uid")
	renamed.FormerNames = []string{"old"}
	more, third := of("more", "10.1.0.0/24", ""), of("third", "10.2.0.0/24", "")
	for name, tt := range map[string]struct {
		pools     []pool.Pool // the first has the address
		requested []string
		want      Outcome
	}{
		"the network is changed first": {[]pool.Pool{old, waiting, more}, []string{"new/static", "more"}, Granted},
		"the network is changed last":  {[]pool.Pool{renamed, more}, []string{"old", "more"}, Granted},
		"only the old name":            {[]pool.Pool{renamed, more}, []string{"old"}, Granted},
		"the old name is another's":    {[]pool.Pool{renamed, more, of("old", "10.2.0.0/24", "")}, []string{"old", "more"}, Another},
		"a typo after a rename":        {[]pool.Pool{renamed, more}, []string{"unknown", "more"}, Another},
		"a move to other pools":        {[]pool.Pool{renamed, more, third}, []string{"third", "more"}, Another},
		"a move with a typo":           {[]pool.Pool{old, more}, []string{"unknown", "more"}, Another},
	} {
		r := Request{Requested: tt.requested, Pools: tt.pools, Requester: pool.Requester{Use: pool.UseWorkload}}
		if got := r.Judge(tt.pools[0], netip.MustParseAddr("10.0.0.7"), Kept); got.Outcome != tt.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
