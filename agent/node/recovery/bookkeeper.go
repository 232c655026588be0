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
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/records/withheld"
	"github.com/allod/allod/internal/text/refusal"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Bookkeeper keeps the ledger in step with the CNI requests of one address space. It keeps each ADD and each DEL away
// from the addresses of other sandboxes. The agent and direct mode both use it, under the host lock.
type Bookkeeper struct {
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
	// ListReports, unless nil, returns the reports that withhold addresses of a block.
	ListReports func(context.Context, blockQuery) ([]withheld.Report, error)
	// IsCurrent reports whether the node shows that the pod of an ADD runs in the sandbox of other, and not in that of the ADD.
	IsCurrent func(ctx context.Context, other ledger.Entry) bool
	// HasOtherSandbox reports whether the pod of r may have the address of h in another sandbox than that of r.
	HasOtherSandbox func(ctx context.Context, r agentapi.DelRequest, h ipam.Holding) bool
	Leases          LeaseFinder
}

// errWithheld means that a pod reports an address which is not recorded for it.
var errWithheld = errors.New("it is withheld, because another pod reports it")

func withheldError(addr netip.Addr) error {
	return refusal.Wrap(fmt.Errorf("%s: %w", addr, errWithheld), refusal.AddressWithheld, addr.String())
}

type attachFunc = func(context.Context, ipam.AttachRequest) (ipam.Assigned, error)

// Applicant is who asks for addresses. The zero value stands for a tunnel or a device, which all entries exclude.
type Applicant struct {
	entry  ledger.Entry // still without addresses
	static []netip.Addr
}

// Cluster is the direct.Cluster of a node with a ledger.
type Cluster struct {
	podrequest.Surroundings
	*Bookkeeper
}

