// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has a node: its kubelet, and its container runtime with Multus.

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/gc/owner"
)

// simNode is a machine with a kubelet.
type simNode struct {
	w    *world
	name string
	link link
	// hostLock stands for the file lock, on which nobody may wait because virtual time would stand still. An agent
	// holds it for all its life, and direct mode for one request.
	hostLock chan struct{}

	boots         int
	bootedAt      time.Time
	workers       map[string]bool        // the UIDs of the pods for which runPod runs
	probeMarkers  map[string]probeMarker // by the UID of a pod and the name of its interface
	losesLedger   bool                   // the next agent starts without a ledger
	isOff         bool
	isSilent      bool      // the kubelet does not reach the API server
	slowUntil     time.Time // till then the kubelet is slow to report, and to stop pods
	forgetUntil   time.Time // till then the runtime sends no DEL
	crashUntil    time.Time // till then the runtime may forget a sandbox that it is starting
	refuseUntil   time.Time // till then each sandbox fails after its ADDs
	isCollecting  bool      // a CNI GC is under way, so no sandbox starts
	sandboxes     []*sandbox
	lastStopped   *sandbox // its DELs are over
	agent         *process
	backend       agentapi.Backend    // of agent, once it serves
	listConflicts func() []netip.Addr // of agent, once it serves
	report        nodeReport
	direct        *process
}

// sandbox is a pod sandbox, from its first ADD until the runtime removes it.
type sandbox struct {
	id          string
	pod         pod
	node        *simNode
	created     time.Time
	interfaces  []*iface // those whose ADD was tried
	netns       int      // 0 once it is gone
	isListed    bool     // all its ADDs have succeeded, and it has started
	isStopped   bool
	isForgotten bool // the runtime was killed while it started it
	hasGuest    bool
	losesDels   bool      // the runtime has dropped it at a reboot
	stuckUntil  time.Time // till then the kubelet cannot stop it
}

// iface is an interface of a sandbox.
type iface struct {
	name        string
	network     *network
	addrs       []netip.Addr
	addedAs     agentapi.Attachment
	hadDel      bool
	nic         *nic // nil unless it was plugged into the VM
	isDeleted   bool // by the ADD of another sandbox
	isUnplugged bool // the guest has lost it, and the launcher still has it
	isForeign   bool // its ADD has not reached Allod, so no other call does
}

func (s *sandbox) String() string { return fmt.Sprintf("%s (%s on %s)", s.pod.name, s.id, s.node.name) }

// canReport reports whether the kubelet reaches the API server. The caller holds the mutex.
func (n *simNode) canReport() bool {
	return !n.isOff && !n.isSilent && !time.Now().Before(n.w.outageUntil)
}

// hesitate waits as long as the kubelet needs to notice or to report something.
func (n *simNode) hesitate() bool {
	limit := time.Second
	n.w.locked(func() {
		if time.Now().Before(n.slowUntil) {
			limit = gracePeriod / 4
		}
	})
	return sleep(n.w.ctx, n.w.upTo(limit))
}

// startWorker calls runPod, unless that runs already. It starts again if a restore has brought the pod back. The
// caller holds the mutex.
func (n *simNode) startWorker(p pod) {
	if n.workers[p.uid] {
		return
	}
	n.workers[p.uid] = true
	n.w.running.Go(func() {
		n.runPod(p)
		n.w.change(func() {
			delete(n.workers, p.uid)
			if now := n.w.objects.pods[p.name]; now.uid == p.uid && !now.hasEnded && n.w.ctx.Err() == nil {
				n.startWorker(p)
			}
		})
	})
}

// runPod is the kubelet's worker for one pod.
func (n *simNode) runPod(p pod) {
	w := n.w
	isUnwanted := func() bool {
		current := w.objects.pods[p.name]
		hasEnded := current.uid == p.uid && current.hasEnded // the kubelet has written that itself
		return hasEnded || (n.canReport() && (current.uid != p.uid || current.isDeleting))
	}
	w.await(w.ctx, n.canReport)
	for isOver := false; !isOver && w.await(w.ctx, func() bool { return !n.isOff }); w.locked(func() { isOver = isUnwanted() }) {
		s, isRunning := n.startSandbox(p)
		if isRunning {
			w.running.Go(func() { n.reportStatus(s) })
			w.await(w.ctx, func() bool { return s.isStopped || isUnwanted() })
			n.hesitate()
			w.await(w.ctx, func() bool { return s.isStopped || !time.Now().Before(s.stuckUntil) })
		}
		if !s.isForgotten {
			n.stopSandbox(s)
		}
		if !isRunning {
			sleep(w.ctx, 10*time.Second)
		} else if p.launcher != nil {
			break
		}
	}
	if n.hesitate() && w.await(w.ctx, n.canReport) {
		w.change(func() {
			if w.objects.pods[p.name].isDeleting {
				w.deletePod(p)
			}
		})
	}
}

