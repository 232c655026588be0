// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

const (
	// usageInterval is the minimum time between two writes of a pool's usage, because every node
	// receives each write. A changed condition is written at once.
	usageInterval = time.Minute
	// recheckInterval is the time between two checks of an unchanged status. Somebody may have edited
	// the status or restored a backup.
	recheckInterval = 10 * time.Minute
	// leakEventInterval is the minimum time between two Events about released leaks of a pool.
	leakEventInterval = 5 * time.Minute
	// maxNamedLeaks is the number of leaks that an Event names.
	maxNamedLeaks = 5
	// If the status of a pool conflicts with another write, such as its activation, it is tried again
	// after conflictRetryDelay, at most maxConflictRetries times for one Snapshot.
	conflictRetryDelay = 2 * time.Second
	maxConflictRetries = 5
)

// Operations for the metric of failures.
const (
	opStatus    = "write the status of an IP pool"
	opEvent     = "write an Event"
	opOwners    = "watch pods and nodes" // while this fails, no address counts as leaked
	opServices  = "give addresses to Services"
	opKeepers   = "watch the keepers of sticky addresses" // while this fails, they keep their addresses
	opClaims    = "write the status of an IPAMClaim"
	opVMs       = "watch VMs" // while this fails, all VMs keep their addresses
	opReserve   = "exclude the addresses of nodes and Services"
	opEndpoints = "clean up TunnelEndpoints"
	opNodes     = "write the status of a Node"
	opPolicies  = "check that NetworkPolicies are enforced"
	opSpaces    = "list the address spaces"
	opReadSpace = "read an address space" // while this fails, nothing is collected in that space
)

// reporter tells operators about the work of the gc.Runners of all address spaces. Metrics change at once. run
// writes the status of pools and the Events, because these need calls.
type reporter struct {
	*metrics.Metrics
	// write is kubestore.Store's ReportPool.
	write      func(ctx context.Context, name, uid string, want v1alpha1.IPPoolStatus) (was v1alpha1.IPPoolStatus, err error)
	writeEvent func(ctx context.Context, p pool.Pool, kind, reason, message string) error
	// occupied returns the addresses of the cluster's nodes and Services, or nil and an error.
	occupied     func(ctx context.Context) ([]pool.Occupied, error)
	findNetworks func(poolName string) fullness.Networks
	claims       *claimReporter // may be nil
	overlaps     overlapReporter
	log          *slog.Logger
	changed      loop.Signal // pending after a new Snapshot

	mu        sync.Mutex
	bySpace   map[string]gc.Snapshot
	last      gc.Snapshot              // of all spaces
	awaited   map[string]bool          // the spaces without a pass since claimNews.isAllNew was last true
	newClaims map[string][]gc.ClaimUse // by space, from the passes since the last takeSnapshot
	lastPass  map[string]time.Time     // by space; before the first pass, the start of the Runner
	released  map[string]releasedLeaks // by pool, since the pool's last Event
}

// releasedLeaks counts the released leaks of a pool and describes the first ones.
type releasedLeaks struct {
	count int
	first []string
}

func newReporter(m *metrics.Metrics, log *slog.Logger) *reporter {
	return &reporter{
		Metrics: m, log: log, changed: loop.NewSignal(), findNetworks: func(string) fullness.Networks { return fullness.Networks{} },
		bySpace: map[string]gc.Snapshot{}, awaited: map[string]bool{}, released: map[string]releasedLeaks{},
		newClaims: map[string][]gc.ClaimUse{}, lastPass: map[string]time.Time{},
	}
}

// Reclaimed implements gc.Observer.
func (r *reporter) Reclaimed(l gc.Leak) {
	r.Metrics.Reclaimed(l)
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.released[l.Pool]
	n.count++
	if len(n.first) < maxNamedLeaks {
		n.first = append(n.first, describeLeak(l))
	}
	r.released[l.Pool] = n
}

// tunnelTypes are the types of allocation whose record names only a node.
var tunnelTypes = []block.Type{block.IPIPTunnel, block.VXLANTunnel, block.VXLANV6Tunnel, block.WireguardTunnel, block.WireguardV6}

// describeLeak names a released address, its former owner and the reason, for an Event.
func describeLeak(l gc.Leak) string {
	who := l.Slot.DescribeOwner()
	if slices.Contains(tunnelTypes, l.Slot.Type) {
		who = "the tunnel of node " + plaintext.Line(l.Slot.Active.Node)
	}
	if keeper := l.Slot.KeeperName(); keeper != "" {
		who += ", formerly retained for " + keeper
	}
	return fmt.Sprintf("%v of %s (%s)", l.Addr, who, l.Reason)
}

// poolReport is the last report about a pool.
type poolReport struct {
	status        v1alpha1.IPPoolStatus
	written       time.Time
	leakEventAt   time.Time             // time of the last Event about leaks
	otherMachines map[netip.Addr]uint64 // the sequences of the records of other machines that have had their Event
}

