// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"errors"
	"strings"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
)

// withKeeper is a Cast with the StatefulSet shop/web.
type withKeeper struct {
	snapshottest.Cast
	keeping owner.Keeping
	fault   error
}

func (k withKeeper) Keeping(owner.Holder) owner.Keeping { return k.keeping }

func (k withKeeper) KeeperFault() error { return k.fault }

var stickyCases = []struct {
	sandbox string
	facts   withKeeper
	want    Code
	what    string
}{
	{"", withKeeper{keeping: owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}}, RetainedAddresses, "no pod has (1): 10.64.0.65 (web-0)"},
	{"", withKeeper{keeping: owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}}, LeakedAddress, "StatefulSet shop/web is deleted"},
	{"", withKeeper{keeping: owner.Keeping{Keeper: owner.Present, Successor: owner.Unplugged}}, LeakedAddress, "a later pod with this name"},
	{"", withKeeper{fault: errors.New("forbidden")}, UnknownKeepers, "forbidden"},
	{" cid=c1 node=node-a", withKeeper{keeping: owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}}, DeadOwner, "allocated to StatefulSet shop/web, whose pod shop/web-0"},
}

func TestStickyAddresses(t *testing.T) {
	for _, tc := range stickyCases {
		s, cast := snapshottest.WithVM(t, "1 allocated shop.web-0 5 type=sticky net=net pod=shop/web-0 uid=u1 if=eth0 keeper=StatefulSet.apps/web"+tc.sandbox)
		s.Handles, tc.facts.Cast = nil, cast
		found := append(Objects(s, nil), Owners(s, tc.facts)...)
		if len(found) != 1 || found[0].Code != tc.want || !strings.Contains(found[0].What, tc.what) {
			t.Errorf("found %+v, want %s: %s", found, tc.want, tc.what)
		}
	}
}
