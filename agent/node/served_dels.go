// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"container/list"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/block"
)

// rememberDelsFor limits the time for which a DEL is remembered. A pod's status can be as old.
const rememberDelsFor = 15 * time.Minute

// servedDels remembers the sandboxes that had a DEL, for two purposes. After the store was restored,
// allocations of these sandboxes, and addresses in their pods' status, are not in use. And further
// DELs of a sandbox need no call: kubelet and containerd send each DEL three times.
//
// A busy node has more than 100,000 of them, so no method looks at the DELs of other pods, except to
// forget those that have expired. The zero value is ready.
type servedDels struct {
	mu          sync.Mutex
	byAge       list.List // of *servedDel, the oldest first
	byContainer delIndex
	byPod       delIndex // by UID; without the DELs that name none
	epoch       uint64   // the number of calls of markAllUncertain
	served      uint64   // the number of calls of add
}

type servedDel struct {
	request agentapi.DelRequest
	at      time.Time
	number  uint64 // the first DEL has 1
	// certain: the DEL released addresses, and nothing can have been written for the sandbox since.
	// A DEL that found nothing is not certain, because a lost write of an earlier ADD may land
	// after it. The field counts only while epoch is that of the servedDels.
	certain bool
	epoch   uint64
	place   *list.Element // in byAge
	// mayHaveRun says that a DEL of the sandbox had a network namespace. Any other DEL says
	// nothing about the pod, because the kubelet repeats that of a dead sandbox while the next one runs.
	mayHaveRun bool
}

// ends reports whether the DEL has ended an attachment.
func (d *servedDel) ends(a agentapi.Attachment) bool {
	return serve.ToDetachRequest(d.request).Ends(block.Attachment(a), false)
}

// delIndex has the DELs of each container or pod.
type delIndex map[string][]*servedDel

func (x delIndex) remove(key string, d *servedDel) {
	x[key] = slices.DeleteFunc(x[key], func(other *servedDel) bool { return other == d })
	if len(x[key]) == 0 {
		delete(x, key)
	}
}

// add remembers a DEL, and forgets old ones. certain is explained at servedDel.
func (e *servedDels) add(r agentapi.DelRequest, now time.Time, certain bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byContainer == nil {
		e.byContainer, e.byPod = delIndex{}, delIndex{}
	}
	for e.byAge.Len() > 0 {
		oldest, _ := e.byAge.Front().Value.(*servedDel)
		if now.Sub(oldest.at) <= rememberDelsFor {
			break
		}
		e.remove(oldest)
	}
	mayHaveRun := r.Netns != ""
	if earlier := e.find(r); earlier != nil {
		mayHaveRun = mayHaveRun || earlier.mayHaveRun
		e.remove(earlier)
	}
	r.Netns = ""
	e.served++
	d := &servedDel{request: r, at: now, number: e.served, certain: certain, epoch: e.epoch, mayHaveRun: mayHaveRun}
	d.place = e.byAge.PushBack(d)
	e.byContainer[r.ContainerID] = append(e.byContainer[r.ContainerID], d)
	if r.Pod.UID != "" {
		e.byPod[r.Pod.UID] = append(e.byPod[r.Pod.UID], d)
	}
}

// find returns the DEL with this request, or nil. The caller holds e.mu.
func (e *servedDels) find(r agentapi.DelRequest) *servedDel {
	r.Netns = "" // only the first of the repeated DELs has it
	for _, d := range e.byContainer[r.ContainerID] {
		if r.IsFromRuntime {
			r.Network = d.request.Network
		}
		if d.request == r {
			return d
		}
	}
	return nil
}

// remove forgets one DEL. The caller holds e.mu.
func (e *servedDels) remove(d *servedDel) {
	e.byAge.Remove(d.place)
	e.byContainer.remove(d.request.ContainerID, d)
	e.byPod.remove(d.request.Pod.UID, d)
}

// forget removes the DELs of an attachment that has addresses again, and the DELs of its pod.
func (e *servedDels) forget(a agentapi.Attachment, podUID string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, d := range slices.Clone(e.byPod[podUID]) {
		e.remove(d)
	}
	for _, d := range slices.Clone(e.byContainer[a.ContainerID]) {
		if d.ends(a) {
			e.remove(d)
		}
	}
}

// markAllUncertain makes all DELs uncertain, because something may have been written for any sandbox.
func (e *servedDels) markAllUncertain() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.epoch++
}

// isComplete reports whether the same DEL was served for certain, so that nothing is left to release.
func (e *servedDels) isComplete(r agentapi.DelRequest) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	d := e.find(r)
	return d != nil && d.certain && d.epoch == e.epoch
}

// count returns the number of DELs so far.
func (e *servedDels) count() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.served
}

// hadDelAfter reports whether a has had a DEL since count has returned that number.
func (e *servedDels) hadDelAfter(a agentapi.Attachment, count uint64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.byContainer[a.ContainerID], func(d *servedDel) bool { return d.number > count && d.ends(a) })
}

// hadDel reports whether the sandbox of o had a DEL. If o names no sandbox, any sandbox of its pod counts
// that may have run until its DEL.
func (e *servedDels) hadDel(o block.Owner) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if o.ContainerID == "" && slices.ContainsFunc(e.byPod[o.PodUID], func(d *servedDel) bool { return d.mayHaveRun }) {
		return true
	}
	return slices.ContainsFunc(e.byContainer[o.ContainerID], func(d *servedDel) bool { return d.ends(agentapi.Attachment(o.Attachment())) })
}
