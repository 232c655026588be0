// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func adoptPod(uid, addr string, set func(*kube.PodState)) kube.PodState {
	p := kube.PodState{Namespace: "shop", Name: "pod-" + uid, Meta: kube.Meta{UID: uid, Node: "node-a"}, IPs: []netip.Addr{netip.MustParseAddr(addr)}}
	if set != nil {
		set(&p)
	}
	return p
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// slotOf returns the record that the ADD of a sandbox writes.
func slotOf(o block.Owner) block.Slot {
	return block.Slot{State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle(o.Network, o.ContainerID), Active: o}
}

func heldBy(uid, addr string) ipam.Allocation {
	return ipam.Allocation{Addr: netip.MustParseAddr(addr), Attributes: ipam.Attributes{Slot: slotOf(sandboxOwner(uid))}}
}

func deviceOf(uid, addr string) ipam.Allocation {
	return with(heldBy(uid, addr), func(h *ipam.Allocation) { h.Type, h.Handle, h.Active.ContainerID = block.DRA, "dra.claim", "" })
}

func entryOf(uid, addr string) ledger.Entry {
	e := ledger.EntryOf("", sandboxOwner(uid))
	e.Addresses = []ledger.Address{{Addr: netip.MustParseAddr(addr), BlockUID: "b1", Seq: 10}}
	return e
}

func inBlue(e *ledger.Entry)  { e.Space = "blue" }
func asGuess(e *ledger.Entry) { e.IsGuess = true }

// ready returns a READY sandbox for each pod. Its ID is the pod's UID.
func ready(uids ...string) map[string]sweep.Sandbox {
	sandboxes := map[string]sweep.Sandbox{}
	for _, uid := range uids {
		sandboxes[uid] = sweep.Sandbox{ID: uid, PodUID: uid, Ready: true}
	}
	return sandboxes
}

// with returns a changed copy of v.
func with[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

const claimOnNet1 = `[{"name": "lan", "interface": "net1", "ipam-claim-reference": "db"}]`

func activePool(uid, cidr string) pool.Pool {
	return pool.Pool{UID: uid, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}, Status: pool.Status{Allocatable: true, Finalizer: true}}
}

func sandboxOwner(uid string) block.Owner {
	return block.Owner{Network: "net", ContainerID: uid, IfName: "eth0", Namespace: "shop", Pod: "pod-" + uid, PodUID: uid, Node: "node-a"}
}

// answers are those of the agent and the address space to an adopter. A test may replace them at any time.
type answers struct {
	pods, otherPods []kube.PodState
	livePods        []kube.PodState          // newer than pods
	sandboxes       map[string]sweep.Sandbox // nil: no runtime can tell
	holderState     vmipam.HolderState
	vmi             vmipam.Instance
	inFlight        string // a container ID
	devices         []usage.Use
	otherDevices    []usage.Use
	config          datastore.Config
	allPools        []pool.Pool
	cachedBlocks    []netip.Addr
	lockHost        func() error
	otherNode       owner.Presence
	podNetwork      podnetwork.Network
	podLists        int

	isDelQueued, hadDel, hasOtherSandbox, isLarge bool
	errs                                          map[string]error // by the name of the method
}

// fake gives the answers. A method that recovery does not call panics.
type fake struct {
	Reader
	to *answers
}

func (f fake) SelectPods(matches func(kube.PodState) bool) []kube.PodState {
	return slices.DeleteFunc(f.Pods(), func(p kube.PodState) bool { return !matches(p) })
}

func (f fake) ListSandboxes(context.Context) (map[string]sweep.Sandbox, error) {
	if f.to.sandboxes == nil {
		return ready(), sweep.ErrUnproven
	}
	return f.to.sandboxes, nil
}

func (f fake) Pods() []kube.PodState                                   { return slices.Clone(f.to.pods) }
func (fake) PodNetwork() string                                        { return "net" }
func (fake) WaitSynced(context.Context, *storecache.Store) error       { return nil }
func (fake) NamespaceLabels(context.Context, string) map[string]string { return map[string]string{} }

func (f fake) LockHost(context.Context) (func(), error) { return func() {}, f.to.lockHost() }
func (f fake) HadDel(block.Owner) bool                  { return f.to.hadDel }
func (f fake) IsInFlight(a block.Attachment) bool       { return a.ContainerID == f.to.inFlight }
func (fake) HurrySweep()                                {}
func (fake) DoubtDels()                                 {}
func (f fake) OpenUsed(context.Context) error           { return f.to.errs["OpenUsed"] }

func (f fake) ReadNode(context.Context, string) owner.Presence { return f.to.otherNode }

func (f fake) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return f.to.holderState, f.to.errs["Fate"]
}

func (f fake) HasOtherSandbox(context.Context, ipam.DetachRequest, ipam.Allocation) bool {
	return f.to.hasOtherSandbox
}

func (f fake) TakeTurn(context.Context, agentapi.Attachment) (func(), error) {
	return func() {}, f.to.errs["TakeTurn"]
}