// run writes the status of pools and IPAMClaims, and the Events, for each new Snapshot until ctx ends. If the
// status of a pool conflicts with another write, run repeats the round for the pools a little later.
func (r *reporter) run(ctx context.Context) error {
	previous := map[string]poolReport{} // by UID
	var retry <-chan time.Time
	retries := 0
	for {
		select {
		case <-r.changed:
			retries = 0
		case <-retry:
			retries++
		case <-ctx.Done():
			return nil
		}
		s, news := r.takeSnapshot()
		current := make(map[string]poolReport, len(s.Pools))
		hadConflict := false
		occupied, _ := r.occupied(ctx) // the reserver reports the error
		for _, p := range s.Pools {
			report := previous[p.Pool.UID]
			if !r.updateStatus(ctx, &report, p.Pool, statusOf(p, s, occupied), s.At) {
				hadConflict = true
			}
			r.reportLeaks(ctx, &report, p.Pool, s.At)
			r.reportOtherMachines(ctx, &report, p)
			current[p.Pool.UID] = report
		}
		if err := r.overlaps.report(ctx, s, occupied); err != nil {
			r.warn(ctx, opEvent, err)
		}
		r.reportClaims(ctx, s, news)
		r.reportStuckSpaces(ctx)
		previous, retry = current, nil
		if hadConflict && retries < maxConflictRetries {
			retry = time.After(conflictRetryDelay)
		}
	}
}

func (r *reporter) reportClaims(ctx context.Context, s gc.Snapshot, news claimNews) {
	hasNews := news.isAllNew || len(news.uses) > 0
	if r.claims == nil || !hasNews {
		return
	}
	if err := r.claims.correctStatuses(ctx, s.Claims, news); err != nil {
		r.warn(ctx, opClaims, err)
	}
}

// warn counts and logs a failure, unless the collector is stopping.
func (r *reporter) warn(ctx context.Context, op string, err error) {
	if ctx.Err() == nil {
		r.Failed(op)
		r.log.WarnContext(ctx, op+": not done", "err", err)
	}
}

// isStatusDue reports whether the status must be written.
func (t *poolReport) isStatusDue(want v1alpha1.IPPoolStatus, now time.Time) bool {
	age := now.Sub(t.written) // very long if the status was never written
	hasNewState := want.State != t.status.State || !reflect.DeepEqual(want.Conditions, t.status.Conditions)
	if age >= recheckInterval || hasNewState {
		return true
	}
	return age >= usageInterval && !reflect.DeepEqual(want, t.status)
}

// updateStatus writes the status of a pool if it is due, and notes the write in last. It then writes an Event for
// a condition that has become true, and for the end of an exhaustion. It returns false only after a conflict with
// another writer; other failures are logged.
func (r *reporter) updateStatus(ctx context.Context, last *poolReport, p pool.Pool, want v1alpha1.IPPoolStatus, at time.Time) bool {
	if !last.isStatusDue(want, at) {
		return true
	}
	was, err := r.write(ctx, p.Name, p.UID, want)
	switch {
	case errors.Is(err, datastore.ErrConflict):
		return false
	case errors.Is(err, datastore.ErrNotFound):
		return true // the pool was deleted
	case err != nil:
		r.warnForPool(ctx, opStatus, p, err)
		return true
	}
	last.status, last.written = want, at
	for _, c := range want.Conditions {
		begun := c.Status == metav1.ConditionTrue && statusOfCondition(was, c.Type) != c.Status
		ended := c.Status == metav1.ConditionFalse && statusOfCondition(was, c.Type) == metav1.ConditionTrue
		switch {
		case begun && c.Type != v1alpha1.ConditionOverlapping: // the condition Allocatable has an Event already
			r.emitEvent(ctx, p, corev1.EventTypeWarning, c.Type, c.Message)
		case ended && c.Type == v1alpha1.ConditionExhausted && c.Reason == reasonLeft:
			r.emitEvent(ctx, p, corev1.EventTypeNormal, "Recovered", c.Message)
		}
	}
	return true
}

func statusOfCondition(s v1alpha1.IPPoolStatus, kind string) metav1.ConditionStatus {
	for _, c := range s.Conditions {
		if c.Type == kind {
			return c.Status
		}
	}
	return metav1.ConditionUnknown
}

// reportLeaks writes an Event about the leaks that were released since the last one.
func (r *reporter) reportLeaks(ctx context.Context, last *poolReport, p pool.Pool, now time.Time) {
	if now.Sub(last.leakEventAt) < leakEventInterval {
		return
	}
	r.mu.Lock()
	leaks := r.released[p.Name]
	delete(r.released, p.Name)
	r.mu.Unlock()
	if leaks.count == 0 {
		return
	}
	last.leakEventAt = now
	text := fmt.Sprintf("leaked addresses released: %d: %s", leaks.count, strings.Join(leaks.first, ", "))
	if leaks.count > len(leaks.first) {
		text += ", …; the collector's log lists all"
	}
	r.emitEvent(ctx, p, corev1.EventTypeNormal, "LeaksReleased", text)
}

func (r *reporter) emitEvent(ctx context.Context, p pool.Pool, kind, reason, message string) {
	if err := r.writeEvent(ctx, p, kind, reason, message); err != nil {
		r.warnForPool(ctx, opEvent, p, err)
	}
}

// warnForPool is like warn, for a failure that concerns one pool.
func (r *reporter) warnForPool(ctx context.Context, what string, p pool.Pool, err error) {
	if ctx.Err() == nil {
		r.Failed(what)
		r.log.WarnContext(ctx, what+": not done", "pool", p.Name, "err", err)
	}
}
