// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

var (
	addr   = netip.MustParseAddr
	prefix = netip.MustParsePrefix
)

const lanRange = "10.1.0.0/24"

// scene builds facts. It begins with the network shop/lan and a node with an agent.
type scene struct {
	migrationFacts
	t *testing.T
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t, migrationFacts: migrationFacts{program: problem.Agent, pods: map[string]*pod{}, agents: map[string]bool{"n1": true}}}
	s.define("lan", `"range": "10.1.0.0/24", "gateway": "10.1.0.1"`)
	return s
}

func (s *scene) world() *world { return newWorld(s.migrationFacts) }

func (s *scene) plan(d migration.Direction) migrations.Plan {
	source := &Source{}
	return map[migration.Direction]func(*world) migrations.Plan{
		migration.Forward: source.planForward, migration.Rollback: source.planRollback, migration.Finish: source.planFinish,
	}[d](s.world())
}

func (s *scene) compare() *comparison {
	w := s.world()
	return w.compareRange(w.ranges[0])
}

func conf(ipam string) string {
	return `{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "whereabouts", ` + ipam + `}}`
}

func (s *scene) define(name, ipam string) { s.defineText(name, conf(ipam)) }

func (s *scene) defineText(name, text string) {
	o := newObject(definitionResource, "NetworkAttachmentDefinition", ref{"shop", name})
	o.Object["spec"] = map[string]any{"config": text}
	s.definitions = append(s.definitions, o)
}

func (s *scene) object(name, fields string) *unstructured.Unstructured {
	o := newObject(ipPoolResource, "Any", ref{"kube-system", name})
	if err := json.Unmarshal([]byte(fields), &o.Object); err != nil {
		s.t.Fatal(err)
	}
	return o
}

// ipPool adds an IPPool. An entry has the form "offset=pod".
func (s *scene) ipPool(name, cidr string, entries ...string) {
	var texts []string
	for _, e := range entries {
		key, name, _ := strings.Cut(e, "=")
		texts = append(texts, fmt.Sprintf(`%q: {"id": "id-%s", "podref": "shop/%[2]s", "ifname": "net1"}`, key, name))
	}
	s.ipPoolObjects = append(s.ipPoolObjects, s.object(name, fmt.Sprintf(`{"spec": {"range": %q, "allocations": {%s}}}`, cidr, strings.Join(texts, ","))))
}

func (s *scene) lan(entries ...string) { s.ipPool("10.1.0.0-24", lanRange, entries...) }

func (s *scene) guard(name, pod string) {
	s.overlapObjects = append(s.overlapObjects, s.object(name, fmt.Sprintf(`{"spec": {"podref": "shop/%s", "ifname": "net1"}}`, pod)))
}

// sliced adds the network shop/fast, whose first slice is the one of node n1.
func (s *scene) sliced() {
	s.define("fast", `"range": "10.3.0.0/24", "network_name": "fast", "node_slice_size": "/25"`)
	s.slicePools = append(s.slicePools, s.object("fast",
		`{"status": {"allocations": [{"nodeName": "n1", "sliceRange": "10.3.0.0/25"}, {"nodeName": "", "sliceRange": "10.3.0.128/25"}]}}`))
}

// pod adds a pod on n1 that shows the addresses on shop/lan.
func (s *scene) pod(name string, shown ...string) *pod {
	s.addPod(newPodObject(name, shown...))
	return s.pods["shop/"+name]
}

func newPodObject(name string, shown ...string) *corev1.Pod {
	ips, _ := json.Marshal(shown)
	return &corev1.Pod{Spec: corev1.PodSpec{NodeName: "n1"}, ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: name, UID: types.UID("uid-" + name),
		Annotations: map[string]string{multus.StatusKey: fmt.Sprintf(`[{"name": "shop/lan", "interface": "net1", "ips": %s}]`, ips)},
	}}
}

func owner(name string) block.Owner {
	return block.Owner{Network: "lan", Namespace: "shop", Pod: name, PodUID: "uid-" + name, Node: "n1", ContainerID: "id-" + name, IfName: "net1"}
}

