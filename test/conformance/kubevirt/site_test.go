// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/testbed"
)

// site is a test bed whose failures fail the spec.
type site struct {
	*testbed.Bed
	root   string // the repository
	alarms *alarms
	// dhcpServer is the LAN's own, or nil.
	dhcpServer *fixture.Process
}

func startSite(ctx context.Context, o testbed.Options) *site {
	GinkgoHelper()
	o.Log, o.Progress = GinkgoWriter, func(step string) { By(step) }
	bed := suite.Must(testbed.Start(ctx, o))
	DeferCleanup(bed.Stop) // It also ends the router's processes.
	return &site{Bed: bed, root: suite.Must(fixture.ModuleRoot(ctx))}
}

// installKubeVirt needs a pod network.
func (s *site) installKubeVirt(ctx context.Context, multus kubeadm.Multus, featureGates ...string) {
	GinkgoHelper()
	Expect(kubeadm.InstallMultus(ctx, multus, s.Nodes[:]...)).To(Succeed())
	Expect(kubeadm.AwaitMultus(ctx, s.Nodes[:]...)).To(Succeed())
	Expect(s.InstallKubeVirt(ctx, featureGates...)).To(Succeed())
	Expect(s.AwaitKubeVirt(ctx)).To(Succeed())
}

// run runs command lines on the router, and returns the output of the last.
func (s *site) run(ctx context.Context, lines ...string) string {
	GinkgoHelper()
	return strings.TrimSpace(suite.Must(s.Run(ctx, lines...)))
}

// read runs a command line that only looks, and leaves it out of the log.
func (s *site) read(ctx context.Context, line string) (string, error) {
	out, err := s.Command(ctx, "sh", "-c", line).Output()
	return strings.TrimSpace(string(out)), err
}

// await repeats a command line that only looks, until its output matches.
func (s *site) await(ctx context.Context, line string, matcher OmegaMatcher) (out string) {
	GinkgoHelper()
	Eventually(ctx, func() (_ string, err error) {
		out, err = s.read(ctx, line)
		return out, err
	}).WithTimeout(2*fixture.Patience).Should(matcher, line)
	return out
}

func (s *site) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	Expect(s.Save("manifest.yaml", manifest)).To(Succeed())
	s.run(ctx, "kubectl apply -f manifest.yaml")
}

func (s *site) readSection(page, heading string) string {
	GinkgoHelper()
	return suite.ManualSection(s.root, page, heading)
}

var savedFile = regexp.MustCompile("Save this as `(.+?)`")

// follow does what a section of the tutorial says.
func (s *site) follow(ctx context.Context, heading string) {
	GinkgoHelper()
	s.followPage(ctx, tutorial, heading)
}

// followPage does what a section of the manual says, and compares each output with the printed one.
func (s *site) followPage(ctx context.Context, page, heading string) {
	GinkgoHelper()
	section := s.readSection(page, heading)
	if name := savedFile.FindStringSubmatch(section); name != nil {
		Expect(s.Save(name[1], suite.ManualBlock(section, "yaml"))).To(Succeed())
	}
	for _, command := range suite.ManualCommands(section) {
		Expect(s.run(ctx, command.Line)).To(suite.ResembleSample(command.Sample))
	}
}

func (s *site) findNode(name string) *kubeadm.Host {
	GinkgoHelper()
	i := slices.IndexFunc(s.Nodes[:], func(h *kubeadm.Host) bool { return h.Station.Name == name })
	Expect(i).NotTo(Equal(-1), "there is no node %q", name)
	return s.Nodes[i]
}

// findNetns returns the network namespace of the node's pod whose eth0 has an IP.
func findNetns(node *kubeadm.Host, ip netip.Addr) *fixture.Netns {
	GinkgoHelper()
	for _, path := range suite.Must(filepath.Glob(node.Path(containerd.NetnsDir) + "/*")) {
		netns := &fixture.Netns{Name: "a pod on " + node.Station.Name, Path: path}
		prefixes, _ := netns.Addrs("eth0") // Another pod may be starting or ending.
		if slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Addr() == ip }) {
			return netns
		}
	}
	Fail(fmt.Sprintf("no pod on %s has %s", node.Station.Name, ip))
	return nil
}

// startClient starts a pod on a node, and returns its network namespace.
func (s *site) startClient(ctx context.Context, node *kubeadm.Host) *fixture.Netns {
	GinkgoHelper()
	name := "client-" + node.Station.Name
	ip := s.run(ctx, fmt.Sprintf(`kubectl run %s --image nginx --overrides '{"spec": {"nodeName": %q}}'`, name, node.Station.Name),
		"kubectl wait --for condition=Ready --timeout 5m pod/"+name, "kubectl get -o jsonpath={.status.podIP} pod/"+name)
	return findNetns(node, netip.MustParseAddr(ip))
}

// describeFailure logs what helps to understand a failed spec.
func (s *site) describeFailure(ctx context.Context) {
	if s == nil || !CurrentSpecReport().Failed() {
		return
	}
	_, _ = s.Try(ctx, `kubectl get pods,vmi,vmim -A -o wide; kubectl get events -A --field-selector type=Warning | tail -n 30; kubectl allod status; kubectl allod check`)
	for _, node := range s.Nodes {
		_, _ = node.Try(ctx, "tail -n 25 /var/log/pods/*_allod-*/*/*.log /var/log/pods/*_virt-handler-*/virt-handler/*.log | cut -c -500")
	}
}
