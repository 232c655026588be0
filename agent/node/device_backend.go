// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/agent/node/dranet"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/agent/node/socket"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// deviceBackend allocates and releases the addresses of DRANET's devices. The requests of one ResourceClaim are
// served one after the other. docs/design/owners.md#dra-devices has the reasons.
type deviceBackend struct {
	backend *backend
	objects podrequest.ObjectReader
	// sandboxes returns the READY sandboxes by container ID, or an error if no runtime can tell.
	sandboxes func(context.Context) (map[string]sweep.Sandbox, error)
	// queue has the releases that the store has not accepted. It has its own directory, because direct mode
	// would take such an entry for the DEL of an unknown sandbox, and drop it.
	queue   *delqueue.Queue
	answers answeredAddresses
}

var _ dranet.Backend = (*deviceBackend)(nil)

// turnOfClaim returns the key of a claim among the turns. It has no network, so it is no sandbox's.
func turnOfClaim(uid string) agentapi.Attachment { return agentapi.Attachment{ContainerID: uid} }

// Allocate implements dranet.Backend.
func (d *deviceBackend) Allocate(ctx context.Context, a dranet.Allocation) ([]netip.Prefix, error) {
	began := time.Now()
	prefixes, err := d.allocateAddresses(ctx, a)
	if errors.Is(err, ipam.ErrAddressInUse) {
		err = fmt.Errorf(`%w; if its pod is gone, wait for the collector, or run "kubectl allod release ADDRESS"`, err)
	}
	if err != nil {
		err = serve.Coded(fmt.Errorf("%w (device %s of ResourceClaim %s/%s)", err, a.Owner.IfName, a.Owner.Namespace, a.Owner.Claim))
		pod := agentapi.Pod{Namespace: a.Owner.Namespace, Name: a.Owner.Pod, UID: a.Owner.PodUID}
		refused := agentapi.AddRequest{Attachment: agentapi.Attachment(a.Owner.Attachment()), Pod: pod}
		d.backend.server.History.Refused(journal.WithCause(ctx, journal.ByPrepare), d.backend.server.Node, refused, err)
	}
	d.backend.metrics.Assigned(resultOf(ctx, err), time.Since(began))
	return prefixes, err
}

func (d *deviceBackend) allocateAddresses(ctx context.Context, a dranet.Allocation) ([]netip.Prefix, error) {
	ctx, cancel := d.backend.server.WithRequestTimeout(ctx)
	defer cancel()
	selection, err := d.selectPools(ctx, a.Profile)
	if err != nil {
		return nil, err
	}
	request, err := d.buildRequest(ctx, a, selection)
	if err != nil {
		return nil, err
	}
	space, err := d.backend.openSpace(ctx, selection.AddressSpace())
	if err != nil {
		return nil, err
	}
	if err := space.recovery.Ready.Wait(ctx, recovery.ReadyTimeout); err != nil {
		return nil, err
	}
	leave, err := d.backend.turns.take(ctx, turnOfClaim(a.ClaimUID))
	if err != nil {
		return nil, err
	}
	defer leave()
	for {
		got, err := d.assignInSpace(journal.WithCause(ctx, journal.ByPrepare), space, request)
		if err != nil {
			return nil, err
		}
		answer := dranet.Release{ClaimUID: a.ClaimUID, Profile: a.Profile}
		var prefixes []netip.Prefix
		for _, assigned := range got {
			answer.Addrs = append(answer.Addrs, assigned.Addr)
			prefixes = append(prefixes, netip.PrefixFrom(assigned.Addr, assigned.Pool.Spec.CIDR.Bits()))
		}
		// A queued release would free these addresses while the pod uses them. To drop it is not enough, because its
		// first write may still be on the way. So it is completed, and the device gets addresses again.
		wasQueued, err := d.completeQueued(ctx, answer)
		if err != nil {
			return nil, fmt.Errorf("an earlier release must complete first: %w", err)
		}
		if !wasQueued {
			d.answers.add(answer, socket.AcceptedAt(ctx))
			return prefixes, nil
		}
	}
}

// selectPools returns the pools of a profile. It reads the store before it refuses one, because the cache may lack a
// new pool.
func (d *deviceBackend) selectPools(ctx context.Context, profile dra.Profile) (dra.Selection, error) {
	var refusal error
	for _, mayBeStale := range []bool{true, false} {
		pools, err := d.backend.spaces.listAllPools(ctx, datastore.Query{MayBeStale: mayBeStale})
		if err != nil {
			return dra.Selection{}, err
		}
		selection, err := profile.SelectPools(pools)
		if err == nil {
			return selection, nil
		}
		refusal = dranet.Refusal{Status: http.StatusBadRequest, Cause: err}
	}
	return dra.Selection{}, refusal
}

