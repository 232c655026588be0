// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/health/bridges"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/probe/sockets"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/hostcheck"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel/kernel"
)

// listChecks returns the checks of /readyz and of the NodeReport, causes before their effects.
func (a *Agent) listChecks(networks *hostcheck.Networks) []report.Check {
	const (
		healthy = v1alpha1.ConditionAgentHealthy
		readLog = "The agent's log on this node has the details."
	)
	return append([]report.Check{
		{Name: "credential", AffectsReadiness: true, Condition: healthy, Reason: "CredentialRefused", Run: a.permissions.Credential},
		{Name: "rights", AffectsReadiness: true, Condition: healthy, Reason: "PermissionDenied", Run: func(context.Context) error { return a.permissions.State() }},
		{Name: "api-server", Run: a.reachAPIServer},
		{
			Name: "memory", AffectsReadiness: true, Condition: healthy, Reason: "NotReady", FailsBriefly: true, Remedy: readLog,
			Run: func(ctx context.Context) error { return checkCompared(ctx, a.backend.defaultSpace) },
		},
		{
			Name: "address-spaces", Condition: healthy, Reason: "NotReady", FailsBriefly: true, Remedy: readLog,
			Run: func(ctx context.Context) error { return checkCompared(ctx, a.spaces.list()...) },
		},
		{Name: "pools", Run: a.checkPools}, // The IPPools show it.
		{Name: "ready-file", AffectsReadiness: true, Condition: healthy, Reason: "NetworkNotReady", FailsBriefly: true, Run: a.network.CheckReadyFile},
		{Name: "network-pass", Condition: healthy, Reason: "NetworkOutdated", FailsBriefly: true, Run: a.network.CheckLastPass},
		{Name: "network", Run: a.network.Check}, // The TunnelEndpoint shows it.
		{Name: "addresses", Condition: healthy, Reason: "AddressConflict", Run: a.checkConflicts},
		{Name: "del-queue", Condition: healthy, Reason: "ReleaseFailed", Run: a.checkDelQueues},
	}, a.listHostChecks(networks)...)
}

// listHostChecks returns the checks of the machine. The agent cannot mend most of their failures, so none of them
// affects its readiness.
func (a *Agent) listHostChecks(networks *hostcheck.Networks) []report.Check {
	const often, seldom = 15 * time.Second, 30 * time.Second
	node := hostcheck.NodeView{Pods: a.cache.Pods, Network: func() podnetwork.Network { return a.reporter.PodNetwork() }, FindRecord: a.backend.defaultSpace.findRecord}
	links := &hostcheck.PodLinks{NodeView: node, Kernel: hostcheck.Kernel{}, Booted: hostcheck.BootTime(), Log: a.log}
	services := &hostcheck.Services{Target: config.KubernetesService(), Connect: sockets.Wire{}.Connect, Pods: a.cache.Pods}
	flannel := &hostcheck.Flannel{NodeView: node, IsSoleRouter: a.network.IsSoleRouter, ListRanges: kernel.ListNATRanges}
	dirs := []hostcheck.Dir{
		{Path: ledger.Dir(a.settings.LockFile), Loss: "no new pod gets an IP"},
		{Path: a.settings.StateDir, Loss: "the history of IPs has gaps, and no pod can end while the API server is unreachable"},
	}
	if path := a.settings.DirectKubeconfig; path != "" {
		dirs = append(dirs, hostcheck.Dir{Path: filepath.Dir(path), Loss: "the token expires with which pods start while the agent is down"})
	}
	checks := []report.Check{
		// The first report must not have the networks from before the agent knew its pods, or a full pool would seem to recover.
		{Name: "links", Reason: catalog.LinksBroken, Interval: report.EveryPass, HasStableText: true, Run: networks.Check},
		{
			Name: "conntrack", Reason: "ConntrackFull", Interval: often,
			Run: func(context.Context) error { return hostcheck.Conntrack(a.settings.Network.SysctlDir) },
		},
		{Name: "pod-links", Reason: "PodRouteLost", Interval: often, HasStableText: true, Run: links.Check},
		{Name: "services", Reason: "ServicesUnreachable", Interval: seldom, FailsBriefly: true, Run: services.Check},
		{
			Name: "host-ports", Reason: "HostPortRulesLost", Interval: seldom, HasStableText: true, FailsBriefly: true,
			Run: hostcheck.HostPorts{NodeView: node, ReadRules: hostcheck.ReadHostPortRules}.Check,
		},
		{Name: "flannel", Reason: "FlannelLeftovers", Interval: often, Run: flannel.Check},
		{Name: "bridges", Reason: string(audit.BridgeMismatch), Interval: often, FailsBriefly: true, Run: a.checkBridges},
		{
			Name: "disk", Reason: "DiskFull", Interval: seldom,
			Run: func(context.Context) error { return hostcheck.Disks(dirs) },
		},
		{
			Name: "runtime", Reason: "RuntimeNotFound", Interval: seldom, FailsBriefly: true, // A runtime that restarts removes its socket.
			Run: func(context.Context) error { return hostcheck.RuntimeSockets(a.settings.CRISockets()) },
		},
		{
			Name: "clock", Reason: "ClockSkew", Interval: seldom, FailsBriefly: true,
			Run: func(context.Context) error { return hostcheck.Clock(time.Now(), a.cluster.clock.Now()) },
		},
	}
	for i, check := range checks {
		checks[i].Condition = catalog.Find(check.Reason).Condition
	}
	return checks
}

