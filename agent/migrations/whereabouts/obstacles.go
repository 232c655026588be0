// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam/pool"
)

// maxNotes limits the differences that a plan prints for one range.
const maxNotes = 10

// reviewForward returns a plan without steps: all obstacles to a move forward, and the notes.
func (w *world) reviewForward() migrations.Plan {
	plan := migrations.Plan{Obstacles: slices.Clone(w.unparsable)}
	if len(w.networks) > 0 {
		w.reviewAllod(&plan)
	}
	for _, n := range w.networks {
		w.reviewNetwork(&plan, n)
	}
	nodes := map[string]bool{}
	var guests, claims []string
	for _, r := range w.rangesInUse() {
		w.reviewRange(&plan, r)
		c := w.compareRange(r)
		maps.Copy(nodes, c.nodes)
		guests = append(guests, c.describeMigratedGuests()...)
		claims = append(claims, w.describeClaims(r)...)
		plan.Obstacles = append(plan.Obstacles, c.obstacles...)
		toNote := filter(c.differences, func(d migrations.Difference) bool { return !d.Conflict })
		for _, d := range toNote[:min(len(toNote), maxNotes)] {
			plan.Note("%s: %s", d.Addr, d.What)
		}
		if more := len(toNote) - maxNotes; more > 0 {
			plan.Note(`range %s: "%s migrate status" lists %d more such addresses`, r, w.program, more)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if !w.agents[node] && w.findNotReadyNode(node) == "" && !slices.Contains(w.offNodes, node) {
			plan.Refuse("node "+node, "it has pods with addresses of whereabouts, and no running agent of Allod",
				"install Allod on the node (docs/install.md#install-beside-another-cni-plugin)")
		}
	}
	w.reviewIPPools(&plan)
	for _, name := range slices.Sorted(maps.Keys(w.pods)) {
		if w.pods[name].unread {
			plan.Note("the network-status of pod %s does not parse: only the IPPools tell its addresses", name)
		}
	}
	noteWithAdvice(&plan, guests, adviceOnGuests)
	noteWithAdvice(&plan, claims, adviceOnClaims)
	return plan
}

func (w *world) reviewAllod(plan *migrations.Plan) {
	w.refuseUnreadable(plan)
	const why = "whereabouts has spread the addresses of each block over many nodes, and a range may have fewer blocks than nodes"
	cfg := w.allod.Settings()
	if cfg.StrictAffinity {
		plan.Refuse("IPAMConfiguration default", "strictAffinity is on, but "+why, "set strictAffinity to false")
	}
	if !cfg.AutoAllocateBlocks {
		plan.Refuse("IPAMConfiguration default", "autoAllocateBlocks is off, so no node would get a block of the new pools", "set autoAllocateBlocks to true")
	}
}

func (w *world) refuseUnreadable(plan *migrations.Plan) {
	for _, u := range w.allod.Unreadable {
		plan.Refuse(u.Object.String()+" of Allod", "it cannot be read: "+u.Err.Error(), fmt.Sprintf(`see "%s check"`, w.program))
	}
}

// reviewNetwork adds the obstacles and notes for a network that is not moved yet: a configuration that Allod's
// plugin would refuse, a missing or misplaced gateway, and node slices.
func (w *world) reviewNetwork(plan *migrations.Plan, n *network) {
	if n.moved {
		return
	}
	if _, err := w.rewriteNetwork(n); err != nil {
		plan.Refuse(n.String(), "Allod's plugin would refuse the "+err.Error(), "correct the configuration")
	}
	w.noteManager(plan, n)
	if n.space != "" {
		plan.Note("%s gets the address space %s, because its network_name is used to tell equal addresses apart", n, n.space)
	}
	for _, s := range n.spans {
		switch gateway := n.gatewayIn(s.cidr); {
		case gateway.IsValid() && !s.cidr.Contains(gateway):
			plan.Refuse(n.String(), fmt.Sprintf("the gateway %s is outside of the range %s, and a pool contains its gateway", gateway, s.cidr),
				`remove "gateway", and name the address as "gw" of each route`)
		case !gateway.IsValid() && n.needsGateway:
			plan.Refuse(n.String(), fmt.Sprintf("the main plugin needs a gateway, and the range %s has none", s.cidr),
				`set "gateway" to the address that the pods use; a network has one, so a dual-stack network cannot move`)
		}
	}
	switch {
	case n.sliced && len(n.slices) == 0:
		plan.Refuse(n.String(), "it has node_slice_size, and no NodeSlicePool gives a slice to a node", "start the node slice controller of whereabouts, or remove node_slice_size")
	case n.sliced:
		plan.Note("%s: Allod does not keep a node to its slice; slices without a node stay excluded until --finish", n)
	}
}

// reviewRange adds the obstacles that keep r from becoming one pool: networks that disagree on network_name or the
// gateway, an earlier finished move, other pools in the range, and a pool that is invalid or being deleted.
func (w *world) reviewRange(plan *migrations.Plan, r *addrRange) {
	first := r.networks[0]
	for _, n := range r.networks[1:] {
		switch {
		case n.scope != first.scope:
			plan.Refuse(n.String(), fmt.Sprintf("it shares the range %s with %s under another network_name, and the migration has already put one of them into the default address space", r.cidr, first.ref),
				"give the newer network a network_name that no other network has, or use --rollback and migrate again")
		case n.gatewayIn(r.cidr) != first.gatewayIn(r.cidr):
			plan.Refuse(n.String(), fmt.Sprintf("it shares the range %s with %s but not the gateway, and a pool has one gateway", r.cidr, first.ref),
				"give both networks the same gateway")
		}
	}
	for _, n := range filter(r.networks, func(n *network) bool { return !n.moved }) {
		if r.isWiderFor(n) {
			plan.Note("%s: new pods can also get the addresses of other networks in pool %s", n, r.poolName())
		}
		if n.spanIn(r.cidr).cidr != r.cidr {
			plan.Note("%s: new pods get the mask of %s, the larger subnet of another network", n, r.cidr)
		}
	}
	if r.hasIPPoolAt(finished) {
		plan.Refuse(first.String(), fmt.Sprintf("an earlier migration has given addresses of %s to Allod for good", r.cidr),
			`give the network an "ipam" of type allod that names the pool, or another range`)
		return
	}
	for _, p := range w.foreignPools(r) {
		plan.Refuse("IPPool "+p.Name+" of Allod", fmt.Sprintf("its range %s overlaps %s, and pools cannot overlap", p.Spec.CIDR, r.cidr), w.adviseOnForeignPool(r, p))
	}
	if r.isShared() {
		w.reviewSharing(plan, r)
	}
	if r.pool != nil && r.pool.Deleting && w.direction != migration.Rollback {
		plan.Refuse("IPPool "+r.poolName()+" of Allod", "it is being deleted", "use --rollback, and move again")
	}
	// reviewNetwork has refused a gateway outside the range already.
	if gateway := first.gatewayIn(r.cidr); !gateway.IsValid() || r.cidr.Contains(gateway) {
		if err := r.wantedPool(asEnabled).Validate(); err != nil {
			plan.Refuse(first.String(), fmt.Sprintf("%s cannot be a pool: %s", r.cidr, strings.ReplaceAll(err.Error(), "\n", "; ")), "give the network another range or gateway")
		}
	}
}

// foreignPools returns the pools that overlap r and are not its own (case X6).
func (w *world) foreignPools(r *addrRange) []pool.Pool {
	return filter(w.allod.In(r.space).Pools, func(p pool.Pool) bool {
		return p.Spec.CIDR.Overlaps(r.cidr) && (r.pool == nil || p.Name != r.pool.Name)
	})
}

// reviewIPPools adds the obstacles and notes for the IPPools of whereabouts. In the IPPools that the move has yet
// to take over, it refuses invalid names and unreadable entries, and notes an IPPool that no network uses. It also
// notes an IPPool with entries that stays with whereabouts because it is outside all ranges.
func (w *world) reviewIPPools(plan *migrations.Plan) {
	toTakeOver := w.ipPoolsAt(w.rangesInUse(), open, closed) // at any later stage Allod has taken the entries over
	for _, p := range w.ipPools {
		if !slices.Contains(toTakeOver, p) {
			isOpenAndUsed := p.stage == open && len(p.entries) > 0
			if isOpenAndUsed && len(w.networks) > 0 {
				plan.Note("%s is in no network's range and stays with whereabouts, whose reconciler stops while any IPPool is closed", p)
			}
			continue
		}
		// The migration must create a missing IPPool to close it. whereabouts puts network_name into the name as it is.
		if len(validation.IsDNS1123Subdomain(p.name)) > 0 {
			for _, n := range p.users {
				plan.Refuse(n.String(), fmt.Sprintf("whereabouts cannot serve it, because %q is not a valid name for an IPPool", p.name),
					`delete the network, or give it a short network_name of lowercase letters, digits and "-"`)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(p.unreadable)) {
			plan.Refuse(p.String(), fmt.Sprintf("the offset %q of pod %s is not an address of %s, or is 2^63 or more, which whereabouts cannot read", key, p.unreadable[key].Pod, p.rangeText),
				"delete the pod if it runs, and remove the entry")
		}
		if len(p.users) == 0 && p.stage == open {
			plan.Note("%s overlaps a range, so it is closed too; no NetworkAttachmentDefinition uses it, but a file on a node might", p)
		}
	}
}
