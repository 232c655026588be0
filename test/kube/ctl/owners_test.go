// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// found returns the codes of the findings in a report.
func found(t *testing.T, r result) (codes []string) {
	t.Helper()
	var report struct {
		Problems []struct{ Code, Severity, Object string }
	}
	must(t, json.Unmarshal([]byte(r.out), &report))
	for _, p := range report.Problems {
		codes = append(codes, p.Severity+" "+p.Code+": "+p.Object)
	}
	slices.Sort(codes)
	return codes
}

// older makes an allocation and its block years old, so that no grace period applies.
func older(t *testing.T, a netip.Addr, in netip.Prefix) {
	t.Helper()
	_, s := library(t)
	e, err := s.Store().Blocks.Get(t.Context(), in)
	must(t, err)
	w := block.Encode(e.Value)
	for i, line := range w.Slots {
		o, _ := e.Value.Ordinal(a)
		if strings.HasPrefix(line, fmt.Sprint(o, " ")) {
			at := strings.Index(line, "since=") + len("since=")
			w.Slots[i] = line[:at] + "2020" + line[at+4:]
		}
	}
	text, err := json.Marshal(map[string]any{"spec": map[string]any{"slots": w.Slots, "claimedAt": "2020-12-01T10:00:00Z"}})
	must(t, err)
	patch(t, v1alpha1.KindBlock, v1alpha1.BlockName(in), string(text))
}

// In a store with ten problems of ten kinds, check lists exactly these.
func TestTenProblems(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28") + poolManifest("spare", "cidr: 10.65.0.0/24") +
		apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.66.0.0/24]")).ends(0)
	web, db, gone := start(t, "node-a", "web"), start(t, "node-a", "db"), start(t, "node-a", "gone")
	mine := add(t, web, 1)[0]
	report(t, web, corev1.PodRunning, mine.Addr)
	other := add(t, db, 1)[0]
	report(t, db, corev1.PodRunning, other.Addr)
	o.run("", "check", "-o", "json").ends(0)
	if got := found(t, o.run("", "check", "-o", "json").ends(0)); len(got) > 0 {
		t.Fatalf("before anything is planted: %q", got)
	}

	_, s := library(t)
	claim := func(node, cidr string, state datastore.AffinityState, seq uint64) {
		_, err := s.Store().Affinities.Create(t.Context(), datastore.AffinityKey{Owner: block.Host(node), CIDR: netip.MustParsePrefix(cidr)},
			datastore.Affinity{State: state, Pool: "v4", BlockSeq: seq})
		must(t, err)
	}
	left := add(t, gone, 1)[0]
	vanish(t, gone)
	older(t, left.Addr, left.Block)                                                   // LeakedAddress
	loose, thief := start(t, "node-a", "loose"), start(t, "node-a", "thief")          //
	report(t, loose, corev1.PodRunning, netip.MustParseAddr("10.64.0.9"))             // UsedNotAllocated
	report(t, thief, corev1.PodRunning, mine.Addr)                                    // UsedByAnother
	claim("node-a", "10.64.0.32/28", datastore.Confirmed, 1)                          // BlockMissing
	patch(t, v1alpha1.KindPool, "spare", `{"spec":{"natOutgoing":true}}`)             // PoolStatusOutdated
	plantBlock(t, "10.99.0.0/28", "gone", "", "0-15")                                 // PoolMissing
	plantBlock(t, "10.64.0.64/28", "v4", "host:node-a", "0-15")                       // AffinityMissing
	plantBlock(t, "10.64.0.80/28", "v4", "", "1-15", "0 haunted")                     // UnreadableLine
	plantBlock(t, "10.64.0.96/28", "v4", "", "1-15", "0 allocated - 5 type=workload") // UnknownOwner
	plantBlock(t, "10.64.0.112/28", "v4", "", "0-15")
	patch(t, v1alpha1.KindBlock, "10-64-0-112-28", `{"metadata":{"labels":{"ipam.allod.io/space":"full"}}}`) // LabelsDisagree

	want := []string{
		"problem AffinityMissing: block 10.64.0.64/28",
		"problem BlockMissing: affinity 10.64.0.32/28 of host:node-a",
		"problem LabelsDisagree: block 10.64.0.112/28",
		"problem LeakedAddress: address " + left.Addr.String(),
		"problem PoolMissing: block 10.99.0.0/28",
		"problem PoolStatusOutdated: pool spare",
		"problem UnknownOwner: block 10.64.0.96/28",
		"problem UnreadableLine: block 10.64.0.80/28",
		"problem UsedByAnother: address " + mine.Addr.String(),
		"problem UsedNotAllocated: address 10.64.0.9",
	}
	if d := cmp.Diff(want, found(t, o.run("", "check", "-o", "json").ends(3))); d != "" {
		t.Errorf("findings (-want +got):\n%s", d)
	}
}

