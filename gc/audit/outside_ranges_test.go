// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

func TestAdviceOutsideRangesFitsTheOwner(t *testing.T) {
	for name, tc := range map[string]struct{ owner, want string }{
		"pod":        {"type=workload net=net pod=shop/web-0 uid=u1 cid=c1 if=eth0 node=node-a", "delete the pod"},
		"sticky pod": {"type=sticky net=net pod=shop/web-0 uid=u1 if=eth0 keeper=StatefulSet.apps/web", `stop it and run "allod-agent release 10.64.0.65"`},
		"VM":         {"type=vm net=net pod=shop/ vm=db vmuid=v1 if=eth0", `stop the VM, run "allod-agent release --force 10.64.0.65"`},
		"Service":    {"type=" + string(block.LoadBalancer) + " pod=shop/ svc=web svcuid=s1", "in its annotations"},
		"tunnel":     {"type=" + string(block.VXLANTunnel) + " node=node-a", "remove Tunnel from allowedUses of pool default-v4"},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := snapshottest.WithVM(t, "1 allocated handle 5 "+tc.owner)
			s.Pools[0].Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.64.0.66-10.64.0.255"}}}
			found := slices.DeleteFunc(Objects(s, nil), func(f Finding) bool { return f.Code != OutsideRanges })
			if len(found) != 1 || !strings.Contains(found[0].Action.String(), tc.want) {
				t.Fatalf("found %+v, want %q", found, tc.want)
			}
			if name != "pod" && strings.Contains(found[0].Action.String(), "delete the pod") {
				t.Errorf("deleting a pod does not move this owner: %s", found[0].Action)
			}
			if loses := strings.Contains(found[0].Action.String(), "cannot start again"); loses != (name == "pod") {
				t.Errorf("only an ordinary pod loses the IP with its sandbox: %s", found[0].Action)
			}
		})
	}
}

func TestPodInARangeForServicesIsReported(t *testing.T) {
	for use, want := range map[pool.Use]bool{pool.UseWorkload: false, pool.UseLoadBalancer: true} {
		s, _ := snapshottest.WithVM(t, "1 allocated handle 5 type=workload net=net pod=shop/web-0 uid=u1 cid=c1 if=eth0 node=node-a")
		s.Pools[0].Spec.Ranges = []pool.AddressRange{
			{Addresses: []pool.Interval{"10.64.0.65"}, AllowedUses: []pool.Use{use}}, {Addresses: []pool.Interval{"10.64.0.66-10.64.0.255"}},
		}
		if got := slices.ContainsFunc(Objects(s, nil), func(f Finding) bool { return f.Code == OutsideRanges }); got != want {
			t.Errorf("a pod in a range for %s is reported: %v, want %v", use, got, want)
		}
	}
}

// The pool may have recorded another plugin's pod before it got its ranges. That plugin then gives the IP to its next pod.
func TestSecondUserOutsideTheRangesNeedsAnOwnerOfAllod(t *testing.T) {
	for handle, want := range map[string]bool{"net.c1": true, "shop.web-0": false} {
		s, _ := snapshottest.WithVM(t, "1 allocated "+handle+" 5 type=workload pod=shop/web-0 uid=u1 if=eth0 node=node-a")
		s.Pools[0].Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.64.0.66-10.64.0.255"}}}
		c := snapshottest.Cast{Pods: []ownerlookup.Pod{snapshottest.Running("web-1", "77", "10.64.0.65")}}
		if got := slices.ContainsFunc(Owners(s, c), func(f Finding) bool { return f.Code == UsedByAnother }); got != want {
			t.Errorf("a record with the handle %s is a conflict: %t", handle, got)
		}
	}
}
