// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file protects the address that a guest keeps when its interface moves to a network with other pools. No pod
// has or reports that address, so the node of each later launcher remembers it for as long as the guest runs.

var errGuestIPTaken = errors.New("the guest may still use this address of its earlier network, which now has another owner")

// GuestIPFinder looks for guest IPs in all address spaces.
type GuestIPFinder struct {
	Store        *datastore.Spaces
	ListAllPools func(context.Context) ([]pool.Pool, error)
}

func (a Agent) guestIPFinder() GuestIPFinder { return GuestIPFinder{a.Store, a.Spaces.ListAllPools} }

func findRole(ifName string, pod kube.Meta) ledger.Role {
	return ledger.FindRole(ifName, len(pod.FirstNetwork) > 0)
}

// find returns the addresses that the guest may bring along to the interface e of a migration's target.
func (f GuestIPFinder) find(ctx context.Context, e ledger.Entry, pod kube.Meta) (guestIPs []ledger.GuestIP, _ error) {
	canMove := findRole(e.IfName, pod) == ledger.OnSecondaryNetwork // the pod network is always the same
	if pod.Launcher == nil || pod.Launcher.MigrationUID == "" || !canMove {
		return nil, nil
	}
	pools, err := f.ListAllPools(ctx)
	if err != nil {
		return nil, err
	}
	run := kept.Run{VMIUID: e.VMIUID, GuestLinks: []string{e.IfName}}
	for _, space := range append(inuse.ListOtherSpaces(pools, e.Space), e.Space) {
		held, err := ipam.New(f.Store.Open(space), ipam.Options{}).StickyAddrs(ctx, block.Owner{Namespace: e.Namespace, VM: e.VM}.VMKey())
		if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) { // such a space serves no ADD
			return nil, err
		}
		for _, h := range held {
			if !run.HasGivenUp(h.Active) {
				guestIPs = append(guestIPs, ledger.GuestIP{Addr: h.Addr, Space: space, Network: h.Active.Network, Seq: h.Seq})
			}
		}
	}
	return guestIPs, nil
}

// learnGuestIPs repeats the search of each launcher's ADD, at which a record may have been lost. It is called each minute, and
// counts these calls by entry. Each search is a list, so after the second only every fifth call makes one.
func (s *Space) learnGuestIPs(ctx context.Context, before map[ledger.Key]uint) (minutes map[ledger.Key]uint) {
	minutes = map[ledger.Key]uint{}
	for _, e := range s.Recorder.Ledger.Select(func(e ledger.Entry) bool { return e.Space == s.name && e.VM != "" }) {
		if minutes[e.Key] = before[e.Key] + 1; minutes[e.Key] > 2 && minutes[e.Key]%5 != 0 {
			continue
		}
		if err := s.adopter.addGuestIPs(ctx, e); err != nil {
			s.log.DebugContext(ctx, "the earlier IP addresses of a VM are not known yet", "err", err)
			minutes[e.Key]--
		}
	}
	return minutes
}

func (a *adopter) addGuestIPs(ctx context.Context, e ledger.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	guestIPs, err := a.guestIPFinder().find(ctx, e, findPod(a.Host.Pods(), func(p kube.PodState) bool { return p.Is(e.PodUID) }).Meta)
	if len(e.WithGuestIPs(guestIPs).GuestIPs) == 0 {
		return err
	}
	leave, err := a.Requests.LockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return a.Ledger.AddGuestIPs(e.Key, guestIPs)
}

// isHandedOver reports whether all guest IPs of an ended entry are its own addresses, and need it no more: the next launcher has
// them, or they do not outlive a launcher.
func (a *adopter) isHandedOver(ctx context.Context, e ledger.Entry) bool {
	if e.Space != a.name || len(e.WithGuestIPs(e.GuestIPs).GuestIPs) > 0 {
		return false
	}
	config, err := a.space.readConfig(ctx)
	if err == nil && !config.KubeVirtVMAddressPersistence && e.Claim == "" {
		return true
	}
	return !slices.ContainsFunc(e.GuestIPs, func(guestIP ledger.GuestIP) bool {
		record, _ := a.ipam.AssignmentAttributes(ctx, guestIP.Addr) // recordGuestIP reports the error
		isOfNext := func(o block.Owner) bool { return o.VMIUID == e.VMIUID && o.PodUID != e.PodUID }
		return record.Seq <= guestIP.Seq || !slices.ContainsFunc(record.Sandboxes(), isOfNext)
	})
}

