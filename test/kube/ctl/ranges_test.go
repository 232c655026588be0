// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// addFrom gives a pod's sandbox an address from a pool or a range of an address space, as an ADD does.
func addFrom(t *testing.T, space, requested string, o block.Owner) netip.Addr {
	t.Helper()
	_, s := library(t)
	got, err := ipam.New(s.Store().Spaces.Open(space), ipam.Options{Clock: s}).Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Pools4: []string{requested}, Host: pool.Node{Name: o.Node}, Owner: o,
	}})
	must(t, err)
	return got.V4[0].Addr
}

func TestEditRanges(t *testing.T) {
	administrator(t)
	o := account(t, "operator", nil)
	startReportingAgent(t, "n1")
	const unnamed = "{addresses: [10.9.0.10-10.9.0.19]}"
	o.apply(poolManifest("lan", "cidr: 10.9.0.0/24, gateway: 10.9.0.1, ranges: ["+unnamed+", {name: shop, addresses: [10.9.0.200]}]")).ends(0).lacks("warning")
	till := start(t, "n1", "till")
	report(t, till, corev1.PodRunning, addFrom(t, "", "lan/shop", till))
	o.run("", "show").onOneLine().ends(0, "lan/shop 10.9.0.200 Full 1 1 0 0", "Pool lan has 1 full range: shop")
	o.run("", "check").ends(0, "0 problems, 0 notices")

	start(t, "n1", "web")
	o.explain("pod shop/web").ends(0, "lan is eligible with the ranges 10.9.0.10-10.9.0.19")
	start(t, "n1", "late", func(p *corev1.Pod) { p.Annotations = map[string]string{"ipam.allod.io/ipv4pools": `["lan/shop"]`} })
	o.explain("pod shop/late").ends(0, "range shop of pool lan is full")

	// A backup can have a range copy, which also covers the address of till.
	before := o.run("", "show", "pools").ends(0)
	rangeCopy := pool.RangeCopyName("lan")
	o.apply(apiserver.Manifest(v1alpha1.KindReservation, rangeCopy, "reservedCIDRs: [10.9.0.0/24]")).ends(0, "warning: ipreservation/"+rangeCopy)
	o.run("", "show", "reservations").ends(0).lacks(rangeCopy)
	o.run("", "show", "pools").ends(0, before.out)

	o.apply(poolManifest("lan", "cidr: 10.9.0.0/24, gateway: 10.9.0.1, ranges: ["+unnamed+"]")).ends(0, "has 1 IP in use outside its ranges")
	o.run("", "check").ends(0, "notice OutsideRanges: address 10.9.0.200", "shop/till")

	del(t, till)
	vanish(t, till)
	o.apply(apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 0")).ends(0)
	o.run("", "delete", "ippool/lan").ends(0)
}

func TestResize(t *testing.T) {
	administrator(t)
	o := account(t, "operator", nil)
	startReportingAgent(t, "n1")
	lan := func(cidr string) string { return poolManifest("lan", "blockSize: 26, cidr: "+cidr) }
	o.apply(lan("10.9.0.0/24") + poolManifest("neighbour", "cidr: 10.9.1.0/24")).ends(0)
	o.apply(lan("10.9.0.0/23")).ends(1, "nothing was changed", "would overlap pool neighbour").lacks("kube-proxy")

	// kubectl cannot check that, so its edit waits, and takes effect when the obstacle is deleted.
	patch(t, v1alpha1.KindPool, "lan", `{"spec":{"cidr":"10.9.0.0/23"}}`)
	o.run("", "show").ends(0, "An edit of pool lan is not in effect").lacks("10.9.0.0/23 ")
	o.run("", "delete", "ippool/neighbour").ends(0)
	o.run("", "show").ends(0, "10.9.0.0/23").lacks("not in effect")

	// INV-1: an address that a pod has in the new part is recorded before the pool can assign it.
	foreign := start(t, "n1", "foreign")
	report(t, foreign, corev1.PodRunning, netip.MustParseAddr("10.9.3.7"))
	o.apply(lan("10.9.0.0/22")).ends(0, "cidr: 10.9.0.0/23 -> 10.9.0.0/22", "kube-proxy", "routers", "bridge", "prefix length").lacks("warning")
	o.run("", "show", "addresses", "-A").onOneLine().ends(0, "10.9.3.7 allocated shop/foreign")

	o.apply(lan("10.9.0.0/24")).ends(1, "nothing was changed", "block 10.9.3.0/26 is in use, and does not lie inside 10.9.0.0/24")
	o.apply(lan("10.9.3.0/24")).ends(0, "changes from 10.9.0.0/22 to 10.9.3.0/24").lacks("warning")
	o.apply(lan("10.10.0.0/24")).ends(1, "nothing was changed", "cidr")
	wantCondition(t, "lan", active)
}

// INV-2: the same address in two spaces has two owners, and a command on one leaves the other alone.
func TestAddressSpaces(t *testing.T) {
	administrator(t)
	o := account(t, "operator", nil)
	startReportingAgent(t, "n1")
	const addresses = "cidr: 10.9.0.0/24, ranges: [{addresses: [10.9.0.10]}]"
	o.apply(apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 0") + poolManifest("lan", addresses) +
		poolManifest("blue", addresses+", addressSpace: blue, assignmentMode: Manual")).ends(0).lacks("warning")
	web, db := start(t, "n1", "web"), start(t, "n1", "db")
	report(t, web, corev1.PodRunning, addFrom(t, "", "lan", web))
	report(t, db, corev1.PodRunning, addFrom(t, "blue", "blue", db))
	o.run("", "check").ends(0, "0 problems, 0 notices: 2 pools", "2 IPs in use")
	o.run("", "who-has", "10.9.0.10").onOneLine().ends(0,
		"10.9.0.10 is allocated to pod shop/web", "10.9.0.10 in address space blue is allocated to pod shop/db").lacks("also")
	o.explain("pod shop/db").ends(0, "from pool blue in address space blue")
	o.run("", "release", "10.9.0.10").ends(1, "choose one with --address-space")
	o.run("", "release", "10.9.0.10", "--address-space", "blue").ends(1, "in address space blue", "is kept")
	o.run("", "delete", "ippool/blue").ends(1, "1 IP is allocated")

	vanish(t, db)
	file := filepath.Join(t.TempDir(), "report.json")
	leak := o.run("", "check", "-o", "json").ends(0, `"LeakedAddress"`, `"addressSpace": "blue"`)
	must(t, os.WriteFile(file, []byte(leak.out), 0o600))
	o.run("", "release", "--from-report", file).ends(0, "10.9.0.10 in address space blue", "1 released")
	o.run("", "delete", "ippool/blue").ends(0, "ippool/blue deleted")
	o.run("", "check").ends(0, "0 problems, 0 notices: 1 pool", "1 IP in use")
	o.run("", "check", "-o", "json").ends(0, `"blocks": 1,`)

	o.apply(poolManifest("red", "cidr: 10.9.0.0/24, addressSpace: red, assignmentMode: Manual")).ends(0).lacks("warning")
	addFrom(t, "red", "red", start(t, "n1", "cache"))
	o.run("", "split", "ippool/red", "--into", "2").ends(0, "red-0", "red-1")
	o.run("", "check").ends(0, "0 problems, 0 notices: 3 pools", "2 IPs in use")
}
