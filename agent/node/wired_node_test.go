// SPDX-License-Identifier: Apache-2.0

package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/network"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/vmipam"
)

const (
	nodePath      = "/api/v1/nodes/node-a"
	namespacePath = "/api/v1/namespaces/shop"
	allPodsPath   = "/api/v1/pods"
	podWatchPath  = "watch of pods"
)

func podPath(name string) string { return namespacePath + "/pods/" + name }

// apiServer is an http.RoundTripper that plays the API server for Kubernetes' own objects. It ignores writes. Of
// the watches it serves only that of node-a's pods, so an agent reads all other objects when it needs them.
type apiServer struct {
	mu       sync.Mutex
	objects  map[string]any // by path; an int is the status of a failure
	podWatch io.Writer
}

func (s *apiServer) set(path string, object any) {
	s.mu.Lock()
	s.objects[path] = object
	watch := s.podWatch
	s.mu.Unlock()
	if p, isPod := object.(*corev1.Pod); isPod && watch != nil && p.Spec.NodeName == "node-a" {
		writeEvent(watch, "MODIFIED", p)
	}
	synctest.Wait()
}

func writeEvent(w io.Writer, kind string, p *corev1.Pod) {
	_ = json.NewEncoder(w).Encode(map[string]any{"type": kind, "object": p}) // the agent may have stopped
}

func (s *apiServer) RoundTrip(r *http.Request) (*http.Response, error) {
	reply := &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}}
	s.mu.Lock()
	object, pods := s.objects[r.URL.Path], corev1.PodList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
	for _, o := range s.objects {
		if p, isPod := o.(*corev1.Pod); isPod {
			pods.Items = append(pods.Items, *p)
		}
	}
	servesPodWatch := s.objects[podWatchPath] == nil
	s.mu.Unlock()
	switch isWatch := r.URL.Query().Has("watch"); {
	case isWatch && r.URL.Path == allPodsPath && servesPodWatch:
		reply.Body = s.watchPods(r.Context(), pods.Items)
		return reply, nil
	case isWatch:
		<-r.Context().Done()
		return nil, context.Cause(r.Context())
	case object == nil && r.URL.Path == allPodsPath:
		object = pods
	case object == nil:
		object = http.StatusNotFound
	}
	if code, fails := object.(int); fails {
		resource, name := path.Split(r.URL.Path)
		status := apierrors.NewGenericServerResponse(code, r.Method, corev1.Resource(path.Base(resource)), name, "", 0, false).ErrStatus
		status.APIVersion, status.Kind = "v1", "Status"
		reply.StatusCode, object = code, status
	}
	text, err := json.Marshal(object)
	reply.Body = io.NopCloser(bytes.NewReader(text))
	return reply, err
}

func (s *apiServer) watchPods(ctx context.Context, pods []corev1.Pod) io.ReadCloser {
	var initial bytes.Buffer
	for _, p := range pods {
		if p.Spec.NodeName == "node-a" {
			writeEvent(&initial, "ADDED", &p)
		}
	}
	end := newPod("end")
	end.Annotations[metav1.InitialEventsAnnotationKey] = "true"
	writeEvent(&initial, "BOOKMARK", end)
	changes, w := io.Pipe()
	context.AfterFunc(ctx, func() { _ = w.Close() })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.podWatch = w
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&initial, changes), changes}
}

// newPod returns a pod of node-a that reports the addresses.
func newPod(uid string, addrs ...string) *corev1.Pod {
	p := &corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "pod-" + uid, UID: types.UID(uid), ResourceVersion: "1", Annotations: map[string]string{}},
		Spec:       corev1.PodSpec{NodeName: "node-a"},
	}
	for _, addr := range addrs {
		p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: addr})
	}
	return p
}

// wiredNode is a lossyNode whose address spaces come from Agent.buildSpace. Its agent reads pods from an apiServer,
// and no queue is replayed by itself. A test fails if the agent writes a block without the host lock.
type wiredNode struct {
	*lossyNode
	*Agent
	api          *apiServer
	runsAllParts bool // the next agent also runs its sweep, its queues and its monitor of VMs
	bootID       string
	bootedAt     time.Time

	// lossyNode.mu guards these fields.
	readySandboxes map[string]sweep.Sandbox // nil: no runtime can tell
	tornDown       string                   // the ID of a sandbox whose network the runtime shows as torn down
	ownAddrs       []netip.Addr             // of the host's interfaces
	interfaces     []containers.Interface   // of the pods; the path of a network namespace is its number
	mounted        agentapi.Netns           // the only network namespace that the agent sees
	routedTo       string                   // the link to which the host routes every address
	beforeCall     func(memstore.Op) error  // may fail a call of the default address space
}

