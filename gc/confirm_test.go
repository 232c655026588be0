// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

var errNoAnswer = errors.New("no answer")

// script gives one live answer for each kind of object. A read whose answer is the zero value fails.
type script struct {
	node, pod owner.Presence
	vm        owner.VM
	keeping   owner.Keeping
}

func failIfUnknown[T any](answer T, is owner.Presence) (T, error) {
	if is == owner.Unknown {
		return answer, errNoAnswer
	}
	return answer, nil
}

func (s script) Node(context.Context, string) (owner.Presence, error) {
	return failIfUnknown(s.node, s.node)
}

func (s script) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return failIfUnknown(s.pod, s.pod)
}

func (s script) VM(context.Context, block.Owner) (owner.VM, error) {
	return failIfUnknown(s.vm, s.vm.Is)
}

func (s script) Keeping(context.Context, owner.Holder) (owner.Keeping, error) {
	return failIfUnknown(s.keeping, s.keeping.Keeper)
}

// confirm returns the error of each leak in a dry run.
func confirm(t *testing.T, live LiveLookup, leaks ...Leak) (errs []error) {
	for results := range (Releaser{Live: live, Policy: Policy{Grace: time.Hour}}).Release(t.Context(), leaks) {
		for _, f := range results {
			errs = append(errs, f.Err)
		}
	}
	return errs
}

