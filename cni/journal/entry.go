// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"net/netip"
	"time"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Event is the type of an Entry. Readers ignore the types that they do not know.
type Event string

// The types of entries.
const (
	Allocated  Event = "allocated"
	Released   Event = "released"
	Reassigned Event = "reassigned" // the IP stays allocated, and another sandbox uses it
	Retained   Event = "retained"   // the IP stays allocated without a sandbox, for a VM or the next pod
	Shared     Event = "shared"     // the target pod of a VM's migration has the IP too
	Refused    Event = "refused"    // an ADD has failed
	Started    Event = "started"    // the journal begins
	Gap        Event = "gap"        // entries between Since and Time are lost
)

// Entry is one line of a journal.
type Entry struct {
	Time  time.Time  `json:"time"`
	Event Event      `json:"event"`
	Addr  netip.Addr `json:"addr,omitzero"`
	Pool  string     `json:"pool,omitempty"`
	// AddressSpace is empty for the default address space.
	AddressSpace string `json:"addressSpace,omitempty"`
	Holder
	// Since is the time of the allocation, from the store. A release is therefore useful without the entry of its
	// allocation.
	Since time.Time `json:"since,omitzero"`
	Why   Cause     `json:"why,omitempty"`
	Error string    `json:"error,omitempty"` // of a refusal
	// Refusal is zero if the cause of a refusal is unknown, as in the entries of 04ad5e65.
	Refusal problem.Cause `json:"refusal,omitzero"`
}

// Holder describes who has an address.
type Holder struct {
	Type        block.Type `json:"type,omitempty"`
	Owner       string     `json:"owner,omitempty"` // for people, for example "pod shop/web-0"
	Namespace   string     `json:"namespace,omitempty"`
	Pod         string     `json:"pod,omitempty"`
	PodUID      string     `json:"podUID,omitempty"`
	ContainerID string     `json:"containerID,omitempty"`
	IfName      string     `json:"ifName,omitempty"`
	Network     string     `json:"network,omitempty"`
	Node        string     `json:"node,omitempty"`
	Claim       string     `json:"resourceClaim,omitempty"`
}

// HolderOf returns the active owner of an allocated address, or the last owner of a cooling one.
func HolderOf(s block.Slot) Holder {
	o := s.Active
	h := Holder{
		Type: s.Type, Owner: s.Owner().String(), Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID,
		ContainerID: o.ContainerID, IfName: o.IfName, Network: o.Network, Node: o.Node, Claim: o.Claim,
	}
	if s.Owner().Kind == block.KindHandle && o.ContainerID != "" {
		h.Owner = "container " + o.ContainerID[:min(len(o.ContainerID), shortID)]
	}
	return h
}

// shortID is the length of a container ID as container runtimes print it.
const shortID = 12

// describeChange returns the entry for a change, without its time and cause. It returns false if the same
// sandboxes have the address as before.
func describeChange(c ipam.Change) (Entry, bool) {
	slot := c.After
	var event Event
	switch {
	case c.Before.State != block.Allocated:
		event = Allocated
	case c.After.State != block.Allocated:
		event = Released
		slot = c.Before
	case !c.After.Since.Equal(c.Before.Since): // released and allocated again in one write
		event = Allocated
	case HolderOf(c.Before).isSameSandbox(HolderOf(c.After)):
		hasNewTarget := c.After.Alternate.HasPod() && c.After.Alternate.ContainerID != c.Before.Alternate.ContainerID
		if !hasNewTarget {
			return Entry{}, false
		}
		event = Shared
		slot.Active = slot.Alternate
	case c.After.Outlives() && c.After.Active.Node == "":
		event = Retained
	default:
		event = Reassigned
	}
	return Entry{Event: event, Addr: c.Addr, Pool: c.Pool, Holder: HolderOf(slot), Since: slot.Since}, true
}

func (h Holder) isSameSandbox(other Holder) bool {
	other.Type = h.Type // An address can become sticky while it is in use.
	return h == other
}

// Cause says which operation has made a change.
type Cause string

// The causes of changes.
const (
	ByADD       Cause = "ADD"
	ByDEL       Cause = "DEL"
	ByQueuedDEL Cause = "queued DEL"
	ByGC        Cause = "GC"
	BySweep     Cause = "sandbox gone without DEL"
	ByRecovery  Cause = "in use but not recorded"
	ByTunnel    Cause = "tunnel"
	ByMigration Cause = "VM migration"
	BySticky    Cause = "sticky annotation"
	ByPrepare   Cause = "DRA prepare"
	ByUnprepare Cause = "DRA unprepare"
	ByOperator  Cause = "operator command"
)

type causeKey struct{}

// WithCause returns a context whose changes are recorded with this cause. If ctx has a cause already, that one
// stays: the sweep, for example, releases some addresses through the code of a DEL.
func WithCause(ctx context.Context, c Cause) context.Context {
	if causeOf(ctx) != "" {
		return ctx
	}
	return context.WithValue(ctx, causeKey{}, c)
}

func causeOf(ctx context.Context) Cause {
	c, _ := ctx.Value(causeKey{}).(Cause)
	return c
}
