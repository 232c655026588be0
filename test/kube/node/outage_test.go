// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/allod/allod/test/fixture"
)

// The API server is killed, and there is no agent. Meanwhile ADDs are refused, to be tried
// again, and DELs are queued (INV-10). If an ADD was interrupted by the kill and is repeated,
// it gets one address, and nothing leaks.
func TestAPIServerGone(t *testing.T) {
	c := newParallelCluster(t)
	s := c.server
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/26, blockSize: 29"))
	const each = 6
	var burst []line
	var way *fixture.Line // the last node's connection to the API server
	for i := range 4 {
		n := c.node(fmt.Sprint("node-", i), nil)
		if i == 3 {
			way = n.line()
		}
		for j := range each {
			burst = append(burst, line{n, c.pod(fmt.Sprintf("web-%d-%d", i, j), nil)})
		}
	}
	first := burst[0]
	first.n.add(first.n.conf(nil, nil), first.s)

	s.Kill()
	for _, l := range []line{first, burst[1]} {
		l.n.eachVerb(l.s, 0, nil, s.Config().Host, "connection refused")
	}
	must(t, s.Restart(t.Context()))
	c.counts(1)

	var told fixture.Ledger
	way.Die() // so that some ADDs are interrupted, however late the kill comes
	failed := addAll(t, &told, burst, func() { s.Kill(); way.Revive() })
	t.Attr("figures", fmt.Sprintf("API server killed amid %d ADDs: %d were answered, %d repeated", len(burst), len(burst)-len(failed), len(failed)))
	if len(failed) == 0 {
		t.Error("no ADD was cut short: nothing was tested")
	}
	must(t, s.Restart(t.Context()))
	for _, l := range addAll(t, &told, failed, nil) {
		t.Errorf("ADD %s fails when the API server is there again: %v", l.s.Pod, l.n.call("ADD", l.n.conf(nil, nil), l.s).Err())
	}
	if n := len(told.Held()); n != len(burst) {
		t.Errorf("%d addresses were given to %d pods", n, len(burst))
	}
	c.agrees(&told)
	for _, l := range burst {
		l.n.ok("DEL", l.n.conf(nil, nil), l.s)
	}
	c.counts(0)
	for i := range 4 { // one ADD of each node repairs interrupted requests
		burst[i*each].n.add(burst[i*each].n.conf(nil, nil), burst[i*each].s)
	}
	c.counts(4)
	c.settled()
}

// addAll executes ADDs at once and returns the failed ones. After a third of the answers it
// calls cut. If cut is nil, all ADDs have enough time.
func addAll(t *testing.T, told *fixture.Ledger, lines []line, cut func()) (failed []line) {
	t.Helper()
	var wg sync.WaitGroup
	answers := make(chan int, len(lines))
	bad := make([]bool, len(lines))
	for i, l := range lines {
		conf := l.n.conf(nil, nil)
		wg.Go(func() {
			defer func() { answers <- i }()
			add := l.n.run
			if cut != nil {
				add = l.n.once
			}
			a, err := add("ADD", conf, l.s)
			if err != nil {
				t.Error(err)
				return
			}
			res, err := a.Result()
			if bad[i] = err != nil; !bad[i] {
				told.Added(l.s, res.Addrs()...)
			} else if cut != nil {
				wantRefusal(t, "ADD "+l.s.Pod, a, 11)
			}
		})
	}
	if cut != nil {
		for range len(lines) / 3 {
			<-answers
		}
		cut()
	}
	wg.Wait()
	for i, l := range lines {
		if bad[i] {
			failed = append(failed, l)
		}
	}
	return failed
}

// An API server accepts connections and does not answer. Every verb ends, and its error names
// the server.
func TestAPIServerSilent(t *testing.T) {
	c := newParallelCluster(t)
	l, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, but no process does
	must(t, err)
	defer l.Close()
	s := c.pod("web-0", nil)
	top := object{
		"prevResult":                object{"cniVersion": "1.1.0", "ips": []object{{"address": "10.1.0.1/24"}}},
		"cni.dev/valid-attachments": []object{},
	}
	var wg sync.WaitGroup
	for verb, code := range map[string]uint{"ADD": 11, "CHECK": 0, "DEL": 0, "GC": 11, "STATUS": 0} {
		n := c.node("node-"+strings.ToLower(verb), nil) // with its own host lock, so that all verbs wait at once
		n.editKubeconfig(func(c *api.Config, _ *api.AuthInfo) {
			for _, cluster := range c.Clusters {
				cluster.Server = "https://" + l.Addr().String()
			}
		})
		conf := n.conf(nil, top)
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), fixture.Patience)
			defer cancel()
			a, err := n.plugin.Run(ctx, fixture.Call{Verb: verb, Sandbox: s, Config: conf})
			if err != nil {
				t.Error(err)
				return
			}
			switch {
			case verb == "DEL":
				wantWords(t, "the queued DEL", n.queued()[s.ContainerID], l.Addr().String())
			case code != 0:
				wantRefusal(t, verb, a, code, l.Addr().String())
			case a.Err() != nil:
				t.Errorf("%s: %v", verb, a.Err())
			}
		})
	}
	wg.Wait()
}
