// SPDX-License-Identifier: Apache-2.0

package addsteps

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

var guestAddr = netip.MustParseAddr("10.0.0.5")

// newAdd returns a function that serves the ADD of an interface which names guestAddr.
func newAdd(t *testing.T) func(containerID string, probe *agentapi.ProbeReport, skipsProbe bool) (agentapi.AddReply, error) {
	store := memstore.New(memstore.Options{}).Store()
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	if _, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Name: "lan", Spec: spec.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	lib := ipam.New(store, ipam.Options{})
	node := Node{Self: pool.Node{Name: "n1"}, Records: lib}
	return func(containerID string, probe *agentapi.ProbeReport, skipsProbe bool) (none agentapi.AddReply, _ error) {
		r := agentapi.AddRequest{
			Attachment: agentapi.Attachment{Network: "lan", ContainerID: containerID, IfName: "net1"},
			Num4:       1, Addrs: []netip.Addr{guestAddr}, Segment: true, Probe: probe,
		}
		attempt, err := node.Begin(t.Context(), Request{AddRequest: r, SkipsProbe: skipsProbe})
		if err != nil {
			return none, err
		}
		got, err := lib.Attach(t.Context(), attempt.ToLibrary)
		if err != nil {
			return none, err
		}
		return attempt.Reply(t.Context(), r, got)
	}
}

// Without an order in the reply, the plugin would take the agent for an older one that cannot probe.
func TestInterfaceOfARunningGuestGetsAnEmptyProbeOrder(t *testing.T) {
	for skipsProbe, want := range map[bool]int{false: 1, true: 0} {
		reply, err := newAdd(t)("c1", &agentapi.ProbeReport{}, skipsProbe)
		if err != nil || reply.Probe == nil || len(reply.Probe.New)+len(reply.Probe.Kept) != want {
			t.Errorf("skips the probe %t: got %+v, %v", skipsProbe, reply.Probe, err)
		}
	}
}

func TestRunningGuestTakesOverItsRecordAsAStranger(t *testing.T) {
	for name, probe := range map[string]*agentapi.ProbeReport{"with a probe": {}, "the probe is turned off by now": nil} {
		add := newAdd(t)
		if _, err := add("c1", &agentapi.ProbeReport{}, false); err != nil {
			t.Fatal(err)
		}
		if _, err := add("c1", &agentapi.ProbeReport{Found: []agentapi.Stranger{{Addr: guestAddr, MAC: "02:00:00:00:00:01"}}}, false); err == nil {
			t.Fatal("the address has answered, and the ADD succeeds")
		}
		if _, err := add("c2", nil, false); !errors.Is(err, ipam.ErrAddressInUse) {
			t.Fatalf("another pod: %v", err)
		}
		if _, err := add("c3", probe, true); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeptIPOfAStickyPodIsProbedWithoutReadingItsRecord(t *testing.T) {
	node := Node{Records: ipam.New(memstore.New(memstore.Options{}).Store(), ipam.Options{})} // has no record to read
	attempt := Attempt{node: &node, request: Request{AddRequest: agentapi.AddRequest{Probe: &agentapi.ProbeReport{}}, IsSticky: true}}
	order, err := attempt.orderProbes(t.Context(), ipam.Assigned{V4: []ipam.Assignment{{Addr: guestAddr}}})
	if err != nil || len(order.New) != 0 || !slices.Equal(order.Kept, []netip.Addr{guestAddr}) {
		t.Errorf("got %+v, %v", order, err)
	}
}
