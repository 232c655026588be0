// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// host is a host with an embedded store: its files, and the ipam object that names them.
type host struct {
	*ipam.Client
	dir  string
	ipam map[string]any
}

func newHost(t *testing.T) host {
	t.Helper()
	dir := t.TempDir()
	path := filepath.Join(dir, "ipam.db")
	if err := boltstore.Create(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	store, err := boltstore.OpenStore(t.Context(), path, boltstore.Options{}, kv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("192.0.2.0/24")}}); err != nil {
		t.Fatal(err)
	}
	return host{ipam.New(store, ipam.Options{SoleHost: true}), dir, map[string]any{
		"nodeName": "node-a", "lockFile": filepath.Join(dir, "host.lock"), "socket": filepath.Join(dir, "none"),
		"datastore": map[string]any{"type": "bolt", "path": path, "kubeconfig": filepath.Join(dir, "kubeconfig")},
	}}
}

// held returns the containers with an address.
func (h host) held(t *testing.T) []string {
	t.Helper()
	list, err := h.HostAllocations(t.Context(), "node-a")
	if err != nil {
		t.Fatal(err)
	}
	out := []string{}
	for _, held := range list {
		out = append(out, held.Active.ContainerID)
	}
	return out
}

// container returns env for a container with this ID.
func container(verb, id string) []string { return append(env(verb), "CNI_CONTAINERID="+id) }

// allod serves the embedded store without any other program. The store is configured, or found at its
// default path. If an agentBinary is configured, allod executes it.
func TestEmbeddedStore(t *testing.T) {
	h := newHost(t)
	for _, kind := range []string{"bolt", ""} {
		h.ipam["datastore"].(map[string]any)["type"] = kind
		if kind == "" {
			delete(h.ipam["datastore"].(map[string]any), "type")
		}
		stdin := conf("1.1.0", h.ipam)
		if a := runAllod(t, allod, stdin, env("ADD")); a.exit != 0 || !strings.Contains(a.stdout, `"192.0.2.`) {
			t.Errorf("type %q: ADD: %+v", kind, a)
		}
		if held := h.held(t); len(held) != 1 {
			t.Errorf("type %q: held by %v", kind, held)
		}
		for _, verb := range []string{"STATUS", "DEL", "GC"} {
			if a := runAllod(t, allod, stdin, env(verb)); a.exit != 0 || a.stdout != "" {
				t.Errorf("type %q: %s: %+v", kind, verb, a)
			}
		}
		if held := h.held(t); len(held) != 0 {
			t.Errorf("type %q: held by %v after the DEL", kind, held)
		}
	}
	h.ipam["agentBinary"] = fakeAgent
	if a := runAllod(t, allod, conf("1.1.0", h.ipam), env("ADD")); a.exit != 0 || !strings.Contains(a.stdout, `"stdin":`) {
		t.Errorf("agentBinary was not executed: %+v", a)
	}
}

// If the store has an invalid IPAMConfiguration, an ADD fails with code 7 and the name of the
// field. A DEL still releases its address.
func TestWrongConfiguration(t *testing.T) {
	h := newHost(t)
	stdin := conf("1.1.0", h.ipam)
	if a := runAllod(t, allod, stdin, container("ADD", "c1")); a.exit != 0 {
		t.Fatalf("ADD: %+v", a)
	}
	path := h.ipam["datastore"].(map[string]any)["path"].(string)
	if err := boltstore.New(path, boltstore.Options{}).Update(t.Context(), func(tx kv.Tx) error {
		return tx.Put(kv.Config, "default", []byte(`{"metadata":{"name":"default","uid":"u","resourceVersion":"1"},"spec":{"autoAllocateBlocks":false}}`))
	}); err != nil {
		t.Fatal(err)
	}
	if e := runAllod(t, allod, stdin, container("ADD", "c2")).cniError(t); e.Code != 7 || !strings.Contains(e.Msg, "spec.autoAllocateBlocks: false needs spec.strictAffinity true") {
		t.Errorf("ADD: %+v", e)
	}
	for _, verb := range []string{"STATUS", "DEL"} {
		if a := runAllod(t, allod, stdin, container(verb, "c1")); a.exit != 0 {
			t.Errorf("%s: %+v", verb, a)
		}
	}
	if held := h.held(t); len(held) != 0 {
		t.Errorf("held by %v after the DEL", held)
	}
}

