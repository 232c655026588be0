// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// MaxAttempts limits the attempts to write an object that others change at the same time.
const MaxAttempts = 5

// Apply implements Store. The API server has no transactions, so Apply writes nothing until the rules between
// objects and a dry run have accepted all objects. Then it writes the objects in their order. Last it
// activates the pools and labels the blocks.
func (c *Cluster) Apply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error) {
	before, err := c.Snapshot(ctx, p)
	p.Clear()
	if err != nil {
		return nil, cli.NothingChanged(err)
	}
	if _, err := c.rehearseObjects(ctx, before, objects); err != nil {
		return nil, cli.NothingChanged(err)
	}
	done, err := c.writeAll(ctx, objects)
	warnOfLostNetwork(done, before, objects)
	if err != nil {
		return done, err
	}
	if err := c.activateAndRelabel(ctx, before, objects, done, p); err != nil {
		return done, fmt.Errorf("%w. Every object is stored, but pools may not be active yet; apply the same manifests again", err)
	}
	c.warnOfOverlaps(ctx, done, objects)
	return done, nil
}

// checkRulesBetweenObjects checks the rules that the API server cannot check by itself. A pool must not be in
// deletion, a new gateway must not be allocated, and a new block size must fit the existing blocks. before is the
// content of the store. It returns the pools as they would be after the writes and their activation.
func checkRulesBetweenObjects(before snapshot.Snapshot, objects []v1alpha1.Object) ([]pool.Pool, error) {
	pools := slices.Clone(before.Pools) // as they would be afterwards
	var errs []error
	for _, o := range objects {
		manifest, isPool := o.(*v1alpha1.IPPool)
		if !isPool {
			continue
		}
		next, err := manifest.Pool()
		if err != nil {
			continue // the write refuses an unreadable pool
		}

		isGatewayNew := true
		if i := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Name == next.Name }); i >= 0 {
			old := pools[i]
			if old.Deleting {
				errs = append(errs, fmt.Errorf("%[1]s: it is being deleted; wait until it is gone (\"allod-agent delete %[1]s\" says what holds it), then apply it. If it was deleted by mistake, see docs/troubleshooting.md", RefOf(o)))
			}
			isGatewayNew = old.Spec.Gateway != next.Spec.Gateway
			next = withStoredFields(next, old)
			pools[i] = next
		} else {
			next.Created = before.At
			pools = append(pools, next)
		}

		if isGatewayNew && next.HasGateway() {
			if err := kv.GatewayFree(next, before.Values()); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", RefOf(o), err))
			}
		}
	}
	pools = pool.Admit(pools, before.CIDRs())
	errs = append(errs, checkBlockSizeChanges(pools, poolsByName(before)))
	return pools, errors.Join(errs...)
}

// withStoredFields returns p with those fields of the stored pool that a manifest does not change.
func withStoredFields(p, stored pool.Pool) pool.Pool {
	p.UID = stored.UID
	p.Created = stored.Created
	p.Generation = stored.Generation
	p.Deleting = stored.Deleting
	p.Status = stored.Status
	p.Succeeds = stored.Succeeds
	return p
}

func poolsByName(s snapshot.Snapshot) map[string]pool.Pool {
	out := make(map[string]pool.Pool, len(s.Pools))
	for _, p := range s.Pools {
		out[p.Name] = p
	}
	return out
}