// plantBlock stores a block without any check.
func plantBlock(t *testing.T, cidr, in, affinity, queue string, slots ...string) {
	t.Helper()
	w := block.Wire{Format: 1, CIDR: cidr, Affinity: affinity, Sequence: "5", Queue: queue, Slots: slots}
	b, err := block.Decode(w)
	must(t, err)
	o := v1alpha1.FromBlock(b.Relabel(in, nil))
	o.Spec = v1alpha1.IPAMBlockSpec(w)
	text, err := json.Marshal(o)
	must(t, err)
	must(t, server.Apply(t.Context(), text))
}

// check finds no problem while pods come and go as under a kubelet.
func TestCheckOfABusyCluster(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	stop := make(chan struct{})
	var wg sync.WaitGroup
	var ended endings
	for i := range 3 {
		wg.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				pod := start(t, fmt.Sprint("node-", i), fmt.Sprintf("web-%d-%d", i, n))
				a := add(t, pod, 1)[0].Addr
				report(t, pod, corev1.PodRunning, a)
				ended.begin(i)
				if n%2 == 0 {
					report(t, pod, corev1.PodSucceeded, a)
				} else {
					must(t, server.Core().CoreV1().Pods(namespace).Delete(t.Context(), pod.Pod, metav1.DeleteOptions{}))
				}
				del(t, pod)
				ended.end(i)
				vanish(t, pod)
			}
		})
	}
	for quiet := 0; quiet < 5 && !t.Failed(); {
		ended.longest()
		switch got := found(t, o.run("", "check", "-o", "json").ends(0)); {
		case len(got) == 0:
			quiet++
		case ended.longest() < 2*time.Second: // shorter than the time between two looks
			t.Errorf("check says %q", got)
		}
	}
	close(stop)
	wg.Wait()
}

// endings has the ended pods that still have their address. On a busy machine that can last so
// long that check reports it rightly.
type endings struct {
	mu    sync.Mutex
	since map[int]time.Time // start of each present one
	most  time.Duration     // the longest one so far
}

func (e *endings) begin(i int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.since == nil {
		e.since = map[int]time.Time{}
	}
	e.since[i] = time.Now()
}

func (e *endings) end(i int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.most = max(e.most, time.Since(e.since[i]))
	delete(e.since, i)
}

// longest returns the longest time that such a pod has existed since the last call.
func (e *endings) longest() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	most := e.most
	for _, t := range e.since {
		most = max(most, time.Since(t))
	}
	e.most = 0
	return most
}

// who-has shows the owner of an address, and the collector's decision about it.
func TestWhoHas(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	web, gone, old := start(t, "node-a", "web"), start(t, "node-b", "gone"), start(t, "node-a", "db")
	mine, left, before := add(t, web, 1)[0].Addr, add(t, gone, 1)[0].Addr, add(t, old, 1)[0].Addr
	vanish(t, gone)
	vanish(t, old)
	now := add(t, start(t, "node-a", "db"), 1)[0].Addr
	must(t, server.Core().CoreV1().Nodes().Delete(t.Context(), "node-b", deleteNow))
	report(t, start(t, "node-c", "loose"), corev1.PodRunning, netip.MustParseAddr("10.64.0.250"))
	report(t, start(t, "node-c", "other"), corev1.PodRunning, netip.MustParseAddr("192.0.2.8"))
	report(t, start(t, "node-c", "host", func(p *corev1.Pod) { p.Spec.HostNetwork = true }), corev1.PodRunning, netip.MustParseAddr("192.0.2.7"))
	report(t, web, corev1.PodRunning, mine)
	lease(t, "gc-1", lasting)
	through, p := o.through(nil)
	answers := strings.Split(through.run("", "who-has", mine.String(), left.String(), before.String(), now.String(), "10.64.9.9", "10.64.0.250", "192.0.2.7", "192.0.2.8").ends(0).out, "\n\n")
	for i, want := range []string{
		mine.String() + " shop/web In use: the pod exists",
		left.String() + " shop/gone Leaked: the pod and its node no longer exist. The IP is released soon",
		before.String() + " shop/db Leaked: the pod was deleted or has finished. The IP is released after 15m (leakGracePeriod)",
		now.String() + " shop/db In use: the pod exists",
		"10.64.9.9 not managed in no pool",
		"10.64.0.250 free used by pod shop/loose on node node-c check",
		"192.0.2.7 not managed It is the address of node node-c",
		"192.0.2.8 not managed used by pod shop/other on node node-c",
	} {
		for word := range strings.SplitSeq(want, " ") {
			if !strings.Contains(answers[i], word) {
				t.Errorf("%q lacks %q of %q", answers[i], word, want)
			}
		}
		if strings.Contains(answers[i], "check") != strings.Contains(want, "check") {
			t.Errorf("%q, and check reports only addresses of pools", answers[i])
		}
	}
	if _, writes := p.take(); len(writes) > 0 {
		t.Errorf("it writes: %q", writes) // INV-12: it must not write
	}
}

