// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

func TestBookingHasTheSandboxForm(t *testing.T) {
	s := newScene(t)
	s.ipPoolObjects = append(s.ipPoolObjects, s.object("10.1.0.0-24", `{"spec": {"range": "10.1.0.0/24", "allocations": {"2": {"id": "id-a", "podref": "shop/a"}}}}`))
	s.pod("a", "10.1.0.2")
	want := ipam.Booking{Addr: addr("10.1.0.2"), Handle: "lan.id-a", Type: block.Workload, Owner: owner("a")}
	if got := s.compare().book; len(got) != 1 || got[0] != want {
		t.Errorf("an entry without ifname gives %+v", got)
	}
}

func TestX18EntryOfALivePodIsMissing(t *testing.T) {
	s := newScene(t)
	s.lan("2=a", "4=starting")
	s.pod("a", "10.1.0.2")
	s.pod("b", "10.1.0.3")
	s.pod("starting")
	s.pod("elsewhere", "10.1.0.5").reports[0].Network = "shop/static"
	c := s.compare()
	equal(t, "bookings", c.bookings(), "10.1.0.2 a lan.id-a", "10.1.0.3 b shop.b", "10.1.0.4 starting lan.id-starting")
	equal(t, "differences", c.verdicts(), "10.1.0.3 conflict=false")
}

func TestX19RecordsDisagree(t *testing.T) {
	s := newScene(t)
	s.lan("2=a", "5=moved-on", "6=next")
	s.pod("a", "10.1.0.2")
	s.guard("10.1.0.2", "deleted")
	s.pod("starting")
	s.guard("10.1.0.3", "starting")
	s.guard("10.1.0.4", "deleted")
	s.pod("moved-on", "10.1.0.9")
	s.pod("b", "10.1.0.5")
	s.pod("ending", "10.1.0.6").terminating = true
	s.pod("next")
	c := s.compare()
	equal(t, "bookings", c.bookings(),
		"10.1.0.2 a lan.id-a", "10.1.0.3 starting shop.starting", "10.1.0.5 b shop.b", "10.1.0.6 next lan.id-next", "10.1.0.9 moved-on shop.moved-on")
	equal(t, "differences", c.verdicts(),
		"10.1.0.2 conflict=false", "10.1.0.3 conflict=false", "10.1.0.4 conflict=false", "10.1.0.5 conflict=false", "10.1.0.9 conflict=false")
}

func TestX20MissingReservationProvesNothing(t *testing.T) {
	s := newScene(t)
	s.definitions = nil
	s.define("lan", `"range": "10.1.0.0/24", "network_name": "blue"`)
	s.ipPool("blue-10.1.0.0-24", lanRange, "2=a")
	s.pod("a", "10.1.0.2")
	s.guard("red-10.1.0.2", "other")
	c := s.compare()
	equal(t, "bookings", c.bookings(), "10.1.0.2 a lan.id-a")
	equal(t, "differences", c.verdicts())
}

func TestX22AllIPPoolsOfAnAddressCount(t *testing.T) {
	s := newScene(t)
	s.sliced()
	s.ipPool("earlier-10.1.0.0-23", "10.1.0.0/23", "2=a", "300=outside")
	s.ipPool("10.9.0.0-24", "10.9.0.0/24", "2=outside")
	s.pod("a")
	s.pod("outside")
	equal(t, "bookings", s.compare().bookings(), "10.1.0.2 a lan.id-a")
	w := s.world()
	equal(t, "to close", texts(w.ipPoolsAt(w.rangesInUse(), open), func(p *ipPool) string { return p.name }), "earlier-10.1.0.0-23", "10.1.0.0-24", "fast-n1-10.3.0.0-25")
}

func TestEntriesOfEndedPods(t *testing.T) {
	s := newScene(t)
	s.lan("2=deleted", "3=done", "4=static")
	for name, annotations := range map[string]map[string]string{"done": nil, "static": {kubeobjects.HashKey: "hash", kubeobjects.MirrorKey: "hash"}} {
		s.addPod(&corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Annotations: annotations},
			Spec:       corev1.PodSpec{NodeName: "n1"}, Status: corev1.PodStatus{Phase: corev1.PodFailed},
		})
	}
	owners := func() []string {
		return texts(s.compare().book, func(b ipam.Booking) string { return b.Owner.Pod + " " + b.Owner.Node + " " + b.Owner.PodUID })
	}
	equal(t, "owners", owners(), "static n1 hash")
	equal(t, "differences", s.compare().verdicts(), "10.1.0.2 conflict=false", "10.1.0.3 conflict=false")
	s.addNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n2"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}}})
	equal(t, "owners beside a silent node", owners(), "deleted n2 ", "done n2 ", "static n1 hash")
}

