// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// expectObstacle demands one obstacle. want is a part of "object: what".
func expectObstacle(t *testing.T, plan migrations.Plan, want string) {
	t.Helper()
	if o := plan.Obstacles; len(o) != 1 || !strings.Contains(o[0].Object+": "+o[0].What, want) || o[0].Action == "" {
		t.Errorf("want one obstacle with %q, got %+v", want, o)
	}
}

func TestObstaclesOfANetwork(t *testing.T) {
	const two = `"range": "10.2.0.0/24", `
	for want, text := range map[string]string{
		"not a JSON object":                 conf(`"range": `),
		"text follows":                      conf(`"range": "10.2.0.0/24"`) + "}",
		"must occur once":                   `{"type": "flannel", "delegate": ` + conf(`"range": "10.2.0.0/24"`) + `}`,
		"is not a CIDR":                     conf(`"range": "10.2.0.0/33"`),
		"cannot unmarshal":                  conf(`"range": 10`),
		"no address besides":                conf(`"range": "10.2.0.0/31"`),
		"no range":                          conf(`"log_level": "debug"`),
		"offset of 2^63":                    conf(`"range": "fd00::/48", "range_start": "fd00:0:0:1::"`),
		"cannot be a pool":                  conf(`"range": "169.254.0.0/24"`),
		"exclude:":                          conf(two + `"exclude": ["x"]`),
		"second one of its family":          conf(two + `"ipRanges": [{"range": "10.4.0.0/24"}]`),
		"the same address":                  conf(two + `"addresses": [{"address": "10.5.0.1/24"}]`),
		"gateway 10.9.0.1 is outside":       conf(two + `"gateway": "10.9.0.1"`),
		"needs a gateway":                   strings.Replace(conf(`"range": "10.2.0.0/24"`), "macvlan", "ptp", 1),
		"plugin would refuse":               conf(two + `"routes": [{"dst": "x"}]`),
		"must be a prefix length":           conf(two + `"node_slice_size": "big"`),
		"no NodeSlicePool":                  conf(two + `"node_slice_size": "/28"`),
		"with shop/lan but not the gateway": conf(`"range": "10.1.0.0/25"`),
	} {
		t.Run(want, func(t *testing.T) {
			s := newScene(t)
			s.defineText("other", text)
			expectObstacle(t, s.plan(migration.Forward), want)
		})
	}
}

func TestObstaclesOfTheCluster(t *testing.T) {
	vm := block.Owner{Namespace: "shop", VM: "stopped"}
	for _, tc := range []struct {
		d     migration.Direction
		want  string
		build func(*scene)
	}{
		{migration.Forward, "both pod shop/a and pod shop/b", func(s *scene) { s.lan("2=a"); s.pod("a"); s.pod("b", "10.1.0.2") }},
		{migration.Forward, `offset "256"`, func(s *scene) { s.lan("256=a") }},
		{migration.Forward, "names no pod", func(s *scene) { s.lan("2=") }},
		{migration.Forward, "kube-system/bad of whereabouts", func(s *scene) { s.ipPool("bad", "x") }},
		{migration.Forward, "node n2", func(s *scene) { s.pod("a", "10.1.0.2").node = "n2" }},
		{migration.Forward, "strictAffinity", func(s *scene) { s.allod.Config = &datastore.Config{StrictAffinity: true, AutoAllocateBlocks: true} }},
		{migration.Forward, "autoAllocateBlocks", func(s *scene) { s.allod.Config = &datastore.Config{} }},
		{migration.Forward, "being deleted", func(s *scene) { s.pools(true); s.allod.Pools[0].Deleting = true }},
		{migration.Forward, "for good", func(s *scene) { s.advance(finished) }},
		{migration.Finish, "it is closed, not moved", func(s *scene) { s.pools(true); s.advance(closed) }},
		{migration.Finish, "a rollback is in progress", func(s *scene) { s.moved(); s.direction = migration.Rollback }},
		{migration.Finish, "has not recorded", func(s *scene) { s.moved(); s.pod("a", "10.1.0.2") }},
		{migration.Rollback, "knows only pods", func(s *scene) { s.moved(); s.allocate("10.1.0.2", vm) }},
		{migration.Rollback, "can record its address", func(s *scene) { s.sliced(); s.moved(); s.pod("a"); s.allocate("10.3.0.200", owner("a")) }},
		{migration.Rollback, "IPPool split of Allod", func(s *scene) { s.moved(); s.allod.Pools[0].Name = "split" }},
		{migration.Rollback, "annotation " + configKey, func(s *scene) { s.moved(); setAnnotation(s.definitions[0], configKey, "{}") }},
		{migration.Rollback, "cannot be rolled back", func(s *scene) { s.moved(); s.direction, s.definitions, s.ipPoolObjects = "", nil, nil }},
	} {
		t.Run(tc.want, func(t *testing.T) {
			s := newScene(t)
			tc.build(s)
			expectObstacle(t, s.plan(tc.d), tc.want)
		})
	}
}

