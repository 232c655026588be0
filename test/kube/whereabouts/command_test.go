// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// run is one process of the command, behind a proxy.
type run struct {
	before    func(write string)         // called before each write, unless nil
	killAfter func(writes []string) bool // asked after each write, unless nil

	fixture.Output
	writes []string // method and path
	killed bool
}

// writeOf returns the method and the path of a write, and "" for other calls.
func writeOf(r *http.Request) string {
	if r.Method == http.MethodGet || r.URL.Query().Has("dryRun") || strings.Contains(r.URL.Path, "/selfsubject") {
		return ""
	}
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	if r.Method == http.MethodDelete && bytes.Contains(body, []byte(`"dryRun"`)) {
		return ""
	}
	return r.Method + " " + r.URL.Path
}

// run runs the command. A kill comes after the write is stored, and before its reply.
func (c *cluster) run(r run, flags ...string) run {
	GinkgoHelper()
	ctx, kill := context.WithCancel(c.ctx)
	defer kill()
	ended := make(chan struct{})
	var mu sync.Mutex
	proxy := c.server.Proxy(func(w http.ResponseWriter, request *http.Request, server http.Handler) {
		defer GinkgoRecover()
		write := writeOf(request)
		if write == "" {
			server.ServeHTTP(w, request)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if r.killed {
			return
		}
		if r.writes = append(r.writes, write); r.before != nil {
			r.before(write)
		}
		if r.killed = r.killAfter != nil && r.killAfter(r.writes); !r.killed {
			server.ServeHTTP(w, request)
			return
		}
		server.ServeHTTP(httptest.NewRecorder(), request)
		kill()
		<-ended
	})
	operator := fixture.Agent{Binary: c.operator.Binary, Kubeconfig: c.path("command")}
	Expect(proxy.Kubeconfig(operator.Kubeconfig, c.server.AdminToken())).To(Succeed())
	out, err := operator.Run(ctx, "", append([]string{"migrate", "whereabouts"}, flags...)...)
	close(ended)
	proxy.Close()
	if r.Output = out; r.killed {
		c.kills++
	} else {
		suite.Must(out, err)
	}
	Expect(r.writes).NotTo(ContainElement(ContainSubstring(" /api/v1/")), "the command has changed a pod or a node")
	return r
}

func (c *cluster) mustRun(r run, flags ...string) run {
	GinkgoHelper()
	r = c.run(r, flags...)
	Expect(r.killed || r.Exit == 0).To(BeTrue(), "%s%s", r.Stdout, r.Stderr)
	return r
}

// killAt kills the command after its first write with this method and resource.
func (c *cluster) killAt(method, resource string, flags ...string) {
	GinkgoHelper()
	r := c.mustRun(run{killAfter: func(writes []string) bool { return is(writes[len(writes)-1], method, resource) }}, flags...)
	Expect(r.killed).To(BeTrue(), "no %s of %s among %v", method, resource, r.writes)
	c.judgeOpenSide()
}

func is(write, method, resource string) bool {
	return strings.HasPrefix(write, method+" ") && strings.Contains(write, resource)
}

// killAtEachWrite repeats the command until it succeeds, and kills each process after its first write. If
// a process only repeats the writes of the one before, the next one gets a further write. The full form kills
// only after every so many writes. Pods come and go in between.
func (c *cluster) killAtEachWrite(every int, flags ...string) {
	GinkgoHelper()
	stride := byForm(1, every)
	var last []string
	for kills, n := 0, stride; ; kills++ {
		r := c.mustRun(run{killAfter: func(writes []string) bool { return len(writes) == n }}, flags...)
		if c.judgeOpenSide(); !r.killed {
			Expect(kills).To(BeNumerically(">", 2))
			return
		}
		Expect(kills).To(BeNumerically("<", 200), "the command makes no progress: %v", r.writes)
		if n = stride; len(last) > 0 && slices.Equal(r.writes[:stride], last[:stride]) {
			n = len(r.writes) + 1
		}
		if last = r.writes; kills%5 == 4 {
			c.replaceOne()
		}
	}
}
