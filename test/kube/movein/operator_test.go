// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
)

// admin returns the commands with an administrator's account.
func (c *cluster) admin() fixture.Agent {
	GinkgoHelper()
	a := fixture.Agent{Binary: c.Operator.Binary, Kubeconfig: filepath.Join(filepath.Dir(c.Operator.Kubeconfig), "admin")}
	Expect(c.Server.Kubeconfig(a.Kubeconfig, c.Server.AdminToken())).To(Succeed())
	return a
}

// migrate runs a command that must succeed, and returns its output.
func (c *cluster) migrate(args ...string) string {
	GinkgoHelper()
	out := must(c.admin().Must(c.ctx, "", append([]string{"migrate"}, args...)...))
	GinkgoWriter.Printf("migrate %s:\n%s", strings.Join(args, " "), out)
	return out
}

// refused runs a command that must fail, and returns all its output.
func (c *cluster) refused(args ...string) string {
	GinkgoHelper()
	out := must(c.admin().Run(c.ctx, "", append([]string{"migrate"}, args...)...))
	Expect(out.Exit).To(Equal(1), "%+v", out)
	GinkgoWriter.Printf("migrate %s:\n%s%s", strings.Join(args, " "), out.Stdout, out.Stderr)
	return out.Stdout + out.Stderr
}

// states returns the state of each node, from "migrate status".
func (c *cluster) states(source string) (states []string) {
	GinkgoHelper()
	var list struct {
		Moves []struct{ Parts []struct{ State string } }
	}
	Expect(json.Unmarshal([]byte(must(c.admin().Must(c.ctx, "", "migrate", "status", source, "-o", "json"))), &list)).To(Succeed())
	for _, p := range list.Moves[0].Parts {
		states = append(states, p.State)
	}
	return states
}

// writesOf runs a command through a proxy. after gets each write to the API server when the server has
// answered it, and returns true to kill the command before it gets the answer.
func (c *cluster) writesOf(args []string, after func(write string) (kill bool)) (output string, err error) {
	GinkgoHelper()
	var log fixture.Log
	var mu sync.Mutex // guards the start of cmd, and after
	kubeconfig := filepath.Join(filepath.Dir(c.Operator.Kubeconfig), "proxy")
	cmd := exec.CommandContext(c.ctx, c.Operator.Binary, append(slices.Clone(args), "--kubeconfig", kubeconfig)...)
	cmd.Stdout, cmd.Stderr = &log, &log
	proxy := c.Server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodGet || r.URL.Query().Has("dryRun") || strings.HasSuffix(r.URL.Path, "/subjectaccessreviews") {
			server.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body) // the command may be dead
		r.Body = io.NopCloser(bytes.NewReader(body))
		answer := httptest.NewRecorder()
		server.ServeHTTP(answer, r)
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodDelete {
			body = nil
		}
		if after(r.Method + " " + r.URL.Path + " " + string(body)) {
			_ = cmd.Process.Kill()
			return
		}
		w.Header().Set("Content-Type", answer.Header().Get("Content-Type"))
		w.WriteHeader(answer.Code)
		_, _ = w.Write(answer.Body.Bytes())
	})
	defer proxy.Close()
	Expect(proxy.Kubeconfig(kubeconfig, c.Server.AdminToken())).To(Succeed())
	mu.Lock()
	err = cmd.Start()
	mu.Unlock()
	Expect(err).NotTo(HaveOccurred())
	err = cmd.Wait()
	return log.String(), err
}

// The parts in which a repeated write differs, and those in which the writes for two nodes differ.
var (
	repetition = regexp.MustCompile(`(/allod-[a-z-]+)-[a-z0-9]{5} |"resourceVersion":"\d+"|"uid":"[^"]*"|\d{4}-\d\d-\d\dT[0-9:.]+Z|\d{6,}|"managedFields":\[.*?\],"name"`)
	anyNode    = regexp.MustCompile(`node-[a-z]|[\d\x00-\x1f]|\x{fffd}`)
)

