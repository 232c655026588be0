// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/ctl/convert"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// apply stores pools, and activates them as admission does in a cluster.
func (s *scene) apply(objects []v1alpha1.Object) error {
	for _, o := range objects {
		p, err := o.(*v1alpha1.IPPool).Pool()
		if err := errors.Join(err, p.Validate()); err != nil {
			return err
		}
		if i := slices.IndexFunc(s.allod.Pools, func(stored pool.Pool) bool { return stored.Name == p.Name }); i >= 0 {
			stored := &s.allod.Pools[i]
			stored.Edit, stored.Spec.Disabled = &pool.Edit{Spec: p.Spec, Generation: stored.Generation + 1}, p.Spec.Disabled
		} else {
			p.UID, p.Generation = p.Name, 1
			s.allod.Pools = append(s.allod.Pools, p)
		}
	}
	s.allod.Pools = pool.Decide(s.allod.Pools, pool.Evidence{})
	for _, p := range s.allod.Pools {
		if p.Edit != nil || (!p.Status.Allocatable && !p.Spec.Disabled) {
			return fmt.Errorf("pool %s is not active: %+v, %+v", p.Name, p.Status, p.Edit)
		}
	}
	return nil
}

// convert is "apply --convert" for one pool of MetalLB.
func (s *scene) convert(name, addresses string, isAutomatic bool) error {
	var c convert.Converter
	text := fmt.Sprintf("{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: %s}, spec: {addresses: [%s], autoAssign: %t}}", name, addresses, isAutomatic)
	_, _, errRead := manifest.Read(strings.NewReader(text), c.Read)
	objects, errPools := c.Pools()
	objects, errMerge := c.MergeWithStored(objects, s.allod.Pools)
	if err := errors.Join(errRead, errPools, errMerge); err != nil {
		return err
	}
	return s.apply(objects)
}

// migrate makes the writes of a move, and calls check after each change of a pool.
func (s *scene) migrate(check func()) error {
	if err := errors.Join(obstaclesError(s.plan(migration.Forward).Obstacles), s.apply(s.world().newPools())); err != nil {
		return err
	}
	s.direction = migration.Forward
	if w := s.world(); slices.ContainsFunc(w.ranges, (*addrRange).isEnabled) {
		return errors.New("the pool serves pods before whereabouts is closed")
	}
	check()
	s.advance(booked)
	if err := s.apply(s.world().poolsToEnable()); err != nil {
		return err
	}
	w := s.world()
	for _, n := range w.networks {
		text, _ := w.rewriteNetwork(n)
		setAnnotation(n.object, configKey, n.text)
		n.object.Object["spec"] = map[string]any{"config": text}
	}
	check()
	return nil
}

// listForServices returns the addresses that Services with an annotation can get, by the collector's own decision.
func (s *scene) listForServices(named string) (got []netip.Addr) {
	state := plan.State{Settings: plan.Settings{Classes: []string{""}}, Now: time.Unix(1, 0), Pools: s.allod.Pools}
	for i := range 33 {
		state.Services = append(state.Services, &plan.Service{
			Namespace: "shop", Name: fmt.Sprint("s", i), UID: fmt.Sprint(i), LoadBalancer: true, Families: []pool.Family{pool.V4},
			Annotations: map[string]string{annotation.IPv4PoolsKey: named},
		})
	}
	for _, step := range plan.Decide(state).Steps {
		for _, status := range step.Statuses {
			got = append(got, status.Addrs...)
		}
	}
	slices.SortFunc(got, netip.Addr.Compare)
	return got
}

// listForPods returns the addresses that pods can get if their network names these pools, with their masks.
func (s *scene) listForPods(named []string) (got []string) {
	for _, p := range pool.Select(s.allod.Pools, pool.Request{Requester: pool.Requester{Use: pool.UseWorkload}, Family: pool.V4, Requested: named}).Pools {
		unassignable := pool.NewUnassignable(p, nil)
		for a := p.Spec.CIDR.Addr(); p.Spec.CIDR.Contains(a); a = a.Next() {
			if !unassignable.Contains(a) {
				got = append(got, fmt.Sprintf("%s/%d via %s", a, p.Spec.CIDR.Bits(), p.Spec.Gateway.Addr))
			}
		}
	}
	return got
}

