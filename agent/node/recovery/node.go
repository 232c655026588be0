// SPDX-License-Identifier: Apache-2.0

// Package recovery protects the addresses of running pods after the store has lost records, or was restored.
//
// It watches for signs of a loss (space.go), lists what the node uses (uses.go), compares that with the store
// (compare.go) and records it again (record_uses.go). Meanwhile it keeps new pods out of the pools concerned
// (pool_gate.go), and away from the addresses that other nodes have yet to record (other_nodes.go, disputes.go).
// Package usage has the rules for a single record.
package recovery

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/agent/obs"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/warm"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// ReadyTimeout is the time for which an ADD waits for a comparison.
const ReadyTimeout = 3 * time.Second

// ErrRestored ends an ADD if the store turns out to be restored meanwhile. An address that such a
// store calls free may be in use here.
var ErrRestored = errors.New("the store has lost addresses of this node: the agent compares them first")

// Agent is what recovery needs from the node agent.
type Agent struct {
	Node     string
	Store    *datastore.Spaces
	Host     Host
	Cluster  Cluster
	Requests Requests
	Spaces   Spaces
	Sources  Sources
	Journal  Journal
	Report   func(obs.Adoption) // counts a result
}

// Host tells what runs on the node.
type Host interface {
	// WaitSynced waits until the cache and the node's pods are complete, and checks that the Node exists.
	WaitSynced(context.Context, *warm.Store) error
	Pods() []kube.PodState
	// PodNetwork returns the name of the network whose addresses the kubelet reports, or "" if they are not Allod's.
	PodNetwork() string
	// ListSandboxes returns the READY sandboxes by container ID, or an error if no runtime can tell.
	ListSandboxes(context.Context) (map[string]sweep.Sandbox, error)
	// IsStillUsed is a podrequest.StillUsedFunc.
	IsStillUsed(context.Context, agentapi.DelRequest, ipam.Holding) bool
}

// Cluster reads from the API server; kube.Reader implements it.
type Cluster interface {
	Fate(context.Context, block.Owner) (vmipam.Fate, error)
	// PodsOfSmallCluster returns all pods of the cluster. If there are more than limit it returns none, and false.
	PodsOfSmallCluster(ctx context.Context, limit int) ([]kube.PodState, bool, error)
	// FindPods reads all pods of the cluster, and returns those that match.
	FindPods(ctx context.Context, matches func(kube.PodState) bool) ([]kube.PodState, error)
}

// Requests keeps recovery in step with the CNI requests.
type Requests interface {
	LockHost(context.Context) (leave func(), err error) // takes the host lock, shared
	TakeTurn(context.Context, agentapi.Attachment) (leave func(), err error)
	IsDelQueued(agentapi.Attachment) (bool, error)
	HadDel(block.Owner) bool
	// DoubtDels is called after a loss, which may have brought back what a DEL has released.
	DoubtDels()
	// WithTimeout is context.WithTimeout, with more time while the API server is slow.
	WithTimeout(context.Context, time.Duration) (context.Context, context.CancelFunc)
}

// Spaces knows the address spaces.
type Spaces interface {
	// ListAllPools returns the pools of all spaces, from memory if it can.
	ListAllPools(context.Context) ([]pool.Pool, error)
	// OpenUsed makes the agent open each space in which the node may have addresses.
	OpenUsed(context.Context) error
}

// Sources lists the addresses in use that no pod reports; inuse.Node implements it.
type Sources interface {
	ListOwn(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error)
	ListOthers(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error)
}

// Node is the recovery of one node, in all its address spaces. Its methods are safe for concurrent use.
type Node struct {
	agent Agent
	adds  recentAdds

	mu     sync.Mutex
	spaces []*Space
}

// New returns a Node without address spaces.
func New(a Agent) *Node { return &Node{agent: a} }

func (n *Node) listSpaces() []*Space {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.spaces)
}

// NoteAdd must be called before each ADD. Its sandbox then has addresses that nobody reports yet.
func (n *Node) NoteAdd(containerID, podUID string) {
	n.adds.add(containerID, podUID, n.agent.Host.Pods)
}

// NotePod starts a comparison if p reports an unrecorded address that the last comparison could not know of.
func (n *Node) NotePod(p kube.PodState) {
	for _, s := range n.listSpaces() {
		if slices.ContainsFunc(s.adopter.listReportedLate(p), func(addr netip.Addr) bool { return !n.hasRecord(p, addr) }) {
			s.adopter.requestComparison()
		}
	}
}

// hasRecord reports whether a cache has addr for a sandbox of p.
func (n *Node) hasRecord(p kube.PodState, addr netip.Addr) bool {
	for _, s := range n.listSpaces() {
		for _, e := range s.Cache.LastSeen() {
			slot, _ := e.Value.Slot(addr)
			if slot.State == block.Allocated && slot.Active.ContainerID != "" && p.Is(slot.Active.PodUID) {
				return true
			}
		}
	}
	return false
}

// CountConflicts returns the number of addresses that are in use on the node and belong to another owner.
func (n *Node) CountConflicts() (sum int) {
	for _, s := range n.listSpaces() {
		sum += s.adopter.countConflicts()
	}
	return sum
}
