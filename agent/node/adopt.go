// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/ipamclaim"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/agent/obs"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// FirstInterface is the name that every runtime gives to the first interface of a pod. The kubelet
// reports the addresses of this interface only.
const FirstInterface = vmipam.FirstInterface

// adoptAtOnce limits the addresses that are assigned at the same time.
const adoptAtOnce = 8

// adopter compares the pods and sandboxes of this node with the store: at the start, and after the
// store has lost allocations (a restored backup). An address that is in use and free in the store
// is assigned to its pod again. The gate is shut meanwhile.
type adopter struct {
	ipam interface {
		HostHoldings(ctx context.Context, node string) ([]ipam.Holding, error)
		AssignIP(ctx context.Context, r ipam.AssignIPRequest) (ipam.Assignment, error)
		Locate(ctx context.Context, addrs ...netip.Addr) ([]ipam.Located, error)
		SetOwner(ctx context.Context, addr netip.Addr, u block.OwnerUpdate, p block.OwnerPrecondition) (ipam.Assignment, error)
	}
	synced  func(context.Context) error                     // waits until the cache and the pods are complete
	join    func(context.Context) (leave func(), err error) // takes the host lock, shared
	node    pool.Node
	network func() string // name of the network whose addresses the kubelet reports; "": they are not Allod's
	pods    func() []kube.PodState
	// ranges returns the CIDRs of all pools, read from the store.
	ranges func(context.Context) ([]netip.Prefix, error)
	// sandboxes returns the READY sandboxes by container ID, or an error if no runtime can tell.
	sandboxes func(context.Context) (map[string]sweep.Sandbox, error)
	turn      func(context.Context, agentapi.Attachment) (leave func(), err error)
	queued    func(agentapi.Attachment) (bool, error) // reports whether a DEL waits for the store
	ended     func(block.Owner) bool                  // reports whether a DEL was served
	gate      *gate
	report    func(obs.Adoption)
	log       *slog.Logger
	again     chan struct{} // holds a value if the next comparison is due

	mu          sync.Mutex     // held while the gate is opened or shut
	lost        []ipam.Holding // allocations that the store has lost
	conflicting []use          // addresses that belonged to another owner at the last comparison
}

// forgot records allocations that the store has lost, shuts the gate, and starts a comparison.
func (a *adopter) forgot(was []ipam.Holding) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// The address of a VM goes back to its active pod, and the monitor hands it to the VM again.
	a.lost = append(a.lost, slices.DeleteFunc(was, func(h ipam.Holding) bool { return h.Type == block.VM && h.Active.Node != a.node.Name })...)
	a.gate.shut()
	select {
	case a.again <- struct{}{}:
	default: // a comparison is due already
	}
}

// run compares at once, and after each call of forgot, until ctx ends.
func (a *adopter) run(ctx context.Context) error {
	const first, last = 200 * time.Millisecond, 10 * time.Second
	for pause := first; ; {
		err := a.compare(ctx)
		a.decide(err)
		var retry <-chan time.Time
		if pause = min(2*pause, last); err == nil {
			pause = first
		} else if ctx.Err() == nil {
			a.log.WarnContext(ctx, "no ADD is served until this node's addresses are known", "err", err)
			retry = time.After(pause/2 + rand.N(pause/2))
		}
		select {
		case <-a.again:
		case <-retry:
		case <-ctx.Done():
			return nil
		}
	}
}

// decide opens the gate if err is nil and no further comparison is due. With an error the gate
// stays shut, and ADDs report the error.
func (a *adopter) decide(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil || len(a.again) == 0 {
		a.gate.set(err)
	}
}

