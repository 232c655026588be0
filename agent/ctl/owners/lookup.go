// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// existenceLookup tells which pods, nodes, VMs and keepers exist.
type existenceLookup interface {
	gc.OwnerLookup
	gc.VMLookup
	gc.KeeperLookup
	gc.SandboxLookup
	// Used yields the pods that use addresses.
	Used() iter.Seq[ownerlookup.Pod]
	// Live asks the API server again. It is nil if nothing is known of any owner: then no
	// address counts as leaked.
	Live() *ownerlookup.Live
}

// Lookup tells whether the owners of addresses exist. It implements audit.ObjectLookup.
type Lookup struct {
	existenceLookup
	// Unknown says why no owner is known; "" if owners are known.
	Unknown string
	// Refusal says why the account could not read some or all pods and nodes.
	Refusal error
	// These say why some pods, VMs, keepers or stuck pods are not known.
	podFault, vmFault, keeperFault, sandboxFault error
	instances                                    map[VMName]vmipam.Instance
	LoadBalancers                                LoadBalancers
}

// VMFault implements audit.ObjectLookup.
func (l Lookup) VMFault() error { return l.vmFault }

// KeeperFault says why keepers are not known although pods are.
func (l Lookup) KeeperFault() error { return l.keeperFault }

// Instance implements audit.ObjectLookup.
func (l Lookup) Instance(of block.Owner) vmipam.Instance {
	return l.instances[VMName{of.Namespace, of.VM}]
}

// Ended returns when a pod ended. Only the results of Read know that; otherwise it returns the zero time.
func (l Lookup) Ended(h owner.Holder) time.Time {
	if some, ok := l.Partial(); ok {
		return some.Ended(h)
	}
	return time.Time{}
}

// Partial returns the pods that Read has looked up one by one. It returns false if o is not a result of Read,
// or if the pods are not known.
func (l Lookup) Partial() (*ownerlookup.Partial, bool) {
	some, ok := l.existenceLookup.(*ownerlookup.Partial)
	return some, ok
}

// ListedNodes returns the nodes that ReadAll has listed. It returns nil if the account may not list them.
func (l Lookup) ListedNodes() []ownerlookup.NodeSummary {
	if all, ok := l.existenceLookup.(*ownerlookup.Cache); ok {
		return all.Nodes()
	}
	return nil
}

// WhyIncomplete says why pods, their sandboxes, VMs, keepers or Services are not known; "" if all are.
func (l Lookup) WhyIncomplete() string {
	if err := errors.Join(l.podFault, l.vmFault, l.keeperFault, l.sandboxFault, l.LoadBalancers.fault); err != nil {
		return output.OneLine(err)
	}
	return l.Unknown
}

// Unknown returns a Lookup that knows no owner, for the reason why.
func Unknown(why string) Lookup { return Lookup{existenceLookup: noLookup{}, Unknown: why} }

// EmbeddedKnowsNoPods is the value of Lookup.Unknown for an embedded store.
const EmbeddedKnowsNoPods = `an embedded store knows no pods; "allod-agent release --stopped --dry-run" says which containers have stopped`

// Read looks up the owners of some addresses, one by one. s must have been read from st before, so that an
// owner that is missing now was deleted, and is not merely new (case D1). What the account may not read stays unknown.
//
// A tunnel address is kept as long as other addresses are in use on its node. So for a tunnel address Read
// also looks up the owners of all addresses on that node.
func Read(ctx context.Context, st store.Store, s snapshot.Snapshot, holders []owner.Holder) (Lookup, error) {
	if len(holders) == 0 {
		return Unknown(""), nil
	}
	c, ok := st.Cluster()
	if !ok {
		return Unknown(EmbeddedKnowsNoPods), nil
	}
	tunnelNodes := map[string]bool{}
	for _, h := range holders {
		if ipam.RulesOf(h.Type).Owner == ipam.OwnerNode {
			tunnelNodes[h.Node] = true
		}
	}
	if len(tunnelNodes) > 0 {
		onNodes := FindAllocations(s, func(l gc.Leak) bool { return tunnelNodes[l.Slot.Active.Node] || tunnelNodes[l.Slot.Alternate.Node] })
		holders = slices.Concat(holders, HoldersOf(onNodes))
	}
	existence, err := ownerlookup.ReadPermitted(ctx, c.Config, holders)
	if err != nil {
		return Lookup{}, c.Diagnose(err)
	}
	o := Lookup{existenceLookup: existence, Refusal: existence.Refusal(), vmFault: existence.VMFault(), keeperFault: existence.KeeperFault()}
	if slices.ContainsFunc(holders, o.isUnknown) { // The node of a pod that exists does not matter.
		o.podFault = o.Refusal
	}
	o.sandboxFault = existence.ReadStuckPods(ctx, holders)
	o, err = WithServices(ctx, c, o, slices.ContainsFunc(holders, isService))
	if err != nil {
		return o, err
	}
	return withInstances(ctx, c, o, holders)
}

