// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/internal/rules/hosts"
	"github.com/allod/allod/internal/text/macaddr"
	"github.com/allod/allod/internal/text/refusal"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file turns the host of an interface into a request for static addresses.

// FindMAC returns the MAC address by which an interface finds its host, or "". vmi is zero unless the pod is a launcher.
func FindMAC(ifName string, pod kube.Meta, vmi vmipam.Instance) string {
	var text string
	switch i := slices.IndexFunc(pod.Networks, func(n selection.Network) bool { return n.Interface == ifName }); {
	case vmi.UID != "":
		text = vmi.MACs[ifName]
	case ifName == vmipam.FirstInterface && len(pod.FirstNetwork) > 0:
		text = pod.FirstNetwork[0].MAC
	case i >= 0:
		text = pod.Networks[i].MAC
	}
	mac, _ := macaddr.Parse(text) // KubeVirt and Multus refuse a malformed one
	return mac
}

// askForHost adds the interface's MAC address to r, and the addresses of its host unless r names some itself. It returns
// the instance of a launcher, if it has read that.
func (s Surroundings) askForHost(ctx context.Context, r *direct.Informed, pod kube.Meta) (vmi vmipam.Instance, err error) {
	isLauncher := pod.Launcher != nil && s.VMs != nil
	if s.Store.Reservations == nil || (!isLauncher && FindMAC(r.IfName, pod, vmi) == "") {
		return vmi, nil
	}
	reservations, err := listCached(ctx, s.Store.Reservations)
	if err != nil {
		return vmi, fmt.Errorf("list IP reservations: %w", err)
	}
	if !hosts.Exist(reservations) {
		return vmi, nil
	}
	if isLauncher {
		if vmi, err = s.Live.Instance(ctx, r.Pod.Namespace, pod.Launcher.VMI); err != nil {
			return vmi, err
		}
	}
	r.MAC = FindMAC(r.IfName, pod, vmi)
	entries := hosts.WithMAC(reservations, r.MAC)
	if len(entries) == 0 || len(r.Addrs) > 0 {
		return vmi, nil
	}
	candidates, err := s.selectOnNetwork(ctx, *r, entries)
	if err != nil {
		return vmi, err
	}
	chosen, conflict := hosts.Choose(reservations, candidates)
	if mayMigrate := isLauncher && pod.Launcher.MigrationUID != ""; conflict != nil && !mayMigrate { // a running guest keeps its IP
		return vmi, &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: conflict.Error() + refusal.Cause{Code: refusal.Other}.Tag()}
	}
	if len(chosen) == 0 {
		s.Log.WarnContext(ctx, "an interface gets no IP address of its host", "namespace", r.Pod.Namespace, "pod", r.Pod.Name, "interface", r.IfName,
			"host", entries[0].String(), "err", cmp.Or(conflict, errOutsidePools))
		return vmi, nil
	}
	for _, e := range chosen {
		r.Addrs = append(r.Addrs, e.Addr)
	}
	r.AddrsOfHost, r.By = true, chosen[0].String()
	return vmi, nil
}

var errOutsidePools = errors.New("none is in a pool of the interface's network")

// selectOnNetwork returns the entries that lie in the pools of r. A pool counts if it would serve an automatic address,
// or just that of the entry. Whatever else stands in the way then fails the ADD, as for any static address, because a
// guest that has its host's IP must not get another one in silence.
func (s Surroundings) selectOnNetwork(ctx context.Context, r direct.Informed, entries []hosts.Entry) ([]hosts.Entry, error) {
	pools, err := listCached(ctx, s.Store.Pools)
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	node := pool.Node{Name: s.Node, Labels: map[string]string{}}
	if slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.NodeSelector != "" }) {
		labels, err := s.NodeLabels(ctx)
		if err != nil {
			return nil, err
		}
		maps.Copy(node.Labels, labels)
	}
	for i, p := range pools {
		pools[i] = AsActive(p) // the ADD may find it active a moment later
	}
	return slices.DeleteFunc(entries, func(e hosts.Entry) bool {
		request := pool.Request{
			Family: pool.FamilyOf(e.Addr), Requested: r.Pools6, Network: r.Network, AddressSpace: r.AddressSpace, Use: pool.UseWorkload,
			Node: node, Namespace: r.Namespace, Owner: pool.Owner{Name: r.Pod.Name, Labels: r.PodLabels},
		}
		count := r.Num6
		if e.Addr.Is4() {
			request.Requested, count = r.Pools4, r.Num4
		}
		serving := pool.Select(pools, request).Pools
		request.Addr = e.Addr
		serving = append(serving, pool.Select(pools, request).Pools...)
		return count == 0 || !slices.ContainsFunc(serving, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(e.Addr) })
	}), nil
}

// AsActive returns p as it will be once the collector has activated it.
func AsActive(p pool.Pool) pool.Pool {
	p.Status = pool.Status{Finalizer: true, Allocatable: true, Reason: pool.ReasonOK, ObservedGeneration: p.Generation}
	return p
}

// listCached returns the values of a table, from the cache if there is one.
func listCached[V any](ctx context.Context, t datastore.Table[string, V]) (values []V, _ error) {
	entries, err := t.List(ctx, datastore.Query{MayBeStale: true})
	for _, e := range entries {
		values = append(values, e.Value)
	}
	return values, err
}

// readAhead answers the next question for the launcher's instance with the one that this ADD has just read for its MAC
// address. So hosts cost no request.
type readAhead struct {
	LiveReader
	vmi vmipam.Instance // zero if there is none, or it has been used
}

// Instance implements vmipam.Cluster.
func (r *readAhead) Instance(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	if vmi := r.vmi; vmi.UID != "" && vmi.Name == name {
		r.vmi = vmipam.Instance{}
		return vmi, nil
	}
	return r.LiveReader.Instance(ctx, namespace, name)
}
