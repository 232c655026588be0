// SPDX-License-Identifier: Apache-2.0

package activation

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// blockWith returns a block whose first address is allocated with this type, or with "" an empty one.
func blockWith(t *testing.T, cidr string, kind block.Type) block.Block {
	b, err := block.New(netip.MustParsePrefix(cidr), block.Host("a"), 1, time.Now())
	if err == nil && kind != "" {
		b, _, err = b.Assign(b.CIDR.Addr(), block.Request{Type: kind, Handle: "h", Now: time.Now()})
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestWhichBlocksANarrowerPoolGivesUp(t *testing.T) {
	p := pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}
	p.Edit = &pool.Edit{Spec: p.Spec}
	p.Edit.Spec.CIDR = netip.MustParsePrefix("10.0.0.0/25")
	cutOff := []netip.Prefix{netip.MustParsePrefix("10.0.0.128/26"), netip.MustParsePrefix("10.0.0.192/26")}
	for kind, want := range map[block.Type][]netip.Prefix{"": cutOff, block.Foreign: cutOff, block.Workload: nil} {
		blocks := SummarizeAll([]block.Block{
			blockWith(t, "10.0.0.0/26", block.Workload), blockWith(t, "10.0.0.64/26", ""), blockWith(t, "10.0.1.0/26", ""),
			blockWith(t, "10.0.0.128/26", ""), blockWith(t, "10.0.0.192/26", kind),
		})
		if got := blocks.FindUnusedCutOff(p); !slices.Equal(got, want) {
			t.Errorf("%q: got %v", kind, got)
		}
		if got := NewEvidence(nil, blocks.Find).IsAllocated(cutOff[1].Addr()); got != (want == nil) {
			t.Errorf("%q: its address is in use: %t", kind, got)
		}
	}
}

func TestKeptAddressStandsInTheWayOfNodeSubnets(t *testing.T) {
	cidr := netip.MustParsePrefix("10.0.0.0/29")
	for node, isInTheWay := range map[string]bool{"": true, "node-a": false} {
		b := Block{CIDR: cidr, Home: block.Host("node-a")}
		b.Add(cidr.Addr(), block.Slot{State: block.Allocated, Type: block.Sticky, Handle: "h", Active: block.Owner{Pod: "db-0", Node: node, Keeper: "k"}})
		if why := NewEvidence([]pool.Range{{CIDR: cidr}}, Blocks{cidr: b}.Find).ExplainSpread(cidr); (why != "") != isInTheWay {
			t.Errorf("node %q: got %q", node, why)
		}
	}
}
