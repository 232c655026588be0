// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// planForward plans the move to Allod. An interrupted rollback is completed first, because it has left some
// allocations on each side. All steps of the move are then needed again.
func (s *Source) planForward(w *world) migrations.Plan {
	plan := w.reviewForward()
	afterRollback := w.direction == migration.Rollback
	if afterRollback {
		back := s.planRollback(w)
		further := filter(back.Obstacles, func(o migrations.Obstacle) bool { return !slices.Contains(plan.Obstacles, o) })
		plan.Obstacles = append(plan.Obstacles, further...)
		plan.Steps = back.Steps
		plan.Note("an interrupted rollback is completed first")
	}
	ranges := w.rangesInUse()
	if len(ranges) == 0 {
		plan.Done = "no NetworkAttachmentDefinition uses whereabouts"
		return plan
	}
	t := stepAdder{s, &plan, migration.Forward}
	if w.direction != migration.Forward {
		t.addDirectionStep("record the migration in the IPAMConfiguration")
	}
	if afterRollback || len(w.newPools()) > 0 {
		t.addStep("create or widen the pools for "+cidrsOf(ranges)+"; they serve no pod yet", withoutPods, func(ctx context.Context, w *world) error {
			return s.applyObjects(ctx, w.newPools())
		})
	}
	if afterRollback || len(w.ipPoolsAt(ranges, open)) > 0 {
		t.addStep("record the addresses in use", withPods, s.bookAddresses)
		t.addStep("close the IPPools of whereabouts; new pods wait from now on", withoutPods, func(ctx context.Context, w *world) error {
			return s.setStage(ctx, w.ipPoolsAt(w.rangesInUse(), open), closed)
		})
	}
	lacksBookings := func(r *addrRange) bool { return len(w.compareRange(r).book) > 0 }
	if afterRollback || len(w.ipPoolsAt(ranges, open, closed)) > 0 || slices.ContainsFunc(ranges, lacksBookings) {
		t.addStep("record the last changes of whereabouts", withPods, s.bookClosedIPPools)
	}
	if afterRollback || w.hasOutdatedReservation(beforeFinish) || len(w.poolsToEnable()) > 0 {
		t.addStep("enable the pools", withoutPods, func(ctx context.Context, w *world) error {
			if err := w.checkNoIPPoolAt(open, closed, returned); err != nil {
				return err
			}
			if err := s.updateReservations(ctx, w, beforeFinish); err != nil {
				return err
			}
			return s.applyObjects(ctx, w.poolsToEnable())
		})
	}
	if afterRollback || slices.ContainsFunc(w.networks, func(n *network) bool { return !n.moved }) {
		for _, n := range filter(w.networks, func(n *network) bool { return !n.moved }) {
			plan.Note("the migration changes spec.config of %s", n)
		}
		t.addStep("name Allod in the NetworkAttachmentDefinitions; new pods start again", withoutPods, s.rewriteDefinitions)
	}
	plan.Done = fmt.Sprintf("Allod serves %s; %q ends the migration, and --rollback undoes it", cidrsOf(ranges), migration.Finish.Command(migration.Whereabouts).For(w.program))
	return plan
}

func cidrsOf(ranges []*addrRange) string {
	var texts []string
	for _, r := range ranges {
		texts = append(texts, r.String())
	}
	return plaintext.FirstFew(texts)
}

func (s *Source) applyObjects(ctx context.Context, objects []v1alpha1.Object) error {
	if len(objects) == 0 {
		return nil
	}
	return s.store.Apply(ctx, forReal, objects...)
}

// newPools returns the objects to write before addresses are booked. For each range that Allod has not served yet,
// these are its disabled pool, if that is missing or has another gateway or other ranges, and its missing reservation.
func (w *world) newPools() (objects []v1alpha1.Object) {
	for _, r := range filter(w.rangesInUse(), func(r *addrRange) bool { return !r.mayHaveServed() }) {
		if want := r.wantedPool(asDisabled); r.pool == nil || r.pool.Spec.Gateway != want.Spec.Gateway || !r.pool.Spec.HasSameAddresses(want.Spec) {
			objects = append(objects, v1alpha1.FromPool(want))
		}
		if want := r.wantedReservation(beforeFinish); len(want.CIDRs) > 0 && w.reservedCIDRs(want.Name) == nil {
			objects = append(objects, v1alpha1.FromReservation(want))
		}
	}
	return objects
}

// poolsToEnable returns the pools that do not serve all their networks yet, enabled.
func (w *world) poolsToEnable() (objects []v1alpha1.Object) {
	for _, r := range filter(w.rangesInUse(), func(r *addrRange) bool { return !w.isServingAll(r) }) {
		objects = append(objects, v1alpha1.FromPool(r.wantedPool(asEnabled)))
	}
	return objects
}

