// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// podUntil is an API server whose only pod is deleted at a given time.
type podUntil struct {
	noLivePods
	deleted time.Time
}

func (p podUntil) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return presence(time.Now().Before(p.deleted)), nil
}

// The watch never brings the pod, so the passes miss it from its first moment.
func TestGracePeriodStartsAfterTheDeletion(t *testing.T) {
	grace := datastore.ConfigDefaults().LeakGracePeriod
	for _, kind := range []block.Type{block.Workload, block.Sticky} {
		for _, lifetime := range []time.Duration{grace - time.Second, 3 * grace} {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{}).Store()
				client := ipam.New(store, ipam.Options{})
				spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
				if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec}); err != nil {
					t.Fatal(err)
				}
				o := block.Owner{Network: "net", Namespace: "shop", Pod: "web-0", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a"}
				if kind == block.Sticky {
					o.Keeper = block.NewKeeper(block.StatefulSetKind, "web")
				}
				request := ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o, Type: kind, Handle: "net.c1"}
				if _, err := client.AutoAssign(t.Context(), request); err != nil {
					t.Fatal(err)
				}
				isRecorded := func() bool {
					held, err := client.HostAllocations(t.Context(), o.Node)
					if err != nil {
						t.Fatal(err)
					}
					return len(held) == 1 && held[0].Holds(o.Attachment())
				}
				r := NewRunner(Options{Store: store, Client: client, Owners: noPods{}, Live: podUntil{deleted: time.Now().Add(lifetime)}})
				go func() { _ = r.Run(t.Context()) }()
				if after(lifetime + grace - time.Second); !isRecorded() {
					t.Errorf("%s, deleted after %s: the record ended within the grace period", kind, lifetime)
				}
				if after(3 * passInterval(grace)); isRecorded() {
					t.Errorf("%s, deleted after %s: the record stays", kind, lifetime)
				}
			})
		}
	}
}

// A read that fails does not confirm that the owner is gone (INV-2).
func TestFailedReadStartsNoGracePeriod(t *testing.T) {
	s, l := NewState(), Leak{}
	l.Addr, l.Block = addrAt(1), netip.PrefixFrom(addrAt(0), 24)
	s.hasRunner, s.gone = true, map[allocationID]absence{l.identity(): {awaitsRead: true}}
	if s.Released(l, errNoAnswer); !s.gone[l.identity()].awaitsRead {
		t.Error("the grace period runs")
	}
}
