// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/tunnel/kernel"
	"github.com/allod/allod/vmipam"
)

// newClusterBackend returns a Backend that uses the API server of the configured kubeconfig.
func (m DirectMode) newClusterBackend(c plugin.Conf, queue func(node string) *delqueue.Queue, log *slog.Logger) (agentapi.Backend, error) {
	cfg, err := auth.ReadKubeconfig(c.Datastore.Kubeconfig, "allod-agent/"+m.Version+" (direct)")
	if err != nil {
		return nil, kubeconfigError(err)
	}
	pace := apiclient.NewPace()
	cfg.Wrap(pace.Watch)
	pace.CheckHealth = apiclient.CheckHealth(cfg)
	if m.CallLog != "" {
		if err := apiclient.LogCalls(cfg, m.CallLog); err != nil {
			log.Warn("calls are not logged", "err", err) // the request is served without the log
		}
	}
	bound, err := auth.BoundNode(cfg)
	if err != nil {
		return nil, kubeconfigError(err)
	}
	name, errName := resolveNodeName(c.NodeName, bound, c.Datastore.Kubeconfig)
	store, err := kubestore.New(cfg, kubestore.Options{Log: log})
	if err != nil {
		return nil, kubeconfigError(err)
	}
	reader, err := kube.NewReader(cfg)
	if err != nil {
		return nil, kubeconfigError(err)
	}
	bootID, err := ledger.ReadBootID(c.LockFile)
	if err != nil {
		return nil, err
	}
	stateDir := cmp.Or(c.StateDir, hostpaths.DefaultStateDir)
	dels := queue(name)
	dels.Refusal = apiclient.Refusal
	b := directNode{
		name: name, stateDir: stateDir, space: c.AddressSpace, netns: c.Netns,
		store: store.Store().Spaces, clock: store, objects: reader, live: reader, readPod: reader.ReadPod, claims: reader.Claims,
		machine: machine{bootID: bootID, addrs: serve.HostAddrs, podLink: kernel.PodLink, look: containers.Look, namespaceAt: containers.NamespaceAt},
		permits: newPodCIDRCheck(name, reader, reader.WholeNode, cfg).checkAddress,
		history: journal.NewRecorder(journal.OfNode(stateDir, c.LockFile), log), withTimeout: pace.WithTimeout, log: log,
	}.newServer(serve.HostLock{Path: c.LockFile}, dels)
	b.Lacks = func(ctx context.Context) error { return errors.Join(auth.CheckCredential(ctx, cfg), dels.Writable()) }
	if errName != nil {
		// The node's name is not known, so the DEL searches the blocks of every node for the
		// attachment.
		return serve.Refusing{Why: errName, Release: b.Del}, nil
	}
	return b, nil
}

// directNode has what direct mode knows of its node and the cluster.
type directNode struct {
	name        string
	stateDir    string
	space       string // of the request's network
	netns       string // the path of the request's network namespace
	store       *datastore.Spaces
	clock       clock.PassiveClock // of the store
	objects     podrequest.ObjectReader
	live        podrequest.LiveReader
	readPod     func(ctx context.Context, namespace, name string) (kube.PodState, error)
	claims      podattach.Claims
	machine     machine
	permits     func(context.Context, ipam.Assignment) error
	history     *journal.Recorder
	withTimeout timeLimiter
	log         *slog.Logger
}

// timeLimiter is context.WithTimeout, or apiclient.Pace.WithTimeout.
type timeLimiter = func(context.Context, time.Duration) (context.Context, context.CancelFunc)

// newServer returns the server for one request.
func (n directNode) newServer(lock serve.HostLock, dels *delqueue.Queue) *serve.Server {
	if n.space != "" {
		markSpacesUsed(n.stateDir)
	}
	entries := ledger.New(lock.Path, n.stateDir, n.machine.bootID, n.log)
	return &serve.Server{
		Node: n.name, Locks: serve.Exclusive{Host: lock}, Ledger: directLedger{entries},
		Spaces: &directSpaces{node: n, access: serve.NewSpaceAccess(n.store), entries: entries, dels: dels},
		Queue:  dels, History: n.history, Timeout: addTimeout, WithTimeout: n.withTimeout,
	}
}

