// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// reporter is a *testing.T or a *rapid.T.
type reporter interface {
	Helper()
	Context() context.Context
	Fatalf(format string, args ...any)
}

const (
	ourClass = "ours"
	shop     = "shop" // the namespace of a Service, unless an edit changes it
)

// world has a store, and plays the API server for Services.
type world struct {
	t        reporter
	mem      *memstore.Store
	clock    *clocktesting.FakePassiveClock
	settings plan.Settings
	changed  chan struct{}

	mu         sync.Mutex
	services   map[string]*plan.Service // by name; a change replaces the value
	labels     map[string]map[string]string
	version    int
	history    []serviceEvent
	events     []string // "name reason"
	oracle     oracle
	isUnjudged bool
}

// serviceEvent is an event of the watch of Services. The Service is nil after its deletion.
type serviceEvent struct {
	uid     string
	service *plan.Service
}

func newWorld(t reporter) *world {
	clock := clocktesting.NewFakePassiveClock(time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC))
	return &world{
		t: t, clock: clock, mem: memstore.New(memstore.Options{Clock: clock}), settings: plan.Settings{Classes: []string{ourClass}},
		changed: make(chan struct{}, 1), services: map[string]*plan.Service{}, labels: map[string]map[string]string{}, oracle: newOracle(),
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%v", err)
	}
}

func (w *world) wait(d time.Duration) { w.clock.SetTime(w.clock.Now().Add(d)) }

func (w *world) client() *ipam.Client { return ipam.New(w.mem.Store(), ipam.Options{Clock: w.clock}) }

// pool creates a pool for Services with blocks of four addresses, or replaces its spec.
func (w *world) pool(name, cidr string, edits ...func(*pool.Spec)) {
	w.t.Helper()
	prefix := netip.MustParsePrefix(cidr)
	spec := pool.Spec{CIDR: prefix, BlockSize: max(prefix.Bits(), prefix.Addr().BitLen()-2), AllowedUses: []pool.Use{pool.UseLoadBalancer}}
	for _, edit := range edits {
		edit(&spec)
	}
	pools := w.mem.Store().Pools
	e, err := pools.Get(w.t.Context(), name)
	if e.Value.Name, e.Value.Spec = name, spec.WithDefaults(); err == nil {
		_, err = pools.Update(w.t.Context(), e)
	} else {
		_, err = pools.Create(w.t.Context(), name, e.Value)
	}
	w.must(err)
}

func manual(s *pool.Spec)   { s.AssignmentMode = pool.Manual }
func disabled(s *pool.Spec) { s.Disabled = true }

// edit is a change of a Service by its user, or by another product.
type edit func(*plan.Service)

func annotated(key, value string) edit { return func(s *plan.Service) { s.Annotations[key] = value } }
func asksFor(addrs string) edit        { return annotated(annotation.AddrsKey, addrs) }
func fromPool(names string) edit       { return annotated(annotation.IPv4PoolsKey, names) }
func inNamespace(name string) edit     { return func(s *plan.Service) { s.Namespace = name } }
func dualStack(s *plan.Service)        { s.Families = []pool.Family{pool.V4, pool.V6} }
func singleStack(s *plan.Service)      { s.Families = []pool.Family{pool.V4} }

func shares(key string, port int) edit {
	return func(s *plan.Service) {
		s.Annotations[annotation.SharingKey], s.Ports = key, []string{fmt.Sprint("TCP/", port)}
	}
}

func local(selector string) edit {
	return func(s *plan.Service) { s.Local, s.Selector = true, selector }
}

func ofClass(class string) edit {
	return func(s *plan.Service) { s.LoadBalancer, s.Class = true, class }
}

// clusterIP also empties the ingress list, as the API server does.
func clusterIP(s *plan.Service) { s.LoadBalancer, s.Class, s.Shown, s.OtherWriter = false, "", nil, "" }

// otherShows writes the ingress list as another product.
func otherShows(addrs ...string) edit {
	return func(s *plan.Service) {
		s.Shown, s.OtherWriter = nil, "other"
		for _, a := range addrs {
			s.Shown = append(s.Shown, netip.MustParseAddr(a))
		}
	}
}

