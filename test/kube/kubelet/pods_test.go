// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
)

// reported returns the addresses in a pod's status, in order.
func (c *cluster) reported(namespace, name string) []netip.Addr {
	c.t.Helper()
	p, err := c.pod(namespace, name)
	must(c.t, err)
	var out []netip.Addr
	for _, ip := range p.Status.PodIPs {
		a, err := netip.ParseAddr(ip.IP)
		must(c.t, err)
		out = append(out, a)
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return out
}

// Pods get an address of each family, have it in their status, reach each other, and release
// their addresses.
func TestPods(t *testing.T) {
	c := newCluster(t)
	names := []string{"a", "b", "c", "d"}
	c.run(names...)
	c.awaitRunning(metav1.NamespaceDefault, names...)
	must(t, c.agrees())
	addrs := map[string][]netip.Addr{}
	for _, name := range names {
		got, err := c.addresses(name)
		must(t, err)
		if diff := cmp.Diff(fmt.Sprint(got), fmt.Sprint(c.reported(metav1.NamespaceDefault, name))); diff != "" || len(got) != 2 {
			t.Errorf("%s: its status tells others than it has (-has +tells):\n%s", name, diff)
		}
		addrs[name] = got
	}
	for _, s := range c.known {
		for _, name := range names {
			for _, to := range addrs[name] {
				if _, err := fixture.Ping(t.Context(), &fixture.Netns{Name: s.Pod, Path: s.Netns}, to); err != nil {
					t.Error(err)
				}
			}
		}
	}
	c.remove(names...)
	c.awaitGone(names...)
	c.awaitAgreement()
	c.awaitEmpty()
}
