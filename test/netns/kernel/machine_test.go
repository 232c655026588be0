// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
	"github.com/allod/allod/tunnel/tunneltest"
)

func TestKernel(t *testing.T) { suite.Run(t, "kernel") }

var workspace *fixture.Workspace

var _ = BeforeEach(func() {
	workspace = must(fixture.OpenWorkspace())
	DeferCleanup(workspace.Close)
})

func must[T any](v T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return v
}

// machine is a node: a namespace, the input of its plan, and a reconciler.
type machine struct {
	*fixture.Netns
	cluster    tunnel.Cluster
	node       tunnel.Node
	kernel     *spy
	reconciler tunnel.Reconciler
}

// spy counts the calls of a kernel, and can fail them.
type spy struct {
	*kernel.Kernel
	reads, writes int
	fault         func(call int) error // nil: none; calls count from 1
}

func (s *spy) count(calls *int) error {
	if *calls++; s.fault != nil {
		return s.fault(s.reads + s.writes)
	}
	return nil
}

func (s *spy) Read(want tunnel.State) (tunnel.State, error) {
	if err := s.count(&s.reads); err != nil {
		return tunnel.State{}, err
	}
	return s.Kernel.Read(want)
}

func (s *spy) Write(c tunnel.Change) error {
	if err := s.count(&s.writes); err != nil {
		return err
	}
	return s.Kernel.Write(c)
}

// newMachine returns node i of a cluster of three. It has no interface yet.
func newMachine(i int) *machine {
	m := &machine{Netns: must(workspace.NewNetns(fmt.Sprint("node", i))), cluster: tunneltest.Cluster(3), node: tunneltest.Node(i)}
	m.restart()
	return m
}

// plugIn gives node 0 an interface whose cable leads nowhere.
const plugIn = `
ip link set lo up
ip link add eth0 up type veth peer name cable
ip link set cable up
ip address add 192.0.2.11/16 dev eth0
ip address add 2001:db8:1::11/64 dev eth0 nodad
`

// loneMachine returns node 0 with an interface, after a script has run on it.
func loneMachine(script string) *machine {
	GinkgoHelper()
	m := newMachine(0)
	m.sh(plugIn + script)
	return m
}

// docker sets the policy that Docker sets.
const docker = "iptables-nft -P FORWARD DROP; ip6tables-nft -P FORWARD DROP\n"

// restart replaces the process.
func (m *machine) restart() {
	m.kernel = &spy{Kernel: inside(m, func() (*kernel.Kernel, error) { return kernel.Open(kernel.SysctlDir) })}
	m.reconciler = tunnel.Reconciler{Kernel: m.kernel}
	DeferCleanup(m.kernel.Close)
}

func inside[T any](m *machine, do func() (T, error)) (v T) {
	GinkgoHelper()
	Expect(m.Do(func() (err error) { v, err = do(); return err })).To(Succeed())
	return v
}

func (m *machine) sh(script string) string {
	GinkgoHelper()
	return must(m.Run(context.Background(), script))
}

func (m *machine) plan() *tunnel.Desired {
	m.node.Host = inside(m, func() (tunnel.Host, error) { return m.kernel.Host(m.node.Host.Addrs) })
	return tunnel.Plan(m.cluster, m.node)
}

func (m *machine) tryResync() tunnel.Outcome {
	want := m.plan().State
	return inside(m, func() (tunnel.Outcome, error) { return m.reconciler.Resync(want), nil })
}

func (m *machine) resync() tunnel.Outcome {
	GinkgoHelper()
	o := m.tryResync()
	Expect(o.Problems()).To(BeEmpty())
	return o
}

// update is the pass after an event.
func (m *machine) update() {
	GinkgoHelper()
	want := tunnel.Plan(m.cluster, m.node).State
	Expect(inside(m, func() (tunnel.Outcome, error) { return m.reconciler.Update(want), nil }).Problems()).To(BeEmpty())
}

const showAll = `
for link in $(ip -o link | grep -o 'allod-[a-z0-9-]*:' | tr -d :); do
	ip -o -d link show $link
	ip -o address show $link | grep -v fe80 || :
	bridge fdb show dev $link
	ethtool -k $link | grep ^tx-checksumming
	(cd /proc/sys/net; grep -s . ipv?/conf/all/forwarding ipv4/conf/$link/rp_filter ipv4/conf/$link/forwarding ipv6/conf/$link/accept_ra || :)
done
ip -br link show type vxlan
ip neighbour show nud permanent
ip route show table all | grep -v 'proto kernel' || :
ip rule
nft --stateless list ruleset 2>/dev/null
`

var linkIndex = regexp.MustCompile(`(?m)^\d+: `)

// snapshot returns the network of the machine as sorted lines.
func (m *machine) snapshot() []string {
	GinkgoHelper()
	return slices.Sorted(strings.Lines(linkIndex.ReplaceAllString(m.sh(showAll), "")))
}

func problem(reason tunnel.Reason, words string) OmegaMatcher {
	return And(HaveField("Reason", reason), HaveField("Message", ContainSubstring(words)))
}