// directSpaces implements serve.Spaces.
type directSpaces struct {
	node    directNode
	access  *serve.SpaceAccess
	entries *ledger.Ledger
	dels    *delqueue.Queue
}

func (all *directSpaces) ListUsed(ctx context.Context, _ *agentapi.DelRequest) ([]string, error) {
	n := all.node
	if n.space == "" && !hasUsedSpaces(n.stateDir) {
		return []string{""}, nil
	}
	names, err := n.store.WithBlocks(ctx, n.name)
	return append([]string{""}, names...), err
}

func (all *directSpaces) Open(space string) *serve.Space {
	n, tables := all.node, all.access.Store.Open(space)
	recorder := &recovery.Recorder{
		Node: n.name, Space: space, Ledger: all.entries, Load: all.entries.Load, Store: tables,
		ReadPod: n.readPod, IsCurrent: n.isCurrent, Sandboxes: n.machine,
		GuestIPs: recovery.GuestIPFinder{Store: n.store, ListAllPools: inuse.Finder{Spaces: n.store}.ListAllPools},
	}
	recorder.Recheck = func(ctx context.Context, _ recovery.Failure) bool { return n.endReleasedEntries(ctx, recorder) }
	recorder.NewGuard = func(who recovery.Applicant) *ipam.Guard { return n.newGuard(all, recorder, who) }
	guard := recorder.NewGuard(recovery.Applicant{})
	lib := ipam.New(tables, ipam.Options{Clock: n.clock, CleanupTimeout: cleanupTimeout, Guard: guard, Changed: n.history.ChangedIn(space)})
	recorder.IPAM = lib
	pods := &clusterPods{recorder: recorder, attacher: podattach.Attacher{
		Pods: podrequest.Reader{Node: n.name, Objects: n.objects, Reservations: tables.Reservations, Live: n.live, Log: n.log},
		IPAM: lib, VMs: vmipam.New(lib, tables, n.log), Claims: n.claims, Clock: n.clock, Log: n.log,
	}}
	s := newClusterSpace(pods, all, all.access)
	s.IsDelQueued = all.dels.Has
	if space == "" { // The host's addresses and routes belong to the default space.
		pods.podLink, s.HostAddrs, s.Permits = n.machine.podLink, n.machine.addrs, n.permits
	}
	return s
}

// isCurrent is a recovery.Recorder.IsCurrent. The runtime removes the network namespace of a sandbox that it has given up.
func (n directNode) isCurrent(ctx context.Context, other ledger.Entry) bool {
	if _, err := n.machine.namespaceAt(n.netns); err == nil {
		return false
	}
	onInterfaces, _ := n.machine.listOutside(ctx, 0)
	return slices.ContainsFunc(onInterfaces, other.Has)
}

// endReleasedEntries is a recovery.Recorder.Recheck.
func (n directNode) endReleasedEntries(ctx context.Context, recorder *recovery.Recorder) bool {
	hasEnded, err := recorder.EndReleasedEntries(ctx, func(ctx context.Context) ([]netip.Addr, bool) { return n.machine.listOutside(ctx, 0) })
	if err != nil {
		n.log.WarnContext(ctx, "this node's ledger may have entries of sandboxes that have ended", "err", err)
	}
	return hasEnded
}

