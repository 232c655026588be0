// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containernetworking/cni/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// object is a JSON object of a configuration.
type object = fixture.Object

// node is one node of a cluster as its runtime sees it: the plugin, and the installed files.
// Its calls to the API server are logged.
type node struct {
	t          *testing.T
	c          *cluster
	name       string
	dir        string
	kubeconfig string
	log        *callLog
	plugin     fixture.Plugin
}

// node makes a Node object with these labels and installs Allod on it: a kubeconfig with a
// token of the nodes' account that is bound to the Node.
func (c *cluster) node(name string, labels map[string]string) *node {
	c.t.Helper()
	c.nodeObject(name, labels)
	n := c.bareNode(name)
	must(c.t, c.server.Kubeconfig(n.kubeconfig, n.token()))
	return n
}

// bareNode is a node without a kubeconfig.
func (c *cluster) bareNode(name string) *node {
	c.t.Helper()
	dir := c.t.TempDir()
	n := &node{
		t: c.t, c: c, name: name, dir: dir, kubeconfig: filepath.Join(dir, "kubeconfig"),
		log: newCallLog(c.t, filepath.Join(dir, "calls"), rbacFile()),
	}
	n.plugin = fixture.Plugin{Binary: filepath.Join(binDir, "allod"), Env: []string{n.log.env()}}
	return n
}

// token returns a new token of the nodes' account that is bound to the Node.
func (n *node) token() string { return n.tokenOf("allod-node") }

func (n *node) tokenOf(account string) string {
	n.t.Helper()
	token, err := n.c.server.NodeToken(n.t.Context(), "kube-system", account, n.name)
	must(n.t, err)
	return token
}

// in returns the same node for a subtest.
func (n *node) in(t *testing.T) *node {
	sub := *n
	sub.t, sub.c = t, n.c.in(t)
	return &sub
}

// ipam returns the ipam object for this node with the fields of more; nil removes a field. No
// process listens on the socket, so that allod uses direct mode.
func (n *node) ipam(more object) object {
	return fixture.Merge(object{
		"type":      "allod",
		"socket":    filepath.Join(n.dir, "agent.sock"),
		"lockFile":  filepath.Join(n.dir, "host.lock"),
		"stateDir":  n.state(),
		"datastore": object{"type": "kubernetes", "kubeconfig": n.kubeconfig},
	}, more)
}

// conf returns the configuration that a main plugin passes to allod. Unless top says otherwise,
// the main plugin is ipvlan in mode l3 with the mask host, which needs no gateway and can use every address
// of a pool.
func (n *node) conf(ipam, top object) []byte {
	n.t.Helper()
	if top["type"] == nil {
		ipam = fixture.Merge(object{"mask": "host"}, ipam)
	}
	return mustJSON(n.t, fixture.Merge(object{
		"cniVersion": "1.1.0", "name": "k8s-pod-network", "type": "ipvlan", "mode": "l3", "ipam": n.ipam(ipam),
	}, top))
}

// run executes allod, and repeats the call while there was no time for it. Any goroutine may
// call it.
func (n *node) run(verb string, conf []byte, s fixture.Sandbox) (fixture.Answer, error) {
	return n.plugin.RunInTime(n.t.Context(), fixture.Call{Verb: verb, Sandbox: s, Config: conf}, n.state())
}

// once executes allod once.
func (n *node) once(verb string, conf []byte, s fixture.Sandbox) (fixture.Answer, error) {
	return n.plugin.Run(n.t.Context(), fixture.Call{Verb: verb, Sandbox: s, Config: conf})
}

// state returns the node's state directory.
func (n *node) state() string { return filepath.Join(n.dir, "state") }

// call is run for the goroutine of the test.
func (n *node) call(verb string, conf []byte, s fixture.Sandbox) fixture.Answer {
	n.t.Helper()
	a, err := n.run(verb, conf, s)
	must(n.t, err)
	if strings.Contains(string(a.Stderr), "goroutine ") {
		n.t.Errorf("%s %s: the plugin panicked:\n%s", verb, s.Pod, a.Stderr)
	}
	return a
}

// add executes an ADD that must succeed.
func (n *node) add(conf []byte, s fixture.Sandbox) fixture.Result {
	n.t.Helper()
	a := n.call("ADD", conf, s)
	res, err := a.Result()
	if err != nil {
		n.t.Fatalf("ADD %s on %s: %v\nstderr: %s", s.Pod, n.name, err, a.Stderr)
	}
	if len(res.IPs) == 0 {
		n.t.Fatalf("ADD %s: no address in %s", s.Pod, a.Stdout)
	}
	return res
}

// ok executes a verb that must succeed.
func (n *node) ok(verb string, conf []byte, s fixture.Sandbox) {
	n.t.Helper()
	if a := n.call(verb, conf, s); a.Err() != nil {
		n.t.Fatalf("%s %s on %s: %v\nstderr: %s", verb, s.Pod, n.name, a.Err(), a.Stderr)
	}
}

// refused executes a verb that must fail with the CNI error code. The message or the details
// must contain every one of words. refused returns both.
func (n *node) refused(verb string, conf []byte, s fixture.Sandbox, code uint, words ...string) string {
	n.t.Helper()
	return wantRefusal(n.t, verb+" "+s.Pod, n.call(verb, conf, s), code, words...)
}

func wantRefusal(t *testing.T, what string, a fixture.Answer, code uint, words ...string) string {
	t.Helper()
	var e *types.Error
	if !errors.As(a.Err(), &e) {
		t.Errorf("%s: want an error result with code %d, got exit %d: %v\nstdout: %s", what, code, a.Exit, a.Err(), a.Stdout)
		return ""
	}
	text := e.Msg + "\n" + e.Details
	if e.Code != code {
		t.Errorf("%s: code %d, want %d: %s", what, e.Code, code, text)
	}
	wantWords(t, what, text, words...)
	return text
}

func wantWords(t *testing.T, what, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%s: the reason does not say %q:\n%s", what, w, text)
		}
	}
}

// queued returns the reasons in the node's DEL queue, by container ID.
func (n *node) queued() map[string]string {
	n.t.Helper()
	files, err := filepath.Glob(filepath.Join(n.state(), "del", "*.json"))
	must(n.t, err)
	out := map[string]string{}
	for _, path := range files {
		var e struct{ ContainerID, Why string }
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // the DEL was executed meanwhile
		}
		must(n.t, err)
		must(n.t, json.Unmarshal(text, &e))
		out[e.ContainerID] = e.Why
	}
	return out
}

// again returns the next sandbox of the same pod.
func again(s fixture.Sandbox) fixture.Sandbox {
	s.ContainerID = fixture.Digest("after " + s.ContainerID)
	return s
}

func mustJSON(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	must(t, err)
	return text
}

// unmarshalNumbers decodes JSON and keeps its numbers as they are written.
func unmarshalNumbers(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(v)
}
