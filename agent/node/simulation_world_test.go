// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the modelled world: its networks, pods and nodes. docs/design/testing.md#the-simulation describes the whole.

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

const (
	namespace   = "shop"
	statefulSet = "db"
	claimName   = "disk" // of an IPAMClaim on the LAN
	gracePeriod = 2 * time.Minute
)

// network is a CNI network. It has one pool for each of its families.
type network struct {
	name, space string
	definition  string // the name under which Multus reports it
	pools       []string
	cidrs       []netip.Prefix // all that its pools can give
	routers     []netip.Addr   // the gateways of its routes
}

// The pools are small, so that an address is soon used again. The blue network has the addresses of the pod network.
var (
	podNetwork    = &network{name: ipam.DefaultNetwork, cidrs: prefixes("10.0.0.0/26", "10.2.0.0/29", "fd00::/123")}
	lanNetwork    = &network{name: "lan", definition: "office", pools: []string{"lan"}, cidrs: prefixes("10.1.0.0/29", "10.1.0.8/31")}
	newLANNetwork = &network{name: "new-lan", definition: "new-lan", pools: lanNetwork.pools, cidrs: lanNetwork.cidrs}
	yardNetwork   = &network{name: "yard", definition: "yard", pools: []string{"yard"}, cidrs: prefixes("10.6.0.0/29"), routers: []netip.Addr{netip.MustParseAddr("10.6.0.1")}}
	railNetwork   = &network{name: "rail", definition: "rail", pools: []string{"rail"}, cidrs: prefixes("10.5.0.0/27")} // with nodeSubnets
	blueNetwork   = &network{name: "blue", definition: "blue", space: "blue", pools: []string{"blue"}, cidrs: prefixes("10.0.0.0/27")}
	// looseNetwork names no pool, so it uses those of all LANs.
	looseNetwork = &network{name: "loose", definition: "loose", cidrs: slices.Concat(lanNetwork.cidrs, yardNetwork.cidrs, dockNetwork.cidrs)}
)

var secondaryNetworks = []*network{lanNetwork, newLANNetwork, yardNetwork, railNetwork, blueNetwork, dockNetwork, foreignNetwork, looseNetwork}

// canGive reports whether an interface on the network may get addr.
func (n *network) canGive(addr netip.Addr) bool {
	isOfOthers := addr == reservedAddr || slices.Contains(n.routers, addr)
	return !isOfOthers && slices.ContainsFunc(n.cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(addr) })
}

func prefixes(texts ...string) (list []netip.Prefix) {
	for _, text := range texts {
		list = append(list, netip.MustParsePrefix(text))
	}
	return list
}

// template is what all pods with one name have in common.
type template struct {
	secondary   []*network // on net1, net2
	isSticky    bool
	hasClaim    bool   // on net1
	static      string // its addresses on eth0, of which the status shows only the first
	staticOnLAN string // its address on net1
}

var templates = map[string]template{
	"web-0": {}, "web-1": {}, "web-2": {}, "web-3": {},
	"lan-0":   {secondary: []*network{lanNetwork, lanNetwork}},
	"lan-1":   {secondary: []*network{lanNetwork}},
	"yard-0":  {secondary: []*network{yardNetwork}},
	"rail-0":  {secondary: []*network{railNetwork}},
	"rail-1":  {secondary: []*network{railNetwork, railNetwork}},
	"blue-0":  {secondary: []*network{blueNetwork}},
	"blue-1":  {secondary: []*network{blueNetwork}},
	"dock-0":  {secondary: []*network{dockNetwork}},
	"dock-1":  {isSticky: true, secondary: []*network{dockNetwork}},
	"db-0":    {isSticky: true},
	"db-1":    {isSticky: true, secondary: []*network{blueNetwork}},
	"db-2":    {isSticky: true, secondary: []*network{blueNetwork}},
	"db-3":    {isSticky: true, secondary: []*network{blueNetwork}},
	"claim-0": {hasClaim: true, secondary: []*network{lanNetwork}},
	"claim-1": {hasClaim: true, secondary: []*network{lanNetwork}},
	"fixed":   {static: "10.2.0.1,10.2.0.5"},
	nextFixed: {static: "10.2.0.1,10.2.0.5"},
	intruder:  {secondary: []*network{lanNetwork}, staticOnLAN: "10.1.0.12"},
	loosePod:  {secondary: []*network{looseNetwork}},
}

// intruder asks for an address outside the ranges of the LAN, and must never get it.
const intruder = "intruder"

// loosePod appears only in written scripts, because it could take the IP of the yard's router.
const loosePod = "loose"

var (
	podNames       = slices.DeleteFunc(slices.Sorted(maps.Keys(templates)), func(name string) bool { return name == intruder || name == nextFixed || name == loosePod })
	nodeNames      = []string{"a", "b", "c"}
	collectorNames = []string{"gc1", "gc2"}
	// crowdNames are the pods that one step creates together. With all pods, the pod network would have no address to spare.
	crowdNames = slices.DeleteFunc(slices.Clone(podNames), func(name string) bool { return strings.HasPrefix(name, "dock-") })
)

func (t template) hasKeeper() bool { return t.isSticky || t.hasClaim }

func (t template) annotations() map[string]string {
	switch {
	case t.isSticky:
		return map[string]string{annotation.StickyKey: "Retain"}
	case t.hasClaim:
		selection := fmt.Sprintf(`[{"name": %q, "interface": "net1", "ipam-claim-reference": %q}]`, lanNetwork.definition, claimName)
		return map[string]string{"k8s.v1.cni.cncf.io/networks": selection}
	case t.static != "":
		return map[string]string{annotation.AddrsKey: t.static}
	case t.staticOnLAN != "":
		return map[string]string{annotation.NetworksKey: fmt.Sprintf(`{%q: {"ipAddrs": %q}}`, lanNetwork.name, t.staticOnLAN)}
	}
	return nil
}

