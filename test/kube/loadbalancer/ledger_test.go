// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// outside begins the addresses of other products. No pool has them.
const outside = "203.0.113."

// ledger gets every version of every Service, in order, and judges their addresses. It uses no code
// of the product. Its methods are safe for concurrent use.
type ledger struct {
	mu       sync.Mutex
	services map[types.UID]*corev1.Service
	since    map[types.UID]time.Time // the arrival of a Service's newest address
	mayLose  map[types.UID]bool
	faults   []error
}

func newLedger() *ledger {
	return &ledger{services: map[types.UID]*corev1.Service{}, since: map[types.UID]time.Time{}, mayLose: map[types.UID]bool{}}
}

// handleOf returns the documented handle of a Service or of its sharing group.
func handleOf(s *corev1.Service) string {
	if key := s.Annotations[sharingKey]; key != "" {
		return "lb-" + fixture.Digest(s.Namespace+"/"+key)
	}
	return "lb-" + fixture.Digest(s.Name+"-"+s.Namespace+"-"+string(s.UID))
}

// saw notes a version of a Service.
func (l *ledger) saw(s *corev1.Service) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before, now := shown(cmp.Or(l.services[s.UID], &corev1.Service{})), shown(s)
	l.services[s.UID] = s
	if lost := without(before, now); len(lost) > 0 && s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		if !l.mayLose[s.UID] {
			l.faults = append(l.faults, fmt.Errorf("%s moved from %v to %v without need: breaks INV-2", s.Name, before, now))
		}
		delete(l.mayLose, s.UID)
	}
	for _, addr := range without(now, before) {
		l.since[s.UID] = time.Now()
		for _, other := range l.services {
			if slices.Contains(shown(other), addr) && handleOf(other) != handleOf(s) {
				l.faults = append(l.faults, fmt.Errorf("%s was given to %s while %s had it: breaks INV-1", addr, s.Name, other.Name))
			}
		}
	}
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(a string) bool { return slices.Contains(others, a) })
}

func (l *ledger) deleted(uid types.UID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.services, uid)
}

// allowMove lets one write take addresses from a Service.
func (l *ledger) allowMove(uid types.UID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mayLose[uid] = true
}

// latest returns the newest version of a Service, or an empty Service.
func (l *ledger) latest(uid types.UID) *corev1.Service {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.services[uid], &corev1.Service{})
}

func (l *ledger) servedAt(uid types.UID) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.since[uid]
}

// takeFaults returns the moves and duplicates since its last call.
func (l *ledger) takeFaults() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := errors.Join(l.faults...)
	l.faults = nil
	return err
}

// inUse returns the handle for each address of a pool that a Service shows.
func (l *ledger) inUse() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	handles := map[string]string{}
	for _, s := range l.services {
		for _, addr := range shown(s) {
			if !strings.HasPrefix(addr, outside) {
				handles[addr] = handleOf(s)
			}
		}
	}
	return handles
}

// judgeUse requires a slot for each address in use. This must hold after every write.
func (l *ledger) judgeUse(slots map[string]string) error {
	var faults []error
	for addr := range l.inUse() {
		if slots[addr] == "" {
			faults = append(faults, fmt.Errorf("a Service shows %s, which is not allocated: breaks INV-2", addr))
		}
	}
	return errors.Join(faults...)
}

// judgeRest requires that slots and intents have exactly the addresses in use. This must hold when
// the leader has finished. slots has handles by address, and intents has addresses by handle.
func (l *ledger) judgeRest(slots map[string]string, intents map[string][]string) error {
	faults, used := []error{l.judgeUse(slots)}, l.inUse()
	for _, addr := range slices.Sorted(maps.Keys(slots)) {
		if handle := slots[addr]; used[addr] != handle {
			faults = append(faults, fmt.Errorf("%s is allocated to %s, which does not show it: breaks INV-3", addr, handle))
		} else if !slices.Contains(intents[handle], addr) {
			faults = append(faults, fmt.Errorf("the intent %s lacks %s", handle, addr))
		}
	}
	for handle, addrs := range intents {
		if len(addrs) == 0 || slices.ContainsFunc(addrs, func(a string) bool { return used[a] != handle }) {
			faults = append(faults, fmt.Errorf("the intent %s for %v stays behind: breaks INV-3", handle, addrs))
		}
	}
	return errors.Join(faults...)
}