// release refuses to release an address that has an owner, and names the owner. It releases an
// address without an owner, together with its whole handle or not at all (INV-9).
func TestRelease(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28") + apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 600")).ends(0)
	web, gone := start(t, "node-a", "web"), start(t, "node-a", "gone")
	mine, left := add(t, web, 1)[0].Addr.String(), add(t, gone, 2)
	o.run("", "release", mine, left[0].Addr.String()).ends(1, "nothing was changed", mine+" (pod shop/web) is kept: the pod exists").lacks("--force")
	vanish(t, gone)
	o.run("", "release", mine, left[0].Addr.String()).ends(1, "nothing was changed", "shop/web").lacks("shop/gone")
	o.run("", "release", left[0].Addr.String(), "--dry-run").ends(0, left[1].Addr.String()+" (pod shop/gone) would be released")
	o.run("", "show", "--addresses").ends(0).lacks("cooling")
	o.run("", "release", "--handle", "net."+gone.ContainerID).ends(0, left[0].Addr.String()+" (pod shop/gone) released", left[1].Addr.String()+" (pod shop/gone) released")
	o.run("", "who-has", left[0].Addr.String()).ends(0, "cooling", "free again at")
	o.run("", "release", mine, "--force").ends(0, "released")

	lost := start(t, "node-b", "lost")
	there := add(t, lost, 1)[0].Addr.String()
	vanish(t, lost)
	silence(t, "node-b")
	o.run("", "release", there).ends(1, "nothing was changed", "(pod shop/lost) is kept: the pod was deleted or has finished, but may still run because its node is not Ready", corev1.TaintNodeOutOfService, "--force")
	o.run("", "check").lacks(there)
	_, err := server.Core().CoreV1().Nodes().Patch(t.Context(), "node-b", types.MergePatchType, []byte(`{"spec":{"taints":[{"key":"`+corev1.TaintNodeOutOfService+`","effect":"NoExecute"}]}}`), metav1.PatchOptions{})
	must(t, err)
	o.run("", "who-has", there).ends(0, "its node is out of service")
	o.run("", "release", there).ends(0, "released")
}

// silence makes a node's kubelet silent, as Kubernetes records it.
func silence(t *testing.T, node string) {
	t.Helper()
	nodes := server.Core().CoreV1().Nodes()
	n, err := nodes.Get(t.Context(), node, metav1.GetOptions{})
	must(t, err)
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
	_, err = nodes.UpdateStatus(t.Context(), n, metav1.UpdateOptions{})
	must(t, err)
}

// release compares the present owner with the one in the report. A pod that was created again
// under its name keeps its new address, and so does a pod that got the address later.
func TestReleaseFromReports(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/26, blockSize: 28")).ends(0)
	saved := func() string {
		path := filepath.Join(t.TempDir(), "report.json")
		must(t, os.WriteFile(path, []byte(o.run("", "check", "-o", "json").out), 0o600))
		return path
	}
	leaves := func(name string) (block.Owner, string) {
		pod := start(t, "node-a", name)
		a := add(t, pod, 1)[0].Addr.String()
		vanish(t, pod)
		return pod, a
	}
	_, both := leaves("both")
	again, taken := leaves("again")
	one := saved()
	_, second := leaves("second")
	two := saved()
	del(t, again) // the DEL is late, and another pod has the address
	var next string
	for range 64 {
		pod := start(t, "node-a", fmt.Sprint("next-", time.Now().UnixNano()))
		if next = add(t, pod, 1)[0].Addr.String(); next == taken {
			break
		}
	}
	if next != taken {
		t.Fatalf("%s is not given again", taken)
	}
	o.run("", "release", "--from-report", one, "--from-report", two, "--dry-run").ends(0, both+" (pod shop/both) would be released", "1 would be released, 0 skipped, 1 no longer as reported")
	o.run("", "release", "--from-report", one, "--from-report", two).ends(0, both+" (pod shop/both) released", "1 released, 0 skipped, 1 no longer as reported").
		lacks(second+" (", taken+" (")
	o.run("", "release", "--from-report", two).ends(0, second+" (pod shop/second) released", "1 released, 0 skipped, 2 no longer as reported")
	if got := found(t, o.run("", "check", "-o", "json").ends(0)); len(got) > 0 {
		t.Errorf("left: %q", got)
	}
	text, err := os.ReadFile(one)
	must(t, err)
	must(t, os.WriteFile(one, []byte(strings.Replace(string(text), "kubernetes/", "kubernetes/0", 1)), 0o600))
	o.run("", "release", "--from-report", one).ends(1, "nothing was changed", "is from another store")
}

