// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

// The small guest serves these ports.
const (
	echoPort    = 7
	commandPort = 8
)

// vm is a VirtualMachine in the namespace shop.
type vm struct {
	site   *site
	name   string
	ip     netip.Addr
	client *fixture.Netns // reaches the guest at that IP
}

func (v *vm) virtctl(ctx context.Context, command string) {
	GinkgoHelper()
	v.site.run(ctx, "virtctl -n shop "+command+" "+v.name)
}

func (v *vm) patch(ctx context.Context, operations string) {
	GinkgoHelper()
	v.site.run(ctx, "kubectl -n shop patch vm "+v.name+" --type json -p '["+operations+"]'")
}

// queryInstance returns the command line that prints fields of the VM's instance, or nothing if it has none.
func (v *vm) queryInstance(jsonPath string) string {
	return "kubectl -n shop get vmi " + v.name + " --ignore-not-found -o 'jsonpath=" + jsonPath + "'"
}

func (v *vm) readInstance(ctx context.Context, jsonPath string) string {
	GinkgoHelper()
	return suite.Must(v.site.read(ctx, v.queryInstance(jsonPath)))
}

// findNodes returns the node on which the guest runs, and the other one.
func (v *vm) findNodes(ctx context.Context) (own, other *kubeadm.Host) {
	GinkgoHelper()
	own = v.site.findNode(v.readInstance(ctx, "{.status.nodeName}"))
	if own == v.site.Nodes[0] {
		return own, v.site.Nodes[1]
	}
	return own, v.site.Nodes[0]
}

// findVM waits until a new VM runs, and returns it with the IP of its first interface.
func (s *site) findVM(ctx context.Context, name string, client *fixture.Netns) *vm {
	GinkgoHelper()
	v := &vm{site: s, name: name, client: client}
	v.ip = netip.MustParseAddr(s.await(ctx, v.queryInstance("{.status.interfaces[0].ipAddress}"), Not(BeEmpty())))
	v.expectRunning(ctx)
	return v
}

// expectRunning waits until the guest answers at its IP, and Allod has that IP for it on its node.
func (v *vm) expectRunning(ctx context.Context) {
	GinkgoHelper()
	v.site.await(ctx, v.queryInstance("{.status.phase}"), Equal("Running"))
	Expect(v.run(ctx, "echo guest")).To(Equal("guest"))
	node, _ := v.findNodes(ctx)
	v.site.await(ctx, "kubectl allod who-has "+v.ip.String(), And(ContainSubstring("shop/"+v.name+" "), ContainSubstring(node.Station.Name)))
}

// restart does something that replaces the VM's instance, and waits for the new guest at the old IP.
func (v *vm) restart(ctx context.Context, do func()) {
	GinkgoHelper()
	old := v.readInstance(ctx, "{.metadata.uid}")
	do()
	v.site.await(ctx, v.queryInstance("{.metadata.uid}"), Not(BeElementOf("", old)))
	v.expectRunning(ctx)
}

func (v *vm) stop(ctx context.Context) {
	GinkgoHelper()
	v.virtctl(ctx, "stop")
	v.site.await(ctx, v.queryInstance("{.metadata.uid}"), BeEmpty())
}

// delete waits until the VM's pods have ended.
func (v *vm) delete(ctx context.Context) {
	GinkgoHelper()
	v.site.run(ctx, "kubectl -n shop delete --cascade=foreground --timeout 5m vm "+v.name)
}

// dial opens one connection.
func dial(from *fixture.Netns, to netip.AddrPort, timeout time.Duration) (conn net.Conn, err error) {
	err = from.Do(func() (err error) {
		conn, err = net.DialTimeout("tcp", to.String(), timeout)
		return err
	})
	return conn, err
}

// connect waits until a port accepts a connection.
func connect(ctx context.Context, from *fixture.Netns, to netip.AddrPort) (conn net.Conn) {
	GinkgoHelper()
	Eventually(ctx, func() (err error) {
		conn, err = dial(from, to, time.Second)
		return err
	}).Should(Succeed())
	return conn
}

// run runs a line of shell in the guest, and returns its output.
func (v *vm) run(ctx context.Context, line string) string {
	GinkgoHelper()
	conn := connect(ctx, v.client, netip.AddrPortFrom(v.ip, commandPort))
	defer conn.Close()
	Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
	suite.Must(fmt.Fprintln(conn, line))
	return strings.TrimSpace(string(suite.Must(io.ReadAll(conn))))
}

// openConnection connects to an echo. The function that it returns fails if that connection has broken.
func openConnection(ctx context.Context, from *fixture.Netns, ip netip.Addr) (expectOpen func()) {
	GinkgoHelper()
	conn := connect(ctx, from, netip.AddrPortFrom(ip, echoPort))
	DeferCleanup(conn.Close)
	expectOpen = func() {
		GinkgoHelper()
		const text = "still there?"
		Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
		echo := make([]byte, suite.Must(fmt.Fprint(conn, text)))
		suite.Must(io.ReadFull(conn, echo))
		Expect(string(echo)).To(Equal(text))
	}
	expectOpen()
	return expectOpen
}

// surviveDeathOfNode cuts the power of node-b while it runs the guest, and follows the manual. Then node-b comes back.
func (v *vm) surviveDeathOfNode(ctx context.Context) {
	GinkgoHelper()
	s, dying := v.site, v.site.Nodes[1]
	v.moveTo(ctx, dying)
	s.stopAlarms()
	taint := strings.Replace(suite.ManualCommands(s.readSection("recovery.md", "When a node dies"))[0].Line, "NAME", dying.Station.Name, 1)
	v.restart(ctx, func() {
		Expect(dying.PowerOff(ctx)).To(Succeed())
		s.run(ctx, "kubectl wait --for condition=Ready=Unknown --timeout 5m node/"+dying.Station.Name, taint)
	})

	Expect(dying.PowerOn(ctx)).To(Succeed())
	s.run(ctx, "kubectl wait --for condition=Ready --timeout 5m node/"+dying.Station.Name, taint+"-")
	s.await(ctx, "kubectl -n kubevirt get daemonset virt-handler -o jsonpath={.status.numberReady}", Equal("2"))
	Expect(s.AwaitKubeVirt(ctx)).To(Succeed())
	s.watchAlarms(ctx)
	v.migrate(ctx)
}
