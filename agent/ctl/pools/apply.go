// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// MaxAttempts limits the attempts to write an object that others change at the same time.
const MaxAttempts = 5

// Apply implements Editor. The API server has no transactions, so Apply writes nothing until the rules between
// objects and a dry run have accepted all objects. Then it restores the pools that are being deleted, and
// writes the objects in their order. Last it activates the pools and labels the blocks.
func (c ClusterEditor) Apply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error) {
	before, err := c.Snapshot(ctx, p)
	p.Clear()
	if err != nil {
		return nil, cli.NothingChanged(err)
	}
	rehearsed, err := c.rehearseObjects(ctx, before, objects, p)
	if err != nil {
		return nil, cli.NothingChanged(err)
	}
	AnnounceResizes(p, rehearsed)
	for _, name := range listToRestore(before, objects) {
		p.Count("restoring pool %s", name)
		err := c.restorePool(ctx, before, name)
		if p.Clear(); err != nil {
			return nil, fmt.Errorf("restore %s: %w. No IP is lost; apply the same manifests again", store.Ref{Kind: store.KindPool, Name: name}, c.Diagnose(err))
		}
	}
	done, err := c.writeAll(ctx, objects, p)
	describeWrites(done, before, objects)
	if err != nil {
		return done, err
	}
	if err := c.activateAndRelabel(ctx, before, objects, done, p); err != nil {
		return done, fmt.Errorf("%w. Every object is stored, but pools may not be active yet; apply the same manifests again", err)
	}
	c.describeConflicts(ctx, done, before, objects)
	return done, nil
}

// checkRulesBetweenObjects checks the rules that the API server cannot check by itself. A pool in deletion must be
// one that can be restored, a new gateway must not be allocated, a new block size must fit the existing blocks, and a new CIDR must
// have no obstacle. before is one address space of the store. It returns the pools of that space as they would be
// after the writes and their activation.
func checkRulesBetweenObjects(before snapshot.Snapshot, objects []v1alpha1.Object) ([]pool.Pool, error) {
	pools := slices.Clone(before.Pools) // as they would be afterwards
	var errs []error
	for _, next := range poolsAmong(objects) { // the write refuses an unreadable pool
		if next.Spec.AddressSpace != before.AddressSpace {
			continue
		}
		ref := store.Ref{Kind: store.KindPool, Name: next.Name}
		isGatewayNew := true
		if i := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Name == next.Name }); i >= 0 {
			old := pools[i]
			if old.Deleting && !canRestore(before, next) {
				errs = append(errs, cli.WithSteps(fmt.Errorf("%s: it is being deleted", ref),
					problem.Textf(`wait until it is gone, and apply it again. To see what holds it, run "%s"`, problem.OwnCommand("delete %s", ref.String())),
					problem.Plain("if it was deleted by mistake, apply it with its old cidr, or rename the pool that has taken over")))
			}
			old.Deleting = false
			isGatewayNew = old.Spec.Gateway != next.Spec.Gateway
			pools[i] = withNewSpec(old, next.Spec)
		} else {
			next.Created = before.At
			pools = append(pools, next)
		}

		if isGatewayNew && next.HasGateway() {
			if err := activation.CheckGatewayFree(next, before.Values()); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", ref, err))
			}
		}
	}
	if len(errs) > 0 { // Activation would repeat these errors.
		return pools, errors.Join(errs...)
	}
	pools = activation.Predict(pools, foresee(before, pools))
	for _, p := range pools {
		ref := store.Ref{Kind: store.KindPool, Name: p.Name}
		if p.Edit == nil || !slices.Contains(refsOf(objects), ref) {
			continue
		}
		// The write refuses an invalid edit.
		if !slices.Contains([]string{"", pool.ReasonChecking, pool.ReasonInvalid}, p.Edit.Reason) {
			cause, todo := problem.CutAdvice(p.Edit.Message)
			err := fmt.Errorf("%s: %s", ref, cause)
			if todo != "" {
				err = cli.WithSteps(err, problem.Plain(todo))
			}
			errs = append(errs, err)
		}
	}
	errs = append(errs, checkBlockSizeChanges(pools, poolsByName(before)))
	return pools, errors.Join(errs...)
}

