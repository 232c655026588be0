// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// cleanupTimeout limits the clean-up after a failed ADD, whose own deadline may have passed.
const cleanupTimeout = 2 * time.Second

// ReportReader returns the addresses in the request's pools that the source of a migration reports for the interface.
type ReportReader func(context.Context) ([]netip.Addr, error)

// Attach is [ipam.Client.AttachInterface] for an interface of a launcher. The pod gets the addresses that its VM has
// for the interface, and new ones for the rest of the request. The target of a migration shares them with
// the source (case S2). An address that does not work on the pod's node (see pool.Placement) is replaced
// when the VM starts, and stops a migration.
//
// If r.Owner names an IPAMClaim as its Keeper, the VM also gets the addresses that an earlier VM had with
// this claim. [choice.InterfaceFacts.LacksPersistence] says when the launcher is an ordinary pod.
//
// readReport is nil if the report of a migration's source cannot be read.
//
// Attach returns ErrOwnerRuns, ErrCannotMigrate, or an error of package ipam.
func (c *Client) Attach(ctx context.Context, k LiveReader, l Launcher, r ipam.Request, readReport ReportReader) (got ipam.Assigned, err error) {
	config, err := c.readConfig(ctx)
	if err != nil {
		return got, err
	}
	r.Owner.Node = r.Node.Name
	held, err := c.listPodAllocations(ctx, r.Owner, config.KubeVirtVMAddressPersistence)
	if err != nil {
		return got, err
	}
	a := newArrival(r, l, config)
	a.readReport = readReport
	a.persistence.PodHasIPOfVM = slices.ContainsFunc(held, func(h ipam.Allocation) bool { return h.Type == block.VM })
	if a.describeInterface().LacksPersistence() { // then neither the VM nor its records need be read
		if got, err = c.ipam.AttachInterface(ctx, r); !errors.Is(err, ipam.ErrAddressInUse) {
			return got, err
		}
		a.persistence.IsNamedInUse = true
	}
	if a.reservations, err = c.readReservations(ctx); err != nil {
		return ipam.Assigned{}, err
	}
	isFirstAdd := len(held) == 0
	got, err = c.attachToVM(ctx, k, a, isFirstAdd)
	if err != nil {
		return ipam.Assigned{}, fmt.Errorf("VM %s/%s: %w", r.Owner.Namespace, l.VMI, err)
	}
	return got, nil
}

// listPodAllocations returns the addresses of a launcher. Without persistence, a repeated ADD must know whether a migration's
// target has made them the VM's meanwhile, which the agent's cache may not show.
func (c *Client) listPodAllocations(ctx context.Context, launcher block.Owner, hasPersistence bool) ([]ipam.Allocation, error) {
	held, err := c.ipam.OwnAllocations(ctx, launcher.Node)
	isRepeated := slices.ContainsFunc(held, func(h ipam.Allocation) bool { return isSandbox(launcher)(h.Active) })
	if err == nil && isRepeated && !hasPersistence {
		held, err = c.ipam.HostAllocations(ctx, launcher.Node)
	}
	return filter(held, func(h ipam.Allocation) bool { return ownersOf(h.Slot).has(launcher.IsSamePodInterface) }), err
}

// attachToVM is Attach for a launcher whose addresses belong to its VM. If the pod had no address before,
// a failed ADD is undone. Otherwise the pod may be running, and keeps what it has.
func (c *Client) attachToVM(ctx context.Context, k LiveReader, a arrival, isFirstAdd bool) (got ipam.Assigned, err error) {
	leave, err := c.turns.take(ctx)
	if err != nil {
		return got, err
	}
	defer leave()
	if err := a.readInstanceAndLabels(ctx, k); err != nil {
		return got, err
	}
	err = retryIfStale(func() (err error) {
		got, err = c.attachOnce(ctx, k, a)
		return err
	})
	if err != nil && isFirstAdd {
		return got, errors.Join(err, c.undoAttach(ctx, a.Owner))
	}
	return got, err
}

// readInstanceAndLabels fills in the VMI, the VM's identity in a.Owner, and the labels of the node. It returns
// ErrCannotMigrate for the receiver of a decentralized migration, unless persistence is disabled.
func (a *arrival) readInstanceAndLabels(ctx context.Context, k LiveReader) (err error) {
	if a.vmi, err = readInstance(ctx, k, a.Owner.Namespace, a.launcher); err != nil {
		return err
	}
	if a.vmi.Decentralized && !a.persistence.IsDisabled {
		return fmt.Errorf("%w: in a decentralized migration the guest comes from another VM; migrate without sendTo and receive, "+
			"or set kubeVirtVMAddressPersistence to Disabled for this migration, and the guest gets new addresses", ErrCannotMigrate)
	}
	a.Owner = a.vmi.withIdentity(a.Owner)
	if a.NodeLabels != nil {
		a.Node.Labels, err = a.NodeLabels(ctx)
	}
	return err
}