func (a *adopter) recordGuestIPs(ctx context.Context) (errs error) {
	a.mu.Lock()
	known := a.conflictingGuestIPs
	a.mu.Unlock()
	var conflicting []usage.Use
	for _, e := range a.Ledger.ListWithGuestIPs(a.name) {
		if a.isHandedOver(ctx, e) {
			errs = errors.Join(errs, a.Ledger.EndGuestIPs(e.Key))
			continue
		}
		for _, guestIP := range e.GuestIPs {
			if guestIP.Space != a.name {
				continue
			}
			u := usage.Use{Addr: guestIP.Addr, Owner: block.Owner{Namespace: e.Namespace, VM: e.VM}, Type: block.VM}
			switch err := a.recordGuestIP(ctx, e, guestIP); {
			case errors.Is(err, errGuestIPTaken):
				if conflicting = append(conflicting, u); !slices.Contains(known, u) {
					a.log.ErrorContext(ctx, "duplicate IP address: restart the VM", "addr", u.Addr, "namespace", e.Namespace, "vm", e.VM, "err", err)
					a.Report(monitoring.Conflict)
				}
			case err != nil && !errors.Is(err, ipam.ErrNotInPool):
				errs = errors.Join(errs, fmt.Errorf("record %s for VM %s/%s: %w", guestIP.Addr, e.Namespace, e.VM, err))
			}
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if errs == nil {
		a.conflictingGuestIPs = conflicting
	}
	return errs
}

// mayHaveHadGuest reports whether a guest that still runs may have been in the ended sandbox of e. launcher is the pod
// of e, or zero if that is gone, and last is the last migration of the instance.
//
// No guest starts in a pod before that has an address. And a guest outlives its sandbox only by migrating to another
// pod. While a launcher still looks as if it ran, the instance may come from a backup, and proves nothing.
func mayHaveHadGuest(e ledger.Entry, launcher kube.PodState, last vmipam.Migration) bool {
	if launcher.UID != "" && launcher.IsAlive() {
		return len(launcher.IPs) > 0 || last.SourcePod == e.Pod
	}
	return last.UID != "" && last.TargetPod != e.Pod
}

// recordGuestIP gives a free address back to its VM, while the same guest has the interface.
func (a *adopter) recordGuestIP(ctx context.Context, e ledger.Entry, guestIP ledger.GuestIP) error {
	record, err := a.ipam.AssignmentAttributes(ctx, guestIP.Addr) // first, so that a release at the guest's end is not undone
	if err != nil && !errors.Is(err, ipam.ErrNotAllocated) && !errors.Is(err, ipam.ErrNotInPool) {
		return err
	}
	vmi, run, err := a.Cluster.ReadGuest(ctx, e.Namespace, e.VM)
	if err != nil && !errors.Is(err, kube.ErrNoInstance) {
		return err
	}
	vm := block.Owner{Network: guestIP.Network, IfName: e.IfName, Namespace: e.Namespace, VM: e.VM, VMUID: vmi.VMUID, VMIUID: e.VMIUID}
	launcher := findPod(a.Host.Pods(), func(p kube.PodState) bool { return p.Is(e.PodUID) })
	if vmi.Finished || run.HasGivenUp(vm) || (e.IsParted && !mayHaveHadGuest(e, launcher, vmi.Migration)) {
		return a.Ledger.EndGuestIPs(e.Key)
	}
	if record.State == block.Allocated && record.Active.VMIUID == e.VMIUID {
		return nil
	}
	b := ipam.Booking{Addr: guestIP.Addr, Type: block.VM, Handle: vmipam.Handles(vm)[0], Owner: vm}
	switch {
	case record.State != block.Allocated || record.IsForeign():
		err = a.book(ctx, b)
	case record.Outlives() && len(record.Sandboxes()) == 0 && record.Seq <= guestIP.Seq: // from a backup
		err = a.setOwner(ctx, guestIP.Addr, record.Slot, replaceWith(b))
	case slices.Contains(vmi.Pods, record.Active.PodUID): // the agent of that launcher hands it to the VM
		return nil
	default:
		return errGuestIPTaken
	}
	if err == nil {
		a.Report(monitoring.Adopted)
	}
	return err
}
