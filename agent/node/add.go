// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// timeLimiter is context.WithTimeout, or apiclient.Pace.WithTimeout.
type timeLimiter = func(context.Context, time.Duration) (context.Context, context.CancelFunc)

// adder serves the ADDs of one address space, in the agent and in direct mode.
type adder struct {
	node     serve.NodeAccess
	attacher podattach.Attacher
	recorder *recovery.Recorder
	// podLink is kernel.PodLink, or nil outside the default address space.
	podLink     func(netip.Addr) (string, error)
	withTimeout timeLimiter
	// agent and space are nil in direct mode, which holds the host lock for the whole ADD and never waits.
	agent *backend
	space *space
}

// newAdder returns the adder of the address space of recorder, as direct mode needs it outside the default space.
func newAdder(attacher podattach.Attacher, router *serve.Router, recorder *recovery.Recorder, withTimeout timeLimiter) *adder {
	attacher.Pods.Sandboxes, attacher.Pods.ListPools = router, router.ListPools
	node := serve.NodeAccess{
		Self: pool.Node{Name: recorder.Node}, AddressSpace: recorder.Space, Records: attacher.IPAM, ReadLabels: attacher.Pods.NodeLabels,
		Spaces: &serve.SpaceAccess{Store: router.Store, ListPools: router.ListPools, OpenOwn: func() *ipam.Client { return attacher.IPAM }},
	}
	return &adder{node: node, attacher: attacher, recorder: recorder, withTimeout: withTimeout}
}

// add serves an ADD. It repeats a failed attempt for the reasons in add_retries.go.
func (a *adder) add(ctx context.Context, state *addState) (reply agentapi.AddReply, err error) {
	for {
		if a.agent != nil {
			reply, err = a.agent.attemptInTurn(ctx, a.space, state)
		} else {
			reply, err = a.attempt(ctx, state)
		}
		if err == nil || !a.prepareRetry(ctx, state, err) {
			return reply, err
		}
	}
}

// attempt is one try at an ADD. The caller holds the host lock.
func (a *adder) attempt(ctx context.Context, state *addState) (agentapi.AddReply, error) {
	ctx, cancel := a.withTimeout(journal.WithCause(ctx, journal.ByADD), addTimeout)
	defer cancel()
	if err := a.recorder.BeginAdd(state.request); err != nil {
		return agentapi.AddReply{}, a.node.WordError(serve.AddInput{AddRequest: state.request}, err)
	}
	p, err := a.attacher.Pods.Read(ctx, state.request)
	if err != nil {
		return agentapi.AddReply{}, a.node.WordReadError(p.AddInput, err)
	}
	reply, err := a.allocate(ctx, state, p)
	if err != nil {
		return agentapi.AddReply{}, a.node.WordError(p.AddInput, err)
	}
	return reply, nil
}

// allocate gives the interface the addresses that p asks for, and notes them in the ledger. If the ledger cannot be
// written, the ADD fails, and the runtime's DEL releases the addresses.
func (a *adder) allocate(ctx context.Context, state *addState, p podrequest.Request) (none agentapi.AddReply, _ error) {
	steps, err := a.node.Begin(ctx, p.AddInput)
	if err != nil {
		return none, err
	}
	applicant, err := a.recorder.Admit(ctx, p)
	if err != nil {
		return none, err
	}
	if old := a.recorder.ListOldLinks(applicant, state.request); len(old) > 0 {
		return agentapi.AddReply{OldLinks: old}, nil
	}
	mustCheckRoutes, err := a.mayMeetOldRoute(ctx, p)
	if err != nil {
		return none, err
	}

	// The library calls Guard before it takes an address, and Accept and then Abandoned after its write.
	request := steps.ToLibrary
	request.Guard = a.recorder.NewGuard(applicant)
	request.EditReservation = state.exempt.RemoveFrom
	request.Abandoned = state.abandoned
	request.Accept = func(got ipam.Assigned) error {
		err := errors.Join(steps.Verify(ctx, got), a.recorder.CheckResult(ctx, applicant, got))
		if mustCheckRoutes {
			err = errors.Join(err, a.checkNoOldRoute(p, got))
		}
		return err
	}
	began := time.Now()
	got, err := a.attacher.Attach(ctx, p, request)
	if err != nil {
		state.refusal = &recovery.Failure{Applicant: applicant, Began: began, Err: err}
		return none, steps.Fail(ctx, err)
	}

	if err := a.recorder.Record(applicant, got); err != nil {
		return none, err
	}
	return steps.Reply(ctx, state.request, got)
}

// mayMeetOldRoute reports whether the interface may get an address that an earlier sandbox has had. A repeated ADD does
// not count, because the route is its own.
func (a *adder) mayMeetOldRoute(ctx context.Context, p podrequest.Request) (bool, error) {
	if a.podLink == nil || !p.OutlivesPod() {
		return false, nil
	}
	isRepeated, err := a.attacher.IPAM.SandboxHas(ctx, a.node.Self.Name, p.ContainerID, p.IfName)
	return !isRepeated, err
}

// checkNoOldRoute refuses an address which this node still routes to an earlier sandbox. ptp would add no second route,
// and the DEL of that sandbox would remove the only one (case K12).
func (a *adder) checkNoOldRoute(p podrequest.Request, got ipam.Assigned) error {
	errInUse := podattach.ErrStillUsed
	if p.Meta.Launcher != nil {
		errInUse = vmipam.ErrOwnerRuns
	}
	for _, assigned := range got.All() {
		link, err := a.podLink(assigned.Addr)
		if err != nil {
			return err
		}
		if link != "" {
			return fmt.Errorf("%w: this node still routes %s to an earlier sandbox; the runtime tries again; if that sandbox is gone, run \"ip link delete %s\"",
				errInUse, assigned.Addr, plaintext.Argument(link))
		}
	}
	return nil
}