// pod is a Pod object.
type pod struct {
	name, uid, node      string
	created              time.Time
	status               []netip.Addr
	annotated            []kube.ReportedAddress // an interface without IPAM has the zero address
	isDeleting, hasEnded bool
	lacksSandbox         bool             // as its condition says
	launcher             *vmipam.Launcher // nil unless it runs the VM
	wiring               wiring
	parsed               *parsedPod // nil until the pod is stored
}

// listReports returns the addresses in the status, and then those in the annotation.
func (p pod) listReports() (list []kube.ReportedAddress) {
	for _, addr := range p.status {
		list = append(list, kube.ReportedAddress{Addr: addr, Interface: "eth0"})
	}
	return slices.DeleteFunc(append(list, p.annotated...), func(r kube.ReportedAddress) bool { return !r.Addr.IsValid() })
}

func (p pod) reports(addr netip.Addr, ifName string) bool {
	return slices.ContainsFunc(p.listReports(), func(r kube.ReportedAddress) bool { return r.Addr == addr && r.Interface == ifName })
}

// objects are the objects of Kubernetes at one moment. They do not change.
type objects struct {
	pods       map[string]pod
	nodes      map[string]owner.Presence // without the deleted nodes
	services   map[string]*plan.Service
	vm         virtualMachine
	hasKeepers bool // the StatefulSet and the IPAMClaim exist
	revision   int
}

// world is the truth. One mutex guards all of it, with its nodes, processes and sandboxes. Nobody waits or calls
// Allod's code with that mutex held.
type world struct {
	seed    uint64
	options options
	dir     string
	began   time.Time
	mem     *memstore.Store
	ctx     context.Context
	running sync.WaitGroup

	mu           sync.Mutex
	random       *rand.Rand
	changed      chan struct{} // closed and replaced after each change of the world
	objects      objects
	nodes        map[string]*simNode
	collectors   map[string]*process
	processes    []*process
	commands     []*process // of operators
	played       int        // the number of steps that have begun
	serial       int        // for UIDs and container IDs
	backup       *backup
	restores     int
	isMigrating  bool
	isDockServed bool
	nextWiring   string // a key of podWirings, for the next rewiredPod
	outageUntil  time.Time
	renames      map[*network]int // how often the name of each was edited
	hosts        map[string]host  // by the name of the VM or the pod, or by the MAC address of a nic
	isReleased   map[string]bool  // by the UID of an affinity: Allod has marked it for deletion, and deletes it
	judge        judge
	calm         calm
	events       []string
	counts       counts
}

// counts are the figures of some runs.
type counts struct {
	runs, calmRuns, failed, steps, faults, adds, budgeted int
	excused                                               [exceptions]int
	simulated                                             time.Duration
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// change calls do under the mutex, and wakes everybody who waits for the world.
func (w *world) change(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
	close(w.changed)
	w.changed = make(chan struct{})
}

// await waits until isMet, which is called under the mutex. It returns false if ctx ends first.
func (w *world) await(ctx context.Context, isMet func() bool) bool {
	for ctx.Err() == nil {
		w.mu.Lock()
		ok, changed := isMet(), w.changed
		w.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// sleep lets virtual time pass. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// after calls change(do) after d, unless the run has ended.
func (w *world) after(d time.Duration, do func()) {
	w.running.Go(func() {
		if sleep(w.ctx, d) {
			w.change(do)
		}
	})
}

// upTo returns a random time below limit.
func (w *world) upTo(limit time.Duration) (d time.Duration) {
	w.locked(func() { d = time.Duration(w.random.Int64N(int64(limit))) })
	return d
}

// note adds an event to the trace. The caller holds the mutex.
func (w *world) note(format string, args ...any) {
	w.events = append(w.events, fmt.Sprintf("%9.3fs ", time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

// newLog returns the log of a process. It goes into the trace if the run is verbose.
func (w *world) newLog(name string) *slog.Logger {
	if !*verboseFlag {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(traceWriter{w, name}, nil))
}

type traceWriter struct {
	w    *world
	name string
}

func (t traceWriter) Write(line []byte) (int, error) {
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), " msg=")
	if !strings.HasPrefix(text, `"watch `) { // each restore and each cut would add a hundred lines
		t.w.locked(func() { t.w.note("  %s logs %s", t.name, text) })
	}
	return len(line), nil
}

// editObjects replaces the objects with a changed copy. The caller holds the mutex.
func (w *world) editObjects(edit func(*objects)) {
	next := w.objects
	next.pods, next.nodes, next.services = maps.Clone(next.pods), maps.Clone(next.nodes), maps.Clone(next.services)
	next.revision++
	edit(&next)
	for name, p := range next.pods {
		if p.parsed == nil {
			p.parsed = &parsedPod{p.state(), p.readReports()}
			next.pods[name] = p
		}
	}
	w.objects = next
	w.noteObjects()
	for _, p := range w.processes {
		p.announce(next)
	}
}

// editPod changes the pod with the name and the UID of p, if it still exists. The caller holds the mutex.
func (w *world) editPod(p pod, edit func(*pod)) {
	if current := w.objects.pods[p.name]; current.uid == p.uid && p.uid != "" {
		edit(&current)
		current.parsed = nil
		w.editObjects(func(o *objects) { o.pods[p.name] = current })
	}
}

// deletePod removes the object of p, if it still exists. The caller holds the mutex.
func (w *world) deletePod(p pod) {
	if w.objects.pods[p.name].uid == p.uid {
		w.editObjects(func(o *objects) { delete(o.pods, p.name) })
	}
}
