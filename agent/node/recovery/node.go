// SPDX-License-Identifier: Apache-2.0

// Package recovery protects the addresses of running pods after the store has lost records, or was restored.
//
// The node's ledger says which sandbox has which address, and the CNI requests keep it up to date (recorder.go). The
// package watches for signs of a loss (space.go), compares the ledger with the store (compare.go, decide.go) and records
// the addresses again (record_entries.go, record_uses.go). Meanwhile it keeps new pods out of the pools concerned
// (pool_gate.go), and away from the addresses that pods report without a record (reports.go, other_nodes.go).
package recovery

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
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
	Host     HostInspector
	Cluster  Reader
	Requests Requests
	Spaces   Spaces
	Sources  Sources
	Networks *inuse.Networks
	Ledger   *ledger.Ledger
	Report   func(monitoring.Adoption) // counts a result
	// MayHaveLink is sweep.Allocation.MayHaveLink for an entry.
	MayHaveLink func(ledger.Entry) bool
}

// HostInspector tells what runs on the node.
type HostInspector interface {
	// WaitSynced waits until the cache and the node's pods are complete, and checks that the Node exists.
	WaitSynced(context.Context, *storecache.Store) error
	Pods() []kube.PodState
	SelectPods(matches func(kube.PodState) bool) []kube.PodState
	// NamespaceLabels returns nil if the labels are unknown.
	NamespaceLabels(ctx context.Context, name string) map[string]string
	// PodNetwork returns the name of the network whose addresses the kubelet reports, or "" if they are not Allod's.
	PodNetwork() string
	// ListSandboxes returns all sandboxes by container ID, or an error if no runtime can tell.
	ListSandboxes(context.Context) (map[string]sweep.Sandbox, error)
	SandboxFinder
}

// Reader reads from the API server; kube.Reader implements it.
type Reader interface {
	vmipam.LiveReader
	// PodsOfSmallCluster returns all pods of the cluster. If there are more than limit it returns none, and false.
	PodsOfSmallCluster(ctx context.Context, limit int) ([]kube.PodState, bool, error)
	ReadPod(ctx context.Context, namespace, name string) (kube.PodState, error)
	ListLaunchers(ctx context.Context, namespace, vmiUID string) ([]kube.PodState, error)
	ReadGuest(ctx context.Context, namespace, name string) (vmipam.Instance, kept.Run, error)
	ReadNode(ctx context.Context, name string) owner.Presence
}

// Requests keeps recovery in step with the CNI requests.
type Requests interface {
	LockHost(context.Context) (leave func(), err error) // takes the host lock, shared
	TakeTurn(context.Context, agentapi.Attachment) (leave func(), err error)
	IsDelQueued(agentapi.Attachment) (bool, error)
	IsInFlight(block.Attachment) bool
	// HurrySweep is called after a comparison, which may have met the records of ended sandboxes.
	HurrySweep()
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

// Sources lists the addresses in use that no pod reports; inuse.NodeSources implements it.
type Sources interface {
	ListOwn(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error)
	ListOthers(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error)
}

// Coordinator is the recovery of one node, in all its address spaces. Its methods are safe for concurrent use.
type Coordinator struct {
	agent Agent

	mu     sync.Mutex
	spaces []*Space
}

// New returns a Node without address spaces.
func New(a Agent) *Coordinator { return &Coordinator{agent: a} }

func (c *Coordinator) listSpaces() []*Space {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spaces)
}

// ListConflicts returns the addresses that are in use on the node and belong to another owner, the lowest first.
func (c *Coordinator) ListConflicts() (uses []usage.Use) {
	for _, s := range c.listSpaces() {
		uses = append(uses, s.adopter.listConflicts()...)
	}
	slices.SortFunc(uses, func(x, y usage.Use) int { return x.Addr.Compare(y.Addr) })
	return uses
}

// CountConflicts returns the length of ListConflicts.
func (c *Coordinator) CountConflicts() int { return len(c.ListConflicts()) }
