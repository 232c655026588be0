// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"math/big"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// neighbours is a cluster whose pod of node-b reports 10.0.0.2, which is not recorded.
type neighbours struct {
	testSpace
	isBorrowed bool
}

func newNeighbours(t *testing.T, changes ...func(*pool.Spec)) *neighbours {
	c := &neighbours{testSpace: newSpace(t, changes...)}
	c.allPools = append(c.allPools, with(c.allPools[0], func(p *pool.Pool) { p.Spec.AddressSpace, p.Spec.AssignmentMode = "blue", pool.Manual }))
	c.others.cluster = c
	return c
}

func (c *neighbours) compareFirst() {
	_, err := c.others.listReports(c.t.Context(), blockQuery{})
	must(c.t, err)
}

func TestFirstAddComparesEvenForAKeptAddress(t *testing.T) {
	c := newNeighbours(t)
	must(t, c.waitSynced(t.Context()))
	c.startPod()
	if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, kept: addr2}); err != nil || len(got) != 1 {
		t.Errorf("withheld: %v, %v", got, err)
	}
}

func (c *neighbours) startPod() {
	c.otherPods = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.Node = "node-b" })}
}

// An earlier result must not hide an address that has lost its record since (INV-1).
func TestWhenPodsOfOtherNodesAreComparedAgain(t *testing.T) {
	cidr := netip.MustParsePrefix("10.0.0.0/30")
	for name, tt := range map[string]struct {
		isLarge, isSeen, isLost, isBorrowed bool
		after                               time.Duration
		uid                                 string
	}{
		"after a loss":                       {isSeen: true, isLost: true, uid: "first"},
		"a young block was replaced":         {isSeen: true, uid: "second"},
		"an unseen block may be from before": {after: youngFor, uid: "first"},
		"a young block of another node":      {isBorrowed: true, uid: "first"},
		"a large cluster has shrunk":         {isLarge: true, after: largeFor, uid: "first"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newNeighbours(t)
			c.isLarge, c.isBorrowed = tt.isLarge, tt.isBorrowed
			c.compareFirst()
			if tt.isSeen {
				_, _ = c.listReports(t.Context(), blockQuery{cidr: cidr, uid: "first"})
			}
			if tt.isLost {
				c.others.suspectLoss()
			}
			c.isLarge = false
			c.startPod()
			<-time.After(tt.after)
			for range 2 {
				if got, err := c.listReports(t.Context(), blockQuery{cidr: cidr, uid: tt.uid}); err != nil || len(got) != 1 {
					t.Errorf("%s: withheld: %v, %v", name, got, err)
				}
			}
		})
	}
}

func TestKeptAddressInAnUnseenBlockNeedsASignOfALoss(t *testing.T) {
	c := newNeighbours(t)
	c.isBorrowed = true
	c.compareFirst()
	c.startPod()
	for want := range 2 {
		if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, uid: "unseen", kept: addr2}); err != nil || len(got) != want {
			t.Errorf("after %d signs: %v, %v", want, got, err)
		}
		c.others.suspectLoss()
	}
}

// A failed read shows no address, and must not use up the sign of a loss (INV-14).
func TestFailedComparisonOfOtherNodesIsRepeated(t *testing.T) {
	for name, fail := range map[string]func(*neighbours){
		"pods":      func(c *neighbours) { c.errs["PodsOfSmallCluster"] = memstore.ErrUnreachable },
		"all pools": func(c *neighbours) { c.errs["ListAllPools"] = memstore.ErrUnreachable },
		"devices":   func(c *neighbours) { c.errs["ListOthers"] = memstore.ErrUnreachable },
		"blocks":    func(c *neighbours) { c.faults.PlanRead(c.faults.Reads()+1, memstore.ErrUnreachable) },
		"other spaces": func(c *neighbours) {
			blue, faults := c.mem.Client("blue")
			faults.PlanRead(1, memstore.ErrUnreachable)
			c.node.agent.Store = &datastore.Spaces{Open: func(string) datastore.Store { return blue }}
		},
		"pools": func(c *neighbours) { c.faults.PlanRead(c.faults.Reads()+2, memstore.ErrUnreachable) },
	} {
		c := newNeighbours(t)
		c.compareFirst()
		c.startPod()
		c.others.suspectLoss()
		fail(c)
		if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, uid: ""}); err == nil {
			t.Errorf("%s: withheld: %v, want an error", name, got)
		}
		clear(c.errs)
		if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, uid: ""}); err != nil || len(got) != 1 {
			t.Errorf("%s, the next attempt: withheld: %v, %v", name, got, err)
		}
	}
}

