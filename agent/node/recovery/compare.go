// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/agent/internal/gate"
	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/ipam/wake"
)

// maxGlobalWait is the longest time for which the addresses of one pool keep the gate shut for all pools.
const maxGlobalWait = time.Second

// adopter compares the pods, sandboxes and tunnel links of this node with the store: at the start, when a pool
// becomes active, and after the store has lost allocations. An address that is in use and free in the store is
// assigned to its user again.
//
// A comparison has two steps. First findUnrecorded looks for such addresses. At the start and after a loss
// nobody knows which pools they are in, so the gate stops all ADDs. Then recordAll writes them to the store.
// If that takes longer than maxGlobalWait, the gate opens, and the poolGate stops only the pools that still
// have unrecorded addresses. A request that arrives during a comparison keeps the gates shut until the next
// comparison has served it.
type adopter struct {
	Agent
	adds  *recentAdds
	ipam  library
	space spaceView
	log   *slog.Logger

	gate      *gate.Gate
	pools     *poolGate
	compared  *gate.Gate  // shut until a comparison has tried every address
	requested wake.Signal // pending if the next comparison is due

	// missingSince has, by UID, since when each comparison has missed the pod of a remembered allocation on a Ready node.
	missingSince map[string]time.Time

	mu   sync.Mutex     // held while a gate is opened or shut
	lost []ipam.Holding // allocations that the store has lost
	// remembered are lost allocations that the store has not taken back: their pool is missing, for example.
	remembered  []ipam.Holding
	conflicting []usage.Use // addresses that belonged to another owner at the last comparison
	contested   []usage.Use // the result of otherSpaces.listContested at the last comparison
	otherUses   []usage.Use // the result of listOwnUses at the last comparison
	// reports has the addresses that each pod reported at the last comparison, by the pod's UID.
	reports map[string][]netip.Addr
}

// library has the methods of ipam.Client that an adopter calls.
type library interface {
	HostHoldings(ctx context.Context, node string) ([]ipam.Holding, error)
	AssignIP(ctx context.Context, r ipam.AssignIPRequest) (ipam.Assignment, error)
	Locate(ctx context.Context, addrs ...netip.Addr) ([]ipam.Located, error)
	SetOwner(ctx context.Context, addr netip.Addr, u block.OwnerUpdate, p block.OwnerPrecondition) (ipam.Assignment, error)
}

// spaceView has the methods of Space that an adopter calls.
type spaceView interface {
	waitSynced(context.Context) error
	listPools(context.Context) ([]pool.Pool, error)
	listCachedBlocks(netip.Prefix) []netip.Addr
	listOwnUses(context.Context, []kube.PodState) ([]usage.Use, error)
	readOtherSpaces(context.Context) (otherSpaces, error)
	repairAffinities(context.Context) error
	isDoubtful(context.Context, ipam.Holding) bool
}

func newAdopter(n *Node, l library, space spaceView, log *slog.Logger) *adopter {
	a := &adopter{Agent: n.agent, adds: &n.adds, ipam: l, space: space, log: log, gate: gate.New(), compared: gate.New(), requested: wake.New()}
	a.pools = newPoolGate(a.gate, a.listAddressesIn, a.requestComparison)
	return a
}

// noteLoss notes allocations that the store has lost, shuts the gate, and starts a comparison.
func (a *adopter) noteLoss(lost []ipam.Holding) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// The address of a VM goes back to its active pod, and the monitor hands it to the VM again.
	runsOnOtherNode := func(h ipam.Holding) bool { return h.Type.Migrates() && h.Active.Node != a.Node }
	a.lost = append(a.lost, slices.DeleteFunc(lost, runsOnOtherNode)...)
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

