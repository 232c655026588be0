// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
)

// An ADD succeeds only if the API server knows the pod under the UID from the runtime.
func TestPodIdentity(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.1.0.0/24"))
	n := c.node("node-a", nil)
	conf := n.conf(nil, nil)
	old := c.pod("web-0", nil)

	stranger := old
	stranger.Pod = "nobody"
	n.refused("ADD", conf, stranger, 11, "shop/nobody")
	nowhere := old
	nowhere.Namespace = "nowhere"
	n.refused("ADD", conf, nowhere, 11, "nowhere/web-0")
	noName := old
	noName.Pod = ""
	n.refused("ADD", conf, noName, 4, "K8S_POD_NAME")
	c.counts(0)

	// Case D2: a pod of the same name replaces the pod while its sandbox is made.
	c.deletePod(old)
	fresh := c.pod("web-0", map[string]string{ipAddrs: `["10.1.0.9"]`})
	n.refused("ADD", conf, old, 11, old.UID, fresh.UID, "replaced")
	c.counts(0)
	n.add(conf, fresh)
	noUID := again(fresh)
	noUID.UID, noUID.IfName = "", "net1" // if the runtime sends no UID, the pod's name is enough
	n.refused("ADD", conf, noUID, 11, "10.1.0.9")
	for _, s := range []fixture.Sandbox{old, stranger, nowhere, noName} { // DEL needs no pod
		n.ok("DEL", conf, s)
	}
	c.counts(1)
	n.ok("DEL", conf, fresh)
	c.counts(0)
}

// Case S6: the kubelet passes a static pod's hash as its UID. The API server has the mirror
// pod, which has another UID, and the hash in an annotation.
func TestStaticPod(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.1.0.0/24"))
	n := c.node("node-a", nil)
	const hash = "0123456789abcdef0123456789abcdef"
	s := c.pod("etcd-node-a", map[string]string{"kubernetes.io/config.hash": hash})
	mirror := s.UID
	s.UID = hash
	n.add(n.conf(nil, nil), s)
	for _, e := range c.blocks() {
		for a, slot := range e.Value.All() {
			if slot.Active.PodUID != hash {
				t.Errorf("%s is recorded for UID %q; want the one that DEL will say, not the mirror's %q", a, slot.Active.PodUID, mirror)
			}
		}
	}
	s.UID = "another"
	n.refused("ADD", n.conf(nil, nil), again(s), 11, "replaced")
	s.UID = hash
	n.ok("DEL", n.conf(nil, nil), s)
	c.counts(0)
}

// unbound writes a kubeconfig with a token of the nodes' account that is bound to no Node.
func (n *node) unbound() {
	n.t.Helper()
	must(n.t, n.c.server.AccountKubeconfig(n.t.Context(), n.kubeconfig, "kube-system", "allod-node"))
}

// A node's name is the name in its token. The configuration may have the same name, or a name
// if the token has none, but never another node's (case D4). DEL succeeds all the same
// (INV-10).
func TestNodeName(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.1.0.0/24"))
	n := c.node("node-a", nil)
	c.nodeObject("node-b", nil)
	named := func(name string) object { return object{"nodeName": name} }
	ofNode := func(s fixture.Sandbox, want string) {
		t.Helper()
		for _, e := range c.blocks() {
			for a, slot := range e.Value.All() {
				if slot.State == block.Allocated && slot.Active.ContainerID == s.ContainerID && slot.Active.Node != want {
					t.Errorf("%s is on %q, want %q", a, slot.Active.Node, want)
				}
			}
		}
	}
	s, other := c.pod("a", nil), c.pod("b", nil)
	n.add(n.conf(nil, nil), s)
	ofNode(s, "node-a")
	n.add(n.conf(named("node-a"), nil), other)
	c.counts(2)

	wrong := n.conf(named("node-b"), nil)
	prev := object{"prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": "10.1.0.1/24"}}}}
	n.refused("ADD", wrong, c.pod("c", nil), 7, "nodeName", "node-a", "node-b")
	n.ok("CHECK", n.conf(named("node-b"), prev), s) // the pod itself is correct
	n.refused("GC", n.conf(named("node-b"), object{"cni.dev/valid-attachments": []object{}}), fixture.Sandbox{}, 7, "nodeName")
	n.refused("STATUS", wrong, fixture.Sandbox{}, 50, "nodeName", "node-a", "node-b")
	c.counts(2)
	n.ok("DEL", wrong, s)
	c.counts(1)

	n.unbound()
	n.refused("ADD", n.conf(nil, nil), s, 7, "no node name", "ipam.nodeName")
	n.refused("STATUS", n.conf(nil, nil), fixture.Sandbox{}, 50, "no node name")
	n.add(n.conf(named("node-b"), nil), s)
	ofNode(s, "node-b")
	n.ok("STATUS", n.conf(named("node-b"), nil), fixture.Sandbox{})
	n.ok("DEL", n.conf(nil, nil), s) // without a name DEL reads every block
	n.ok("DEL", n.conf(nil, nil), c.pod("d", nil))
	c.counts(1)
	n.ok("DEL", n.conf(named("node-a"), nil), other)
	c.counts(0)
	c.settled()
}