// create adds an IPv4 Service of our class. It is younger than all others.
func (w *world) create(name string, edits ...edit) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.put(plan.Service{
		Namespace: shop, Name: name, UID: fmt.Sprint("uid-", w.version), Created: time.Unix(int64(w.version), 0), Annotations: map[string]string{},
		LoadBalancer: true, Class: ourClass, Families: []pool.Family{pool.V4}, Ports: []string{"TCP/80"},
	}, edits...)
}

func (w *world) change(name string, edits ...edit) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.put(*w.services[name], edits...)
}

// put stores a new version of a Service. The caller holds the lock.
func (w *world) put(s plan.Service, edits ...edit) {
	s.Annotations = maps.Clone(s.Annotations)
	for _, edit := range edits {
		edit(&s)
	}
	w.version++
	s.Version, w.services[s.Name] = fmt.Sprint(w.version), &s
	w.history = append(w.history, serviceEvent{s.UID, &s})
	w.announce()
}

func (w *world) remove(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.services[name]; s != nil {
		w.history = append(w.history, serviceEvent{uid: s.UID})
	}
	delete(w.services, name)
	w.announce()
}

func (w *world) announce() {
	if !w.isUnjudged {
		w.oracle.saw(w.all(), w.clock.Now())
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// all returns the Services by name. The caller holds the lock.
func (w *world) all() []*plan.Service {
	return slices.SortedFunc(maps.Values(w.services), func(x, y *plan.Service) int { return strings.Compare(x.Name, y.Name) })
}

func (w *world) get(name string) *plan.Service {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.services[name]
}

// shows returns the addresses in a Service's status, with commas between them.
func (w *world) shows(name string) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(w.get(name).Shown), "[]"), " ", ",")
}

// expect compares the status of a Service. The message of its condition must contain all words.
func (w *world) expect(name, shows string, reason plan.Reason, words ...string) {
	w.t.Helper()
	c := w.get(name).Condition
	if w.shows(name) != shows || c.Reason != reason || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(c.Message, word) }) {
		w.t.Fatalf("%s shows %q with %+v; want %q, %q and the words %q", name, w.shows(name), c, shows, reason, words)
	}
}

// slots returns the allocated addresses.
func (w *world) slots() map[netip.Addr]block.Slot {
	blocks, _ := w.mem.Store().Blocks.List(context.Background(), datastore.Query{}) // without faults it cannot fail
	slots := map[netip.Addr]block.Slot{}
	for _, e := range blocks {
		for a, s := range e.Value.All() {
			if s.State == block.Allocated {
				slots[a] = s
			}
		}
	}
	return slots
}

// leader is a process with a Controller and its own faults. A write of a status counts as a read of the
// store for these faults.
type leader struct {
	*Controller
	w      *world
	faults *memstore.Faults
	// statusFaults are the faults of its writes of statuses, by their number from 1.
	statusFaults     map[int]memstore.Fault
	refuse           func(*plan.Service) error // unless nil, it is asked before each write of a status
	statuses, passes atomic.Int64
	late             []plan.Status // guarded by the world's lock
	// taken is the number of events in the world's history that the leader knows. Unless delivered is nil, the
	// watch lags and has delivered only that many.
	taken                   int
	delivered               *int
	fullReads, servicesRead int
}

func (w *world) leader() *leader {
	store, faults := w.mem.Client("leader")
	l := &leader{w: w, faults: faults, statusFaults: map[int]memstore.Fault{}}
	l.Controller = New(Options{
		Settings: w.settings, Store: store, Clock: w.clock,
		NewClient: func(s datastore.Store) *ipam.Client { return ipam.New(s, ipam.Options{Clock: w.clock}) },
		Client:    l, ServicesChanged: w.changed, Observer: l, Log: slog.New(slog.DiscardHandler),
	})
	return l
}

// call makes the store's faults and hook apply to a call for Services.
func (l *leader) call(ctx context.Context) error {
	_, err := l.Store.Reservations.List(ctx, datastore.Query{})
	return err
}

func (l *leader) Services(ctx context.Context) ([]*plan.Service, error) {
	if err := l.call(ctx); err != nil {
		return nil, err
	}
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	l.taken = len(l.w.history)
	l.fullReads++
	l.servicesRead += len(l.w.services)
	return slices.DeleteFunc(l.w.all(), isIrrelevant), nil
}

func isIrrelevant(s *plan.Service) bool {
	return s == nil || (!s.LoadBalancer && s.Condition.Reason == "" && len(s.ExternalIPs) == 0)
}

