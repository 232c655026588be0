// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the calls of the CNI plugin, and its choice between the agent and direct mode.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// describe returns the names in a request. A runtime sends the present name of the network. The caller holds the mutex.
func (s *sandbox) describe(i *iface) (agentapi.Attachment, agentapi.Pod) {
	return agentapi.Attachment{Network: s.node.w.nameOf(i.network), ContainerID: s.id, IfName: i.name}, agentapi.Pod{Namespace: namespace, Name: s.pod.name, UID: s.pod.uid}
}

// formatConfig returns the present configuration of a network. It has only the fields that it needs, so that the plugin's
// defaults apply. Most have the mask "host", with which the small pools lose no address. The caller holds the mutex.
func (w *world) formatConfig(n *network) string {
	main, section := `"type": "macvlan"`, `"type": "allod"`
	addIf := func(applies bool, format string, args ...any) {
		if applies {
			section += ", " + fmt.Sprintf(format, args...)
		}
	}
	if n == podNetwork { // its node routes it, and unlike ptp it needs no gateway
		main = `"type": "ipvlan", "mode": "l3"`
	}
	addIf(n == podNetwork && w.options.has("dual-stack"), `"families": ["IPv4", "IPv6"]`)
	addIf(n.space != "", `"addressSpace": %q`, n.space)
	addIf(n != podNetwork && !w.isProbed(n), `"probe": false`)
	addIf(n != dockNetwork && (n != lanNetwork || !w.options.has("crowd")), `"mask": "host"`)
	if pools := w.listPoolsOf(n); pools != nil {
		section += fmt.Sprintf(`, "ipv4Pools": [%q]`, pools[0])
	}
	if n.routers != nil {
		section += fmt.Sprintf(`, "routes": [{"dst": "198.51.100.0/24", "gw": %q}]`, n.routers[0])
	}
	switch {
	case w.isServed(n):
	case n == dockNetwork && !w.options.has(dockWithOtherIPAM):
		section = ""
	default:
		section = `"type": "host-local", "subnet": "10.0.0.0/8"`
	}
	return fmt.Sprintf(`{"cniVersion": "1.0.0", "name": %q, %s, "ipam": {%s}}`, w.nameOf(n), main, section)
}

// previewAdd returns the request that the real plugin makes of a network's configuration. The caller holds the mutex.
func (w *world) previewAdd(n *network) agentapi.AddRequest {
	r, err := plugin.PreviewAdd([]byte(w.formatConfig(n)))
	w.must(err)
	r.UsesDefaultLink = false // the agent would look for it on the machine of the test
	return r
}

// add sends the ADD of an interface, and reports whether it has succeeded.
func (n *simNode) add(s *sandbox, i *iface) bool {
	w := n.w
	if w.locked(func() { w.addIfForeign(s, i) }); i.isForeign {
		return true
	}
	var r agentapi.AddRequest
	w.locked(func() {
		r = w.previewAdd(i.network)
		r.Attachment, r.Pod = s.describe(i)
		i.addedAs = r.Attachment
	})
	send := n.sendAdd
	if w.isProbed(i.network) {
		send = n.addAndProbe
	}
	began := time.Now()
	reply, by, err := send(s, i, r)
	isAdded := false
	w.locked(func() {
		if err != nil || s.isStopped || i.isDeleted {
			w.note("ADD %s of %s fails: %.150v", i.name, s, err)
			w.restartWaitIfFull(s, i)
			return
		}
		for _, a := range reply.Addresses {
			i.addrs = append(i.addrs, a.Addr)
		}
		w.note("ADD %s of %s by %s: %v", i.name, s, by.name, i.addrs)
		if reply.IsNotFirst != (r.ImpliesRoutes && i.name != "eth0") { // the guest is on the pod network
			w.fail(wrongIP, s.pod.name, "the reply for %s of %s has IsNotFirst %t", i.name, s, reply.IsNotFirst)
		}
		w.counts.adds++
		w.noteAdd(s, i, r, began)
		isAdded = true
	})
	return isAdded
}

// sendAdd sends one request of an ADD, and returns the process that has served it.
func (n *simNode) sendAdd(s *sandbox, i *iface, r agentapi.AddRequest) (reply agentapi.AddReply, by *process, err error) {
	var netns string
	var call *addCall
	n.w.locked(func() { netns, r.Netns, call = s.netnsPath(), s.identifyNetns(), n.w.beginAdd(s, i) })
	call.otherMachines = len(r.Probe.NewOtherMachines())
	by, err = n.serve(r.AddressSpace, netns, func(ctx context.Context, b agentapi.Backend) (err error) {
		reply, err = plugin.AddWithoutOldLinks(context.WithValue(ctx, addCallKey{}, call), b, r, n.removeOldLink)
		return err
	})
	var addrs []netip.Addr
	for _, a := range reply.Addresses {
		addrs = append(addrs, a.Addr)
	}
	n.w.locked(func() {
		n.w.endAdd(call, s, i, addrs)
		if by == call.by {
			n.w.checkHasWaited(call, s, i, err)
		}
	})
	return reply, by, err
}

// addIfForeign serves an ADD on a network that does not name Allod. The caller holds the mutex.
func (w *world) addIfForeign(s *sandbox, i *iface) {
	switch i.isForeign = !w.isServed(i.network); {
	case !i.isForeign:
	case i.nic == nil:
		i.addrs = []netip.Addr{s.pod.wiring.foreignAddr}
	case i.network == foreignNetwork, w.options.has(dockWithOtherIPAM):
		i.addrs = i.nic.addrs[:1]
	}
}

