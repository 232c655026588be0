// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// call is one line in the log of a process's calls.
type call struct {
	method string
	status int // 0: no answer
	path   string
	query  url.Values
}

// right is one permission of RBAC: a verb on a resource of a group.
type right struct{ group, resource, verb string }

func (r right) String() string {
	return r.verb + " on " + strings.TrimSuffix(r.resource+"."+r.group, ".")
}

// review is the call with which an account asks for its permissions. Every authenticated
// account may do so (system:basic-user), so no manifest grants it.
var review = right{"authorization.k8s.io", "selfsubjectrulesreviews", "create"}

// right returns the permission that the call needs.
func (c call) right() right {
	if c.path == "/livez" { // open to every account too (system:public-info-viewer)
		return review
	}
	parts := strings.Split(strings.Trim(c.path, "/"), "/")
	var r right
	if parts[0] == "apis" {
		r.group, parts = parts[1], parts[3:]
	} else {
		parts = parts[2:] // api/v1
	}
	if len(parts) > 2 && parts[0] == "namespaces" {
		parts = parts[2:]
	}
	r.resource = parts[0]
	if len(parts) > 2 {
		r.resource += "/" + parts[2]
	}
	r.verb = map[string]string{
		http.MethodGet: "get", http.MethodPost: "create", http.MethodPut: "update", http.MethodPatch: "patch", http.MethodDelete: "delete",
	}[c.method]
	switch one := len(parts) > 1; {
	case c.query.Get("watch") == "true":
		r.verb = "watch"
	case c.method == http.MethodGet && !one:
		r.verb = "list"
	case c.method == http.MethodDelete && !one:
		r.verb = "deletecollection"
	}
	return r
}

func parseCall(line string) (call, error) {
	f := strings.Fields(line)
	if len(f) != 3 {
		return call{}, fmt.Errorf("line %q of the call log: want METHOD STATUS PATH", line)
	}
	status, err := strconv.Atoi(f[1])
	if err != nil {
		return call{}, fmt.Errorf("line %q of the call log: %w", line, err)
	}
	u, err := url.ParseRequestURI(f[2])
	if err != nil {
		return call{}, fmt.Errorf("line %q of the call log: %w", line, err)
	}
	return call{method: f[0], status: status, path: u.Path, query: u.Query()}, nil
}

// callLog is the log file of one node's processes.
type callLog struct {
	path string
	rbac string // path of the manifest with the account's permissions

	mu      sync.Mutex
	taken   int       // number of lines that take has returned
	at      time.Time // time of the last take
	slow    bool      // see late
	mayLack bool      // the test removes permissions, so a 403 is no fault
}

// newCallLog makes a log that is checked at the end of the test: the manifest must grant every
// call, and no call may have been refused for a missing permission.
func newCallLog(t *testing.T, path, rbac string) *callLog {
	l := &callLog{path: path, rbac: rbac}
	t.Cleanup(func() {
		granted := rightsOf(t, rbac)
		for _, c := range l.all(t) {
			if r := c.right(); !slices.Contains(granted, r) && r != review {
				t.Errorf("%s %s: the manifest does not grant %s", c.method, c.path, r)
			}
			if c.status == http.StatusForbidden && !l.mayLack {
				t.Errorf("%s %s: forbidden", c.method, c.path)
			}
		}
	})
	return l
}

// env returns the environment variable that names the log.
func (l *callLog) env() string { return "ALLOD_CALL_LOG=" + l.path }

// all reads the whole log.
func (l *callLog) all(t *testing.T) []call {
	t.Helper()
	text, err := os.ReadFile(l.path)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	var calls []call
	for line := range strings.Lines(string(text)) {
		c, err := parseCall(line)
		must(t, err)
		calls = append(calls, c)
	}
	return calls
}

// isForReport reports whether the call is for the NodeReport, which an agent reads and writes at times of its own.
func (c call) isForReport() bool { return c.right().resource == "nodereports" }

// take returns the calls since the last take, without those for the NodeReport.
func (l *callLog) take(t *testing.T) []call {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.all(t)
	news := slices.DeleteFunc(all[l.taken:], call.isForReport)
	l.taken = len(all)
	l.slow = time.Since(l.at) >= shortest && answered(news, 0) > 0
	l.at = time.Now()
	return news
}

// shortest is the shortest time that the product gives a request.
const shortest = 3 * time.Second

// late reports whether a request among the last taken calls may have run out of time. Then it
// was repeated, and the number of calls means nothing.
func (l *callLog) late() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.slow
}

// requests is take without the calls that an agent makes by itself at any time: watches, and
// questions about its permissions.
func (l *callLog) requests(t *testing.T) []call {
	t.Helper()
	return slices.DeleteFunc(slices.Clone(l.take(t)), func(c call) bool {
		return c.right().verb == "watch" || c.right().group == review.group
	})
}

// isRead reports whether a call only reads. A review changes nothing.
func (c call) isRead() bool { return c.method == http.MethodGet || c.right() == review }

func reads(calls []call) int {
	n := 0
	for _, c := range calls {
		if c.isRead() {
			n++
		}
	}
	return n
}

func writes(calls []call) int { return len(calls) - reads(calls) }

// permissions returns the permissions that the calls needed, each once.
func rights(calls []call) []right {
	var out []right
	for _, c := range calls {
		if r := c.right(); !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out
}

// answered returns the number of calls with this status.
func answered(calls []call, status int) int {
	n := 0
	for _, c := range calls {
		if c.status == status {
			n++
		}
	}
	return n
}