// allocate gives an address to an owner in Allod.
func (s *scene) allocate(address string, o block.Owner) {
	a, now := addr(address), time.Unix(1e9, 0)
	i := slices.IndexFunc(s.allod.Blocks, func(b snapshot.Block) bool { return b.Contains(a) })
	if i < 0 {
		b, err := block.New(netip.PrefixFrom(a, a.BitLen()-6).Masked(), block.Host("n1"), 1, now)
		if err != nil {
			s.t.Fatal(err)
		}
		i, s.allod.Blocks = len(s.allod.Blocks), append(s.allod.Blocks, snapshot.Block{Block: b})
	}
	r := block.Request{Handle: ipam.SandboxHandle(o.Network, o.ContainerID), Type: block.Workload, Owner: o, Now: now}
	if o.VM != "" {
		r.Type = block.VM
	}
	var err error
	if s.allod.Blocks[i].Block, _, err = s.allod.Blocks[i].Assign(a, r); err != nil {
		s.t.Fatal(err)
	}
}

// pools writes the pools and reservations of the move.
func (s *scene) pools(disabled bool) {
	w := s.world()
	s.direction = migration.Forward
	for _, space := range s.allod.Spaces() {
		s.inSpace(space.AddressSpace, func() { s.allod.Pools, s.allod.Reservations = nil, nil })
	}
	for _, r := range w.rangesInUse() {
		p := r.wantedPool(disabled)
		p.UID, p.Generation = p.Name, 1
		s.inSpace(r.space, func() {
			s.allod.Pools = pool.DecideStatus(append(s.allod.Pools, p), nil)
			if reservation := r.wantedReservation(beforeFinish); len(reservation.CIDRs) > 0 {
				s.allod.Reservations = append(s.allod.Reservations, reservation)
			}
		})
	}
}

// inSpace calls change while s.allod is the snapshot of an address space.
func (s *scene) inSpace(space string, change func()) {
	s.allod = s.allod.In(space)
	change()
	s.allod = s.allod.In("")
}

// handBack returns the IPPools that a rollback writes.
func (s *scene) handBack() []*unstructured.Unstructured {
	objects, _ := s.world().ipPoolsForRollback(func(space string) []snapshot.Block { return s.allod.In(space).Blocks })
	return objects
}

// advance writes all IPPools at a stage.
func (s *scene) advance(to stage) {
	w := s.world()
	s.ipPoolObjects = nil
	for _, p := range w.ipPools {
		s.ipPoolObjects = append(s.ipPoolObjects, p.objectAt(to, p.entries))
	}
}

// moved completes a move, without its bookings.
func (s *scene) moved() {
	s.pools(true)
	s.advance(booked)
	s.pools(false)
	w := s.world()
	for _, n := range w.networks {
		text, _ := w.rewriteNetwork(n)
		setAnnotation(n.object, configKey, n.text)
		n.object.Object["spec"] = map[string]any{"config": text}
	}
}

func texts[T any](all []T, text func(T) string) (out []string) {
	for _, v := range all {
		out = append(out, text(v))
	}
	return out
}

func equal[T any](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" && len(got)+len(want) > 0 {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (c *comparison) bookings() []string {
	return texts(c.book, func(b ipam.Booking) string { return fmt.Sprintf("%s %s %s", b.Addr, b.Owner.Pod, b.Handle) })
}

func (c *comparison) verdicts() []string {
	return texts(c.differences, func(d migrations.Difference) string { return fmt.Sprintf("%s conflict=%t", d.Addr, d.Conflict) })
}

// entriesOf returns the entries of IPPools in the form "name address pod", sorted.
func entriesOf(t *testing.T, objects []*unstructured.Unstructured) (out []string) {
	for _, o := range objects {
		p, err := parseIPPool(o)
		if err != nil {
			t.Fatal(err)
		}
		for a, e := range p.entries {
			out = append(out, fmt.Sprintf("%s %s %s", p.name, a, e.Pod))
		}
	}
	slices.Sort(out)
	return out
}
