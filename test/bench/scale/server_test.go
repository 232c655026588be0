// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// TestServer measures what the agents of 5,000 nodes cost the API server. One agent is real. The others are real
// connections that make an agent's largest calls, and discard the answers.
func TestServer(t *testing.T) {
	c := newCluster(t)
	n, m := c.newNode(podsPerNode, podsPerNode)
	n.agent.stop()
	nodes, connections, starts := shrunk(5000, 50), shrunk(1000, 10), shrunk(20, 2)
	c.fill(count(nodes)+" nodes", generate(1, nodeNumber(nodes), func(i nodeNumber) []apiserver.Object {
		// No call of an agent reads more than 500 pods of other nodes.
		return slices.DeleteFunc(m.makeWholeNode(i), func(o apiserver.Object) bool {
			_, isPod := o.(*corev1.Pod)
			return isPod && i > 20
		})
	}))
	n.measureStart(m, count(nodes)+" nodes")

	s := &crowd{node: n, models: m, next: nodeNumber(nodes)}
	var err error
	s.token, err = c.server.NodeToken(t.Context(), metav1.NamespaceSystem, "allod-agent", realNode.name())
	c.must(err)
	const joins = 25
	alone := c.measureServerCPU(func() { s.join(joins) })
	s.openWatches(connections)
	watched := c.measureServerCPU(func() { s.join(joins) })
	record("API server CPU for a watch event, "+count(connections)+" connections", fmt.Sprintf("%.0f µs, %.1f kB",
		(watched-alone)*1000/float64(s.events.Load()), float64(s.bytes.Load())/1000/float64(s.events.Load())))
	start := time.Now()
	s.join(1)
	record("time until a new node's records have reached "+count(connections)+" connections", fmt.Sprintf("%.2f s", time.Since(start).Seconds()))

	n.measureLatency(fmt.Sprintf("%d nodes join", 4*joins), func() { s.join(4 * joins) })
	n.measureLatency(fmt.Sprintf("%d agents start at once", starts), func() { s.listAtOnce(starts) })
}

// measureServerCPU returns the milliseconds of CPU that the API server uses during a change.
func (c *cluster) measureServerCPU(change func()) float64 {
	before, err := c.server.CPUTime()
	c.must(err)
	change()
	after, err := c.server.CPUTime()
	c.must(err)
	return (after - before).Seconds() * 1000
}

// measureStart measures the API server's work for a new pod of the DaemonSet. It leaves the agent running.
func (n *node) measureStart(m *models, at string) {
	line, err := n.server.Line(n.Context())
	n.must(err)
	n.Cleanup(line.Close)
	n.via = line.Addr
	n.boot()
	n.answerProbes(m)

	const rounds = 5
	if *profiles != "" {
		defer n.server.StartProfile(n.T, filepath.Join(*profiles, "server.pprof"), 15*time.Second)()
	}
	var cpu costs
	for range rounds {
		n.agent.stop()
		cpu = append(cpu, n.measureServerCPU(func() {
			_, err := n.host.Run(n.Context(), `"$1"/allod-agent install --node-name "$2" --node-addresses "$3" --kubeconfig "$4" --cni-bin-dir "$5" --cni-conf-dir "$5"`,
				programs.Bin, realNode.name(), realNode.underlayIP().String(), filepath.Join(n.work.Dir, "allod-agent"), n.TempDir())
			n.must(err)
			n.startAgent()
		}))
	}
	record("API server's cost for the start of one agent, "+at, fmt.Sprintf("%.0f ms of CPU, %.1f MB", cpu.median(), float64(line.Bytes())/1e6/rounds))
}

// measureLatency measures the ADDs and DELs of the real agent under a load. Each is one write to the API server.
func (n *node) measureLatency(situation string, load func()) {
	var latencies []time.Duration
	var requests errgroup.Group
	ctx, stop := context.WithCancel(n.Context())
	requests.Go(func() error {
		for ticker := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-ticker {
			sandbox, sent := makeSandbox(n.held), time.Now()
			_, err := n.add(sandbox)
			added := time.Now()
			if err := errors.Join(err, n.del(sandbox)); err != nil {
				return err
			}
			latencies = append(latencies, added.Sub(sent), time.Since(added))
		}
		return nil
	})
	start := time.Now()
	load()
	took := time.Since(start)
	stop()
	n.must(requests.Wait())
	slices.Sort(latencies)
	p99 := latencies[len(latencies)*99/100]
	recordBudget("p99 of an ADD or DEL while "+situation, fmt.Sprintf("%.2f s (%d requests in %.0f s)", p99.Seconds(), len(latencies), took.Seconds()), "≤ 1 s", p99 <= time.Second)
}

