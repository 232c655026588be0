// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// A server-side apply stands in for Argo CD and Flux. test/kube/kubevirt installs the Helm values of their examples.
var _ = It("The manual's LAN in Git gives a MAC address the IP of the last sync", func(ctx SpecContext) {
	const mac = "02:00:00:00:10:21"
	Expect(cluster.Server.Apply(ctx, []byte(apiserver.NetworksCRD))).To(Succeed())
	Expect(cluster.Server.Apply(ctx, []byte(lab.NamespaceManifest("shop")))).To(Succeed())
	user := addTeam(ctx, "synced")
	lan := suite.ManualBlock(suite.ManualSection(cluster.Root, "distributions.md", "A LAN in Git"), "yaml")
	file := writeManifest(lan)
	kubectl(ctx, "apply", "--server-side", "-f", file)
	DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "-f", file) })

	Eventually(ctx, user.tryLAN).WithArguments(mac, "").Should(Equal(netip.MustParseAddr("192.168.10.21")))

	kubectl(ctx, "apply", "--server-side", "-f", writeManifest(strings.Replace(lan, "192.168.10.21", "192.168.10.22", 1)))
	Eventually(ctx, user.tryLAN).WithArguments(mac, "").Should(Equal(netip.MustParseAddr("192.168.10.22")))
})
