// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/hostlink"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/vmipam"
)

// Recorder keeps the ledger in step with the CNI requests of one address space. It keeps each ADD and each DEL away
// from the addresses of other sandboxes. The agent and direct mode both use it, under the host lock.
type Recorder struct {
	Node, Space string
	Ledger      *ledger.Ledger
	// Load brings the Ledger up to date at the start of a request.
	Load  func() error
	IPAM  *ipam.Client
	Store datastore.Store // of IPAM
	// NewGuard returns the Guard for the request of an applicant. It must ask ListWithheld and IsKeptFrom.
	NewGuard func(Applicant) *ipam.Guard
	// Recheck is called after a request has failed. It drops the reports or entries that have ended unnoticed, and reports
	// whether there were any.
	Recheck func(context.Context, Failure) bool
	ReadPod func(ctx context.Context, namespace, name string) (kube.PodState, error)
	// ListLaunchers is kube.Reader.ListLaunchers. It is nil in direct mode, which may not list pods.
	ListLaunchers func(ctx context.Context, namespace, vmiUID string) ([]kube.PodState, error)
	// ListReports, unless nil, returns the reports that withhold addresses of a block.
	ListReports func(context.Context, blockQuery) ([]withheld.Report, error)
	// IsCurrent reports whether the node shows that the pod of an ADD runs in the sandbox of other, and not in that of the ADD.
	IsCurrent func(ctx context.Context, other ledger.Entry) bool
	Sandboxes SandboxFinder
	GuestIPs  GuestIPFinder
}

// SandboxFinder looks at the sandboxes of the node. node.recoveryHost implements it in the agent, and node.machine in direct mode.
type SandboxFinder interface {
	// HasOtherSandbox reports whether the pod of r may have the address of h in another sandbox than that of r.
	HasOtherSandbox(ctx context.Context, r ipam.DetachRequest, h ipam.Allocation) bool
}

// errWithheld means that a pod reports an address which is not recorded for it.
var errWithheld = errors.New("it is withheld, because another pod reports it")

func withheldError(addr netip.Addr) error {
	return problem.Wrap(fmt.Errorf("%s: %w", addr, errWithheld), problem.AddressWithheld, addr.String())
}

func reportedError(r withheld.Report) error {
	return block.OccupiedByReport(fmt.Errorf("%w: %s on node %s", withheldError(r.Addr), r.Pod.PodName(), r.Pod.Node), r.Addr, r.Pod)
}

// Applicant is who asks for addresses. The zero value stands for a tunnel or a device, which all entries exclude.
type Applicant struct {
	entry    ledger.Entry // still without addresses
	static   []netip.Addr
	launcher *vmipam.Launcher
	guestIPs []ledger.GuestIP
}

// AsksFor reports whether addr is a static address of the applicant.
func (who Applicant) AsksFor(addr netip.Addr) bool { return slices.Contains(who.static, addr) }

// awaitsGuest reports whether the applicant is the target of a migration.
func (who Applicant) awaitsGuest() bool {
	return who.launcher != nil && who.launcher.MigrationUID != "" && !who.launcher.Arrived
}

// hasMade reports whether r is a report of the applicant's own pod, or one of its migration's source that must not hold the
// migration back: about the same interface, or about a static address of the applicant on an interface that is being unplugged.
func (who Applicant) hasMade(r withheld.Report) bool {
	if r.Pod.PodUID == who.entry.PodUID {
		return true
	}
	if !who.awaitsGuest() || r.VMIUID != who.entry.VMIUID || r.Pod.Namespace != who.entry.Namespace {
		return false
	}
	isUnplugged := !slices.Contains(who.launcher.Interfaces, r.Pod.IfName)
	return guest.MayBeSameLink(r.Pod.IfName, who.entry.IfName) || (isUnplugged && who.AsksFor(r.Addr))
}

// BeginAdd brings the ledger up to date for an ADD.
func (rec *Recorder) BeginAdd(r agentapi.AddRequest) error {
	if err := rec.Load(); err != nil {
		return err
	}
	for _, link := range r.Removed {
		if err := rec.Ledger.MarkRemoved(link); err != nil {
			return err
		}
	}
	if len(r.Probe.NewOtherMachines()) > 0 { // the sandbox will never have the addresses of the last answer
		return rec.Ledger.Retract(block.Attachment(r.Attachment))
	}
	return nil
}