// onWiredNode runs a test on a node whose agent has not started yet. The store has the pool p, with 10.0.0.0/29.
func onWiredNode(t *testing.T, test func(n *wiredNode)) {
	synctest.Test(t, func(t *testing.T) {
		mem := memstore.New(memstore.Options{})
		n := &wiredNode{lossyNode: &lossyNode{t: t, mem: mem, store: mem.Store(), stop: func() {}, dir: t.TempDir()}, api: &apiServer{objects: map[string]any{}}}
		n.bootID, n.bootedAt = "first", time.Now().Add(-time.Hour)
		n.setNodeReady(corev1.ConditionTrue)
		n.api.set(namespacePath, corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop"}})
		n.createPool("p", "10.0.0.0/29", 29)
		defer func() { n.stop() }()
		test(n)
	})
}

func (n *wiredNode) setNodeReady(status corev1.ConditionStatus) {
	n.api.set(nodePath, corev1.Node{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "node-a", UID: "node-a"},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status}}},
	})
}

// start starts an agent, in place of the one that runs.
func (n *wiredNode) start() {
	n.stop()
	log, cfg := slog.New(slog.DiscardHandler), &rest.Config{Host: "http://api.invalid", Transport: n.api, QPS: -1}
	lock := serve.HostLock{Path: filepath.Join(n.dir, "host.lock")}
	registry := prometheus.NewRegistry()
	a := &Agent{
		settings: config.NodeAgent{Name: "node-a", ConfDir: filepath.Join(n.dir, "net.d")}, log: log, cfg: cfg,
		registry: registry, metrics: monitoring.NewMetrics(registry, "test"), pace: apiclient.NewPace(), acquisitions: newUnfinishedAcquisitions(),
		permissions: auth.NewMonitor(cfg, agentAccess, log), machine: n.describeMachine(),
	}
	a.settings.StateDir, a.settings.LockFile, a.settings.DRANETSocket = n.dir, lock.Path, "unused"
	var errs [2]error
	a.cache, errs[0] = kube.NewCache(cfg, "node-a", log)
	a.network, errs[1] = network.New(network.Agent{Node: "node-a", API: cfg, Log: log})
	n.must(errors.Join(errs[:]...))
	a.cluster = clusterAccess{podCache: a.cache, live: a.cache.Live(), claims: a.cache.Live().Claims, clock: clock.RealClock{}}
	store, faults := n.mem.Client("agent")
	store.Spaces = n.store.Spaces
	faults.Hook(func(_ context.Context, o memstore.Op) error {
		if o.Table == "blocks" && o.Write > 0 && !isLocked(lock) {
			n.t.Errorf("%s without the host lock", o)
		}
		var before func(memstore.Op) error
		if n.locked(func() { before = n.beforeCall }); before != nil {
			return before(o)
		}
		return nil
	})
	a.settings.PodUID = "agent"
	a.buildAllocator(store, []sweep.Source{wiredRuntime{n: n}})
	a.cache.PodsChanged = a.hurrySweep
	a.monitor.Arrivals = noArrivals{}
	runs := []func(context.Context) error{a.spaces.run}
	if n.runsAllParts {
		runs = a.listAllocatorParts()
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	var parts sync.WaitGroup
	for _, run := range runs {
		parts.Go(func() { _ = run(ctx) })
	}
	parts.Go(func() { _ = a.cache.Run(ctx) })
	n.Agent, n.agent, n.stop = a, a.backend, func() { cancel(); parts.Wait() }
	settle()
}

// describeMachine returns a machine that has the host's addresses, routes and interfaces of n.
func (n *wiredNode) describeMachine() machine {
	return machine{
		bootID: n.bootID, uptime: func() time.Duration { return time.Since(n.bootedAt) },
		addrs: func() (addrs []netip.Addr, _ error) {
			n.locked(func() { addrs = n.ownAddrs })
			return addrs, nil
		},
		podLink: func(netip.Addr) (link string, _ error) {
			n.locked(func() { link = n.routedTo })
			return link, nil
		},
		tunnelAddresses: func() map[netip.Addr]tunnel.Type { return nil },
		look: func(context.Context, []string) (evidence containers.Evidence, _ error) {
			n.locked(func() { evidence.Interfaces = n.interfaces })
			return evidence, nil
		},
		hasNetns: func(netns agentapi.Netns) (exists bool, _ error) {
			n.locked(func() { exists = netns == n.mounted })
			return exists, nil
		},
		namespaceAt: func(path string) (uint64, error) { return strconv.ParseUint(path, 10, 64) },
	}
}

type noArrivals struct{}

func (noArrivals) Run(context.Context) {}

func (noArrivals) Get(string) (vmi vmipam.Instance, is, current bool) { return vmi, false, true }

func (noArrivals) Gone() <-chan struct{} { return nil }

// wiredRuntime is a container runtime that lists the sandboxes of a wiredNode, and that of the agent.
type wiredRuntime struct {
	sweep.Source
	n *wiredNode
}

func (r wiredRuntime) String() string { return "runtime" }

func (r wiredRuntime) List(context.Context) ([]sweep.Sandbox, error) {
	var ready map[string]sweep.Sandbox
	if r.n.locked(func() { ready = r.n.readySandboxes }); ready == nil {
		return nil, sweep.ErrNoSocket
	}
	return append(slices.Collect(maps.Values(ready)), sweep.Sandbox{ID: "agent", PodUID: "agent", Ready: true}), nil
}

func (r wiredRuntime) Gone(ctx context.Context, id string) (bool, error) {
	all, err := r.List(ctx)
	return !slices.ContainsFunc(all, func(s sweep.Sandbox) bool { return s.ID == id }), err
}

func (r wiredRuntime) IsTornDown(_ context.Context, id string) (isTornDown bool, _ error) {
	r.n.locked(func() { isTornDown = id == r.n.tornDown })
	return isTornDown, nil
}

// setReady gives each of the pods a READY sandbox, whose ID is the pod's UID.
func (n *wiredNode) setReady(uids ...string) {
	ready := map[string]sweep.Sandbox{}
	for _, uid := range uids {
		ready[uid] = sweep.Sandbox{ID: uid, PodUID: uid, Ready: true}
	}
	n.locked(func() { n.readySandboxes = ready })
}

func (n *wiredNode) onCall(do func(memstore.Op) error) { n.locked(func() { n.beforeCall = do }) }

func failAll(memstore.Op) error { return memstore.ErrUnreachable }

func failWrites(o memstore.Op) error {
	if o.Write > 0 {
		return datastore.Refused(memstore.ErrUnreachable)
	}
	return nil
}

// onceBeforeWrite calls do before the agent's next write of a block.
func (n *wiredNode) onceBeforeWrite(do func()) {
	do = sync.OnceFunc(do)
	n.onCall(func(o memstore.Op) error {
		if o.Table == "blocks" && o.Verb == memstore.Update {
			do()
		}
		return nil
	})
}

func (n *wiredNode) putPod(p *corev1.Pod) { n.api.set(podPath(p.Name), p.DeepCopy()) }

// addPod creates the pod, and sends the ADD of a sandbox whose ID is the pod's UID.
func (n *wiredNode) addPod(p *corev1.Pod) (netip.Addr, error) {
	n.putPod(p)
	r := addOf(string(p.UID), string(p.UID))
	r.Pod.Name, r.HostMask = p.Name, true
	reply, err := n.agent.Add(n.t.Context(), r)
	if err != nil {
		return netip.Addr{}, err
	}
	return reply.Addresses[0].Addr, nil
}

func (n *wiredNode) runPod(p *corev1.Pod) netip.Addr {
	n.t.Helper()
	addr, err := n.addPod(p)
	n.must(err)
	return addr
}

// book writes a record past the agent, and returns its address.
func (n *lossyNode) book(addr string, kind block.Type, handle block.HandleID, o block.Owner) netip.Addr {
	n.t.Helper()
	b := ipam.Booking{Addr: netip.MustParseAddr(addr), Handle: handle, Type: kind, Owner: o}
	n.must(ipam.New(n.store, ipam.Options{}).Book(n.t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{b})[0])
	return b.Addr
}

// bookReport writes the record that a pool's activation makes from the report of a pod.
func (n *lossyNode) bookReport(addr string, p *corev1.Pod, ifName string) netip.Addr {
	n.t.Helper()
	o := block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: string(p.UID), IfName: ifName, Node: "node-a"}
	return n.book(addr, block.Workload, ipam.WorkloadHandle(o.Namespace, o.Pod), o)
}