// rehearseObjects checks the rules between objects, and asks the API server whether it would accept every write. It
// returns the results that the writes would have. before is the content of the store.
func (c *Cluster) rehearseObjects(ctx context.Context, before snapshot.Snapshot, objects []v1alpha1.Object) ([]Applied, error) {
	pools, err := checkRulesBetweenObjects(before, objects)
	errs := []error{err}
	var done []Applied
	for _, o := range objects {
		a, err := c.writeObject(ctx, c.dryRun.Store(), o)
		if err != nil {
			errs = append(errs, cli.PrefixErrors(RefOf(o).String(), err))
		}
		done = append(done, a)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	noteActivatedPools(done, before.Pools, pools)
	warnOfInactivePools(done, pools)
	noteChangedGateways(done, poolsByName(before), pools)
	return done, nil
}

// writeObject calls applyObject, and repeats it after a conflict with another writer.
func (c *Cluster) writeObject(ctx context.Context, s datastore.Store, o v1alpha1.Object) (a Applied, err error) {
	for range MaxAttempts {
		a, err = applyObject(ctx, s, o, map[string]pool.Pool{})
		isConflict := errors.Is(err, datastore.ErrConflict) || errors.Is(err, datastore.ErrExists) || errors.Is(err, datastore.ErrNotFound)
		if !isConflict {
			break
		}
	}
	return a, c.Diagnose(err)
}

// writeAll writes the objects. After the first failure it stops, and names the objects that it did
// not write.
func (c *Cluster) writeAll(ctx context.Context, objects []v1alpha1.Object) ([]Applied, error) {
	var done []Applied
	for i, o := range objects {
		a, err := c.writeObject(ctx, c.Records.Store(), o)
		if err == nil {
			done = append(done, a)
			continue
		}
		outcome := "was not written"
		if !errors.Is(err, datastore.ErrRefused) {
			outcome = "may have been written or not"
		}
		text := fmt.Sprintf("%d of %d objects are written, %s %s", i, len(objects), RefOf(o), outcome)
		if rest := objects[i+1:]; len(rest) > 0 {
			text += ", " + joinObjectRefs(rest) + " not tried"
		}
		return done, fmt.Errorf("%w. %s. No pool was activated; it is safe to apply the same manifests again", err, text)
	}
	return done, nil
}

func joinObjectRefs(objects []v1alpha1.Object) string {
	names := make([]string, len(objects))
	for i, o := range objects {
		names[i] = RefOf(o).String()
	}
	return strings.Join(names, ", ")
}

// activateAndRelabel activates the pools and writes the labels of the blocks. It does so for unchanged objects as
// well: an earlier apply may have stored an object and then been cut short.
func (c *Cluster) activateAndRelabel(ctx context.Context, before snapshot.Snapshot, objects []v1alpha1.Object, done []Applied, p *output.Progress) error {
	p.Count("activating pools")
	pools, err := c.client.ReconcilePools(ctx)
	if errors.Is(err, errCannotReadPods) {
		err = nil // warnOfInactivePools names the pools that wait for the collector
	}
	p.Count("labelling blocks")
	_, relabelErr := c.client.RelabelBlocks(ctx, affectedCIDRs(before, objects))
	p.Clear()
	noteActivatedPools(done, before.Pools, pools)
	warnOfInactivePools(done, pools)
	noteChangedGateways(done, poolsByName(before), pools)
	if err := errors.Join(err, relabelErr); err != nil {
		return c.Diagnose(err)
	}
	return c.warnOfGatewaysInUse(ctx, before, done, pools)
}

// noteActivatedPools changes the result from Unchanged to Admitted for each pool that has just become active.
func noteActivatedPools(done []Applied, before, now []pool.Pool) {
	was := snapshot.Standings(before)
	for name, standing := range snapshot.Standings(now) {
		becameActive := standing.Serves() && !was[name].Serves()
		if a := resultOfPool(done, name); a != nil && a.Result == Unchanged && becameActive {
			a.Result = Admitted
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
				out = append(out, r.CIDRs...)
			}
			for _, r := range before.Reservations {
				if r.Name == o.Name {
					out = append(out, r.CIDRs...)
				}
			}
		}
	}
	return out
}

// warnOfGatewaysInUse warns if a pod got the address of a new gateway between the check and the write.
func (c *Cluster) warnOfGatewaysInUse(ctx context.Context, before snapshot.Snapshot, done []Applied, pools []pool.Pool) error {
	for _, p := range pools {
		a := resultOfPool(done, p.Name)
		old, existed := before.Pool(p.Name)
		isGatewayUnchanged := existed && old.Spec.Gateway == p.Spec.Gateway
		if a == nil || !p.HasGateway() || isGatewayUnchanged {
			continue
		}
		entries, err := c.Records.Store().Blocks.List(ctx, datastore.Query{Pool: p.Name, Strict: true})
		if err != nil {
			return c.Diagnose(err)
		}
		var blocks []block.Block
		for _, e := range entries {
			blocks = append(blocks, e.Value)
		}
		if err := kv.GatewayFree(p, blocks); err != nil {
			a.Warning = "was stored while a pod got the address: " + err.Error()
		}
	}
	return nil
}

// DryRunApply implements Store.
func (c *Cluster) DryRunApply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error) {
	before, err := c.Snapshot(ctx, p)
	p.Clear()
	if err != nil {
		return nil, err
	}
	done, err := c.rehearseObjects(ctx, before, objects)
	if err != nil {
		return nil, err
	}
	warnOfLostNetwork(done, before, objects)
	c.warnOfOverlaps(ctx, done, objects)
	return done, nil
}
