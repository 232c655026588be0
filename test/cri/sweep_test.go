// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cri

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/wait"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
)

// node is a containerd, with the sweeper of an agent that runs in a pod there. Only the library
// records addresses for its pods, so no DEL of the runtime releases one.
type node struct {
	*testing.T

	runtime *containerd.Server
	store   datastore.Store
	ipam    *ipam.Client
	sweeper *sweep.Sweeper
	now     time.Time // of the next pass
	booted  time.Time
	hasCNI  bool // otherwise the pods use the host's network
}

const agentUID = "uid-agent"

func newNode(t *testing.T) *node {
	t.Helper()
	return newNodeWith(t, containerd.Config{})
}

func newNodeWith(t *testing.T, c containerd.Config) *node {
	t.Helper()
	store := memstore.New(memstore.Options{}).Store()
	s := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: s.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	n := &node{T: t, runtime: containerd.New(t, workspace, c), store: store, ipam: ipam.New(store, ipam.Options{}), now: time.Now()}
	n.booted, n.hasCNI = n.now.Add(-time.Hour), c.CNIConf != ""
	r, err := sweep.NewRuntime("unix://" + n.runtime.Socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	n.sweeper = &sweep.Sweeper{
		Runtimes: []sweep.Source{r}, Node: "node-a", OwnPod: agentUID, Allocations: n.allocations, Detach: n.detach,
		ListAlive:      func() map[string]bool { return nil },
		ListUnfinished: func(context.Context) (map[string]bool, bool) { return nil, true },
		Reread:         func(context.Context) error { return nil },
		MarkListed:     func(context.Context, func(string) bool) error { return nil },
		Uptime:         func() time.Duration { return n.now.Sub(n.booted) },
		InFlight:       func(block.Attachment) bool { return false },
		Log:            slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	n.run("agent", 0)
	return n
}

func (n *node) allocations(ctx context.Context) ([]sweep.Allocation, error) {
	blocks, err := n.store.Blocks.List(ctx, datastore.Query{Node: "node-a"})
	var out []sweep.Allocation
	for _, b := range blocks {
		for a, s := range b.Value.All() {
			if s.State == block.Allocated {
				out = append(out, sweep.Allocation{Addr: a, Owner: s.Active, Type: s.Type, Seq: s.Seq})
			}
		}
	}
	return out, err
}

func (n *node) detach(ctx context.Context, h sweep.Allocation) error {
	o := h.Owner
	_, err := n.ipam.Detach(ctx, ipam.DetachRequest{Attachment: o.Attachment(), Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, Node: o.Node})
	return err
}

// run makes a sandbox of a pod. Every pod except the agent's has an address.
func (n *node) run(pod string, attempt uint32) (id string) {
	n.Helper()
	id, err := n.runtime.RunPod(n.Context(), containerd.Pod{Namespace: "shop", Name: pod, UID: "uid-" + pod, Attempt: attempt, Network: n.hasCNI})
	if err != nil {
		n.Fatal(err)
	}
	if pod == "agent" {
		return id
	}
	_, err = n.ipam.Attach(n.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: "node-a"}, Namespace: pool.Namespace{Name: "shop"}, Use: pool.UseWorkload,
		Owner: block.Owner{Network: "net", Namespace: "shop", Pod: pod, PodUID: "uid-" + pod, ContainerID: id, IfName: "eth0"},
	}})
	if err != nil {
		n.Fatal(err)
	}
	return id
}

func (n *node) remove(id string) {
	n.Helper()
	if err := n.runtime.RemovePod(n.Context(), id); err != nil {
		n.Fatal(err)
	}
}

