// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// deletionPollInterval is the time between two looks at a pool that is being deleted.
const deletionPollInterval = 500 * time.Millisecond

// Delete implements Editor. It checks all objects before it deletes the first.
func (c ClusterEditor) Delete(ctx context.Context, refs []store.Ref, timeout time.Duration, p *output.Progress) ([]store.Ref, error) {
	before, err := c.Snapshot(ctx, p)
	p.Clear()
	if err != nil {
		return nil, cli.NothingChanged(err)
	}
	var errs []error
	for _, r := range refs {
		space := findSpaceOf(before, r)
		if err := errors.Join(checkDeletable(space, r, refs...), c.rehearseDelete(ctx, space, r)); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r, c.Diagnose(err)))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, cli.NothingChanged(err)
	}
	var gone []store.Ref
	for i, r := range refs {
		space := findSpaceOf(before, r)
		if err := c.in(space.AddressSpace).deleteObject(ctx, space, r, timeout, p); err != nil {
			if rest := refs[i+1:]; len(rest) > 0 {
				err = fmt.Errorf("%w; not tried: %s", err, joinRefs(rest))
			}
			return gone, fmt.Errorf("%s: %w", r, c.Diagnose(err))
		}
		gone = append(gone, r)
	}
	return gone, nil
}

// findSpaceOf returns the snapshot of the address space that has the object r, or s if there is no such object.
func findSpaceOf(s snapshot.Snapshot, r store.Ref) snapshot.Snapshot {
	if r.Kind == store.KindPool {
		return s.OfPool(r.Name)
	}
	for _, reservation := range s.AllReservations() {
		if r == (store.Ref{Kind: store.KindReservation, Name: reservation.Name}) {
			return s.In(reservation.AddressSpace)
		}
	}
	return s
}

func joinRefs(refs []store.Ref) string {
	names := make([]string, len(refs))
	for i, r := range refs {
		names[i] = r.String()
	}
	return strings.Join(names, ", ")
}

// checkDeletable returns an error that says what prevents the deletion of r. Only a pool can be in use.
// together are the objects that the same command deletes.
func checkDeletable(s snapshot.Snapshot, r store.Ref, together ...store.Ref) error {
	if r.Kind != store.KindPool {
		return nil
	}
	p, ok := s.Pool(r.Name)
	if !ok {
		return nil // the dry run of the deletion reports the missing pool
	}
	if err := errors.Join(p.CheckFeatures(), checkNotSplitting(s, p)); err != nil {
		return err
	}
	for _, u := range s.Unreadable {
		if u.Object.Kind == problem.KindBlock || u.Object.Kind == problem.KindAffinity {
			return problem.Errorf(`%s cannot be read, and may be of this pool: %w (see "%s")`, u.Object, u.Err, problem.OwnCommand("check"))
		}
	}
	rename := findHeir(s, p)
	switch {
	case rename.Verdict == pool.NoHeir, slices.Contains(together, store.Ref{Kind: store.KindPool, Name: rename.To}):
		return checkEmpty(s, p)
	case canHandOver(rename), checkEmpty(s, p) == nil:
		return nil
	}
	return cli.WithSteps(fmt.Errorf("it is still in use, and pool %s cannot replace it", rename.To), problem.Plain(rename.Explain()))
}

// findHeir is [pool.FindHeir] for a pool of s.
func findHeir(s snapshot.Snapshot, p pool.Pool) pool.Rename {
	return pool.FindHeir(p, s.Pools, foresee(s, s.Pools))
}

// canHandOver reports whether the heir takes over when this command deletes the old pool. It sets a missing mark first.
func canHandOver(r pool.Rename) bool {
	return r.Verdict == pool.HeirFits || r.Verdict == pool.HeirLacksMark
}

