// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// contender is one way to give the pods of a node their addresses. Before the first measurement
// it has 256 addresses, of which every other one is taken.
type contender struct {
	name   string
	plugin fixture.Plugin
	config []byte
	state  string // state directory of the node
	pods   []fixture.Sandbox
	user   string          // its user name on the API server
	line   *apiserver.Line // its connection to the API server; nil: it needs none
}

// object is a JSON object of a configuration.
type object = fixture.Object

func encode(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// network returns the configuration that a main plugin passes to its IPAM plugin.
func network(t *testing.T, ipam object) []byte {
	t.Helper()
	return encode(t, object{"cniVersion": "1.0.0", "name": "k8s-pod-network", "type": "macvlan", "ipam": ipam})
}

// allod is Allod on a node of its own, with an agent or in direct mode.
type allod struct {
	contender
	c     *cluster
	bin   string // the directory of its programs
	dir   string
	node  string
	agent *fixture.Mode // nil: direct mode
}

// ipam returns the ipam object of the configuration with the fields of more.
func (a *allod) ipam(more object) []byte {
	a.c.Helper()
	return network(a.c.T, fixture.Merge(object{
		"type": "allod", "socket": filepath.Join(a.dir, "agent.sock"), "lockFile": filepath.Join(a.dir, "host.lock"),
		"stateDir":    a.state,
		"probe":       false, // the other plugins have none
		"agentBinary": filepath.Join(a.bin, "allod-agent"),
		"datastore":   object{"type": "kubernetes", "kubeconfig": filepath.Join(a.dir, "kubeconfig")},
	}, more))
}

// allod makes a node and installs Allod on it. It does not start an agent; start does.
func (c *cluster) allod(name, node, account string) *allod {
	c.Helper()
	a := &allod{c: c, bin: programs.Bin, dir: c.TempDir(), node: node}
	a.contender = contender{
		name: name, line: openLine(c.T), user: "system:serviceaccount:kube-system:" + account, state: filepath.Join(a.dir, "state"),
		plugin: fixture.Plugin{Binary: filepath.Join(programs.Bin, "allod")},
	}
	c.must(a.line.Kubeconfig(filepath.Join(a.dir, "kubeconfig"), c.node(node, account)))
	a.config = a.ipam(nil)
	return a
}

// usePrograms replaces the node's programs with those in the directory bin.
func (a *allod) usePrograms(bin string) {
	a.bin, a.plugin.Binary = bin, filepath.Join(bin, "allod")
	a.config = a.ipam(nil)
}

// start starts the node's agent and returns when it is ready.
func (a *allod) start() {
	a.c.Helper()
	agent, err := fixture.StartMode(filepath.Join(a.bin, "allod-agent"), []string{}, "node",
		"--node-name", a.node, "--kubeconfig", filepath.Join(a.dir, "kubeconfig"), "--socket", filepath.Join(a.dir, "agent.sock"),
		"--lock-file", filepath.Join(a.dir, "host.lock"), "--state-dir", a.state,
		"--http-address", "127.0.0.1:0", "--cri-socket", "off", "--pprof")
	a.c.must(err)
	a.c.Cleanup(func() {
		agent.End(syscall.SIGKILL)
		if a.c.Failed() {
			a.c.Logf("log of the agent of %s:\n%s", a.node, agent.Log())
		}
	})
	a.c.must(agent.AwaitReady(a.c.Context()))
	a.agent = agent
}

// hostLocal is the reference plugin for one node: a file for each address.
func hostLocal(t *testing.T, pods []fixture.Sandbox) *contender {
	t.Helper()
	dir := t.TempDir()
	taken := filepath.Join(dir, "k8s-pod-network")
	if err := os.Mkdir(taken, 0o755); err != nil {
		t.Fatal(err)
	}
	for i := 3; i < 256; i += 2 {
		text := fmt.Sprintf("%s\r\neth0", fixture.Digest(strconv.Itoa(i)))
		if err := os.WriteFile(filepath.Join(taken, fmt.Sprintf("10.201.0.%d", i)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return &contender{
		name: "host-local", pods: pods, plugin: fixture.Plugin{Binary: filepath.Join(programs.Plugins, "host-local")},
		config: network(t, object{"type": "host-local", "dataDir": dir, "ranges": [][]object{{{"subnet": "10.201.0.0/24"}}}}),
	}
}

// whereabouts is an established plugin that keeps its addresses on the API server. It is
// installed as its manifest does it.
func whereabouts(t *testing.T, binary, node string, pods []fixture.Sandbox) *contender {
	t.Helper()
	c := &contender{name: "whereabouts", pods: pods, plugin: fixture.Plugin{Binary: binary}, line: openLine(t)}
	if err := server.ApplyFile(t.Context(), filepath.Join(filepath.Dir(binary), "..", "crds")); err != nil {
		t.Fatal(err)
	}
	taken := object{}
	for i := 1; i < 256; i += 2 {
		taken[strconv.Itoa(i)] = object{"id": fixture.Digest(strconv.Itoa(i)), "podref": "shop/web-7d4b9c6f5d-abcde", "ifname": "eth0"}
	}
	pool := encode(t, object{
		"apiVersion": "whereabouts.cni.cncf.io/v1alpha1", "kind": "IPPool",
		"metadata": object{"name": "10.202.0.0-24", "namespace": "kube-system"},
		"spec":     object{"range": "10.202.0.0/24", "allocations": taken},
	})
	if err := server.Apply(t.Context(), append([]byte(whereaboutsAccount), pool...)); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	kubeconfig, settings := filepath.Join(dir, "kubeconfig"), filepath.Join(dir, "whereabouts.conf")
	token, err := server.NodeToken(t.Context(), "kube-system", "whereabouts", node)
	if err != nil {
		t.Fatal(err)
	}
	text := encode(t, object{"datastore": "kubernetes", "kubernetes": object{"kubeconfig": kubeconfig}})
	if err := errors.Join(c.line.Kubeconfig(kubeconfig, token), os.WriteFile(settings, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	c.user = "system:serviceaccount:kube-system:whereabouts"
	c.config = network(t, object{"type": "whereabouts", "range": "10.202.0.0/24", "configuration_path": settings})
	return c
}

// whereaboutsAccount has the permissions of its daemonset-install.yaml that the plugin uses.
const whereaboutsAccount = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: whereabouts, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: whereabouts-cni}
rules:
- {apiGroups: [whereabouts.cni.cncf.io], resources: [ippools, overlappingrangeipreservations, nodeslicepools], verbs: ["*"]}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: ["*"]}
- {apiGroups: [""], resources: [pods, nodes], verbs: [get, list, watch]}
- {apiGroups: ["", events.k8s.io], resources: [events], verbs: [create, patch, update, get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: whereabouts}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: whereabouts-cni}
subjects: [{kind: ServiceAccount, name: whereabouts, namespace: kube-system}]
---
`

// cost has the calls of a contender to the API server, and their bytes.
type cost struct {
	reads, writes int
	conflicts     int            // writes that the API server has refused with 409
	byKind        map[string]int // the calls by verb and resource
	bytes         int64
	writing       time.Duration // the API server's time for the writes
}

// spent returns the contender's cost while do ran, from the audit log and the bytes on its
// connection. Watches do not count, because they always run.
func (c *contender) spent(t *testing.T, do func()) cost {
	t.Helper()
	if c.line == nil {
		do()
		return cost{}
	}
	c.calls(t)
	before := c.line.Bytes()
	do()
	all := c.calls(t)
	all.bytes = c.line.Bytes() - before
	return all
}

func (c *contender) calls(t *testing.T) (n cost) {
	t.Helper()
	all, err := audit.Take()
	if err != nil {
		t.Fatal(err)
	}
	n.byKind = map[string]int{}
	for _, call := range all {
		switch {
		case call.User.Username != c.user, call.Verb == "watch", strings.Contains(call.URI, "/selfsubject"):
			continue
		case call.Verb == "get", call.Verb == "list":
			n.reads++
		default:
			n.writes++
			if call.ResponseStatus.Code == http.StatusConflict {
				n.conflicts++
			}
			n.writing += call.Ended.Sub(call.Began)
		}
		n.byKind[call.Verb+" "+call.ObjectRef.Resource]++
	}
	return n
}
