// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// RequestTimeout is the default time limit of one request. The wait for earlier requests and for the host
// lock does not count (case R8).
const RequestTimeout = 10 * time.Second

// Library has the methods of ipam.Client that a Service calls.
type Library interface {
	ProbeRecords
	Attach(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error)
	AttachmentIPs(ctx context.Context, a block.Attachment, node string) ([]ipam.Assignment, error)
	Detach(ctx context.Context, r ipam.DetachRequest) ([]netip.Addr, error)
	DetachOthers(ctx context.Context, network, node string, valid []block.Attachment) ([]netip.Addr, error)
}

// sandboxChecker knows which sandboxes of the node have which addresses.
type sandboxChecker interface {
	// FindNetwork returns the name under which the interface of r has got addresses, or else the name in r.
	FindNetwork(r agentapi.DelRequest) string
	// BeginDel is called before a DEL asks the store, and FinishDel afterwards, whatever the result.
	BeginDel(r agentapi.DelRequest) error
	FinishDel(r agentapi.DelRequest)
	IsStillUsed(ctx context.Context, r agentapi.DelRequest, h ipam.Allocation) bool
	// BeginGC is BeginDel for a GC. It returns the attachments whose records must stay although they are not valid.
	BeginGC(ctx context.Context, r agentapi.GCRequest) ([]block.Attachment, error)
}

// delChecker is the ipam.DetachRequest.Checker of one DEL.
type delChecker struct {
	checker sandboxChecker
	del     agentapi.DelRequest
}

func (c delChecker) IsStillUsed(ctx context.Context, h ipam.Allocation) bool {
	return c.checker.IsStillUsed(ctx, c.del, h)
}

// Service serves the CNI verbs of one node with the ipam library. It implements
// agentapi.Backend. Requests of one attachment must not overlap: the caller sees to that.
type Service struct {
	IPAM Library
	Node pool.Node
	// AddressSpace is the address space of IPAM's store, "" for the default space.
	AddressSpace string
	// Router leads to the other address spaces. Without one the Service serves every request from its own space.
	Router *Router
	// Checker keeps a DEL and a GC from releasing an address that another sandbox has. It is nil on a host without
	// Kubernetes, where the store alone knows the containers.
	Checker sandboxChecker
	// HostAddrs returns the addresses of this host's interfaces. No container gets one of them.
	// nil means that the addresses are unknown.
	HostAddrs func() ([]netip.Addr, error)
	// Permits, unless nil, checks each address of an ADD. If it returns an error, the ADD fails and keeps
	// no new address.
	Permits func(context.Context, ipam.Assignment) error
	// IsDelQueued, unless nil, reports whether the DEL of an attachment waits for the store.
	IsDelQueued func(agentapi.Attachment) (bool, error)
	// Lacks returns an error if this node lacks a credential or a directory for queued DELs. Only
	// lasting faults count. A nil func means that the node needs neither.
	Lacks func(context.Context) error
	// History, unless nil, is the recorder that IPAM reports its changes to. The Service's caller records the
	// refused ADDs there, because only it knows whether a failure is final.
	History *journal.Recorder
	// Timeout limits one request, without the cleanup after a failure. The default is
	// RequestTimeout.
	Timeout time.Duration
	// WithTimeout applies Timeout. It may give a request more time while the store answers slowly. The
	// default is context.WithTimeout.
	WithTimeout func(context.Context, time.Duration) (context.Context, context.CancelFunc)
}

// WithRequestTimeout returns a context with the time limit of one request.
func (s *Service) WithRequestTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := cmp.Or(s.Timeout, RequestTimeout)
	if s.WithTimeout != nil {
		return s.WithTimeout(ctx, limit)
	}
	return context.WithTimeout(ctx, limit)
}

var _ agentapi.Backend = (*Service)(nil)

// Add implements agentapi.Backend. The network configuration alone counts: in a cluster, package agent/node runs the
// steps of an ADD itself.
func (s *Service) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	return s.AddUnless(ctx, r, nil)
}

