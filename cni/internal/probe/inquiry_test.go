// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"maps"
	"net/netip"
	"testing"
	"time"
)

// modelLAN gives each frame to its machines, and delivers their answers during the next wait.
type modelLAN struct {
	machines             []machine
	queued, sent         [][]byte
	broadcasts, unicasts int
	waited               time.Duration
}

// machine returns the frames that it sends after the latest question, whose destination is to.
type machine func(lan *modelLAN, to MAC) [][]byte

func isMulticast(mac MAC) bool { return mac[0]&1 != 0 }

func (l *modelLAN) send(frame []byte) error {
	to := MAC(frame[:6])
	if isMulticast(to) {
		l.broadcasts++
	} else {
		l.unicasts++
	}
	l.sent = append(l.sent, frame)
	for _, m := range l.machines {
		l.queued = append(l.queued, m(l, to)...)
	}
	return nil
}

func (l *modelLAN) receive(wait time.Duration, take func([]byte) bool) error {
	l.waited += wait
	for isDone := false; !isDone && len(l.queued) > 0; l.queued = l.queued[1:] {
		isDone = take(l.queued[0])
	}
	return nil
}

// sendsIf returns a machine that sends the frames after each question that isDue accepts.
func sendsIf(isDue func(lan *modelLAN, to MAC) bool, frames ...[]byte) machine {
	return func(lan *modelLAN, to MAC) [][]byte {
		if isDue(lan, to) {
			return frames
		}
		return nil
	}
}

func afterBroadcast(_ *modelLAN, to MAC) bool { return isMulticast(to) }

func TestFindOwners(t *testing.T) {
	ended := MAC{2, 0, 0, 0, 0, 9}
	for _, addr := range []netip.Addr{v4, v6} {
		answer, stale := encodeAnswer(other, other, addr), encodeAnswer(ended, ended, addr)
		answersOnly := func(broadcast, unicast int) machine {
			return sendsIf(func(l *modelLAN, to MAC) bool {
				return (isMulticast(to) && l.broadcasts == broadcast) || (to == other && l.unicasts == unicast)
			}, answer)
		}
		owner := sendsIf(func(_ *modelLAN, to MAC) bool { return isMulticast(to) || to == other }, answer)
		twoSwitches, prober := sendsIf(afterBroadcast, stale, stale), sendsIf(afterBroadcast, broadcastProbe(other, other, addr))
		for name, tt := range map[string]struct {
			machines      []machine
			isForGateways bool
			want          MAC
		}{
			"nobody":                                {},
			"a machine":                             {machines: []machine{owner}, want: other},
			"a machine with another address":        {machines: []machine{sendsIf(afterBroadcast, encodeAnswer(own, own, addr.Next()))}},
			"switches that remember a pod":          {machines: []machine{twoSwitches}},
			"a machine beside such switches":        {machines: []machine{twoSwitches, owner}, want: other},
			"all but the last of each kind is lost": {machines: []machine{answersOnly(probeCount, confirmCount)}, want: other},
			"such losses beside such switches":      {machines: []machine{twoSwitches, answersOnly(probeCount, 2*confirmCount)}, want: other},
			"a machine with the link's MAC address": {machines: []machine{sendsIf(afterBroadcast, encodeAnswer(own, own, addr))}, want: own},
			"a machine that probes too":             {machines: []machine{prober}, want: other},
			"a router":                              {machines: []machine{owner}, isForGateways: true, want: other},
			"another probe for the gateway":         {machines: []machine{prober}, isForGateways: true},
			"switches that remember a router":       {machines: []machine{twoSwitches}, isForGateways: true},
		} {
			lan := &modelLAN{machines: tt.machines}
			got, err := inquiry{addrs: []netip.Addr{addr}, own: own, isForGateways: tt.isForGateways}.findOwners(t.Context(), lan)
			if err != nil || got[addr] != tt.want {
				t.Errorf("%s, %s: %v, %v; want %v", addr, name, got, err, tt.want)
			}
			if len(got) == 0 && lan.broadcasts != probeCount {
				t.Errorf("%s, %s: the address counts as free after %d broadcasts", addr, name, lan.broadcasts)
			}
		}
	}
}

func TestProbeOfAnAddressThatHasMoved(t *testing.T) {
	answersFor := func(d time.Duration) machine {
		return sendsIf(func(l *modelLAN, _ MAC) bool { return l.waited < d }, encodeAnswer(other, other, v4))
	}
	// This link asks for its router just before it is removed.
	asksLast := sendsIf(func(l *modelLAN, _ MAC) bool { return l.broadcasts == 1 }, broadcastProbe(other, other, v4), broadcastProbe(other, other, v4))
	for name, tt := range map[string]struct {
		machine    machine
		want       MAC
		broadcasts int
		limit      time.Duration
	}{
		"nobody":                        {answersFor(0), MAC{}, probeCount, briefWait},
		"a switch that remembers":       {sendsIf(afterBroadcast, encodeAnswer(other, other, v4)), MAC{}, probeCount, 2 * briefWait},
		"a link that is removed late":   {answersFor(lateLinkWait), MAC{}, 1 + probeCount, time.Second},
		"its frames are still queued":   {asksLast, MAC{}, 1 + probeCount, time.Second},
		"a pod or machine that is left": {answersFor(time.Hour), other, 2, time.Second},
	} {
		lan := &modelLAN{machines: []machine{tt.machine}}
		got, err := inquiry{addrs: []netip.Addr{v4}, own: own, haveMoved: true}.findOwners(t.Context(), lan)
		if err != nil || got[v4] != tt.want || lan.broadcasts != tt.broadcasts || lan.waited > tt.limit {
			t.Errorf("%s: %v, %v after %d broadcasts in %v", name, got, err, lan.broadcasts, lan.waited)
		}
	}
}

func TestLateAnswerDuringAnotherConfirmationIsConfirmedToo(t *testing.T) {
	slow := MAC{2, 0, 0, 0, 0, 9}
	lan := &modelLAN{machines: []machine{
		sendsIf(func(l *modelLAN, to MAC) bool { return l.broadcasts == 2*probeCount && to != slow }, encodeAnswer(other, other, v4)),
		sendsIf(func(_ *modelLAN, to MAC) bool { return !isMulticast(to) }, encodeAnswer(slow, slow, v6)),
	}}
	got, err := inquiry{addrs: []netip.Addr{v4, v6}, own: own}.findOwners(t.Context(), lan)
	if want := (map[netip.Addr]MAC{v4: other, v6: slow}); err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
}

// The node would take a probe for a duplicate of the gateway that another ADD has just given it.
func TestIPv6GatewayIsNotProbed(t *testing.T) {
	lan := &modelLAN{}
	if _, err := (inquiry{addrs: []netip.Addr{v6}, own: own, isForGateways: true}).findOwners(t.Context(), lan); err != nil {
		t.Fatal(err)
	}
	for _, frame := range lan.sent {
		if c := decodeClaim(other, frame); c.kind != noClaim {
			t.Errorf("other machines read a question as %v", c)
		}
	}
}