// findRecord implements hostcheck.NodeView.FindRecord.
func (s *space) findRecord(ctx context.Context, addr netip.Addr) (r hostcheck.Record) {
	for _, e := range s.recovery.Cache.LastSeen() {
		slot, _ := e.Value.Slot(addr)
		if slot.Active.Node != s.node {
			continue
		}
		r.Slot = slot
		pools, _ := s.recovery.Cache.Store().Pools.List(ctx, datastore.Query{MayBeStale: true}) // the check reports a missing gateway
		for _, p := range pools {
			isUnchanged := p.Value.Generation <= 1 && !p.Value.Created.After(slot.Since)
			if p.Value.Spec.CIDR.Contains(addr) && p.Value.HasGateway() && isUnchanged {
				r.Gateway = p.Value.GatewayOf(e.Key)
			}
		}
	}
	return r
}

// checkBridges returns an error if the gateway of a bridge does not fit the node's blocks. The caches answer.
func (a *Agent) checkBridges(ctx context.Context) error {
	var node bridges.NodeRecords
	cached := datastore.Query{MayBeStale: true}
	for _, s := range a.spaces.list() {
		if s.recovery.Cache.ReadAt().IsZero() {
			continue // the API server would get the lists that the cache is about to make
		}
		pools, _ := s.recovery.Cache.Store().Pools.List(ctx, cached) // other checks report a cache that does not answer
		if !slices.ContainsFunc(pools, func(e datastore.Entry[string, pool.Pool]) bool { return subnets.HasGatewayPerBlock(e.Value) }) {
			continue
		}
		for _, e := range pools {
			node.Pools = append(node.Pools, e.Value)
		}
		for _, e := range s.recovery.Cache.LastSeen() {
			if e.Value.Affinity == block.Host(s.node) {
				node.Own = append(node.Own, e.Key)
			}
		}
		affinities, _ := s.recovery.Cache.Store().Affinities.List(ctx, cached)
		for _, e := range affinities {
			if e.Key.Owner != block.Host(s.node) && e.Value.State == datastore.Confirmed {
				node.OfOthers = append(node.OfOthers, e.Key.CIDR)
			}
		}
	}
	mismatches, err := node.Inspect()
	if len(mismatches) > 0 {
		return errors.New(mismatches[0])
	}
	return err
}

// checkCompared returns an error until the node's addresses in these spaces are compared with the store.
func checkCompared(ctx context.Context, spaces ...*space) error {
	for _, s := range spaces {
		if err := s.recovery.Compared.Wait(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// checkDelQueues returns an error if a queue cannot be read or written, or has given up a release.
func (a *Agent) checkDelQueues(context.Context) error {
	for _, q := range a.listQueues() {
		s, err := q.Stats()
		if err := errors.Join(err, q.Writable()); err != nil {
			return err
		}
		if s.Dead > 0 {
			return fmt.Errorf("%d releases have failed permanently, so their IP addresses stay allocated; the agent's log has the cause, and names their files", s.Dead)
		}
	}
	return nil
}

// newHoldsFunc returns a delqueue.Queue.Holds that answers from the caches of all spaces. isOf reports whether a queued
// release is about a record.
func (a *Agent) newHoldsFunc(isOf func(agentapi.Attachment, ipam.Allocation) bool) func(context.Context, agentapi.Attachment) (bool, error) {
	return func(ctx context.Context, key agentapi.Attachment) (bool, error) {
		if err := errors.Join(a.spaces.discoverIfDue(ctx), checkCompared(ctx, a.spaces.list()...)); err != nil {
			return false, err
		}
		return slices.ContainsFunc(a.spaces.list(), func(s *space) bool {
			return slices.ContainsFunc(s.recovery.ListCached(), func(h ipam.Allocation) bool { return isOf(key, h) })
		}), nil
	}
}

// checkPools returns an error if no pool serves the pods of this node. It does not check whether
// addresses are free.
func (a *Agent) checkPools(ctx context.Context) error {
	own, err := a.hostAddrs.List()
	if err != nil {
		return err
	}
	space := a.backend.defaultSpace.served
	return space.IPAM.Ready(ctx, ipam.AutoAssignRequest{
		Host: space.Self, HostLabels: space.ReadLabels, Use: pool.UseWorkload, HostAddrs: own,
	})
}

// checkConflicts returns an error if a pod of this node uses an address that is allocated to another owner. It names the
// pod, because no command can find one that was deleted by force.
func (a *Agent) checkConflicts(context.Context) error {
	conflicts := a.backend.nodeRecovery.ListConflicts()
	if len(conflicts) == 0 {
		return nil
	}
	if u := conflicts[0]; u.Type == block.VM {
		return fmt.Errorf("VM %s/%s may still use %s of its earlier network, which is allocated to another owner. Restart the VM", u.Owner.Namespace, u.Owner.VM, u.Addr)
	}
	return fmt.Errorf(`pod %s uses %s, which is allocated to another owner (conflicts on this node: %d). `+
		`Delete the pod. If it is deleted already, stop its sandbox on the node with "crictl stopp"`, conflicts[0].Owner.PodName(), conflicts[0].Addr, len(conflicts))
}
