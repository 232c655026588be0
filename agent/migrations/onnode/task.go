// SPDX-License-Identifier: Apache-2.0

// Package onnode is the part of a move from Flannel or host-local that needs a node's files and kernel.
// On a cluster it runs as root in a short-lived pod, which gets a [Task] and ends with a [Report]. On one
// host the operator's command calls it.
//
// Every task looks first, and makes only the missing writes. It must not know other nodes.
package onnode

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/flannel"
	"github.com/allod/allod/agent/migrations/hostlocal"
)

// Action is the work of a Task.
type Action string

// The actions. The last three belong to the finish of a move, in this order.
const (
	Look     Action = "look"      // changes nothing
	Move     Action = "move"      // from the old allocator to Allod
	Back     Action = "back"      // from Allod to the old allocator
	HandOver Action = "hand-over" // gives Flannel's link to the node agent
	Reroute  Action = "reroute"   // removes Flannel's other routes
	Clean    Action = "clean"     // removes the remains of the old allocator
)

// Task is an order for one node.
type Task struct {
	Action Action `json:"action"`
	// Direction must be that of the cluster's migration.Record, or the node refuses to change anything.
	Direction migration.Direction `json:"direction,omitempty"`
	Network   string              `json:"network,omitempty"` // only on one host; "": its only network
	Flannel   *Flannel            `json:"flannel,omitempty"` // nil: the source is host-local
	// References has the entries for ipv4Pools or ipv6Pools, by the name of each pool that has ranges.
	References map[string][]string `json:"references,omitempty"`
	// Mounts has the host's path for each directory of the agent's container. The agent's settings name those directories.
	Mounts map[string]string `json:"mounts,omitempty"`
}

// Flannel has the facts of a cluster with Flannel.
type Flannel struct {
	flannel.Config
	Subnets []netip.Prefix `json:"subnets"` // of the node
	// Shared is set if the subnets are blocks of pools for all nodes. Otherwise each subnet is a pool.
	Shared bool `json:"shared,omitempty"`
}

// Source returns the name of the old allocator.
func (t Task) Source() string {
	if t.Flannel != nil {
		return migration.Flannel
	}
	return migration.HostLocal
}

// Report is the state of a node after a task.
type Report struct {
	Error string           `json:"error,omitempty"` // why the task failed
	State migrations.State `json:"state,omitempty"`
	// Settled is set if neither Move nor Back would write anything to reach State.
	Settled bool `json:"settled,omitempty"`
	// Native is set if the node has Allod's own network, and nothing to move.
	Native      bool                    `json:"native,omitempty"`
	Multus      bool                    `json:"multus,omitempty"`  // Multus calls the network
	Network     string                  `json:"network,omitempty"` // its name
	Ranges      []hostlocal.Range       `json:"ranges,omitempty"`
	InUse       int                     `json:"inUse,omitempty"`
	Booked      int                     `json:"booked,omitempty"`
	Guessed     int                     `json:"guessed,omitempty"`     // see hostlocal.Comparison
	Obstacles   []migrations.Obstacle   `json:"obstacles,omitempty"`   // to Move and to the finish
	Differences []migrations.Difference `json:"differences,omitempty"` // conflicts first
	Omitted     int                     `json:"omitted,omitempty"`     // further differences
	Neighbours  []Neighbour             `json:"-"`                     // only on one host
}

// Neighbour is a range of another network of the host, in a subnet that overlaps one of the migrated network.
type Neighbour struct {
	// Range has no spans if the network names the subnet's pool, and has no old configuration.
	hostlocal.Range
	Network string
	// UsesHostLocal is set if host-local still allocates for the network. Otherwise the network needs the pool.
	UsesHostLocal bool
}

// maxReport is the kubelet's limit for the termination message of a container.
const maxReport = 4096

// Text returns r as JSON that fits into a termination message. To make it fit, it drops differences and then
// obstacles, but keeps the first of each.
func (r Report) Text() []byte {
	const longestError = 1000
	r.Error = strings.ToValidUTF8(r.Error[:min(len(r.Error), longestError)], "")
	r.Differences = slices.Clone(r.Differences)
	for {
		text, _ := json.Marshal(r) // all fields can be encoded
		switch n := len(r.Differences); {
		case len(text) <= maxReport:
			return text
		case n > 1:
			keep := min(n-1, maxReport/64) // each difference takes at least 64 bytes
			r.Differences = r.Differences[:keep]
			r.Omitted += n - keep
		case len(r.Obstacles) > 1:
			r.Obstacles = r.Obstacles[:len(r.Obstacles)-1]
		default:
			r = Report{Error: "the node's report is too long; does its network have dozens of ranges?"}
		}
	}
}
