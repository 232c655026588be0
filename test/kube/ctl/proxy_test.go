// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"

	"k8s.io/client-go/tools/clientcmd"
)

// proxy stands between an operator and the API server. It records the calls and may answer them
// itself.
type proxy struct {
	mu     sync.Mutex
	calls  []string // "verb resource" as RBAC names them
	writes []string // the calls that should store something
	answer func(call string, w http.ResponseWriter, r *http.Request) bool
}

// through returns an operator whose calls go through a proxy. answer, unless nil, may answer a
// call; it then returns true.
func (o *operator) through(answer func(call string, w http.ResponseWriter, r *http.Request) bool) (*operator, *proxy) {
	o.t.Helper()
	p := &proxy{answer: answer}
	front := server.Proxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		call := callOf(r)
		p.mu.Lock()
		p.calls = append(p.calls, call)
		if r.Method != http.MethodGet && !dry(r) {
			p.writes = append(p.writes, call)
		}
		p.mu.Unlock()
		if p.answer == nil || !p.answer(call, w, r) {
			forward.ServeHTTP(w, r)
		}
	})
	o.t.Cleanup(front.Close)
	c, err := clientcmd.LoadFromFile(o.kubeconfig)
	must(o.t, err)
	path := filepath.Join(o.t.TempDir(), "kubeconfig")
	must(o.t, front.Kubeconfig(path, c.AuthInfos["test"].Token))
	return &operator{o.t, path}, p
}

// dry reports whether a request is a dry run. A DELETE says so only in its body.
func dry(r *http.Request) bool {
	if r.Method != http.MethodDelete {
		return r.URL.Query().Get("dryRun") != ""
	}
	text, err := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(text))
	return err == nil && bytes.Contains(text, []byte(`"dryRun":["All"]`))
}

// callOf returns verb and resource of a request, as RBAC names them.
func callOf(r *http.Request) string {
	at := strings.Split(strings.TrimPrefix(r.URL.Path, "/"), "/") // resource, name, subresource
	if at[0] == "apis" {
		at = at[1:] // the group
	}
	at = at[min(2, len(at)):]
	if len(at) > 2 && at[0] == "namespaces" {
		at = at[2:]
	}
	resource := strings.Join(at[:min(1, len(at))], "")
	if len(at) == 3 {
		resource += "/" + at[2]
	}
	verb := map[string]string{
		http.MethodGet: "get", http.MethodPost: "create", http.MethodPut: "update", http.MethodPatch: "patch", http.MethodDelete: "delete",
	}[r.Method]
	if verb == "get" && len(at) == 1 {
		verb = "list"
		if r.URL.Query().Get("watch") != "" {
			verb = "watch"
		}
	}
	if strings.HasPrefix(r.URL.Path, "/apis/"+calicoGroup+"/") {
		resource += "." + calicoGroup
	}
	return verb + " " + resource
}

// calicoGroup is named in a call, because its ippools are not Allod's.
const calicoGroup = "crd.projectcalico.org"

// take returns the calls since the last take. writes are the calls that should store something.
func (p *proxy) take() (calls, writes []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	calls, writes = p.calls, p.writes
	p.calls, p.writes = nil, nil
	return calls, writes
}
