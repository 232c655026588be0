// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"context"
	"fmt"
	"net/netip"
	"sync"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/tunnel"
)

// Question is the argument of "allod-agent query ping".
type Question struct {
	// Target is nil if Allod does not route between the two nodes, or if they are the same.
	Target *Target `json:"target,omitempty"`
	// LocalPod is the IP of a pod on the asked node, and RemotePod that of a pod on the other node. Both are optional.
	LocalPod  netip.Addr `json:"localPod,omitzero"`
	RemotePod netip.Addr `json:"remotePod,omitzero"`
	// Service is a ClusterIP with a TCP port. It is optional.
	Service netip.AddrPort `json:"service,omitzero"`
}

// Reply is the output of "allod-agent query ping". It has a part for each part of the Question.
type Reply struct {
	Path      Observation    `json:"path,omitzero"`
	LocalPod  PodObservation `json:"localPod,omitzero"`
	RemotePod PodObservation `json:"remotePod,omitzero"`
	// KubernetesService tells whether any Service works, if that of the Question does not.
	Service           Answer `json:"service,omitempty"`
	KubernetesService Answer `json:"kubernetesService,omitempty"`
}

// PodObservation is what a node has seen of a pod.
type PodObservation struct {
	Route   Route  `json:"route"`
	Answer  Answer `json:"answer,omitempty"`
	Failure string `json:"failure,omitempty"` // why the pod could not be probed
}

// Answer probes everything that q names.
func (q Question) Answer(ctx context.Context, wire Wire) (Reply, error) {
	var reply Reply
	var source netip.Addr
	if q.Target != nil {
		if q.Target.MTU < tunnel.MinMTU || q.Target.MTU > tunnel.MaxMTU {
			return reply, fmt.Errorf("the MTU %d is not between %d and %d", q.Target.MTU, tunnel.MinMTU, tunnel.MaxMTU)
		}
		source = q.Target.Source
	}
	var pods sync.WaitGroup
	pods.Go(func() { reply.LocalPod = probePod(ctx, wire, netip.Addr{}, q.LocalPod) })
	pods.Go(func() { reply.RemotePod = probePod(ctx, wire, source, q.RemotePod) })
	if q.Target != nil {
		reply.Path = Measure(ctx, wire, *q.Target, 0, DefaultPatience)
	}
	if q.Service.IsValid() {
		reply.Service = wire.Connect(ctx, q.Service, DefaultPatience)
		if other := config.KubernetesService(); reply.Service != Echoed && other.IsValid() {
			reply.KubernetesService = wire.Connect(ctx, other, DefaultPatience)
		}
	}
	pods.Wait()
	return reply, ctx.Err()
}

func probePod(ctx context.Context, wire Wire, source, pod netip.Addr) (o PodObservation) {
	if !pod.IsValid() {
		return o
	}
	var err error
	o.Route, err = wire.LookUpRoute(source, pod)
	if o.Route.Link != "" {
		o.Answer, err = wire.Echo(ctx, source, pod, SmallSize, DefaultPatience)
	}
	if err != nil {
		o.Failure = err.Error()
	}
	return o
}