// outdatedReservations returns the reservations that the store lacks or has with other addresses, and the names of
// those that are no longer needed.
func (w *world) outdatedReservations(wayBack bool) (changed []v1alpha1.Object, needless []string) {
	for _, r := range w.rangesInUse() {
		switch want := r.wantedReservation(wayBack); {
		case slices.Equal(w.reservedCIDRs(want.Name), want.CIDRs):
		case len(want.CIDRs) == 0:
			needless = append(needless, want.Name)
		default:
			changed = append(changed, v1alpha1.FromReservation(want))
		}
	}
	return changed, needless
}

func (w *world) hasOutdatedReservation(wayBack bool) bool {
	changed, needless := w.outdatedReservations(wayBack)
	return len(changed)+len(needless) > 0
}

func (s *Source) updateReservations(ctx context.Context, w *world, wayBack bool) error {
	changed, needless := w.outdatedReservations(wayBack)
	if err := s.applyObjects(ctx, changed); err != nil {
		return err
	}
	return s.store.Delete(ctx, nil, needless)
}

// checkNoIPPoolAt returns an error if a range lacks its pool of Allod, if it has an IPPool of whereabouts at one
// of the stages, or if an object does not parse. The first two happen if a network or a node slice appears during
// a command. stages may be empty.
func (w *world) checkNoIPPoolAt(stages ...stage) error {
	for _, r := range w.rangesInUse() {
		if r.pool == nil || r.hasIPPoolAt(stages...) {
			return fmt.Errorf("the range %s of whereabouts has changed meanwhile", r)
		}
		if r.isShared() && r.pool.Spec.CIDR != r.spec.CIDR {
			return problem.Errorf(`pool %s is not widened to %s yet; "%s" says why`, r.poolName(), r.spec.CIDR, problem.OwnCommand("status"))
		}
	}
	return obstaclesError(w.unparsable)
}

// setStage writes the IPPools at another stage, with the entries that were seen.
func (s *Source) setStage(ctx context.Context, pools []*ipPool, to stage) error {
	var objects []*unstructured.Unstructured
	for _, p := range pools {
		objects = append(objects, p.objectAt(to, p.entries))
	}
	return s.writeObjects(ctx, ipPoolResource, objects)
}

// bookClosedIPPools books the entries of the closed IPPools, and marks these versions as booked.
func (s *Source) bookClosedIPPools(ctx context.Context, w *world) error {
	if err := w.checkNoIPPoolAt(open); err != nil {
		return err
	}
	if err := s.bookAddresses(ctx, w); err != nil {
		return err
	}
	return s.setStage(ctx, w.ipPoolsAt(w.rangesInUse(), closed), booked)
}

// bookAddresses makes Allod's records equal to the addresses in use, range by range.
func (s *Source) bookAddresses(ctx context.Context, w *world) error {
	if err := w.checkNoIPPoolAt(); err != nil {
		return err
	}
	for _, r := range w.rangesInUse() {
		c := w.compareRange(r)
		if err := obstaclesError(c.obstacles); err != nil {
			return err
		}
		err := s.store.InSpace(r.space).Change(ctx, func(ctx context.Context, client *ipam.Client) error {
			hosts := groupByBlockNode(c.book, r.pool.Spec.BlockSize)
			done := 0
			for _, host := range slices.Sorted(maps.Keys(hosts)) {
				s.progress("recording addresses of %s: %d of %d", r, done, len(c.book))
				errs := client.Book(ctx, pool.Node{Name: host}, hosts[host])
				if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
					return errs[i]
				}
				done += len(errs)
			}
			_, err := client.ReleaseIPs(ctx, c.release)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// rewriteDefinitions makes the NetworkAttachmentDefinitions call Allod, and saves their old configuration in
// an annotation. It writes none of them if one cannot be rewritten.
// It also writes none while an IPPool has entries that Allod has not taken over, or a pool does not serve.
func (s *Source) rewriteDefinitions(ctx context.Context, w *world) error {
	errs := []error{w.checkNoIPPoolAt(open, closed, returned)}
	for _, r := range filter(w.rangesInUse(), func(r *addrRange) bool { return !w.isServingAll(r) }) {
		errs = append(errs, problem.Errorf(`pool %s or its ranges are not active; "%s" says why`, r.poolName(), problem.OwnCommand("status")))
	}
	var objects []*unstructured.Unstructured
	for _, n := range filter(w.networks, func(n *network) bool { return !n.moved }) {
		text, err := w.rewriteNetwork(n)
		o := n.object.DeepCopy()
		setAnnotation(o, configKey, n.text)
		errSet := unstructured.SetNestedField(o.Object, text, "spec", "config")
		objects = append(objects, o)
		errs = append(errs, err, errSet)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return s.writeObjects(ctx, definitionResource, objects)
}