// startSandbox creates a sandbox, and reports whether all its ADDs have succeeded.
func (n *simNode) startSandbox(p pod) (s *sandbox, isRunning bool) {
	w := n.w
	s = &sandbox{pod: p, node: n}
	w.await(w.ctx, func() bool {
		if n.isOff || n.isCollecting {
			return false
		}
		w.serial++
		s.id, s.created, s.netns = "s"+strconv.Itoa(w.serial), time.Now(), w.serial
		n.sandboxes = append(n.sandboxes, s)
		return true
	})
	interfaces := p.listInterfaces()
	for at, i := range interfaces {
		if n.mayForget(s, interfaces[at:]) {
			return s, false
		}
		if w.locked(func() { s.interfaces = append(s.interfaces, i) }); !n.add(s, i) {
			return s, false
		}
	}
	if n.mayForget(s, nil) {
		return s, false
	}
	annotated := s.listSecondary()
	n.hesitate() // the runtime starts the sandbox's first process
	w.change(func() {
		isRunning = !s.isStopped && (annotated == nil || !time.Now().Before(w.outageUntil)) // Multus must write its annotation
		if time.Now().Before(n.refuseUntil) {
			isRunning, w.calm.waitingSince[p.uid] = false, time.Now()
		}
		if s.isListed = isRunning; isRunning {
			w.editPod(p, func(p *pod) { p.annotated = annotated })
			if p.launcher != nil {
				w.noteLauncher(s)
			}
		}
	})
	return s, isRunning
}

// listSecondary returns what Multus reports for a sandbox whose ADDs have succeeded.
func (s *sandbox) listSecondary() (annotated []kube.ReportedAddress) {
	for _, i := range s.interfaces[1:] {
		r := kube.ReportedAddress{Interface: i.name, Definition: i.network.definition}
		if len(i.addrs) > 0 {
			r.Addr = i.addrs[0]
		}
		annotated = append(annotated, r)
	}
	return annotated
}

// reportStatus writes the addresses of a sandbox into the status of its pod, unless it has stopped by then.
func (n *simNode) reportStatus(s *sandbox) {
	w := n.w
	if !n.hesitate() || !w.await(w.ctx, func() bool { return n.canReport() || s.isStopped }) {
		return
	}
	w.change(func() {
		if s.isStopped {
			return
		}
		shown := slices.CompactFunc(slices.Clone(s.interfaces[0].addrs), func(x, y netip.Addr) bool { return x.Is4() == y.Is4() })
		w.note("%s reports %v", s, shown)
		w.editPod(s.pod, func(p *pod) { p.status, p.lacksSandbox = shown, false })
	})
}

// reportNoSandbox sets the condition of a pod, unless it has a sandbox again by then. Its addresses stay in its status.
func (n *simNode) reportNoSandbox(p pod) {
	w := n.w
	if !n.hesitate() || !w.await(w.ctx, n.canReport) {
		return
	}
	w.change(func() {
		if !w.objects.pods[p.name].lacksSandbox && !w.isRunning(p) {
			w.editPod(p, func(p *pod) { p.lacksSandbox = true })
		}
	})
}

// isRunning reports whether p has a sandbox. The caller holds the mutex.
func (w *world) isRunning(p pod) bool {
	return slices.ContainsFunc(w.nodes[p.node].sandboxes, func(s *sandbox) bool { return s.pod.uid == p.uid && s.isListed && !s.isStopped })
}

// stopSandbox ends a sandbox. The kubelet removes it later, which repeats the DELs.
func (n *simNode) stopSandbox(s *sandbox) {
	w := n.w
	isSlow := false
	w.change(func() {
		s.stop()
		isSlow = time.Now().Before(n.slowUntil)
	})
	w.running.Go(func() { n.reportNoSandbox(s.pod) })
	if isSlow { // the sandbox is not READY, and still has its addresses
		n.hesitate()
	}
	n.deleteAll(s)
	w.running.Go(func() {
		if s.isListed && sleep(w.ctx, w.upTo(2*time.Minute)) {
			n.deleteAll(s)
		}
		w.change(func() { n.sandboxes = slices.DeleteFunc(n.sandboxes, func(other *sandbox) bool { return other == s }) })
	})
}

// stop ends the processes of a sandbox. The caller holds the mutex.
func (s *sandbox) stop() {
	w, wasRunning := s.node.w, s.isListed && !s.isStopped
	s.isStopped = true
	if wasRunning {
		w.note("%s stops", s)
	}
	if wasRunning && s.pod.launcher != nil {
		w.noteLauncher(s)
	}
}

// deleteAll sends a DEL for each interface until it succeeds, and then removes the network namespace.
func (n *simNode) deleteAll(s *sandbox) {
	w := n.w
	for _, i := range slices.Backward(s.interfaces) {
		for w.await(w.ctx, func() bool { return !n.isOff }) && n.del(s, i) != nil {
			sleep(w.ctx, 5*time.Second)
		}
	}
	w.locked(func() {
		s.removeNetns()
		n.lastStopped = s
	})
}

// removeNetns ends all uses of a sandbox. The caller holds the mutex.
func (s *sandbox) removeNetns() {
	s.netns = 0
	s.node.w.judge.end(s, "")
}

