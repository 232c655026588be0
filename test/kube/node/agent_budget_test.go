// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

// TestAgentCrowdCalls: 110 pods start at once on a node whose blocks are half full. Their ADDs
// read nothing. The number of writes that they share depends on their speed; TestWarmCrowd of
// package ipam has a clock for that.
func TestAgentCrowdCalls(t *testing.T) {
	const pods = 110
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/16"))
	n := c.node("node-a", nil)
	c.halfFull(n.name)
	all := make([]fixture.Sandbox, pods)
	for i := range all {
		all[i] = n.pod(fmt.Sprint("web-", i))
	}
	a := n.newAgent()
	a.start()
	a.awaitReady()
	a.awaitPods()

	var (
		running sync.WaitGroup
		told    fixture.Ledger
	)
	together := make(chan struct{})
	for _, s := range all {
		running.Go(func() {
			<-together
			add := func() (agentapi.AddReply, error) {
				return agentapi.NewClient(filepath.Join(n.dir, "agent.sock")).Add(t.Context(), agentapi.AddRequest{
					Attachment: agentapi.Attachment{Network: "k8s-pod-network", ContainerID: s.ContainerID, IfName: "eth0"},
					Pod:        agentapi.Pod{Namespace: s.Namespace, Name: s.Pod, UID: s.UID}, Num4: 1,
				})
			}
			r, err := add()
			for err != nil && strings.Contains(err.Error(), context.DeadlineExceeded.Error()) { // the machine is busy
				r, err = add()
			}
			if err != nil {
				t.Error(err)
			}
			for _, got := range r.Addresses {
				told.Added(s, got.Addr)
			}
		})
	}
	close(together)
	running.Wait()
	calls := a.log.requests(t)
	t.Attr("figures", fmt.Sprintf("%d ADDs at once: %d reads, %d writes", pods, reads(calls), writes(calls)))
	if reads(calls) != 0 && !a.log.late() {
		t.Errorf("%d reads, want none: %+v", reads(calls), calls)
	}
	if held := told.Held(); len(held) != pods || told.Judge(nil).Duplicates != nil {
		t.Errorf("%d addresses were given to %d pods: %v", len(held), pods, told.Judge(nil).Duplicates)
	}
	c.counts(4*32 + pods)
}

// halfFull gives a node four blocks in which every other address is taken.
func (c *cluster) halfFull(node string) {
	c.t.Helper()
	got, err := c.library().Attach(c.t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 4 * 64, Host: pool.Node{Name: node}, Use: pool.UseWorkload,
		Owner: block.Owner{Network: "k8s-pod-network", Namespace: namespace, Pod: "old", PodUID: "old", ContainerID: "old", IfName: "eth0"},
	}})
	must(c.t, err)
	var odd []ipam.Release
	for i, a := range got.V4 {
		if i%2 == 1 {
			odd = append(odd, ipam.Release{Release: block.Release{Addr: a.Addr, Seq: a.Seq}, Block: a.Block})
		}
	}
	_, err = c.library().ReleaseIPs(c.t.Context(), odd)
	must(c.t, err)
}

// TestAgentCallsAtTheEndOfAPool counts the calls of an ADD on a node with full blocks. In a
// pool of 128 blocks another node has all addresses except one (case E3).
func TestAgentCallsAtTheEndOfAPool(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/24, blockSize: 31") + poolManifest("one", "cidr: 10.1.0.0/30, blockSize: 32"))
	n := c.node("node-a", nil)
	c.fill("10.0.0.0/24", 255)
	a := n.startAgent()
	full, one := n.conf(object{"ipv4Pools": []string{"v4"}}, nil), n.conf(object{"ipv4Pools": []string{"one"}}, nil)
	last, none, first, next := n.pod("last"), n.pod("none"), n.pod("first"), n.pod("next")
	a.awaitPodsBy(one)
	n.add(one, first)
	a.log.take(t)

	n.add(one, next)
	a.costs("ADD that claims a block", 2, 4)
	n.add(full, last)
	a.costs("ADD of the last address of 128 blocks", 1, 1)
	n.refused("ADD", full, none, 11, "pool v4 is full", "10.0.0.0/24", "add a pool")
	a.costs("ADD when 128 blocks are full", 3, 0)
}

// Without a pod network, a start reads only the node's own pods and blocks, and nothing for routes.
func TestAgentCallsAtItsStart(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/16"))
	n := c.node("node-a", nil)
	a := n.startAgent()
	n.add(n.conf(nil, nil), n.pod("web"))
	a.kill()
	a.log.take(t)
	a.start()
	a.awaitReady()
	calls := a.log.take(t)
	t.Attr("figures", fmt.Sprintf("a start: %d calls", len(calls)))
	for _, call := range calls {
		r := call.right()
		readsAll := (r.verb == "list" || r.verb == "watch") && !call.query.Has("labelSelector") && !call.query.Has("fieldSelector")
		isLarge := r.resource == "pods" || r.resource == "ipamblocks" || r.resource == "nodes"
		if (readsAll && isLarge) || r.resource == "tunnelendpoints" || r.resource == "servicecidrs" {
			t.Errorf("the agent has called %+v", call)
		}
	}
}