// listAddressesIn returns the addresses of the range that a pod, another source or a lost allocation shows, and one
// address of each cached block in it.
func (a *adopter) listAddressesIn(cidr netip.Prefix) []netip.Addr {
	cached := a.space.listCachedBlocks(cidr) // first, because a lost block moves from the cache to the adopter
	addrs := kube.ListAllReported(a.Host.Pods())
	for _, h := range a.listLost() {
		addrs = append(addrs, h.Addr)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, u := range a.otherUses {
		addrs = append(addrs, u.Addr)
	}
	return append(cached, slices.DeleteFunc(addrs, func(addr netip.Addr) bool { return !cidr.Contains(addr) })...)
}

// readReports returns the pods for a comparison, and remembers what they report.
func (a *adopter) readReports() []kube.PodState {
	a.mu.Lock()
	defer a.mu.Unlock()
	pods := a.Host.Pods()
	a.reports = make(map[string][]netip.Addr, len(pods))
	for _, p := range pods {
		a.reports[p.UID] = p.ListReported()
	}
	return pods
}

// listReportedLate returns the addresses that p has begun to report since the last comparison. If p is younger
// than that comparison, there are none, because the cache has seen all its ADDs.
func (a *adopter) listReportedLate(p kube.PodState) []netip.Addr {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, wasCompared := a.reports[p.UID]
	if !wasCompared {
		return nil
	}
	return slices.DeleteFunc(p.ListReported(), func(addr netip.Addr) bool { return slices.Contains(before, addr) })
}

// run compares at once, and after each request, until ctx ends. It also repeats a comparison that has
// left a conflict, because the other owner may release the address.
func (a *adopter) run(ctx context.Context) error {
	initialBackoff := wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Jitter: 1, Cap: 5 * time.Second, Steps: math.MaxInt}
	retries := initialBackoff
	for {
		err := a.compareWithStore(ctx)
		if err != nil && ctx.Err() == nil {
			a.log.WarnContext(ctx, "new pods get no IP address from a pool until the addresses of this node's running pods are recorded in it", "err", err)
		}
		var retry <-chan time.Time
		if err == nil && a.countConflicts() == 0 {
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
func (a *adopter) setGates(err error, gates ...*gate.Gate) {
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
	numLost    int            // the number of lost allocations that it has looked at
	remembered []ipam.Holding // the lost allocations that it has not found in the store
	byPool     map[netip.Prefix][]usage.Use
	// furtherGuesses are the guesses at addresses that byPool has for another interface. A record may be kept for one of them.
	furtherGuesses []usage.Use
}

// compareWithStore assigns the addresses that are in use and free in the store. It returns an error only if
// the store did not answer. If the store refuses an address, it reports the address and goes
// on, so the node's ADDs are not delayed.
//
// The gate for all pools opens after maxGlobalWait, even if the writes take longer.
func (a *adopter) compareWithStore(ctx context.Context) error {
	s, err := a.findUnrecorded(ctx)
	if err != nil {
		a.missingSince = nil // the kubelet may not reach the API server either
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

// findUnrecorded looks for addresses that pods, sandboxes or tunnel links use and that the store lacks. It tells
// the poolGate, which stops ADDs in the pools of these addresses. An address that was a conflict at the last
// comparison stops no ADD.
func (a *adopter) findUnrecorded(ctx context.Context) (s survey, err error) {
	if err := a.space.waitSynced(ctx); err != nil {
		return s, err
	}
	a.mu.Lock()
	wake.Clear(a.requested) // this comparison serves the requests so far
	lost := slices.Clone(a.lost)
	remembered := slices.Clone(a.remembered)
	conflicting := a.conflicting
	a.mu.Unlock()
	waiting := a.pools.listAwaited()
	sandboxes, err := a.listReadySandboxes(ctx)
	if err != nil {
		a.log.DebugContext(ctx, "no container runtime can tell which addresses are in use: the pods' status decides", "err", err)
	}
	leave, err := a.Requests.LockHost(ctx)
	if err != nil {
		return s, err
	}
	defer leave()
	held, err := a.ipam.HostHoldings(ctx, a.Node)
	if err != nil {
		return s, err
	}
	pods := a.readReports()
	elsewhere, err := a.space.readOtherSpaces(ctx) // after the pods, so that it has the record of each new pod
	if err != nil {
		return s, err
	}
	if sandboxes == nil {
		remembered = a.dropEnded(ctx, remembered, pods)
	} else {
		a.missingSince = nil
	}
	allLost := dropEarlierSandboxes(dropOutdatedReports(slices.Concat(remembered, lost), pods), held, sandboxes, a.adds)
	pods = withoutRecorded(pods, elsewhere.held)
	network := a.Host.PodNetwork()
	uses, err := a.addOtherUses(ctx, listUses(pods, sandboxes, allLost, a.adds, network), pods, sandboxes)
	if err != nil {
		return s, err
	}
	elsewhere.markGuesses(uses, allLost)
	uses = usage.DropOutdated(uses, listUses(pods, sandboxes, nil, nil, network), slices.Concat(held, allLost))
	uses = usage.AddUnreported(usage.DropRecorded(uses, held), held)
	s.numLost = len(lost)
	// A lost allocation is remembered only while its address is in use and unrecorded.
	s.remembered = slices.DeleteFunc(allLost, func(h ipam.Holding) bool {
		return !slices.ContainsFunc(uses, func(u usage.Use) bool { return u.IsFrom(h) })
	})
	if s.byPool, err = a.groupByPool(ctx, uses); err != nil {
		return s, err
	}
	contested := elsewhere.listContested(pods, sandboxes, network, held)
	entries := a.Journal(ctx, listUnconfirmed(slices.Concat(append(slices.Collect(maps.Values(s.byPool)), contested)...)))
	a.setContested(confirmReports(contested, entries, elsewhere.own))
	var unrecorded []netip.Addr
	for cidr, uses := range s.byPool {
		uses = confirmReports(uses, entries, elsewhere.own)
		s.byPool[cidr] = usage.KeepMostCertain(uses)
		s.furtherGuesses = append(s.furtherGuesses, slices.DeleteFunc(uses, func(u usage.Use) bool { return !u.IsGuess || slices.Contains(s.byPool[cidr], u) })...)
		if sandboxes == nil {
			markUnknownPods(s.byPool[cidr], pods, a.adds.mayBeStarting)
		}
		for _, u := range s.byPool[cidr] {
			if !slices.Contains(conflicting, u) {
				unrecorded = append(unrecorded, u.Addr)
			}
		}
	}
	a.pools.setSurveyed(waiting, unrecorded)
	return s, nil
}

// groupByPool groups the uses by the CIDR of their pool. It drops a gateway, and those in no pool: if another CNI plugin
// serves the pods' main network, the attempt to record each of its addresses would cost several LIST calls. An
// address from an annotation counts only in an active pool, because the pool of a network that whereabouts
// still serves is disabled.
func (a *adopter) groupByPool(ctx context.Context, uses []usage.Use) (map[netip.Prefix][]usage.Use, error) {
	if len(uses) == 0 {
		return nil, nil
	}
	pools, err := a.space.listPools(ctx)
	if err != nil {
		return nil, err
	}
	byPool := map[netip.Prefix][]usage.Use{}
	for _, u := range uses {
		i := slices.IndexFunc(pools, func(p pool.Pool) bool {
			return inuse.MayBeRecorded(u.Addr, p) && (p.Status.Allocatable || u.Evidence != usage.Annotated)
		})
		if i >= 0 {
			byPool[pools[i].Spec.CIDR] = append(byPool[pools[i].Spec.CIDR], u)
		}
	}
	return byPool, nil
}

// listConflicts returns the addresses that are in use on this node and belong to another owner. The log names the
// pod. Only a comparison ends a conflict, because a sandbox can outlast its pod, and be newer than its pod's report.
func (a *adopter) listConflicts() (addrs []netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, u := range a.conflicting {
		addrs = append(addrs, u.Addr)
	}
	return addrs
}

func (a *adopter) countConflicts() int { return len(a.listConflicts()) }

func (a *adopter) isKnownConflict(u usage.Use) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Contains(a.conflicting, u)
}

// listReadySandboxes asks the container runtime for its READY sandboxes. The timeout is short, because ADDs are
// waiting.
func (a *adopter) listReadySandboxes(ctx context.Context) (map[string]sweep.Sandbox, error) {
	ctx, cancel := context.WithTimeout(ctx, ReadyTimeout)
	defer cancel()
	got, err := a.Host.ListSandboxes(ctx)
	if err != nil {
		return nil, err
	}
	return got, nil
}

// addOtherUses appends the uses that the sources of package inuse show, and remembers them for pools that appear later.
func (a *adopter) addOtherUses(ctx context.Context, uses []usage.Use, pods []kube.PodState, sandboxes map[string]sweep.Sandbox) ([]usage.Use, error) {
	others, err := a.space.listOwnUses(ctx, slices.DeleteFunc(slices.Clone(pods), func(p kube.PodState) bool { return !mayUseDevices(p.UID, pods, sandboxes) }))
	if err != nil {
		return nil, err
	}
	for _, u := range others {
		if !u.IsOfPod() || !slices.ContainsFunc(uses, func(known usage.Use) bool { return known.Addr == u.Addr && u.IsUser(known.Owner) }) {
			uses = append(uses, u)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.otherUses = others
	return uses, nil
}
