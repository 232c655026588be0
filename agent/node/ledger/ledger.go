// SPDX-License-Identifier: Apache-2.0

// Package ledger keeps a node's own account of which sandbox has which address. It outlasts the agent and the store's
// records, but not a reboot, which ends all sandboxes. The agent and direct mode share it.
//
// Each entry is a file beside the host lock. Whoever loads or changes the ledger must hold that lock.
package ledger

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// ErrTaken means that another sandbox of the node has an address.
var ErrTaken = errors.New("another sandbox on this node still has it")

// ErrLate means that an ADD is for a sandbox which the runtime has given up.
var ErrLate = errors.New("the pod runs in another sandbox, which keeps its addresses until it stops")

// Ledger has the entries of one boot in memory, and writes each change through. Its methods are safe for concurrent use.
type Ledger struct {
	dir, guestIPDir string
	log             *slog.Logger

	mu        sync.Mutex
	entries   map[Key]*Entry
	byAddr    index[netip.Addr] // with the guest IPs
	bySandbox index[string]     // by container ID
	byPod     index[string]     // by UID
	// parted has the ended entries whose guests may still use their guest IPs. Only ListWithGuestIPs returns them.
	parted map[Key]Entry
}

// New returns a ledger that is empty until Load.
func New(lockFile, stateDir, bootID string, log *slog.Logger) *Ledger {
	dir := filepath.Join(Dir(lockFile), "boot-"+bootID)
	return &Ledger{
		dir: dir, guestIPDir: GuestIPDir(stateDir), log: log,
		entries: map[Key]*Entry{}, byAddr: index[netip.Addr]{}, bySandbox: index[string]{}, byPod: index[string]{}, parted: map[Key]Entry{},
	}
}

// Load reads the files. It must be called again after another process has held the host lock.
func (l *Ledger) Load() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeOtherBoots()
	entries, err := l.readFiles(l.dir)
	if err != nil {
		return fmt.Errorf("this node's ledger cannot be read: %w", err)
	}
	clear(l.entries)
	clear(l.byAddr)
	clear(l.bySandbox)
	clear(l.byPod)
	l.loadGuestIPs()
	for _, e := range entries {
		l.remember(e)
	}
	return nil
}

// Select returns the entries that match, in no order. matches must not use l.
func (l *Ledger) Select(matches func(Entry) bool) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.selectAll(matches)
}

func (l *Ledger) selectAll(matches func(Entry) bool) (found []Entry) {
	for _, e := range l.entries {
		if matches(*e) {
			found = append(found, *e)
		}
	}
	return found
}

// SelectOfPod is Select among the entries with the container ID or the pod UID of e.
func (l *Ledger) SelectOfPod(e Entry, matches func(Entry) bool) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.selectOfPod(e, matches)
}

func (l *Ledger) selectOfPod(e Entry, matches func(Entry) bool) []Entry {
	ofOtherSandboxes := l.byPod.find(e.PodUID, func(other Entry) bool { return other.ContainerID != e.ContainerID && matches(other) })
	return append(l.bySandbox.find(e.ContainerID, matches), ofOtherSandboxes...)
}

// ListForgotten returns the entries with IsForgotten, in no order.
func (l *Ledger) ListForgotten() (found []Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.IsForgotten { // Select would copy each entry for this question
			found = append(found, *e)
		}
	}
	return found
}

// ListNetworks returns the names under which the interface of a has entries, in no order. It leaves out guessed ones.
func (l *Ledger) ListNetworks(a block.Attachment) (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.bySandbox.find(a.ContainerID, func(e Entry) bool { return e.IsOfInterface(a) && !e.IsGuess }) {
		names = append(names, e.Network)
	}
	return names
}

// FindNetwork returns the name in a, unless its interface has entries only under other names. Then the network was
// renamed after the ADD, and FindNetwork returns the earlier name.
func (l *Ledger) FindNetwork(a block.Attachment) string {
	if names := l.ListNetworks(a); len(names) > 0 && !slices.Contains(names, a.Network) {
		return names[0]
	}
	return a.Network
}

// HasHolder reports whether an entry that matches has addr. matches must not use l.
func (l *Ledger) HasHolder(addr netip.Addr, matches func(Entry) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.byAddr[addr], func(e *Entry) bool { return e.Has(addr) && matches(*e) })
}