func TestSecondBookingFollowsTheClosedVersion(t *testing.T) {
	s := newScene(t)
	s.lan("2=same", "3=new", "6=restarted")
	s.pools(true)
	s.advance(closed)
	for i, name := range []string{"same", "replaced", "deleted", "starting", "restarted"} {
		o := owner(name)
		if name == "restarted" {
			o.ContainerID = "earlier"
		}
		s.allocate(fmt.Sprintf("10.1.0.%d", i+2), o)
	}
	for _, name := range []string{"same", "new", "starting", "restarted"} {
		s.pod(name)
	}
	c := s.compare()
	equal(t, "bookings", c.bookings(), "10.1.0.3 new lan.id-new", "10.1.0.6 restarted lan.id-restarted")
	equal(t, "replaces", texts(c.book, func(b ipam.Booking) string { return fmt.Sprint(b.Replaces != 0) }), "true", "true")
	equal(t, "releases", texts(c.release, func(r ipam.Release) string { return r.Addr.String() }), "10.1.0.4")
}

func TestOutdatedEntriesDoNotCountOnceAllodServes(t *testing.T) {
	s := newScene(t)
	s.lan("2=web-0")
	s.moved()
	s.pod("web-0")
	s.pod("young", "10.1.0.2")
	s.allocate("10.1.0.2", owner("young"))
	s.allocate("10.1.0.3", owner("deleted"))
	s.pod("ending", "10.1.0.4").terminating = true
	if c := s.compare(); len(c.book)+len(c.release)+len(c.differences) > 0 || c.inUse != 1 || c.booked != 1 {
		t.Errorf("breaks INV-2: %+v", c)
	}
	s.pod("twin", "10.1.0.2")
	s.pod("unrecorded", "10.1.0.5")
	equal(t, "differences", s.compare().verdicts(), "10.1.0.2 conflict=true", "10.1.0.5 conflict=true")
}

func TestPodThatStartsBetweenTheReads(t *testing.T) {
	s := newScene(t)
	s.moved()
	s.pod("young", "10.1.0.2")
	s.allocate("10.1.0.2", owner("young"))
	s.later, s.allod.Blocks = s.allod, nil
	equal(t, "bookings", s.compare().bookings())
}

func TestBlockGoesToTheNodeWithMostAddresses(t *testing.T) {
	var bookings []ipam.Booking
	for a, node := range map[string]string{"10.1.0.2": "a", "10.1.0.3": "b", "10.1.0.4": "b", "10.1.0.64": "a"} {
		bookings = append(bookings, ipam.Booking{Addr: addr(a), Owner: block.Owner{Node: node}})
	}
	if got := groupByBlockNode(bookings, 26); len(got["a"]) != 1 || len(got["b"]) != 3 {
		t.Errorf("%+v", got)
	}
}

func TestStatusThroughAMove(t *testing.T) {
	s := newScene(t)
	s.lan("2=a")
	s.pod("a", "10.1.0.2")
	for _, step := range []struct {
		do   func()
		want string
	}{
		{func() {}, "waiting 1 0 0"},
		{func() { s.pools(true); s.allocate("10.1.0.2", owner("a")) }, "waiting 1 1 0"},
		{func() { s.advance(closed) }, "closed 1 1 0"},
		{func() { s.advance(booked); s.pools(false) }, "closed 1 1 0"},
		{s.moved, "moved 1 1 0"},
		{func() { s.advance(open) }, "unknown 1 1 1"},
		{func() { s.advance(finished); s.definitions = nil }, "finished 1 1 0"},
	} {
		step.do()
		status := s.world().buildStatus()
		equal(t, "parts", texts(status.Parts, func(p migrations.Part) string {
			return fmt.Sprint(p.State, " ", p.InUse, p.Booked, len(filter(status.Differences, func(d migrations.Difference) bool { return d.Conflict })))
		}), step.want)
	}
}

