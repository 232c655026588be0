// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// A list that lacks addresses would remove their reservation, so it is an error.
func TestOccupants(t *testing.T) {
	services := []pool.Occupied{{CIDR: netip.MustParsePrefix("10.96.0.0/12"), By: "the Services"}}
	nodes := []ownerlookup.NodeSummary{{Name: "a", Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.5")}}}
	timeout, forbidden := errors.New("timeout"), apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no"))
	for name, tt := range map[string]struct {
		services              []pool.Occupied
		errNodes, errServices error
		want                  string
	}{
		"both are known":               {services: services, want: "[10.96.0.0/12 of the Services 10.0.0.5 of node a] <nil>"},
		"the nodes are not known":      {services: services, errNodes: timeout, want: "[] timeout"},
		"the Services are not known":   {errServices: timeout, want: "[] timeout"},
		"the Services may not be read": {errServices: forbidden, want: "[10.0.0.5 of node a] <nil>"},
	} {
		t.Run(name, func(t *testing.T) {
			o := &occupants{
				waitNodes: func(context.Context) error { return tt.errNodes },
				nodes:     func() []ownerlookup.NodeSummary { return nodes },
				services:  func(context.Context) ([]pool.Occupied, error) { return tt.services, tt.errServices },
			}
			if got := fmt.Sprint(o.list(t.Context())); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestNodeWithoutAddressesKeepsItsLastOnes(t *testing.T) {
	nodes := []ownerlookup.NodeSummary{{Name: "a", Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.5")}}}
	o := &occupants{nodes: func() []ownerlookup.NodeSummary { return nodes }}
	o.nodeAddresses()
	nodes = []ownerlookup.NodeSummary{{Name: "a"}}
	if got := fmt.Sprint(o.nodeAddresses(), o.nodeAddresses()); got != "[10.0.0.5 of node a] [10.0.0.5 of node a]" {
		t.Errorf("while the Node shows no address: %s", got)
	}
	nodes = nil
	if got := o.nodeAddresses(); len(got) > 0 {
		t.Errorf("after the Node's deletion: %s", got)
	}
}

// The nodes are looked at once for each change of them, and not for each Service.
func TestServicesAvoidAddressesThatAreNotReservedYet(t *testing.T) {
	var nodes []ownerlookup.NodeSummary
	looks := 0
	o := &occupants{
		waitNodes: func(context.Context) error { return nil },
		nodes:     func() []ownerlookup.NodeSummary { looks++; return nodes },
		services:  func(context.Context) ([]pool.Occupied, error) { return nil, nil },
	}
	table := withOccupants{memstore.New(memstore.Options{}).Store().Reservations, o.listCIDRs}
	for _, node := range []netip.Prefix{netip.MustParsePrefix("192.0.2.9/32"), netip.MustParsePrefix("192.0.2.10/32")} {
		nodes = append(nodes, ownerlookup.NodeSummary{Name: node.String(), Addrs: []netip.Addr{node.Addr()}})
		o.forgetCIDRs()
		for range 3 {
			got, err := table.List(t.Context(), datastore.Query{})
			if err != nil || len(got) != 1 || !slices.Contains(got[0].Value.CIDRs, node) || looks != len(nodes) {
				t.Errorf("reservations %v, error %v, after %d looks at %d nodes", got, err, looks, len(nodes))
			}
		}
	}
}

func TestOnlyAddressesOfPodPoolsWakeTheReserver(t *testing.T) {
	pools := []pool.Pool{
		{Name: "pods", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), AllowedUses: []pool.Use{pool.UseWorkload}}},
		{Name: "services", Spec: pool.Spec{CIDR: netip.MustParsePrefix("192.0.2.0/24"), AllowedUses: []pool.Use{pool.UseLoadBalancer}}},
	}
	for addr, want := range map[string]bool{"10.0.0.1": true, "192.0.2.1": false, "198.51.100.1": false} {
		r := &reserver{task: newTask(0), pools: func() ([]pool.Pool, bool) { return pools, true }}
		r.noteServiceAddresses([]netip.Addr{netip.MustParseAddr(addr)})
		if got := r.changed.IsPending(); got != want {
			t.Errorf("%s wakes the reserver: %t, want %t", addr, got, want)
		}
	}
}
