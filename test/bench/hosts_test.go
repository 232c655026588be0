// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/multus"
)

// The two address spaces differ only in their subnets and reservations, so one agent can serve them in turn.
const hostPools = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: with-hosts}
spec: {cidr: 10.132.0.0/16, blockSize: 24, assignmentMode: Manual, allowedUses: [Workload], addressSpace: with-hosts}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: without-hosts}
spec: {cidr: 10.133.0.0/16, blockSize: 24, assignmentMode: Manual, allowedUses: [Workload], addressSpace: without-hosts}
`

var hostCount = flag.Int("hosts", 2000, "hosts in TestHosts")

// hostAt returns the MAC address and the IP of a host. No two IPs are neighbours, because those would merge into one range.
func hostAt(i int) (string, netip.Addr) {
	n := 2*i + 2
	return fmt.Sprintf("02:00:00:00:%02x:%02x", i>>8, i&0xff), netip.AddrFrom4([4]byte{10, 132, byte(n >> 8), byte(n)})
}

// formatHosts returns reservations with all hosts, in a random order.
func formatHosts() []byte {
	const perReservation = 4000
	var text strings.Builder
	for n, i := range rand.New(rand.NewPCG(1, 1)).Perm(*hostCount) {
		if n%perReservation == 0 {
			fmt.Fprintf(&text, "---\napiVersion: ipam.allod.io/v1alpha1\nkind: IPReservation\nmetadata: {name: hosts-%d}\nspec:\n  addressSpace: with-hosts\n  hosts:\n", n)
		}
		mac, addr := hostAt(i)
		fmt.Fprintf(&text, "  - {name: vm-%d, mac: %q, addresses: [%s]}\n", i, mac, addr)
	}
	return []byte(text.String())
}

// TestHosts compares ADDs beside many hosts with the same ADDs beside none. More requests fail the test.
func TestHosts(t *testing.T) {
	c := newEmptyCluster(t)
	c.deletePods()
	c.must(server.Apply(t.Context(), formatHosts()))
	c.startCollector(programs.Bin)
	c.must(server.Apply(t.Context(), []byte(hostPools)))
	c.awaitActive("with-hosts")
	c.awaitActive("without-hosts")
	n := c.allod("hosts", "hosts", "allod-agent")
	c.reportReady(n.node)
	n.config = n.ipam(object{"routes": []string{}})
	n.start()

	adds := 5
	if *long {
		adds = 100
	}
	var found budgets
	for _, kind := range []string{"a host's IP", "an automatic IP"} {
		times, requests := map[string][]time.Duration{}, map[string][]int{}
		for i := range adds {
			for _, space := range []string{"with-hosts", "without-hosts"} {
				mac, addr := hostAt(i)
				notes := map[string]string{multus.NetworksKey: fmt.Sprintf(`[{"name": "lan", "mac": %q}]`, mac)}
				switch {
				case kind != "a host's IP":
					notes[multus.NetworksKey], addr = `[{"name": "lan", "mac": "02:ff:00:00:00:00"}]`, netip.Addr{}
				case space == "without-hosts":
					addr = netip.AddrFrom4([4]byte{10, 133, addr.As4()[2], addr.As4()[3]})
					notes["ipam.allod.io/networks"] = fmt.Sprintf(`{%q: {"ipAddrs": [%q]}}`, "k8s-pod-network", addr)
				}
				pod := member{node: &n.contender, sandbox: c.pod(n.node, metav1.ObjectMeta{GenerateName: "hosts-", Annotations: notes})}
				pod.sandbox.IfName, n.config = "net1", n.ipam(object{"addressSpace": space, "routes": []string{}})
				spent := n.spent(t, func() {
					began := time.Now()
					c.must(pod.add(t.Context()))
					times[space] = append(times[space], time.Since(began))
				})
				requests[space] = append(requests[space], spent.reads+spent.writes)
				if addr.IsValid() && pod.addr != addr {
					t.Errorf("%s: the pod with %s has got %s, want %s", space, mac, pod.addr, addr)
				}
			}
		}
		// The median leaves out the first ADD from each block, and the agent's periodic calls.
		if with, without := findMedian(requests["with-hosts"]), findMedian(requests["without-hosts"]); with > without {
			t.Errorf("an ADD for %s makes %d requests beside hosts, and %d beside none", kind, with, without)
		}
		with, without := findMedian(times["with-hosts"]), findMedian(times["without-hosts"])
		t.Logf("%s: %v beside hosts, %v beside none, %d requests", kind, with, without, findMedian(requests["with-hosts"]))
		found.add(fmt.Sprintf("time of an ADD for %s beside %d hosts, against none", kind, *hostCount), float64(with)/float64(without), 1.1, "×")
	}
	found.print(t)
}

func findMedian[T int | time.Duration](values []T) T {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}
