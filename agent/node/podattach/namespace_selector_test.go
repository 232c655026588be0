// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

const excluded = `"team=other" does not select namespace shop`

// listOwnersOfMAC returns the kinds of owners, whose eth0 has reservedMAC.
func listOwnersOfMAC() map[string]kube.Meta {
	network := multus.ParseNetworks(`[{"name": "a", "mac": "`+reservedMAC+`"}]`, "shop")
	return map[string]kube.Meta{
		"a pod":        {FirstNetwork: network},
		"a sticky pod": {FirstNetwork: network, Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{annotation.StickyKey: "Retain"}},
		"a VM":         {Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi"}},
	}
}

func reserveFor(t *testing.T, a Attacher, name, selector, addr string) {
	r := pool.Reservation{Name: name, NamespaceSelector: selector, Hosts: []pool.MACReservation{hostWith(reservedMAC, addr)}}
	if _, err := a.Pods.Reservations.Create(t.Context(), name, r); err != nil {
		t.Fatal(err)
	}
}

// describeAdd returns the first address that an ADD gets in angle brackets, or its error.
func describeAdd(t *testing.T, a Attacher, r agentapi.AddRequest) string {
	reply, err := attach(t, a, r)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("<%s>", reply.Addresses[0].Addr)
}

func TestReservationServesOnlyItsNamespaces(t *testing.T) {
	for name, tt := range map[string]struct {
		reserved            [][2]string // selectors and addresses
		pools, static, want string
	}{
		"selected":                   {[][2]string{{"team=own", "10.1.0.21"}}, "lan", "", "<10.1.0.21>"},
		"excluded":                   {[][2]string{{"team=other", "10.1.0.21"}}, "lan", "", excluded},
		"it names the IP":            {[][2]string{{"team=other", "10.1.0.21"}}, "lan", "10.1.0.21", excluded},
		"a second list has no limit": {[][2]string{{"", "10.1.0.21"}, {"team=other", "10.1.0.21"}}, "lan", "", excluded},
		"it has its own as well":     {[][2]string{{"team=other", "10.1.0.21"}, {"team=own", "10.1.0.22"}}, "lan", "", "<10.1.0.22>"},
		"on another network":         {[][2]string{{"team=other", "10.2.0.21"}}, "lan", "", "<10.1.0.101>"},
		"the pool excludes it too":   {[][2]string{{"team=other", "10.6.0.21"}}, "theirs lan", "", excluded},
	} {
		for kind, pod := range listOwnersOfMAC() {
			a, r := newAttacher(t, pod), requestOn("eth0")
			for i, reserved := range tt.reserved {
				reserveFor(t, a, fmt.Sprint("list-", i), reserved[0], reserved[1])
			}
			r.Pools4 = strings.Fields(tt.pools)
			if tt.static != "" {
				r.Addrs = []netip.Addr{netip.MustParseAddr(tt.static)}
			}
			if got := describeAdd(t, a, r); !strings.Contains(got, tt.want) {
				t.Errorf("%s, %s: got %s, want %s", kind, name, got, tt.want)
			}
		}
	}
}

func TestExcludedHolderKeepsItsIPOnlyWhileItRuns(t *testing.T) {
	addr := netip.MustParseAddr("10.1.0.21")
	for kind, pod := range listOwnersOfMAC() {
		a, r := newAttacher(t, pod, hostWith(reservedMAC, addr.String())), requestOn("eth0")
		r.Pools4 = []string{"lan"}
		first := describeAdd(t, a, r)
		reserveFor(t, a, "limited", "team=other", addr.String())
		if repeated := describeAdd(t, a, r); first != "<10.1.0.21>" || repeated != first {
			t.Errorf("%s: got %s, and then %s", kind, first, repeated)
		}

		_, errDel := a.IPAM.Detach(t.Context(), ipam.DetachRequest{Attachment: block.Attachment(r.Attachment), Node: "n1"})
		before, _ := a.IPAM.AssignmentAttributes(t.Context(), addr)
		r.ContainerID, r.Pod.UID = "c2", "u2"
		_, err := attach(t, a, r)
		if !strings.Contains(fmt.Sprint(err), excluded) || errDel != nil {
			t.Errorf("%s: the next start: %v", kind, errors.Join(err, errDel))
		}
		if after, _ := a.IPAM.AssignmentAttributes(t.Context(), addr); after.Active != before.Active {
			t.Errorf("%s: the refusal has changed the owner from %+v to %+v", kind, before.Active, after.Active)
		}
	}
}
