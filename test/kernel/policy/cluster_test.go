// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/vishvananda/netlink"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kernel/guest"
	"github.com/allod/allod/test/kube/lab"
)

// cluster has two nodes with both families. The enforcer of node-a fails open, and that of node-b fails closed.
//
// The specs call pods by their label "role". Under the usual policies, servers accept only friends, friends
// connect only to servers, and no policy selects a stranger.
type cluster struct {
	*lab.Lab
	a, b *node

	server, friendA, strangerA   *lab.Pod // on a
	borrower, friendB, strangerB *lab.Pod // on b; borrower is a server with addresses from the blocks of a
	toServer, toStrangerB        *lab.Service
	oldFeed                      *atomic.Int64 // from strangerA to friendA, opened before any enforcer ran
}

// node is a node with an enforcer.
type node struct {
	*lab.Node
	nri *nriRuntime
}

// Settings of an enforcer. The specs of a cluster begin without policies, and must not wait for an idle enforcer.
const always, failClosed = "ALLOD_ENFORCE=true", "ALLOD_FAIL_OPEN=false"

func (c *cluster) start(ctx context.Context) {
	c.Lab = must(lab.Start(ctx, lab.Options{Programs: programs, Remote: guest.ControlPlanes}))
	DeferCleanup(c.Close)
	const tunnelled = "vxlanMode: Always, natOutgoing: true"
	Expect(c.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled")+
		lab.Pool("v4", "10.64.0.0/16", tunnelled)+lab.Pool("v6", "fd00:64::/112", tunnelled))).To(Succeed())
	Expect(c.InstallEnforcer(ctx)).To(Succeed())
	c.a, c.b = c.startNode(ctx, "node-a"), c.startNode(ctx, "node-b")

	c.server = c.a.startPod(ctx, withRole("server", "server"))
	c.friendA, c.strangerA = c.a.startPod(ctx, withRole("friend-a", "friend")), c.a.startPod(ctx, withRole("stranger-a", "stranger"))
	c.friendB, c.strangerB = c.b.startPod(ctx, withRole("friend-b", "friend")), c.b.startPod(ctx, withRole("stranger-b", "stranger"))
	var borrowed fixture.IPs
	for _, a := range c.strangerA.IPs {
		borrowed = append(borrowed, a.Next())
	}
	c.borrower = c.b.startPod(ctx, withRole("borrower", "server"), borrowed...)
	Eventually(ctx, c.b.Endpoint).Should(HaveField("Spec.HostRoutes", HaveLen(len(borrowed))), "borrowed addresses")
	c.toServer, c.toStrangerB = must(c.server.Expose(ctx)), must(c.strangerB.Expose(ctx))

	c.oldFeed = openFeed(ctx, c.strangerA, c.friendA.Netns, c.friendA.IP(fixture.IPv4))
	c.a.startEnforcer(ctx)
	c.b.startEnforcer(ctx, failClosed)
	for _, p := range []*lab.Pod{c.server, c.friendA, c.strangerA, c.borrower, c.friendB, c.strangerB} {
		Eventually(ctx, isSettled).WithArguments(p).Should(BeTrue(), p.Name)
	}
}

func (c *cluster) startNode(ctx context.Context, name string) *node {
	GinkgoHelper()
	n := &node{Node: must(c.AddNode(ctx, name))}
	Expect(n.StartAgent(ctx, "--probe-interval=0s")).To(Succeed())
	n.nri = startNRI(n.Node)
	Expect(n.StartProxy("--proxy-mode=nftables")).To(Succeed())
	return n
}

// startEnforcer starts or restarts the node's enforcer, and returns when it enforces and has connected to NRI.
func (n *node) startEnforcer(ctx context.Context, env ...string) {
	GinkgoHelper()
	// kube-network-policies gives up on NRI if its registration takes five seconds, as it can under emulation.
	hasGivenUp := func() bool { return strings.Contains(n.Enforcer.Mode.Log(), "failed to register with NRI") }
	Eventually(ctx, func() bool {
		before := n.nri.countConnections()
		Expect(n.StartEnforcer(ctx, append(env, always, "ALLOD_LOG_LEVEL=debug")...)).To(Succeed())
		isConnected := func() bool { return n.nri.countConnections() > before }
		Eventually(ctx, func() bool { return isConnected() || hasGivenUp() }).Should(BeTrue(), "NRI on %s", n.Name)
		return isConnected()
	}).WithTimeout(3*fixture.Patience).Should(BeTrue(), "NRI on %s", n.Name)
	n.awaitReady(ctx)
}