func (n *simNode) dir() string { return filepath.Join(n.w.dir, n.name) }

func (n *simNode) describe(p *process) node.SimulatedNode {
	facts := podCache{p, n.name}
	var boots int
	var bootedAt time.Time
	n.w.locked(func() { boots, bootedAt = n.boots, n.bootedAt })
	return node.SimulatedNode{
		BootID: strconv.Itoa(boots), BootedAt: bootedAt,
		Name: n.name, Dir: n.dir(), Store: p.store(), Clock: p, Facts: facts, Live: facts, Claims: claims{p}, Arrivals: arrivals{facts},
		Log:      n.w.newLog(p.name),
		HasNetns: n.hasNetns, Look: n.look, NamespaceAt: func(path string) (uint64, error) { return strconv.ParseUint(path, 10, 64) },
	}
}

// startAgent starts the agent, unless it runs. The caller holds the mutex.
func (n *simNode) startAgent() {
	w := n.w
	if n.agent.isAlive() || n.isOff {
		return
	}
	p := w.newProcess("agent-"+n.name, &n.link)
	n.agent, n.backend = p, nil
	w.running.Go(func() {
		n.hostLock <- struct{}{}
		defer func() { <-n.hostLock }()
		setup := n.describe(p)
		if !w.options.has("no-runtime") {
			setup.Runtimes = []sweep.Source{containerRuntime{n: n}}
		}
		if !w.options.has("on-host") {
			setup.Look, setup.NamespaceAt = nil, nil
		}
		w.locked(func() {
			if n.losesLedger {
				w.must(os.RemoveAll(node.LedgerDir(n.dir())))
			}
			n.losesLedger = false
		})
		agent, err := setup.NewAgent()
		if err != nil {
			w.locked(func() { w.fail(setUp, "", "%v", err) })
			return
		}
		for _, part := range agent.Parts {
			p.running.Go(func() { _ = part(p.ctx) }) // it ends with the process
		}
		w.change(func() {
			if n.agent == p {
				n.backend, n.listConflicts, n.report.listStuckPods = agent.Backend, agent.ListConflicts, agent.ListStuckPods
			}
		})
		p.watchObjects(func(_, _ objects) { agent.NotePods() })
		w.locked(func() {}) // no request starts after this
		p.running.Wait()
	})
}

// killProcesses kills the agent and direct mode. The caller holds the mutex.
func (n *simNode) killProcesses() {
	for _, p := range []*process{n.agent, n.direct} {
		if p != nil {
			p.kill()
		}
	}
}

// updateCondition makes the Node object say whether the kubelet reports, unless it was deleted. The caller holds the
// mutex.
func (n *simNode) updateCondition() {
	is, exists := n.w.objects.nodes[n.name]
	switch {
	case !n.isOff && !n.isSilent: // a kubelet registers its node again
		is = owner.Present
	case !exists:
		return
	case is == owner.Present:
		is = owner.Silent
	}
	n.w.editObjects(func(o *objects) { o.nodes[n.name] = is })
}

// look returns the interfaces in the network namespaces of the node.
func (n *simNode) look(context.Context, []string) (evidence containers.Evidence, _ error) {
	n.w.locked(func() {
		for _, s := range n.sandboxes {
			for _, i := range s.interfaces {
				for _, addr := range i.addrs {
					if s.netns != 0 {
						evidence.Interfaces = append(evidence.Interfaces, containers.Interface{Addr: addr, Name: i.name, Namespace: uint64(s.netns), Containers: []string{s.id}})
					}
				}
			}
		}
	})
	return evidence, nil
}

// containerRuntime answers the agent's questions about sandboxes.
type containerRuntime struct {
	sweep.Source // nil: the simulation calls no other method
	n            *simNode
}

func (r containerRuntime) String() string { return "runtime" }

func (r containerRuntime) List(ctx context.Context) ([]sweep.Sandbox, error) {
	list := []sweep.Sandbox{{ID: "agent", PodUID: "agent", Ready: true}}
	r.n.w.locked(func() {
		for _, s := range r.n.sandboxes {
			if s.isListed {
				list = append(list, sweep.Sandbox{ID: s.id, PodUID: s.pod.uid, Ready: !s.isStopped, Created: s.created})
			}
		}
	})
	sleep(ctx, r.n.w.upTo(20*time.Millisecond))
	return list, ctx.Err()
}

func (r containerRuntime) Gone(ctx context.Context, id string) (bool, error) {
	list, err := r.List(ctx)
	return !slices.ContainsFunc(list, func(s sweep.Sandbox) bool { return s.ID == id }), err
}

func (r containerRuntime) IsTornDown(ctx context.Context, id string) (isTornDown bool, _ error) {
	r.n.w.locked(func() {
		isTornDown = !slices.ContainsFunc(r.n.sandboxes, func(s *sandbox) bool { return s.id == id && s.netns != 0 })
	})
	sleep(ctx, r.n.w.upTo(20*time.Millisecond))
	return isTornDown, ctx.Err()
}