func TestStatusWithoutTheKindsNeedsNoPermission(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/apis/"+groupVersion.String() {
			http.NotFound(w, r)
			return
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	s, err := New(&rest.Config{Host: server.URL}, nil, problem.Agent, nil)
	if err != nil {
		t.Fatal(err)
	}
	if status, err := s.Status(t.Context()); err != nil || len(status.Parts) > 0 {
		t.Errorf("%+v, %v", status, err)
	}
}

// INV-2: a node that has never reported may run a deleted pod, unless it is out of service. Neither needs an agent.
func TestNodeWithoutReadyCondition(t *testing.T) {
	for taint, want := range map[string][]string{corev1.TaintNodeUnreachable: {"deleted", "web"}, corev1.TaintNodeOutOfService: {"web"}} {
		s := newScene(t)
		s.lan("2=deleted", "3=web")
		s.pod("web", "10.1.0.3")
		clear(s.agents)
		expectObstacle(t, s.plan(migration.Forward), "no running agent")
		s.addNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}, Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: taint}}}})
		equal(t, taint, texts(s.compare().book, func(b ipam.Booking) string { return b.Owner.Pod }), want...)
		if obstacles := s.plan(migration.Forward).Obstacles; len(obstacles) > 0 {
			t.Errorf("%s: %+v", taint, obstacles)
		}
	}
}

// INV-1: a record of Allod speaks only for its own pod.
func TestRecordHidesNoOtherUser(t *testing.T) {
	const ip = "10.1.0.2"
	for name, tt := range map[string]struct {
		change              func(*scene)
		obstacles, bookings int
	}{
		"a rival before it":             {func(s *scene) { s.pod("a", ip); s.pod("m", ip) }, 1, 0},
		"a rival after it":              {func(s *scene) { s.pod("z", ip); s.pod("m", ip) }, 1, 0},
		"a new pod of its name":         {func(s *scene) { s.pod("m", ip).uid = "new" }, 0, 1},
		"its pod has moved on":          {func(s *scene) { s.pod("a", ip); s.pod("m", "10.1.0.3") }, 0, 2},
		"its pod reports another range": {func(s *scene) { s.pod("a", ip); s.pod("m", "fd00::2") }, 1, 0},
	} {
		s := newScene(t)
		s.lan()
		s.moved()
		s.allocate(ip, owner("m"))
		tt.change(s)
		if c := s.compare(); len(c.obstacles) != tt.obstacles || len(c.book) != tt.bookings {
			t.Errorf("%s: obstacles %v, bookings %v", name, c.obstacles, c.bookings())
		}
	}
}

func TestSecondAddressOfAPodHidesNoConflict(t *testing.T) {
	s := newScene(t)
	s.lan("2=a", "3=a")
	s.pod("a", "10.1.0.2", "10.1.0.3")
	s.pod("b", "10.1.0.2")
	if got := s.compare().obstacles; len(got) != 1 {
		t.Errorf("obstacles: %v", got)
	}
}

// The DEL of another interface would release an address that is in use.
func TestAddressIsBookedForItsOwnInterface(t *testing.T) {
	s := newScene(t)
	s.lan()
	p := s.pod("a", "10.1.0.2", "10.1.0.3", "10.1.0.4")
	p.reports[1].Interface = "net2"
	p.reports[2] = kubeobjects.AnnotatedAddress{Addr: addr("10.1.0.2"), Interface: "net3", Network: "shop/static"}
	equal(t, "interfaces", texts(s.compare().book, func(b ipam.Booking) string { return b.Owner.IfName }), "net1", "net2")
}

func TestOnlyALostRaceRepeatsAStep(t *testing.T) {
	var r schema.GroupResource
	for err, want := range map[error]bool{
		apierrors.NewConflict(r, "a", nil): true, apierrors.NewAlreadyExists(r, "a"): true, ipam.ErrAddressInUse: true, apierrors.NewForbidden(r, "a", nil): false,
	} {
		if isLostRace(err) != want {
			t.Errorf("%v: want %t", err, want)
		}
	}
}

func TestRivalDoesNotReplaceTheBookingOfARunningPod(t *testing.T) {
	s := newScene(t)
	s.lan("2=a")
	s.pod("a", "10.1.0.2")
	s.pod("b", "10.1.0.2")
	s.pools(true)
	s.allocate("10.1.0.2", owner("b"))
	if c := s.compare(); len(c.obstacles) != 1 || len(c.book) > 0 {
		t.Errorf("obstacles %v, bookings %v", c.obstacles, c.bookings())
	}
}