// isUnknown reports whether it is unknown if the pod, VM or node of h exists.
func (l Lookup) isUnknown(h owner.Holder) bool {
	switch {
	case owner.IsPod(h.Type):
		return h.Pod != "" && l.Owners(h)[0] == owner.Unknown
	case h.Type == block.VM:
		return l.VM(h.Owner).Is == owner.Unknown
	}
	return h.Node != "" && l.Node(h.Node) == owner.Unknown
}

// ReadAll lists all pods and nodes. It lists the VMs, and the keepers of a kind, only if one of them has an
// address in any address space of s. visit may be nil; see ownerlookup.ListAndVisit.
func ReadAll(ctx context.Context, st store.Store, s snapshot.Snapshot, p *output.Progress, visit func(metav1.Object)) (Lookup, error) {
	c, ok := st.Cluster()
	if !ok {
		return Unknown(EmbeddedKnowsNoPods), nil
	}
	k, err := ownerlookup.ListAndVisit(ctx, c.Config, func(n int) { p.Count("reading pods: %d", n) }, visit)
	if store.IsForbidden(err) {
		o := Unknown(err.Error())
		o.Refusal = err
		return o, nil
	}
	if err != nil {
		return Lookup{}, c.Diagnose(err)
	}
	o := Lookup{existenceLookup: k}
	vms := s.WhereInAllSpaces(block.Slot.OfVM)
	if len(vms) > 0 {
		o.vmFault = k.ListVMs(ctx)
	}
	o.keeperFault = k.ListKeepers(ctx, HoldersAt(s.WhereInAllSpaces(owner.Outlives)))
	hasGonePod := func(slot block.Slot) bool {
		isGone := func(o block.Owner) bool {
			return k.Owners(owner.Holder{Type: block.Workload, Owner: o})[0] == owner.Absent
		}
		return isGone(slot.Active) || isGone(slot.Alternate)
	}
	o.sandboxFault = k.ReadStuckPods(ctx, HoldersAt(s.WhereInAllSpaces(hasGonePod)))
	migrating := slices.DeleteFunc(vms, func(at snapshot.Place) bool { return !at.Slot.Alternate.HasPod() })
	return withInstances(ctx, c, o, HoldersAt(migrating))
}

// noLookup knows no pod, node or VM.
type noLookup struct{}

func (noLookup) Node(string) owner.Presence { return owner.Unknown }

func (noLookup) Owners(of ...owner.Holder) []owner.Presence { return make([]owner.Presence, len(of)) }

func (noLookup) VM(block.Owner) owner.VM { return owner.VM{} }

func (noLookup) Keeping(owner.Holder) owner.Keeping { return owner.Keeping{} }

func (noLookup) StuckPods(string) gc.StuckPods { return gc.StuckPods{} }

func (noLookup) Live() *ownerlookup.Live { return nil }

func (noLookup) Used() iter.Seq[ownerlookup.Pod] { return func(func(ownerlookup.Pod) bool) {} }

// ReadWithUsers looks up the owners of places, and also the pods whose primary IP is one of these addresses,
// if the account may search all namespaces for them.
func ReadWithUsers(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, places []snapshot.Place) (Lookup, error) {
	of := HoldersAt(places)
	var refusal error
	for _, at := range places {
		users, err := ownerlookup.Users(ctx, c.Config, at.Addr)
		if store.IsForbidden(err) {
			refusal = err
			break
		}
		if err != nil {
			return Lookup{}, c.Diagnose(err)
		}
		for _, u := range users {
			of = append(of, owner.Holder{Type: block.Workload, Owner: block.Owner{Namespace: u.Namespace, Pod: u.Name, Node: u.Node}})
		}
	}
	o, err := Read(ctx, c, s, of)
	o.Refusal = cmp.Or(o.Refusal, refusal)
	return o, err
}