// withNewSpec returns the stored pool as activation finds it after its spec has been replaced.
func withNewSpec(stored pool.Pool, spec pool.Spec) pool.Pool {
	if !stored.Status.Finalizer || !activation.IsEdit(stored.Spec, spec) {
		return stored.WithSpec(spec)
	}
	stored.Edit = &pool.Edit{Spec: spec, Generation: stored.Generation + 1}
	stored.Spec.Disabled = spec.Disabled
	return stored
}

// foresee returns the evidence on which activation will decide pools. s has the blocks of their address space.
func foresee(s snapshot.Snapshot, pools []pool.Pool) pool.Evidence {
	blocks := make(map[netip.Prefix]snapshot.Block, len(s.Blocks))
	for _, b := range s.Blocks {
		blocks[b.CIDR] = b
	}
	return activation.Foresee(pools, s.CIDRs(), func(cidr netip.Prefix) activation.Block { return activation.Summarize(blocks[cidr].Whole()) })
}

func poolsByName(s snapshot.Snapshot) map[string]pool.Pool {
	out := map[string]pool.Pool{}
	for _, p := range s.AllPools() {
		out[p.Name] = p
	}
	return out
}

// rehearseObjects checks the rules between objects, and asks the API server whether it would accept every write. It
// returns the results that the writes would have. before is the content of the store.
func (c ClusterEditor) rehearseObjects(ctx context.Context, before snapshot.Snapshot, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error) {
	defer p.Clear()
	var pools []pool.Pool
	var errs []error
	for _, space := range listAffectedSpaces(objects) {
		predicted, err := checkRulesBetweenObjects(before.In(space), objects)
		pools, errs = append(pools, predicted...), append(errs, err)
	}
	stored, applied := before.AllReservations(), reservationsAfter(snapshot.Snapshot{}, objects)
	errs = append(errs, checkNoListIsReplaced(stored, applied), checkNoSelectorIsDropped(stored, applied))
	var done []Applied
	for i, o := range objects {
		p.Count("checking object %d of %d", i+1, len(objects))
		a, err := c.writeObject(ctx, c.DryRunTables(), o)
		if err != nil {
			errs = append(errs, cli.PrefixErrors(store.RefOf(o).String(), err))
		}
		done = append(done, a)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	noteActivatedPools(done, before.AllPools(), pools)
	describeOutcome(done, before, objects, pools)
	return done, nil
}

// listAffectedSpaces returns the default address space, and the spaces of the pools and reservations among objects.
func listAffectedSpaces(objects []v1alpha1.Object) []string {
	spaces := []string{""}
	for _, p := range poolsAmong(objects) {
		spaces = append(spaces, p.Spec.AddressSpace)
	}
	for _, r := range reservationsAfter(snapshot.Snapshot{}, objects) {
		spaces = append(spaces, r.AddressSpace)
	}
	slices.Sort(spaces)
	return slices.Compact(spaces)
}

// writeObject calls applyObject, and repeats it after a conflict with another writer.
func (c ClusterEditor) writeObject(ctx context.Context, s datastore.Store, o v1alpha1.Object) (a Applied, err error) {
	for range MaxAttempts {
		a, err = applyObject(ctx, s, o)
		isConflict := errors.Is(err, datastore.ErrConflict) || errors.Is(err, datastore.ErrExists) || errors.Is(err, datastore.ErrNotFound)
		if !isConflict {
			break
		}
	}
	return a, c.Diagnose(err)
}

// writeAll writes the objects. After the first failure it stops, and names the objects that it did
// not write.
func (c ClusterEditor) writeAll(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error) {
	defer p.Clear()
	var done []Applied
	for i, o := range objects {
		p.Count("writing object %d of %d", i+1, len(objects))
		a, err := c.writeObject(ctx, c.Records.Store(), o)
		if err == nil {
			done = append(done, a)
			continue
		}
		outcome, advice := "was not written", "remove the cause, and then apply the manifests"
		if !datastore.IsRejected(err) {
			outcome, advice = "may have been written or not", "it is safe to apply the same manifests again"
		}
		text := fmt.Sprintf("%d of %d objects are written, %s %s", i, len(objects), store.RefOf(o), outcome)
		if rest := objects[i+1:]; len(rest) > 0 {
			text += ", " + joinRefs(refsOf(rest)) + " not tried"
		}
		return done, fmt.Errorf("%w. %s. No pool was activated; %s", err, text, advice)
	}
	return done, nil
}

// activateAndRelabel activates the pools and writes the labels of the blocks. It does so for unchanged objects as
// well: an earlier apply may have stored an object and then been cut short.
func (c ClusterEditor) activateAndRelabel(ctx context.Context, before snapshot.Snapshot, objects []v1alpha1.Object, done []Applied, p *output.Progress) error {
	var pools []pool.Pool
	var errs []error
	for _, space := range listAffectedSpaces(objects) {
		client := c.in(space).client()
		p.Count("activating pools")
		decided, err := client.ReconcilePools(ctx)
		if errors.Is(err, store.ErrCannotReadPods) {
			err = nil // warnOfInactivePools names the pools that wait for the collector
		}
		p.Count("labelling blocks")
		_, relabelErr := client.RelabelBlocks(ctx, affectedCIDRs(before.In(space), objects))
		pools, errs = append(pools, decided...), append(errs, err, relabelErr)
	}
	p.Clear()
	noteActivatedPools(done, before.AllPools(), pools)
	describeOutcome(done, before, objects, pools)
	if err := errors.Join(errs...); err != nil {
		return c.Diagnose(err)
	}
	return c.warnOfGatewaysInUse(ctx, before, done, pools)
}

// noteActivatedPools changes the result from Unchanged to Activated for each pool that has just become active,
// or whose waiting edit has just taken effect.
func noteActivatedPools(done []Applied, before, now []pool.Pool) {
	hasEdit := func(pools []pool.Pool, name string) bool {
		return slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Name == name && p.Edit != nil })
	}
	was := snapshot.Standings(before)
	for name, standing := range snapshot.Standings(now) {
		becameActive := standing.Serves() && !was[name].Serves()
		tookEffect := becameActive || (hasEdit(before, name) && !hasEdit(now, name))
		if a := resultOfPool(done, name); a != nil && a.Result == Unchanged && tookEffect {
			a.Result = Activated
		}
	}
}

