// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// On one host the owner of an address may have gone with a reboot. An error says how to free such
// addresses. On a cluster the collector does that.
func TestSoleHostSaysHowToFree(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/32", nil)
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	for _, r := range []AttachRequest{request(pod("node-a", "u2", "c2"), 1, 0), with(request(pod("node-a", "u2", "c2"), 0, 0), "10.0.0.0")} {
		for _, sole := range []bool{true, false} {
			_, err := w.attach(New(w.mem.Store(), Options{Clock: w.clock, SoleHost: sole}), r)
			if !errors.Is(err, ErrExhausted) && !errors.Is(err, ErrAddressInUse) {
				t.Fatal(err)
			}
			if told := strings.Contains(err.Error(), `no longer run`) && strings.Contains(err.Error(), `"allod-agent release --stopped"`); told != sole {
				t.Errorf("sole host %t: %v", sole, err)
			}
		}
	}
}

// naming is a request of a network that names pools, or none.
func naming(network, container string, pools ...string) AttachRequest {
	o := pod("node-a", "u-"+container, container)
	o.Network = network
	r := request(o, 1, 0)
	r.Pools4 = pools
	return r
}

// A pool that a network names is not taken by others while there is another for them. With
// one pool for both, both are served from it.
func TestPoolsThatOthersName(t *testing.T) {
	for name, tt := range map[string]struct {
		pools []string // by name: 10.0.N.0/29
		want  string   // pools of the containers of web, lan, web, lan, web
	}{
		"another pool":                {[]string{"lan", "rest"}, "lan lan rest lan rest"},
		"another pool, first by name": {[]string{"any", "lan"}, "any lan any lan any"},
		"no other pool":               {[]string{"lan"}, "lan lan lan lan lan"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			for i, p := range tt.pools {
				w.pool(p, fmt.Sprintf("10.0.%d.0/29", i), size(29))
			}
			c := New(w.mem.Store(), Options{Clock: w.clock, SoleHost: true})
			var got []string
			var first []netip.Addr
			for i, r := range []AttachRequest{naming("web", "c0"), naming("lan", "c1", "lan"), naming("web", "c2"), naming("lan", "c3", "lan"), naming("web", "c4")} {
				a, err := w.attach(c, r)
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, tt.pools[a[0].As4()[2]])
				if i == 0 {
					first = a
				}
			}
			if s := strings.Join(got, " "); s != tt.want {
				t.Errorf("got %s, want %s", s, tt.want)
			}
			if again, err := w.attach(c, naming("web", "c0")); err != nil || !slices.Equal(again, first) {
				t.Errorf("who has an address of the pool got %v instead of %v, %v", again, first, err)
			}
			w.verify()
		})
	}
}

// The error of an exhausted search names the pools that are left to other networks, and what to do.
func TestPoolsThatOthersNameAreExplained(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "10.0.0.0/29", size(29))
	w.pool("rest", "10.0.1.0/32", nil)
	c := New(w.mem.Store(), Options{Clock: w.clock, SoleHost: true})
	w.create(w.attach(c, naming("lan", "c1", "10.0.0.0/29")))
	w.create(w.attach(c, naming("web", "c2")))
	if _, err := w.attach(c, naming("web", "c3")); !errors.Is(err, ErrExhausted) || !strings.Contains(err.Error(), "pool lan: it is set aside for the networks that name it (network lan)") {
		t.Error(err)
	}
	w.create(w.attach(c, naming("web", "c3", "rest", "lan")))
	if e, err := w.mem.Store().Pools.Get(t.Context(), "lan"); err != nil || !slices.Equal(e.Value.NamedBy, []string{"lan", "web"}) {
		t.Errorf("%v, %v", e.Value.NamedBy, err)
	}
}

// Nodes of a cluster may not write pools.
func TestClusterNotesNoNames(t *testing.T) {
	w := newWorld(t)
	w.pool("lan", "10.0.0.0/29", size(29))
	c, faults := w.process("p")
	w.create(w.attach(c, naming("lan", "c1", "lan")))
	for _, op := range faults.Ops() {
		if op.Table == "pools" && op.Write > 0 {
			t.Errorf("it writes: %+v", op)
		}
	}
}