// AddUnless is Add with a check for a runtime that has given up. If abandoned returns an error,
// the ADD releases its new addresses, and fails (see ipam.AttachRequest.Abandoned).
func (s *Service) AddUnless(ctx context.Context, r agentapi.AddRequest, abandoned func() error) (agentapi.AddReply, error) {
	isDelQueued := s.IsDelQueued // all address spaces have one queue
	s = s.serviceOf(r.AddressSpace)
	ctx, cancel := s.WithRequestTimeout(journal.WithCause(ctx, journal.ByADD))
	defer cancel()
	node := s.newNodeAccess()
	node.IsDelQueued = isDelQueued
	request := AddInput{AddRequest: r, Routing: RoutingOf(r), Namespace: pool.Namespace{Name: r.Pod.Namespace}}
	attempt, err := node.Begin(ctx, request)
	if err != nil {
		return agentapi.AddReply{}, node.WordError(request, err)
	}
	attempt.ToLibrary.Abandoned = abandoned
	attempt.ToLibrary.Accept = func(got ipam.Assigned) error { return attempt.Verify(ctx, got) }
	got, err := s.IPAM.Attach(ctx, attempt.ToLibrary)
	if err != nil {
		return agentapi.AddReply{}, node.WordError(request, attempt.Fail(ctx, err))
	}
	reply, err := attempt.Reply(ctx, r, got)
	if err != nil {
		return agentapi.AddReply{}, node.WordError(request, err)
	}
	return reply, nil
}

// newNodeAccess returns what the steps of an ADD need of s.
func (s *Service) newNodeAccess() *NodeAccess {
	n := &NodeAccess{Self: s.Node, AddressSpace: s.AddressSpace, Records: s.IPAM, HostAddrs: s.HostAddrs, Permits: s.Permits}
	if s.Router != nil {
		openOwn := func() *ipam.Client { return s.Router.Open(s.AddressSpace).Client }
		n.Spaces = &SpaceAccess{Store: s.Router.Store, ListPools: s.Router.ListPools, OpenOwn: openOwn}
	}
	return n
}