func (f fake) IsDelQueued(agentapi.Attachment) (bool, error) {
	return f.to.isDelQueued, f.to.errs["IsDelQueued"]
}

func (fake) WithTimeout(ctx context.Context, _ time.Duration) (context.Context, context.CancelFunc) {
	return context.WithCancel(ctx)
}

func (f fake) ListAllPools(context.Context) ([]pool.Pool, error) {
	return slices.Clone(f.to.allPools), f.to.errs["ListAllPools"]
}

func (f fake) ListOwn(context.Context, string, []kube.PodState) ([]usage.Use, error) {
	return f.to.devices, f.to.errs["ListOwn"]
}

func (f fake) ListOthers(context.Context, string, []kube.PodState) ([]usage.Use, error) {
	return f.to.otherDevices, f.to.errs["ListOthers"]
}

func (f fake) PodsOfSmallCluster(context.Context, int) ([]kube.PodState, bool, error) {
	f.to.podLists++
	return slices.Concat(f.to.pods, f.to.otherPods), !f.to.isLarge, f.to.errs["PodsOfSmallCluster"]
}

func (f fake) ReadPod(_ context.Context, _, name string) (kube.PodState, error) {
	return findPod(slices.Concat(f.to.livePods, f.to.pods, f.to.otherPods), func(p kube.PodState) bool { return p.Name == name }), f.to.errs["ReadPod"]
}

func (f fake) ListLaunchers(_ context.Context, _, vmiUID string) ([]kube.PodState, error) {
	isOfOther := func(p kube.PodState) bool { return p.Launcher == nil || p.Launcher.VMIUID != vmiUID }
	return slices.DeleteFunc(slices.Concat(f.to.livePods, f.to.pods, f.to.otherPods), isOfOther), nil
}

func (f fake) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return f.to.vmi, f.to.errs["Instance"]
}

func (f fake) ReadGuest(context.Context, string, string) (vmipam.Instance, kept.Run, error) {
	return f.to.vmi, kept.Run{VMIUID: f.to.vmi.UID, GuestLinks: f.to.vmi.BridgedLinks}, f.to.errs["Instance"]
}

func (f fake) listPools(ctx context.Context, _ datastore.Query) ([]pool.Pool, error) {
	return f.ListAllPools(ctx)
}

func (f fake) listOwnUses(ctx context.Context, pods []kube.PodState) ([]usage.Use, error) {
	return f.ListOwn(ctx, "", pods)
}

func (f fake) listCachedBlocks(cidr netip.Prefix) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(f.to.cachedBlocks), func(addr netip.Addr) bool { return !cidr.Contains(addr) })
}

func (f fake) waitSynced(context.Context) error     { return f.to.errs["waitSynced"] }
func (fake) ListCached() []ipam.Allocation          { return nil }
func (fake) repairAffinities(context.Context) error { return nil }
func (f fake) readConfig(context.Context) (datastore.Config, error) {
	return f.to.config, f.to.errs["readConfig"]
}

var discard = slog.New(slog.DiscardHandler)

// newAgent returns the agent of node-a, which has no container runtime.
func newAgent(t *testing.T) (Agent, *answers) {
	f := fake{to: &answers{
		otherNode: owner.Present, holderState: vmipam.Alive, inFlight: "none", lockHost: func() error { return nil }, errs: map[string]error{},
		allPools: []pool.Pool{activePool("a", "10.0.0.0/8")}, config: datastore.Config{LeakGracePeriod: time.Hour},
	}}
	return Agent{
		Node: "node-a", Host: f, Cluster: f, Requests: f, Spaces: f, Sources: f, Report: func(monitoring.Adoption) {},
		MayHaveLink: func(e ledger.Entry) bool { return e.Netns.IsKnown() },
		Networks:    &inuse.Networks{ReadPodNetwork: func() podnetwork.Network { return f.to.podNetwork }},
		Ledger:      ledger.New(filepath.Join(t.TempDir(), "lock"), t.TempDir(), "1", discard),
	}, f.to
}

// testAdopter is an adopter with its answers.
type testAdopter struct {
	*adopter
	*answers
}

// adopterOn returns the adopter of a node with these entries and their pods.
func adopterOn(t *testing.T, l *adoptLibrary, entries ...ledger.Entry) testAdopter {
	agent, to := newAgent(t)
	agent.Report = func(a monitoring.Adoption) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.reported = append(l.reported, a)
	}
	for _, e := range entries {
		must(t, agent.Ledger.Put(e))
		to.pods = append(to.pods, adoptPod(e.PodUID, e.Addresses[0].Addr.String(), nil))
	}
	return testAdopter{newAdopter(agent, "", l, fake{to: to}, discard), to}
}

var (
	testBlock = netip.MustParsePrefix("10.0.0.0/29")
	addr2     = netip.MustParseAddr("10.0.0.2")
	addr3     = netip.MustParseAddr("10.0.0.3")
)

// testSpace is a Space with the real library, on a store in memory whose pool has one block. Nothing runs by itself.
type testSpace struct {
	*Space
	*answers
	t        *testing.T
	mem      *memstore.Store
	faults   *memstore.Faults
	operator *ipam.Client // it writes past the cache
}

