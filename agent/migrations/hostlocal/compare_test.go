// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func addr(last int) netip.Addr { return netip.AddrFrom4([4]byte{10, 1, byte(last >> 8), byte(last)}) }

// scene builds the facts of a node with the range 10.1.0.0/24. A container's pod has the container's name.
type scene struct{ NetworkFacts }

func sceneIn(state migrations.State) *scene {
	network := Network{List: conflist.List{Name: "pods"}, Ranges: []Range{RangeOf(netip.MustParsePrefix("10.1.0.0/24"))}}
	return &scene{NetworkFacts{Node: "n", NodeUID: "uid-n", Network: network, State: state, Sandboxes: map[string]Sandbox{}, Now: now}}
}

func (s *scene) lease(last int, id string, age time.Duration) *scene {
	network, id, renamed := strings.Cut(id, "/")
	if !renamed {
		network, id = "pods", network
	}
	s.Leases = append(s.Leases, Lease{Network: network, Addr: addr(last), ContainerID: id, IfName: "eth0", Written: now.Add(-age)})
	return s
}

// runs lists a READY sandbox, and its pod with the addresses that it reports.
func (s *scene) runs(id string, reports ...int) *scene {
	s.Sandboxes[id] = Sandbox{Ready: true, Namespace: "shop", Pod: id, PodUID: "uid-" + id}
	p := Pod{Namespace: "shop", Name: id, UID: "uid-" + id}
	for _, last := range reports {
		p.Addrs = append(p.Addrs, addr(last))
	}
	s.Pods = append(s.Pods, p)
	return s
}

func (s *scene) stopped(id string) *scene {
	s.Sandboxes[id] = Sandbox{Namespace: "shop", Pod: id, PodUID: "uid-" + id}
	return s
}

// holds records an address for the owner that the move would book now.
func (s *scene) holds(last int, id string) *scene {
	return s.holdsFor(last, block.Workload, s.ownerOf(id, "eth0"))
}

func (s *scene) holdsFor(last int, t block.Type, o block.Owner) *scene {
	s.Held = append(s.Held, ipam.Allocation{Addr: addr(last), Attributes: ipam.Attributes{Slot: block.Slot{State: block.Allocated, Type: t, Seq: 7, Active: o}}})
	return s
}

// forgets removes a sandbox from the runtime, and with podToo its pod.
func (s *scene) forgets(id string, podToo bool) *scene {
	if delete(s.Sandboxes, id); podToo {
		s.Pods = nil
	}
	return s
}

// wants compares the changes in both directions, and the differences, as words like "book:2:web".
func (s *scene) wants(t *testing.T, want string) {
	t.Helper()
	var got []string
	add := func(verb string, a netip.Addr, rest string) {
		got = append(got, strings.TrimSuffix(fmt.Sprintf("%s:%d:%s", verb, int(a.As4()[2])<<8+int(a.As4()[3]), rest), ":"))
	}
	book, release := s.ToAllod()
	for _, b := range book {
		if b.Handle != ipam.SandboxHandle("pods", b.Owner.ContainerID) || b.Owner.Node != "n" || b.Owner.IfName != "eth0" {
			t.Errorf("booking %+v has not the form of an ADD", b)
		}
		add(map[bool]string{false: "book", true: "replace"}[b.Replaces != 0], b.Addr, b.Owner.Pod)
	}
	for _, r := range release {
		add("release", r.Addr, "")
	}
	write, remove := s.ToHostLocal()
	for _, l := range write {
		add("write", l.Addr, l.ContainerID)
	}
	for _, l := range remove {
		add("remove", l.Addr, "")
	}
	for _, d := range s.Compare().Differences {
		add(map[bool]string{false: "listed", true: "conflict"}[d.Conflict], d.Addr, "")
	}
	if text := strings.Join(got, " "); text != want {
		t.Errorf("got %q, want %q", text, want)
	}
}

func TestOtherNetworkOfTheSubnet(t *testing.T) {
	other := block.Owner{Network: "other", ContainerID: "b"}
	for name, tt := range map[string]struct {
		scene     *scene
		conflicts int
	}{
		"its lease outside the spans":     {sceneIn(migrations.Waiting).lease(300, "other/b", 0).runs("b"), 0},
		"its lease inside the spans":      {sceneIn(migrations.Waiting).lease(9, "other/b", 0).runs("b"), 1},
		"its allocation":                  {sceneIn(migrations.Waiting).holdsFor(9, block.Workload, other), 0},
		"its allocation of a leased IP":   {sceneIn(migrations.Waiting).holdsFor(9, block.Workload, other).lease(9, "a", 0).runs("a"), 1},
		"its allocation after the switch": {sceneIn(migrations.Moved).holdsFor(9, block.Workload, other).runs("b"), 0},
	} {
		tt.scene.OtherNetworks = []string{"other"}
		conflicts := 0
		for _, d := range tt.scene.Compare().Differences {
			if d.Conflict {
				conflicts++
			}
		}
		_, release := tt.scene.ToAllod()
		write, _ := tt.scene.ToHostLocal()
		if conflicts != tt.conflicts || release != nil || write != nil {
			t.Errorf("%s: got %d conflicts, releases %v and leases %v, want only %d conflicts", name, conflicts, release, write, tt.conflicts)
		}
	}
}

