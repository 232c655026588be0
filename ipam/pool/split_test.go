// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func gateway(a string) func(*Pool) {
	return spec(func(s *Spec) { s.Gateway.Addr = netip.MustParseAddr(a) })
}

func TestSplit(t *testing.T) {
	for _, c := range []struct {
		name     string
		p        Pool
		n        int
		gateways []string
		want     []string // "name CIDR gateway"
		refused  string
	}{
		{"two", valid("a", "10.0.0.0/16"), 2, nil, []string{"a-0 10.0.0.0/17 -", "a-1 10.0.128.0/17 -"}, ""},
		{"IPv6, larger than 64 bits", valid("a", "fd00::/32"), 2, nil, []string{"a-0 fd00::/33 -", "a-1 fd00:0:8000::/33 -"}, ""},
		{"as small as blocks", valid("a", "10.0.0.0/24"), 4, nil, []string{"a-0 10.0.0.0/26 -", "a-1 10.0.0.64/26 -", "a-2 10.0.0.128/26 -", "a-3 10.0.0.192/26 -"}, ""},
		{"gateway first", valid("a", "10.0.0.0/24", gatewayFirst), 2, nil, []string{"a-0 10.0.0.0/25 first", "a-1 10.0.0.128/25 first"}, ""},
		{"gateway second", valid("a", "10.0.0.0/24", gatewaySecond), 2, nil, []string{"a-0 10.0.0.0/25 second", "a-1 10.0.0.128/25 second"}, ""},
		{"an address as gateway", valid("a", "10.0.0.0/24", gateway("10.0.0.129")), 2, nil, []string{"a-0 10.0.0.0/25 10.0.0.1", "a-1 10.0.0.128/25 10.0.0.129"}, ""},
		{"another gateway for a part", valid("a", "10.0.0.0/24", gateway("10.0.0.1")), 2, []string{"10.0.0.254"}, []string{"a-0 10.0.0.0/25 10.0.0.1", "a-1 10.0.0.128/25 10.0.0.254"}, ""},
		{"the gateway that a part keeps", valid("a", "10.0.0.0/24", gateway("10.0.0.1")), 2, []string{"10.0.0.1"}, []string{"a-0 10.0.0.0/25 10.0.0.1", "a-1 10.0.0.128/25 10.0.0.129"}, ""},

		{"one", valid("a", "10.0.0.0/16"), 1, nil, nil, "want a power of two, from 2 to 256"},
		{"three", valid("a", "10.0.0.0/16"), 3, nil, nil, "want a power of two"},
		{"negative", valid("a", "10.0.0.0/16"), -2, nil, nil, "want a power of two"},
		{"too many", valid("a", "10.0.0.0/8"), 512, nil, nil, "want a power of two"},
		{"a single block", valid("a", "10.0.0.0/26"), 2, nil, nil, "is a single block of /26"},
		{"smaller than a block", valid("a", "10.0.0.0/24"), 8, nil, nil, "smaller than a block of /26; at most 4 are possible"},
		{"nothing but the gateway is left", valid("a", "10.0.0.0/31", gateway("10.0.0.0"), spec(func(s *Spec) { s.BlockSize = 32 })), 2, nil, nil, "pool a-0 (10.0.0.0/32) would not work: it has no address other than its gateway"},
		{"a name that grows too long", valid(strings.Repeat("a", 252), "10.0.0.0/24"), 2, nil, nil, "metadata.name"},
		{"a gateway and the pool has none", valid("a", "10.0.0.0/24"), 2, []string{"10.0.0.1"}, nil, "gateway 10.0.0.1: pool a has no address as its gateway"},
		{"a gateway of another pool", valid("a", "10.0.0.0/24", gateway("10.0.0.1")), 2, []string{"10.0.1.1"}, nil, "gateway 10.0.1.1: it is not in pool a (10.0.0.0/24)"},
		{"another gateway for who has one", valid("a", "10.0.0.0/24", gateway("10.0.0.1")), 2, []string{"10.0.0.2"}, nil, "10.0.0.0/25 keeps the gateway that its pods have, 10.0.0.1"},
		{"two gateways for one", valid("a", "10.0.0.0/24", gateway("10.0.0.1")), 2, []string{"10.0.0.130", "10.0.0.131"}, nil, "10.0.0.130 is already the gateway of 10.0.0.128/25"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var gateways []netip.Addr
			for _, g := range c.gateways {
				gateways = append(gateways, netip.MustParseAddr(g))
			}
			parts, err := Split(c.p, c.n, gateways)
			if c.refused != "" {
				if err == nil || !strings.Contains(err.Error(), c.refused) {
					t.Errorf("%v; want %q in it", err, c.refused)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, p := range parts {
				g := "-"
				if p.Spec.Gateway.First {
					g = "first"
				} else if p.Spec.Gateway.Second {
					g = "second"
				} else if p.HasGateway() {
					g = p.Spec.Gateway.Addr.String()
				}
				got = append(got, p.Name+" "+p.Spec.CIDR.String()+" "+g)
			}
			if d := cmp.Diff(c.want, got); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

// served returns the pools that hand out, and how many addresses they have between them.
func served(pools []Pool) (offered []Pool, size *big.Int) {
	size = new(big.Int)
	offered = Select(pools, request()).Pools
	for _, p := range offered {
		size.Add(size, spanOf(p.Spec.CIDR).size())
	}
	return offered, size
}

// TestSuccessors: from before a split until after it every address of the pool is in
// exactly one pool that hands out, whatever has been written of it so far, and every block
// stays one (INV-1).
func TestSuccessors(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := valid("p", "10.9.8.0/24", born(1), blockSize(rapid.IntRange(26, 30).Draw(t, "block size")))
		p.UID, p.Generation = "uid-p", 1
		n := 1 << rapid.IntRange(1, 2).Draw(t, "halvings")
		parts, err := Split(p, n, nil)
		if err != nil {
			t.Fatal(err)
		}
		rival := valid("a-rival", "10.9.8.64/26", born(rapid.IntRange(1, 4).Draw(t, "age of the rival")), blockSize(32))
		pools := DecideStatus([]Pool{p}, nil)
		whole := spanOf(p.Spec.CIDR).size()
		look := func(when string) {
			offered, size := served(pools)
			if size.Cmp(whole) != 0 {
				t.Fatalf("%s: %v hand out %v addresses of %v", when, names(offered), size, whole)
			}
			for i, x := range offered {
				for _, y := range offered[:i] {
					if x.Spec.CIDR.Overlaps(y.Spec.CIDR) {
						t.Fatalf("%s: %s and %s overlap and both hand out", when, x.Name, y.Name)
					}
				}
				if x.Spec.BlockSize != p.Spec.BlockSize {
					t.Fatalf("%s: %s cuts other blocks", when, x.Name)
				}
			}
		}
		// activate stores the decision of some of the pools: an activation may be cut short.
		activate := func(when string, all bool) {
			for i, d := range DecideStatus(pools, nil) {
				if all || rapid.Bool().Draw(t, "stored") {
					pools[i].Status = d.Status
				}
			}
			look(when)
		}
		look("before")
		if rapid.Bool().Draw(t, "with a rival") {
			pools = append(pools, rival)
			look("a rival has come")
		}
		for i, part := range parts {
			part.UID, part.Generation = part.Name, 1
			born(2 + i)(&part)
			pools = append(pools, part)
			activate("a part is created", false)
		}
		activate("the parts are admitted", true)
		if got, _ := served(pools); len(got) != 1 || got[0].Name != "p" {
			t.Fatalf("%v hand out before p is deleted", names(got))
		}
		pools[0].Deleting = true
		look("p is marked as deleted")
		if got, _ := served(pools); len(got) != n {
			t.Fatalf("%v hand out when p is deleted", names(got))
		}
		was := slices.Clone(pools)
		activate("admission has seen it", false)
		activate("admission has seen it", true)
		pools, was = pools[1:], was[1:]
		activate("p is gone", true)
		if d := cmp.Diff(was, pools, comparers); d != "" && len(pools) == n {
			t.Fatalf("the status of a part has changed, which disturbs claims (-before +after):\n%s", d)
		}
	})
}

// Who only says that it is a successor, or cuts other blocks, has to wait as everybody does.
func TestNoSuccessor(t *testing.T) {
	p := valid("p", "10.9.8.0/24", born(1), was(ReasonOK))
	p.UID = "uid-p"
	for name, q := range map[string]Pool{
		"other blocks":      valid("q", "10.9.8.0/25", born(2), blockSize(27)),
		"reaches beyond":    valid("q", "10.9.0.0/16", born(2)),
		"of another object": valid("q", "10.9.8.0/25", born(2), func(q *Pool) { q.Succeeds = "uid-of-old" }),
		"of nobody":         valid("q", "10.9.8.0/25", born(2), func(q *Pool) { q.Succeeds = "" }),
	} {
		t.Run(name, func(t *testing.T) {
			if name == "other blocks" || name == "reaches beyond" {
				q.Succeeds = p.UID
			}
			if got := DecideStatus([]Pool{p, q}, nil)[1].Status; got.Reason != ReasonCIDROverlap {
				t.Errorf("status is %+v", got)
			}
		})
	}
}

// The parts of a disabled pool get its blocks, so they need its finalizer although they have never been active.
func TestPartsOfADisabledPoolAreProtected(t *testing.T) {
	for _, wasActive := range []bool{true, false} {
		p := valid("p", "10.9.8.0/24", born(1))
		p.UID, p.Spec.Disabled, p.Status.Finalizer = "uid-p", true, wasActive
		parts, err := Split(p, 2, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, got := range DecideStatus(append(parts, p), nil) {
			if got.Status.Finalizer != wasActive || got.Status.Allocatable {
				t.Errorf("the pool was active: %t; %s has the status %+v", wasActive, got.Name, got.Status)
			}
		}
	}
}