func (l *leader) TakeChanges() plan.ServiceChanges {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	changes := plan.ServiceChanges{Services: map[string]*plan.Service{}}
	for ; l.taken < *cmp.Or(l.delivered, new(len(l.w.history))); l.taken++ {
		e := l.w.history[l.taken]
		changes.Services[e.uid] = e.service
		if isIrrelevant(e.service) {
			changes.Services[e.uid] = nil
		}
	}
	return changes
}

func (l *leader) ServicesIn(ctx context.Context, namespace, name string) ([]*plan.Service, error) {
	if err := l.call(ctx); err != nil {
		return nil, err
	}
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	found := []*plan.Service{l.w.services[name]}
	if name == "" {
		found = l.w.all()
	}
	found = slices.DeleteFunc(found, func(s *plan.Service) bool { return s == nil || !s.LoadBalancer || s.Namespace != namespace })
	l.servicesRead += len(found)
	return found, nil
}

func (l *leader) NamespaceLabels(name string) map[string]string { return l.w.labels[name] }

func (l *leader) WriteStatus(ctx context.Context, s plan.Status) error {
	err := l.call(ctx)
	if err == nil && l.refuse != nil {
		err = l.refuse(s.Service)
	}
	if err != nil {
		return err
	}
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	fault := l.statusFaults[int(l.statuses.Add(1))]
	switch fault {
	case 0:
		return l.w.writeStatus(s)
	case memstore.Conflict:
		return datastore.ErrConflict
	case memstore.Crash, memstore.LostReply:
		_ = l.w.writeStatus(s) // the answer gets lost
	case memstore.LateRequest:
		l.late = append(l.late, s)
	}
	if fault == memstore.Crash || fault == memstore.CrashBefore {
		l.faults.DeadFrom(1)
	}
	return memstore.ErrLost
}

// deliver lets the late requests arrive.
func (l *leader) deliver() {
	l.faults.Deliver()
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	for _, s := range l.late {
		_ = l.w.writeStatus(s) // nobody waits for the answer
	}
	l.late = nil
}

// writeStatus is the API server's side of a write. The caller holds the lock.
func (w *world) writeStatus(s plan.Status) error {
	now := w.services[s.Service.Name]
	switch {
	case now == nil || now.Version != s.Service.Version:
		return datastore.ErrConflict
	case s.Moves() && now.OtherWriter != "":
		w.oracle.fault("%s: the list of another field manager was overwritten", now)
	}
	apply := func(next *plan.Service) { next.Shown, next.Condition = s.Addrs, s.Condition }
	if w.isUnjudged {
		w.put(*now, apply)
		return nil
	}
	if withdrawn := w.settings.Withdraw && len(s.Addrs) == 0; !withdrawn {
		w.oracle.judgeWrite(now, s.Addrs, w.all(), w.clock.Now())
	}
	w.put(*now, apply)
	w.oracle.judgeSlots(w.all(), w.slots())
	return nil
}

func (l *leader) Planned(plan.Plan) { l.passes.Add(1) }
func (l *leader) Failed()           {}

func (l *leader) Event(_ context.Context, s *plan.Service, c plan.Condition) {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	l.w.events = append(l.w.events, s.Name+" "+string(c.Reason))
}

// writes returns the number of the leader's writes.
func (l *leader) writes() int { return l.faults.Writes() + int(l.statuses.Load()) }

var errRestless = errors.New("the passes do not come to rest")

// work makes passes until one has failed or finds nothing to do.
func (l *leader) work() error {
	for range 10 {
		p, err := l.Pass(l.w.t.Context())
		if l.w.judge(); err != nil || len(p.Steps) == 0 {
			return err
		}
	}
	return errRestless
}

// judge lets the oracle look at the store. It may be called at any time.
func (w *world) judge() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.oracle.judgeSlots(w.all(), w.slots())
}

// settle lets a new leader finish the work, and fails if the oracle has found a fault. It returns the
// leader's number of writes.
func (w *world) settle() int {
	w.t.Helper()
	l := w.leader()
	w.must(l.work())
	intents, err := w.mem.Store().Handles.List(w.t.Context(), datastore.Query{})
	w.must(err)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.oracle.judgeRest(w.all(), w.slots(), intents)
	w.must(errors.Join(w.oracle.faults...))
	return l.writes()
}
