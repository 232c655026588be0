// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/move"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// planForward completes an interrupted rollback first: its allocations are partly on each side.
func (s *Source) planForward(w *world) move.Plan {
	plan := w.review()
	anew := w.direction == move.Rollback
	if anew {
		back := s.planRollback(w)
		plan.Obstacles, plan.Steps = append(plan.Obstacles, where(back.Obstacles, func(o move.Obstacle) bool { return !slices.Contains(plan.Obstacles, o) })...), back.Steps
		plan.Note("an interrupted rollback is completed first")
	}
	ranges := w.moving()
	if len(ranges) == 0 {
		plan.Done = "no NetworkAttachmentDefinition uses whereabouts"
		return plan
	}
	t := steps{s, &plan, move.Forward}
	if w.direction != move.Forward {
		t.turn("record the move in the IPAMConfiguration")
	}
	if anew || len(w.newPools()) > 0 {
		t.add("create disabled pools and their reservations for "+cidrsOf(ranges), withoutPods, func(ctx context.Context, w *world) error {
			return s.apply(ctx, w.newPools())
		})
	}
	if anew || len(w.ipPoolsAt(ranges, open)) > 0 {
		t.add("book the addresses in use", withPods, s.book)
		t.add("close the IPPools of whereabouts; new pods wait from now on", withoutPods, func(ctx context.Context, w *world) error {
			return s.advance(ctx, w.ipPoolsAt(w.moving(), open), closed)
		})
	}
	if anew || len(w.ipPoolsAt(ranges, open, closed)) > 0 || slices.ContainsFunc(ranges, func(r *addrRange) bool { return len(w.compare(r).book) > 0 }) {
		t.add("book the last changes of whereabouts", withPods, s.takeOver)
	}
	if anew || len(w.enabledPools()) > 0 {
		t.add("enable the pools", withoutPods, func(ctx context.Context, w *world) error {
			if err := w.notAt(open, closed, returned); err != nil {
				return err
			}
			return s.apply(ctx, w.enabledPools())
		})
	}
	if anew || slices.ContainsFunc(w.networks, func(n *network) bool { return !n.moved }) {
		for _, n := range where(w.networks, func(n *network) bool { return !n.moved }) {
			plan.Note("the move changes spec.config of %s", n)
		}
		t.add("name Allod in the NetworkAttachmentDefinitions; new pods start again", withoutPods, s.rewrite)
	}
	plan.Done = fmt.Sprintf("Allod serves %s; %q ends the move, and --rollback undoes it", cidrsOf(ranges), move.Finish.Command(move.Whereabouts))
	return plan
}

func cidrsOf(ranges []*addrRange) string {
	var texts []string
	for _, r := range ranges {
		texts = append(texts, r.cidr.String())
	}
	return move.FirstFew(texts)
}

func (s *Source) apply(ctx context.Context, objects []v1alpha1.Object) error {
	if len(objects) == 0 {
		return nil
	}
	return s.store.Apply(ctx, false, objects...)
}

// newPools returns the missing pools, disabled, with their reservations.
func (w *world) newPools() (objects []v1alpha1.Object) {
	for _, r := range w.moving() {
		if p := r.wanted(true); r.pool == nil || r.pool.Spec.Gateway != p.Spec.Gateway {
			objects = append(objects, v1alpha1.FromPool(p))
		}
		if w.reserved(r) == nil && !r.served() {
			objects = append(objects, v1alpha1.FromReservation(r.reservation(true)))
		}
	}
	return objects
}

// enabledPools returns the pools that do not serve yet, enabled, after the outdated reservations.
func (w *world) enabledPools() []v1alpha1.Object {
	objects := w.reservations(true)
	for _, r := range w.moving() {
		if !w.serves(r) {
			objects = append(objects, v1alpha1.FromPool(r.wanted(false)))
		}
	}
	return objects
}

// reservations returns the reservations that the store lacks, or has with other addresses.
func (w *world) reservations(wayBack bool) (objects []v1alpha1.Object) {
	for _, r := range w.moving() {
		if want := r.reservation(wayBack); !slices.Equal(w.reserved(r), want.CIDRs) {
			objects = append(objects, v1alpha1.FromReservation(want))
		}
	}
	return objects
}

// notAt returns an error if a range lacks its pool, or has an IPPool at one of the stages. This happens if
// a network or a node slice appears during a command.
func (w *world) notAt(stages ...stage) error {
	for _, r := range w.moving() {
		if r.pool == nil || r.has(stages...) {
			return fmt.Errorf("the range %s of whereabouts has changed meanwhile", r.cidr)
		}
	}
	return refusal(w.faults)
}

// advance writes the IPPools at another stage, with the entries that were seen.
func (s *Source) advance(ctx context.Context, pools []*ipPool, to stage) error {
	var objects []*unstructured.Unstructured
	for _, p := range pools {
		objects = append(objects, p.with(to, p.entries))
	}
	return s.put(ctx, ipPools, objects)
}

// takeOver books the entries of the closed IPPools, and marks these versions as booked.
func (s *Source) takeOver(ctx context.Context, w *world) error {
	if err := w.notAt(open); err != nil {
		return err
	}
	if err := s.book(ctx, w); err != nil {
		return err
	}
	return s.advance(ctx, w.ipPoolsAt(w.moving(), closed), booked)
}

func (s *Source) book(ctx context.Context, w *world) error {
	if err := w.notAt(); err != nil {
		return err
	}
	for _, r := range w.moving() {
		c := w.compare(r)
		if err := refusal(c.obstacles); err != nil {
			return err
		}
		err := s.store.Change(ctx, func(ctx context.Context, client *ipam.Client) error {
			hosts, done := byHost(c.book, r.pool.Spec.BlockSize), 0
			for _, host := range slices.Sorted(maps.Keys(hosts)) {
				s.progress("booking addresses of %s: %d of %d", r.cidr, done, len(c.book))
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

func (s *Source) rewrite(ctx context.Context, w *world) error {
	errs := []error{w.notAt(open, closed, returned)}
	var objects []*unstructured.Unstructured
	for _, n := range where(w.networks, func(n *network) bool { return !n.moved }) {
		text, err := n.rewritten(w.poolOf)
		o := n.object.DeepCopy()
		annotate(o, configKey, n.text)
		objects, errs = append(objects, o), append(errs, err, unstructured.SetNestedField(o.Object, text, "spec", "config"))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return s.put(ctx, definitions, objects)
}
