// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// isForSpaces reports whether only networks in an address space need r.
func (r right) isForSpaces() bool { return strings.HasPrefix(r.resource, "addressspace") }

const twinSubnet = "cidr: 10.0.0.0/24, ranges: [{addresses: [10.0.0.10]}]"

var twinAddress = netip.MustParseAddr("10.0.0.10")

// newTwins returns a cluster in which the default space, blue and red each have a pool with only twinAddress.
func newTwins(t *testing.T) *cluster {
	c := newCluster(t)
	c.pools(poolManifest("lan", twinSubnet))
	for _, space := range []string{"blue", "red"} {
		c.apply(poolManifest("lan-"+space, twinSubnet+", assignmentMode: Manual, addressSpace: "+space))
		_, err := c.libraryOf(space).ReconcilePools(t.Context())
		must(t, err)
	}
	c.cached()
	return c
}

// confIn returns the configuration of the network "net-SPACE".
func (n *node) confIn(space string, top object) []byte {
	var ipam object
	if space != "" {
		ipam = object{"addressSpace": space}
	}
	return n.conf(ipam, fixture.Merge(object{"name": "net-" + space}, top))
}

// twinOwners returns the pods that have twinAddress in the default space, in blue and in red.
func (c *cluster) twinOwners() []string {
	c.t.Helper()
	pods := make([]string, 3)
	for i, space := range []string{"", "blue", "red"} {
		blocks, err := c.store.Store().Spaces.Open(space).Blocks.List(c.t.Context(), datastore.Query{})
		must(c.t, err)
		for _, e := range blocks {
			if slot, _ := e.Value.Slot(twinAddress); slot.State == block.Allocated {
				pods[i] = slot.Active.Pod
			}
		}
	}
	return pods
}

// awaitTwinOwners waits, because a busy machine may queue a DEL.
func (c *cluster) awaitTwinOwners(when string, want ...string) {
	c.t.Helper()
	fixture.Await(c.t, fmt.Sprintf("%s the owners are %q", when, want), func() bool { return slices.Equal(c.twinOwners(), want) },
		func() string { return fmt.Sprintf("they are %q", c.twinOwners()) })
}

func TestAddressSpaces(t *testing.T) {
	for _, mode := range []string{"direct", "agent"} {
		t.Run(mode, func(t *testing.T) {
			c := newTwins(t)
			n, other := c.node("node-a", nil), c.node("node-b", nil)
			if mode == "agent" {
				n.startAgent()
			}
			pods := map[string]fixture.Sandbox{"": n.pod("a"), "blue": n.pod("b"), "red": n.pod("r")}
			for space, s := range pods {
				n.add(n.confIn(space, nil), s)
			}
			c.awaitTwinOwners("after the ADDs", "a", "b", "r")
			previous := object{"prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": "10.0.0.10/32"}}}}
			n.ok("CHECK", n.confIn("blue", previous), pods["blue"])

			late := other.pod("late")
			other.refused("ADD", other.confIn("red", object{"name": "net-blue"}), late, 7, "network net-blue still has IP addresses in address space blue")
			late = n.pod("later")
			n.refused("ADD", n.confIn("", object{"name": "net-blue"}), late, 7, "network net-blue still has IP addresses in address space blue")
			n.refused("ADD", n.conf(object{"ipv4Pools": []string{"lan-red"}}, nil), late, 7, "pool lan-red: it is in address space red")
			n.refused("ADD", n.confIn("green", nil), late, 7, "address space green has no pool")

			n.ok("DEL", n.confIn("", object{"name": "net-blue"}), pods["blue"]) // The configuration has lost its space.
			c.awaitTwinOwners("after the DEL", "a", "", "r")
			if n.call("CHECK", n.confIn("blue", previous), pods["blue"]).Err() == nil {
				t.Error("CHECK succeeds after the DEL")
			}
			n.ok("GC", n.confIn("red", object{"cni.dev/valid-attachments": []object{}}), fixture.Sandbox{})
			c.awaitTwinOwners("after the GC", "a", "", "")
			if calls := n.log.all(t); mode == "agent" && len(calls) > 0 {
				t.Errorf("%d calls were made in direct mode", len(calls))
			}
			fixture.Await(t, "the journal names the space", func() bool { return strings.Contains(n.readJournal(), `"addressSpace":"red"`) }, n.readJournal)
		})
	}
}

