// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
)

// planFinish plans the end of the move. It leaves two kinds of objects behind. The IPPools stay, closed and
// empty, because whereabouts would create a deleted IPPool again, and open. The NodeSlicePools stay, because the
// DEL of an old pod fails without them. The saved configurations are removed last, because the other steps
// derive the ranges from them.
func (s *Source) planFinish(w *world) migrations.Plan {
	plan := migrations.Plan{Done: "the migration from whereabouts is finished; uninstall whereabouts when its last pod has ended (docs/from-whereabouts.md)"}
	closedPools := filter(w.ipPools, (*ipPool).canReopen)
	t := stepAdder{s, &plan, migration.Finish}
	if w.direction != migration.Finish {
		w.reviewFinish(&plan)
		if w.direction == "" && len(closedPools)+len(w.definitionsWithSavedConfig()) == 0 {
			plan.Done = "no migration from whereabouts is in progress"
			return plan
		}
		t.addDirectionStep("record in the IPAMConfiguration that no rollback is possible any more")
	}
	if len(closedPools) > 0 {
		if w.hasOutdatedReservation(afterFinish) {
			t.addStep("let Allod use the slices without a node", withoutPods, func(ctx context.Context, w *world) error {
				return s.updateReservations(ctx, w, afterFinish)
			})
		}
		t.addStep("delete the OverlappingRangeIPReservations", withPods, func(ctx context.Context, w *world) error {
			var objects []*unstructured.Unstructured
			for _, r := range w.rangesInUse() {
				for _, g := range w.overlapReservationsIn(r) {
					objects = append(objects, g.object)
				}
			}
			return s.deleteObjects(ctx, overlapResource, objects)
		})
		t.addStep("empty the IPPools of whereabouts; they stay closed", withoutPods, func(ctx context.Context, w *world) error {
			var objects []*unstructured.Unstructured
			for _, p := range filter(w.ipPools, (*ipPool).canReopen) {
				objects = append(objects, p.objectAt(finished, nil))
			}
			return s.writeObjects(ctx, ipPoolResource, objects)
		})
	}
	if len(w.definitionsWithSavedConfig()) > 0 {
		t.addStep("remove the saved configurations", withoutPods, func(ctx context.Context, w *world) error {
			return s.writeObjects(ctx, definitionResource, w.withoutSavedConfig(func(now, _ string) string { return now }))
		})
	}
	t.addEndStep()
	return plan
}

// reviewFinish adds the obstacles to --finish: objects that do not parse, a rollback under way, ranges that are
// not moved, and conflicts about addresses.
func (w *world) reviewFinish(plan *migrations.Plan) {
	action := fmt.Sprintf("run %q first", migration.Forward.Command(migration.Whereabouts).For(w.program))
	plan.Obstacles = slices.Clone(w.unparsable)
	if w.direction == migration.Rollback {
		plan.Refuse("the migration", "a rollback is in progress", action)
	}
	for _, r := range w.rangesInUse() {
		if state, _ := w.stateOf(r); state != migrations.Moved {
			remedy := action
			for _, n := range w.listStranded(r) {
				remedy += fmt.Sprintf("; or, if the rewrite of %s was undone, %s", n, w.describeEdit(n))
			}
			plan.Refuse("range "+r.String(), fmt.Sprintf("it is %s, not moved", state), remedy)
			continue
		}
		for _, d := range filter(w.compareRange(r).differences, func(d migrations.Difference) bool { return d.Conflict }) {
			plan.Refuse("address "+d.Addr.String(), d.What, action)
		}
	}
}
