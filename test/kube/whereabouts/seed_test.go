// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// reservationOf returns the name of the OverlappingRangeIPReservation for an address.
func reservationOf(n network, a netip.Addr) string {
	name := strings.ReplaceAll(a.String(), ":", "-")
	if strings.HasSuffix(name, "-") {
		name += "0"
	}
	if n.name == "fast" {
		name = "fast-" + name
	}
	return name
}

// seed adds pods like those that run, each times, and writes the records of whereabouts for them. The plugin
// would need minutes, because it takes one lease for all ADDs of a cluster.
func (c *cluster) seed(each int) {
	pools := c.list(theirs, "ippools")
	var g errgroup.Group
	g.SetLimit(8)
	for _, like := range slices.Repeat(c.running(), each) {
		var spec object
		var a netip.Addr
		for _, o := range pools {
			s := o.Object["spec"].(object)
			if cidr := netip.MustParsePrefix(s["range"].(string)); cidr.Contains(like.result.Addrs()[0]) {
				spec, a = s, cidr.Addr()
			}
		}
		entries, offset := spec["allocations"].(object), 1
		for a = a.Next(); !like.network.hands(a) || entries[fmt.Sprint(offset)] != nil; a = a.Next() {
			offset++
		}
		entry := object{"ifname": like.IfName}
		entries[fmt.Sprint(offset)] = entry
		g.Go(func() error {
			defer GinkgoRecover()
			p := c.newPod(like.node, like.network)
			p.config, p.result = like.config, like.result
			p.result.IPs = slices.Clone(p.result.IPs)
			p.result.IPs[0].Address = netip.PrefixFrom(a, p.network.cidr.Bits())
			entry["id"], entry["podref"] = p.ContainerID, lab.Namespace+"/"+p.Pod
			c.started(p)
			_, err := c.api.Resource(theirs.WithResource("overlappingrangeipreservations")).Namespace(metav1.NamespaceSystem).Create(c.ctx, &unstructured.Unstructured{Object: object{
				"apiVersion": theirs.String(), "kind": "OverlappingRangeIPReservation", "metadata": object{"name": reservationOf(p.network, a)},
				"spec": object{"podref": entry["podref"], "ifname": p.IfName},
			}}, metav1.CreateOptions{})
			return err
		})
	}
	Expect(g.Wait()).To(Succeed())
	for _, o := range pools {
		suite.Must(c.api.Resource(theirs.WithResource("ippools")).Namespace(o.GetNamespace()).Update(c.ctx, &o, metav1.UpdateOptions{}))
	}
}
