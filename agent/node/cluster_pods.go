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
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// clusterPods is the serve.Pods of one address space, in the agent and in direct mode.
type clusterPods struct {
	attacher podattach.Attacher
	recorder *recovery.Recorder
	// podLink is kernel.PodLink, or nil outside the default address space.
	podLink func(netip.Addr) (string, error)
}

// newClusterSpace returns the address space whose pods these are, and connects them with the other spaces.
func newClusterSpace(pods *clusterPods, all serve.Spaces, others *serve.SpaceAccess) *serve.Space {
	reader := &pods.attacher.Pods
	reader.Sandboxes, reader.ListPools = serve.Sandboxes{Spaces: all}, podrequest.NewPoolLister(others.ListPools)
	return &serve.Space{
		Name: pods.recorder.Space, Self: pool.Node{Name: pods.recorder.Node}, IPAM: pods.attacher.IPAM, Pods: pods, Ledger: pods.recorder,
		Others: others, ReadLabels: reader.NodeLabels,
	}
}

func (*clusterPods) AreInCluster() bool { return true }

func (c *clusterPods) Read(ctx context.Context, r agentapi.AddRequest) (serve.Pod, error) {
	if err := c.recorder.BeginAdd(r); err != nil {
		return nil, err
	}
	request, err := c.attacher.Pods.Read(ctx, r)
	return clusterPod{pods: c, sent: r, request: request}, err
}

// clusterPod is a serve.Pod with an entry in the node's ledger.
type clusterPod struct {
	pods    *clusterPods
	sent    agentapi.AddRequest
	request podrequest.Request
}

func (pod clusterPod) Input() serve.AddInput { return pod.request.AddInput }

// Attach implements serve.Pod. If the ledger cannot be written, the ADD fails, and the runtime's DEL releases the addresses.
func (pod clusterPod) Attach(ctx context.Context, r ipam.Request) (none ipam.Assigned, _ []agentapi.OldLink, _ error) {
	c, p := pod.pods, pod.request
	applicant, err := c.recorder.Admit(ctx, p)
	if err != nil {
		return none, nil, err
	}
	if old := c.recorder.ListOldLinks(applicant, pod.sent); len(old) > 0 {
		return none, old, nil
	}
	mustCheckRoutes, err := c.mayMeetOldRoute(ctx, p)
	if err != nil {
		return none, nil, err
	}

	// The library calls Guard before it takes an address, and Accept and then Abandoned after its write.
	verify := r.Accept
	r.Guard = c.recorder.NewGuard(applicant)
	r.Accept = func(got ipam.Assigned) error {
		err := errors.Join(verify(got), c.recorder.CheckResult(ctx, applicant, got))
		if mustCheckRoutes {
			err = errors.Join(err, c.checkNoOldRoute(p, got))
		}
		return err
	}
	began := time.Now()
	got, err := c.attacher.Attach(ctx, p, r)
	if err != nil {
		if failure := (recovery.Failure{Applicant: applicant, Began: began, Err: err}); failure.MayBeWithheld() {
			err = withholding{c.recorder, failure}
		}
		return none, nil, err
	}
	return got, nil, c.recorder.Record(applicant, got)
}

// mayMeetOldRoute reports whether the interface may get an address that an earlier sandbox has had. A repeated ADD does
// not count, because the route is its own.
func (c *clusterPods) mayMeetOldRoute(ctx context.Context, p podrequest.Request) (bool, error) {
	if c.podLink == nil || !p.OutlivesPod() {
		return false, nil
	}
	isRepeated, err := c.attacher.IPAM.SandboxHas(ctx, c.recorder.Node, p.Sent.ContainerID, p.Sent.IfName)
	return !isRepeated, err
}

// checkNoOldRoute refuses an address which this node still routes to an earlier sandbox. ptp would add no second route,
// and the DEL of that sandbox would remove the only one (case K12).
func (c *clusterPods) checkNoOldRoute(p podrequest.Request, got ipam.Assigned) error {
	errInUse := podattach.ErrStillUsed
	if p.Meta.Launcher != nil {
		errInUse = vmipam.ErrOwnerRuns
	}
	for _, assigned := range got.All() {
		link, err := c.podLink(assigned.Addr)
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

// withholding implements serve.Withholding.
type withholding struct {
	recorder *recovery.Recorder
	failure  recovery.Failure
}

func (w withholding) Error() string { return w.failure.Err.Error() }

func (w withholding) Unwrap() error { return w.failure.Err }

func (w withholding) DropEndedHolders(ctx context.Context) bool {
	// Another process may have changed the ledger since the attempt.
	return w.recorder.Load() == nil && w.recorder.DropEnded(ctx, w.failure)
}

func (w withholding) ExemptOwnReports(ctx context.Context) func(pool.Reservation) pool.Reservation {
	if exempt := w.recorder.FindExempt(ctx, w.failure); len(exempt) > 0 {
		return exempt.RemoveFrom
	}
	return nil
}