// checkEmpty returns an error that says which addresses keep p.
func checkEmpty(s snapshot.Snapshot, p pool.Pool) error {
	cfg := s.Settings()
	var blocks []block.Block
	for _, b := range s.Blocks {
		if s.InPool(p, b.Pool, b.CIDR) {
			// The deletion itself releases the addresses of releasesOfReported. Release them in this copy,
			// dated back so that their cooldown is over.
			beforeCooldown := s.At.Add(-cfg.IPCooldown - time.Minute)
			rest, _ := b.Release(releasesOfReported(b), beforeCooldown)
			blocks = append(blocks, rest)
		}
	}
	if err := checkOnlyTunnelsLeft(p, blocks); err != nil {
		return err
	}
	const isOnCluster = true
	return checkPoolUnused(p, blocks, s.At, cfg.IPCooldown, isOnCluster)
}

// releasesOfReported returns a release for each address in b that Allod did not assign, but recorded because a pod
// reports it. Such addresses must not block the deletion of a pool that was created over the range of another CNI
// plugin by mistake. Releasing them is safe: a deleted pool allocates nothing, and the next pool records them
// again before it becomes active.
func releasesOfReported(b snapshot.Block) (releases []block.Release) {
	for addr, slot := range b.All() {
		if block.IsFromReport(slot) {
			releases = append(releases, block.Release{Addr: addr, Seq: slot.Seq, Handle: slot.Handle, BlockUID: b.UID})
		}
	}
	return releases
}

// checkOnlyTunnelsLeft returns an error if the blocks of p have allocated addresses and all of them are tunnel
// addresses. That case needs its own advice, because waiting for the pool's pods would not help.
func checkOnlyTunnelsLeft(p pool.Pool, blocks []block.Block) error {
	var left []string
	for _, b := range blocks {
		for addr, slot := range b.All() {
			if slot.State != block.Allocated {
				continue
			}
			if !(tunnel.Allocation{Addr: addr, Slot: slot}).IsTunnelAddress() {
				return nil
			}
			left = append(left, fmt.Sprintf("%s of node %s", addr, plaintext.Line(slot.Active.Node)))
		}
	}
	if len(left) == 0 {
		return nil
	}
	field, mode := "vxlanMode", p.Spec.VXLANMode
	if mode == pool.Never {
		field, mode = "ipipMode", p.Spec.IPIPMode
	}
	advice := problem.Textf("apply it with disabled: true and add another pool with %s, or set its %[1]s to Never", field)
	switch {
	case p.Deleting, mode == pool.Never:
		advice = problem.Textf(`wait a moment, or let "%s" name the node that keeps the tunnel in use`, problem.OwnCommand("show tunnels"))
	case p.Spec.Disabled:
		advice = problem.Textf("add another pool with %s that serves these nodes, or set its %[1]s to Never", field)
	}
	return cli.WithSteps(fmt.Errorf("only tunnel addresses are left in it (%s)", plaintext.FirstFew(left)), advice,
		problem.Plain("when the node agents have released them, delete it again"), problem.Textf(`for a node whose agent is gone, run "%s"`, problem.OwnCommand("release --force ADDRESS")))
}

// rehearseDelete asks the API server for a dry run of the deletion, unless the pool is marked as deleted
// already.
func (c ClusterEditor) rehearseDelete(ctx context.Context, before snapshot.Snapshot, r store.Ref) error {
	s := c.DryRunTables()
	switch r.Kind {
	case store.KindPool:
		if e, ok := getUnreadablePool(ctx, s, r.Name); ok {
			return markDeleted(ctx, s, e)
		}
		p, _ := before.Pool(r.Name)
		return markCheckedPoolDeleted(ctx, s, r.Name, p.UID)
	case store.KindReservation:
		return retryOnConflict(func() error { return deleteKey(ctx, s.Reservations, r.Name) })
	}
	return retryOnConflict(func() error { return deleteKey(ctx, s.Config, r.Name) })
}

// retryOnConflict calls write again after a conflict with another writer, at most MaxAttempts times in all.
func retryOnConflict(write func() error) (err error) {
	for range MaxAttempts {
		if err = write(); !errors.Is(err, datastore.ErrConflict) {
			break
		}
	}
	return err
}

