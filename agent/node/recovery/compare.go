// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// maxGlobalWait is the longest time for which the addresses of one pool keep the gate shut for all pools.
const maxGlobalWait = time.Second

// adopter compares the ledger, the devices and the tunnel links of this node with the store: at the start, when a pool
// becomes active, and when the node's blocks turn out to disagree with the ledger. An address that is in use and free in the store is
// assigned to its user again.
//
// A comparison has two steps. First findUnrecorded looks for such addresses. At the start and after a loss
// nobody knows which pools they are in, so the gate stops all ADDs. Then recordAll writes them to the store.
// If that takes longer than maxGlobalWait, the gate opens, and the poolGate stops only the pools that still
// have unrecorded addresses. A request that arrives during a comparison keeps the gates shut until the next
// comparison has served it.
type adopter struct {
	Agent
	name    string // of the address space
	ipam    library
	space   spaceView
	log     *slog.Logger
	started time.Time

	gate      *Gate
	pools     *poolGate
	compared  *Gate       // shut until a comparison has tried every address
	requested loop.Signal // pending if the next comparison is due

	// suspicions counts how often a loss was suspected, first at the agent's start. A comparison settles those before it.
	suspicions, comparedSuspicions atomic.Uint64
	// mayBeLost belongs to the comparisons. It has the findings that have lasted since the comparison that settled a suspicion.
	// Any other record has gone because somebody has released it.
	mayBeLost map[finding]bool

	mu                  sync.Mutex  // held while a gate is opened or shut
	lostDevices         []usage.Use // allocations that the store has lost, and has not taken back
	conflicting         []finding   // addresses that belonged to another owner at the last comparison
	otherUses           []usage.Use // the result of listOwnUses at the last comparison
	conflictingGuestIPs []usage.Use // guest IPs that belonged to another owner at the last comparison
	// goneSince has since when each comparison has missed the pod of an unrecorded entry on a Ready node.
	goneSince map[ledger.Key]time.Time
}

// finding is an address in use that the store lacks for its user. key and address are set if an entry has it.
type finding struct {
	usage.Use
	key     ledger.Key
	address ledger.Address
}

// library has the methods of ipam.Client that an adopter calls.
type library interface {
	HostAllocations(ctx context.Context, node string) ([]ipam.Allocation, error)
	AssignIP(ctx context.Context, r ipam.AssignIPRequest) (ipam.Assignment, error)
	AssignmentAttributes(ctx context.Context, addr netip.Addr) (ipam.Attributes, error)
	ReleaseIPs(ctx context.Context, releases []ipam.Release) (ipam.Released, error)
	SetOwner(ctx context.Context, addr netip.Addr, u block.OwnerUpdate, p block.OwnerPrecondition) (ipam.Assignment, error)
}

// spaceView has the methods of Space that an adopter calls.
type spaceView interface {
	waitSynced(context.Context) error
	listPools(context.Context, datastore.Query) ([]pool.Pool, error)
	listCachedBlocks(netip.Prefix) []netip.Addr
	listOwnUses(context.Context, []kube.PodState) ([]usage.Use, error)
	ListCached() []ipam.Allocation
	repairAffinities(context.Context) error
	readConfig(context.Context) (datastore.Config, error)
}

func newAdopter(agent Agent, name string, l library, space spaceView, log *slog.Logger) *adopter {
	a := &adopter{
		Agent: agent, name: name, ipam: l, space: space, log: log, started: time.Now(),
		gate: NewGate(), compared: NewGate(), requested: loop.NewSignal(), goneSince: map[ledger.Key]time.Time{},
	}
	a.pools = newPoolGate(a.gate, a.listAddressesIn, a.requestComparison)
	a.suspectLoss()
	return a
}

func (a *adopter) suspectLoss() { a.suspicions.Add(1) }

func (a *adopter) hasNewSuspicion() bool { return a.suspicions.Load() != a.comparedSuspicions.Load() }

// noteLoss notes allocations that the store has lost, shuts the gate, and starts a comparison.
func (a *adopter) noteLoss(lost []ipam.Allocation) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, h := range lost {
		if h.Type == block.DRA {
			a.lostDevices = append(a.lostDevices, usage.Use{Addr: h.Addr, Owner: h.Active, Type: h.Type, Handle: h.Handle})
		}
	}
	a.suspectLoss()
	a.gate.Shut()
	a.requestComparisonLocked()
}

// requestComparison starts a comparison that delays no ADD by itself.
func (a *adopter) requestComparison() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.requestComparisonLocked()
}

func (a *adopter) requestComparisonLocked() {
	a.compared.Shut()
	a.requested.Notify()
}