// awaitReady waits until the enforcer is ready. It polls less often than AwaitReady.
func (n *node) awaitReady(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, func() (int, error) {
		status, _, err := n.Enforcer.Get(ctx, "/readyz")
		return status, err
	}).Should(Equal(http.StatusOK), "the enforcer of %s", n.Name)
}

func withRole(name, role string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Labels: map[string]string{"role": role, "name": name}}
}

// startSandbox takes a pod to the moment at which its first container starts. Its status has no address yet.
func (n *node) startSandbox(ctx context.Context, metadata metav1.ObjectMeta, static ...netip.Addr) *lab.Pod {
	GinkgoHelper()
	p := must(n.NewPod(ctx, metadata, static...))
	Eventually(ctx, p.Add).Should(Succeed()) // the address of a deleted pod can be released late
	Expect(n.nri.announce(ctx, p)).To(Succeed())
	return p
}

func (n *node) startPod(ctx context.Context, metadata metav1.ObjectMeta, static ...netip.Addr) *lab.Pod {
	GinkgoHelper()
	p := n.startSandbox(ctx, metadata, static...)
	Expect(p.PublishIPs(ctx)).To(Succeed())
	return p
}

func (n *node) deletePod(ctx context.Context, p *lab.Pod) {
	GinkgoHelper()
	Expect(p.Delete(ctx)).To(Succeed())
	Expect(n.nri.remove(ctx, p)).To(Succeed())
}

// enginePID finds kube-network-policies, which is the only child process of the node's enforcer.
func (n *node) enginePID() int {
	GinkgoHelper()
	children := n.listChildren()
	Expect(children).To(HaveLen(1))
	return must(strconv.Atoi(children[0]))
}

// listChildren returns the PIDs of the processes that the node's enforcer has started.
func (n *node) listChildren() (children []string) {
	GinkgoHelper()
	for _, file := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", n.Enforcer.PID()))) {
		text, _ := os.ReadFile(file) // the thread may have ended
		children = append(children, strings.Fields(string(text))...)
	}
	return children
}

func (n *node) listTables(ctx context.Context) (string, error) { return n.Run(ctx, "nft list tables") }

// isSettled reports whether a pod no longer counts as new, so that only the rules of kube-network-policies
// queue its packets.
func isSettled(ctx context.Context, p *lab.Pod) (bool, error) {
	var link netlink.Link
	err := p.Node.Do(func() error {
		routes, err := netlink.RouteGet(p.IPs[0].AsSlice())
		if err != nil {
			return err
		}
		link, err = netlink.LinkByIndex(routes[0].LinkIndex)
		return err
	})
	if err != nil {
		return false, err
	}
	settled, err := p.Node.Run(ctx, "nft list set inet allod-policy settled")
	return strings.Contains(settled, link.Attrs().Name), err
}

// createPolicy creates a NetworkPolicy, and returns a function that deletes it. spec has the form "a: 1, b: 2".
// The end of the spec also deletes the policy.
func (c *cluster) createPolicy(ctx context.Context, namespace, spec string) (remove func(context.Context)) {
	GinkgoHelper()
	policy := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{GenerateName: "policy-"}}
	Expect(yaml.UnmarshalStrict([]byte("{"+spec+"}"), &policy.Spec)).To(Succeed())
	policies := c.Core.NetworkingV1().NetworkPolicies(namespace)
	name := must(policies.Create(ctx, policy, metav1.CreateOptions{})).Name
	remove = func(ctx context.Context) {
		Expect(policies.DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{FieldSelector: "metadata.name=" + name})).To(Succeed())
	}
	DeferCleanup(remove)
	return remove
}

// Parts of the spec of a policy.
const (
	servers = "podSelector: {matchLabels: {role: server}}"
	friends = "podSelector: {matchLabels: {role: friend}}"
	denyAll = "podSelector: {}, policyTypes: [Ingress, Egress]"
)

// createUsualPolicies lets servers accept only friends, and lets friends connect only to servers.
func (c *cluster) createUsualPolicies(ctx context.Context) {
	GinkgoHelper()
	c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{from: [{"+friends+"}]}]")
	c.createPolicy(ctx, lab.Namespace, friends+", policyTypes: [Egress], egress: [{to: [{"+servers+"}]}]")
}

// ipBlocks returns the peers of a rule that match exactly these addresses.
func ipBlocks(ips fixture.IPs) string {
	var peers []string
	for _, a := range ips {
		peers = append(peers, fmt.Sprintf("{ipBlock: {cidr: %q}}", netip.PrefixFrom(a, a.BitLen())))
	}
	return "[" + strings.Join(peers, ", ") + "]"
}
