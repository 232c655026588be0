// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/health/bridges"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kv"
)

// changePools runs change. In the same transaction it records the pools' addresses that running containers have
// and the store lacks, so that no pool assigns them again. A migration skips that step, because it records these
// addresses itself.
func (b embeddedStore) changePools(ctx context.Context, p *output.Progress, change func(kv.Tx) error) error {
	if b.isMigrating {
		return b.openToWrite().Update(ctx, change)
	}
	c, err := b.openToWrite().Recover(ctx, change)
	if err != nil {
		return err
	}
	for _, m := range c.Recorded() {
		p.Say("recorded %s%s, which is in use by %s", m.Addr, output.InSpace(m.AddressSpace), plaintext.FirstFew(describeInterfaces(m)))
	}
	if c.Unseen != nil && isRoot() {
		p.Say("warning: some containers could not be seen, so their addresses may be given out again: %v", c.Unseen)
	}
	return nil
}

// isRoot reports whether this process may look at containers. Other users can only work on copies of a store.
func isRoot() bool { return os.Geteuid() == 0 }

func describeInterfaces(m direct.Mismatch) []string {
	names := make([]string, len(m.Interfaces))
	for i, each := range m.Interfaces {
		names[i] = each.String()
	}
	return names
}

// AuditInterfaces implements check.HostChecker. It reports a mismatch only if a second comparison shows it too.
func (Machine) AuditInterfaces(ctx context.Context, path string, s snapshot.Snapshot) (found []audit.Finding, unseen string, err error) {
	if len(s.Unreadable) > 0 {
		return nil, "the store has unreadable objects", nil
	}
	db := embeddedStore{path: path}.openToWrite()
	c, err := db.Compare(ctx)
	if err != nil {
		return nil, "", err
	}
	if len(c.Mismatches) > 0 { // A container may have started or stopped between reading the store and the interfaces.
		type addressInSpace struct {
			space string
			addr  netip.Addr
		}
		seenBefore := map[addressInSpace]bool{}
		for _, m := range c.Mismatches {
			seenBefore[addressInSpace{m.AddressSpace, m.Addr}] = true
		}
		if err := cli.WaitForSecondLook(ctx); err != nil {
			return nil, "", err
		}
		if c, err = db.Compare(ctx); err != nil {
			return nil, "", err
		}
		c.Mismatches = slices.DeleteFunc(c.Mismatches, func(m direct.Mismatch) bool { return !seenBefore[addressInSpace{m.AddressSpace, m.Addr}] })
	}
	if len(c.Mismatches) > 0 && len(s.Spaces()) > 1 {
		evidence, _ := containers.Look(ctx, containerIDs(s)) // c.Unseen has what cannot be seen
		c.Mismatches = slices.DeleteFunc(c.Mismatches, func(m direct.Mismatch) bool { return mayBeOfOtherSpaces(m, s, evidence) })
	}
	uses := map[string][]audit.InterfaceUse{} // by address space
	for _, m := range c.Mismatches {
		uses[m.AddressSpace] = append(uses[m.AddressSpace], audit.InterfaceUse{Addr: m.Addr, Interfaces: describeInterfaces(m)})
	}
	if c.Unseen != nil {
		unseen = c.Unseen.Error()
	}
	auditSpace := func(space snapshot.Snapshot) []audit.Finding {
		return audit.Interfaces(space, uses[space.AddressSpace])
	}
	ofBridges, err := auditBridges(s)
	return append(snapshot.Gather(s.AsOf(s.At), auditSpace), ofBridges...), unseen, err
}

// auditBridges returns the bridges of this host whose gateway does not fit its blocks.
func auditBridges(s snapshot.Snapshot) (found []audit.Finding, _ error) {
	host := bridges.NodeRecords{Pools: s.AllPools()}
	host.Own = snapshot.Gather(s, func(space snapshot.Snapshot) (own []netip.Prefix) {
		for _, b := range space.Blocks {
			if b.Affinity.Type == block.HostAffinity {
				own = append(own, b.CIDR)
			}
		}
		return own
	})
	mismatches, err := host.Inspect()
	for _, description := range mismatches {
		found = append(found, audit.Bridge(problem.Subject{Name: "this host"}, description))
	}
	return found, err
}

// mayBeOfOtherSpaces reports whether other address spaces have a record for each interface of m, while the space of m
// has none. Not every interface tells its container. As within one space, a record is then believed unless its
// container is found in another network namespace.
func mayBeOfOtherSpaces(m direct.Mismatch, s snapshot.Snapshot, evidence containers.Evidence) bool {
	if slices.ContainsFunc(m.Interfaces, func(i containers.Interface) bool { return i.OnHost }) {
		return false // the host is in the default space
	}
	believed := 0
	for _, at := range s.FindInAllSpaces(m.Addr) {
		isOfContainer := func(i containers.Interface) bool {
			return !i.OnHost && slices.Contains(i.Containers, at.Slot.Active.ContainerID)
		}
		switch {
		case !isAllocated(at.Slot):
		case at.AddressSpace == m.AddressSpace:
			return false
		case !slices.ContainsFunc(evidence.Interfaces, isOfContainer):
			believed++
		}
	}
	return believed >= len(m.Interfaces)
}

// Addresses implements check.HostChecker.
func (Machine) Addresses() ([]netip.Addr, error) { return serve.HostAddrs() }

// checkWholeHost returns an error if this process may see only some of the host's containers. With
// isHostContainer the operator says that the container in which the process runs is the whole host.
func checkWholeHost(isHostContainer bool) error {
	err := containers.Whole()
	if err == nil || (isHostContainer && errors.Is(err, containers.ErrPartOfHost)) {
		return nil
	}
	return fmt.Errorf("%w; run this on the host, or add --whole-host if the host itself is a container (LXC, systemd-nspawn)", err)
}
