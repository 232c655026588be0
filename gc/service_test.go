// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var (
	virtualOwner = block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"}
	webService   = block.Owner{Namespace: "shop", Service: "web", ServiceUID: "s1"}
	webHandle    = ipam.ServiceHandle(webService)
)

// serve creates the LoadBalancer pool "lb", gives webService an address, and returns the claim of its block.
func (c *cluster) serve(blockSize int) datastore.AffinityKey {
	c.t.Helper()
	c.pool("lb", "192.0.2.0/27", blockSize, pool.UseLoadBalancer)
	got, err := c.client().Assign(c.t.Context(), ipam.AssignRequest{Home: virtualOwner, AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Use: pool.UseLoadBalancer, Type: block.LoadBalancer, Handle: webHandle, Owner: webService,
	}})
	c.must(err)
	return datastore.AffinityKey{Owner: virtualOwner, CIDR: got.V4[0].Block}
}

func (c *cluster) releaseService() {
	c.t.Helper()
	_, err := c.client().ReleaseByHandle(c.t.Context(), webHandle, "")
	c.must(err)
}

func TestServicesAreKeptWithoutNode(t *testing.T) {
	c := newCluster(t)
	c.serve(29)
	early := ipam.ServiceHandle(block.Owner{Namespace: "shop", SharingKey: "dns"}) // its slot is not written yet
	_, err := c.mem.Store().Handles.Create(t.Context(), early, datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.30")}})
	c.must(err)
	plan, seen := c.passes(time.Hour)
	if !plan.Empty() {
		t.Errorf("planned %+v", plan)
	}
	if d := cmp.Diff([]NodeUse{{Pool: "lb", Node: NoNode, Blocks: 1, InUse: 1}}, seen.Nodes); d != "" {
		t.Errorf("use (-want +got):\n%s", d)
	}
}

// A deleted pool stays until the longer cooldown of Services is over. Then its range can get another
// block size.
func TestPoolOfServicesIsReplaced(t *testing.T) {
	c := newCluster(t)
	c.config(func(cfg *datastore.Config) { cfg.IPCooldown = 0 })
	c.serve(29)
	pools := c.mem.Store().Pools
	e, err := pools.Get(t.Context(), "lb")
	c.must(err)
	c.must(pools.Delete(t.Context(), e))
	if _, seen := c.passes(time.Hour); len(seen.Pools) != 1 || seen.Pools[0].Pool.Status.Reason != pool.ReasonTerminating {
		t.Fatalf("pools while the address is in use: %+v", seen.Pools)
	}
	c.releaseService()
	if plan, seen := c.passes(block.ServiceCooldown - time.Second); !plan.Empty() || seen.Pools[0].Usage.Cooling.Int64() != 1 {
		t.Fatalf("during the cooldown: planned %+v, pools %+v", plan, seen.Pools)
	}
	c.wait(time.Second)
	c.passes(0)
	if _, err := pools.Get(t.Context(), "lb"); !errors.Is(err, datastore.ErrNotFound) {
		t.Fatalf("pool after the cooldown: %v", err)
	}
	if claim := c.serve(28); claim.CIDR.Bits() != 28 {
		t.Errorf("the new pool has block %s", claim.CIDR)
	}
}

func TestPoolOfServicesIsSplit(t *testing.T) {
	c := newCluster(t)
	c.serve(29)
	_, err := c.client().SplitPool(t.Context(), ipam.SplitRequest{Pool: "lb", Into: 2})
	c.must(err)
	_, seen := c.passes(time.Hour)
	if b := c.blocks()[0]; len(seen.Pools) != 2 || b.Pool == "lb" || b.Affinity != virtualOwner || b.Counts().Allocated != 1 {
		t.Errorf("pools %+v, block %+v", seen.Pools, b)
	}
}

// Unlike a node, a virtual owner keeps no empty block, whatever a crash has left of the claim.
func TestEmptyBlockOfServicesIsGivenBack(t *testing.T) {
	for _, state := range []datastore.AffinityState{datastore.Confirmed, datastore.Pending, datastore.PendingDeletion, "missing"} {
		t.Run(string(state), func(t *testing.T) {
			c := newCluster(t)
			claims := c.mem.Store().Affinities
			e, err := claims.Get(t.Context(), c.serve(29))
			c.must(err)
			if e.Value.State = state; state == "missing" {
				err = claims.Delete(t.Context(), e)
			} else {
				_, err = claims.Update(t.Context(), e)
			}
			c.must(err)
			if plan, _ := c.passes(time.Hour); len(plan.Claims) > 0 {
				t.Errorf("planned to give up %v, which is in use", plan.Claims)
			}
			c.releaseService()
			c.passes(time.Hour)
			c.passes(time.Hour)
			if _, err := claims.Get(t.Context(), e.Key); !errors.Is(err, datastore.ErrNotFound) || len(c.blocks()) > 0 {
				t.Errorf("claim: %v, blocks: %+v", err, c.blocks())
			}
		})
	}
}