func TestX6PoolOfAllodOverlaps(t *testing.T) {
	s := newScene(t)
	s.allod.Pools = []pool.Pool{{Name: "mine", Spec: pool.Spec{CIDR: prefix("10.0.0.0/8"), BlockSize: 28}}}
	expectObstacle(t, s.plan(migration.Forward), "IPPool mine of Allod: its range 10.0.0.0/8 overlaps")
}

func TestX21PodHasTheGatewaysAddress(t *testing.T) {
	s := newScene(t)
	s.lan("1=first")
	s.pod("first", "10.1.0.1")
	expectObstacle(t, s.plan(migration.Forward), "pod shop/first: it has 10.1.0.1, the gateway")
}

func TestX4X9OnlyMissingStepsArePlanned(t *testing.T) {
	s := newScene(t)
	s.lan()
	for _, step := range []struct {
		do   func()
		want string // the first word of each step
	}{
		{func() {}, "record create record close record enable name"},
		{func() { s.pools(true) }, "record close record enable name"},
		{func() { s.advance(closed) }, "record enable name"},
		{func() { s.advance(booked) }, "enable name"},
		{func() { s.pools(false) }, "name"},
		{s.moved, ""},
		{func() { s.direction = migration.Rollback }, "disable write delete open name remove record create record close record enable name"},
	} {
		step.do()
		plan := s.plan(migration.Forward)
		equal(t, "obstacles", plan.Obstacles)
		equal(t, "steps", texts(plan.Steps, func(s migrations.Step) string { return strings.Fields(s.Text)[0] }), strings.Fields(step.want)...)
	}
}

func TestX10EntriesStayUntilTheyAreReplacedByAllods(t *testing.T) {
	s := newScene(t)
	s.lan("2=old", "3=web-0")
	s.ipPool("wide", "10.1.0.0/23", "300=outside")
	s.moved()
	equal(t, "after the move", entriesOf(t, s.ipPoolObjects), "10.1.0.0-24 10.1.0.2 shop/old", "10.1.0.0-24 10.1.0.3 shop/web-0", "wide 10.1.1.44 shop/outside")
	s.pod("old")
	s.pod("web-0").uid = "another"
	s.pod("young")
	s.allocate("10.1.0.2", owner("old"))
	s.allocate("10.1.0.3", owner("web-0"))
	s.allocate("10.1.0.70", owner("young"))
	s.ipPoolObjects = s.handBack()
	want := []string{"10.1.0.0-24 10.1.0.2 shop/old", "10.1.0.0-24 10.1.0.70 shop/young", "wide 10.1.1.44 shop/outside"}
	equal(t, "handed back", entriesOf(t, s.ipPoolObjects), want...)
	s.allod.Blocks = s.allod.Blocks[1:]
	if again := s.handBack(); len(again) > 0 {
		t.Errorf("after the deletion of a block the entries are %v: breaks INV-2", entriesOf(t, again))
	}
}

func TestRollbackMakesDeletedIPPoolsAnew(t *testing.T) {
	s := newScene(t)
	s.moved()
	s.pools(true)
	s.ipPoolObjects = nil
	s.notReadyNodes = []string{"n1"}
	s.allocate("10.1.0.2", owner("forced"))
	equal(t, "handed back", entriesOf(t, s.handBack()), "10.1.0.0-24 10.1.0.2 shop/forced")
}

func TestReservationsFitAfterARollback(t *testing.T) {
	s := newScene(t)
	s.lan("2=a", "3=b", "4=deleted", "5=c")
	s.advance(returned)
	for _, name := range []string{"a", "b", "c"} {
		s.pod(name)
	}
	s.pod("no-entry", "10.1.0.6")
	for name, pod := range map[string]string{"10.1.0.2": "a", "10.1.0.6": "no-entry", "10.9.0.2": "elsewhere"} {
		s.guard(name, pod)
	}
	s.guard("10.1.0.3", "earlier")
	s.guard("10.1.0.4", "deleted")
	pools, stale, missing := s.world().objectsForReopening()
	equal(t, "entries", entriesOf(t, pools), "10.1.0.0-24 10.1.0.2 shop/a", "10.1.0.0-24 10.1.0.3 shop/b", "10.1.0.0-24 10.1.0.5 shop/c")
	equal(t, "stale", texts(stale, (*unstructured.Unstructured).GetName), "10.1.0.3", "10.1.0.4")
	equal(t, "missing", texts(missing, (*unstructured.Unstructured).GetName), "10.1.0.3", "10.1.0.5")
}
