// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// node makes a Node object for one test. Its kubelet reports this machine ID.
func node(t testing.TB, name, machine string, ready bool) {
	t.Helper()
	n, err := server.CreateNode(t.Context(), apiserver.Node(name))
	must(t, err)
	t.Cleanup(func() { dropNode(t, name) })
	n.Status.NodeInfo.SystemUUID = machine
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse}}
	if ready {
		n.Status.Conditions[0].Status = corev1.ConditionTrue
	}
	_, err = server.Core().CoreV1().Nodes().UpdateStatus(t.Context(), n, metav1.UpdateOptions{})
	must(t, err)
}

func dropNode(t testing.TB, name string) {
	t.Helper()
	if err := server.Core().CoreV1().Nodes().Delete(context.Background(), name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		t.Error(err)
	}
}

// Two operators change different settings at the same moment. Both changes are stored, and the
// marks of other writers stay.
func TestConfigure(t *testing.T) {
	o := administrator(t)
	o.run("", "configure", "--max-blocks-per-host", "7").ends(0, "ipamconfiguration/default configured", "maxBlocksPerHost: 0 -> 7")
	patch(t, v1alpha1.KindConfiguration, "default", `{"metadata":{"labels":{"team":"net"}}}`)
	o.run("", "configure", "--strict-affinity", "--dry-run").ends(0, "configured (dry run)", "strictAffinity: false -> true")
	var wg sync.WaitGroup
	results := make([]result, 4)
	for i, setting := range []string{"--strict-affinity", "--ip-cooldown=1m", "--leak-grace-period=5m", "--kubevirt-vm-address-persistence=Disabled"} {
		wg.Go(func() { results[i] = o.run("", "configure", setting) })
	}
	wg.Wait()
	for _, r := range results {
		r.ends(0, "configured")
	}
	got := object(t, v1alpha1.KindConfiguration, "default")
	want := "map[autoAllocateBlocks:true ipCooldownSeconds:60 kubeVirtVMAddressPersistence:Disabled leakGracePeriod:5m0s maxBlocksPerHost:7 strictAffinity:true]"
	if spec := fmt.Sprint(got.Object["spec"]); spec != want || got.GetLabels()["team"] != "net" {
		t.Errorf("%s, labels %v", spec, got.GetLabels())
	}
	o.run("", "configure", "--strict-affinity=false", "--auto-allocate-blocks=false").ends(2, "nothing was changed", "spec.autoAllocateBlocks")
}

// ledger has the addresses of pods, from the answers to their nodes.
type ledger struct {
	t  *testing.T
	mu sync.Mutex
	in map[netip.Addr]string
}

func (l *ledger) take(who string, got []ipam.Assignment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range got {
		if other, twice := l.in[a.Addr]; twice {
			l.t.Errorf("%v was given to %s and %s: breaks INV-1", a.Addr, other, who)
		}
		l.in[a.Addr] = who
	}
}

func (l *ledger) give(who string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.in, func(_ netip.Addr, has string) bool { return has == who })
}

// churn makes nodes start and end pods until done is called. Two nodes use a cache, as agents
// do, and two use direct mode. Every ADD must get its addresses, and none that another pod has
// (INV-1).
func churn(t *testing.T) (done func()) {
	ctx, cancel := context.WithCancel(context.Background()) // it must not end with a failed test
	stop := make(chan struct{})
	l := &ledger{t: t, in: map[netip.Addr]string{}}
	var pods, memories sync.WaitGroup
	for i := range 4 {
		name := fmt.Sprintf("node-%d", i)
		c, s := library(t)
		if i%2 == 0 {
			memory := storecache.New(s.Store(), name, storecache.Options{})
			memories.Go(func() { _ = memory.Run(ctx) }) // Run ends with ctx
			must(t, memory.WaitSynced(ctx))
			c = ipam.New(memory.Store(), ipam.Options{Clock: s, Warm: &ipam.Warm{Known: memory.Known}})
		}
		pods.Go(func() { l.churn(ctx, c, name, stop) })
	}
	done = sync.OnceFunc(func() {
		close(stop)
		pods.Wait()
		cancel()
		memories.Wait()
	})
	t.Cleanup(done)
	return done
}