// deleteObject deletes the object r. For a reservation it then updates the labels of the blocks that the
// reservation covered.
func (c ClusterEditor) deleteObject(ctx context.Context, before snapshot.Snapshot, r store.Ref, timeout time.Duration, p *output.Progress) error {
	s := c.Records.Store()
	switch r.Kind {
	case store.KindPool:
		if e, ok := getUnreadablePool(ctx, s, r.Name); ok {
			return c.deleteUnreadablePool(ctx, e)
		}
		return c.deletePool(ctx, before, r.Name, timeout, p)
	case store.KindReservation:
		if err := retryOnConflict(func() error { return deleteKey(ctx, s.Reservations, r.Name) }); err != nil {
			return err
		}
		var cidrs []netip.Prefix
		for _, old := range before.Reservations {
			if old.Name == r.Name {
				cidrs = old.Prefixes()
			}
		}
		if _, err := c.client().RelabelBlocks(ctx, cidrs); err != nil {
			return fmt.Errorf("it is deleted, but the labels of some blocks were not updated: %w; apply the overlapping pools again to update them", err)
		}
		return nil
	}
	return retryOnConflict(func() error { return deleteKey(ctx, s.Config, r.Name) })
}

// releaseReported releases the addresses of [releasesOfReported] in a pool that is marked as deleted.
func (c ClusterEditor) releaseReported(ctx context.Context, before snapshot.Snapshot, p pool.Pool) error {
	var releases []ipam.Release
	for _, b := range before.Blocks {
		if !before.InPool(p, b.Pool, b.CIDR) {
			continue
		}
		for _, r := range releasesOfReported(b) {
			releases = append(releases, ipam.Release{Block: b.CIDR, Release: r})
		}
	}
	_, err := c.client().ReleaseIPs(ctx, releases)
	return err
}

// deletePool marks a pool as deleted, so that no node acquires its blocks any more. Then it releases the pool's
// affinities, deletes its blocks, and waits until the pool is gone. These steps find the pool by its name, so
// each round checks that the name still belongs to the marked pool.
func (c ClusterEditor) deletePool(ctx context.Context, before snapshot.Snapshot, name string, timeout time.Duration, p *output.Progress) error {
	checked, _ := before.Pool(name)
	deleted := checked
	deleted.Deleting = true // The deletion is decided, so a disabled heir takes over too.
	rename := findHeir(before, deleted)
	heir, _ := before.Pool(rename.To)
	if rename.Verdict == pool.HeirLacksMark {
		if err := carryMarkOver(ctx, c.Records.Store(), heir.Name); err != nil {
			return fmt.Errorf("set spec.podNetwork of pool %s, which is to take over: %w", heir.Name, err)
		}
		p.Say("pool %s now has podNetwork: true, like pool %s. Add that to its manifest.", heir.Name, name)
	}
	if err := markCheckedPoolDeleted(ctx, c.Records.Store(), name, checked.UID); err != nil {
		return err
	}
	empty := c.releaseMarkedPool
	if canHandOver(rename) {
		p.Say("pool %s takes over the IPs of pool %s. A network or an annotation that names only %[2]s must now name %[1]s.", heir.Name, name)
		if checked.Spec.Gateway.Addr.IsValid() && heir.Spec.Gateway != checked.Spec.Gateway {
			p.Say("warning: running pods keep the old gateway %s, which a new pod can now get; exclude it with an IPReservation until they have restarted", checked.Spec.Gateway.Addr)
		}
		empty = c.handOverMarkedPool
	} else if err := c.releaseReported(ctx, before, checked); err != nil {
		return fmt.Errorf("it is marked as deleted, but not gone: %w; delete it again to complete that", err)
	}

	deadline := time.NewTimer(timeout)
	defer deadline.Stop()
	poll := time.NewTicker(deletionPollInterval)
	defer poll.Stop()
	lastReason := ""
	for {
		if err := c.finishDeletion(ctx, checked, empty); err != nil {
			return fmt.Errorf("it is marked as deleted, but not gone: %w; delete it again to complete that", err)
		}
		marked, err := c.getMarkedPool(ctx, name, checked.UID)
		if err != nil || marked == nil {
			return err
		}
		reason, err := c.whyPoolRemains(ctx, *marked)
		if err != nil {
			return err
		}
		if reason != lastReason {
			p.Say("ippool/%s is marked as deleted; waiting: %s", name, reason)
			lastReason = reason
		}
		select {
		case <-poll.C:
		case <-deadline.C:
			return fmt.Errorf("it is marked as deleted, allocates no new IPs and still exists after %v: %s; delete it again to complete that", timeout, reason)
		case <-ctx.Done():
			return fmt.Errorf("it is marked as deleted and not gone: %w; delete it again to complete that", context.Cause(ctx))
		}
	}
}