// Only live reads that agree with the pass let a release go ahead, and a failed read proves nothing (INV-2).
func TestLeakIsConfirmed(t *testing.T) {
	pod, tunnel := podSlot("c1"), tunnelSlot()
	sticky, retained := podSlot("c1", isSticky), podSlot("c1", isSticky, hasNoNode)
	vm, stoppedVM := podSlot("c1", isOfVM), podSlot("c1", isOfVM, hasNoPod)
	gone, kept := owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}
	for _, tt := range []struct {
		name   string
		slot   block.Slot
		reason owner.Reason
		live   script
		want   error
	}{
		{"the pod is gone", pod, owner.OwnerGone, script{node: owner.Present, pod: owner.Absent}, nil},
		{"no node is recorded", podSlot("c1", hasNoNode), owner.OwnerGone, script{pod: owner.Absent}, nil},
		{"the node cannot be read", pod, owner.OwnerGone, script{pod: owner.Absent}, errNoAnswer},
		{"the pod cannot be read", pod, owner.OwnerGone, script{node: owner.Present}, errNoAnswer},
		{"the pod exists and reports another IP", pod, owner.OwnerGone, script{node: owner.Present, pod: owner.Unreported}, errOwned},
		{"the node is back", pod, owner.NodeGone, script{node: owner.Present, pod: owner.Absent}, errOwned},
		{"the node is back in service", pod, owner.NodeOutOfService, script{node: owner.Present, pod: owner.Absent}, errOwned},
		{"an older sandbox on a silent node", pod, owner.OwnerHasAnother, script{node: owner.Silent, pod: owner.Unreported}, nil},
		{"the pod reports the older IP again", pod, owner.OwnerHasAnother, script{node: owner.Present, pod: owner.Present}, errOwned},
		{"the node of a tunnel is gone", tunnel, owner.NodeGone, script{node: owner.Absent}, nil},
		{"the node of a tunnel is back", tunnel, owner.NodeGone, script{node: owner.Present}, errOwned},
		{"the record of a stranger needs no read", otherMachineSlot(epoch), owner.Expires, script{}, nil},

		{"the keeper cannot be read", retained, owner.OwnerGone, script{pod: owner.Absent}, errNoAnswer},
		{"the node of a sticky pod cannot be read", sticky, owner.OwnerGone, script{pod: owner.Absent, keeping: gone}, errNoAnswer},
		{"the node is silent, and a later read fails", sticky, owner.OwnerGone, script{node: owner.Silent}, errSilent},
		{"an older sticky sandbox on a silent node", sticky, owner.OwnerHasAnother, script{node: owner.Silent, pod: owner.Unreported, keeping: kept}, nil},
		{"an operator releases a retained IP", retained, owner.Retained, script{pod: owner.Absent, keeping: kept}, nil},
		{"a pod waits for that IP", retained, owner.Retained, script{pod: owner.Absent, keeping: owner.Keeping{Keeper: owner.Present, Successor: owner.Present}}, errInUse},
		{"a pod has that IP", sticky, owner.Retained, script{node: owner.Present, pod: owner.Present, keeping: kept}, errInUse},

		{"the VM cannot be read", stoppedVM, owner.OwnerGone, script{}, errNoAnswer},
		{"its launcher cannot be read", vm, owner.OwnerGone, script{node: owner.Present, vm: owner.VM{Is: owner.Absent}}, errNoAnswer},
		{"a VM and its node are gone", vm, owner.NodeGone, script{node: owner.Absent, pod: owner.Absent, vm: owner.VM{Is: owner.Absent}}, nil},
		{"an operator releases an unplugged IP", stoppedVM, owner.InterfaceGone, script{vm: owner.VM{Is: owner.Present, Running: "vmi-1"}}, nil},
	} {
		l := Leak{Addr: addrAt(0), Slot: tt.slot, Reason: tt.reason, GoneFor: time.Hour}
		wantOwned := tt.want != nil && !errors.Is(tt.want, errNoAnswer)
		if got := confirm(t, tt.live, l)[0]; !errors.Is(got, tt.want) || (ReleaseResult{Err: got}).Owned() != wantOwned {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

// If the record or the live side cannot name the VM or the keeper, that owner may exist (INV-2).
func TestOwnerThatCannotBeLookedUpIsAlive(t *testing.T) {
	allGone := script{owner.Absent, owner.Absent, owner.VM{Is: owner.Absent}, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}}
	for _, s := range []block.Slot{podSlot("c1", isOfVM), podSlot("c1", isSticky)} {
		l := Leak{Addr: addrAt(0), Slot: s, Reason: owner.OwnerGone, GoneFor: time.Hour}
		if confirm(t, sameLive{same{owner.Absent, owner.Absent}}, l)[0] == nil {
			t.Errorf("%s: released by reads of only pods and nodes", s.Type)
		}
		if _, is := PresenceOf(same{owner.Absent, owner.Absent}, l.Addr, s); is != owner.Unknown {
			t.Errorf("%s: the owner is %v by facts of only pods and nodes", s.Type, is)
		}
		l.Slot.Active.VMUID, l.Slot.Active.Keeper = "", ""
		if confirm(t, allGone, l)[0] == nil {
			t.Errorf("%s: released, although the record names no owner", s.Type)
		}
	}
}

// A handle that lies across the end of a batch is still kept as a whole, whichever of its IPs has an owner (INV-9).
func TestBatchEndsWithAWholeHandle(t *testing.T) {
	const first, size = releaseBatch - 1, 3
	for _, behind := range []int{0, 1} {
		for owned := first; owned < first+size; owned++ {
			var leaks []Leak
			var want []error
			live := answers{}
			for i := range first + size + behind {
				sandbox, err := fmt.Sprint("c", i), error(nil)
				if first <= i && i < first+size {
					sandbox, err = "shared", errOwned
				}
				leaks, want = append(leaks, Leak{Addr: addrAt(i), Slot: podSlot(sandbox), Reason: owner.NodeGone}), append(want, err)
				answer := live[addrAt(i)]
				answer.owner = presence(i == owned)
				live[addrAt(i)] = answer
			}
			if got := confirm(t, live, leaks...); !slices.Equal(got, want) {
				t.Errorf("IP %d has an owner: got %v", owned, got)
			}
		}
	}
}

// A release does nothing if the allocation differs in any part of its identity from the one that was seen (INV-8).
func TestReleaseIsConditional(t *testing.T) {
	for name, change := range map[string]func(*cluster, *Leak){
		"nothing":             nil,
		"the sequence number": func(_ *cluster, l *Leak) { l.Slot.Seq-- },
		"the handle":          func(_ *cluster, l *Leak) { l.Slot.Handle = "net.earlier" },
		"the owner":           func(_ *cluster, l *Leak) { l.Slot.Active.PodUID = "earlier" },
		"the block, which is restored from a backup": func(c *cluster, l *Leak) {
			blocks := c.mem.Store().Blocks
			e, err := blocks.Get(t.Context(), l.Block)
			c.must(err)
			c.must(blocks.Delete(t.Context(), e))
			_, err = blocks.Create(t.Context(), e.Key, e.Value)
			c.must(err)
		},
	} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/24", 28)
		c.run("node-a", "web")
		c.hear()
		plan, _ := c.state.Scan(same{owner.Absent, owner.Absent}, c.clock.Now())
		want := 0
		if change != nil {
			change(c, &plan.Leaks[0])
			want = 1
		}
		for results, err := range (Releaser{Client: c.client(), Force: true}).Release(t.Context(), plan.Leaks) {
			c.must(err)
			if left := c.blocks()[0].Counts().Allocated; left != want || (results[0].Outcome == block.Released) != (want == 0) {
				t.Errorf("%s has changed: %v, and %d IPs are left", name, results[0].Outcome, left)
			}
		}
	}
}