// ListTaken returns the addresses in cidr that the attachment of e must not get, in no order.
func (l *Ledger) ListTaken(e Entry, cidr netip.Prefix) (addrs []netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for addr, holders := range l.byAddr {
		if cidr.Contains(addr) && slices.ContainsFunc(holders, func(holder *Entry) bool { return holder.keepsFrom(e, addr) }) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// CheckFree returns ErrTaken if the attachment of e must not get addr.
func (l *Ledger) CheckFree(e Entry, addr netip.Addr) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.checkFree(e, addr)
}

func (l *Ledger) checkFree(e Entry, addr netip.Addr) error {
	for _, holder := range l.byAddr[addr] {
		if holder.keepsFrom(e, addr) {
			return fmt.Errorf("%s: %w, that of pod %s/%s; the wait ends when that sandbox is removed", addr, ErrTaken, holder.Namespace, holder.Pod)
		}
	}
	return nil
}

// Put writes the entry of an ADD, and ends those that it replaces. It returns ErrTaken if another entry excludes it,
// and ErrLate if it would replace a later one.
func (l *Ledger) Put(e Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range e.Addresses {
		if err := l.checkFree(e, a.Addr); err != nil {
			return err
		}
	}
	replaced := l.selectOfPod(e, func(old Entry) bool { return old.IsReplacedBy(e) })
	if slices.ContainsFunc(replaced, func(old Entry) bool { return l.isLate(e, old) }) {
		return ErrLate
	}
	if err := l.write(e); err != nil { // first, so that no kill leaves an address without an entry
		return err
	}
	for _, old := range replaced {
		if old.ContainerID != e.ContainerID {
			l.noteEnded(old.Attachment())
		}
	}
	err := l.end(replaced)
	for k, old := range l.parted {
		// A launcher gets another sandbox only if its guest has never started.
		if old.isOtherSandboxOfPod(e) && !l.hasEnded(e.Attachment()) {
			l.endParted(k)
		}
	}
	return err
}

// PutMissing writes an entry that comes from records, unless it would contradict or replace another entry. The records of
// the two families may appear one after the other, so it adds a family to the attachment's entry, unless it is less certain.
func (l *Ledger) PutMissing(e Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range e.Addresses {
		if slices.ContainsFunc(l.byAddr[a.Addr], func(old *Entry) bool { return old.Has(a.Addr) && (old.Excludes(e) || old.IsReplacedBy(e)) }) {
			return nil
		}
	}
	old := l.entries[e.Key]
	if old == nil {
		return l.write(e)
	}
	added := slices.DeleteFunc(slices.Clone(e.Addresses), func(a Address) bool { return old.HasFamilyOf(a.Addr) })
	if len(added) == 0 || (e.IsGuess && !old.IsGuess) {
		return nil
	}
	e = *old
	e.Addresses = slices.Concat(old.Addresses, added)
	return l.write(e.WithGuestIPs(e.GuestIPs))
}

// MarkListed sets WasListed in the entries of the sandboxes that the runtime has listed.
func (l *Ledger) MarkListed(isListed func(containerID string) bool) error {
	return l.mark(func(e Entry) bool { return !e.WasListed && isListed(e.ContainerID) }, func(e *Entry) { e.WasListed, e.IsForgotten = true, false })
}

// MarkForgotten sets IsForgotten in the entry with this key, if it has an interface.
func (l *Ledger) MarkForgotten(k Key) error {
	return l.mark(func(e Entry) bool { return e.Key == k && e.Netns.IsKnown() && !e.IsForgotten }, func(e *Entry) { e.IsForgotten = true })
}

// MarkRemoved notes that the plugin has deleted an interface.
func (l *Ledger) MarkRemoved(link agentapi.OldLink) error {
	isOfLink := func(e Entry) bool { return e.Netns == link.Netns && e.IfName == link.IfName }
	return l.mark(isOfLink, func(e *Entry) { e.Netns, e.IsForgotten = agentapi.Netns{}, false })
}

func (l *Ledger) mark(matches func(Entry) bool, change func(*Entry)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if !matches(*e) {
			continue
		}
		change(e) // also if the disk is full, because only the next agent needs the file
		if err := writeFile(l.dir, *e); err != nil {
			return writeError(err)
		}
	}
	return nil
}

// End removes the entries that match. It needs no room on the disk. matches must not use l.
func (l *Ledger) End(matches func(Entry) bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end(l.selectAll(matches))
}

// EndByDel removes the entries that a DEL ends.
func (l *Ledger) EndByDel(r ipam.DetachRequest) error {
	r = r.Among(l.ListNetworks(r.Attachment))
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end(l.bySandbox.find(r.ContainerID, func(e Entry) bool { return r.Ends(e.Attachment(), e.IsGuess) }))
}

// EndForGood is End for attachments that the runtime is done with, see NoteEnded.
func (l *Ledger) EndForGood(matches func(Entry) bool) error {
	for _, e := range l.Select(matches) {
		l.NoteEnded(e.Attachment())
	}
	return l.End(matches)
}

// Retract is End for an attachment that has never had its addresses, so that no guest can have taken them along.
func (l *Ledger) Retract(a block.Attachment) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.end(l.bySandbox.find(a.ContainerID, func(e Entry) bool { return e.IsOf(a) }))
	for k, e := range l.parted {
		if e.IsOf(a) {
			l.endParted(k)
		}
	}
	return err
}

func (l *Ledger) end(entries []Entry) error {
	for _, e := range entries {
		if parted := e.asParted(); len(parted.GuestIPs) > 0 {
			l.parted[e.Key] = parted
		}
		if err := removeFile(l.dir, e.Key); err != nil {
			return writeError(err)
		}
		l.forget(e.Key)
	}
	return nil
}

func (l *Ledger) write(e Entry) error {
	if err := writeFile(l.dir, e); err != nil {
		return writeError(err)
	}
	l.copyGuestIPs(e)
	l.forget(e.Key)
	l.remember(e)
	return nil
}

func writeError(err error) error {
	reason := err
	for errors.Unwrap(reason) != nil {
		reason = errors.Unwrap(reason)
	}
	return fmt.Errorf("this node's ledger cannot be written (%s); make its directory writable, with free space: %w", reason.Error(), err)
}

func (l *Ledger) remember(e Entry) {
	l.entries[e.Key] = &e
	delete(l.parted, e.Key)
	l.bySandbox.add(e.ContainerID, &e)
	l.byPod.add(e.PodUID, &e)
	for _, addr := range e.listWithGuestIPs() {
		l.byAddr.add(addr, &e)
	}
}

func (l *Ledger) forget(k Key) {
	e := l.entries[k]
	if e == nil {
		return
	}
	delete(l.entries, k)
	l.bySandbox.remove(e.ContainerID, e)
	l.byPod.remove(e.PodUID, e)
	for _, addr := range e.listWithGuestIPs() {
		l.byAddr.remove(addr, e)
	}
}
