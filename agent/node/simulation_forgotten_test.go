// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has a runtime that is killed during an ADD, as CRI-O does it: it forgets the sandbox, sends no DEL, and leaves the
// network namespace. The judge counts the addresses in that namespace as in use.

import (
	"slices"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

// identifyNetns returns what the plugin finds out about the network namespace. The caller holds the mutex.
func (s *sandbox) identifyNetns() agentapi.Netns {
	if s.netns == 0 {
		return agentapi.Netns{Path: s.id}
	}
	return agentapi.Netns{Path: s.id, Inode: uint64(s.netns), MountedAt: s.created.UnixNano()}
}

// findByNetns returns nil if the namespace is gone. The caller holds the mutex.
func (n *simNode) findByNetns(netns agentapi.Netns) *sandbox {
	if i := slices.IndexFunc(n.sandboxes, func(s *sandbox) bool { return s.netns != 0 && s.identifyNetns() == netns }); i >= 0 {
		return n.sandboxes[i]
	}
	return nil
}

func (n *simNode) hasNetns(netns agentapi.Netns) (exists bool, _ error) {
	n.w.locked(func() { exists = n.findByNetns(netns) != nil })
	return exists, nil
}

// removeOldLink is the plugin's deletion of an interface.
func (n *simNode) removeOldLink(link agentapi.OldLink) error {
	w := n.w
	w.locked(func() {
		s := n.findByNetns(link.Netns)
		if s == nil {
			return
		}
		w.note("%s of %s is deleted", link.IfName, s)
		if !s.isForgotten && !s.isStopped {
			w.fail(lostLink, s.pod.name, "%s of %s is deleted", link.IfName, s)
		}
		w.judge.end(s, link.IfName)
		for _, i := range s.interfaces {
			if i.name == link.IfName {
				i.addrs, i.isDeleted = nil, true
			}
		}
	})
	return nil
}

// mayForget decides whether the runtime is killed now, while it starts s. Multus may outlive it, and then still sends the
// remaining ADDs, perhaps after those of the pod's next sandbox.
func (n *simNode) mayForget(s *sandbox, remaining []*iface) (isForgotten bool) {
	w := n.w
	w.locked(func() {
		if isForgotten = time.Now().Before(n.crashUntil) && !s.isStopped && w.random.IntN(2) == 0; isForgotten {
			w.note("the runtime forgets %s", s)
			s.isForgotten, s.stuckUntil = true, time.Now()
		}
	})
	if !isForgotten || w.upTo(time.Second) < time.Second/3 {
		return isForgotten
	}
	w.running.Go(func() {
		for _, i := range remaining {
			if !sleep(w.ctx, w.upTo(20*time.Second)) {
				return
			}
			if w.locked(func() { s.interfaces = append(s.interfaces, i) }); n.add(s, i) {
				continue
			}
			for _, added := range slices.Backward(s.interfaces) {
				w.locked(func() { added.addrs = nil })
				_ = n.del(s, added) // Multus only logs it
			}
			return
		}
	})
	return true
}

// unmountForgotten is what an operator does on a node that starts no more pods. The caller holds the mutex.
func (n *simNode) unmountForgotten() {
	for _, s := range n.sandboxes {
		if s.isForgotten {
			s.stop()
			s.removeNetns()
		}
	}
}
