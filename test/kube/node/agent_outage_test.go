// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// line gives the programs of the node a separate connection to the API server. It must be
// called before the agent starts.
func (n *node) line() *fixture.Line {
	n.t.Helper()
	server, err := url.Parse(n.c.server.Config().Host)
	must(n.t, err)
	l, err := fixture.NewLine(n.t.Context(), server.Host)
	must(n.t, err)
	n.t.Cleanup(l.Close)
	n.lead("https://"+l.Addr, nil)
	return l
}

// Cases R12 and R13, INV-10: the API server is gone, or accepts connections and does not
// answer. Within ten seconds an ADD is refused, to be tried again, and a DEL succeeds. This
// holds with an agent and without one. When the server is back, all programs recover by
// themselves, and the next agent executes the DELs that were queued without an agent.
func TestOutage(t *testing.T) {
	server := newParallelCluster(t).server
	for _, name := range []string{"killed", "silent"} {
		t.Run(name, func(t *testing.T) {
			c := clusterOn(t, server)
			c.empty()
			c.pools(dualPools)
			with, without := c.node("with", nil).newAgent(), c.node("without", nil).newAgent()
			lines := []*fixture.Line{with.line(), without.line()}
			with.start()
			with.awaitReady()
			o := &outage{
				nodes: []*agent{with, without},
				begin: server.Kill, end: func() { must(t, server.Restart(t.Context())) },
			}
			if name == "silent" {
				o.begin = func() { lines[0].Die(); lines[1].Die() }
				o.end = func() { lines[0].Revive(); lines[1].Revive() }
			}
			o.run(c)
		})
	}
}

// outage is an outage of the API server for some nodes. The first node has a running agent.
type outage struct {
	nodes      []*agent
	begin, end func()
	told       fixture.Ledger
}

func (o *outage) run(c *cluster) {
	stays, goes, comes := map[string]fixture.Sandbox{}, map[string]fixture.Sandbox{}, map[string]fixture.Sandbox{}
	for _, a := range o.nodes {
		a.node.log.mayLack, a.log.mayLack = true, true // an API server that starts refuses every request
		stays[a.name] = a.pod("stays-" + a.name)
		goes[a.name], comes[a.name] = a.pod("goes-"+a.name), a.pod("comes-"+a.name)
		for _, s := range []fixture.Sandbox{stays[a.name], goes[a.name]} {
			o.told.Added(s, a.add(a.conf(dual, nil), s).Addrs()...)
		}
	}
	running := o.nodes[0]
	const released, refused = `ipam_release_duration_seconds_count{result="unavailable"}`, `ipam_assign_duration_seconds_count{result="unavailable"}`
	running.awaitPodsBy(running.conf(dual, nil))
	before := running.metrics(released, refused)
	o.begin()
	c.t.Run("meanwhile", func(t *testing.T) {
		// With t.Parallel these subtests would queue behind other tests, and prolong the outage.
		var wg sync.WaitGroup
		for _, a := range o.nodes {
			wg.Go(func() {
				t.Run(a.name, func(t *testing.T) { o.meanwhile(a.in(t), goes[a.name], comes[a.name]) })
			})
		}
		t.Run("the agent answers a repeated ADD", func(t *testing.T) { running.in(t).within("ADD", stays[running.name], 0) })
		wg.Wait()
	})
	if now := running.metrics(released, refused, "ipam_del_queue_length"); now[0] != before[0]+1 || now[1] != before[1]+2 || now[2] != 1 {
		c.t.Errorf("the metrics count %v DELs and ADDs, %v before, and a queue of %v; want 1 and 2 more, and 1", now[:2], before, now[2])
	}
	o.end()

	for _, a := range o.nodes {
		if a != running {
			a.start()
		}
		a.awaitDrained()
	}
	// A refused ADD may have written an address. It stays until the next ADD of the sandbox, or
	// its DEL.
	for addr, id := range c.held() {
		for _, a := range o.nodes {
			if id == goes[a.name].ContainerID {
				c.t.Errorf("the queued DEL of %s has left %s", goes[a.name].Pod, addr)
			}
		}
	}
	for _, a := range o.nodes {
		for _, s := range []fixture.Sandbox{comes[a.name], goes[a.name]} {
			o.told.Added(s, a.addSoon(s).Addrs()...)
		}
	}
	c.agrees(&o.told)
	c.settled()
}

