// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/test/fixture"
)

// Case C6: the agent loses a permission while it runs. Direct mode serves the ADD. /readyz and the
// log name the permission after the first refused call, and no longer when it is back. STATUS does
// not fail.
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
	n.handedOver("ADD", conf, second, "update on ipamblocks")
	ready := func() string { _, body := a.get("/readyz"); return body }
	fixture.Await(t, "/readyz names the right", func() bool { return strings.Contains(ready(), "update on ipamblocks") }, ready)
	fixture.Await(t, "the log has arrived", func() bool { return strings.Contains(a.logged(), "permissions are missing") }, a.logged)
	wantWords(t, "the log", a.logged(), "permissions are missing", "update on ipamblocks")
	n.ok("STATUS", conf, fixture.Sandbox{})
	give()
	fixture.Await(t, "/readyz is well again", func() bool { return ready() == "ok\n" }, ready)
	n.add(conf, second)
	n.ok("DEL", conf, first)
	n.ok("DEL", conf, second)
	fixture.Await(t, "everything is given back", func() bool { return len(c.held()) == 0 }, a.logged)

	a.kill() // an agent that starts without a permission does not become ready, and hands the ADD over
	give = n.withholdFrom("allod-agent", agentRBACFile(), right{"ipam.allod.io", "ippools", "list"})
	defer give()
	a.start()
	fixture.Await(t, "/readyz names the right", func() bool { return strings.Contains(ready(), "list on ippools") }, ready)
	n.handedOver("ADD", conf, second, "direct mode")
	n.ok("STATUS", conf, fixture.Sandbox{})
}

// handedOver executes a verb that must succeed in direct mode, with these words in the plugin's warning.
func (n *node) handedOver(verb string, conf []byte, s fixture.Sandbox, words ...string) {
	n.t.Helper()
	got := n.call(verb, conf, s)
	must(n.t, got.Err())
	wantWords(n.t, "the warning of "+verb, string(got.Stderr), append(words, "hands the request over")...)
}

// Case R12: the API server refuses the agent's token, and accepts that of direct mode. Pods start and
// end. Meanwhile the store loses the record of a running pod, whose address no other pod gets (case D11).
func TestAgentTokenRefused(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.64.0.0/31, blockSize: 31"))
	n := c.node("node-a", nil)
	a := n.newAgent()
	a.log.mayLack = true
	p := a.proxied()
	a.start()
	a.awaitReady()
	conf, first, second := n.conf(nil, nil), n.pod("first"), n.pod("second")
	running := n.add(conf, first).Addrs()[0]

	p.arm(func(_ int, r *http.Request) bool {
		if strings.Contains(r.UserAgent(), "(node)") {
			r.Header.Set("Authorization", "Bearer unknown")
		}
		return false
	})
	n.handedOver("ADD", conf, second, "credential")
	c.counts(2)
	a.verbose("[-] rights: the API server refuses this pod's token")
	n.handedOver("STATUS", conf, fixture.Sandbox{}, "refuses this pod's token")

	found, err := c.library().Locate(t.Context(), running)
	must(t, err)
	_, err = c.library().ReleaseIPs(t.Context(), []ipam.Release{found[0].Release()}) // behind the node's back
	must(t, err)
	n.refused("ADD", n.conf(nil, object{"runtimeConfig": object{"ips": []string{running.String()}}}), n.pod("third"), 11, "a running pod uses it")
	n.handedOver("DEL", conf, second)
	c.counts(0)
	if q := n.queued(); len(q) != 0 {
		t.Errorf("queued: %v, want nothing", q)
	}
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
