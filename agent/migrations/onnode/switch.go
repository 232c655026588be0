// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/ipam"
)

// moveToAllod records the addresses in use, closes host-local, and writes the network configuration that calls
// Allod. If it is interrupted before the closing, host-local goes on serving. If it is interrupted after the
// closing, new pods wait until it is repeated. At no time do both allocate.
func (w *taskRun) moveToAllod(ctx context.Context) error {
	f, err := w.readFacts(ctx)
	if err != nil || f.State == migrations.Finished {
		return err
	}
	if f.State != migrations.Moved && w.envErr != nil {
		return w.envErr
	}
	if f.State == migrations.Waiting {
		if err := checkNoConflict(f); err != nil {
			return err
		}
	}
	if err := w.recordAddresses(ctx, f); err != nil {
		return err
	}
	if err := w.writeFile(w.oldPath+copySuffix, w.oldText); err != nil {
		return err
	}
	if err := w.closeHostLocal(); err != nil {
		return err
	}
	if f.State == migrations.Moved {
		return nil
	}
	settings := conflist.Object{"readyFile": w.movedPath, "mask": "pool"}
	if w.hasSharedPools() {
		settings["mask"] = "block"
	}
	maps.Copy(settings, w.Settings)
	text := w.network.UnderAllod(w.listReferences, settings).Text()
	if w.HasCRIO {
		text = install.DisableGC(text)
	}
	return w.writeFile(w.movedPath, text)
}

// moveBack copies Allod's records to host-local, closes Allod, opens host-local, and releases the records.
func (w *taskRun) moveBack(ctx context.Context) error {
	state, err := w.readState()
	switch {
	case err != nil:
		return err
	case state == migrations.Finished:
		return errors.New("the node's migration is finished, and cannot be rolled back")
	case state == migrations.Moved:
		// The leases come before the switch: from then on a DEL goes to host-local, and must find its lease.
		if err := w.restoreOldConf(); err != nil {
			return err
		}
		if err := w.closeHostLocal(); err != nil {
			return err
		}
		if err := w.syncLeases(ctx); err != nil {
			return err
		}
		if err := w.removeFile(w.movedPath); err != nil { // this closes Allod
			return err
		}
		fallthrough
	case state == migrations.Closed:
		if err := w.syncLeases(ctx); err != nil { // for ADDs that have ended meanwhile
			return err
		}
		if err := w.removeFile(w.lastFile()); err != nil { // this opens host-local
			return err
		}
	}
	f, err := w.readFacts(ctx)
	if err != nil {
		return err
	}
	_, ended := f.ToHostLocal()
	if err := w.removeLeases(f, ended); err != nil {
		return err
	}
	if err := w.endEntries(func(e ledger.Entry) bool { return e.Space == "" && e.Network == w.network.Name }); err != nil {
		return err
	}
	if err := w.releaseAddresses(ctx, f.Abandoned()); err != nil {
		return err
	}
	return w.removeFile(w.oldPath + copySuffix)
}

// endEntries removes the entries of sandboxes whose DEL goes or went to host-local from the node's ledger. The agent would
// record their addresses again.
func (w *taskRun) endEntries(matches func(ledger.Entry) bool) error {
	bootID, err := ledger.ReadBootID(w.Lock.Path)
	if err != nil {
		return err
	}
	l := ledger.New(w.Lock.Path, hostpaths.DefaultStateDir, bootID, slog.Default()) // ending an entry writes nothing there
	if err := l.Load(); err != nil {
		return err
	}
	return l.End(matches)
}

// runSteps calls the steps in their order, up to the first error.
func runSteps(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func checkNoConflict(f hostlocal.NetworkFacts) error {
	for _, d := range f.Compare().Differences {
		if d.Conflict {
			return fmt.Errorf("address %s: %s", d.Addr, d.What)
		}
	}
	return nil
}

func (w *taskRun) hasSharedPools() bool { return w.Task.Flannel != nil && w.Task.Flannel.Shared }

// listReferences names the pool, or its ranges, for a subnet of the node. With shared pools, that is the pool of
// Flannel's whole network.
func (w *taskRun) listReferences(r hostlocal.Range) []string {
	cidr := r.Subnet
	if w.hasSharedPools() {
		networks := w.Task.Flannel.Networks
		cidr = networks[slices.IndexFunc(networks, cidr.Overlaps)]
	}
	name := migration.PoolName(w.Source(), cidr)
	if references := w.References[name]; len(references) > 0 {
		return references
	}
	return []string{name}
}

// recordAddresses makes Allod's records equal to the addresses in use.
func (w *taskRun) recordAddresses(ctx context.Context, f hostlocal.NetworkFacts) error {
	book, release := f.ToAllod()
	if err := w.releaseAddresses(ctx, release); err != nil {
		return err
	}
	if book == nil {
		return nil
	}
	var blocks []netip.Prefix
	for _, b := range book {
		r, _ := w.network.RangeWith(b.Addr)
		blocks = append(blocks, netip.PrefixFrom(b.Addr, BlockSize(r.Subnet)).Masked())
	}
	if err := w.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
		if err := AcquireBlocks(ctx, c, w.Node, slices.Compact(blocks)...); err != nil {
			return err
		}
		return errors.Join(c.Book(ctx, w.Node, book)...)
	}); err != nil {
		return err
	}
	return w.Did(fmt.Sprintf("recorded addresses: %d", len(book)))
}