// newSpace returns a space after its first comparison.
func newSpace(t *testing.T, changes ...func(*pool.Spec)) testSpace {
	mem, spec := memstore.New(memstore.Options{}), pool.Spec{CIDR: testBlock, BlockSize: testBlock.Bits()}
	for _, change := range changes {
		change(&spec)
	}
	_, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec.WithDefaults()})
	store, faults := mem.Client("node-a")
	agent, to := newAgent(t)
	store.Spaces = mem.Store().Spaces
	agent.Store = store.Spaces
	s := testSpace{New(agent).OpenSpace(store, Options{Log: discard}), to, t, mem, faults, ipam.New(mem.Store(), ipam.Options{})}
	must(t, err)
	pools, err := s.listPools(t.Context(), datastore.Query{})
	must(t, err, s.compare())
	s.adopter.pools.seePool(pools[0])
	return s
}

// compare reads the blocks again, and compares them with the ledger.
func (s testSpace) compare() error {
	must(s.t, s.Cache.Reread(s.t.Context()))
	return s.adopter.compareWithStore(s.t.Context())
}

// add serves the ADD of a sandbox, which may ask for certain addresses.
func (s testSpace) add(o block.Owner, addrs ...netip.Addr) error {
	return s.serve(requestOf(o, addrs...))
}

func requestOf(o block.Owner, addrs ...netip.Addr) (p podrequest.Request) {
	p.AddInput = serve.NewAddInput(agentapi.AddRequest{
		Attachment: agentapi.Attachment(o.Attachment()), Pod: agentapi.Pod{Namespace: o.Namespace, Name: o.Pod, UID: o.PodUID}, Addrs: addrs,
	})
	return p
}

// serve makes the calls of the Recorder that an ADD makes, with an ordinary pod's call of the library between them.
func (s testSpace) serve(p podrequest.Request) error {
	ctx := s.t.Context()
	who, err := s.Recorder.Admit(ctx, p)
	if err != nil {
		return err
	}
	r := ipam.AttachRequest{Addrs: p.ListFixed(), Accept: func(got ipam.Assigned) error { return s.Recorder.CheckResult(ctx, who, got) }}
	r.AutoAssignRequest = ipam.AutoAssignRequest{
		Host: pool.Node{Name: "node-a"}, Owner: serve.OwnerOf(p.Sent.Attachment, p.Sent.Pod), Use: pool.UseWorkload, Guard: s.Recorder.NewGuard(who),
	}
	if len(p.ListFixed()) == 0 {
		r.Num4 = 1
	}
	began := time.Now()
	got, err := s.IPAM.Attach(ctx, r)
	if err != nil && s.Recorder.DropEnded(ctx, Failure{who, began, err}) {
		got, err = s.IPAM.Attach(ctx, r)
	}
	if exempt := s.Recorder.FindExempt(ctx, Failure{Applicant: who, Err: err}); len(exempt) > 0 {
		r.EditReservation = exempt.RemoveFrom
		got, err = s.IPAM.Attach(ctx, r)
	}
	if err != nil {
		return err
	}
	return s.Recorder.Record(who, got)
}

// book writes a record without an entry.
func (s testSpace) book(addr netip.Addr, slot block.Slot) error {
	b := ipam.Booking{Addr: addr, Type: slot.Type, Handle: slot.Handle, Owner: slot.Active}
	return s.operator.Book(s.t.Context(), pool.Node{Name: slot.Active.Node}, []ipam.Booking{b})[0]
}

func (s testSpace) readRecord(addr netip.Addr) ipam.Allocation {
	record, err := s.operator.AssignmentAttributes(s.t.Context(), addr)
	if !errors.Is(err, ipam.ErrNotAllocated) {
		must(s.t, err)
	}
	return ipam.Allocation{Addr: addr, Attributes: record}
}

func (s testSpace) release(addr netip.Addr) error {
	_, err := s.operator.ReleaseIPs(s.t.Context(), []ipam.Release{s.readRecord(addr).Release()})
	return err
}

func (s testSpace) deleteBlock() error {
	b, err := s.mem.Store().Blocks.Get(s.t.Context(), testBlock)
	must(s.t, err)
	return s.mem.Store().Blocks.Delete(s.t.Context(), b)
}

// wantHolders checks for which sandboxes the store and the ledger have addr; "" stands for none, and "?" for a guess.
func (s testSpace) wantHolders(addr netip.Addr, record, entry string) {
	s.t.Helper()
	var gotRecord, gotEntry string
	for _, o := range s.readRecord(addr).Sandboxes() {
		gotRecord += cmp.Or(o.ContainerID, "unnamed")
	}
	for _, e := range s.Recorder.Ledger.Select(func(e ledger.Entry) bool { return e.Has(addr) }) {
		if gotEntry += e.ContainerID; e.IsGuess {
			gotEntry += "?"
		}
	}
	if gotRecord != record || gotEntry != entry {
		s.t.Errorf("%s has the record %q and the entry %q, want %q and %q", addr, gotRecord, gotEntry, record, entry)
	}
}