// Each call reads the token file beside the kubeconfig again, because the token is renewed
// there. The node's name comes from the token.
func TestTokenFile(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.1.0.0/24"))
	n := c.node("node-a", nil)
	writeFile(t, filepath.Join(n.dir, "token"), "expired")
	n.editKubeconfig(func(_ *api.Config, user *api.AuthInfo) { user.Token, user.TokenFile = "", "token" }) // a relative path, beside the kubeconfig
	s := c.pod("a", nil)
	n.refused("ADD", n.conf(nil, nil), s, 7, "no node name") // the token has no node name
	n.ok("DEL", n.conf(nil, nil), s)
	wantWords(t, "the queued DEL", n.queued()[s.ContainerID], "renew")
	writeFile(t, filepath.Join(n.dir, "token"), n.token()+"\n")
	n.add(n.conf(nil, nil), s)
	n.ok("DEL", n.conf(nil, nil), s)
	c.counts(0)
}

// Case D4: if two names of the node differ, a DEL trusts neither. It also finds addresses that
// were allocated under the configured name while the credential was bound to no node (INV-10).
// The fence lets no node release another's address, so the release waits for a credential that may.
func TestDelUnderAnotherName(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.1.0.0/24"))
	n := c.node("node-a", nil)
	c.nodeObject("node-b", nil)
	bound, s := n.token(), c.pod("web-0", nil)
	must(t, c.server.AwaitFence(t.Context(), bound))
	conf := n.conf(object{"nodeName": "node-b"}, nil)
	n.unbound()
	n.add(conf, s)
	c.counts(1)
	must(t, n.c.server.Kubeconfig(n.kubeconfig, bound))
	n.refused("ADD", conf, c.pod("web-1", nil), 7, "nodeName", "node-a", "node-b", n.kubeconfig)
	n.log.mayLack = true
	n.ok("DEL", conf, s)
	wantWords(t, "the queued DEL", n.queued()[s.ContainerID], "a node may not change a slot that is not its own")
	c.counts(1)
	n.unbound()
	n.ok("DEL", n.conf(nil, nil), s)
	c.counts(0)
}

// Case D4: the pod names its node. With a kubeconfig copied from another node an ADD gets no
// address for the pod.
func TestPodOfAnotherNode(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.1.0.0/24"))
	n, copied := c.node("node-a", nil), c.node("node-b", nil)
	s := c.pod("web-0", nil)
	c.bind(s, "node-a")
	copied.refused("ADD", copied.conf(nil, nil), s, 7, "is on node node-a", "this is node node-b")
	c.counts(0)
	n.add(n.conf(nil, nil), s)
	c.counts(1)
}

// bind schedules a pod on a node, as the scheduler does.
func (c *cluster) bind(s fixture.Sandbox, node string) {
	c.t.Helper()
	must(c.t, c.core.CoreV1().Pods(s.Namespace).Bind(c.t.Context(), &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Name: s.Pod}, Target: corev1.ObjectReference{Kind: "Node", Name: node},
	}, metav1.CreateOptions{}))
}
