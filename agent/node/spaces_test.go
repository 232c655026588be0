// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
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
	p := kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid, Node: "node-a"}}
	n.report(p)
	reply, err := n.agent.Add(n.t.Context(), agentapi.AddRequest{
		Attachment: secondInterface(space, uid), Pod: agentapi.Pod{Namespace: p.Namespace, Name: p.Name, UID: uid},
		Num4: 1, HostMask: true, AddressSpace: space,
	})
	if err != nil {
		return err
	}
	p.Secondary = []kube.ReportedAddress{{Addr: reply.Addresses[0].Addr, Interface: "net1", Definition: "net" + space}}
	n.report(p)
	return nil
}

// wantOwners compares the UIDs of the pods that have twinAddress in the default space, in blue and in red.
func (n *lossyNode) wantOwners(when string, want ...string) {
	n.t.Helper()
	var got []string
	for _, space := range []string{"", "blue", "red"} {
		held, err := ipam.New(n.store.Spaces.Open(space), ipam.Options{}).HostAllocations(n.t.Context(), "node-a")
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
	onWiredNode(t, func(n *wiredNode) {
		wipe(n.lossyNode, n.store.Pools)
		n.createTwins()
		for space, uid := range map[string]string{"": "u1", "blue": "u2", "red": "u3"} {
			(&lossyNode{t: n.t, store: n.store.Spaces.Open(space)}).book(twinAddress.String(), block.Workload, ipam.SandboxHandle("net", uid), sandboxOwner(uid))
		}
		n.setReady("u1", "u2", "u3")
		n.runsAllParts = true
		n.start()
		n.setReady("u1", "u3")
		settle()
		n.wantOwners("after one sweep", "u1", "", "u3")
		n.setReady()
		settle()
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
		for _, p := range n.listPods() {
			p.Node = "node-b"
			space := &lossyNode{t: n.t, store: n.store.Spaces.Open(map[string]string{"u1": "blue", "u2": "red"}[p.UID])}
			space.giveTo(twinAddress, with(space.record(twinAddress).Active, func(o *block.Owner) { o.Node = p.Node }))
			n.elsewhere = append(n.elsewhere, p)
		}
		clear(n.pods)
		n.dir = n.t.TempDir()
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

// After the loss the node has no block in blue or red, so only its entries make the agent open these spaces (INV-1).
func TestRestartedAgentOpensTheSpacesOfItsEntries(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		backup := n.mem.Snapshot()
		n.must(n.addIn("blue", "u1"))
		n.must(n.addIn("red", "u2"))
		n.stop()
		n.mem.Restore(backup)
		n.start()
		settle()
		n.wantOwners("after the restore", "", "u1", "u2")
		n.must(n.addIn("", "u3"))
		n.del("u1", secondInterface("blue", "u1"))
		n.wantOwners("after the DEL", "u3", "", "u2")
	})
}

// A lost block stays closed until its node opens the space. Missing CRDs or permissions must not stop the other spaces.
func TestAgentOpensTheSpacesOfItsAffinities(t *testing.T) {
	var kind schema.GroupResource
	for errOfRed, want := range map[error]error{
		nil: nil, apierrors.NewNotFound(kind, ""): nil, apierrors.NewForbidden(kind, "", nil): nil, memstore.ErrUnreachable: memstore.ErrUnreachable,
	} {
		inTwins(t, func(n *lossyNode) {
			n.stop()
			all, open := n.agent.spaces, n.store.Spaces.Open
			key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(twinAddress, 32)}
			_, err := open("blue").Affinities.Create(n.t.Context(), key, datastore.Affinity{State: datastore.Confirmed, Pool: "lanblue"})
			n.must(err)
			red, faults := n.mem.Client("red")
			faults.Hook(func(context.Context, memstore.Op) error { return errOfRed })
			all.store.Spaces.Open = func(name string) datastore.Store {
				return map[string]datastore.Store{"blue": open("blue"), "red": red}[name]
			}
			markSpacesUsed(n.dir)
			all.requestSearch()
			if err := all.OpenUsed(n.t.Context()); !errors.Is(err, want) || (err == nil && all.find("blue") == nil) {
				t.Errorf("%v: got %v, and %d spaces are open", errOfRed, err, len(all.list()))
			}
		})
	}
}
