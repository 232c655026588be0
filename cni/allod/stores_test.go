// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/serve"
)

// call runs a verb that must succeed. more is added to the environment.
func (h host) call(t *testing.T, verb, id string, more ...string) {
	t.Helper()
	if a := runAllod(t, allod, conf("1.1.0", h.ipam), append(container(verb, id), more...)); a.exit != 0 {
		t.Fatalf("%s %s: %+v", verb, id, a)
	}
}

// queueDel makes the DEL of a container wait in the queue, and returns the file of the entry.
func (h host) queueDel(t *testing.T, id string) string {
	t.Helper()
	store := filepath.Join(h.dir, "ipam.db")
	if err := os.Rename(store, store+".away"); err != nil {
		t.Fatal(err)
	}
	h.call(t, "DEL", id)
	if err := os.Rename(store+".away", store); err != nil {
		t.Fatal(err)
	}
	files := h.queued(t)
	if len(files) != 1 {
		t.Fatalf("queued: %v", files)
	}
	return files[0]
}

func (h host) queued(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(serve.QueueDir(h.dir), "*.json"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// editEntry sets fields of a queued DEL.
func editEntry(t *testing.T, file string, fields map[string]any) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var entry map[string]any
	if err := json.Unmarshal(text, &entry); err != nil {
		t.Fatal(err)
	}
	for name, value := range fields {
		entry[name] = value
	}
	if text, err = json.Marshal(entry); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestQueuedDelReachesItsOwnStore(t *testing.T) {
	for name, tt := range map[string]struct {
		edit       map[string]any
		agentTakes bool
	}{
		"of this version":                    {},
		"of an older version":                {edit: map[string]any{"stores": nil}},
		"of an older version, with no trace": {edit: map[string]any{"stores": nil, "why": "the host lock is taken"}, agentTakes: true},
	} {
		t.Run(name, func(t *testing.T) {
			one, two := newHost(t), newHost(t)
			two.ipam["stateDir"] = one.dir
			one.call(t, "ADD", "c1")
			editEntry(t, one.queueDel(t, "c1"), tt.edit)

			agent := delqueue.New(serve.QueueDir(one.dir), "node-a", slog.New(slog.DiscardHandler))
			if has, err := agent.Has(agentapi.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}); err != nil || has != tt.agentTakes {
				t.Errorf("the node agent takes the DEL: %t, %v", has, err)
			}
			two.call(t, "DEL", "c2") // Each DEL also completes the queued ones.
			one.call(t, "DEL", "c3")
			if held, queued := one.held(t), one.queued(t); len(held)+len(queued) > 0 {
				t.Errorf("breaks INV-3: held by %v, queued: %v", held, queued)
			}
		})
	}
}

// An embedded store drops an older version's DEL of an attachment that it does not know only if the
// DEL is old, and is not known to be for a cluster.
func TestOlderDelOfNoStore(t *testing.T) {
	longAgo := time.Now().Add(-48 * time.Hour)
	for node, wantQueued := range map[string]int{"": 0, "node-a": 1} {
		h := newHost(t)
		editEntry(t, h.queueDel(t, "c1"), map[string]any{"stores": nil, "why": "", "queued": longAgo, "node": node})
		h.call(t, "DEL", "c2")
		if queued := h.queued(t); len(queued) != wantQueued {
			t.Errorf("node %q: queued: %v", node, queued)
		}
	}
}

// A host with an embedded store has become a node, and its networks name no store.
func TestEmbeddedStoreBesideAnAgent(t *testing.T) {
	const podman = "CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAME=web"
	h, agent := newHost(t), &recorder{}
	delete(h.ipam["datastore"].(map[string]any), "type")
	h.call(t, "ADD", "old", podman)
	h.call(t, "ADD", "old-pod")
	h.ipam["socket"] = serveAgent(t, agent)
	for _, step := range []struct {
		verb, id, args string
		toAgent        bool
		held           []string
	}{
		{"DEL", "old", podman, false, []string{"old-pod"}},
		{"DEL", "old-pod", "", true, nil},
		{"ADD", "new", podman, false, []string{"new"}},
		{"ADD", "pod", "", true, []string{"new"}},
		{"CHECK", "pod", "", true, []string{"new"}},
		{"DEL", "pod", "CNI_ARGS=", true, []string{"new"}},
		{"GC", "", "", true, nil},
	} {
		agent.got = nil
		h.call(t, step.verb, step.id, step.args)
		if held := h.held(t); (agent.got != nil) != step.toAgent || !slices.Equal(held, step.held) {
			t.Errorf("%s %s: the agent got %v, and the embedded store has %v", step.verb, step.id, agent.got, held)
		}
	}
}