// buildRequest checks the static addresses and the pod of a, and returns the request for the library.
func (d *deviceBackend) buildRequest(ctx context.Context, a dranet.Allocation, selection dra.Selection) (r ipam.AssignRequest, err error) {
	for _, static := range a.Static {
		if err := checkStaticPrefix(static, selection.Pools); err != nil {
			return r, dranet.Refusal{Status: http.StatusBadRequest, Cause: err}
		}
		r.Addrs = append(r.Addrs, static.Addr())
	}
	node, owner := d.backend.defaultSpace.served.Self, a.Owner
	owner.Node = node.Name
	pod, err := d.objects.Pod(ctx, owner.Namespace, owner.Pod, owner.PodUID)
	switch {
	case kube.IsMissing(err):
		return r, dranet.Refusal{Status: http.StatusNotFound, Cause: err}
	case err != nil:
		return r, err
	case !pod.Is(owner.PodUID):
		return r, dranet.Refusal{Status: http.StatusConflict, Cause: fmt.Errorf(
			"pod %s was replaced: it has UID %s, and the claim is reserved for UID %s", owner.PodName(), pod.UID, owner.PodUID)}
	case pod.Node != "" && pod.Node != node.Name:
		return r, dranet.Refusal{Status: http.StatusBadRequest, Cause: fmt.Errorf(
			"pod %s is on node %s, but this agent serves node %s; check its setting node-name", owner.PodName(), pod.Node, node.Name)}
	}
	namespace, err := d.objects.Namespace(ctx, owner.Namespace)
	if err != nil {
		return r, err
	}
	r.AutoAssignRequest = ipam.AutoAssignRequest{
		Type: block.DRA, Handle: dra.Handle(a.ClaimUID, owner.PodUID), Owner: owner,
		Num4: min(1, len(selection.Names4)), Num6: min(1, len(selection.Names6)), Pools4: selection.Names4, Pools6: selection.Names6,
		Host: node, HostLabels: d.backend.defaultSpace.served.ReadLabels, OwnerLabels: pod.Labels,
		Namespace: pool.Namespace{Name: owner.Namespace, Labels: namespace.Labels}, Use: pool.UseWorkload, Segment: true,
	}
	return r, nil
}

// checkStaticPrefix returns an error unless an address is in one of the pools, and has that pool's prefix length.
func checkStaticPrefix(static netip.Prefix, pools []pool.Pool) error {
	i := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(static.Addr()) })
	if i < 0 {
		return fmt.Errorf("%s is in no IP pool of the profile; correct or remove interface.addresses", static)
	}
	if bits := pools[i].Spec.CIDR.Bits(); bits != static.Bits() {
		return fmt.Errorf("%s has another prefix length than IP pool %s; write %s/%d", static, pools[i].Name, static.Addr(), bits)
	}
	return nil
}

// assignInSpace gives the device its addresses. It releases the new ones again if DRANET has hung up. A surplus
// stays until the pod ends, because DRANET may have been told of it.
func (d *deviceBackend) assignInSpace(ctx context.Context, s *space, r ipam.AssignRequest) ([]ipam.Assignment, error) {
	unlock, err := d.backend.lockHost(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if hostAddrs := s.served.HostAddrs; hostAddrs != nil {
		if r.HostAddrs, err = hostAddrs(); err != nil {
			return nil, err
		}
	}
	r.Accept = func(got ipam.Assigned) error {
		if s.recovery.Ready.IsShut() {
			return recovery.ErrRestored
		}
		var refused error
		if permits := s.served.Permits; permits != nil {
			for _, a := range got.All() {
				refused = errors.Join(refused, permits(ctx, a))
			}
		}
		return errors.Join(refused, context.Cause(ctx))
	}
	began := time.Now()
	got, err := s.recovery.IPAM.Assign(ctx, r)
	if err != nil && s.recovery.Recorder.DropEnded(ctx, recovery.Failure{Applicant: recovery.ApplicantFor(r.Addrs), Began: began, Err: err}) {
		got, err = s.recovery.IPAM.Assign(ctx, r)
	}
	return got.All(), err
}
