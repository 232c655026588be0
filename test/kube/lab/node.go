// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// The files in the directory of a node.
const (
	agentAccount  = "allod-agent" // a kubeconfig
	directAccount = "allod-node"  // a kubeconfig
	socketFile    = "agent.sock"
	// The logs and the lock are apart, because a write in the directory itself ends the waits of ADDs.
	logDir    = "logs"
	lockDir   = "lock"
	lockFile  = lockDir + "/host.lock"
	readyFile = "ready"
	stateDir  = "state"
)

// Node is a namespace on the underlay, with a Node object. The node answers probes at its IPs.
type Node struct {
	fixture.Station
	Agent  *Daemon
	Line   *apiserver.Line // the node's only way to the API server; a test can cut it
	Tunnel string          // the name that the VXLAN link must have
	MTU    int             // of new pods: it fits every tunnel

	AgentPod *corev1.Pod // of StartAgentPod; nil if the node has none
	Enforcer *Daemon     // of StartEnforcer; nil if the node has none

	lab       *Lab
	runtime   *fixture.Runtime
	pluginLog fixture.Log
	binDir    string // of Install; "" before the first installation
	proxy     *fixture.Process
}

// AddNode makes a node, but does not start its agent. The node has an InternalIP of each family.
// No family means those of the lab.
func (l *Lab) AddNode(ctx context.Context, name string, families ...fixture.Family) (*Node, error) {
	return l.AddNodeIn(ctx, fixture.FirstSubnet, name, families...)
}

// AddNodeIn is AddNode for any subnet of the underlay.
func (l *Lab) AddNodeIn(ctx context.Context, subnet fixture.Subnet, name string, families ...fixture.Family) (*Node, error) {
	if len(families) == 0 {
		families = l.Families
	}
	return l.AddNodeBy(ctx, name, func(ns *fixture.Netns) (fixture.Station, error) { return l.JoinIn(ctx, subnet, ns, families...) })
}

// AddNodeBy is AddNode for any network. join connects the node, and returns its InternalIPs.
func (l *Lab) AddNodeBy(ctx context.Context, name string, join func(*fixture.Netns) (fixture.Station, error)) (*Node, error) {
	ns, err := l.work.NewNetns(name)
	if err != nil {
		return nil, err
	}
	n := &Node{lab: l, Tunnel: "allod-vxlan", MTU: fixture.UnderlayMTU - 60}
	if n.Station, err = join(ns); err != nil {
		return nil, err
	}
	if !n.IP(fixture.IPv4).IsValid() {
		n.Tunnel, n.MTU = "allod-vxlan-v6", fixture.UnderlayMTU-80
	}
	if err := n.connect(context.WithoutCancel(ctx)); err != nil {
		return nil, err
	}
	if err := errors.Join(os.MkdirAll(n.path(logDir), 0o700), os.MkdirAll(n.path(lockDir), 0o700)); err != nil {
		return nil, err
	}
	n.runtime = fixture.NewRuntime(ns, []string{l.Bin, l.Plugins}, n.path("results"), &n.pluginLog)
	n.Agent = l.newDaemon(ns, n.path(logDir), "node",
		"--node-name", name, "--kubeconfig", n.path(agentAccount), "--socket", n.path(socketFile),
		"--lock-file", n.path(lockFile), "--ready-file", n.path(readyFile), "--state-dir", n.path(stateDir),
		"--cri-socket", "off", "--cni-conf-dir", n.path(""))
	l.Nodes = append(l.Nodes, n)
	return n, n.Register(ctx)
}

func (n *Node) path(file string) string { return filepath.Join(n.lab.work.Dir, n.Name, file) }

// Dir returns the node's directory. It is the agent's --cni-conf-dir.
func (n *Node) Dir() string { return n.path("") }

// DirectKubeconfig returns the kubeconfig of the node's plugin.
func (n *Node) DirectKubeconfig() string { return n.path(directAccount) }

// StateDir returns the agent's --state-dir.
func (n *Node) StateDir() string { return n.path(stateDir) }

// ReadyFile returns the agent's --ready-file.
func (n *Node) ReadyFile() string { return n.path(readyFile) }

// connect lets the node reach the API server and answer probes.
func (n *Node) connect(ctx context.Context) (err error) {
	if n.Line, err = n.lab.Server.Line(ctx); err != nil {
		return err
	}
	n.lab.atClose(n.Line.Close)
	stop, err := n.Forward(ctx, n.Line.Addr, n.Line.Addr)
	if err != nil {
		return err
	}
	n.lab.atClose(stop)
	_, err = n.lab.echo(n.Station)
	return err
}

// Register creates the Node object and the credentials that are bound to it. AddNode calls
// Register. After Unregister a second call gives the node a new UID, and the agent must start again
// to read its new token.
func (n *Node) Register(ctx context.Context) error {
	object := apiserver.Node(n.Name)
	for _, a := range n.IPs {
		object.Status.Addresses = append(object.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a.String()})
	}
	if _, err := n.lab.Server.CreateNode(ctx, object); err != nil {
		return fmt.Errorf("register %s: %w", n.Name, err)
	}
	for _, account := range []string{agentAccount, directAccount} {
		token, err := n.lab.Server.NodeToken(ctx, metav1.NamespaceSystem, account, n.Name)
		if err != nil {
			return err
		}
		if err := n.Line.Kubeconfig(n.path(account), token); err != nil {
			return err
		}
	}
	return nil
}

// Unregister deletes the Node object. The lab has no garbage collector of Kubernetes, so the
// TunnelEndpoint stays.
func (n *Node) Unregister(ctx context.Context) error {
	return n.lab.Core.CoreV1().Nodes().Delete(ctx, n.Name, metav1.DeleteOptions{})
}

// StartAgent starts the agent with further flags. It returns when the new process is ready and has
// ended its first pass over the network. Agent.Start does not wait for either.
func (n *Node) StartAgent(ctx context.Context, flags ...string) error {
	n.Agent.Kill()
	if err := errors.Join(os.RemoveAll(n.path(readyFile)), n.Agent.Start(flags...)); err != nil {
		return err
	}
	if err := n.Agent.AwaitReady(ctx); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return fixture.Retry(ctx, func(context.Context) error {
		if !n.Open() {
			return fmt.Errorf("the agent of %s has not ended its first pass:\n%s", n.Name, n.Agent.Log())
		}
		return nil
	})
}

// Open reports whether the ready file exists, without which the plugin refuses every ADD.
func (n *Node) Open() bool {
	_, err := os.Stat(n.path(readyFile))
	return err == nil
}

// Endpoint reads the node's TunnelEndpoint.
func (n *Node) Endpoint(ctx context.Context) (*v1alpha1.TunnelEndpoint, error) {
	o, err := n.lab.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindTunnelEndpoint)).Get(ctx, n.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	var e v1alpha1.TunnelEndpoint
	return &e, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &e)
}

// Report reads the node's NodeReport.
func (n *Node) Report(ctx context.Context) (*v1alpha1.NodeReport, error) {
	o, err := n.lab.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).Get(ctx, n.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	var r v1alpha1.NodeReport
	return &r, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &r)
}

// TunnelIPs reads the addresses of the VXLAN link from the kernel.
func (n *Node) TunnelIPs() (fixture.IPs, error) { return ipsOf(n.Netns, n.Tunnel) }

func ipsOf(ns *fixture.Netns, ifName string) (ips fixture.IPs, err error) {
	prefixes, err := ns.Addrs(ifName)
	for _, p := range prefixes {
		ips = append(ips, p.Addr())
	}
	return ips, err
}