// attachOnce is one attempt of attachToVM. It chooses among the VM's addresses, allocates the missing ones,
// records the pod as an owner, and releases the addresses that the interface gives up. It returns ipam.ErrStale if
// another writer came in between.
func (c *Client) attachOnce(ctx context.Context, k LiveReader, a arrival) (none ipam.Assigned, err error) {
	rec, chosen, err := c.findAddresses(ctx, &a)
	if err != nil {
		return none, err
	}

	// A pod that loses an address to this one must have ended (INV-1).
	displaced := a.displacedPods(chosen)
	for _, h := range displaced {
		state, err := k.HolderState(ctx, h.By)
		if err != nil {
			return none, err
		}
		if obstacle := state.Obstacle(h.By); obstacle != "" {
			return none, block.OccupiedByRecord(fmt.Errorf("%w: %s", ErrOwnerRuns, obstacle), h.Addr, h.By)
		}
	}

	slots, err := c.allocateMissing(ctx, a, chosen)
	if err != nil {
		return none, err
	}
	// A late ADD must not take the addresses from a newer sandbox of its pod.
	got := a.toAssigned(chosen, slots)
	if err := a.JudgeResult(got); err != nil {
		return none, err
	}
	if err := c.writeRecord(ctx, rec, slots, a.ownersAfterAdd); err != nil {
		return none, err
	}
	// If the runtime has given up during the write, its DEL may have come too early.
	if a.Abandoned != nil {
		if err := a.Abandoned(); err != nil {
			return none, err
		}
	}
	if a.Owner.Keeper != "" {
		if err := c.yieldToRival(ctx, a, slots, displaced); err != nil {
			return none, err
		}
	}

	if err := c.releaseReplaced(ctx, a, a.releasableSurplus(chosen)); err != nil {
		return none, err
	}
	return got, nil
}

// findAddresses reads the addresses of the VM, and chooses among them. It normally finds them through the VM's
// intent, the IPAMHandle that lists them. If those do not cover the request, it also lists the blocks with the
// VM's label and chooses again, because after a restore the intent may be missing, or be named after an earlier
// UID.
func (c *Client) findAddresses(ctx context.Context, a *arrival) (rec record, chosen selection, err error) {
	known, err := c.findAddrsInUse(ctx, *a)
	if err != nil {
		return rec, chosen, err
	}
	known = append(known, a.ListFixed()...)
	if rec, err = c.readRecord(ctx, a.Owner, known); err != nil {
		return rec, chosen, err
	}
	chosen, err = c.chooseAndAcquire(ctx, a, rec.slots)
	if err != nil {
		return rec, chosen, err
	}
	if chosen.NeedsReport && a.readReport != nil {
		if a.reported, err = a.readReport(ctx); err != nil {
			return rec, chosen, err
		}
		a.isReportKnown = true
		if chosen, err = c.chooseAndAcquire(ctx, a, rec.slots); err != nil {
			return rec, chosen, err
		}
	}
	if chosen.IsComplete() {
		return rec, chosen, nil
	}

	labelled, err := c.ipam.StickyAddrs(ctx, a.Owner.VMKey())
	if err != nil {
		return rec, chosen, err
	}
	unlisted := filter(labelled, func(h ipam.Allocation) bool {
		return a.findTie(h.Addr, h.Slot) != kept.None && !slices.Contains(addrsOf(rec.slots), h.Addr)
	})
	if len(unlisted) == 0 {
		return rec, chosen, nil
	}
	for _, h := range unlisted {
		known = append(known, h.Addr)
	}
	if rec, err = c.readRecord(ctx, a.Owner, known); err != nil {
		return rec, chosen, err
	}
	chosen, err = c.chooseAndAcquire(ctx, a, rec.slots)
	return rec, chosen, err
}

// chooseAndAcquire chooses among slots. If a chosen address works only on the node of its block, and the
// block has no node, the pod's node acquires the block. If it may not, the choice is made again without the
// addresses of that block. The Home of each slot is kept up to date.
func (c *Client) chooseAndAcquire(ctx context.Context, a *arrival, slots []ipam.Located) (selection, error) {
	for _, s := range slots {
		if err := a.LookUpLabelsFor(ctx, s.Pool); err != nil {
			return selection{}, err
		}
	}
	dependsOnOtherPools := func(s ipam.Located) bool { // The request may have another name for the pool, or it may be a LAN pool.
		isUnnamed, mayBeOfLAN := !s.Pool.Named(a.ListPools()), a.Routing.ByNode && s.Pool.Spec.CanBeLAN()
		return a.findTie(s.Addr, s.Slot) != kept.None && (isUnnamed || mayBeOfLAN)
	}
	if a.pools == nil && slices.ContainsFunc(slots, dependsOnOtherPools) {
		var err error
		if a.pools, err = c.readPools(ctx); err != nil {
			return selection{}, err
		}
	}
	for { // each round settles one block
		chosen, err := a.chooseAddrs(slots)
		if err != nil {
			return selection{}, err
		}
		i := slices.IndexFunc(chosen.keep, func(s ipam.Located) bool { return a.checkFit(s).NeedsBlock })
		if i < 0 {
			return chosen, nil
		}
		cidr := chosen.keep[i].Block
		acquired, err := c.ipam.AcquireBlockOf(ctx, a.Request, chosen.keep[i])
		if err != nil {
			return selection{}, err
		}
		if !acquired {
			a.deniedBlocks = append(a.deniedBlocks, cidr)
			continue
		}
		for j := range slots {
			if slots[j].Block == cidr {
				slots[j].Home = block.Host(a.Node.Name)
			}
		}
	}
}

