// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const realNode nodeNumber = 0

// agentWindow is longer than the least time between two passes over the network.
const agentWindow = 150 * time.Millisecond

const conflist = `{"cniVersion": "1.0.0", "name": "k8s-pod-network", "plugins": [{"type": "ptp", "ipam": {"type": "allod"}}]}`

var (
	podRange  = netip.MustParsePrefix("10.128.0.0/9")
	sandboxes atomic.Int64 // the number of sandboxes so far, for unique container IDs
	boots     int          // the number of machines so far, for unique names of namespaces
)

// node is the machine of the real agent.
type node struct {
	*cluster
	host   *fixture.Netns
	peers  *fixture.Netns // the other end of the node's cable
	agent  process
	socket *agentapi.Client
	held   int // the pods 0 to held-1 have an IP

	via      string // the address through which the next boot reaches the API server; "" for its own
	stateDir string // on a disk, unlike the workspace
}

// newNode starts the real agent and its first pods. It returns what the agent has written.
// The API server gets that many pods for the node, and one more for measureAddAndDel.
func (c *cluster) newNode(pods, running int) (*node, *models) {
	c.fill("the real node", generate(0, pods+1, func(i int) []apiserver.Object {
		if i == 0 {
			return []apiserver.Object{realNode.makeNode(), realNode.makeAgentPod(), realNode.makePod(0)}
		}
		return []apiserver.Object{realNode.makePod(i)}
	}))
	n := &node{cluster: c, stateDir: c.TempDir(), socket: agentapi.NewClient(filepath.Join(c.work.Dir, "agent.sock"))}
	n.boot()
	n.startAgent()
	n.runPods(running)
	return n, c.readModels()
}

// boot gives the node a new network namespace, which has no routes yet.
func (n *node) boot() {
	var err error
	boots++
	n.host, err = n.work.NewNetns(fmt.Sprint("node-", boots))
	n.must(err)
	n.peers, err = n.work.NewNetns(fmt.Sprint("peers-", boots))
	n.must(err)
	n.must(fixture.Cable(n.host, "eth0", n.peers, "eth0"))
	n.must(n.host.AddAddr("eth0", netip.PrefixFrom(realNode.underlayIP(), 12)))
	n.connect(n.host, cmp.Or(n.via, n.serverAddress()))
}

func (c *cluster) serverAddress() string {
	return strings.TrimPrefix(c.server.Config().Host, "https://")
}

// connect forwards the API server's address in a namespace to an address of this machine.
func (c *cluster) connect(host *fixture.Netns, to string) {
	stop, err := host.Forward(context.Background(), c.serverAddress(), to)
	c.must(err)
	c.Cleanup(stop)
}

// startAgent returns when the agent has set up the network.
func (n *node) startAgent() {
	path := func(name string) string { return filepath.Join(n.work.Dir, name) }
	token, err := n.server.NodeToken(n.Context(), metav1.NamespaceSystem, "allod-agent", realNode.name())
	n.must(err)
	n.must(n.server.Kubeconfig(path("allod-agent"), token))
	n.must(os.RemoveAll(path("ready")))
	n.must(os.RemoveAll(path("bin")))
	n.must(os.Mkdir(path("bin"), 0o700))
	for plugin, dir := range map[string]string{"allod": programs.Bin, "ptp": programs.Plugins, "loopback": programs.Plugins} {
		n.must(os.Symlink(filepath.Join(dir, plugin), path("bin/"+plugin)))
	}
	n.agent = n.startProcess(n.host, "node",
		"--node-name", realNode.name(), "--pod-uid", string(makeUID(realNode.agentPodName())), "--kubeconfig", path("allod-agent"),
		"--socket", path("agent.sock"), "--lock-file", path("host.lock"), "--ready-file", path("ready"), "--state-dir", n.stateDir,
		"--cri-socket", "off", "--cni-conf-dir", n.writeFile("net.d/10-allod.conflist", conflist), "--cni-bin-dir", path("bin"))
	n.agent.await("the network is set up", 20*time.Millisecond, func() bool {
		_, err := os.Stat(path("ready"))
		return err == nil
	})
	n.must(n.agent.AwaitReady(n.Context()))
}