func (w *taskRun) releaseAddresses(ctx context.Context, rs []ipam.Release) error {
	if rs == nil {
		return nil
	}
	isReleased := func(a ledger.Address) bool {
		return slices.ContainsFunc(rs, func(r ipam.Release) bool { return a == ledger.Address{Addr: r.Addr, BlockUID: r.BlockUID, Seq: r.Seq} })
	}
	if err := w.endEntries(func(e ledger.Entry) bool { return slices.ContainsFunc(e.Addresses, isReleased) }); err != nil {
		return err
	}
	if err := w.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
		_, err := c.ReleaseIPs(ctx, rs)
		return err
	}); err != nil {
		return err
	}
	return w.Did(fmt.Sprintf("released addresses: %d", len(rs)))
}

// closeHostLocal makes host-local refuse every ADD, see hostlocal.LastFile.
func (w *taskRun) closeHostLocal() error {
	if w.isHostLocalClosed() {
		return nil
	}
	if err := w.removeFile(w.lastFile()); err != nil {
		return err
	}
	return w.makeDir(w.lastFile())
}

// restoreOldConf writes the old network configuration, if somebody has removed it (case X15).
func (w *taskRun) restoreOldConf() error {
	if exists(w.oldPath) {
		return nil
	}
	return w.writeFile(w.oldPath, w.oldText)
}

// syncLeases makes host-local's files equal to Allod's records. With Flannel it writes Flannel's file for a
// sandbox before the sandbox's lease, because without that file a DEL does not reach host-local.
func (w *taskRun) syncLeases(ctx context.Context) error {
	f, err := w.readFacts(ctx)
	if err != nil {
		return err
	}
	switch c := f.Compare(); {
	case c.Ownerless != nil:
		return fmt.Errorf("%s has %s, and host-local would give that address again; stop and remove that container", f.Interfaces[c.Ownerless[0]], c.Ownerless[0])
	case c.Lent != nil:
		return fmt.Errorf("%s of network %s has %s, and host-local would give that address again; stop and remove that container", c.Lent[0], c.Lent[0].Owner.Network, c.Lent[0].Addr)
	}
	write, remove := f.ToHostLocal()
	for _, l := range write {
		if sandboxConfig := w.sandboxConfigPath(l); sandboxConfig != "" && !exists(sandboxConfig) {
			if err := errors.Join(w.makeDir(w.plugin.DataDir), w.writeFile(sandboxConfig, w.network.Call(w.network.Main))); err != nil {
				return err
			}
		}
		if err := w.removeSandboxConfig(f, l.Addr, l.ContainerID); err != nil {
			return err
		}
		if err := w.writeFile(filepath.Join(w.leaseDir(), l.Addr.String()), l.Text()); err != nil {
			return err
		}
	}
	return w.removeLeases(f, remove)
}

func (w *taskRun) removeLeases(f hostlocal.NetworkFacts, leases []hostlocal.Lease) error {
	for _, l := range leases {
		if err := w.removeSandboxConfig(f, l.Addr, ""); err != nil {
			return err
		}
		if err := w.removeFile(filepath.Join(w.leaseDir(), l.Addr.String())); err != nil {
			return err
		}
	}
	return nil
}

// removeSandboxConfig removes Flannel's file for the sandbox that has the lease of a, if the runtime no longer
// lists that sandbox. It spares the sandbox with the container ID nextOwner, whose ADD may be under way. nextOwner
// is "" if the address gets no new lease.
func (w *taskRun) removeSandboxConfig(f hostlocal.NetworkFacts, a netip.Addr, nextOwner string) error {
	for _, l := range f.Leases {
		if l.Addr != a || l.Network != w.network.Name || l.ContainerID == nextOwner {
			continue
		}
		_, listed := f.Sandboxes[l.ContainerID]
		path := w.sandboxConfigPath(l)
		if !listed && path != "" {
			return w.removeFile(path)
		}
	}
	return nil
}

// sandboxConfigPath returns the path of Flannel's file for the sandbox of a lease; "" without Flannel.
func (w *taskRun) sandboxConfigPath(l hostlocal.Lease) string {
	if w.Task.Flannel == nil || !filepath.IsLocal(l.ContainerID) {
		return ""
	}
	return filepath.Join(w.plugin.DataDir, l.ContainerID)
}
