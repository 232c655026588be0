// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/hostlink"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func TestLinksOfSecondaryNetworks(t *testing.T) {
	var entries []ledger.Entry
	for _, o := range []block.Owner{{Pod: "web", IfName: "net1"}, {Pod: "deleted", IfName: "net1"}, {Pod: "web", IfName: "eth0"}} {
		o.Network, o.Namespace, o.PodUID = "on-"+o.IfName, "shop", o.Pod
		e := ledger.EntryOf("", o)
		e.Addresses, e.Wiring = []ledger.Address{{Addr: netip.MustParseAddr("10.0.0.1")}}, ledger.Wiring{Plugin: "bridge", Link: "br0", LinkIndex: 7}
		e.Routers = []netip.Addr{netip.MustParseAddr("10.0.0.254")}
		entries = append(entries, e)
	}
	cidr, web := netip.MustParsePrefix("10.0.0.0/24"), []string{"shop/web"}
	for want, tt := range map[string]struct {
		state  hostlink.State
		index  int
		cutOff []string
	}{
		"": {hostlink.Unknown, 7, nil}, "LinkUp": {hostlink.Up, 7, nil}, "LinkDown": {hostlink.Down, 7, web},
		"LinkMissing": {hostlink.Gone, 0, web}, "LinkRecreated": {hostlink.Gone, 8, web},
	} {
		c := Networks{
			Entries: func(matches func(ledger.Entry) bool) []ledger.Entry {
				return slices.DeleteFunc(slices.Clone(entries), func(e ledger.Entry) bool { return !matches(e) })
			},
			Pods: func() []kube.PodState { return []kube.PodState{{Meta: kube.Meta{UID: "web"}}} },
			Pools: func(context.Context) ([]pool.Pool, error) {
				return []pool.Pool{{Name: "lan", Spec: pool.Spec{CIDR: cidr}}, {Name: "blue", Spec: pool.Spec{CIDR: cidr, AddressSpace: "blue"}}}, nil
			},
			FindIndex: func(string) int { return tt.index }, ReadState: func(int) hostlink.State { return tt.state },
			ListSubnets: func(int) []netip.Prefix { return nil }, ListBridgesWithUplink: func() (map[int]string, error) { return map[int]string{7: "br0"}, nil },
		}
		err := c.Check(t.Context())
		report := v1alpha1.NetworkReport{Name: "on-net1", Plugin: "bridge", Link: "br0", LinkState: want, CutOff: tt.cutOff, Pools: []string{"lan"}, Routers: []string{"10.0.0.254"}}
		if diff := cmp.Diff([]v1alpha1.NetworkReport{report}, c.List()); diff != "" || (err == nil) != (tt.cutOff == nil) {
			t.Errorf("%q: %v\n%s", want, err, diff)
		}
		if diff := cmp.Diff(&v1alpha1.BridgeReport{WithUplink: []string{"br0"}}, c.DescribeBridges()); diff != "" {
			t.Errorf("%q: %s", want, diff)
		}
		c.ListBridgesWithUplink = func() (map[int]string, error) { return nil, errors.New("interrupted") }
		if _ = c.Check(t.Context()); c.List()[0].Isolated || c.DescribeBridges() != nil {
			t.Errorf("%q, with unknown ports: %+v, %+v", want, c.List(), c.DescribeBridges())
		}
		c.ListBridgesWithUplink = func() (map[int]string, error) { return map[int]string{8: "br1"}, nil }
		if _ = c.Check(t.Context()); c.List()[0].Isolated != (tt.state == hostlink.Up) {
			t.Errorf("%q, without an uplink: %+v", want, c.List())
		}
		c.ListSubnets = func(int) []netip.Prefix { return []netip.Prefix{cidr} }
		if _ = c.Check(t.Context()); c.List()[0].Isolated || (len(c.List()[0].LinkAddresses) == 1) != (tt.state == hostlink.Up) {
			t.Errorf("%q, with an address: %+v", want, c.List())
		}
	}
}

// The remedy for a recreated link deletes the pods, so only those that are known to be on it are named.
func TestWhichPodsARecreatedLinkCutsOff(t *testing.T) {
	var (
		e        ledger.Entry
		pod      kube.PodState
		errPools error
	)
	c := Networks{
		Entries: func(matches func(ledger.Entry) bool) []ledger.Entry {
			return slices.DeleteFunc([]ledger.Entry{e}, func(e ledger.Entry) bool { return !matches(e) })
		},
		Pods:      func() []kube.PodState { return []kube.PodState{pod} },
		Pools:     func(context.Context) ([]pool.Pool, error) { return nil, errPools },
		FindIndex: func(string) int { return 8 }, ReadState: func(int) hostlink.State { return hostlink.Gone },
		ListBridgesWithUplink: func() (map[int]string, error) { return map[int]string{}, nil },
	}
	for _, tt := range []struct {
		name     string
		change   func()
		networks int
		fails    bool
	}{
		{"eth0 on a card", func() {}, 1, true},
		{"unread pools keep the last result", func() { errPools = context.Canceled }, 1, true},
		{"a guess", func() { e.IsGuess = true }, 0, false},
		{"the pod network", func() { e.Wiring = ledger.Wiring{Plugin: "ptp"} }, 0, false},
		{"the pod network on a bridge", func() { e.Wiring.Plugin, e.Role = "bridge", ledger.OnPodNetwork }, 0, false},
		{"the same, from an older version", func() { e.Wiring.Plugin = "bridge" }, 0, false},
		{"eth0 on a secondary bridge", func() { e.Wiring.Plugin, e.Role = "bridge", ledger.OnSecondaryNetwork }, 1, true},
		{"an unknown link", func() { e.Wiring.LinkIndex = 0 }, 1, false},
		{"a finished pod", func() { pod.Terminal = true }, 0, false},
	} {
		e, pod, errPools = ledger.EntryOf("", block.Owner{PodUID: "web", IfName: "eth0"}), kube.PodState{Meta: kube.Meta{UID: "web"}}, nil
		e.Wiring = ledger.Wiring{Plugin: "macvlan", Link: "eth1", LinkIndex: 7}
		tt.change()
		if err := c.Check(t.Context()); (err != nil) != tt.fails || len(c.List()) != tt.networks || errors.Is(err, report.ErrNoEvidence) != (errPools != nil) {
			t.Errorf("%s: %+v, %v", tt.name, c.List(), err)
		}
	}
}

// A bridge matters before the first VM comes to the node.
func TestNodeWithoutPodsDescribesItsBridges(t *testing.T) {
	c := Networks{
		Entries:               func(func(ledger.Entry) bool) []ledger.Entry { return nil },
		ListBridgesWithUplink: func() (map[int]string, error) { return map[int]string{}, nil },
	}
	if err := c.Check(t.Context()); err != nil || c.DescribeBridges() == nil {
		t.Errorf("got %+v, %v", c.DescribeBridges(), err)
	}
}
