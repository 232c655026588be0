// SPDX-License-Identifier: Apache-2.0

package node

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// twinAddress is the only address of the pools of createTwins.
var twinAddress = netip.MustParseAddr("10.0.0.5")

// createTwins creates a pool with twinAddress in the default space, in blue and in red.
func (n *lossyNode) createTwins() {
	for _, space := range []string{"", "blue", "red"} {
		spec := pool.Spec{CIDR: netip.PrefixFrom(twinAddress, 32), AddressSpace: space}
		if space != "" {
			spec.AssignmentMode = pool.Manual
		}
		_, err := n.store.Spaces.Pools.Create(n.t.Context(), "lan"+space, pool.Pool{Name: "lan" + space, Spec: spec.WithDefaults()})
		n.must(err)
	}
	synctest.Wait()
}

func secondInterface(space, uid string) agentapi.Attachment {
	return agentapi.Attachment{Network: "net" + space, ContainerID: uid, IfName: "net1"}
}

// addIn sends the ADD of a pod's second interface. The pod then reports the address, as it does with Multus.
func (n *lossyNode) addIn(space, uid string) error {
	p := kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid}}
	n.report(p)
	reply, err := n.agent.Add(n.t.Context(), agentapi.AddRequest{
		Attachment: secondInterface(space, uid), Pod: agentapi.Pod{Namespace: p.Namespace, Name: p.Name, UID: uid},
		Num4: 1, HostMask: true, AddressSpace: space,
	})
	if err != nil {
		return err
	}
	p.Secondary = []kubefacts.ReportedAddress{{Addr: reply.Addresses[0].Addr, Interface: "net1", Definition: "net" + space}}
	n.report(p)
	return nil
}

// wantOwners compares the UIDs of the pods that have twinAddress in the default space, in blue and in red.
func (n *lossyNode) wantOwners(when string, want ...string) {
	n.t.Helper()
	var got []string
	for _, space := range []string{"", "blue", "red"} {
		held, err := ipam.New(n.store.Spaces.Open(space), ipam.Options{}).HostHoldings(n.t.Context(), "node-a")
		n.must(err)
		uid := ""
		if len(held) > 0 {
			uid = held[0].Active.PodUID
		}
		got = append(got, uid)
	}
	if !slices.Equal(got, want) {
		n.t.Errorf("%s: the owners are %q, want %q", when, got, want)
	}
}

func inTwins(t *testing.T, test func(n *lossyNode)) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		n.createTwins()
		test(n)
	})
}

// The sweep of a restarted agent sees the addresses of all spaces, and releases each in its own space.
func TestSweepInSpaces(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		n.must(n.addIn("", "u1"))
		n.must(n.addIn("blue", "u2"))
		n.must(n.addIn("red", "u3"))
		n.stop()
		clear(n.pods)
		n.start()
		sweep := func(uids ...string) {
			held, err := n.agent.listHoldings(n.t.Context())
			n.must(err)
			var releases []ipam.Release
			for _, h := range held {
				if slices.Contains(uids, h.Slot.Active.PodUID) {
					releases = append(releases, ipam.Release{Block: h.Block, Release: block.Release{Addr: h.Addr, Seq: h.Slot.Seq, BlockUID: h.BlockUID}})
				}
			}
			got, err := n.agent.releaseHoldings(n.t.Context(), releases)
			if err != nil || !slices.Equal(got.Outcomes, slices.Repeat([]block.Outcome{block.Released}, len(uids))) {
				t.Errorf("sweep of %v: %v, %v", uids, got.Outcomes, err)
			}
		}
		sweep("u2")
		n.wantOwners("after one sweep", "u1", "", "u3")
		sweep("u1", "u3")
		n.wantOwners("after both", "", "", "")
	})
}

func TestReportWithARecordCountsInOneSpace(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		n.must(n.addIn("blue", "u1"))
		n.stop()
		n.start()
		settle()
		n.wantOwners("after a restart", "", "u1", "")
		n.must(n.addIn("red", "u2"))

		// The pods now run on another node, and still withhold nothing from the default space.
		n.stop()
		n.elsewhere = n.listPods()
		clear(n.pods)
		n.start()
		n.must(n.addIn("", "u3"))
	})
}

func TestRunningAgentRestoresEachSpace(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		backup := n.mem.Snapshot()
		n.must(n.addIn("blue", "u1"))
		n.must(n.addIn("red", "u2"))
		synctest.Wait()
		n.mem.Restore(backup)
		settle()
		n.wantOwners("after the restore", "", "u1", "u2")
	})
}

// An agent that starts after the loss cannot tell the space of a reported address.
func TestReportWithoutARecordCountsInAllSpaces(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		backup := n.mem.Snapshot()
		n.must(n.addIn("blue", "u1"))
		n.must(n.addIn("red", "u2"))
		n.stop()
		second := n.pods["u2"]
		delete(n.pods, "u2")
		n.mem.Restore(backup)
		n.start()
		settle()
		n.wantOwners("after the restore", "u1", "u1", "u1")

		n.stop()
		n.report(second)
		n.start()
		settle()
		if conflicts := n.agent.nodeRecovery.CountConflicts(); conflicts != 0 {
			t.Errorf("%d conflicts, although the pods may be in different spaces", conflicts)
		}
		pod := agentapi.Pod{Namespace: "shop", Name: "pod-u1", UID: "u1"}
		n.must(n.agent.Del(t.Context(), agentapi.DelRequest{Attachment: secondInterface("blue", "u1"), Pod: pod, AddressSpace: "blue"}))
		n.wantOwners("after the DEL", "u1", "", "u1") // The wrong guess in red is the only record of u2's address.
		if err := n.addIn("blue", "u3"); err == nil {
			t.Error("a new pod got the address of the pod without a record")
		}
	})
}