func TestX17OnlyKnownSandboxesAreBooked(t *testing.T) {
	sceneIn(migrations.Waiting).lease(2, "web", time.Hour).runs("web", 2).lease(3, "db", time.Hour).stopped("db").
		lease(4, "before-the-boot", time.Hour).lease(5, "", 0).lease(300, "of-an-old-range", 0).
		wants(t, "book:2:web book:3:db listed:4 listed:5 listed:300")
}

func TestX11AYoungLeaseIsAnADDUnderWay(t *testing.T) {
	sceneIn(migrations.Waiting).lease(2, "starting", Young-time.Second).lease(3, "clock-set-back", -time.Hour).lease(4, "ended", Young).
		wants(t, "book:2 book:3 listed:4 listed:2 listed:3")
	guessed := func(age time.Duration) *scene { return sceneIn(migrations.Moved).holds(2, "web").lease(2, "web", age) }
	guessed(0).wants(t, "write:2:web listed:2")
	guessed(time.Hour).runs("web").wants(t, "replace:2:web write:2:web")
	guessed(time.Hour).wants(t, "release:2 remove:2")
	sceneIn(migrations.Moved).holds(2, "deleted-through-host-local").wants(t, "release:2")
}

func TestX18ThePodReportsWhatNoLeaseHas(t *testing.T) {
	sceneIn(migrations.Waiting).runs("web", 2).wants(t, "book:2:web listed:2")
	sceneIn(migrations.Waiting).runs("web", 2).lease(3, "web", 0).wants(t, "book:3:web") // the status is of an earlier sandbox
	sceneIn(migrations.Waiting).runs("web", 2).runs("db", 2).lease(2, "db", 0).wants(t, "book:2:db listed:2 conflict:2")
	sceneIn(migrations.Moved).runs("web", 2).wants(t, "book:2:web write:2:web conflict:2")
}

func TestX21APodHasTheGateway(t *testing.T) {
	sceneIn(migrations.Waiting).runs("web").lease(1, "web", 0).wants(t, "book:1:web conflict:1")
}

func TestRenamedNetworkAndChangedRange(t *testing.T) {
	sceneIn(migrations.Waiting).runs("web").lease(2, "old-name/web", time.Hour).lease(3, "old-name/ended", 0).lease(300, "other/web", 0).wants(t, "book:2:web")
	sceneIn(migrations.Waiting).runs("web").lease(300, "web", time.Hour).wants(t, "conflict:300")
}

// After an interruption host-local has served on, so its leases win.
func TestLeasesAreTheTruthWhileWaiting(t *testing.T) {
	s := sceneIn(migrations.Waiting).runs("stays").runs("ended").holds(2, "stays").holds(3, "ended").holds(4, "ended").forgets("ended", true)
	s.runs("new").lease(2, "stays", 0).lease(3, "new", 0).holdsFor(0, block.VXLANTunnel, block.Owner{Node: "n"}).wants(t, "replace:3:new release:4")
}

func TestRecordsAreTheTruthAfterTheClosing(t *testing.T) {
	born := func(state migrations.State) *scene { return sceneIn(state).runs("web").holds(2, "web") }
	born(migrations.Moved).lease(2, "earlier", 0).lease(3, "failed-add", 0).wants(t, "write:2:web remove:3")
	born(migrations.Moved).forgets("web", false).wants(t, "write:2:web") // its ADD is under way
	born(migrations.Moved).forgets("web", true).wants(t, "release:2")
	born(migrations.Moved).stopped("web").wants(t, "write:2:web")
	born(migrations.Closed).stopped("web").wants(t, "release:2")                                                   // host-local has served its DEL
	born(migrations.Moved).lease(3, "web", time.Hour).wants(t, "write:2:web")                                      // it has restarted with the same ID
	sceneIn(migrations.Moved).runs("web").lease(2, "web", time.Hour).wants(t, "book:2:web write:2:web conflict:2") // the store has lost it
	sceneIn(migrations.Moved).holdsFor(2, block.Workload, block.Owner{ContainerID: "no-pod"}).wants(t, "write:2:no-pod")
	sceneIn(migrations.Moved).holdsFor(2, block.VM, block.Owner{VM: "stopped"}).wants(t, "")
}

// A DEL that went to Allod during or after a rollback has left its lease.
func TestARepeatedRollbackRemovesOnlyItsOwnLeases(t *testing.T) {
	s := sceneIn(migrations.Waiting).runs("web").lease(2, "web", time.Hour).lease(3, "ended", time.Hour).lease(4, "starting", 0).lease(5, "never-moved", time.Hour)
	for i := range 3 {
		s.Leases[i].Returned = true
	}
	s.wants(t, "book:2:web book:4 remove:3 listed:3 listed:5 listed:4")
}

func TestAnInterfaceWithoutAnOwner(t *testing.T) {
	s := sceneIn(migrations.Waiting).lease(2, "", time.Hour)
	s.Interfaces = map[netip.Addr]string{addr(1): "the host", addr(2): "a container", addr(300): "another network"}
	s.wants(t, "listed:2 conflict:2")
}

func TestARollbackReleasesNothingOfAnotherNetwork(t *testing.T) {
	s := sceneIn(migrations.Waiting).runs("web").holds(2, "web").holdsFor(3, block.Workload, block.Owner{Network: "second", ContainerID: "web"})
	if got := s.Abandoned(); len(got) != 1 || got[0].Addr != addr(2) {
		t.Errorf("releases %v", got)
	}
}