// Inform implements direct.Cluster.
func (c Cluster) Inform(ctx context.Context, r agentapi.AddRequest) (direct.Informed, error) {
	if err := c.Load(); err != nil {
		return direct.Informed{AddRequest: r}, err
	}
	if len(r.Probe.NewStrangers()) > 0 { // the sandbox will never have the addresses of the last answer
		if err := c.endEntries(r.Attachment); err != nil {
			return direct.Informed{AddRequest: r}, err
		}
	}
	w := findWiring(r, hostlink.FindDefault)
	c.Supervise = func(pod kube.Meta, keeper block.Keeper, serve attachFunc) attachFunc {
		return c.supervise(pod, keeper, w, serve)
	}
	return c.Surroundings.Inform(ctx, r)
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

// supervise wraps serve, so that an ADD returns only addresses that its entry has, and nobody else's. If the entry
// cannot be written, the ADD fails, and the runtime's DEL releases the addresses.
func (b *Bookkeeper) supervise(pod kube.Meta, keeper block.Keeper, w ledger.Wiring, serve attachFunc) attachFunc {
	return func(ctx context.Context, r ipam.AttachRequest) (none ipam.Assigned, _ error) {
		e := newEntry(b.Space, r.Owner, keeper, pod.Launcher)
		e.Wiring, e.Routers = w, r.Routers
		r.Guard = b.NewGuard(Applicant{entry: e, static: r.Addrs})
		if err := b.checkNotLate(ctx, e); err != nil {
			return none, err
		}
		leases, err := b.Leases.find(ctx, e, pod)
		if err != nil {
			return none, err
		}
		accept := r.Accept
		r.Accept = func(got ipam.Assigned) error {
			return errors.Join(accept(got), b.checkResult(ctx, e, pod.Launcher, got))
		}
		got, err := b.serveWithRetries(ctx, e, r, serve)
		if err != nil {
			return none, err
		}
		for _, a := range got.All() {
			e.Addresses = append(e.Addresses, ledger.Address{Addr: a.Addr, BlockUID: a.BlockUID, Seq: a.Seq})
		}
		return got, b.Ledger.Put(e.WithLeases(leases))
	}
}

// serveWithRetries repeats an ADD that may have failed only because of this package: once without what has ended, and
// once with the addresses that are withheld for the pod's own report. So an ADD that succeeds pays for neither.
func (b *Bookkeeper) serveWithRetries(ctx context.Context, e ledger.Entry, r ipam.AttachRequest, serve attachFunc) (ipam.Assigned, error) {
	got, err := b.RetryWithoutEnded(ctx, r.Addrs, func() (ipam.Assigned, error) { return serve(ctx, r) })
	if !errors.Is(err, ipam.ErrExhausted) || isAllAllocated(err) {
		return got, err
	}
	reserved, _ := b.listReserved(ctx) // after a failed read nothing is exempt
	exempt := b.listWithheldForPod(ctx, e, reserved)
	if len(exempt) == 0 {
		return got, err
	}
	r.EditReservation = func(stored pool.Reservation) pool.Reservation { return withheld.Without(stored, exempt) }
	return serve(ctx, r)
}

// isAllAllocated reports whether err says that every address of the pools has an owner. Then no retry can help.
func isAllAllocated(err error) bool {
	full, isExhausted := errors.AsType[*ipam.ExhaustedError](err)
	if !isExhausted || full.Strict || full.Limit > 0 {
		return false
	}
	return !slices.ContainsFunc(full.Pools, func(p ipam.PoolReport) bool { return p.Blocks > 0 || p.Reserved != "0" || p.Barred != "" })
}

// Failure describes a request for addresses that has failed.
type Failure struct {
	began  time.Time
	static []netip.Addr
	err    error
}

// mayBeDueTo is false if the request has failed on a static address other than that of r.
func (f Failure) mayBeDueTo(r withheld.Report) bool {
	isAboutAnyAddress := errors.Is(f.err, ipam.ErrExhausted) || errors.Is(f.err, ipam.ErrBlockLimit) || errors.Is(f.err, errWithheld)
	return isAboutAnyAddress || len(f.static) == 0 || slices.Contains(f.static, r.Addr)
}

// RetryWithoutEnded calls assign, and calls it again if it has failed and Recheck has dropped something.
func (b *Bookkeeper) RetryWithoutEnded(ctx context.Context, static []netip.Addr, assign func() (ipam.Assigned, error)) (ipam.Assigned, error) {
	began := time.Now()
	got, err := assign()
	if err != nil && !kube.IsOutage(err) && !isAllAllocated(err) && b.Recheck(ctx, Failure{began, static, err}) {
		return assign()
	}
	return got, err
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
func (b *Bookkeeper) checkNotLate(ctx context.Context, e ledger.Entry, recorded ...ledger.Entry) error {
	for _, other := range append(b.Ledger.Select(func(other ledger.Entry) bool { return other.IsReplacedBy(e) }), recorded...) {
		if !other.IsReplacedBy(e) || other.ContainerID == e.ContainerID || other.ContainerID == "" {
			continue
		}
		if b.Ledger.IsLate(e, other) || b.IsCurrent(ctx, other) {
			return fmt.Errorf("%w: %.13s", ledger.ErrLate, other.ContainerID)
		}
	}
	return nil
}

// checkResult is the last check of an ADD. The library does not ask its Guard about the addresses that a VM keeps, so
// they are checked here. The source of a migration is right to report those of the target.
func (b *Bookkeeper) checkResult(ctx context.Context, e ledger.Entry, l *vmipam.Launcher, got ipam.Assigned) error {
	for _, a := range got.All() {
		if err := b.Ledger.CheckFree(e, a.Addr); err != nil {
			return err
		}
		if l == nil || l.MigrationUID != "" || b.hasAlready(e, a.Addr) {
			continue
		}
		if err := cmp.Or(b.checkNotReported(ctx, e, a.Addr, a.Block, a.BlockUID), b.checkNotReserved(ctx, e, a.Addr)); err != nil {
			return err
		}
	}
	return nil
}

// hasAlready reports whether the ledger has addr for the pod of e. A report never counts against that.
func (b *Bookkeeper) hasAlready(e ledger.Entry, addr netip.Addr) bool {
	return b.Ledger.HasHolder(addr, func(holder ledger.Entry) bool {
		return holder.Key == e.Key || (holder.IsReplacedBy(e) && !holder.IsGuess)
	})
}

func (b *Bookkeeper) listReportsOfOthers(ctx context.Context, e ledger.Entry, q blockQuery) ([]withheld.Report, error) {
	if b.ListReports == nil {
		return nil, nil
	}
	reports, err := b.ListReports(ctx, q)
	return slices.DeleteFunc(reports, func(r withheld.Report) bool { return r.Pod.PodUID == e.PodUID }), err
}

// checkNotReported returns errWithheld if a report withholds an address that is kept for the pod of e.
func (b *Bookkeeper) checkNotReported(ctx context.Context, e ledger.Entry, addr netip.Addr, cidr netip.Prefix, uid string) error {
	reports, err := b.listReportsOfOthers(ctx, e, blockQuery{cidr: cidr, uid: uid, kept: addr})
	if i := slices.IndexFunc(reports, func(r withheld.Report) bool { return r.Addr == addr }); i >= 0 {
		return fmt.Errorf("%w: %s on node %s", withheldError(addr), reports[i].Pod.PodName(), reports[i].Pod.Node)
	}
	return err
}

// ListWithheld is the ipam.Guard.Withheld of an applicant.
func (b *Bookkeeper) ListWithheld(ctx context.Context, who Applicant, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
	who.entry.Space = b.Space                                                 // the zero Applicant has none
	if err := b.checkNotReserved(ctx, who.entry, who.static...); err != nil { // the library gives a reserved address to whoever names it
		return nil, err
	}
	addrs := b.Ledger.ListTaken(who.entry, cidr)
	reports, err := b.listReportsOfOthers(ctx, who.entry, blockQuery{cidr: cidr, uid: uid})
	for _, r := range reports {
		addrs = append(addrs, r.Addr)
	}
	return addrs, err
}

// IsKeptFrom is the ipam.Guard.IsDisputed of an applicant. With the answer true the library releases the record, so that the
// agent of the pod that reports the address can write its own.
func (b *Bookkeeper) IsKeptFrom(ctx context.Context, who Applicant, h ipam.Holding, isNeeded bool) (bool, error) {
	e := who.entry
	errLate := b.checkNotLate(ctx, e, entryOfRecord(b.Space, h.Active, h)) // its sandbox may have no entry, or none yet
	if err := cmp.Or(errLate, b.Ledger.CheckFree(e, h.Addr)); err != nil || b.hasAlready(e, h.Addr) {
		return false, err
	}
	err := cmp.Or(b.checkNotReported(ctx, e, h.Addr, h.Block, h.BlockUID), b.checkNotReserved(ctx, e, h.Addr))
	if errors.Is(err, errWithheld) && !isNeeded {
		return true, nil
	}
	return false, err
}