// pass sweeps at a time one hour after the last pass. Then exactly the pods in want must have
// an address.
func (n *node) pass(want ...string) {
	n.Helper()
	n.now = n.now.Add(time.Hour)
	var results map[sweep.Result]int
	err := inTime(func() (err error) {
		results, err = n.sweeper.Pass(n.Context(), n.now)
		return err
	})
	if err != nil && !errors.Is(err, sweep.ErrUnproven) {
		n.Fatal(err)
	}
	allocations, err := n.allocations(n.Context())
	if err != nil {
		n.Fatal(err)
	}
	var got []string
	for _, h := range allocations {
		got = append(got, h.Owner.Pod)
	}
	slices.Sort(got)
	for _, pod := range want {
		if !slices.Contains(got, pod) {
			n.Errorf("pod %s has lost its address: breaks INV-2", pod)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		n.Fatalf("results %v; other pods have an address (-want +got):\n%s", results, diff)
	}
}

// inTime calls ask until the runtime answers within the agent's time limit. A busy machine can
// exceed the limit; the agent then tries again in its next pass.
func inTime(ask func() error) error {
	for end := time.Now().Add(fixture.Patience); ; {
		if err := ask(); status.Code(err) != codes.DeadlineExceeded || time.Now().After(end) {
			return err
		}
	}
}

// An address is released after its sandbox was removed. A stopped sandbox keeps it if the runtime
// shows no teardown, as for these pods, which have no network namespace of their own.
func TestSweep(t *testing.T) {
	n := newNode(t)
	n.run("alive", 0)
	stopped, removed := n.run("stopped", 0), n.run("removed", 0)
	n.pass("alive", "removed", "stopped")
	if err := n.runtime.StopPod(t.Context(), stopped); err != nil {
		t.Fatal(err)
	}
	n.remove(removed)
	var inUse map[string]sweep.Sandbox
	err := inTime(func() (err error) {
		inUse, err = n.sweeper.InUse(t.Context())
		return err
	})
	if _, ok := inUse[stopped]; err != nil || len(inUse) != 2 || ok {
		t.Errorf("in use %v, %v; want agent and alive", inUse, err)
	}
	n.pass("alive", "stopped")
	n.remove(stopped)
	n.pass("alive")
}

// kill ends the process of a sandbox without the runtime's help, and waits until the runtime has noticed that.
// It returns the IP that the sandbox got from CNI.
func (n *node) kill(id string) netip.Addr {
	n.Helper()
	request := &runtimeapi.PodSandboxStatusRequest{PodSandboxId: id, Verbose: true}
	reply, err := n.runtime.CRI.PodSandboxStatus(n.Context(), request)
	if err != nil {
		n.Fatal(err)
	}
	var info struct{ PID int }
	if err := json.Unmarshal([]byte(reply.GetInfo()["info"]), &info); err != nil || info.PID <= 1 {
		n.Fatalf("process %d: %v", info.PID, err)
	}
	if out, err := n.runtime.Command(n.Context(), "sh", "-c", "kill -KILL "+strconv.Itoa(info.PID)).CombinedOutput(); err != nil {
		n.Fatalf("%v: %s", err, out)
	}
	request.Verbose = false
	err = wait.PollUntilContextTimeout(n.Context(), 10*time.Millisecond, fixture.Patience, true, func(ctx context.Context) (bool, error) {
		now, err := n.runtime.CRI.PodSandboxStatus(ctx, request)
		return now.GetStatus().GetState() == runtimeapi.PodSandboxState_SANDBOX_NOTREADY, err
	})
	if err != nil {
		n.Fatal(err)
	}
	return netip.MustParseAddr(reply.GetStatus().GetNetwork().GetIp())
}

// The sandbox of a finished pod loses its address once containerd has torn its network down (INV-3). If only its
// process has died, its IP still answers, and stays allocated (INV-2). A restart of containerd changes neither.
func TestSweepOfFinishedPods(t *testing.T) {
	config, _ := newPodNetwork(t)
	n := newNodeWith(t, config)
	stop := func(id string) {
		if err := n.runtime.StopPod(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	unfinished := map[string]bool{"uid-terminating": true}
	n.sweeper.ListUnfinished = func(context.Context) (map[string]bool, bool) { return unfinished, true }
	stop(n.run("stopped", 0))
	stop(n.run("terminating", 0))
	killed := n.run("killed", 0)
	ip := n.kill(killed)
	n.pass("killed", "terminating")

	if err := n.runtime.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	clear(unfinished)
	n.pass("killed")
	if _, err := fixture.Ping(t.Context(), config.Node, ip); err != nil {
		t.Errorf("the killed sandbox has lost its IP: %v", err)
	}
	stop(killed)
	n.pass()
}

// After a power cut the runtime lists the old sandboxes as stopped. Their addresses are
// released without a DEL (case R1), but not before the agent runs again.
func TestSweepAfterPowerCut(t *testing.T) {
	n := newNode(t)
	old := []string{n.run("a", 0), n.run("b", 0), n.run("c", 0)}
	n.pass("a", "b", "c")
	if err := n.runtime.PowerCut(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.booted = time.Now()
	n.remove(old[0])
	n.pass("a", "b", "c")
	err := inTime(func() error {
		_, err := n.sweeper.InUse(t.Context())
		return err
	})
	if !errors.Is(err, sweep.ErrUnproven) {
		t.Errorf("in use: %v, want ErrUnproven", err)
	}
	n.run("agent", 1)
	n.run("b", 1) // pod b takes its address over
	n.pass("b")
	n.remove(old[1])
	n.pass("b")
}

// A containerd that starts again gives no answer before it knows all its sandboxes: no list is
// incomplete, and no status is NotFound (case D7).
func TestSweepWhileRuntimeRestarts(t *testing.T) {
	n := newNode(t)
	ids := []string{n.run("a", 0), n.run("b", 0), n.run("c", 0)}
	n.pass("a", "b", "c")
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	looked, refused := make(chan bool, 1), make(chan bool, 1)
	wg.Go(func() {
		for ctx.Err() == nil {
			list, gone, err := look(ctx, n.runtime.Socket, ids)
			if len(gone) != 0 {
				t.Errorf("sandboxes %s are said to be gone", gone)
			}
			if err != nil {
				select {
				case refused <- true:
				default:
				}
				continue
			}
			if len(list) != len(ids)+1 {
				t.Errorf("list of %d sandboxes, want %d", len(list), len(ids)+1)
			}
			select {
			case looked <- true:
			default:
			}
		}
	})
	for round := 0; round < 5 || len(refused) == 0; round++ { // until a call has failed because no containerd was running
		<-looked
		if err := n.runtime.Restart(t.Context()); err != nil {
			t.Error(err)
		}
		n.pass("a", "b", "c")
	}
	cancel()
	wg.Wait()
}

// look asks over a new connection, which fails at once instead of waiting for containerd.
func look(ctx context.Context, socket string, ids []string) (list []sweep.Sandbox, gone []string, err error) {
	r, err := sweep.NewRuntime(socket)
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	list, err = r.List(ctx)
	for _, id := range ids {
		if err == nil {
			var isGone bool
			if isGone, err = r.Gone(ctx, id); isGone {
				gone = append(gone, id)
			}
		}
	}
	return list, gone, err
}