// Admit returns the applicant of an ADD, or an error if the runtime has given its sandbox up.
func (rec *Recorder) Admit(ctx context.Context, p podrequest.Request) (who Applicant, err error) {
	who = Applicant{static: p.ListFixed(), launcher: p.Meta.Launcher}
	who.entry = newEntry(rec.Space, serve.OwnerOf(p.Sent.Attachment, p.Sent.Pod), p.Keeping.Keeper, p.Meta.Launcher)
	who.entry.Wiring, who.entry.Routers = findWiring(p.Sent, hostlink.FindDefault), p.Routers
	who.entry.Role, who.entry.Netns = findRole(p.Sent.IfName, p.Meta), p.Sent.Netns
	if err := rec.checkNotLate(ctx, who.entry); err != nil {
		return who, err
	}
	who.guestIPs, err = rec.GuestIPs.find(ctx, who.entry, p.Meta)
	return who, err
}

// ListOldLinks returns the interfaces that the plugin must delete before the ADD r is served: those of the pod's earlier
// sandboxes, on all networks, and those of forgotten sandboxes, whose pods may never have another ADD.
func (rec *Recorder) ListOldLinks(who Applicant, r agentapi.AddRequest) (links []agentapi.OldLink) {
	isOfPod := who.entry.IsInOtherNetnsOfPod
	forgotten := slices.DeleteFunc(rec.Ledger.ListForgotten(), func(e ledger.Entry) bool {
		return isOfPod(e) || !r.Netns.IsKnown() || e.Netns.IsSame(r.Netns)
	})
	for _, old := range append(rec.Ledger.SelectOfPod(who.entry, isOfPod), forgotten...) {
		link := agentapi.OldLink{Netns: old.Netns, IfName: old.IfName, MainPlugin: old.Wiring.Plugin, IsOfOtherPod: !isOfPod(old)}
		if !slices.Contains(r.Skipped, link) {
			links = append(links, link)
		}
	}
	return links
}

// Record writes the entry of an ADD that has got its addresses.
func (rec *Recorder) Record(who Applicant, got ipam.Assigned) error {
	e := who.entry
	for _, a := range got.All() {
		e.Addresses = append(e.Addresses, ledger.Address{Addr: a.Addr, BlockUID: a.BlockUID, Seq: a.Seq})
	}
	return rec.Ledger.Put(e.WithGuestIPs(who.guestIPs))
}

// findWiring returns how the main plugin of an ADD connects its interface.
func findWiring(r agentapi.AddRequest, findDefaultLink func() string) ledger.Wiring {
	w := ledger.Wiring{Plugin: r.MainPlugin, Link: r.HostLink, IsSegment: r.Segment}
	if r.UsesDefaultLink {
		w.Link = findDefaultLink()
	}
	if w.Link != "" {
		w.LinkIndex = hostlink.FindIndex(w.Link)
	}
	return w
}

func newEntry(space string, o block.Owner, keeper block.Keeper, l *vmipam.Launcher) ledger.Entry {
	o.Keeper = keeper
	if l != nil {
		o.VM, o.VMIUID = l.VMI, l.VMIUID
	}
	return ledger.EntryOf(space, o)
}

// checkNotLate fails an ADD that would take the addresses of a later sandbox of its pod, because its DEL would free them.
// The kubelet stops a sandbox before it creates the next one, so such an ADD is for one that the runtime has given up.
func (rec *Recorder) checkNotLate(ctx context.Context, e ledger.Entry, recorded ...ledger.Entry) error {
	isAtStake := func(other ledger.Entry) bool { return other.IsReplacedBy(e) || other.IsInOtherNetnsOfPod(e) }
	for _, other := range append(rec.Ledger.SelectOfPod(e, isAtStake), recorded...) {
		if !isAtStake(other) || other.ContainerID == e.ContainerID || other.ContainerID == "" {
			continue
		}
		if other.HasLaterNetnsThan(e, time.Now()) || rec.Ledger.IsLate(e, other) || rec.IsCurrent(ctx, other) {
			return fmt.Errorf("%w: %.13s", ledger.ErrLate, other.ContainerID)
		}
	}
	return nil
}

