// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/agent/node/dranet"
	"github.com/allod/allod/agent/node/socket"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// keyOfAddress identifies one address of a release, in the queue and among the answers. It includes the profile,
// because two devices of a claim can have the same address in different address spaces.
func keyOfAddress(r dranet.Release, addr netip.Addr) agentapi.Attachment {
	return agentapi.Attachment{Network: string(r.Profile), ContainerID: r.ClaimUID, IfName: addr.String()}
}

// isKeyOfAddress reports whether a result of keyOfAddress may be about a record.
func isKeyOfAddress(key agentapi.Attachment, h ipam.Allocation) bool {
	return h.Type == block.DRA && key.IfName == h.Addr.String()
}

// Release implements dranet.Backend. DRANET never repeats a release, so one that the store does not accept is queued.
func (d *deviceBackend) Release(ctx context.Context, r dranet.Release) error {
	began := time.Now()
	ctx = context.WithoutCancel(journal.WithCause(ctx, journal.ByUnprepare))
	turnCtx, cancelTurn := context.WithTimeout(ctx, turnTimeout)
	defer cancelTurn()
	leave, err := d.backend.turns.take(turnCtx, turnOfClaim(r.ClaimUID))
	if err != nil {
		// Without the turn, a queued release could undo an allocation that is being answered.
		d.backend.log.WarnContext(ctx, "DRANET's release is left to the collector", "addr", r.Addrs[0], "err", err)
		return err
	}
	defer leave()
	r.Addrs = d.answers.dropAnsweredLater(r, socket.AcceptedAt(ctx))
	releaseCtx, cancelRelease := context.WithTimeout(ctx, delTimeout)
	defer cancelRelease()
	why := d.releaseNow(releaseCtx, r)
	d.backend.metrics.Released(resultOf(ctx, why), time.Since(began))
	if why == nil {
		return nil
	}
	for _, addr := range r.Addrs {
		err = errors.Join(err, serve.QueueFailedDel(d.queue, agentapi.DelRequest{Attachment: keyOfAddress(r, addr)}, why))
	}
	return err
}

// runtimeTimeout limits the question to the container runtime before a release. It is a small part of delTimeout.
const runtimeTimeout = time.Second

// listRunningPods returns the UIDs of the pods with a READY sandbox. It is empty if no runtime can tell.
func (d *deviceBackend) listRunningPods(ctx context.Context) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	sandboxes, err := d.sandboxes(ctx)
	if err != nil {
		d.backend.log.DebugContext(ctx, "no container runtime can tell whether a pod still runs: DRANET's release is served", "err", err)
	}
	isRunning := map[string]bool{}
	for _, s := range sandboxes {
		isRunning[s.PodUID] = true
	}
	return isRunning
}

// releaseNow releases those addresses of r that this node has recorded for its claim and profile. It keeps those of
// a running pod: the kubelet stops a pod before it gives up the devices, so such a release is an earlier pod's.
func (d *deviceBackend) releaseNow(ctx context.Context, r dranet.Release) error {
	isRunning := d.listRunningPods(ctx)
	ctx, cancel := d.backend.server.WithTimeout(ctx, delTimeout)
	defer cancel()
	leave, err := d.backend.lockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	remaining := len(r.Addrs)
	// The cache usually has all addresses. Only the store can prove that there is nothing more to release (INV-10).
	type lister func(*ipam.Client, context.Context, string) ([]ipam.Allocation, error)
	for _, listAllocations := range []lister{(*ipam.Client).OwnAllocations, (*ipam.Client).HostAllocations} {
		if remaining <= 0 {
			break
		}
		err := serve.ForEachUsed(ctx, d.backend.spaces, func(s *serve.Space) error {
			held, err := listAllocations(s.IPAM, ctx, s.Self.Name)
			if err != nil {
				return err
			}
			var releases []ipam.Release
			for _, h := range held {
				isOfClaim := h.Type == block.DRA && h.Handle == dra.Handle(r.ClaimUID, h.Active.PodUID)
				switch {
				case !isOfClaim || h.Active.Network != string(r.Profile) || !slices.Contains(r.Addrs, h.Addr):
				case isRunning[h.Active.PodUID]:
					d.backend.log.WarnContext(ctx, "DRANET's release is ignored, because the pod is running",
						"addr", h.Addr, "namespace", h.Active.Namespace, "pod", h.Active.Pod)
					remaining--
				default:
					releases = append(releases, h.Release())
				}
			}
			released, err := s.IPAM.ReleaseIPs(ctx, releases)
			for _, outcome := range released.Outcomes {
				if outcome == block.Released {
					remaining--
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// releaseQueued serves one entry of the queue. The caller holds the claim's turn.
func (d *deviceBackend) releaseQueued(ctx context.Context, entry agentapi.DelRequest) error {
	addr, _ := netip.ParseAddr(entry.IfName) // the zero address of a damaged entry matches no record
	return d.releaseNow(ctx, dranet.Release{ClaimUID: entry.ContainerID, Profile: dra.Profile(entry.Network), Addrs: []netip.Addr{addr}})
}

// replayQueued completes the queued release of one address.
func (d *deviceBackend) replayQueued(ctx context.Context, key agentapi.Attachment) error {
	leave, err := d.backend.turns.take(ctx, turnOfClaim(key.ContainerID))
	if err != nil {
		return err
	}
	defer leave()
	return d.queue.Complete(journal.WithCause(ctx, journal.ByUnprepare), key, d.releaseQueued)
}

// completeQueued completes the queued releases of the addresses of r, and reports whether there were any. The caller
// holds the claim's turn, but not the host lock.
func (d *deviceBackend) completeQueued(ctx context.Context, r dranet.Release) (wasQueued bool, err error) {
	for _, addr := range r.Addrs {
		err := d.queue.Complete(journal.WithCause(ctx, journal.ByUnprepare), keyOfAddress(r, addr), func(ctx context.Context, entry agentapi.DelRequest) error {
			wasQueued = true
			return d.releaseQueued(ctx, entry)
		})
		if err != nil {
			return false, err
		}
	}
	return wasQueued, nil
}

// answeredAddresses remembers when DRANET last asked for each address. If the agent stalls, DRANET gives up on a
// release and prepares the claim again. The agent then finds both requests waiting, and may serve the release last.
// The order in which it has accepted their connections is the order in which DRANET has sent them.
//
// The zero value is ready.
type answeredAddresses struct {
	mu      sync.Mutex
	askedAt map[agentapi.Attachment]time.Time
}

// add notes the addresses of an answer, and forgets those that no waiting release can be older than.
func (a *answeredAddresses) add(answer dranet.Release, askedAt time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.askedAt == nil {
		a.askedAt = map[agentapi.Attachment]time.Time{}
	}
	maps.DeleteFunc(a.askedAt, func(_ agentapi.Attachment, at time.Time) bool { return askedAt.Sub(at) > rememberDelsFor })
	for _, addr := range answer.Addrs {
		if key := keyOfAddress(answer, addr); askedAt.After(a.askedAt[key]) {
			a.askedAt[key] = askedAt
		}
	}
}

// dropAnsweredLater returns the addresses of r without those that DRANET has asked for again after it sent r.
func (a *answeredAddresses) dropAnsweredLater(r dranet.Release, sentAt time.Time) (addrs []netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, addr := range r.Addrs {
		if key := keyOfAddress(r, addr); !a.askedAt[key].After(sentAt) {
			delete(a.askedAt, key)
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