// netnsPath returns "" once the network namespace is gone. The caller holds the mutex, as for sendLateAdd.
func (s *sandbox) netnsPath() string {
	if s.netns == 0 {
		return ""
	}
	return strconv.Itoa(s.netns)
}

// sendLateAdd sends an ADD for the sandbox that has stopped last, and the DEL with which the main plugin undoes it.
func (n *simNode) sendLateAdd() {
	if s := n.lastStopped; s != nil {
		n.w.running.Go(func() {
			n.add(s, s.interfaces[0])
			_ = n.del(s, s.interfaces[0]) // the main plugin only logs it
		})
	}
}

// del sends the DEL of an interface, unless the runtime forgets it.
func (n *simNode) del(s *sandbox, i *iface) error {
	if i.isForeign {
		return nil
	}
	r := agentapi.DelRequest{AddressSpace: i.network.space}
	isForgotten := false
	n.w.locked(func() {
		r.Attachment, r.Pod = s.describe(i)
		i.hadDel, r.Netns = true, s.netnsPath()
		if isForgotten = s.losesDels || time.Now().Before(n.forgetUntil); !isForgotten {
			n.w.note("DEL %s of %s in network namespace %s, which had %v", i.name, s, cmp.Or(r.Netns, "none"), i.addrs)
			n.w.judge.end(s, i.name)
		}
	})
	if isForgotten {
		return nil
	}
	_, err := n.serve(r.AddressSpace, r.Netns, func(ctx context.Context, b agentapi.Backend) error { return b.Del(ctx, r) })
	n.w.locked(func() {
		if key := s.pod.uid + i.name; err == nil && n.probeMarkers[key].sandbox == s {
			delete(n.probeMarkers, key)
		}
	})
	if err == nil && r.Netns != "" {
		queue := delqueue.New(serve.QueueDir(n.dir()), n.name, n.w.newLog("judge"))
		isQueued, errQueue := queue.Has(r.Attachment)
		hasOldName, errOld := queue.Has(i.addedAs) // it is queued under that name if the ledger has it
		n.w.locked(func() {
			if n.w.must(errors.Join(errQueue, errOld)); !isQueued && !hasOldName {
				n.w.noteDel(s, i)
			}
		})
	}
	return err
}

// checkSandboxes sends a CHECK for each interface that runs. The caller holds the mutex, as for collectGarbage.
func (n *simNode) checkSandboxes() {
	w := n.w
	for _, s := range n.sandboxes {
		for _, i := range s.interfaces {
			if !s.isListed || s.isStopped || i.isForeign {
				continue
			}
			r := agentapi.CheckRequest{Attachment: i.addedAs, Addrs: i.addrs, AddressSpace: i.network.space}
			w.running.Go(func() {
				_, err := n.serve(r.AddressSpace, "", func(ctx context.Context, b agentapi.Backend) error { return b.Check(ctx, r) })
				if err != nil && agentapi.AsError(err).Code == agentapi.CodeMismatch {
					w.locked(func() { w.noteMismatch(s, err) })
				}
			})
		}
	}
}

// repeatAdds sends the ADD of each interface that runs again. It must get what the interface has.
func (n *simNode) repeatAdds() {
	w := n.w
	for _, s := range n.sandboxes {
		for _, i := range s.interfaces {
			if !s.isListed || s.isStopped || i.isForeign {
				continue
			}
			r, netns := w.previewAdd(i.network), s.netnsPath()
			r.Attachment, r.Pod = s.describe(i)
			w.running.Go(func() {
				var reply agentapi.AddReply
				_, err := n.serve(r.AddressSpace, netns, func(ctx context.Context, b agentapi.Backend) (err error) {
					reply, err = b.Add(ctx, r)
					return err
				})
				w.locked(func() {
					if !slices.EqualFunc(reply.Addresses, i.addrs, func(a agentapi.Address, addr netip.Addr) bool { return a.Addr == addr }) {
						w.fail(wrongIP, s.pod.name, "%s of %s has %v, and its repeated ADD gets %v, %v", i.name, s, i.addrs, reply.Addresses, err)
					}
				})
			})
		}
	}
}

// collectGarbage sends a GC for each network. The sandboxes that still have their network namespace are valid.
func (n *simNode) collectGarbage() {
	if n.isCollecting || n.isOff {
		return
	}
	n.isCollecting = true
	valid := []agentapi.Attachment{}
	for _, s := range n.sandboxes {
		for _, i := range s.pod.listInterfaces() {
			if attachment, _ := s.describe(i); s.netns != 0 {
				valid = append(valid, attachment)
			}
		}
	}
	n.w.running.Go(func() {
		for _, on := range []*network{podNetwork, lanNetwork, newLANNetwork, yardNetwork, railNetwork, blueNetwork, dockNetwork} {
			r := agentapi.GCRequest{Valid: valid}
			n.w.locked(func() { r.Network = n.w.nameOf(on) })
			_, _ = n.serve(on.space, "", func(ctx context.Context, b agentapi.Backend) error { return b.GC(ctx, r) }) // a runtime only logs it
		}
		n.w.change(func() { n.isCollecting = false })
	})
}

// serve passes a request to the agent, or without one to direct mode. It returns the process that has served it.
func (n *simNode) serve(space, netns string, request func(context.Context, agentapi.Backend) error) (*process, error) {
	p, backend, leave := n.chooseBackend(space, netns)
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
func (n *simNode) chooseBackend(space, netns string) (p *process, backend agentapi.Backend, leave func()) {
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
			return p, n.describe(p).NewDirectMode(space, netns), func() { p.kill(); <-n.hostLock }
		case <-time.After(100 * time.Millisecond): // an agent may have started
		}
	}
	return nil, nil, nil
}
