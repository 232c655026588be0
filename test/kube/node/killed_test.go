// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"bytes"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	random "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/test/fixture"
)

// proxy stands between the plugin and the API server. It passes every call on, unless on tells
// it to drop the call.
type proxy struct {
	*httptest.Server

	mu   sync.Mutex
	idle *sync.Cond                               // busy is 0
	busy int                                      // number of calls in progress
	seen int                                      // number of calls since arm
	on   func(n int, r *http.Request) (drop bool) // called before the n-th call, from 1; nil: no call is dropped
	mute func(r *http.Request) bool               // reports whether to hold the answer back; nil: never
}

// proxied makes the node's kubeconfigs use a proxy.
func (n *node) proxied() *proxy {
	n.t.Helper()
	cfg := n.c.server.ConfigFor("")
	transport, err := rest.TransportFor(cfg)
	must(n.t, err)
	target, err := url.Parse(cfg.Host)
	must(n.t, err)
	p := &proxy{}
	p.idle = sync.NewCond(&p.mu)
	on := &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport:    transport,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	p.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		drop := p.begin(r)
		defer p.end()
		if drop {
			panic(http.ErrAbortHandler) // the connection ends
		}
		if p.mutes(r) {
			on.ServeHTTP(httptest.NewRecorder(), r.WithContext(n.t.Context()))
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}
		// The call is carried out even if its sender does not wait for the answer.
		on.ServeHTTP(w, r.WithContext(n.t.Context()))
	}))
	n.t.Cleanup(p.Close)
	n.lead(p.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}))
	return p
}

// lead makes the node's kubeconfigs use another server. A nil ca keeps their certificate
// authority.
func (n *node) lead(server string, ca []byte) {
	n.t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.dir, "*kubeconfig"))
	must(n.t, err)
	for _, path := range paths {
		c, err := clientcmd.LoadFromFile(path)
		must(n.t, err)
		for _, cluster := range c.Clusters {
			if cluster.Server = server; ca != nil {
				cluster.CertificateAuthorityData = ca
			}
		}
		must(n.t, clientcmd.WriteToFile(*c, path))
	}
}

// keep carries out the calls that mute selects, and holds their answers back.
func (p *proxy) keep(mute func(*http.Request) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mute = mute
}

func (p *proxy) mutes(r *http.Request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mute != nil && p.mute(r)
}

func (p *proxy) begin(r *http.Request) (drop bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy++
	p.seen++
	return p.on != nil && p.on(p.seen, r)
}

func (p *proxy) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy--; p.busy == 0 {
		p.idle.Broadcast()
	}
}

// wait returns when no call is in progress.
func (p *proxy) wait() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.busy > 0 {
		p.idle.Wait()
	}
}

// arm calls on before each call from now on.
func (p *proxy) arm(on func(n int, r *http.Request) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen, p.on = 0, on
}

// killedAt executes a verb and kills its process at its k-th call. The call is then dropped or
// carried out. killedAt reports whether the verb made that many calls, whether the call is a
// write, and whether the verb had too little time.
func (n *node) killedAt(p *proxy, verb string, s fixture.Sandbox, k int, drop bool) (went, write, late bool) {
	n.t.Helper()
	call := fixture.Call{Verb: verb, Sandbox: s, Config: n.conf(nil, nil)}
	cmd := n.plugin.Command(n.t.Context(), call)
	var out bytes.Buffer
	cmd.Stdout = &out
	started := make(chan struct{})
	p.arm(func(i int, r *http.Request) bool {
		if i != k {
			return false
		}
		write = r.Method != http.MethodGet
		<-started
		_ = cmd.Process.Kill() // allod has become allod-agent, with the same process ID
		return drop
	})
	must(n.t, cmd.Start())
	close(started)
	_ = cmd.Wait() // ProcessState has the exit status
	p.arm(nil)
	code := cmd.ProcessState.ExitCode()
	return code == -1, write, code != -1 && fixture.OutOfTime(call, fixture.Answer{Exit: code, Stdout: out.Bytes()}, n.state())
}

// The process is killed at every call of three verbs: an ADD that claims a block, an ADD that
// does not, and a DEL. A write at that moment is applied or not. The next ADD of the same
// sandbox gets one address and leaves valid affinities, and DEL releases all addresses.
func TestKilledAtEachCall(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/29, blockSize: 30"))
	n := c.node("node-a", nil)
	p := n.proxied()
	other := c.pod("other", nil)
	for _, step := range []killStep{
		{name: "a cold ADD", verb: "ADD", calls: 12, writes: 4},
		{name: "a warm ADD", verb: "ADD", calls: 8, writes: 1, others: []fixture.Sandbox{other}},
		{name: "a DEL", verb: "DEL", calls: 2, writes: 1, held: true},
	} {
		t.Run(step.name, func(t *testing.T) {
			times := 0
			for k, more := 1, true; more; k++ {
				went, write := n.in(t).killOnce(p, step, k, true)
				if more = went; went {
					times++
				}
				if went && write {
					n.in(t).killOnce(p, step, k, false)
					times++
				}
			}
			t.Attr("figures", fmt.Sprintf("kill -9 at each API call of %s: %d times", step.name, times))
			if times != step.calls+step.writes {
				t.Errorf("killed %d times, want at each of %d calls, and again at the %d writes", times, step.calls, step.writes)
			}
		})
	}
}