// compare assigns the addresses that are in use and free in the store. It returns an error only if
// the store did not answer. If the store refuses an address, compare reports the address and goes
// on, so the node's ADDs are not delayed.
func (a *adopter) compare(ctx context.Context) error {
	a.mu.Lock()
	lost := slices.Clone(a.lost)
	a.mu.Unlock()
	if err := a.synced(ctx); err != nil {
		return err
	}
	sandboxes, err := a.ready(ctx)
	if err != nil {
		a.log.DebugContext(ctx, "no container runtime can tell which addresses are in use: the pods' status decides", "err", err)
	}
	leave, err := a.join(ctx)
	if err != nil {
		return err
	}
	defer leave()
	held, err := a.ipam.HostHoldings(ctx, a.node.Name)
	if err != nil {
		return err
	}
	uses, err := a.ours(ctx, unassigned(inUse(a.pods(), sandboxes, lost, a.network()), held))
	if err != nil {
		return err
	}
	results := make([]obs.Adoption, len(uses))
	var g errgroup.Group
	g.SetLimit(adoptAtOnce)
	for i, u := range uses {
		g.Go(func() (err error) {
			results[i], err = a.assign(ctx, u)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lost, a.conflicting = a.lost[len(lost):], nil
	for i, u := range uses {
		if results[i] == obs.Conflict {
			a.conflicting = append(a.conflicting, u)
		}
	}
	return nil
}

// ours returns the uses whose address is in a pool. If another CNI plugin serves the pods' main
// network, none of the pods' addresses is. Without this check each of these pods would cost several
// LIST calls.
func (a *adopter) ours(ctx context.Context, uses []use) ([]use, error) {
	if len(uses) == 0 {
		return nil, nil
	}
	ranges, err := a.ranges(ctx)
	return slices.DeleteFunc(uses, func(u use) bool {
		return !slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(u.addr) })
	}), err
}

// conflicts returns the number of addresses that are in use on this node and belong to another
// owner. A conflict ends when its pod ends or reports another address. The log names the pod.
func (a *adopter) conflicts() (n int) {
	pods := a.pods()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, u := range a.conflicting {
		reported := u.owner.IfName == "" || u.owner.IfName == FirstInterface
		if slices.ContainsFunc(pods, func(p kube.PodState) bool {
			moved := reported && len(p.IPs) > 0 && !slices.Contains(p.IPs, u.addr)
			return p.Is(u.owner.PodUID) && !p.Terminal && !moved
		}) {
			n++
		}
	}
	return n
}

// ready asks the container runtime for its READY sandboxes. The timeout is short, because ADDs are
// waiting.
func (a *adopter) ready(ctx context.Context) (map[string]sweep.Sandbox, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	got, err := a.sandboxes(ctx)
	if err != nil {
		return nil, err
	}
	return got, nil
}

// assign assigns an address to its user. It waits until no other request for the attachment is
// being served. If a DEL of the attachment was served or is queued, assign does nothing and returns
// "".
func (a *adopter) assign(ctx context.Context, u use) (result obs.Adoption, err error) {
	if u.owner.ContainerID != "" {
		leave, err := a.turn(ctx, agentapi.Attachment(u.owner.Attachment()))
		if err != nil {
			return "", err
		}
		defer leave()
		if queued, err := a.queued(agentapi.Attachment(u.owner.Attachment())); err != nil || queued {
			return "", err
		}
	}
	if a.ended(u.owner) {
		return "", nil
	}
	u.owner.Node = a.node.Name
	err = a.record(ctx, u)
	log := a.log.With("addr", u.addr, "namespace", u.owner.Namespace, "pod", u.owner.Pod)
	switch {
	case err == nil:
		result = obs.Adopted
		log.InfoContext(ctx, "an address in use was free in the store; it is assigned to its pod again")
	case errors.Is(err, ipam.ErrNotInPool): // the address belongs to another plugin
		return "", nil
	case errors.Is(err, ipam.ErrAddressInUse), errors.Is(err, ipam.ErrAddressCooling):
		result = obs.Conflict
		log.ErrorContext(ctx, "an address in use here belongs to another owner in the store: delete this pod, so that it gets another address", "err", err)
	case agentapi.AsError(direct.Coded(err)).Code == agentapi.CodeBadConfig:
		result = obs.Failed
		log.WarnContext(ctx, "an address in use cannot be assigned to its pod", "err", err)
	default:
		return "", fmt.Errorf("assign %s to pod %s/%s, which uses it: %w", u.addr, u.owner.Namespace, u.owner.Pod, err)
	}
	a.report(result)
	return result, nil
}

// record writes an address in use into the store. A free address is assigned as an ordinary one, which takes
// nothing from a later pod with this name. keepRunning makes it sticky again.
func (a *adopter) record(ctx context.Context, u use) error {
	o := u.owner
	if o.VM == "" {
		o.Keeper, o.Retention, o.Named, o.Replaces = "", "", "", ""
	}
	handle := ipam.WorkloadHandle(o.Namespace, o.Pod)
	if o.ContainerID != "" {
		handle = ipam.SandboxHandle(o.Network, o.ContainerID)
	}
	_, err := a.ipam.AssignIP(ctx, ipam.AssignIPRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{
			Handle: handle, Type: block.Workload, Owner: o, Host: a.node,
			Namespace: pool.Namespace{Name: o.Namespace}, Use: pool.UseWorkload,
		},
		Addr: u.addr, InUse: true,
	})
	if errors.Is(err, ipam.ErrAddressInUse) {
		if ok, failed := a.resume(ctx, u); ok || failed != nil {
			return failed
		}
	}
	return err
}