// A record in another address space accounts only for its own pod.
func TestRecordElsewhereLeavesOtherPodsWithheld(t *testing.T) {
	for uid, want := range map[string]int{"u1": 0, "u2": 1} {
		c := newNeighbours(t)
		c.startPod()
		blue := c.mem.Store().Spaces.Open("blue")
		_, err := blue.Pools.Create(t.Context(), "blue", pool.Pool{Name: "blue", Spec: c.allPools[1].Spec.WithDefaults()})
		c.operator = ipam.New(blue, ipam.Options{})
		must(t, err, c.book(addr2, slotOf(onNodeB(uid))))
		if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, uid: ""}); err != nil || len(got) != want {
			t.Errorf("a record for %s: withheld: %v, %v", uid, got, err)
		}
	}
}

func (c *neighbours) isOwnBlock(netip.Prefix) bool { return !c.isBorrowed }

// The gateway never gets a record.
func TestRouterInAPodIsNoUnrecordedAddress(t *testing.T) {
	for gateway, want := range map[string]int{"10.0.0.1": 1, "10.0.0.2": 0} {
		c := newNeighbours(t, func(s *pool.Spec) { s.Gateway.Addr = netip.MustParseAddr(gateway) })
		c.startPod()
		if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, uid: ""}); err != nil || len(got) != want {
			t.Errorf("with the gateway %s: %v", gateway, got)
		}
	}
}

func TestWhichReportsOfOtherNodesCount(t *testing.T) {
	ofOtherPlugin := func(c *neighbours) { c.podNetwork = inuse.AssumePodNetwork(true) }
	recorded := func(c *neighbours) { must(t, c.book(addr2, slotOf(onNodeB("u2")))) }
	for name, tt := range map[string]struct {
		change func(*neighbours)
		want   int
	}{
		"its interface has another record": {func(c *neighbours) { must(t, c.book(addr3, slotOf(onNodeB("u1")))) }, 0},
		"its node is out of service":       {func(c *neighbours) { c.otherNode = owner.OutOfService }, 0},
		"it has no sandbox":                {func(c *neighbours) { c.otherPods[0].LacksSandbox = true }, 0},
		"the same, says a silent kubelet":  {func(c *neighbours) { c.otherPods[0].LacksSandbox, c.otherNode = true, owner.Silent }, 1},
		"the address is another pod's":     {recorded, 1},
		"it is on another network":         {ofOtherPlugin, 1},
		"both":                             {func(c *neighbours) { recorded(c); ofOtherPlugin(c) }, 0},
	} {
		c := newNeighbours(t)
		c.startPod()
		tt.change(c)
		if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock}); err != nil || len(got) != tt.want {
			t.Errorf("%s: withheld: %v, %v", name, got, err)
		}
	}
}

// Neither a lasting report, nor time, nor the size of the cluster is a reason to list the pods again.
func TestKnownBlockCostsNoListOfPods(t *testing.T) {
	for _, isLarge := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newNeighbours(t)
			c.startPod()
			c.isLarge = isLarge
			for _, uid := range []string{"u2", "u3", "u4"} {
				must(t, c.add(sandboxOwner(uid)))
				<-time.After(2 * largeFor)
			}
			if c.podLists != 1 {
				t.Errorf("in a large cluster %t: %d lists", isLarge, c.podLists)
			}
		})
	}
}