// started starts an ADD. Closing reader has the same effect as a runtime that gives up.
func (h host) started(t *testing.T, id string) (cmd *exec.Cmd, reader io.Closer) {
	t.Helper()
	cmd = exec.CommandContext(t.Context(), allod)
	cmd.Stdin, cmd.Env = strings.NewReader(conf("1.1.0", h.ipam)), container("ADD", id)
	reader, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	return cmd, reader
}

// INV-3: the runtime gives up an ADD, and its DEL ends before the ADD gets the host lock. Then the
// ADD takes no address.
func TestDelBeforeItsAdd(t *testing.T) {
	h := newHost(t)
	lock := serve.HostLock{Path: h.ipam["lockFile"].(string)}
	release, err := lock.Exclusive(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	add, reader := h.started(t, "c1")
	for !opened(t, add.Process.Pid, lock.Path) {
		<-time.After(time.Millisecond)
	}
	reader.Close()
	if _, err := h.Detach(t.Context(), ipam.DetachRequest{Attachment: block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}}); err != nil {
		t.Error(err)
	}
	release()
	if err := add.Wait(); err == nil {
		t.Error("an ADD that nobody waits for has succeeded")
	}
	if held := h.held(t); len(held) != 0 {
		t.Errorf("breaks INV-3: held by %v after their DEL", held)
	}
}

// opened reports whether a process has a file open.
func opened(t *testing.T, pid int, path string) bool {
	t.Helper()
	fds := fmt.Sprintf("/proc/%d/fd", pid)
	list, err := os.ReadDir(fds)
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range list {
		if to, err := os.Readlink(filepath.Join(fds, fd.Name())); err == nil && to == path {
			return true
		}
	}
	return false
}

// INV-3: the runtime gives up an ADD at any moment. After its DEL, no address is allocated. The
// same holds for a DEL that is queued because the store is missing.
func TestAbandonedAdds(t *testing.T) {
	h := newHost(t)
	link := filepath.Join(h.dir, "link.db") // It becomes a second name of the store after the DELs.
	elsewhere := conf("1.1.0", map[string]any{
		"nodeName": "node-a", "lockFile": h.ipam["lockFile"], "datastore": map[string]any{"type": "bolt", "path": link},
	})
	var all sync.WaitGroup
	for i := range 60 {
		all.Go(func() {
			id := fmt.Sprintf("c%d", i)
			add, reader := h.started(t, id)
			<-time.After(rand.N(60 * time.Millisecond))
			reader.Close()
			stdin := conf("1.1.0", h.ipam)
			if i%4 == 0 {
				stdin = elsewhere
			}
			if a := runAllod(t, allod, stdin, container("DEL", id)); a.exit != 0 {
				t.Errorf("DEL: %+v", a)
			}
			_ = add.Wait() // the ADD may have succeeded before
		})
	}
	all.Wait()
	if err := os.Symlink("ipam.db", link); err != nil {
		t.Fatal(err)
	}
	for before := 60; before > 0; { // each DEL also completes queued DELs, until its time is over
		if a := runAllod(t, allod, conf("1.1.0", h.ipam), container("DEL", "last")); a.exit != 0 {
			t.Errorf("DEL: %+v", a)
		}
		left, err := filepath.Glob(filepath.Join(serve.QueueDir(h.dir), "*.json"))
		if err != nil || len(left) >= before {
			t.Fatalf("still queued: %v, %v", left, err)
		}
		before = len(left)
	}
	if held := h.held(t); len(held) != 0 {
		t.Errorf("breaks INV-3: held by %v after their DEL", held)
	}
}

// Multus passes on the interface name of a pod's annotation, and the kubelet copies the error to an Event.
func TestErrorStaysText(t *testing.T) {
	h := newHost(t)
	h.ipam["ipv4Pools"] = []string{"missing"}
	e := runAllod(t, allod, conf("1.1.0", h.ipam), append(env("ADD"), "CNI_IFNAME=a\x1b[2J\u202eb")).cniError(t)
	if !strings.Contains(e.Msg, "ADD a?[2J?b of container") {
		t.Errorf("%q", e.Msg)
	}
}