// Each import keeps what every Service could get before it, and the result is what the foreign products gave.
func TestImportsFitTogetherInEveryOrder(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := emptyScene(t)
		s.allod.Config = new(datastore.ConfigDefaults())
		s.allod.Config.MaxBlocksPerHost = 32 // as the migration asks if the blocks are single addresses
		ends := rapid.SliceOfNDistinct(rapid.IntRange(2, 31), 3, 7, rapid.ID).Draw(rt, "ends")
		slices.Sort(ends)
		wantForServices, wantForPods := map[string][]netip.Addr{"": nil}, map[string][]string{}
		var keepsServing func()
		imports := []func() error{func() error { return s.migrate(keepsServing) }}
		for i := range len(ends) - 1 {
			name, first, last := rapid.SampledFrom([]string{"api", "db", "web"}).Draw(rt, "name"), ends[i], ends[i+1]-1
			var addrs []netip.Addr
			for n := first; n <= last; n++ {
				addrs = append(addrs, netip.AddrFrom4([4]byte{10, 1, 0, byte(n)}))
			}
			interval := fmt.Sprintf("10.1.0.%d-10.1.0.%d", first, last)
			isForPods := rapid.Bool().Draw(rt, "for pods")
			if isForPods && wantForPods[name] == nil {
				s.define(name, fmt.Sprintf(`"range": "%s/27", "gateway": "10.1.0.1"`, interval))
				wantForPods[name] = texts(addrs, func(a netip.Addr) string { return a.String() + "/27 via 10.1.0.1" })
			}
			if isAutomatic := rapid.Bool().Draw(rt, "automatic"); !isForPods && wantForServices[name] == nil {
				imports = append(imports, func() error { return s.convert(name, interval, isAutomatic) })
				if wantForServices[name] = addrs; isAutomatic {
					wantForServices[""] = append(wantForServices[""], addrs...)
				}
			}
		}
		if len(wantForPods) == 1 && len(slices.Collect(maps.Values(wantForPods))[0]) == 29 {
			return // the whole subnet needs no range
		}
		if len(imports) > 1 {
			imports = append(imports, imports[1]) // a repeated command changes nothing
		}
		for _, run := range rapid.Permutation(imports).Draw(rt, "order") {
			before := map[string][]netip.Addr{}
			names := slices.Collect(maps.Keys(wantForServices))
			for _, p := range s.allod.Pools {
				names = append(names, p.Name, p.Spec.CIDR.String())
				names = append(names, texts(p.Spec.Ranges, func(r pool.AddressRange) string { return p.Name + "/" + r.Name })...)
			}
			for _, name := range names {
				before[name] = s.listForServices(name)
			}
			keepsServing = func() {
				for name, had := range before {
					now := s.listForServices(name)
					if slices.ContainsFunc(had, func(a netip.Addr) bool { return !slices.Contains(now, a) }) {
						rt.Fatalf("a Service that names %q could get %v, and now only %v", name, had, now)
					}
				}
			}
			if err := run(); err != nil {
				rt.Fatal(err)
			}
			keepsServing()
		}

		expectServices := func(when string) {
			for name, want := range wantForServices {
				if got := s.listForServices(name); !slices.Equal(got, want) {
					rt.Fatalf("%s, a Service that names %q can get %v, want %v", when, name, got, want)
				}
			}
			if got := s.listForPods(nil); got != nil {
				rt.Fatalf("%s, a pod that names no pool can get %v", when, got)
			}
		}
		expectServices("after all imports")
		w := s.world()
		for _, n := range w.networks {
			if got := s.listForPods(ipamOf(t, w, n).IPv4Pools); !slices.Equal(got, wantForPods[n.ref.name]) {
				rt.Fatalf("the pods of %s can get %v, want %v", n, got, wantForPods[n.ref.name])
			}
		}
		if deleted, _ := w.objectsToDelete(); len(imports) > 1 && deleted != nil {
			rt.Fatalf("a rollback deletes %v", deleted)
		}
		if err := errors.Join(s.apply(w.poolsToDisable()), s.apply(s.world().sharedPoolsToNarrow())); err != nil {
			rt.Fatal(err)
		}
		expectServices("after a rollback")
		if slices.ContainsFunc(s.world().ranges, (*addrRange).isEnabled) {
			rt.Fatalf("after a rollback, pods are served by %+v", s.allod.Pools)
		}
	})
}

// sharedScene has a network with .30 to .70, and Services with .80 to .90 of its subnet.
func sharedScene(t *testing.T) *scene {
	s := emptyScene(t)
	s.define("lan", `"range": "10.1.0.30-10.1.0.70/24"`)
	if err := s.convert("lan", "10.1.0.80-10.1.0.90", true); err != nil {
		t.Fatal(err)
	}
	return s
}

// addOwnRange gives the shared pool a range for pods, as an operator may.
func (s *scene) addOwnRange() {
	spec := &s.allod.Pools[0].Spec
	spec.Ranges = append(spec.Ranges, pool.AddressRange{Name: "mine", Addresses: []pool.Interval{"10.1.0.92/30"}, AllowedUses: []pool.Use{pool.UseWorkload}})
}

func TestRollbackKeepsTheOperatorsRange(t *testing.T) {
	s := sharedScene(t)
	if err := s.migrate(func() {}); err != nil {
		t.Fatal(err)
	}
	s.addOwnRange()
	if got := fmt.Sprint(s.plan(migration.Rollback).Obstacles); !strings.Contains(got, "10.1.0.92/30") {
		t.Errorf("got the obstacles %s", got)
	}
}