func TestFailedAddReadsThePodsOfTheReportsAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*neighbours)
		starts bool
	}{
		"the pod runs":                  {func(*neighbours) {}, false},
		"the pod is gone":               {func(c *neighbours) { c.otherPods = nil }, true},
		"the pod cannot be read":        {func(c *neighbours) { c.otherPods, c.errs["ReadPod"] = nil, memstore.ErrUnreachable }, false},
		"its other address is recorded": {func(c *neighbours) { must(t, c.book(addr3, slotOf(onNodeB("u1")))) }, true},
	} {
		c := newNeighbours(t)
		c.startPod()
		must(t, c.add(sandboxOwner("u2"), addr3.Next()))
		tt.change(c)
		if err := c.add(sandboxOwner("u3"), addr2); (err == nil) != tt.starts || c.podLists != 1 {
			t.Errorf("%s: got %v after %d lists", name, err, c.podLists)
		}
	}
}

func TestOnlyAFailureThatAReportCanCauseReadsThePodsAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		static netip.Addr
		err    error
		want   bool
	}{
		"another static address":   {addr3, ipam.ErrAddressInUse, false},
		"the reported address":     {addr2, ipam.ErrAddressInUse, true},
		"the other family is full": {addr3, ipam.ErrExhausted, true},
		"no further block":         {addr3, ipam.ErrBlockLimit, true},
		"a kept address":           {addr3, errWithheld, true},
	} {
		c := newNeighbours(t)
		c.startPod()
		c.compareFirst()
		c.otherPods = nil
		if got := c.others.recheck(t.Context(), Failure{ApplicantFor([]netip.Addr{tt.static}), time.Now(), tt.err}); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestNothingIsCheckedAgainIfEveryAddressHasAnOwner(t *testing.T) {
	pools := func(blocks int, reserved, barred int64) []ipam.PoolReport {
		return []ipam.PoolReport{{Reserved: new(big.Int), Barred: new(big.Int)}, {Blocks: blocks, Reserved: big.NewInt(reserved), Barred: big.NewInt(barred)}}
	}
	for name, err := range map[string]*ipam.ExhaustedError{
		"full":        {Pools: pools(0, 0, 0)},
		"free":        {Pools: pools(1, 0, 0)},
		"reserved":    {Pools: pools(0, 1, 0)},
		"barred":      {Pools: pools(0, 0, 1)},
		"strict":      {Strict: true},
		"block limit": {Limit: 1},
	} {
		wasChecked := false
		b := Recorder{Recheck: func(context.Context, Failure) bool { wasChecked = true; return false }}
		b.DropEnded(t.Context(), Failure{Err: err})
		if wasChecked == (name == "full") {
			t.Errorf("%s: checked again: %t", name, wasChecked)
		}
	}
}

func TestFailedAddsShareARecheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newNeighbours(t)
		c.startPod()
		began := time.Now()
		<-time.After(time.Second)
		c.compareFirst()
		c.otherPods = nil
		if c.others.recheck(t.Context(), Failure{Began: began}) {
			t.Error("the pod was read again, although the list is younger than the ADD")
		}
		began = time.Now()
		<-time.After(time.Second)
		if first, second := c.others.recheck(t.Context(), Failure{Began: began}), c.others.recheck(t.Context(), Failure{Began: began}); !first || !second {
			t.Errorf("the ADDs are repeated: %t, %t", first, second)
		}
	})
}

func TestUnrecordedDeviceOfAnotherNodeIsWithheld(t *testing.T) {
	c := newNeighbours(t)
	c.startPod()
	c.otherDevices = []usage.Use{{Addr: addr3, Owner: onNodeB("u2")}}
	must(t, c.book(addr2, slotOf(onNodeB("u1"))))
	if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock}); err != nil || len(got) != 1 || got[0].Addr != addr3 {
		t.Errorf("withheld: %v, %v", got, err)
	}
}

func TestKeptAddressInAReplacedBlockIsComparedAgain(t *testing.T) {
	c := newNeighbours(t)
	must(t, c.book(addr3, slotOf(onNodeB("u2"))))
	c.compareFirst()
	c.startPod()
	if got, err := c.listReports(t.Context(), blockQuery{cidr: testBlock, uid: "restored", kept: addr2}); err != nil || len(got) != 1 {
		t.Errorf("withheld: %v, %v", got, err)
	}
}
