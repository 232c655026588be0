// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has a node: its kubelet, its container runtime with Multus, and the plugin's choice of a backend.

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/allod/allod/agent/node"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct/containers"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// simNode is a machine with a kubelet.
type simNode struct {
	w    *world
	name string
	link link
	// hostLock stands for the file lock, on which nobody may wait because virtual time would stand still. An agent
	// holds it for all its life, and direct mode for one request.
	hostLock chan struct{}

	isOff       bool
	isSilent    bool      // the kubelet does not reach the API server
	slowUntil   time.Time // till then the kubelet is slow to report, and to stop pods
	forgetUntil time.Time // till then the runtime sends no DEL
	sandboxes   []*sandbox
	agent       *process
	backend     agentapi.Backend // of agent, once it serves
	direct      *process
}

// sandbox is a pod sandbox, from its first ADD until the runtime removes it.
type sandbox struct {
	id         string
	pod        pod
	node       *simNode
	created    time.Time
	interfaces []*iface // those whose ADD was tried
	netns      int      // 0 once it is gone
	isListed   bool     // all its ADDs have succeeded
	isStopped  bool
}

// iface is an interface of a sandbox.
type iface struct {
	name    string
	network *network
	addrs   []netip.Addr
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

// runPod is the kubelet's worker for one pod.
func (n *simNode) runPod(p pod) {
	w := n.w
	isUnwanted := func() bool {
		current := w.objects.pods[p.name]
		return n.canReport() && (current.uid != p.uid || current.isDeleting || current.hasEnded)
	}
	w.await(w.ctx, n.canReport)
	for isOver := false; !isOver && w.await(w.ctx, func() bool { return !n.isOff }); w.locked(func() { isOver = isUnwanted() }) {
		s, isRunning := n.startSandbox(p)
		if isRunning {
			w.running.Go(func() { n.reportStatus(s) })
			w.await(w.ctx, func() bool { return s.isStopped || isUnwanted() })
			n.hesitate()
		}
		n.stopSandbox(s)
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
	w.await(w.ctx, func() bool { return !w.ledger.arePodsHeldBack() && !n.isOff })
	w.locked(func() {
		w.serial++
		s = &sandbox{id: "s" + strconv.Itoa(w.serial), pod: p, node: n, created: time.Now(), netns: w.serial}
		n.sandboxes = append(n.sandboxes, s)
	})
	var annotated []kubefacts.ReportedAddress
	for index, on := range append([]*network{podNetwork}, templates[p.name].secondary...) {
		i := &iface{name: "eth0", network: on}
		if index > 0 {
			i.name = "net" + strconv.Itoa(index)
		}
		if !n.add(s, i) {
			return s, false
		}
		if index > 0 {
			annotated = append(annotated, kubefacts.ReportedAddress{Addr: i.addrs[0], Interface: i.name, Definition: on.definition})
		}
	}
	w.change(func() {
		isRunning = !s.isStopped && (annotated == nil || !time.Now().Before(w.outageUntil)) // Multus must write its annotation
		if s.isListed = isRunning; isRunning {
			w.editPod(p, func(p *pod) { p.annotated = annotated })
			if p.launcher != nil {
				w.noteLauncher(s)
			}
		}
	})
	return s, isRunning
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
		w.editPod(s.pod, func(p *pod) { p.status = shown })
	})
}

// stopSandbox ends a sandbox. The kubelet removes it later, which repeats the DELs.
func (n *simNode) stopSandbox(s *sandbox) {
	w := n.w
	w.change(s.stop)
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
	w.ledger.end(s)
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
	w.locked(func() { s.netns = 0 })
}

func (s *sandbox) describe(i *iface) (agentapi.Attachment, agentapi.Pod) {
	return agentapi.Attachment{Network: i.network.name, ContainerID: s.id, IfName: i.name}, agentapi.Pod{Namespace: namespace, Name: s.pod.name, UID: s.pod.uid}
}

