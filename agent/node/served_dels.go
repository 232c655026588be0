// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"sync"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
)

// rememberDelsFor limits the time for which a DEL is remembered. A pod's status can be as old.
const rememberDelsFor = 15 * time.Minute

// servedDels remembers the sandboxes that had a DEL, for two purposes. After the store was restored,
// allocations of these sandboxes, and addresses in their pods' status, are not in use. And further
// DELs of a sandbox need no call: kubelet and containerd send each DEL three times. The zero value
// is ready.
type servedDels struct {
	mu   sync.Mutex
	dels map[agentapi.DelRequest]servedDel
}

type servedDel struct {
	at time.Time
	// certain: the DEL released addresses, and nothing can have been written for the sandbox since.
	// A DEL that found nothing is not certain, because a lost write of an earlier ADD may land
	// after it.
	certain bool
}

// add remembers a DEL, and forgets old ones. certain is explained at servedDel.
func (e *servedDels) add(r agentapi.DelRequest, now time.Time, certain bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dels == nil {
		e.dels = make(map[agentapi.DelRequest]servedDel)
	}
	for old, d := range e.dels {
		if now.Sub(d.at) > rememberDelsFor {
			delete(e.dels, old)
		}
	}
	e.dels[r] = servedDel{at: now, certain: certain}
}

// forget removes the DELs of an attachment that has addresses again, and the DELs of its pod.
func (e *servedDels) forget(a agentapi.Attachment, podUID string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for r := range e.dels {
		isSamePod := podUID != "" && r.Pod.UID == podUID
		if r.Attachment == a || isSamePod {
			delete(e.dels, r)
		}
	}
}

// markAllUncertain makes all DELs uncertain, because something may have been written for any sandbox.
func (e *servedDels) markAllUncertain() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for r, d := range e.dels {
		e.dels[r] = servedDel{at: d.at}
	}
}

// isComplete reports whether the same DEL was served for certain, so that nothing is left to release.
func (e *servedDels) isComplete(r agentapi.DelRequest) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.dels[r].certain
}

// hadDel reports whether the sandbox of o had a DEL. If o names no sandbox, any sandbox of its pod counts.
func (e *servedDels) hadDel(o block.Owner) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for r := range e.dels {
		isSamePod := o.PodUID != "" && r.Pod.UID == o.PodUID
		if r.Attachment == agentapi.Attachment(o.Attachment()) || (o.ContainerID == "" && isSamePod) {
			return true
		}
	}
	return false
}
