// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"net/netip"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// startMinimalAnnouncer copies the addresses in the Services' status to the edge node's interface,
// until the spec ends. The kernel then answers ARP and NDP. Shared addresses are not supported.
func (s *site) startMinimalAnnouncer(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	changes := suite.Must(s.Core.CoreV1().Services(lab.Namespace).Watch(ctx, metav1.ListOptions{ResourceVersion: "0"}))
	done := make(chan struct{})
	DeferCleanup(func() {
		changes.Stop()
		<-done
	})
	// forMissing runs a script for each address that is in a and not in b.
	forMissing := func(a, b []netip.Addr, script string) {
		for _, addr := range a {
			if !slices.Contains(b, addr) {
				Expect(s.edge.Run(ctx, script, netip.PrefixFrom(addr, addr.BitLen()).String())).Error().NotTo(HaveOccurred())
			}
		}
	}
	go func() {
		defer close(done)
		defer GinkgoRecover()
		announced := map[string][]netip.Addr{}
		for change := range changes.ResultChan() {
			o, ok := change.Object.(*corev1.Service)
			if !ok {
				GinkgoWriter.Println("the announcer's watch has ended:", change.Object)
				return
			}
			var wanted []netip.Addr
			if change.Type != watch.Deleted {
				wanted = ingress(o)
			}
			forMissing(announced[o.Name], wanted, `ip address del "$1" dev eth0`)
			// With preferred_lft 0 the address is no source for the node's own packets.
			forMissing(wanted, announced[o.Name], `ip address add "$1" dev eth0 preferred_lft 0`)
			announced[o.Name] = wanted
		}
	}()
}