func TestObstaclesToSharing(t *testing.T) {
	for want, change := range map[string]func(*scene){
		"addresses that pool lb-10-1-0-0 has for Services": func(s *scene) { s.define("all", `"range": "10.1.0.0/24"`) },
		"can share one enabled pool":                       func(s *scene) { s.allod.Pools[0].Spec.Disabled = true },
		"without selectors":                                func(s *scene) { s.allod.Pools[0].Spec.NamespaceSelector = "team=x" },
		"that lies inside 10.1.0.0/24":                     func(s *scene) { s.allod.Pools[0].Spec.CIDR = prefix("10.1.0.0/23") },
		"so you can delete it":                             func(s *scene) { s.allod.Pools[0].Name = "mine" },
		"has no range for pods yet":                        func(s *scene) { s.addOwnRange() },
		"--max-blocks-per-host 41":                         func(s *scene) { s.allod.Pools[0].Spec.BlockSize = 32 },
		"The pool is wider":                                func(s *scene) { s.allod.Pools[0].Name, s.allod.Pools[0].Spec.CIDR = "mine", prefix("10.1.0.0/22") },
		"The pool would restrict":                          func(s *scene) { s.allod.Pools[0].Name, s.allod.Pools[0].Spec.NodeSelector = "mine", "a=b" },
		"has several pools": func(s *scene) {
			s.allod.Pools[0].Name = "mine"
			s.allod.Pools = append(s.allod.Pools, pool.Pool{Name: "other", Spec: pool.Spec{CIDR: prefix("10.1.0.128/28")}.WithDefaults()})
		},
		"takes addresses from the pool's other users": func(s *scene) {
			s.allod.Pools[0].Name = "mine"
			s.define("all", `"range": "10.1.0.0/24"`)
		},
		`-p '{"spec"`: func(s *scene) { // longer than any name
			s.allod.Pools[0].Name, s.allod.Pools[0].Spec.Ranges[0].ServiceSelector = "mine", strings.Repeat("a=b,", 80)+"c=d"
		},
		// A wider pool must not give its Services more addresses.
		`"cidr":"10.1.0.0/24","ranges":[{"addresses":["10.1.0.80/28"]},{"name":"lan"`: func(s *scene) {
			s.allod.Pools[0].Name, s.allod.Pools[0].Spec.Ranges = "mine", nil
			s.allocate("10.1.0.80", owner("web"))
		},
		// The advice stays the same after its edit.
		`"ipv4Pools":["mine/lan"]`: func(s *scene) {
			p := &s.allod.Pools[0]
			p.Name, p.Spec.CIDR = "mine", prefix(lanRange)
			p.Spec.Ranges = []pool.AddressRange{{Name: "lan", Addresses: []pool.Interval{"10.1.0.30-10.1.0.70"}}}
		},
		`{"name":"lan-2","addresses":["10.1.0.30-10.1.0.70"],"allowedUses":["Workload"]`: func(s *scene) {
			s.allod.Pools[0].Name, s.allod.Pools[0].Spec.CIDR = "mine", prefix(lanRange)
			s.allocate("10.1.0.80", owner("web"))
		},
	} {
		s := sharedScene(t)
		change(s)
		if got := fmt.Sprint(s.plan(migration.Forward).Obstacles); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRollbackLeavesTheServicesOfASharedPool(t *testing.T) {
	s := sharedScene(t)
	if w := s.world(); !w.isLeftToServices(w.ranges[0], prefix("10.1.0.80/28")) {
		t.Error("a block is deleted although no pod was ever served")
	}
	if err := s.migrate(func() {}); err != nil {
		t.Fatal(err)
	}
	s.pod("web", "10.1.0.65")
	s.allocate("10.1.0.65", owner("web"))
	b := &s.allod.Blocks[0].Block
	*b, _, _ = b.Assign(addr("10.1.0.80"), block.Request{Handle: "service", Type: block.LoadBalancer})
	w := s.world()
	if obstacles := s.plan(migration.Rollback).Obstacles; obstacles != nil || b.Counts().Allocated != 2 {
		t.Errorf("obstacles: %v", obstacles)
	}
	equal(t, "entries", entriesOf(t, s.handBack()), "10.1.0.0-24 10.1.0.65 shop/web")
	if w.isLeftToServices(w.ranges[0], prefix("10.1.0.16/28")) || !w.isLeftToServices(w.ranges[0], prefix("10.1.0.84/30")) {
		t.Error("exactly the blocks in which a pod can get an address must be deleted")
	}
	if err := s.apply(w.poolsToDisable()); err != nil {
		t.Fatal(err)
	}
	if err := (&Source{}).reopenIPPools(t.Context(), s.world()); err == nil {
		t.Error("whereabouts is opened although its IPPool lacks an allocation")
	}
}