// killStep is a verb, with the number of its calls without a kill.
type killStep struct {
	name, verb    string
	calls, writes int
	others        []fixture.Sandbox // sandboxes that have an address before
	held          bool              // the pod itself has an address before
}

func (n *node) killOnce(p *proxy, step killStep, k int, drop bool) (went, write bool) {
	n.t.Helper()
	c, conf := n.c, n.conf(nil, nil)
	s := c.pod("web-"+strings.ToLower(rand.Text()), nil)
	c.releaseAll(n)
	before := step.others
	if step.held {
		before = []fixture.Sandbox{s}
	}
	for _, b := range before {
		n.add(conf, b)
	}
	went, write, late := n.killedAt(p, step.verb, s, k, drop)
	if step.verb == "ADD" {
		n.add(conf, s)
		p.wait()
		c.counts(len(step.others) + 1)
	}
	n.ok("DEL", conf, s)
	c.counts(len(step.others))
	c.settled()
	for _, o := range step.others {
		n.ok("DEL", conf, o)
	}
	if n.t.Failed() {
		n.t.Fatalf("%s, killed at call %d, dropped: %v", step.name, k, drop)
	}
	if late {
		return n.killOnce(p, step, k, drop)
	}
	return went, write
}

// releaseAll releases all affinities of a node.
func (c *cluster) releaseAll(n *node) {
	c.t.Helper()
	lib := c.library()
	must(c.t, lib.ReleaseHostAffinities(c.t.Context(), n.name, true))
	if _, err := lib.CollectBlocks(c.t.Context(), nil, 0); err != nil {
		c.t.Fatal(err)
	}
	if blocks, claims := c.blocks(), c.affinities(); len(blocks)+len(claims) != 0 {
		c.t.Fatalf("left: %d blocks, affinities %v", len(blocks), claims)
	}
}

// ADDs on two nodes are killed at random moments, some before their first call. Some are then
// repeated, and all addresses are released.
func TestKilledAtRandom(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/28, blockSize: 30"))
	nodes := []*node{c.node("node-a", nil), c.node("node-b", nil)}
	var told fixture.Ledger
	first := c.pod("first", nil)
	began := time.Now()
	told.Added(first, nodes[0].add(nodes[0].conf(nil, nil), first).Addrs()...)
	whole := time.Since(began) // duration of an ADD
	var kept, dropped []line
	cut := 0
	for i := range 10 {
		var started []*exec.Cmd
		var round []line
		began = time.Now()
		for _, n := range nodes {
			s := c.pod(fmt.Sprintf("web-%s-%d", n.name, i), nil)
			cmd := n.plugin.Command(t.Context(), fixture.Call{Verb: "ADD", Sandbox: s, Config: n.conf(nil, nil)})
			must(t, cmd.Start())
			timer := time.AfterFunc(random.N(2*whole), func() { _ = cmd.Process.Kill() })
			defer timer.Stop()
			started, round = append(started, cmd), append(round, line{n, s})
		}
		for j, cmd := range started {
			if cmd.Wait() != nil {
				cut++
			} else { // the machine may be less busy now
				whole = min(whole, time.Since(began))
			}
			l := round[j]
			if i%2 == 0 {
				told.Added(l.s, l.n.add(l.n.conf(nil, nil), l.s).Addrs()...)
			}
			switch {
			case i >= 5: // the first half keep their addresses
				told.Ends(l.s)
				l.n.ok("DEL", l.n.conf(nil, nil), l.s)
			case i%2 == 0:
				kept = append(kept, l)
			default:
				dropped = append(dropped, l)
			}
		}
	}
	t.Attr("figures", fmt.Sprintf("kill -9 at random moments: %d of 20 ADDs were cut short", cut))
	if cut == 0 {
		t.Error("no ADD was cut short: nothing was tested")
	}
	for _, l := range dropped {
		l.n.ok("DEL", l.n.conf(nil, nil), l.s)
	}
	c.agrees(&told)
	for _, l := range kept {
		l.n.ok("DEL", l.n.conf(nil, nil), l.s)
	}
	c.counts(1)
	for i, n := range nodes {
		n.add(n.conf(nil, nil), c.pod(fmt.Sprint("last-", i), nil))
	}
	c.counts(3)
	c.settled()
}
