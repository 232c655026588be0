// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func (s testSpace) reserve(name string, addrs ...netip.Addr) {
	r := pool.Reservation{Name: name}
	for _, addr := range addrs {
		r.CIDRs = append(r.CIDRs, netip.PrefixFrom(addr, addr.BitLen()))
	}
	_, err := s.mem.Store().Reservations.Create(s.t.Context(), name, r)
	must(s.t, err)
}

// A restored pod still reports its address, which is the last one of the pool.
func TestReportDoesNotCountAgainstItsOwnPod(t *testing.T) {
	for _, isOperatorsToo := range []bool{false, true} {
		s := newSpace(t)
		var others []netip.Addr
		for addr := testBlock.Addr(); testBlock.Contains(addr); addr = addr.Next() {
			if addr != addr2 || isOperatorsToo {
				others = append(others, addr)
			}
		}
		s.reserve("operator", others...)
		s.reserve(withheld.ReservationName(""), addr2)
		s.pods = []kube.PodState{adoptPod("u1", addr2.String(), func(*kube.PodState) {})}
		if err := s.add(sandboxOwner("u2")); !errors.Is(err, ipam.ErrExhausted) {
			t.Errorf("another pod: %v", err)
		}
		if err := s.add(sandboxOwner("u1")); (err != nil) != isOperatorsToo {
			t.Errorf("the pod itself, with the operator's reservation %t: %v", isOperatorsToo, err)
		}
	}
}

func TestWithheldAddressOfAnEntryStartsAComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpace(t)
		must(t, s.add(sandboxOwner("u1"), addr2))
		go func() { _ = s.answerCollector(t.Context()) }()
		expect := func(when string, want bool) {
			s.watched.Notify()
			if synctest.Wait(); s.Compared.IsShut() != want {
				t.Errorf("%s: a comparison is due: %t", when, !want)
			}
			must(t, s.compare())
		}
		s.reserve(withheld.ReservationName(""), addr2.Next())
		expect("for another node's address", false)
		s.reserve(withheld.ReservationName("")+"-2", addr2)
		expect("for an own address", true)
		expect("for the same address again", false)
	})
}

func TestRecordOfAnotherPodIsNotThatOfAnEntry(t *testing.T) {
	o := sandboxOwner("u1")
	o.PodUID = "u2"
	if isRecorded(entryOf("u1", "10.0.0.2"), slotOf(o)) {
		t.Error("the ID of the sandbox was enough")
	}
}

func TestWhenAPodIsExemptFromTheReservation(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(testSpace)
		want   error
	}{
		"only its entry has the address": {func(s testSpace) { s.pods = nil; must(t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2"))) }, nil},
		"this ADD has the record":        {func(s testSpace) { must(t, s.book(addr2, slotOf(sandboxOwner("u1")))) }, nil},
		"another pod has the record":     {func(s testSpace) { must(t, s.book(addr2, slotOf(sandboxOwner("u2")))) }, nil},
		"the pod cannot be read":         {func(s testSpace) { s.errs["ReadPod"] = memstore.ErrUnreachable }, errWithheld},
		"the record cannot be read":      {func(s testSpace) { s.Recorder.Store = s.mem.Store(); s.faults.DeadFrom(1) }, errWithheld},
		"the reservation cannot be read": {func(s testSpace) { s.faults.DeadFrom(1) }, memstore.ErrUnreachable},
	} {
		s := newSpace(t)
		s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
		s.reserve(withheld.ReservationName(""), addr2)
		tt.change(s)
		if err := s.Recorder.checkNotReserved(t.Context(), Applicant{entry: entryOf("u1", "10.0.0.2")}, addr2); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestCachedReservationWithholdsNothing(t *testing.T) {
	s := newSpace(t)
	s.reserve(withheld.ReservationName(""), addr2)
	e, err := s.mem.Store().Reservations.Get(t.Context(), withheld.ReservationName(""))
	must(t, errors.Join(err, s.mem.Store().Reservations.Delete(t.Context(), e)))
	s.faults.StaleBy(1)
	if err := s.Recorder.checkNotReserved(t.Context(), Applicant{entry: entryOf("u1", "10.0.0.2")}, addr2); err != nil {
		t.Error(err)
	}
}

func TestExemptionHidesNoOtherAddress(t *testing.T) {
	s := newSpace(t, func(spec *pool.Spec) {
		spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.2-10.0.0.3"}}}
	})
	s.reserve(withheld.ReservationName(""), addr2, addr3)
	s.pods = []kube.PodState{adoptPod("u1", addr3.String(), nil)}
	must(t, s.add(sandboxOwner("u1")))
	s.wantHolders(addr3, "u1", "u1")
}

// The network of a running VM has gained Allod, so its address has no record.
func TestReportOfAMigrationsSourceWithholdsNothingFromItsTarget(t *testing.T) {
	for name, tt := range map[string]struct {
		target     vmipam.Launcher
		ifName     string
		isWithheld bool
	}{
		"the target":                   {vmipam.Launcher{VMIUID: "vmi", MigrationUID: "m"}, "eth0", false},
		"another interface":            {vmipam.Launcher{VMIUID: "vmi", MigrationUID: "m", Interfaces: []string{"eth0", "pod1"}}, "pod1", true},
		"one that replaces it":         {vmipam.Launcher{VMIUID: "vmi", MigrationUID: "m", Interfaces: []string{"pod1"}}, "pod1", false},
		"the target of another VM":     {vmipam.Launcher{VMIUID: "other", MigrationUID: "m"}, "eth0", true},
		"a launcher that is no target": {vmipam.Launcher{VMIUID: "vmi"}, "eth0", true},
	} {
		for _, isByCollector := range []bool{false, true} {
			s := newSpace(t)
			source := adoptPod("source", addr2.String(), func(p *kube.PodState) { p.Node, p.Launcher = "node-b", &vmipam.Launcher{VMIUID: "vmi"} })
			if isByCollector {
				s.reserve(withheld.ReservationName(""), addr2)
				s.livePods = []kube.PodState{source}
			} else {
				s.otherPods = []kube.PodState{source}
			}
			r := requestOf(with(sandboxOwner("u1"), func(o *block.Owner) { o.IfName = tt.ifName }), addr2)
			r.Meta.Launcher = &tt.target
			if err := s.serve(r); (err != nil) != tt.isWithheld {
				t.Errorf("%s, withheld by the collector %t: %v", name, isByCollector, err)
			}
		}
	}
}