// listAddressesIn returns the addresses of the range that a pod, the ledger or another source shows, and one
// address of each cached block in it.
func (a *adopter) listAddressesIn(cidr netip.Prefix) []netip.Addr {
	cached := a.space.listCachedBlocks(cidr) // first, because a lost block moves from the cache to the adopter
	addrs := kube.ListAllReported(a.Host.Pods())
	addrs = append(addrs, a.Ledger.ListTaken(ledger.Entry{Key: ledger.Key{Space: a.name}}, cidr)...)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, u := range slices.Concat(a.otherUses, a.lostDevices) {
		addrs = append(addrs, u.Addr)
	}
	return append(cached, slices.DeleteFunc(addrs, func(addr netip.Addr) bool { return !cidr.Contains(addr) })...)
}

// run compares at once, and after each request, until ctx ends. It also repeats a comparison that has
// left a conflict, because the other owner may release the address.
func (a *adopter) run(ctx context.Context) error {
	initialBackoff := wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Jitter: 1, Cap: 5 * time.Second, Steps: math.MaxInt}
	retries := initialBackoff
	for {
		err := a.compareWithStore(ctx)
		a.Requests.HurrySweep()
		if err != nil && !errors.Is(err, errPostponed) && ctx.Err() == nil {
			a.log.WarnContext(ctx, "new pods get no IP address from a pool until the addresses of this node's running pods are recorded in it", "err", err)
		}
		var retry <-chan time.Time
		if err == nil && len(a.listConflicts()) == 0 {
			retries = initialBackoff
		} else {
			retry = time.After(retries.Step())
		}
		select {
		case <-a.requested:
		case <-retry:
		case <-ctx.Done():
			return nil
		}
	}
}

// setGates opens the gates if err is nil and no further comparison is due. With an error the gates stay as they
// are, and ADDs report the error. In every case it passes err on to the poolGate.
func (a *adopter) setGates(err error, gates ...*Gate) {
	a.mu.Lock()
	if err != nil || !a.requested.IsPending() { // with an error, openUnless only notes the reason
		for _, g := range gates {
			g.OpenUnless(err)
		}
	}
	a.mu.Unlock()
	a.pools.setError(err)
}

// survey has the addresses that a comparison has to record.
type survey struct {
	pools      []pool.Pool
	byPool     map[netip.Prefix][]finding
	sandboxes  map[string]sweep.Sandbox // nil if no runtime can tell
	wasListed  map[ledger.Key]bool      // the entries that had WasListed before sandboxes was read
	suspicions uint64                   // of a loss, before the store was read
	mayBeLost  map[finding]bool

	numLost     int         // the number of lost devices that it has looked at
	lostDevices []usage.Use // those of them that are in use and unrecorded
}

// compareWithStore assigns the addresses that are in use and free in the store. It returns an error only if
// the store did not answer. If the store refuses an address, it reports the address and goes
// on, so the node's ADDs are not delayed.
//
// The gate for all pools opens after maxGlobalWait, even if the writes take longer.
func (a *adopter) compareWithStore(ctx context.Context) error {
	s, err := a.findUnrecorded(ctx)
	if err != nil {
		clear(a.goneSince) // the kubelet may not reach the API server either
		a.setGates(err, a.gate, a.compared)
		return err
	}
	done := make(chan struct{})
	var g errgroup.Group
	g.Go(func() error {
		defer close(done)
		return a.recordAll(ctx, s)
	})
	select {
	case <-done:
	case <-time.After(maxGlobalWait):
		a.setGates(nil, a.gate)
	}
	err = g.Wait()
	a.setGates(nil, a.gate, a.compared)
	return err
}

// findUnrecorded looks for addresses that sandboxes, devices or tunnel links use and that the store lacks. It tells
// the poolGate, which stops ADDs in the pools of these addresses. An address that was a conflict at the last
// comparison stops no ADD.
func (a *adopter) findUnrecorded(ctx context.Context) (s survey, err error) {
	if err := a.space.waitSynced(ctx); err != nil {
		return s, err
	}
	a.mu.Lock()
	loop.Clear(a.requested) // this comparison serves the requests so far
	lost, conflicting := slices.Clone(a.lostDevices), a.conflicting
	a.mu.Unlock()
	waiting := a.pools.listAwaited()
	s.wasListed = map[ledger.Key]bool{}
	for _, e := range a.Ledger.Select(func(e ledger.Entry) bool { return e.WasListed }) {
		s.wasListed[e.Key] = true
	}
	s.sandboxes = a.listSandboxes(ctx)
	leave, err := a.Requests.LockHost(ctx)
	if err != nil {
		return s, err
	}
	defer leave()
	s.suspicions = a.suspicions.Load()
	held, err := a.ipam.HostAllocations(ctx, a.Node)
	if err != nil {
		return s, err
	}
	if err := a.Spaces.OpenUsed(ctx); apiclient.IsOutage(err) { // a space that the API server refuses must not stop this one
		return s, err
	}
	others, err := a.listOtherUses(ctx, lost, held, s.sandboxes)
	if err != nil {
		return s, err
	}
	s.numLost = len(lost)
	s.lostDevices = slices.DeleteFunc(lost, func(u usage.Use) bool { return !slices.Contains(others, finding{Use: u}) })
	findings := append(a.listUnrecordedEntries(held), others...)
	if len(findings) > 0 {
		if s.pools, err = a.space.listPools(ctx, datastore.Query{}); err != nil { // the cache may lack pools
			return s, err
		}
	}
	s.byPool = groupByPool(findings, s.pools)
	s.mayBeLost = map[finding]bool{}
	for _, f := range findings {
		s.mayBeLost[f] = a.mayBeLost[f] || s.suspicions != a.comparedSuspicions.Load()
	}
	a.mayBeLost = s.mayBeLost
	a.comparedSuspicions.Store(s.suspicions)
	maps.DeleteFunc(a.goneSince, func(k ledger.Key, _ time.Time) bool {
		return len(a.Ledger.Select(func(e ledger.Entry) bool { return e.Key == k })) == 0
	})
	var unrecorded []netip.Addr
	for _, findings := range s.byPool {
		for _, f := range findings {
			if !slices.Contains(conflicting, f) {
				unrecorded = append(unrecorded, f.Addr)
			}
		}
	}
	a.pools.setSurveyed(waiting, unrecorded)
	return s, nil
}

