// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/allod/allod/ipam/datastore/kubestore"
)

// call is a call of a replica to the API server.
type call struct {
	kubestore.Right
	path string
	body []byte
	by   string
	at   time.Time
}

func (c call) String() string { return c.Verb + " " + c.Resource }

// isWork is false for the calls about the Lease and the replica's own permissions.
func (c call) isWork() bool { return c.Resource != "leases" && c.Group != "authorization.k8s.io" }

// isWrite reports whether the call is a write for the Services of a spec. Pools, their Events in the
// namespace default, and the probe do not count.
func (c call) isWrite() bool {
	return c.isWork() && !slices.Contains([]string{"get", "list", "watch"}, c.Verb) && !strings.HasPrefix(c.Resource, "ippools") &&
		!strings.Contains(c.path, "/namespaces/default/") && !strings.Contains(c.path, "/namespaces/"+probes+"/")
}

func only(calls []call, keep func(call) bool) []call {
	return slices.DeleteFunc(slices.Clone(calls), func(c call) bool { return !keep(c) })
}

// moment tells when the sender of a write gets SIGKILL.
type moment string

const (
	never  moment = ""
	before moment = "before" // the API server does not get the write
	after  moment = "after"  // the API server has answered, and the sender does not get the answer
)

// traffic records the calls of all replicas, and kills them at writes. Its methods are safe for
// concurrent use.
type traffic struct {
	bytes atomic.Int64 // in the bodies of work, in both directions, as sent

	mu     sync.Mutex
	calls  []call
	choose func(call) moment
	kills  []string // such as "after create ipamblocks"
}

// killAt makes choose decide on each write. nil ends the kills.
func (t *traffic) killAt(choose func(call) moment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.choose = choose
}

func (t *traffic) killed() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.kills)
}

func (t *traffic) since(start time.Time) []call {
	t.mu.Lock()
	defer t.mu.Unlock()
	return only(t.calls, func(c call) bool { return !c.at.Before(start) })
}

// writesSince returns the writes as "verb path".
func (t *traffic) writesSince(start time.Time) (writes []string) {
	for _, c := range only(t.since(start), call.isWrite) {
		writes = append(writes, c.Verb+" "+c.path)
	}
	return writes
}

// note records a call. alive is false if an earlier write has doomed the sender.
func (t *traffic) note(r *replica, c call) (kill moment, alive bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.doomed.Load() {
		return never, false
	}
	c.at = time.Now()
	t.calls = append(t.calls, c)
	if t.choose != nil && c.isWrite() {
		kill = t.choose(c)
	}
	if kill != never {
		r.doomed.Store(true)
		t.kills = append(t.kills, string(kill)+" "+c.String())
	}
	return kill, true
}

func (t *traffic) serve(r *replica, w http.ResponseWriter, request *http.Request, server http.Handler) {
	body, err := io.ReadAll(request.Body)
	if err != nil { // the sender has ended, or has given up
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	request.Body = io.NopCloser(bytes.NewReader(body))
	c := call{Right: kubestore.RightFor(request.Method, request.URL), path: request.URL.Path, body: body, by: r.name}
	switch kill, alive := t.note(r, c); {
	case !alive:
		<-r.Done()
	case kill == before:
		r.End(syscall.SIGKILL)
	case kill == after:
		server.ServeHTTP(httptest.NewRecorder(), request)
		r.End(syscall.SIGKILL)
	case c.isWork():
		t.bytes.Add(int64(len(body)))
		server.ServeHTTP(counted{w, &t.bytes}, request)
	default:
		server.ServeHTTP(w, request)
	}
}

// counted counts the bytes of an answer.
type counted struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (c counted) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.ResponseWriter.Write(p)
}

// Unwrap lets the proxy flush the events of a watch.
func (c counted) Unwrap() http.ResponseWriter { return c.ResponseWriter }