// lasting is the age of a Lease that does not expire during the test.
const lasting = -time.Hour

// lease makes a collector hold its Lease. ago is the time since the last renewal.
// The Lease is removed at the end of the test.
func lease(t testing.TB, holder string, ago time.Duration) {
	t.Helper()
	leases := server.Core().CoordinationV1().Leases("kube-system")
	gone := func(ctx context.Context) {
		if err := leases.Delete(ctx, "allod-gc", deleteNow); err != nil && !apierrors.IsNotFound(err) {
			t.Error(err)
		}
	}
	gone(t.Context())
	t.Cleanup(func() { gone(context.Background()) })
	_, err := leases.Create(t.Context(), &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "allod-gc"},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &holder, RenewTime: &metav1.MicroTime{Time: time.Now().Add(-ago)}},
	}, metav1.CreateOptions{})
	must(t, err)
}

// Problems that a collector would soon correct are reported while no collector runs. check and
// who-has say so, and promise no correction.
func TestWithoutACollector(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	web, db := start(t, "node-a", "web"), start(t, "node-b", "db")
	a, b := add(t, web, 1)[0], add(t, db, 1)[0]
	older(t, a.Addr, a.Block)
	older(t, b.Addr, b.Block)
	vanish(t, web)
	vanish(t, db)
	must(t, server.Core().CoreV1().Nodes().Delete(t.Context(), "node-b", deleteNow))
	want := []string{"LeakedAddress: address " + a.Addr.String(), "LeakedAddress: address " + b.Addr.String(), "NodeMissing: node node-b"}
	slices.Sort(want)
	const why = "no collector runs (no namespace has a Lease allod-gc)"
	r := o.run("", "check").ends(3, "3 problems, 0 notices", why, "component=gc", `"allod-agent release `+a.Addr.String()+`"`).lacks("nothing: ")
	for _, w := range want {
		r.ends(3, "problem "+w)
	}
	o.run("", "who-has", a.Addr.String()).ends(0, "Leaked: the pod was deleted or has finished. The IP is not released, because no collector runs", why).lacks("is released after")
	lease(t, "gc-1", time.Hour)
	o.explain("pod web -n %s", namespace).ends(0, "The IP is not released", "collector runs (gc-1 has not renewed the Lease kube-system/allod-gc since ")

	lease(t, "gc-1", lasting)
	r = o.run("", "check").ends(0, "0 problems, 3 notices", "nothing: the collector").lacks("no collector runs")
	for _, w := range want {
		r.ends(0, "notice "+w)
	}
	o.run("", "who-has", a.Addr.String()).ends(0, "Leaked: the pod was deleted or has finished. The IP is released after").lacks("no collector runs")
	patch(t, v1alpha1.KindPool, "v4", `{"spec":{"natOutgoing":true}}`) // no collector admits it again
	o.run("", "check").ends(3, "problem PoolStatusOutdated", "1 problem, 3 notices")
}

// The DEL of a leaked address comes late, at the worst moment, and another pod gets the
// address. release leaves the address alone (INV-2, INV-8).
func TestReleaseComesTooLate(t *testing.T) {
	for _, moment := range []string{"get ipamblocks", "update ipamblocks"} {
		t.Run(moment, func(t *testing.T) {
			o := administrator(t)
			o.apply(poolManifest("v4", "cidr: 10.64.0.0/32")).ends(0)
			left, next := start(t, "node-a", "left"), start(t, "node-a", "next")
			a := add(t, left, 1)[0].Addr.String()
			vanish(t, left)
			met := false
			through, _ := o.through(func(call string, _ http.ResponseWriter, _ *http.Request) bool {
				if call == moment && !met {
					met = true
					del(t, left)
					add(t, next, 1)
				}
				return false
			})
			through.run("", "release", a).ends(0, a+" (pod shop/left) skipped: allocated again since")
			if !met {
				t.Error("nothing came in between")
			}
			o.run("", "who-has", a).ends(0, "shop/next", "In use: the pod exists")
		})
	}
}
