// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// addResult is the result of a rehearsed ADD.
type addResult struct {
	request podrequest.Request
	// requests are what the ADD asked of the pools. An invalid annotation ends an ADD before it asks.
	requests []pool.Request
	assigned ipam.Assigned
	err      error // why the ADD fails
}

// rehearseAdd serves the ADD for the eth0 of a pod as the agent of its node would, from a copy of the store in memory. The
// store itself does not change (INV-12). The error says why the rehearsal was impossible.
func rehearseAdd(ctx context.Context, c *store.Cluster, live podrequest.LiveReader, s snapshot.Snapshot, pod view.PodRow, n podNetwork) (addResult, error) {
	if err := s.Settings().Validate(); err != nil { // the copy of the store would hide the fault
		return addResult{err: fmt.Errorf("%w: %w", ipam.ErrConfiguration, err)}, nil
	}
	copied, err := s.In(n.request.AddressSpace).Copy(ctx, c.Records)
	if err != nil {
		return addResult{}, err
	}
	lib := ipam.New(copied, ipam.Options{Clock: c.Records})
	log := slog.New(slog.DiscardHandler)
	attacher := podattach.Attacher{
		Pods: podrequest.Reader{Node: pod.Node, Objects: c.Reader, Reservations: copied.Reservations, ListPools: podrequest.NewPoolLister(copied.Pools.List), Live: live, Log: log},
		IPAM: lib, VMs: vmipam.New(lib, copied, nil), Claims: c.Reader.Claims, Clock: c.Records, Log: log, DryRun: true,
		FindServices: (&kube.ExternalIPs{API: c.Config}).Find,
	}

	// An invalid annotation is a result, and so is a failure of Attach. A missing permission is the operator's, and
	// says nothing about the agent.
	sent := requestOfPod(n, pod)
	request, err := attacher.Pods.Read(ctx, sent)
	if coded, isCoded := errors.AsType[*agentapi.Error](err); isCoded && coded.Code == agentapi.CodeBadConfig {
		return addResult{err: err}, nil
	}
	if err != nil {
		return addResult{}, err
	}
	labels, _ := attacher.Pods.NodeLabels(ctx) // without labels a selector matches nothing, and pool.Select says so
	space := serve.Space{Name: sent.AddressSpace, Self: pool.Node{Name: pod.Node}, IPAM: lib, ReadLabels: attacher.Pods.NodeLabels}
	if !slices.ContainsFunc(s.In(sent.AddressSpace).Pools, hasNodeSelector) { // A tenant may not read the labels.
		space.ReadLabels = nil
	}
	outcome, err := space.Allocate(ctx, podattach.Pod{Attacher: attacher, Request: request}, serve.Terms{})
	if store.IsForbidden(err) {
		return addResult{}, err
	}
	requests := poolRequests(s, request.Request, pool.Node{Name: pod.Node, Labels: labels})
	return addResult{request: request, requests: requests, assigned: outcome.Assigned, err: err}, nil
}

func hasNodeSelector(p pool.Pool) bool { return p.Spec.NodeSelector != "" }

// requestOfPod returns the request that the plugin would send for the eth0 of a pod.
func requestOfPod(n podNetwork, pod view.PodRow) agentapi.AddRequest {
	r := n.request
	r.ContainerID, r.IfName = "explain", vmipam.FirstInterface
	r.Pod = agentapi.Pod{Namespace: pod.Namespace, Name: pod.Pod, UID: pod.PodUID}
	return r
}

// poolRequests returns the input of pool.Select for each family of an ADD (INV-13). A fixed address can only
// come from a pool that contains it. The result is never nil.
func poolRequests(s snapshot.Snapshot, add choice.Request, host pool.Node) []pool.Request {
	requests := []pool.Request{}
	for _, family := range []pool.Family{pool.V4, pool.V6} {
		r := add.ToSelect(family)
		r.Node, r.NodeNetwork = host, s.Settings().NodeNetwork == datastore.NetworkEnabled
		fixed := slices.DeleteFunc(add.ListFixed(), func(a netip.Addr) bool { return pool.FamilyOf(a) != family })
		if len(fixed) > 0 {
			r.Addr, r.Requested = fixed[0], nextstart.NamePoolsContaining(s.In(add.AddressSpace).Pools, fixed)
		}
		if add.Of(family).Count > 0 && (len(fixed) == 0 || len(r.Requested) > 0) {
			requests = append(requests, r)
		}
	}
	return requests
}

// PoolChoice says whether a pool is eligible for the eth0 of a pod.
type PoolChoice struct {
	Name   string `json:"name"`
	Serves bool   `json:"serves"`
	Why    string `json:"why,omitempty"` // why not
	// Ranges are those of the pool that serve the request.
	Ranges []string `json:"ranges,omitempty"`
}

func poolChoices(selection pool.Selection) (choices []PoolChoice) {
	for _, p := range selection.Pools {
		serving := PoolChoice{Name: p.Name, Serves: true}
		for _, r := range p.Spec.Ranges {
			serving.Ranges = append(serving.Ranges, r.String())
		}
		choices = append(choices, serving)
	}
	for _, p := range selection.Skipped {
		choices = append(choices, PoolChoice{Name: p.Pool, Why: p.Reason})
	}
	return choices
}

// isEligibleIfActive reports whether p would be eligible for a request once the collector has activated it.
func isEligibleIfActive(p pool.Pool, r pool.Request) bool {
	return len(pool.Select([]pool.Pool{podrequest.AsActive(p)}, r).Pools) > 0
}