// churn keeps three pods on a node. When another pod starts, the oldest one ends.
func (l *ledger) churn(ctx context.Context, c *ipam.Client, node string, stop <-chan struct{}) {
	var running []block.Owner
	for n := 0; ; n++ {
		over := false
		select {
		case <-stop:
			over = true
		default:
			who := owner(node, fmt.Sprintf("%s-%d", node, n))
			request := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
				Num4: 1 + n%3, Host: pool.Node{Name: node}, Use: pool.UseWorkload, Owner: who,
			}}
			got, err := c.Attach(ctx, request)
			for errors.Is(err, ipam.ErrContention) { // as a runtime does, try again
				got, err = c.Attach(ctx, request)
			}
			if err != nil {
				l.t.Errorf("ADD of %s: %v", who.Pod, err)
				over = true
			}
			l.take(who.Pod, got.V4)
			running = append(running, who)
		}
		for len(running) > 3 || over && len(running) > 0 {
			who := running[0]
			running = running[1:]
			l.give(who.Pod)
			if _, err := c.Detach(ctx, ipam.DetachRequest{Attachment: who.Attachment(), Node: node}); err != nil {
				l.t.Errorf("DEL of %s: %v", who.Pod, err)
			}
		}
		if over {
			return
		}
	}
}

// Pods start and end while their pool is split, and one of the parts is split again. Each pod
// gets its addresses. A pool that waits for the same range does not get it.
func TestSplitWhilePodsStart(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: 10.64.0.1")).ends(0)
	keep := attach(t, "node-9", "keep", 2).V4
	done := churn(t)
	o.amidst("split", "ippool/v4", "--into", "2").ends(0, "ippool/v4 split: ", "v4-0   10.64.0.0/25     10.64.0.1\n", "v4-1   10.64.0.128/25   10.64.0.1", "note: where annotations of pods and namespaces")
	o.run("", "split", "ippool/v4-0", "--into", "2", "--dry-run").ends(0, "(dry run)", "v4-0-1   10.64.0.64/26")
	var both [2]result // of two operators who do not know of each other
	var wg sync.WaitGroup
	for i := range both {
		wg.Go(func() { both[i] = o.amidst("split", "ippool/v4-0", "--into", "2") })
	}
	wg.Wait()
	both[0].ends(0)
	both[1].ends(0)
	o.run("", "split", "ippool/v4", "--into", "2").ends(1, "not found")
	done()
	if names := poolNames(t); names != "v4-0-0 v4-0-1 v4-1" {
		t.Errorf("pools are %s", names)
	}
	for _, name := range []string{"v4-0-0", "v4-0-1", "v4-1"} {
		wantCondition(t, name, active)
	}
	c, _ := library(t)
	for _, a := range keep {
		if at, err := c.AssignmentAttributes(t.Context(), a.Addr); err != nil || at.Active.Pod != "keep" || at.Seq != a.Seq {
			t.Errorf("%v is now of %+v, %v", a.Addr, at.Active, err)
		}
	}
	o.run("", "check").ends(0)
}

// amidst runs a command while others write. It repeats the command if the others were always
// faster.
func (o *operator) amidst(args ...string) result {
	o.t.Helper()
	r := o.run("", args...)
	for r.code != 0 && strings.Contains(r.err, ipam.ErrContention.Error()) {
		r = o.run("", args...)
	}
	return r
}

func poolNames(t *testing.T) string {
	t.Helper()
	all, err := raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).List(t.Context(), metav1.ListOptions{})
	must(t, err)
	var names []string
	for _, p := range all.Items {
		names = append(names, p.GetName())
	}
	return strings.Join(names, " ")
}

// If a split is killed before any of its writes, every pod keeps its address and every node has
// a pool. The same command completes the split.
func TestSplitKilled(t *testing.T) {
	o := administrator(t)
	split := []string{"split", "ippool/v4", "--into", "2"}
	n := 0
	for killed := true; killed; {
		n++
		empty(t)
		o.apply(poolManifest("v4", "cidr: 10.64.0.0/26, blockSize: 28")).ends(0)
		web := attach(t, "node-a", "web", 1).V4[0]
		killed = o.killedAt(n, split...)
		attach(t, "node-b", "new", 1)
		if n%3 == 0 { // the command looks twice, two seconds apart
			o.run("", "check").ends(0, "0 problems")
		}
		o.run("", split...).ends(0)
		if names := poolNames(t); names != "v4-0 v4-1" {
			t.Errorf("pools are %s", names)
		}
		c, _ := library(t)
		if at, err := c.AssignmentAttributes(t.Context(), web.Addr); err != nil || at.Seq != web.Seq {
			t.Errorf("%v: %+v, %v", web.Addr, at, err)
		}
		o.run("", "check").ends(0).lacks("notice Pool", "notice Affinity")
		if t.Failed() {
			t.Fatalf("killed before write %d", n)
		}
	}
	if n < 10 {
		t.Errorf("a split makes only %d writes", n-1)
	}
}