func (n *node) readJournal() string {
	n.t.Helper()
	files, err := filepath.Glob(filepath.Join(n.state(), "history", "*"))
	must(n.t, err)
	var text []byte
	for _, path := range files {
		part, _ := os.ReadFile(path) // The agent may be replacing the file.
		text = append(text, part...)
	}
	return string(text)
}

// The collector releases the address of a deleted pod, and leaves the same address in the other spaces alone.
func TestCollectorInSpaces(t *testing.T) {
	c := newTwins(t)
	c.apply("{apiVersion: ipam.allod.io/v1alpha1, kind: IPAMConfiguration, metadata: {name: default}, spec: {leakGracePeriod: 1s}}")
	n := c.node("node-a", nil)
	pods := map[string]fixture.Sandbox{"": n.pod("a"), "blue": n.pod("b"), "red": n.pod("r")}
	for space, s := range pods {
		n.add(n.confIn(space, nil), s)
		c.runs(s, twinAddress.String())
	}
	c.deletePod(pods["blue"])
	// The collector keeps the addresses of a node that is not Ready.
	_, err := c.core.CoreV1().Nodes().PatchStatus(t.Context(), n.name, []byte(`{"status":{"conditions":[{"type":"Ready","status":"True"}]}}`))
	must(t, err)
	must(t, c.server.ApplyFile(t.Context(), filepath.Join(moduleRoot, "manifests", "rbac", "collector.yaml")))
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, c.server.Kubeconfig(kubeconfig, n.tokenOf("allod-gc")))
	collector, err := fixture.StartMode(filepath.Join(binDir, "allod-agent"), nil, "gc", "--kubeconfig", kubeconfig, "--http-address", "127.0.0.1:0")
	must(t, err)
	defer collector.End(syscall.SIGTERM)
	c.awaitTwinOwners("after the collection", "a", "", "r")
}

// An agent takes over from direct mode in a space, and then needs as few calls there as in the default space.
func TestAgentCallsInASpace(t *testing.T) {
	c := newTwins(t)
	c.patch(v1alpha1.KindPool, "lan-blue", `{"spec":{"ranges":[{"addresses":["10.0.0.10-10.0.0.20"]}]}}`)
	_, err := c.libraryOf("blue").ReconcilePools(t.Context())
	must(t, err)
	c.cached()
	n := c.node("node-a", nil)
	conf, first, web := n.confIn("blue", nil), n.pod("first"), n.pod("web")
	n.add(conf, first)
	a := n.startAgent()
	a.awaitPodsBy(conf)
	n.add(conf, web)
	a.costs("ADD in a space", 0, 1)
	n.ok("DEL", conf, first)
	a.costs("DEL in a space", 0, 1)
}

// The records of a space are lost while the agent is down. Multus's annotation does not name the space, and the
// other pod reports nothing. The ledger has both, and needs no journal.
func TestAgentAdoptsInASpace(t *testing.T) {
	c := newTwins(t)
	n := c.node("node-a", nil)
	web := n.pod("web")
	web.IfName = "net1"
	n.add(n.confIn("blue", nil), web)
	c.runs(web, "192.0.2.1")
	status := mustJSON(t, []object{{"name": "shop/net-blue", "interface": "net1", "ips": []netip.Addr{twinAddress}}})
	patch := mustJSON(t, object{"metadata": object{"annotations": object{"k8s.v1.cni.cncf.io/network-status": string(status)}}})
	_, err := c.core.CoreV1().Pods(web.Namespace).Patch(t.Context(), web.Pod, "application/merge-patch+json", patch, metav1.PatchOptions{})
	must(t, err)
	a := n.startAgent()
	n.add(n.confIn("red", nil), n.pod("other"))
	c.awaitTwinOwners("with a complete record", "", "web", "other")

	loseRecords := func() {
		for _, kind := range []string{v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity} {
			must(t, c.kinds.Resource(v1alpha1.Resource(kind)).DeleteCollection(t.Context(), deleteNow, everything))
		}
	}
	a.kill()
	loseRecords()
	a.start()
	c.awaitTwinOwners("after the loss", "", "web", "other")

	a.kill()
	loseRecords()
	must(t, os.RemoveAll(journal.OfNode(n.state(), "").Dir))
	a.start()
	c.awaitTwinOwners("after the loss, without a journal", "", "web", "other")
	n.ok("DEL", n.confIn("blue", nil), web)
	c.awaitTwinOwners("after the DEL", "", "", "other")
}