// findAddrsInUse returns the addresses for this interface that the pod, the source of its migration or its
// IPAMClaim has. The VM's intent is not enough to find them: it lists neither the addresses that a launcher
// got as an ordinary pod, nor those of an earlier VM with the same claim.
func (c *Client) findAddrsInUse(ctx context.Context, a arrival) (addrs []netip.Addr, err error) {
	held, err := c.ipam.OwnAllocations(ctx, a.Node.Name)
	if err != nil {
		return nil, err
	}
	if a.isTarget() && a.vmi.Node != "" {
		atSource, err := c.ipam.HostAllocations(ctx, a.vmi.Node)
		if err != nil {
			return nil, err
		}
		held = append(held, atSource...)
	}
	if a.Owner.Keeper != "" {
		ofClaim, err := c.ipam.StickyAddrs(ctx, a.Owner.StickyHandle())
		if err != nil {
			return nil, err
		}
		for _, h := range ofClaim {
			if h.Active.Network == a.Owner.Network && a.isClaimTakenByPod(h.Slot) {
				return nil, fmt.Errorf("%w: %s has %s for pod %s, which runs no VM; give the VM a claim of its own",
					ipam.ErrInvalid, a.Owner.KeeperName(), h.Addr, h.Active.PodName())
			}
		}
		held = append(held, ofClaim...)
	}
	for _, h := range held {
		if a.isOfVM(h.Slot) && a.findTie(h.Addr, h.Slot) != kept.None {
			addrs = append(addrs, h.Addr)
		}
	}
	return addrs, nil
}

// allocateMissing allocates the addresses that the VM lacks, and returns them with those that it keeps. The pod
// takes the new ones as an ordinary pod, so its DEL releases them if they never become the VM's.
func (c *Client) allocateMissing(ctx context.Context, a arrival, chosen selection) ([]ipam.Located, error) {
	if chosen.IsComplete() {
		return chosen.keep, nil
	}
	have := slices.DeleteFunc(slices.Clone(chosen.keep), a.isOwnPodAddr) // the library returns these again
	r := a.Request
	r.Request = r.For(filter(chosen.IPs, func(ip choice.IP) bool { return !slices.Contains(addrsOf(have), ip.Addr) }))
	r.Accept, r.Abandoned = nil, nil // attachOnce calls these for all addresses together
	got, err := c.ipam.AttachInterface(ctx, r)
	if err != nil {
		return nil, err
	}
	slot := block.Slot{State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle(r.Owner.Network, r.Owner.ContainerID), Active: r.Owner}
	for _, assigned := range got.All() {
		slot.Seq = assigned.Seq
		attributes := ipam.Attributes{Slot: slot, Block: assigned.Block, BlockUID: assigned.BlockUID}
		have = append(have, ipam.Located{Allocation: ipam.Allocation{Addr: assigned.Addr, Attributes: attributes}, Pool: assigned.Pool})
	}
	return have, nil
}

// releaseReplaced releases addresses that the VM has exchanged for others. The collector later removes them
// from the list in the VM's IPAMHandle.
func (c *Client) releaseReplaced(ctx context.Context, a arrival, slots []ipam.Located) error {
	var rs []ipam.Release
	for _, s := range slots {
		rs = append(rs, s.Release())
		c.log.WarnContext(ctx, "a VM releases an IP address", "addr", s.Addr, "handle", s.Handle,
			"err", cmp.Or(a.checkFit(s).Obstacle, "its interface asks for other addresses"))
	}
	_, err := c.ipam.ReleaseIPs(ctx, rs)
	return err
}

// undoAttach does what the DEL of a failed ADD would do, because that DEL may have come before the ADD's
// writes.
func (c *Client) undoAttach(ctx context.Context, o block.Owner) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_, err := c.ipam.Detach(ctx, ipam.DetachRequest{Attachment: o.Attachment(), Node: o.Node})
	return err
}