// After an unfinished split, delete refuses to delete the pool or its parts. The split can be
// given up while the old pool still serves.
func TestSplitGivenUp(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/26, blockSize: 28")).ends(0)
	attach(t, "node-a", "web", 1)
	var begun int
	for n := 1; poolNames(t) != "v4 v4-0 v4-1"; n++ {
		begun = n
		if !o.killedAt(n, "split", "ippool/v4", "--into", "2") {
			t.Fatalf("it was never begun: %s", poolNames(t))
		}
	}
	o.run("", "check").ends(0, "notice PoolSplit: pool v4", `"allod-agent split ippool/v4 --into N"`)
	o.run("", "delete", "ippool/v4").ends(1, "nothing was changed", "it is being split", "first delete: v4-0, v4-1")
	o.run("", "delete", "ippool/v4-0", "ippool/v4-1").ends(0)
	o.run("", "check").ends(0).lacks("notice Pool", "notice Affinity")
	wantCondition(t, "v4", active)
	t.Logf("begun after %d tries", begun)
}

// If another writer's finalizer holds the old pool, only its object remains, and the parts
// serve.
func TestSplitOfAHeldPool(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/26, blockSize: 28")).ends(0)
	attach(t, "node-a", "web", 1)
	patch(t, v1alpha1.KindPool, "v4", `{"metadata":{"finalizers":["example.com/audit","`+v1alpha1.PoolFinalizer+`"]}}`)
	o.run("", "split", "ippool/v4", "--into", "2").ends(1, "its parts are active", "stays until other controllers have removed their finalizers")
	attach(t, "node-b", "new", 1)
	patch(t, v1alpha1.KindPool, "v4", `{"metadata":{"finalizers":null}}`)
	o.run("", "split", "ippool/v4", "--into", "2").ends(0, "0 blocks and claims updated")
	o.run("", "check").ends(0)
}

// A renamed machine keeps its blocks, addresses and tunnels, also if the command is killed at
// any moment. Another machine does not get them.
func TestRenameNode(t *testing.T) {
	o := administrator(t)
	node(t, "ip-10-0-3-7", "machine-7", true)
	rename := []string{"migrate", "rename-node", "ip-10-0-3-7", "worker-7"}
	o.run("", rename...).ends(1, "nothing was changed", "there is no node worker-7", "--force")
	node(t, "worker-7", "machine-7", true)
	o.run("", rename...).ends(1, "node ip-10-0-3-7 is Ready")
	dropNode(t, "ip-10-0-3-7")
	node(t, "ip-10-0-3-7", "machine-8", false)
	o.run("", rename...).ends(1, `is not the machine of worker-7`)
	o.run("", append(rename, "--force", "--dry-run")...).ends(0, "node ip-10-0-3-7 has no records (dry run)")
	n := 0
	for killed := true; killed; {
		n++
		empty(t)
		node(t, "ip-10-0-3-7", "machine-7", false)
		node(t, "worker-7", "machine-7", true)
		o.apply(poolManifest("v4", "cidr: 10.64.0.0/26, blockSize: 28")).ends(0)
		web := attach(t, "ip-10-0-3-7", "web", 1).V4[0]
		c, _ := library(t)
		handle := func(node string) block.HandleID { return ipam.TunnelHandle(block.WireguardV6, node) }
		_, err := c.AutoAssign(t.Context(), ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: "ip-10-0-3-7"}, Use: pool.UseTunnel, Type: block.WireguardV6, Handle: handle("ip-10-0-3-7"),
			Owner: block.Owner{NodeUID: "old"},
		})
		must(t, err)
		killed = o.killedAt(n, rename...)
		again := map[bool]string{true: "node ip-10-0-3-7 renamed to worker-7: ", false: "node ip-10-0-3-7 has no records: "}[killed]
		o.run("", rename...).ends(0, again)
		at, err := c.AssignmentAttributes(t.Context(), web.Addr)
		if err != nil || at.Active.Node != "worker-7" || at.Active.Pod != "web" || at.Seq <= web.Seq {
			t.Errorf("%v is recorded as %+v, %v", web.Addr, at.Slot, err)
		}
		tunnels, err := c.IPsByHandle(t.Context(), handle("worker-7"), "worker-7")
		if err != nil || len(tunnels) != 1 {
			t.Errorf("worker-7 has the tunnel addresses %v, %v", tunnels, err)
		}
		o.run("", "check").ends(0).lacks("notice ")
		o.run("", "show", "--blocks").ends(0, "host:worker-7").lacks("ip-10-0-3-7")
		if t.Failed() {
			t.Fatalf("killed before write %d", n)
		}
	}
	if n < 5 {
		t.Errorf("it makes only %d writes", n-1)
	}
}