// makeSandbox returns the request for a new sandbox of a pod of the real node.
func makeSandbox(pod int) agentapi.AddRequest {
	name := realNode.podName(pod)
	return agentapi.AddRequest{
		Attachment: agentapi.Attachment{Network: networkName, ContainerID: fixture.Digest(fmt.Sprint(sandboxes.Add(1))), IfName: "eth0"},
		Pod:        agentapi.Pod{Namespace: namespace, Name: name, UID: string(makeUID(name))},
		Num4:       1, NeedGateway: true, HostMask: true,
	}
}

// add sends an ADD through the socket, and checks that the sandbox got an IP of the pool.
func (n *node) add(sandbox agentapi.AddRequest) (netip.Addr, error) {
	var reply agentapi.AddReply
	err := repeatWhileBusy(func() (err error) {
		reply, err = n.socket.Add(n.Context(), sandbox)
		return err
	})
	if err != nil {
		return netip.Addr{}, fmt.Errorf("ADD of %s: %w", sandbox.Pod.Name, err)
	}
	if len(reply.Addresses) != 1 || !podRange.Contains(reply.Addresses[0].Addr) {
		return netip.Addr{}, fmt.Errorf("ADD of %s: got %v instead of one IP of %s", sandbox.Pod.Name, reply.Addresses, podRange)
	}
	return reply.Addresses[0].Addr, nil
}

func (n *node) del(sandbox agentapi.AddRequest) error {
	return repeatWhileBusy(func() error {
		return n.socket.Del(n.Context(), agentapi.DelRequest{Attachment: sandbox.Attachment, Pod: sandbox.Pod})
	})
}

// repeatWhileBusy repeats a request that ran out of time, as a runtime does. An overloaded agent then
// misses a budget instead of failing the test.
func repeatWhileBusy(request func() error) (err error) {
	for range 20 {
		err = request()
		if err == nil || agentapi.AsError(err).Code != agentapi.CodeTryAgain {
			break
		}
	}
	return err
}

// runPods starts pods as a kubelet would, until that many are running.
func (n *node) runPods(total int) {
	var group errgroup.Group
	group.SetLimit(32)
	for ; n.held < total; n.held++ {
		pod, sandbox := realNode.makePod(n.held), makeSandbox(n.held)
		group.Go(func() error {
			ip, err := n.add(sandbox)
			if err != nil {
				return err
			}
			pod.Status = makeRunningStatus(ip)
			_, err = n.core.CoreV1().Pods(namespace).UpdateStatus(n.Context(), pod, metav1.UpdateOptions{})
			return err
		})
	}
	n.must(group.Wait())
}

// measureAddAndDel returns the agent's CPU time for an ADD or DEL in a block that the node has already.
// Each sample is the mean of one ADD and one DEL. The requests are far apart, so they share no work.
func (n *node) measureAddAndDel(situation string) costs {
	n.agent.awaitQuiet(time.Second)
	defer n.agent.startCPUProfile("add " + situation)()
	var found costs
	for range *samples {
		sandbox := makeSandbox(n.held)
		add := n.agent.measureCPU(agentWindow, func() {
			_, err := n.add(sandbox)
			n.must(err)
		})
		del := n.agent.measureCPU(agentWindow, func() { n.must(n.del(sandbox)) })
		found = append(found, (add+del)/2)
	}
	n.checkHeld()
	record("agent CPU for an ADD or DEL, "+situation, found.String())
	return found
}

// checkHeld waits until the blocks record exactly the running pods, so no DEL has been lost.
func (n *node) checkHeld() {
	recorded := 0
	fixture.Await(n.T, "the blocks record the running pods", func() bool {
		var blocks v1alpha1.IPAMBlockList
		text, err := forKind(n.core.RESTClient().Get(), v1alpha1.KindBlock, "").Param("labelSelector", v1alpha1.NodeLabel(realNode.name())).DoRaw(n.Context())
		n.must(err)
		n.must(json.Unmarshal(text, &blocks))
		recorded = 0
		for _, o := range blocks.Items {
			b, err := o.Block()
			n.must(err)
			for _, slot := range b.All() {
				if slot.State == block.Allocated && slot.Type == block.Workload {
					recorded++
				}
			}
		}
		return recorded == n.held
	}, func() string { return fmt.Sprintf("%d are recorded, and %d run", recorded, n.held) })
}