// The collector reads the node before it gives up the node's blocks, and only a node that is gone loses them.
func TestGoneNodeIsConfirmed(t *testing.T) {
	for _, node := range []owner.Presence{owner.Absent, owner.Present, owner.Silent, owner.OutOfService, owner.Unknown} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/24", 28)
		c.run("node-a", "web")
		c.hear()
		plan, _ := c.state.Scan(same{owner.Absent, owner.Absent}, c.clock.Now())
		NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Live: script{node: node}}).carryOut(t.Context(), plan)
		if c.blocks()[0].Affinity.IsZero() != (node == owner.Absent) {
			t.Errorf("the node is %v, and the blocks are %s", node, c.owners())
		}
	}
}

// A pod that starts between the pass and its writes keeps its block routed to its node.
func TestEmptyBlockIsUsedAgain(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/31", 32)
	pods := []block.Owner{c.run("node-a", "web"), c.run("node-a", "web")}
	for _, o := range pods {
		c.del(o)
	}
	c.collect()
	c.wait(time.Hour)
	c.run("node-a", "web")
	c.run("node-a", "web")
	if plan, _ := c.pass(c.mem.Store()); len(plan.Claims) != 1 || c.owners() != "[10.0.0.0=host:node-a 10.0.0.1=host:node-a]" {
		t.Errorf("planned %v, and the blocks are %s", plan.Claims, c.owners())
	}
}

// A sticky pod that was found dead stays in its allocation if a read fails, and so does a pod that came after it.
func TestDeadStickyPodIsConfirmed(t *testing.T) {
	for _, tt := range []struct {
		name      string
		live      script
		successor bool
	}{
		{"the node cannot be read", script{pod: owner.Absent}, false},
		{"the pod cannot be read", script{node: owner.Absent}, false},
		{"the next pod has the IP", script{node: owner.Absent, pod: owner.Absent}, true},
	} {
		m := newMember(t, time.Minute, web)
		m.lose("node-a")
		m.hear()
		m.sees()
		m.cluster.state.Scan(m.seen, m.clock.Now())
		plan, _ := m.cluster.state.Scan(m.seen, m.clock.Now().Add(time.Hour))
		if tt.successor {
			m.pod.PodUID, m.pod.ContainerID, m.pod.Node = "u2", "c2", "node-b"
			m.set(m.addr, block.OwnerUpdate{Active: &m.pod})
		}
		NewRunner(Options{Store: m.mem.Store(), Client: m.client(), Live: tt.live}).carryOut(t.Context(), plan)
		if got := m.slot(m.addr).Active; len(plan.DeadOwners) != 1 || got != m.pod {
			t.Errorf("%s: planned %+v, and the owner is %+v", tt.name, plan.DeadOwners, got)
		}
	}
}

// The kubelet gets a whole grace period again after a live read has found the node of a dead owner silent.
func TestRefutedDeadOwnerWaitsAgain(t *testing.T) {
	g := newGuest(t, vmGrace)
	g.vanish(g.pod)
	g.collect()
	g.wait(vmGrace)
	g.nodes["node-a"] = owner.Silent
	g.pass(g.mem.Store())
	g.nodes["node-a"] = owner.Present
	if g.passes(vmGrace - 1); g.slot(g.addr).Active != g.pod {
		t.Errorf("the allocation is %+v", g.slot(g.addr))
	}
}