// use is an address in use on this node.
type use struct {
	addr  netip.Addr
	owner block.Owner
}

// by reports whether o is the pod or the sandbox that uses the address.
func (u use) by(o block.Owner) bool {
	return o.PodUID != "" && o.PodUID == u.owner.PodUID || o.ContainerID != "" && o.ContainerID == u.owner.ContainerID
}

// inUse lists the addresses in use: first the lost allocations of READY sandboxes, with their exact
// owners, then the addresses that pods report. If no runtime can tell which sandboxes are READY
// (sandboxes is nil), a pod that has ended or is being deleted uses no address. A pod that a
// restored API server does not know counts as running, because it runs until the kubelet ends it.
func inUse(pods []kube.PodState, sandboxes map[string]sweep.Sandbox, lost []ipam.Holding, network string) []use {
	var out []use
	for _, h := range lost {
		_, ready := sandboxes[h.Active.ContainerID]
		if sandboxes == nil {
			ready = !slices.ContainsFunc(pods, func(p kube.PodState) bool { return p.Is(h.Active.PodUID) && !alive(p) })
		}
		if ready && ipam.RulesOf(h.Type).AtDEL != ipam.NoSandbox {
			out = append(out, use{h.Addr, h.Active})
		}
	}
	for _, p := range pods {
		o := block.Owner{Network: network, Namespace: p.Namespace, Pod: p.Name, PodUID: cmp.Or(p.ConfigHash(), p.UID)}
		if claim, _ := ipamclaim.Reference(p.Annotations, FirstInterface); claim != "" {
			o.Keeper = block.NewKeeper(block.ClaimKind, claim)
		}
		ready := alive(p)
		if sandboxes != nil {
			s, ok := newest(sandboxes, p)
			ready, o.ContainerID, o.IfName = ok, s.ID, FirstInterface
		}
		if !ready || p.HostNetwork || network == "" {
			continue
		}
		for _, addr := range p.IPs {
			if !slices.ContainsFunc(out, func(u use) bool { return u.addr == addr }) {
				out = append(out, use{addr, o})
			}
		}
	}
	return out
}

func alive(p kube.PodState) bool { return !p.Terminal && !p.Deleting }

// newest returns the pod's sandbox that was created last.
func newest(sandboxes map[string]sweep.Sandbox, p kube.PodState) (last sweep.Sandbox, ok bool) {
	for _, s := range sandboxes {
		if p.Is(s.PodUID) && (!ok || s.Created.After(last.Created)) {
			last, ok = s, true
		}
	}
	return last, ok
}

// unassigned returns the uses whose address is not assigned to their pod or sandbox. A pod's status
// comes late. So if the store has another address of a reported family for the pod's sandbox, the
// status is of an earlier sandbox. Its addresses may have other owners by now, and are left out.
func unassigned(uses []use, held []ipam.Holding) []use {
	reported := slices.Clone(uses)
	late := func(u use) bool {
		key := u.owner.Attachment()
		return key.ContainerID != "" && slices.ContainsFunc(held, func(h ipam.Holding) bool {
			ofFamily := func(r use) bool { return r.owner.Attachment() == key && r.addr.Is4() == h.Addr.Is4() }
			return h.Active.Attachment() == key && slices.ContainsFunc(reported, ofFamily) &&
				!slices.ContainsFunc(reported, func(r use) bool { return ofFamily(r) && r.addr == h.Addr })
		})
	}
	return slices.DeleteFunc(uses, func(u use) bool {
		return late(u) || slices.ContainsFunc(held, func(h ipam.Holding) bool {
			return h.Addr == u.addr && (u.by(h.Active) || u.by(h.Alternate))
		})
	})
}