// meanwhile executes the verbs of a node's runtime during the outage.
func (o *outage) meanwhile(n *node, goes, comes fixture.Sandbox) {
	n.within("STATUS", fixture.Sandbox{}, 0)
	refused := n.within("ADD", comes, 11)
	o.told.Ends(goes)
	released := n.within("DEL", goes, 0)
	again := n.within("ADD", goes, 11, "an earlier DEL")
	n.t.Attr("figures", fmt.Sprintf("ADD refused after %v, DEL queued after %v, ADD of the same sandbox refused after %v", refused, released, again))
	if q := n.queued(); len(q) != 1 || q[goes.ContainerID] == "" {
		n.t.Errorf("queued: %v, want the DEL of %s", q, goes.ContainerID)
	}
}

// within executes a verb that must be answered: with success if code is 0, otherwise with that
// code and these words. It does not measure ten seconds, because the machine may be busy;
// TestSilentStore of agent/node does, with its own clock.
func (n *node) within(verb string, s fixture.Sandbox, code uint, words ...string) time.Duration {
	n.t.Helper()
	began := time.Now()
	got, err := n.once(verb, n.conf(dual, nil), s)
	must(n.t, err)
	took := time.Since(began).Round(time.Millisecond)
	if code == 0 {
		must(n.t, got.Err())
	} else {
		wantRefusal(n.t, verb, got, code, words...)
	}
	return took
}

// addSoon executes an ADD, and repeats it when the answer says "try again later".
func (n *node) addSoon(s fixture.Sandbox) (res fixture.Result) {
	n.t.Helper()
	var err error
	fixture.Await(n.t, "ADD "+s.Pod+" succeeds", func() bool {
		answer, errRun := n.once("ADD", n.conf(dual, nil), s)
		must(n.t, errRun)
		res, err = answer.Result()
		return err == nil
	}, func() string { return err.Error() })
	return res
}

// metrics returns the values of series of the agent, 0 for a missing series.
func (a *agent) metrics(series ...string) []float64 {
	a.t.Helper()
	_, all := a.get("/metrics")
	out := make([]float64, len(series))
	for i, name := range series {
		_, rest, _ := strings.Cut("\n"+all, "\n"+name+" ")
		value, _, _ := strings.Cut(rest, "\n")
		out[i], _ = strconv.ParseFloat(value, 64)
	}
	return out
}

// The API server applies the write of an ADD, but its answer is lost. The ADD is refused. The
// agent undoes the write if it has time. In either case nothing is left after the DEL (INV-3,
// INV-7).
func TestAnswerLost(t *testing.T) {
	c := newParallelCluster(t)
	c.pools(dualPools)
	a := c.node("node-a", nil).newAgent()
	p := a.proxied()
	a.start()
	a.awaitReady()
	a.add(a.conf(dual, nil), a.pod("first"))
	a.awaitPods()
	lose := func(name string, all bool) (left int) {
		s := a.pod(name)
		lost := 0
		p.keep(func(r *http.Request) bool {
			if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "ipamblocks") && (all || lost == 0) {
				lost++
				return true
			}
			return false
		})
		took := a.within("ADD", s, 11)
		left = len(c.held()) - 2
		t.Attr("figures", fmt.Sprintf("%s of an ADD not answered: refused after %v, %d addresses left", name, took, left))
		if lost == 0 {
			t.Errorf("%s: no answer was lost", name)
		}
		a.within("DEL", s, 0)
		p.keep(nil)
		a.awaitDrained()
		c.counts(2)
		return left
	}
	lose("every-write", true)
	tries := 0
	fixture.Await(t, "an ADD is undone, one of whose writes was not answered", func() bool {
		tries++
		return lose(fmt.Sprint("one-write-", tries), false) == 0
	}, a.logged)
}

// frozen is a policy with which the API server refuses every change of one block.
const frozen = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: frozen}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules: [{apiGroups: [ipam.allod.io], apiVersions: ["*"], operations: [UPDATE], resources: [ipamblocks]}]
  validations: [{expression: "object.metadata.name != '%s'", reason: Forbidden, message: frozen}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: frozen}