// groupByPool groups the findings by the CIDR of their pool. It drops a gateway, and those in no pool.
func groupByPool(findings []finding, pools []pool.Pool) map[netip.Prefix][]finding {
	byPool := map[netip.Prefix][]finding{}
	for _, f := range findings {
		if p, ok := inuse.FindPool(pools, f.Addr); ok {
			byPool[p.Spec.CIDR] = append(byPool[p.Spec.CIDR], f)
		}
	}
	return byPool
}

// listConflictsOfDevices returns the addresses that devices of this node have, and that belong to another owner.
func (a *adopter) listConflictsOfDevices() (addrs []netip.Addr) {
	for _, u := range a.listConflicts() {
		if !u.IsOfSandbox() {
			addrs = append(addrs, u.Addr)
		}
	}
	return addrs
}

func (a *adopter) listConflicts() (uses []usage.Use) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, f := range a.conflicting {
		uses = append(uses, f.Use)
	}
	return append(uses, a.conflictingGuestIPs...)
}

func (a *adopter) isKnownConflict(f finding) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Contains(a.conflicting, f)
}

// listSandboxes asks the container runtime for its sandboxes, and returns nil if none can tell. The timeout is short,
// because ADDs are waiting.
func (a *adopter) listSandboxes(ctx context.Context) map[string]sweep.Sandbox {
	ctx, cancel := context.WithTimeout(ctx, ReadyTimeout)
	defer cancel()
	sandboxes, err := a.Host.ListSandboxes(ctx)
	if err != nil {
		a.log.DebugContext(ctx, "no container runtime can tell which sandboxes run", "err", err)
		return nil
	}
	return sandboxes
}

// listOtherUses returns the addresses of devices and tunnels that held lacks: the lost ones of pods that may still have
// them, and those that the sources of package inuse show. It remembers the latter for pools that appear later.
func (a *adopter) listOtherUses(ctx context.Context, lost []usage.Use, held []ipam.Allocation, sandboxes map[string]sweep.Sandbox) (found []finding, _ error) {
	pods := a.Host.Pods()
	shown, err := a.space.listOwnUses(ctx, slices.DeleteFunc(slices.Clone(pods), func(p kube.PodState) bool { return !mayUseDevices(p.UID, pods, sandboxes) }))
	if err != nil {
		return nil, err
	}
	lost = slices.DeleteFunc(slices.Clone(lost), func(u usage.Use) bool { return !mayUseDevices(u.Owner.PodUID, pods, sandboxes) })
	for _, u := range append(lost, shown...) {
		isRecorded := slices.ContainsFunc(held, func(h ipam.Allocation) bool { return h.Addr == u.Addr && u.Compare(h.Slot) == usage.Recorded })
		isRepeat := slices.ContainsFunc(found, func(f finding) bool { return f.Addr == u.Addr && u.IsUser(f.Owner) })
		if !isRecorded && !isRepeat {
			found = append(found, finding{Use: u})
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.otherUses = shown
	return found, nil
}

// mayUseDevices reports whether the pod with this UID may still have its devices. The kubelet prepares them before it
// creates a sandbox, and gives them up after the last one has stopped. sandboxes is nil if no runtime can tell.
func mayUseDevices(uid string, pods []kube.PodState, sandboxes map[string]sweep.Sandbox) bool {
	i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(uid) })
	if i >= 0 && pods[i].IsAlive() {
		return true
	}
	if sandboxes == nil {
		return i < 0 // a restored API server may not know a running pod
	}
	newest, _ := sweep.FindNewest(sandboxes, kube.Meta{UID: uid}.Is)
	return newest.Ready
}