// newGuard returns the Guard of an applicant. A pod from another plugin has no entry, and direct
// mode may not list pods. So it also avoids the addresses on the interfaces of the node's containers, which it reads once.
//
// A container does not show its network. A named address space is isolated, so there an interface without an entry is taken
// to be on another network, and does not keep a static address from the applicant. Any other address can be skipped in doubt.
func (n directNode) newGuard(all serve.Spaces, recorder *recovery.Recorder, who recovery.Applicant) *ipam.Guard {
	listUsed := func(ctx context.Context) []netip.Addr {
		var elsewhere []ipam.Allocation
		_ = serve.ForEachUsed(ctx, all, func(s *serve.Space) error { // without these records more addresses are withheld
			if s.Name == recorder.Space {
				return nil
			}
			held, err := s.IPAM.HostAllocations(ctx, n.name)
			elsewhere = append(elsewhere, held...)
			return err
		})
		used := n.machine.listContainerAddresses(ctx, elsewhere)
		if recorder.Space != "" {
			return slices.DeleteFunc(used, who.AsksFor)
		}
		return used
	}
	var once sync.Once
	var used []netip.Addr
	return &ipam.Guard{
		Withheld: func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
			once.Do(func() { used = listUsed(ctx) })
			ofEntries, err := recorder.ListWithheld(ctx, who, cidr, uid)
			return slices.Concat(ofEntries, used), errors.Join(err, context.Cause(ctx))
		},
		IsDisputed: func(ctx context.Context, h ipam.Allocation, isNeeded bool) (bool, error) {
			return recorder.IsKeptFrom(ctx, who, h, isNeeded)
		},
	}
}

// listContainerAddresses returns the addresses on the interfaces of the node's containers, except for those that
// one of the allocations records.
func (m machine) listContainerAddresses(ctx context.Context, except []ipam.Allocation) []netip.Addr {
	var ids []string
	for _, held := range except {
		ids = append(ids, held.Active.ContainerID)
	}
	seen, _ := m.look(ctx, ids) // a container that cannot be read is protected by its record
	return listUnrecorded(seen.Interfaces, except)
}

// listUnrecorded returns the addresses of the containers' interfaces that none of the allocations records.
func listUnrecorded(interfaces []containers.Interface, allocations []ipam.Allocation) (addrs []netip.Addr) {
	for _, i := range interfaces {
		isRecorded := slices.ContainsFunc(allocations, func(h ipam.Allocation) bool { return h.Addr == i.Addr && direct.IsRecordedFor(i, h.Active) })
		if !i.OnHost && !isRecorded {
			addrs = append(addrs, i.Addr)
		}
	}
	return addrs
}

// kubeconfigError returns the error for a kubeconfig that cannot be used. The runtime tries again, because
// the installation may write the file soon.
func kubeconfigError(err error) error {
	details := ""
	if errors.Is(err, auth.ErrNoKubeconfig) {
		details = "the installation writes it; or set ipam.datastore.kubeconfig, or datastore type \"bolt\""
	}
	return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error(), Details: details}
}

// resolveNodeName returns the name of this node. bound is the node that the token is bound to, which the API
// server confirms. If the configured name differs, the configuration or the kubeconfig comes from a copied
// image or a renamed node. That is an error, because addresses that are assigned under a wrong name would be
// released while they are in use (case D4). It is also an error if neither name exists. With an error, name is
// "", because either name may be the wrong one.
func resolveNodeName(configured, bound, kubeconfig string) (name string, err error) {
	switch {
	case bound == "" && configured == "":
		return "", &agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     fmt.Sprintf("no node name: the credential in %s is not bound to a node", kubeconfig),
			Details: "use a node-bound token (TokenRequest with boundObjectRef of kind Node), or set ipam.nodeName to the name of the Node object",
		}
	case bound != "" && configured != "" && bound != configured:
		return "", &agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     fmt.Sprintf("ipam.nodeName is %q, but the token in %s belongs to node %q", configured, kubeconfig, bound),
			Details: "leave ipam.nodeName out, or correct it, or give this node a kubeconfig of its own",
		}
	case bound != "":
		return bound, nil
	}
	return configured, nil
}