// affectedCIDRs returns the CIDRs in which the objects may change the assignable addresses: those of the pools,
// and the old and new ones of the reservations.
func affectedCIDRs(before snapshot.Snapshot, objects []v1alpha1.Object) []netip.Prefix {
	var out []netip.Prefix
	for _, o := range objects {
		switch o := o.(type) {
		case *v1alpha1.IPPool:
			if p, err := o.Pool(); err == nil {
				out = append(out, p.Spec.CIDR)
			}
		case *v1alpha1.IPReservation:
			if r, err := o.Reservation(); err == nil {
				out = append(out, r.Prefixes()...)
			}
			for _, r := range before.Reservations {
				if r.Name == o.Name {
					out = append(out, r.Prefixes()...)
				}
			}
		}
	}
	return out
}

// warnOfGatewaysInUse warns if a pod got the address of a new gateway between the check and the write.
func (c ClusterEditor) warnOfGatewaysInUse(ctx context.Context, before snapshot.Snapshot, done []Applied, pools []pool.Pool) error {
	for _, p := range pools {
		a := resultOfPool(done, p.Name)
		old, existed := before.OfPool(p.Name).Pool(p.Name)
		isGatewayUnchanged := existed && old.Spec.Gateway == p.Spec.Gateway
		if a == nil || !p.HasGateway() || isGatewayUnchanged {
			continue
		}
		entries, err := c.in(p.Spec.AddressSpace).Tables().Blocks.List(ctx, datastore.Query{Pool: p.Name, Strict: true})
		if err != nil {
			return c.Diagnose(err)
		}
		var blocks []block.Block
		for _, e := range entries {
			blocks = append(blocks, e.Value)
		}
		if err := activation.CheckGatewayFree(p, blocks); err != nil {
			a.Warning = "was stored while a pod got the address: " + err.Error()
		}
	}
	return nil
}

// DryRunApply implements Editor.
func (c ClusterEditor) DryRunApply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error) {
	before, err := c.Snapshot(ctx, p)
	p.Clear()
	if err != nil {
		return nil, err
	}
	done, err := c.rehearseObjects(ctx, before, objects, p)
	if err != nil {
		return nil, err
	}
	AnnounceResizes(p, done)
	describeWrites(done, before, objects)
	c.describeConflicts(ctx, done, before, objects)
	return done, nil
}

func refsOf(objects []v1alpha1.Object) []store.Ref {
	refs := make([]store.Ref, len(objects))
	for i, o := range objects {
		refs[i] = store.RefOf(o)
	}
	return refs
}
