// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

// putPodBeside follows the recipe for a pod on the card of the tutorial's VM, and then deletes the pod.
func (v *vm) putPodBeside(ctx context.Context) {
	GinkgoHelper()
	s := v.site
	s.follow(ctx, "Put pods beside VMs on one card")
	ip := s.await(ctx, `kubectl allod show addresses -n shop | grep camera | grep -o '192\.168\.10\.[0-9]*'`, MatchRegexp(`^192\.168\.10\.1\d\d$`))
	Expect(v.run(ctx, "ping -c 1 -W 30 "+ip)).To(ContainSubstring("1 packets received"))
	s.run(ctx, "ping -c 1 -W 30 "+ip)

	node, podIP, _ := strings.Cut(s.run(ctx, "kubectl -n shop get pod camera -o 'jsonpath={.spec.nodeName} {.status.podIP}'"), " ")
	serviceIP := s.run(ctx, "kubectl -n default get service kubernetes -o jsonpath={.spec.clusterIP}")
	Expect(findNetns(s.findNode(node), netip.MustParseAddr(podIP)).Run(ctx, `ip route get "$1"`, serviceIP)).To(ContainSubstring(" dev eth0 "))
	s.run(ctx, "kubectl delete -f camera.yaml")
}

// leaveAllod follows the recipe with the tutorial's VM, which must be the only one with an IP.
func (v *vm) leaveAllod(ctx context.Context) {
	GinkgoHelper()
	s := v.site
	s.stopAlarms()
	s.startDHCPServer(ctx, lanDNS+fmt.Sprintf("dhcp-host=%s,%s\n", reservedMAC, v.ip))
	expectOpen := openConnection(ctx, v.client, v.ip)
	_, target := v.findNodes(ctx)

	section := s.readSection("kubevirt.md", "Leave Allod while the VMs run")
	Expect(s.Save(savedFile.FindStringSubmatch(section)[1], suite.ManualBlock(section, "yaml"))).To(Succeed())
	for _, command := range suite.ManualCommands(section) {
		Expect(s.run(ctx, command.Line)).NotTo(ContainSubstring("warning"))
		if strings.HasPrefix(command.Line, "virtctl migrate") {
			s.await(ctx, v.queryInstance("{.status.nodeName} {.status.migrationState.completed}"), Equal(target.Station.Name+" true"))
			v.awaitOneLauncher(ctx)
			s.await(ctx, "kubectl allod explain vm shop/"+v.name, Not(ContainSubstring("active pod")))
		}
		expectOpen()
	}
	Expect(s.run(ctx, "kubectl get crds -o name")).NotTo(ContainSubstring("allod.io"))

	// After a restart, the guest has the IP from the LAN's server.
	old := v.readInstance(ctx, "{.metadata.uid}")
	v.virtctl(ctx, "restart")
	s.await(ctx, v.queryInstance("{.metadata.uid} {.status.phase}"), And(Not(HavePrefix(old)), HaveSuffix(" Running")))
	Expect(v.run(ctx, "echo guest")).To(Equal("guest"))
}

// installAllod runs the tutorial's last command before its first step.
func (s *site) installAllod(ctx context.Context) {
	GinkgoHelper()
	commands := suite.ManualCommands(s.readSection(tutorial, stepBegin))
	s.run(ctx, commands[len(commands)-1].Line)
}