// add sends the ADD of an interface, and reports whether it has succeeded.
func (n *simNode) add(s *sandbox, i *iface) bool {
	w := n.w
	r := agentapi.AddRequest{Num4: 1, Pools4: i.network.pools, AddressSpace: i.network.space, HostMask: true}
	r.Attachment, r.Pod = s.describe(i)
	if i.network == podNetwork && w.options.has("dual-stack") {
		r.Num6 = 1
	}
	w.locked(func() { s.interfaces = append(s.interfaces, i) })
	var reply agentapi.AddReply
	began := time.Now()
	by, err := n.serve(r.AddressSpace, func(ctx context.Context, b agentapi.Backend) (err error) {
		reply, err = b.Add(ctx, r)
		return err
	})
	isAdded := false
	w.locked(func() {
		if err != nil || s.isStopped {
			w.note("ADD %s of %s fails: %.150v", i.name, s, err)
			return
		}
		for _, a := range reply.Addresses {
			i.addrs = append(i.addrs, a.Addr)
		}
		w.note("ADD %s of %s by %s: %v", i.name, s, by.name, i.addrs)
		w.counts.adds++
		w.noteAdd(s, i, r, by, began)
		isAdded = true
	})
	return isAdded
}

// del sends the DEL of an interface, unless the runtime forgets it.
func (n *simNode) del(s *sandbox, i *iface) error {
	r := agentapi.DelRequest{AddressSpace: i.network.space}
	r.Attachment, r.Pod = s.describe(i)
	isForgotten := false
	n.w.locked(func() {
		if isForgotten = time.Now().Before(n.forgetUntil); !isForgotten {
			n.w.note("DEL %s of %s, which had %v", i.name, s, i.addrs)
		}
		if s.netns != 0 {
			r.Netns = strconv.Itoa(s.netns)
		}
	})
	if isForgotten {
		return nil
	}
	_, err := n.serve(r.AddressSpace, func(ctx context.Context, b agentapi.Backend) error { return b.Del(ctx, r) })
	return err
}

// serve passes a request to the agent, or without one to direct mode. It returns the process that has served it.
func (n *simNode) serve(space string, request func(context.Context, agentapi.Backend) error) (*process, error) {
	p, backend, leave := n.chooseBackend(space)
	if p == nil {
		return nil, memstore.ErrCrashed
	}
	defer leave()
	ctx, cancel := context.WithTimeout(p.ctx, 90*time.Second)
	defer cancel()
	err := request(ctx, backend)
	if !p.isAlive() {
		return p, memstore.ErrCrashed
	}
	return p, err
}

// chooseBackend waits for the agent, or for the host lock. It returns nil if the run ends first.
func (n *simNode) chooseBackend(space string) (p *process, backend agentapi.Backend, leave func()) {
	w := n.w
	for w.await(w.ctx, func() bool { return !n.agent.isAlive() || n.backend != nil }) {
		w.locked(func() {
			if n.agent.isAlive() && n.backend != nil {
				p, backend = n.agent, n.backend
				p.running.Add(1)
			}
		})
		if p != nil {
			return p, backend, p.running.Done
		}
		select {
		case n.hostLock <- struct{}{}:
			w.locked(func() {
				p = w.newProcess("direct-"+n.name, &n.link)
				if n.direct = p; n.isOff {
					p.kill()
				}
			})
			return p, n.describe(p).NewDirectMode(space), func() { p.kill(); <-n.hostLock }
		case <-time.After(100 * time.Millisecond): // an agent may have started
		}
	}
	return nil, nil, nil
}

func (n *simNode) describe(p *process) node.SimulatedNode {
	facts := nodeFacts{p, n.name}
	return node.SimulatedNode{
		Name: n.name, Dir: filepath.Join(n.w.dir, n.name), Store: p.store(), Clock: p, Facts: facts, Live: facts, Arrivals: arrivals{facts},
		Log:  n.w.newLog(p.name),
		Look: n.look, NamespaceAt: func(path string) (uint64, error) { return strconv.ParseUint(path, 10, 64) },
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
				n.backend = agent.Backend
			}
		})
		p.watchObjects(func(_, after objects) {
			for _, changed := range after.pods {
				if changed.node == n.name {
					agent.NotePod(changed.state())
				}
			}
		})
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
		is = gc.Present
	case !exists:
		return
	case is == gc.Present:
		is = gc.Silent
	}
	n.w.editObjects(func(o *objects) { o.nodes[n.name] = is })
}

// look returns the interfaces in the network namespaces of the node.
func (n *simNode) look(context.Context, []string) (signs containers.Signs, _ error) {
	n.w.locked(func() {
		for _, s := range n.sandboxes {
			for _, i := range s.interfaces {
				for _, addr := range i.addrs {
					if s.netns != 0 {
						signs.Interfaces = append(signs.Interfaces, containers.Interface{Addr: addr, Name: i.name, Namespace: uint64(s.netns), Containers: []string{s.id}})
					}
				}
			}
		}
	})
	return signs, nil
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