// A node that is back may still run a deleted pod, however long the node was gone or out of service. That time is no
// part of the grace period, so the pod stays in its allocation, and no other pod can take the IP (INV-1).
func TestDeadOwnerStaysWhenItsNodeIsBack(t *testing.T) {
	for _, off := range []owner.Presence{owner.Absent, owner.OutOfService} {
		for _, now := range []owner.Presence{off, owner.Present} {
			g := newGuest(t, vmGrace)
			g.vanish(g.pod)
			g.nodes["node-a"] = off
			g.hear()
			g.sees()
			g.state.Scan(g.seen, g.clock.Now()) // This plan is not carried out, as when the store refuses writes.
			g.wait(2 * vmGrace)
			g.nodes["node-a"] = now
			plan, _ := g.pass(g.mem.Store())
			if stays := g.slot(g.addr).Active == g.pod; len(plan.DeadOwners) != 1 || stays != (now == owner.Present) {
				t.Errorf("the node was %v and is %v: planned %d dead owners, and the pod stays: %t", off, now, len(plan.DeadOwners), stays)
			}
		}
	}
}

// An allocation gets the UID of another VM only if a live read confirms the adoption.
func TestAdoptionIsConfirmed(t *testing.T) {
	for liveOwner, want := range map[string]string{"vm-2": "vm-2", "vm-1": "vm-1", "": "vm-1"} {
		g := newGuest(t, vmGrace)
		g.virt.vmUID, g.virt.vmi.VMUID = "vm-2", "vm-2"
		g.hear()
		g.sees()
		g.virt.vmi.VMUID = liveOwner
		if g.pass(g.mem.Store()); g.slot(g.addr).Active.VMUID != want {
			t.Errorf("the instance belongs to %q, and the allocation is %+v", liveOwner, g.slot(g.addr))
		}
	}
}

// The commands read the objects that HoldersOf names. A sandbox or a claim that it left out would not be read.
func TestHoldersOf(t *testing.T) {
	a, pod, vm := netip.MustParseAddr("10.0.0.1"), podSlot("c1"), podSlot("c1", isOfVM)
	vm.Alternate = podSlot("c2", isOfVM).Active
	vm.Alternate.Keeper = block.NewKeeper(block.ClaimKind, "db.net")
	withClaim := vm.Active
	withClaim.Keeper = vm.Alternate.Keeper
	holder := func(of block.Type, o block.Owner) owner.Holder { return owner.Holder{Type: of, Owner: o, Addr: a} }
	for slot, want := range map[block.Slot][]owner.Holder{
		pod: {holder(block.Workload, pod.Active)},
		vm:  {holder(block.VM, withClaim), holder(block.Workload, vm.Active), holder(block.Workload, vm.Alternate)},

		podSlot("c1", isSticky, hasHandle("")): {{Addr: a}},
	} {
		if got := HoldersOf(a, slot); !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

// withStuckPods is a script whose node reports these pods. Without any the report cannot be read.
type withStuckPods struct {
	script
	uids []string
}

func (s withStuckPods) StuckPods(context.Context, string) (StuckPods, error) {
	if s.uids == nil {
		return StuckPods{}, errNoAnswer
	}
	return StuckPods{UIDs: s.uids}, nil
}

// A sandbox that still runs keeps its address (INV-2), unless an operator has declared its node dead.
func TestSandboxThatRunsKeepsItsAddress(t *testing.T) {
	for _, slot := range []block.Slot{podSlot("c1"), podSlot("c1", isSticky), podSlot("c1", isOfVM)} {
		own := []string{slot.Active.PodUID}
		for name, tt := range map[string]struct {
			node owner.Presence
			uids []string
			want error
		}{
			"it is reported":            {owner.Present, own, errOwned},
			"another is reported":       {owner.Present, []string{"another"}, nil},
			"the report cannot be read": {owner.Present, nil, errNoAnswer},
			"its node is off":           {owner.OutOfService, own, nil},
		} {
			live := withStuckPods{script{tt.node, owner.Absent, owner.VM{Is: owner.Absent}, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}}, tt.uids}
			l := Leak{Addr: addrAt(0), Slot: slot, Reason: owner.OwnerGone, GoneFor: time.Hour}
			if got := confirm(t, live, l)[0]; !errors.Is(got, tt.want) {
				t.Errorf("%s, %s: got %v, want %v", slot.Type, name, got, tt.want)
			}
		}
	}
}
