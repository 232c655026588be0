// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"math/big"
	"net/netip"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// openIPPools returns the ranges from which whereabouts can allocate, and their entries.
func (c *cluster) openIPPools() (ranges []netip.Prefix, entries []fixture.Allocation) {
	for _, o := range c.list(theirs, "ippools") {
		spec := o.Object["spec"].(object)
		cidr, err := netip.ParsePrefix(spec["range"].(string))
		if err != nil {
			continue
		}
		ranges = append(ranges, cidr)
		for key, value := range spec["allocations"].(object) {
			offset, _ := new(big.Int).SetString(key, 10)
			Expect(offset.IsInt64()).To(BeTrue(), "whereabouts cannot read the offset %s: breaks INV-2", key)
			base, e := cidr.Addr().AsSlice(), value.(object)
			a, _ := netip.AddrFromSlice(offset.Add(offset, new(big.Int).SetBytes(base)).FillBytes(base))
			entries = append(entries, fixture.Allocation{
				Address: a, State: fixture.Allocated, Pod: e["podref"].(string), ContainerID: e["id"].(string), IfName: e["ifname"].(string),
			})
		}
	}
	return ranges, entries
}

// judgeOpenSide may run at any moment of a move. At most one side may hand out an address, and that side must
// know the addresses in use.
func (c *cluster) judgeOpenSide() {
	GinkgoHelper()
	open, known := c.openIPPools()
	var enabled []netip.Prefix
	for _, o := range c.list(ours, "ippools") {
		if disabled, _, _ := unstructured.NestedBool(o.Object, "spec", "disabled"); !disabled {
			cidr := netip.MustParsePrefix(o.Object["spec"].(object)["cidr"].(string))
			Expect(slices.ContainsFunc(open, cidr.Overlaps)).To(BeFalse(), "both sides hand out %s: breaks INV-1", cidr)
			enabled = append(enabled, cidr)
		}
	}
	if len(enabled) > 0 {
		known = append(known, suite.Must(c.operator.Allocations(c.ctx))...)
	}
	for _, h := range c.ledger.Held() {
		if !slices.ContainsFunc(slices.Concat(open, enabled), func(p netip.Prefix) bool { return p.Contains(h.Address) }) {
			known = append(known, h)
		}
	}
	faults := c.ledger.Judge(known)
	faults.Leaks = nil
	Expect(faults.Err()).To(Succeed())
}

// judgeWhereabouts demands the state of a cluster in which Allod has never had a pool.
func (c *cluster) judgeWhereabouts() {
	GinkgoHelper()
	_, entries := c.openIPPools()
	Expect(c.ledger.Judge(entries).Err()).To(Succeed())
	want, got := map[string]string{}, map[string]string{}
	for _, p := range c.running() {
		want[reservationOf(p.network, p.result.Addrs()[0])] = lab.Namespace + "/" + p.Pod
	}
	for _, o := range c.list(theirs, "overlappingrangeipreservations") {
		got[o.GetName()] = o.Object["spec"].(object)["podref"].(string)
	}
	Expect(got).To(Equal(want))
	for _, n := range networks {
		Expect(c.configOf(n)).To(Equal(n.config))
	}
	for _, resource := range []string{"ippools", "ipreservations", "ipamblocks", "blockaffinities"} {
		Expect(c.list(ours, resource)).To(BeEmpty())
	}
	c.expectNoAnnotations()
}

func (c *cluster) expectNoAnnotations() {
	GinkgoHelper()
	for _, o := range slices.Concat(c.list(theirs, "ippools"), c.list(definitions.GroupVersion(), definitions.Resource), c.list(ours, "ipamconfigurations")) {
		Expect(o.GetAnnotations()).To(BeEmpty(), "of %s", o.GetName())
	}
}

// judgeAllod demands that Allod serves. It has leaks until the collector has run, because the DELs of old
// pods go to whereabouts.
func (c *cluster) judgeAllod() {
	GinkgoHelper()
	Expect(c.list(ours, "ippools")).To(HaveLen(len(networks)))
	open, _ := c.openIPPools()
	Expect(open).To(BeEmpty(), "breaks INV-1")
	faults := c.ledger.Judge(suite.Must(c.operator.Allocations(c.ctx)))
	faults.Leaks = nil
	Expect(faults.Err()).To(Succeed())
	for _, n := range networks {
		Expect(c.configOf(n)).To(ContainSubstring(`"type": "allod"`))
	}
}

// restarted counts the running pods whose object is missing, another one, or terminating.
func (c *cluster) restarted() (n int) {
	alive := map[string]bool{}
	for _, o := range suite.Must(c.core.CoreV1().Pods(lab.Namespace).List(c.ctx, metav1.ListOptions{})).Items {
		alive[string(o.UID)] = o.DeletionTimestamp == nil
	}
	for _, p := range c.running() {
		if !alive[p.UID] {
			n++
		}
	}
	return n
}
