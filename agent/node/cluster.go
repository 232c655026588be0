// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
)

// clusterAccess is what the agent reads from Kubernetes in order to allocate and release addresses.
type clusterAccess struct {
	podCache
	live   clusterReader
	claims podattach.Claims
	clock  clock.PassiveClock // of the API server
}

// podCache has the pods of one node in memory; kube.Cache implements it.
type podCache interface {
	podrequest.ObjectReader
	WaitSynced(ctx context.Context) error
	Pods() []kube.PodState
	Launchers() []kube.PodState
	SelectPods(matches func(kube.PodState) bool) []kube.PodState
}

// clusterReader is a podrequest.LiveReader with the permissions of the agent; kube.Reader implements it.
type clusterReader interface {
	podrequest.LiveReader
	recovery.Reader
	WholeNode(ctx context.Context, name string) (*corev1.Node, error)
}