// carryMarkOver marks the new pool of a rename as one for the pod network.
func carryMarkOver(ctx context.Context, s datastore.Store, name string) error {
	return retryOnConflict(func() error {
		e, err := s.Pools.Get(ctx, name)
		if err != nil {
			return err
		}
		e.Value.Spec.PodNetwork = true
		_, err = s.Pools.Update(ctx, e)
		return err
	})
}

// finishDeletion takes the blocks from a pool that is marked as deleted, and removes Allod's finalizer if none are left.
// It does nothing if the pool is gone.
func (c ClusterEditor) finishDeletion(ctx context.Context, p pool.Pool, empty func(context.Context, pool.Pool) error) error {
	marked, err := c.getMarkedPool(ctx, p.Name, p.UID)
	if err != nil || marked == nil {
		return err
	}
	if err := empty(ctx, p); err != nil {
		return err
	}
	_, err = c.client().ReconcilePools(ctx)
	return err
}

// releaseMarkedPool releases the affinities and the empty blocks of p.
func (c ClusterEditor) releaseMarkedPool(ctx context.Context, p pool.Pool) error {
	if err := c.client().ReleasePoolAffinities(ctx, p.Name); !errors.Is(err, ipam.ErrNoPool) {
		return err
	}
	return nil
}

// handOverMarkedPool activates the pool to which p is renamed, and writes its name into the blocks and affinities.
func (c ClusterEditor) handOverMarkedPool(ctx context.Context, p pool.Pool) error {
	if _, err := c.client().ReconcilePools(ctx); err != nil {
		return err
	}
	_, err := c.client().RelabelBlocks(ctx, []netip.Prefix{p.Spec.CIDR})
	return err
}

// getMarkedPool returns the pool that was marked as deleted, or nil if it is gone. Another pool may have its
// name now.
func (c ClusterEditor) getMarkedPool(ctx context.Context, name, uid string) (*pool.Pool, error) {
	e, err := c.Records.Store().Pools.Get(ctx, name)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	case e.UID != uid || !e.Value.Deleting:
		return nil, nil
	}
	return &e.Value, nil
}

// whyPoolRemains says why a pool that is marked as deleted still exists.
func (c ClusterEditor) whyPoolRemains(ctx context.Context, p pool.Pool) (string, error) {
	blocks, affinities, err := listBlocksAndAffinities(ctx, c.Tables(), p)
	if err != nil {
		return "", err
	}
	allocated, cooling := 0, 0
	for _, e := range blocks {
		counts := e.Value.Counts()
		allocated += counts.Allocated
		cooling += counts.Cooling
	}
	if len(blocks)+len(affinities) > 0 {
		return fmt.Sprintf("%s and %s belong to it, %s %s allocated and %d cooling", output.Count(len(blocks), "block"),
			output.Count(len(affinities), "claim"), output.CountIrregular(allocated, "address", "addresses"), output.IsOrAre(allocated), cooling), nil
	}
	finalizers, err := c.foreignFinalizers(ctx, p.Name)
	return "finalizers that others have to remove: " + strings.Join(finalizers, ", "), err
}

// foreignFinalizers returns the finalizers of a pool that other programs have set.
func (c ClusterEditor) foreignFinalizers(ctx context.Context, name string) ([]string, error) {
	pools, err := c.Records.Raw(ctx, v1alpha1.KindPool, nil)
	if err != nil {
		return nil, err
	}
	for _, raw := range pools {
		var o struct {
			Metadata metav1.ObjectMeta `json:"metadata"`
		}
		if err := json.Unmarshal(raw, &o); err == nil && o.Metadata.Name == name {
			return slices.DeleteFunc(o.Metadata.Finalizers, v1alpha1.IsPoolFinalizer), nil
		}
	}
	return nil, nil // gone by now
}
