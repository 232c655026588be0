// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/test/fixture"
)

// Case C6: the agent loses a permission while it runs. The ADD, /readyz and the log name it
// after the first refused call, and no longer when the permission is back. STATUS does not
// fail.
func TestAgentLosesARight(t *testing.T) {
	t.Cleanup(func() { must(t, shared.ApplyFile(context.Background(), agentRBACFile())) })
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	a := n.startAgent()
	a.log.mayLack = true
	conf, first, second := n.conf(nil, nil), n.pod("first"), n.pod("second")
	n.add(conf, first)
	give := n.withholdFrom("allod-agent", agentRBACFile(), right{"ipam.allod.io", "ipamblocks", "update"})
	n.refused("ADD", conf, second, 11, "update on ipamblocks")
	ready := func() string { _, body := a.get("/readyz"); return body }
	fixture.Await(t, "/readyz names the right", func() bool { return strings.Contains(ready(), "update on ipamblocks") }, ready)
	fixture.Await(t, "the log has arrived", func() bool { return strings.Contains(a.logged(), "rights are missing") }, a.logged)
	wantWords(t, "the log", a.logged(), "rights are missing", "update on ipamblocks")
	n.ok("STATUS", conf, fixture.Sandbox{})
	give()
	fixture.Await(t, "/readyz is well again", func() bool { return ready() == "ok\n" }, ready)
	n.add(conf, second)
	n.ok("DEL", conf, first)
	n.ok("DEL", conf, second)
	fixture.Await(t, "everything is given back", func() bool { return len(c.held()) == 0 }, a.logged)

	a.kill() // an agent that starts without a permission does not become ready, and the ADD names the permission
	give = n.withholdFrom("allod-agent", agentRBACFile(), right{"ipam.allod.io", "ippools", "list"})
	defer give()
	a.start()
	n.refused("ADD", conf, second, 11, "list on ippools")
	n.ok("STATUS", conf, fixture.Sandbox{})
}

// A node that does not exist gets no addresses, and the agent gives the reason.
func TestAgentOfNoNode(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	unbound := filepath.Join(n.dir, "admin.kubeconfig")
	must(t, c.server.Kubeconfig(unbound, c.server.AdminToken()))
	a := n.newAgent("--node-name", "node-x", "--kubeconfig", unbound)
	a.start()
	fixture.Await(t, "the agent names the node", func() bool {
		_, body := a.get("/readyz")
		return strings.Contains(body, "node node-x") && strings.Contains(body, "node-name")
	}, a.logged)
	n.refused("ADD", n.conf(nil, nil), n.pod("web"), 11, "node-x")
}
