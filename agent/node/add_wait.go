// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// This file has the agent's waits between two attempts of an ADD. After a failed ADD the kubelet would warn, and pause for over
// ten seconds. A wait holds no lock, and only the next attempt takes the address.

// An ADD tries again while its pool is about to become active. The pause doubles, so it waits for less than four seconds in all.
const (
	firstPoolPause = 250 * time.Millisecond
	lastPoolPause  = 2 * time.Second
)

const (
	// holderWaitLimit is for all holders of one ADD. A pod has 30 seconds to stop by default, and the plugin gives up after 90.
	holderWaitLimit = 45 * time.Second
	// linkRemovalTime is what a main plugin gets to remove the holder's interface, which it does only after the release. Until
	// then that interface answers a probe, and keeps macvlan and ipvlan from using its MAC address or its IP again. The bridge
	// plugin needs no such time, because it removes the interface first.
	linkRemovalTime = 50 * time.Millisecond
)

// errDelMeanwhile ends an ADD whose caller has not gone, although the runtime has given the sandbox up. Thick Multus never cancels a call.
var errDelMeanwhile = errors.New("the runtime has removed the sandbox while its ADD waited")

// holderWait is what the waits of one ADD share.
type holderWait struct {
	awaited []block.Hold // each only once
	spent   time.Duration
	// isReloadPending comes from watchReload, at the start of the first wait.
	isReloadPending func() bool
}

// WaitForLedger is for a ledger entry whose address an operator or the collector has released.
func (a *agentAdd) WaitForLedger(ctx context.Context, err error) bool {
	if a.hasSettled || apiclient.IsOutage(err) {
		return false
	}
	a.hasSettled = true
	return a.space.recovery.SettleEntries(ctx)
}

// WaitForNewPool is for a pool that came in one file with its first pods.
func (a *agentAdd) WaitForNewPool(ctx context.Context, err error) bool {
	if !errors.Is(err, problem.ErrPoolIsNew) || a.poolPause >= lastPoolPause {
		return false
	}
	a.poolPause = max(firstPoolPause, 2*a.poolPause)
	return a.backend.pause(ctx, a.poolPause)
}

// WaitForEndingHolder is for a fixed address whose holder is ending. An ADD that has waited in vain gets one more attempt, so that
// its error is up to date.
func (a *agentAdd) WaitForEndingHolder(ctx context.Context, refusal error) (vacated []netip.Addr, isWanted bool) {
	refused, isHeld := errors.AsType[*block.OccupiedError](refusal)
	wait := &a.holderWait
	if !isHeld || apiclient.IsOutage(refusal) || wait.spent >= holderWaitLimit || slices.Contains(wait.awaited, refused.Hold) {
		return nil, false
	}
	vacated, isEnding := a.readHolder(ctx, refused.Hold)
	if !isEnding {
		return nil, false
	}
	pod, holder := a.request.Pod, "pod "+refused.By.PodName()
	if refused.IsOfVM {
		holder = "VM " + refused.By.Namespace + "/" + refused.By.VM
	}
	a.space.log.InfoContext(ctx, "a pod waits for its IP address, because its holder is ending",
		"addr", refused.Addr, "namespace", pod.Namespace, "pod", pod.Name, "owner", holder)
	if wait.isReloadPending == nil {
		wait.isReloadPending = a.backend.watchReload()
	}
	began := time.Now()
	isWanted = a.awaitEnd(ctx, refused.Hold, holderWaitLimit-wait.spent)
	wait.awaited, wait.spent = append(wait.awaited, refused.Hold), wait.spent+time.Since(began)
	return vacated, isWanted
}

// readHolder reports whether the holder is a VM that is being deleted, or a pod that is being deleted, gone or finished, on a node
// that can still stop it. It also returns the addresses that such a pod reports. A record alone does not show that the
// pod had its address, because its probe may have failed.
func (a *agentAdd) readHolder(ctx context.Context, h block.Hold) (addrs []netip.Addr, isEnding bool) {
	o := h.By
	if o.PodUID == "" || o.Node == "" {
		return nil, h.IsOfVM
	}
	ctx, cancel := a.backend.server.WithRequestTimeout(ctx)
	defer cancel()
	live := a.backend.cluster.live
	pod, err := live.ReadPod(ctx, o.Namespace, o.Pod)
	isEnding = err == nil && (!pod.Is(o.PodUID) || pod.Deleting || pod.Terminal) && live.ReadNode(ctx, o.Node) == owner.Present
	return listReportedAddrs(pod, o.PodUID), isEnding
}

// listReportedAddrs returns the addresses that a pod reports, or none if it has another UID.
func listReportedAddrs(pod kube.PodState, uid string) (addrs []netip.Addr) {
	if !pod.Is(uid) {
		return nil
	}
	for _, r := range inuse.ListReports(pod) {
		addrs = append(addrs, r.Addr)
	}
	return addrs
}

// awaitEnd waits until h has ended, or for the limit. It returns false as soon as no further attempt is wanted or can succeed.
func (a *agentAdd) awaitEnd(ctx context.Context, h block.Hold, limit time.Duration) bool {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	poll := a.pollRecord
	if h.IsReport {
		poll = a.pollReport
	}
	isPodDeleted := a.backend.watchDeletion(a.request.Pod.UID)
	for !isPodDeleted() && !a.hadDelMeanwhile() {
		if a.holderWait.isReloadPending() {
			a.space.log.InfoContext(ctx, "a pod stops waiting for its IP address, so that the container runtime can reload its CNI configuration", "addr", h.Addr)
			return false
		}
		switch hasEnded, isKnown := poll(limited, h); {
		case !isKnown:
			return limited.Err() != nil && ctx.Err() == nil
		case hasEnded:
			return a.request.MainPlugin == "bridge" || a.backend.pause(ctx, linkRemovalTime)
		}
	}
	return false
}

// watchDeletion returns a function that reports whether a pod of this node is being deleted, or has gone. It makes no call.
func (s *backend) watchDeletion(uid string) (isDeleted func() bool) {
	wasSeen := false // The ADD may have come before the watch had the pod.
	return func() bool {
		pods := s.cluster.SelectPods(func(p kube.PodState) bool { return p.Is(uid) })
		if len(pods) == 0 {
			return wasSeen
		}
		wasSeen = true
		return pods[0].Deleting
	}
}

// pause waits for d. It returns false if the caller goes or the agent stops first.
func (s *backend) pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-s.stopping:
	}
	return false
}
