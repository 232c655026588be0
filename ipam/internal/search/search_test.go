// SPDX-License-Identifier: Apache-2.0

package search

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// A search that waits for another one takes over the result only if both look for the same. So every criterion
// that can exclude an address changes the key of the search, and so do the home's terms and the goal.
func TestKeyOfASearch(t *testing.T) {
	others := []string{ // fields that act through the selected pools, or that are the same for all requests of a host
		"Request", "Requester", "Link", "Use", "Namespace", "OwnerName", "OwnerLabels", "AddressSpace",
		"V4", "V6", "Node", "Network", "NeedGateway", "Routing", "NodeLabels", "NamespaceLabels",
		"MAC",                         // a search skips the addresses of all hosts, also that of its own
		"Fixed", "ForOtherInterfaces", // no search for an automatic address goes by them
	}
	key := func(c Criteria, terms home.Terms, g goal) string {
		h := home.Homes{}.Open(block.Host("node-a"), terms, &records.View{Config: datastore.Config{StrictAffinity: true}})
		s := search{survey: New(h, c, nil, nil).newSurvey(Want{Family: pool.V4}, pool.Selection{}), goal: g}
		return s.equivalenceKey()
	}
	keys := map[string]string{
		"the block limit":   key(Criteria{}, home.Terms{MaxBlocks: 7}, newAddresses{}),
		"reserved ordinals": key(Criteria{}, home.Terms{Reserved4: block.HostReserved{StartOfBlock: 1}}, newAddresses{}),
		"the goal":          key(Criteria{}, home.Terms{}, &ownBlock{}),
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Criteria]()) {
		if slices.Contains(others, f.Name) {
			continue
		}
		var c Criteria
		switch v := reflect.ValueOf(&c).Elem().FieldByIndex(f.Index); v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		default:
			t.Errorf("%s: this test cannot set a %s", f.Name, v.Kind())
		}
		keys[f.Name] = key(c, home.Terms{}, newAddresses{})
	}
	for name, got := range keys {
		if got == key(Criteria{}, home.Terms{}, newAddresses{}) {
			t.Errorf("%s is not part of search.equivalenceKey", name)
		}
	}
}

// A rule may go by anything that a request has, so the key has its result.
func TestKeyOfASearchHasTheExcludedAddresses(t *testing.T) {
	p := pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}
	key := func(withheld ...netip.Addr) string {
		s := New(home.Homes{}.Open(block.Host("node-a"), home.Terms{}, &records.View{Pools: []pool.Pool{p}}), Criteria{}, nil, nil)
		s.withheld = withheld
		return (&search{survey: s.newSurvey(Want{Family: pool.V4}, pool.Selection{Pools: []pool.Pool{p}}), goal: newAddresses{}}).equivalenceKey()
	}
	if key() == key(netip.MustParseAddr("10.0.0.13")) {
		t.Error("an address of the pool does not change the key")
	}
	if key() != key(netip.MustParseAddr("10.9.0.13")) {
		t.Error("an address outside the pool changes the key")
	}
}