// crowd plays the agents of the synthetic nodes.
type crowd struct {
	*node
	*models
	token string
	next  nodeNumber // the next node to join

	connections   int
	events, bytes atomic.Int64 // of all watches, without bookmarks
}

var watchedKinds = []string{v1alpha1.KindAffinity, v1alpha1.KindTunnelEndpoint}

// newClient returns a client with a connection of its own.
func (s *crowd) newClient() rest.Interface {
	config := s.server.ConfigFor(s.token)
	config.Dial = new(net.Dialer).DialContext // client-go shares no transport that has a dialer
	client, err := kubernetes.NewForConfig(config)
	s.must(err)
	return client.RESTClient()
}

func (s *crowd) openWatches(connections int) {
	printProgress("opening %s connections", count(connections))
	var list metav1.List
	s.must(s.read(v1alpha1.KindPool, "", &list))
	for range connections {
		client := s.newClient()
		for _, kind := range watchedKinds {
			stream, err := forKind(client.Get(), kind, "").Param("watch", "true").Param("resourceVersion", list.ResourceVersion).Stream(s.Context())
			s.must(err)
			go func() {
				defer stream.Close()
				for lines := bufio.NewScanner(stream); lines.Scan(); {
					s.bytes.Add(int64(len(lines.Bytes())))
					s.events.Add(1)
				}
			}()
		}
	}
	s.connections = connections
}

// join makes the writes of new nodes that other agents see. It waits until all watches have the events of one node
// before the next joins.
func (s *crowd) join(nodes int) {
	for range nodes {
		want := s.events.Load()
		send := func(request *rest.Request, body []byte) {
			s.must(request.Body(body).Do(s.Context()).Error())
			want += int64(s.connections)
		}
		api := s.core.RESTClient()
		pending := s.makeAffinity(block.Host(s.next.name()), s.chooseBlock(s.next), podPool).(*v1alpha1.BlockAffinity)
		confirm := fmt.Appendf(nil, `{"metadata": {"managedFields": [{}]}, "spec": {"state": %q}}`, pending.Spec.State)
		pending.Spec.State = "pending"
		send(forKind(api.Post(), v1alpha1.KindAffinity, ""), s.encode(pending))
		send(forKind(api.Patch(types.MergePatchType), v1alpha1.KindAffinity, pending.Name), confirm)
		send(forKind(api.Post(), v1alpha1.KindTunnelEndpoint, ""), s.encode(s.makeEndpoint(s.next)))
		s.next++
		s.agent.await("all watches have the new node", time.Millisecond, func() bool { return s.events.Load() >= want })
	}
}

// listAtOnce makes the large lists of that many agents that start.
func (s *crowd) listAtOnce(agents int) {
	var starting errgroup.Group
	for range agents {
		client := s.newClient()
		starting.Go(func() error {
			return errors.Join(s.listInPages(client, v1alpha1.KindTunnelEndpoint), s.listInPages(client, v1alpha1.KindAffinity), s.streamEndpoints(client))
		})
	}
	s.must(starting.Wait())
}

var continueToken = regexp.MustCompile(`"continue":"([^"]+)"`)

func (s *crowd) listInPages(client rest.Interface, kind string) error {
	for next := ""; ; {
		page, err := forKind(client.Get(), kind, "").Param("limit", "500").Param("continue", next).DoRaw(s.Context())
		token := continueToken.FindSubmatch(page)
		if err != nil || token == nil {
			return err
		}
		next = string(token[1])
	}
}

func (s *crowd) streamEndpoints(client rest.Interface) error {
	stream, err := forKind(client.Get(), v1alpha1.KindTunnelEndpoint, "").Param("watch", "true").Param("sendInitialEvents", "true").
		Param("resourceVersionMatch", "NotOlderThan").Param("allowWatchBookmarks", "true").Stream(s.Context())
	if err != nil {
		return err
	}
	defer stream.Close()
	lines := bufio.NewScanner(stream)
	for lines.Scan() {
		if bytes.Contains(lines.Bytes(), []byte(metav1.InitialEventsAnnotationKey)) {
			return nil
		}
	}
	return errors.Join(errors.New("the watch has ended before its list"), lines.Err())
}