// CheckResult is the last check of an ADD. The library does not ask its Guard about the addresses that a VM keeps, so
// they are checked here. The source of a migration is right to report those of the target.
func (rec *Recorder) CheckResult(ctx context.Context, who Applicant, got ipam.Assigned) error {
	e, l := who.entry, who.launcher
	for _, a := range got.All() {
		if err := rec.Ledger.CheckFree(e, a.Addr); err != nil {
			return err
		}
		if l == nil || l.MigrationUID != "" || rec.hasAlready(e, a.Addr) {
			continue
		}
		if err := cmp.Or(rec.checkNotReported(ctx, who, a.Addr, a.Block, a.BlockUID), rec.checkNotReserved(ctx, who, a.Addr)); err != nil {
			return err
		}
	}
	return nil
}

// hasAlready reports whether the ledger has addr for the pod of e. A report never counts against that.
func (rec *Recorder) hasAlready(e ledger.Entry, addr netip.Addr) bool {
	return rec.Ledger.HasHolder(addr, func(holder ledger.Entry) bool {
		return holder.Key == e.Key || (holder.IsReplacedBy(e) && !holder.IsGuess)
	})
}

func (rec *Recorder) listReportsOfOthers(ctx context.Context, who Applicant, q blockQuery) ([]withheld.Report, error) {
	if rec.ListReports == nil {
		return nil, nil
	}
	reports, err := rec.ListReports(ctx, q)
	return slices.DeleteFunc(reports, who.hasMade), err
}

// checkNotReported returns errWithheld if a report withholds an address that is kept for the applicant.
func (rec *Recorder) checkNotReported(ctx context.Context, who Applicant, addr netip.Addr, cidr netip.Prefix, uid string) error {
	reports, err := rec.listReportsOfOthers(ctx, who, blockQuery{cidr: cidr, uid: uid, kept: addr})
	if i := slices.IndexFunc(reports, func(r withheld.Report) bool { return r.Addr == addr }); i >= 0 {
		return reportedError(reports[i])
	}
	return err
}

// ListWithheld is the ipam.Guard.Withheld of an applicant.
func (rec *Recorder) ListWithheld(ctx context.Context, who Applicant, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
	who.entry.Space = rec.Space                                           // the zero Applicant has none
	if err := rec.checkNotReserved(ctx, who, who.static...); err != nil { // the library gives a reserved address to whoever names it
		return nil, err
	}
	addrs := rec.Ledger.ListTaken(who.entry, cidr)
	reports, err := rec.listReportsOfOthers(ctx, who, blockQuery{cidr: cidr, uid: uid})
	for _, r := range reports {
		if who.AsksFor(r.Addr) && !r.HasRecord && !rec.hasAlready(who.entry, r.Addr) {
			return nil, reportedError(r)
		}
		addrs = append(addrs, r.Addr)
	}
	return addrs, err
}

// IsKeptFrom is the ipam.Guard.IsDisputed of an applicant. With the answer true the library releases the record, so that the
// agent of the pod that reports the address can write its own.
func (rec *Recorder) IsKeptFrom(ctx context.Context, who Applicant, h ipam.Allocation, isNeeded bool) (bool, error) {
	e := who.entry
	holder := ledger.EntryOf(rec.Space, h.Active) // its sandbox may have no entry, or none yet
	holder.Addresses = []ledger.Address{{Addr: h.Addr, BlockUID: h.BlockUID, Seq: h.Seq}}
	errLate := rec.checkNotLate(ctx, e, holder)
	if err := cmp.Or(errLate, rec.Ledger.CheckFree(e, h.Addr)); err != nil || rec.hasAlready(e, h.Addr) {
		return false, err
	}
	err := cmp.Or(rec.checkNotReported(ctx, who, h.Addr, h.Block, h.BlockUID), rec.checkNotReserved(ctx, who, h.Addr))
	if errors.Is(err, errWithheld) && !isNeeded {
		return true, nil
	}
	return false, err
}