spec: {policyName: frozen, validationActions: [Deny]}
`

// If the API server refuses a queued DEL, other requests go on. The DEL is done as soon as the
// server allows it.
func TestForbiddenDel(t *testing.T) {
	c := newParallelCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/29, blockSize: 30"))
	a := c.node("node-a", nil).newAgent()
	a.log.mayLack = true
	line := a.line()
	a.start()
	a.awaitReady()
	conf := a.conf(nil, nil)
	var all []fixture.Sandbox
	blocks := map[string]string{} // by container
	for i := range 8 {
		s := a.pod(fmt.Sprint("web-", i))
		all = append(all, s)
		addr := a.add(conf, s).Addrs()[0]
		for _, e := range c.blocks() {
			if e.Key.Contains(addr) {
				blocks[s.ContainerID] = v1alpha1.BlockName(e.Key)
			}
		}
	}
	lift := c.freeze(blocks[all[0].ContainerID])
	line.Die()
	var wg sync.WaitGroup
	for _, s := range all {
		wg.Go(func() {
			if got, err := a.plugin.Run(t.Context(), fixture.Call{Verb: "DEL", Sandbox: s, Config: conf}); err != nil || got.Err() != nil {
				t.Errorf("DEL: %v, %v", err, got.Err())
			}
		})
	}
	wg.Wait()
	if n := len(a.queued()); n != len(all) {
		t.Errorf("%d DELs are queued, want %d", n, len(all))
	}
	line.Revive()
	fixture.Await(t, "only those of the frozen block are queued", func() bool { return len(a.queued()) == 4 }, func() string { return fmt.Sprint(a.queued()) })
	for id := range a.queued() {
		if blocks[id] != blocks[all[0].ContainerID] {
			t.Errorf("the DEL of %s waits, whose block may be written", id)
		}
	}
	lift()
	a.awaitDrained()
	c.counts(0)
}

// freeze returns when the block can no longer be changed. lift removes the policy.
func (c *cluster) freeze(name string) (lift func()) {
	c.t.Helper()
	c.apply(fmt.Sprintf(frozen, name))
	lift = func() {
		ctx := context.WithoutCancel(c.t.Context())
		all := c.core.AdmissionregistrationV1()
		_ = all.ValidatingAdmissionPolicyBindings().Delete(ctx, "frozen", deleteNow) // it may have been deleted
		_ = all.ValidatingAdmissionPolicies().Delete(ctx, "frozen", deleteNow)
	}
	c.t.Cleanup(lift)
	var last error
	fixture.Await(c.t, "block "+name+" is frozen", func() bool {
		o := c.object(v1alpha1.KindBlock, name)
		_, last = c.kinds.Resource(v1alpha1.Resource(v1alpha1.KindBlock)).Update(c.t.Context(), o, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
		return apierrors.IsForbidden(last)
	}, func() string { return fmt.Sprint(last) })
	return lift
}

// Case E4: 200 ADDs at once over a slow connection to the API server all succeed. test/bench
// measures their time, and TestAgentCrowdCalls counts the writes that they share.
func TestCrowdFarAway(t *testing.T) {
	const pods = 200
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.64.0.0/16"))
	a := c.node("node-a", nil).newAgent()
	line := a.line()
	a.start()
	a.awaitReady()
	sandboxes := make([]fixture.Sandbox, pods)
	for i := range sandboxes {
		sandboxes[i] = a.pod(fmt.Sprint("web-", i))
	}
	a.awaitPods()
	line.Delay(10 * time.Millisecond) // 20 ms there and back

	var told fixture.Ledger
	took := newTimes()
	a.together("ADD", sandboxes, took, func(s fixture.Sandbox, r fixture.Result) { told.Added(s, r.Addrs()...) })
	adds := a.log.take(t)
	c.agrees(&told)
	if n := len(told.Held()); n != pods {
		t.Errorf("%d of %d ADDs have an address", n, pods)
	}
	a.together("DEL", sandboxes, took, nil)
	dels := a.log.take(t)
	t.Attr("figures", fmt.Sprintf("%d at once, 20 ms from the API server: %s; %d reads and %d writes for the ADDs, %d and %d for the DELs",
		pods, took, reads(adds), writes(adds), reads(dels), writes(dels)))
	c.counts(0)
}

// together executes a verb for all sandboxes at once. Each call must succeed. got, unless nil,
// gets the results.
func (a *agent) together(verb string, all []fixture.Sandbox, took *times, got func(fixture.Sandbox, fixture.Result)) {
	a.t.Helper()
	conf := a.conf(nil, nil)
	var wg sync.WaitGroup
	for _, s := range all {
		wg.Go(func() {
			began := time.Now()
			answer, err := a.run(verb, conf, s)
			took.add(verb, time.Since(began))
			if err == nil {
				err = answer.Err()
			}
			if err != nil {
				a.t.Errorf("%s %s: %v", verb, s.Pod, err)
			} else if got != nil {
				res, err := answer.Result()
				if err != nil {
					a.t.Error(err)
				}
				got(s, res)
			}
		})
	}
	wg.Wait()
}
