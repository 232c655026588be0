// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"context"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// knownFacts answers a podrequest.Reader with what a command has read already.
type knownFacts struct {
	podrequest.LiveReader
	pod         Pod
	servesFirst bool // the pod has its first interface from Allod
}

// Pod implements podrequest.ObjectReader. A new start is no migration, even if the present launcher was the target of one.
func (f knownFacts) Pod(context.Context, string, string, string) (kube.Meta, error) {
	pod := f.pod.Meta
	if pod.Launcher != nil {
		launcher := *pod.Launcher
		launcher.MigrationUID, pod.Launcher = "", &launcher
	}
	return pod, nil
}

// Namespace implements podrequest.ObjectReader.
func (f knownFacts) Namespace(context.Context, string) (kube.Meta, error) {
	return f.pod.NamespaceMeta, nil
}

// Node implements podrequest.ObjectReader.
func (f knownFacts) Node(context.Context, string) (kube.Meta, error) {
	return kube.Meta{Labels: f.pod.Node.Labels}, nil
}

// SandboxHas implements podrequest.Sandboxes, which is asked only about the first interface.
func (f knownFacts) SandboxHas(context.Context, string, string, string) (bool, error) {
	return f.servesFirst, nil
}

// Instance implements podrequest.LiveReader.
func (f knownFacts) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return f.pod.VMI, nil
}

func (f knownFacts) listPools(context.Context, datastore.Query) ([]pool.Pool, error) {
	return f.pod.listPools(), nil
}

// listPools returns all pools. If the labels of the node are unknown, as for a stopped VM, each pool selects it.
func (p Pod) listPools() []pool.Pool {
	pools := p.Records.AllPools()
	if p.Node.Labels == nil && slices.ContainsFunc(pools, func(of pool.Pool) bool { return of.Spec.NodeSelector != "" }) {
		pools = slices.Clone(pools)
		for i := range pools {
			pools[i].Spec.NodeSelector = ""
		}
	}
	return pools
}

// knownReservations is a table that can only be listed.
type knownReservations struct {
	datastore.Table[string, pool.Reservation]
	all []pool.Reservation
}

// List implements datastore.Table.
func (t knownReservations) List(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Reservation], error) {
	entries := make([]datastore.Entry[string, pool.Reservation], len(t.all))
	for i, r := range t.all {
		entries[i].Value = r
	}
	return entries, nil
}
