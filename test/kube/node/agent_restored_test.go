// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
)

// Case D11: etcd is restored from a backup while a hundred pods run. Half of them got their
// address after the backup. The agent writes these addresses again. It reports one pod whose
// address another node has given out in the meantime.
func TestStoreRestoredUnderRunningPods(t *testing.T) {
	for name, restart := range map[string]bool{"the agent runs on": false, "the agent is started anew": true} {
		t.Run(name, func(t *testing.T) {
			s := servers.Use(t)
			restoredUnderPods(clusterOn(t, s), restart)
		})
	}
}

// conflict is the metric of the alert AllodAddressConflict.
const conflict = "\nipam_address_conflicts 1\n"

func restoredUnderPods(c *cluster, restart bool) {
	const pods = 100
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/24, blockSize: 28"))
	n, other := c.node("node-a", nil), c.node("node-b", nil)
	// A DEL has the name of the network, and the agent must have written the address for this
	// name.
	conf, confDir := n.conf(nil, object{"name": "pods"}), c.t.TempDir()
	must(c.t, os.WriteFile(filepath.Join(confDir, "10-allod.conf"), conf, 0o600))
	a := n.startAgent("--cni-conf-dir", confDir)
	a.log.mayLack = true // an API server that starts does not know its roles yet
	var all []fixture.Sandbox
	for i := range pods {
		all = append(all, n.pod(fmt.Sprint("web-", i)))
	}
	had := map[string]string{} // addresses by container, from the plugin's answers
	add := func(some []fixture.Sandbox) {
		for _, s := range some {
			addr := n.add(conf, s).Addrs()[0].String()
			had[s.ContainerID] = addr
			c.runs(s, addr)
		}
	}
	add(all[:pods/2])
	must(c.t, c.server.Backup(c.t.Context()))
	a.awaitReady()
	add(all[pods/2:])

	stop, goOn := func() { must(c.t, syscall.Kill(a.process().PID(), syscall.SIGSTOP)) }, func() { must(c.t, syscall.Kill(a.process().PID(), syscall.SIGCONT)) }
	if restart {
		stop, goOn = a.kill, a.start
	}
	stop()
	must(c.t, c.server.Restore(c.t.Context()))
	if restart { // the kubelet reports it again
		for _, s := range all {
			c.runs(s, had[s.ContainerID])
		}
	}
	last := all[pods-1]
	thief := c.podOn(other.name, namespace, "thief", map[string]string{"ipam.allod.io/ipAddrs": `["` + had[last.ContainerID] + `"]`})
	other.add(other.conf(nil, nil), thief)
	goOn()

	fixture.Await(c.t, "every address is booked again", func() bool { return len(c.held()) == pods }, func() string {
		return fmt.Sprint(len(c.held()), " addresses are booked")
	})
	fixture.Await(c.t, "the address that was taken is reported", func() bool {
		_, metrics := a.get("/metrics")
		return strings.Contains(metrics, conflict)
	}, a.logged)
	for _, s := range all[:pods-1] {
		n.ok("DEL", conf, s)
	}
	n.ok("DEL", conf, last) // it has no address, and must not release the other pod's
	if left := c.held(); len(left) != 1 || left[netip.MustParseAddr(had[last.ContainerID])] != thief.ContainerID {
		c.t.Errorf("%d addresses are left: %v", len(left), left)
	}
	for _, e := range c.blocks() {
		if e.Value.Affinity == (block.Affinity{}) {
			c.t.Errorf("block %s is nobody's", e.Key)
		}
	}
}

// runs writes an address into the pod's status, as the kubelet does.
func (c *cluster) runs(s fixture.Sandbox, addr string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	_, err := c.core.CoreV1().Pods(s.Namespace).Patch(ctx, s.Pod, "application/merge-patch+json",
		[]byte(`{"status":{"phase":"Running","podIP":"`+addr+`","podIPs":[{"ip":"`+addr+`"}]}}`), metav1.PatchOptions{}, "status")
	must(c.t, err)
}

// Case D11: the agents meet the restored store when its revision is already higher than
// before the restore, and another node has written one of their blocks. So no revision or
// sequence shows the restore. No pod starts. Each agent finds by itself that the addresses of
// its pods are free in the store.
func TestStoreRestoredAndWrittenUnderIdleNodes(t *testing.T) {
	c := newParallelCluster(t)
	s := c.server
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/24, blockSize: 28"))
	const each = 4
	var agents []*agent
	had := map[netip.Addr]string{} // container by address
	add := func(a *agent, name string) {
		pod := a.pod(a.name + name)
		had[a.add(a.conf(nil, nil), pod).Addrs()[0]] = pod.ContainerID
	}
	for _, name := range []string{"node-a", "node-b"} {
		a := c.node(name, nil).startAgent()
		a.log.mayLack = true // an API server that starts does not know its roles yet
		add(a, "-before")
		agents = append(agents, a)
	}
	must(t, s.Backup(t.Context()))
	for _, a := range agents {
		a.awaitReady()
		for i := range each {
			add(a, fmt.Sprint("-after-", i))
		}
	}
	for _, a := range agents {
		must(t, syscall.Kill(a.process().PID(), syscall.SIGSTOP))
	}
	must(t, s.RestoreAndCatchUp(t.Context()))
	var free netip.Addr // in a block of node-a
	for _, e := range c.blocks() {
		if e.Value.Affinity == block.Host("node-a") {
			free = e.Value.Addr(e.Value.Size() - 1)
		}
	}
	other := c.node("node-c", nil)
	borrower := c.podOn(other.name, namespace, "borrower", map[string]string{"ipam.allod.io/ipAddrs": `["` + free.String() + `"]`})
	had[other.add(other.conf(nil, nil), borrower).Addrs()[0]] = borrower.ContainerID
	goesOn := time.Now().Truncate(time.Second)
	for _, a := range agents {
		must(t, syscall.Kill(a.process().PID(), syscall.SIGCONT))
	}
	// An operator waits for this, as docs/recovery.md says.
	for _, a := range agents {
		fixture.Await(t, a.name+" has compared", func() bool { return !a.compared().Before(goesOn) }, a.logged)
		a.awaitReady()
	}
	if held := c.held(); !maps.Equal(held, had) {
		t.Errorf("%d of %d addresses are booked: %v, want %v\n%s", len(held), len(had), held, had, agents[0].logged())
	}
}

var blocksRead = regexp.MustCompile(`(?m)^ipam_node_blocks_read_timestamp_seconds (.*)$`)

// compared returns the time of the agent's last comparison of its node's blocks, from its
// metrics.
func (a *agent) compared() time.Time {
	a.t.Helper()
	_, metrics := a.get("/metrics")
	value := blocksRead.FindStringSubmatch(metrics)
	if value == nil {
		return time.Time{}
	}
	seconds, err := strconv.ParseFloat(value[1], 64)
	must(a.t, err)
	return time.Unix(int64(seconds), 0)
}