// interrupted runs a command again and again until it succeeds (case X4). Each run is killed after the first
// write that no earlier run was killed at: to the API server, or of a task on a node. The short form kills
// the tasks of node-b only, and takes equal writes for two nodes as one. between is called after each kill.
func (c *cluster) interrupted(between func(), args ...string) (kills int) {
	GinkgoHelper()
	breaks := func(n *node) bool { return *exhaustive || n.Name == "node-b" }
	c.breaks.Store(&breaks)
	defer c.breaks.Store(nil)
	seen := map[string]bool{}
	for ; ; kills++ {
		killed := false
		out, err := c.writesOf(append([]string{"migrate"}, args...), func(write string) bool {
			write = repetition.ReplaceAllString(write, "$1")
			if !*exhaustive || strings.Contains(write, "probe") { // its targets change
				write = anyNode.ReplaceAllString(write, "")
			}
			if !killed && !seen[write] {
				killed, seen[write] = true, true
			}
			return killed
		})
		GinkgoWriter.Printf("run %d of migrate %s: %v\n%s", kills+1, strings.Join(args, " "), err, out)
		if err == nil {
			return kills
		}
		if !killed {
			Expect(out).To(ContainSubstring("exit code 141"), "the command has failed by itself")
		}
		Expect(kills).To(BeNumerically("<", byForm(100, 600)), "the command makes no progress")
		between()
	}
}

// changesOf returns the writes of a command that succeeds, except those of its own pods.
func (c *cluster) changesOf(args ...string) (writes []string) {
	GinkgoHelper()
	out, err := c.writesOf(args, func(write string) bool {
		if !strings.Contains(write, "/pods") {
			writes = append(writes, write)
		}
		return false
	})
	Expect(err).NotTo(HaveOccurred(), out)
	return writes
}

// leases returns host-local's files of a node as allocations.
func (n *node) leases(network string) (held []fixture.Allocation) {
	entries, _ := os.ReadDir(n.path("networks", network))
	for _, e := range entries {
		if a, err := netip.ParseAddr(e.Name()); err == nil {
			text, _ := os.ReadFile(n.path("networks", network, e.Name())) // a task may just have removed it
			id, ifName, _ := strings.Cut(strings.TrimSpace(string(text)), "\r\n")
			held = append(held, fixture.Allocation{Address: a, State: fixture.Allocated, ContainerID: id, IfName: ifName})
		}
	}
	return held
}

// faults compares the ledger with the allocator that serves each node, or served it last. It waits until
// no task runs.
func (c *cluster) faults(network string) fixture.Faults {
	GinkgoHelper()
	Eventually(func() (running int) {
		return len(must(c.Core.CoreV1().Pods("").List(c.ctx, metav1.ListOptions{LabelSelector: ofMoves, FieldSelector: "status.phase=Pending,spec.hostNetwork=true"})).Items)
	}).Should(BeZero())
	c.quiet.Lock()
	defer c.quiet.Unlock()
	var held []fixture.Allocation
	stored := must(c.Operator.Allocations(c.ctx))
	for _, n := range c.nodes {
		last, err := os.Stat(n.path("networks", network, "last_reserved_ip.0"))
		if err != nil || !last.IsDir() {
			Expect(filepath.Glob(n.path("*-moved.conflist"))).To(BeEmpty(), "both allocators serve %s, which breaks INV-1", n.Name)
			held = append(held, n.leases(network)...)
			continue
		}
		for _, h := range stored {
			if h.Node == n.Name && h.Type == "workload" {
				held = append(held, h)
			}
		}
	}
	return c.ledger.Judge(held)
}

// isSafe checks INV-1 and INV-2. A record may outlive its pod until the next command.
func (c *cluster) isSafe(network string) {
	GinkgoHelper()
	f := c.faults(network)
	f.Leaks = nil
	Expect(f.Err()).To(Succeed())
}

// isClean checks INV-1 to INV-3.
func (c *cluster) isClean(network string) {
	GinkgoHelper()
	c.isSafe(network)
	Eventually(func() error { return c.faults(network).Err() }).Should(Succeed()) // a DEL can be queued
}