// Check implements agentapi.Backend. It never allocates (case R11).
func (s *Service) Check(ctx context.Context, r agentapi.CheckRequest) error {
	s = s.serviceOf(r.AddressSpace)
	ctx, cancel := s.WithRequestTimeout(ctx)
	defer cancel()
	held, err := s.IPAM.AttachmentIPs(ctx, toBlockAttachment(r.Attachment), s.Node.Name)
	if err != nil {
		return Coded(fmt.Errorf("%w (CHECK %s)", err, r.Attachment))
	}
	var wrong []string
	for _, a := range r.Addrs {
		if !slices.ContainsFunc(held, func(h ipam.Assignment) bool { return h.Addr == a }) {
			wrong = append(wrong, s.describeAddress(ctx, a))
		}
	}
	for _, h := range held {
		if !slices.Contains(r.Addrs, h.Addr) {
			wrong = append(wrong, fmt.Sprintf("%s belongs to this interface and is not in prevResult", h.Addr))
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return &agentapi.Error{
		Code:    agentapi.CodeMismatch,
		Msg:     fmt.Sprintf("%s (CHECK %s)", strings.Join(wrong, "; "), r.Attachment),
		Details: "the sandbox must be created again: delete the pod, or run DEL and ADD",

		AddressSpace: s.AddressSpace,
	}
}

// describeAddress returns the state and the owner of an address that the attachment lacks.
func (s *Service) describeAddress(ctx context.Context, a netip.Addr) string {
	at, err := s.IPAM.AssignmentAttributes(ctx, a)
	switch {
	case errors.Is(err, ipam.ErrNotAllocated):
		return fmt.Sprintf("%s is free", a)
	case err != nil:
		return fmt.Sprintf("%s does not belong to this interface (%v)", a, err)
	case at.State == block.Cooling:
		return fmt.Sprintf("%s was released %s", a, at.Released.Format(time.RFC3339))
	case at.Outlives() && len(at.Sandboxes()) == 0:
		if keeper := at.KeeperName(); keeper != "" {
			return fmt.Sprintf("%s is kept for %s by %s", a, at.Owner(), keeper)
		}
		return fmt.Sprintf("%s is kept for %s", a, at.Owner())
	case at.Active.ContainerID == "":
		return fmt.Sprintf("%s belongs to %s", a, at.DescribeOwner())
	}
	return fmt.Sprintf("%s belongs to %s (%s)", a, agentapi.Attachment(at.Active.Attachment()), at.DescribeOwner())
}

// Del implements agentapi.Backend.
func (s *Service) Del(ctx context.Context, r agentapi.DelRequest) error {
	r.AnyNetwork = true
	_, err := s.Release(ctx, r)
	return err
}

// Release is Del, and returns the released addresses. The name of the network must match, unless r.AnyNetwork is set.
func (s *Service) Release(ctx context.Context, r agentapi.DelRequest) ([]netip.Addr, error) {
	ctx, cancel := s.WithRequestTimeout(journal.WithCause(ctx, journal.ByDEL))
	defer cancel()
	if s.Checker != nil {
		if err := s.Checker.BeginDel(r); err != nil {
			return nil, Coded(fmt.Errorf("DEL %s: %w", r.Attachment, err))
		}
		defer s.Checker.FinishDel(r)
	}
	var had []netip.Addr
	err := s.forEachService(ctx, &r, func(space *Service) error {
		detach := ipam.DetachRequest{Attachment: toBlockAttachment(r.Attachment), AnyNetwork: r.AnyNetwork, Node: s.Node.Name}
		// In another space, a record without the sandbox is a wrong guess from the pod's report. It may be the
		// only record of another pod's address, so it is left to the agent and the collector.
		if s.Router == nil || space.AddressSpace == r.AddressSpace {
			detach.Namespace, detach.Pod, detach.PodUID = r.Pod.Namespace, r.Pod.Name, r.Pod.UID
		}
		if space.Checker != nil {
			detach.Checker = delChecker{space.Checker, r}
		}
		released, err := space.IPAM.Detach(ctx, detach)
		had = append(had, released...)
		return err
	})
	if err != nil {
		return nil, Coded(fmt.Errorf("DEL %s: %w", r.Attachment, err))
	}
	return had, nil
}

// GC implements agentapi.Backend.
func (s *Service) GC(ctx context.Context, r agentapi.GCRequest) error {
	if r.Valid == nil {
		return &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "GC: no list of valid attachments; if no attachment is valid, send an empty list"}
	}
	valid := make([]block.Attachment, 0, len(r.Valid))
	for _, a := range r.Valid {
		valid = append(valid, toBlockAttachment(a))
	}
	err := s.forEachService(ctx, nil, func(space *Service) error {
		var stillUsed []block.Attachment
		if space.Checker != nil {
			var err error
			if stillUsed, err = space.Checker.BeginGC(ctx, r); err != nil {
				return err
			}
		}
		_, err := space.IPAM.DetachOthers(journal.WithCause(ctx, journal.ByGC), r.Network, s.Node.Name, slices.Concat(valid, stillUsed))
		return err
	})
	if err != nil {
		return Coded(fmt.Errorf("GC of network %s: %w", r.Network, err))
	}
	return nil
}

// Status implements agentapi.Backend. It checks only Lacks, and not pools, permissions or the API
// server. Their faults fail an ADD, but a failing STATUS would take down the whole node with all
// its running pods.
func (s *Service) Status(ctx context.Context) error {
	if s.Lacks == nil {
		return nil
	}
	return statusError(s.Lacks(ctx))
}

func toBlockAttachment(a agentapi.Attachment) block.Attachment { return block.Attachment(a) }