// enter writes the entry that an ADD of the sandbox o would leave, without a record. The entry is newer than any record so far.
func (n *lossyNode) enter(space, addr string, o block.Owner) {
	n.t.Helper()
	lock := serve.HostLock{Path: filepath.Join(n.dir, "host.lock")}
	release, err := lock.Exclusive(n.t.Context())
	n.must(err)
	defer release()
	e := ledger.EntryOf(space, o)
	e.Addresses = []ledger.Address{{Addr: netip.MustParseAddr(addr), BlockUID: "lost", Seq: uint64(time.Now().Add(time.Second).UnixNano())}}
	n.must(ledger.New(lock.Path, n.dir, "first", slog.New(slog.DiscardHandler)).Put(e))
}

// record returns the record of an address, on whichever node its owner is.
func (n *lossyNode) record(addr netip.Addr) block.Slot {
	n.t.Helper()
	found, err := ipam.New(n.store, ipam.Options{}).AssignmentAttributes(n.t.Context(), addr)
	if !errors.Is(err, ipam.ErrNotAllocated) {
		n.must(err)
	}
	if found.State != block.Allocated {
		return block.Slot{}
	}
	return found.Slot
}

// sandboxOwner returns the owner that addPod records for newPod(uid).
func sandboxOwner(uid string) block.Owner {
	o := podOwner(attachment(uid), agentapi.Pod{Namespace: "shop", Name: "pod-" + uid, UID: uid})
	o.Node = "node-a"
	return o
}

// isLocked reports whether direct mode would have to wait for the lock.
func isLocked(l serve.HostLock) bool {
	f, err := os.Open(l.Path)
	if err != nil {
		return false
	}
	defer f.Close()
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
}

// replaceByFile puts a file with foreign content in place of a lock file or of a queue's directory.
func (n *lossyNode) replaceByFile(path string) {
	n.must(os.RemoveAll(path))
	n.must(os.WriteFile(path, []byte("foreign"), 0o600))
}
