// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/allod/allod/test/fixture"
)

// agent is the node agent of one node: `allod-agent node`, with the files of the node.
type agent struct {
	*node
	log  *callLog
	args []string

	mu   sync.Mutex
	runs []*fixture.Mode // every process so far; only the last one may be running
}

// startAgent installs and starts the node's agent and returns when it is ready.
func (n *node) startAgent(args ...string) *agent {
	n.t.Helper()
	a := n.newAgent(args...)
	a.start()
	a.awaitReady()
	return a
}

func (n *node) newAgent(args ...string) *agent {
	n.t.Helper()
	kubeconfig := filepath.Join(n.dir, "agent.kubeconfig")
	must(n.t, n.c.server.Kubeconfig(kubeconfig, n.tokenOf("allod-agent")))
	a := &agent{node: n, log: newCallLog(n.t, filepath.Join(n.dir, "agent-calls"), agentRBACFile())}
	a.args = append([]string{
		"--node-name", n.name, "--kubeconfig", kubeconfig,
		"--socket", filepath.Join(n.dir, "agent.sock"), "--lock-file", filepath.Join(n.dir, "host.lock"),
		"--state-dir", n.state(), "--http-address", "127.0.0.1:0", "--cri-socket", "off", "--log-level", "debug",
	}, args...)
	n.t.Cleanup(func() {
		a.kill()
		if n.t.Failed() {
			n.t.Logf("log of the agent of %s:\n%s", n.name, a.logged())
		}
	})
	return a
}

// start starts a process and returns when it listens.
func (a *agent) start() {
	a.t.Helper()
	run, err := fixture.StartMode(filepath.Join(binDir, "allod-agent"), append(os.Environ(), a.log.env()), "node", a.args...)
	must(a.t, err)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.runs = append(a.runs, run)
}

func (a *agent) all() []*fixture.Mode {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.runs)
}

// process returns the process that was started last.
func (a *agent) process() *fixture.Mode {
	all := a.all()
	return all[len(all)-1]
}

func (a *agent) logged() string {
	var text strings.Builder
	for _, run := range a.all() {
		text.WriteString(run.Log())
	}
	return text.String()
}

// kill kills the agent, if it runs, and waits for its end.
func (a *agent) kill() {
	for _, run := range a.all() {
		run.End(syscall.SIGKILL)
	}
}

// get sends a GET to the agent's HTTP endpoint.
func (a *agent) get(path string) (status int, body string) {
	a.t.Helper()
	status, body, err := a.process().Get(context.WithoutCancel(a.t.Context()), path)
	if err != nil {
		return 0, err.Error()
	}
	return status, body
}

func (a *agent) awaitReady() {
	a.t.Helper()
	must(a.t, a.process().AwaitReady(a.t.Context()))
}

// costs compares the number of calls since the last time, without those for watches.
func (a *agent) costs(what string, wantReads, wantWrites int) {
	a.t.Helper()
	calls := a.log.requests(a.t)
	a.t.Attr("figures", fmt.Sprintf("%s: %d reads, %d writes", what, reads(calls), writes(calls)))
	if !a.log.late() && (reads(calls) != wantReads || writes(calls) != wantWrites) {
		a.t.Errorf("%s: %d reads and %d writes, want %d and %d: %+v", what, reads(calls), writes(calls), wantReads, wantWrites, calls)
	}
}

// TestAgentCalls counts the calls of an ADD and a DEL when the agent has its cache.
func TestAgentCalls(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	a := n.startAgent()
	one, both := n.conf(nil, nil), n.conf(dual, nil)
	n.add(both, n.pod("first"))
	web, two := n.pod("web"), n.pod("two")
	second := c.podOn(n.name, namespace, "second", map[string]string{ipv4Pools: `["v4"]`})
	a.awaitPods()

	res := n.add(one, web)
	a.costs("ADD", 0, 1)
	n.add(one, web)
	a.costs("ADD repeated", 1, 0)
	n.ok("CHECK", n.conf(nil, object{"prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": res.IPs[0].Address.String()}}}}), web)
	a.costs("CHECK", 1, 0)
	n.ok("STATUS", one, fixture.Sandbox{})
	a.costs("STATUS", 0, 0)
	n.add(one, second)
	a.costs("ADD with an annotation", 0, 1)
	second.IfName = "net1"
	n.add(one, second)
	a.costs("ADD of its second interface", 0, 1)
	n.add(both, two)
	a.costs("ADD, dual stack", 0, 2)
	n.ok("DEL", one, web)
	a.costs("DEL", 0, 1)
	n.ok("DEL", both, two)
	a.costs("DEL, dual stack", 0, 2)
	n.ok("DEL", both, two)
	a.costs("DEL again", 0, 0)
	n.ok("DEL", both, n.pod("three"))
	a.costs("DEL of nothing", 1, 0)
	c.counts(4)
	c.settled()
	if direct := n.log.all(t); len(direct) != 0 {
		t.Errorf("%d calls were made in direct mode", len(direct))
	}
}

// pod makes a pod on the node.
func (n *node) pod(name string) fixture.Sandbox {
	n.t.Helper()
	return n.c.podOn(n.name, namespace, name, nil)
}

// awaitPods waits until the agent knows all present pods. It then knows a later pod too, and
// need not read it.
func (a *agent) awaitPods() {
	a.t.Helper()
	a.awaitPodsBy(a.conf(nil, nil))
}

// awaitPodsBy is awaitPods with a configuration that has a free address.
func (a *agent) awaitPodsBy(conf []byte) {
	a.t.Helper()
	last := a.pod("probe")
	fixture.Await(a.t, "the agent knows its pods and their namespace", func() bool {
		a.log.take(a.t)
		a.add(conf, last)
		calls := a.log.take(a.t)
		return !needs(calls, "pods", "get") && !needs(calls, "namespaces", "get")
	}, a.logged)
	a.ok("DEL", conf, last)
	a.log.take(a.t)
}

// When the agent is stopped, it completes the running requests and logs no error. Before that,
// it may log that the API server is slow.
func TestAgentStopsCleanly(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	a := c.node("node-a", nil).startAgent()
	a.add(a.conf(nil, nil), a.pod("web"))
	before := len(a.logged())
	if code := a.process().End(syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if text := a.logged()[before:]; strings.Contains(text, "level=ERROR") || strings.Contains(text, "level=WARN") {
		t.Errorf("it complains:\n%s", text)
	}
}
