// SPDX-License-Identifier: Apache-2.0

// Package migrations has the common parts of all moves from another allocator: the plan of a command, and the status.
// Each allocator is a [Source] in a package below this one.
// docs/design/migration.md has the order of all writes.
//
// A Source looks first and plans only the missing steps, so a second run continues the first. The old
// allocator is closed before Allod hands out an address, and Allod is closed before the old allocator
// opens again (INV-1).
package migrations

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Source is an allocator from which addresses move to Allod.
type Source interface {
	// Plan looks at both sides, and returns the steps that are still missing. It changes neither side.
	Plan(ctx context.Context, r Request) (Plan, error)
	// Status compares both sides. It changes neither side.
	Status(ctx context.Context) (Status, error)
}

// Request is the operator's command.
type Request struct {
	Direction migration.Direction
	Nodes     []string // none: all
}

// Plan is the work of one command. No step may run while the plan has an obstacle.
type Plan struct {
	Obstacles []Obstacle
	Notes     []string // facts that stop nothing
	Steps     []Step
	Done      string // the state after the last step, and the operator's next command
}

// Obstacle is a reason to change nothing.
type Obstacle struct {
	Object string `json:"object"` // kind and name, "node worker-1"
	What   string `json:"what"`
	Action string `json:"action"`
}

// Step is a part of a plan. It may be interrupted anywhere, and it may run again.
type Step struct {
	Text string // in the imperative: "create IPPool a"
	Do   func(context.Context) error
}

// Refuse adds an obstacle.
func (p *Plan) Refuse(object, what, action string) {
	p.Obstacles = append(p.Obstacles, Obstacle{object, what, action})
}

// Note adds a note.
func (p *Plan) Note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// Add appends a step.
func (p *Plan) Add(text string, do func(context.Context) error) {
	p.Steps = append(p.Steps, Step{text, do})
}

// Status is the state of a move.
type Status struct {
	Source      string              `json:"source"`
	Direction   migration.Direction `json:"direction,omitempty"` // "": no move is under way
	Parts       []Part              `json:"parts"`
	Differences []Difference        `json:"differences"`
}

// Part is a node or a range. Each part has one allocator at a time.
type Part struct {
	Name   string         `json:"name"`
	State  State          `json:"state"`
	Ranges []netip.Prefix `json:"ranges"`
	InUse  int            `json:"inUse"`            // addresses with a live owner, on either side
	Booked int            `json:"booked"`           // addresses in use that Allod has recorded
	Detail string         `json:"detail,omitempty"` // explains the state
	// Stranded are the networks that still call the old allocator, although Allod has taken over.
	Stranded []string `json:"stranded,omitempty"`
}

// State says which allocator serves a part.
type State string

// The states.
const (
	Waiting  State = "waiting"  // the old allocator serves
	Closed   State = "closed"   // neither serves: a command was interrupted, and new pods wait
	Moved    State = "moved"    // Allod serves, and the way back is open
	Finished State = "finished" // Allod serves, and the old allocator is gone
	Unknown  State = "unknown"  // Detail says why
)

// Difference is an address on which the two sides disagree.
type Difference struct {
	Part string     `json:"part"`
	Addr netip.Addr `json:"address"`
	What string     `json:"what"`
	// Conflict is set if two live owners may have the address, or get it. Other differences are harmless.
	Conflict bool `json:"conflict"`
}

// Store is Allod's side of a move: a cluster or an embedded store.
type Store interface {
	Snapshot(ctx context.Context) (snapshot.Snapshot, error)
	// Apply stores pools and reservations, and admits the pools. With rehearse it only returns the
	// store's refusals.
	Apply(ctx context.Context, rehearse bool, objects ...v1alpha1.Object) error
	// Delete removes pools, with their unused blocks, and reservations. It refuses a pool with addresses.
	// An object that does not exist is no error.
	Delete(ctx context.Context, pools, reservations []string) error
	// MarkDeleted marks a pool of a cluster as deleted, also one with addresses. The pool stays until its blocks
	// are gone. A pool that does not exist is no error.
	MarkDeleted(ctx context.Context, pool string) error
	// Change calls fn with a client of the store.
	Change(ctx context.Context, fn func(context.Context, *ipam.Client) error) error
	// InSpace returns the Store whose Change works on another address space.
	InSpace(name string) Store
}
