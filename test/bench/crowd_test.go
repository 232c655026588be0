// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/virt"
)

// crowdShape says how many nodes start how many pods each, on a range of how many addresses.
type crowdShape struct {
	name             string
	nodes, each, ips int
	away             time.Duration // to the API server and back
	workloads        []workload
	hasRival         bool // whereabouts is measured too
}

type workload string

const (
	ordinaryPods workload = "ordinary"
	stickyPods   workload = "sticky"
	vms          workload = "VMs"
)

func listCrowdShapes() []crowdShape {
	all := []workload{ordinaryPods, stickyPods, vms}
	if !*long {
		return []crowdShape{{name: "4x3", nodes: 4, each: 3, ips: 12, workloads: all}}
	}
	return []crowdShape{
		{name: "12x8", nodes: 12, each: 8, ips: 100, workloads: all, hasRival: true},
		{name: "50x2", nodes: 50, each: 2, ips: 100, workloads: all, hasRival: true},
		{name: "far", nodes: 12, each: 8, ips: 100, away: 20 * time.Millisecond, workloads: all[:1], hasRival: true},
		{name: "tenfold", nodes: 12, each: 80, ips: 1000, workloads: all[:1]},
	}
}

// TestCrowd measures many nodes that share a small range. All pods start at once in a new pool, end, start again on
// other nodes, and end. No address may be given twice, and sticky pods and VMs must keep theirs.
func TestCrowd(t *testing.T) {
	results := table{{"crowd", "by", "pods", "step", "time", "requests per pod", "reads", "writes", "conflicts", "failed"}}
	serial := 0
	for _, shape := range listCrowdShapes() {
		measure := func(product string, workloads []workload, install func(*crowd)) {
			t.Run(shape.name+"/"+product, func(t *testing.T) {
				c := &crowd{cluster: newEmptyCluster(t), shape: shape, product: product, results: &results}
				install(c)
				for _, n := range c.nodes {
					n.line.Delay(shape.away / 2)
				}
				for _, w := range workloads {
					serial++
					c.measure(w, newLANRange(serial, shape.ips))
				}
			})
		}
		measure("allod", shape.workloads, func(c *crowd) { c.installAllod(programs.Bin) })
		if *before != "" {
			measure("before", shape.workloads, func(c *crowd) { c.installAllod(*before) })
		}
		if shape.hasRival {
			measure("whereabouts", []workload{ordinaryPods}, (*crowd).installWhereabouts)
		}
	}
	results.print(t.Output())
}

// lanRange is the tutorial's range, which begins at .100, in a subnet of its own.
type lanRange struct {
	name        string
	subnet      netip.Prefix
	first, last netip.Addr
}

func newLANRange(serial, ips int) lanRange {
	r := lanRange{name: fmt.Sprint("lan", serial), first: netip.AddrFrom4([4]byte{10, byte(205 + serial), 0, 100})}
	r.last = r.first
	for range ips - 1 {
		r.last = r.last.Next()
	}
	for bits := 24; !r.subnet.Contains(r.last); bits-- {
		r.subnet = netip.PrefixFrom(r.first, bits).Masked()
	}
	return r
}

// crowd is one product on all nodes of a shape.
type crowd struct {
	*cluster
	shape      crowdShape
	product    string
	nodes      []*contender // each has the name of its node
	createPool func(lanRange) (ipam object)
	results    *table
}

func (c *crowd) nodeName(i int) string { return fmt.Sprintf("%s-%s-%02d", c.product, c.shape.name, i) }

func (c *crowd) installAllod(bin string) {
	c.startCollector(bin)
	for i := range c.shape.nodes {
		a := c.allod(c.nodeName(i), c.nodeName(i), "allod-agent")
		a.usePrograms(bin)
		a.start()
		c.nodes = append(c.nodes, &a.contender)
	}
	c.createPool = func(r lanRange) object {
		c.must(server.Apply(c.Context(), encode(c.T, object{
			"apiVersion": "ipam.allod.io/v1alpha1", "kind": "IPPool", "metadata": object{"name": r.name},
			"spec": object{"cidr": r.subnet, "assignmentMode": "Manual", "ranges": []object{{"addresses": []string{r.first.String() + "-" + r.last.String()}}}},
		})))
		c.awaitActive(r.name)
		return object{"ipv4Pools": []string{r.name}, "routes": []string{}}
	}
}

func (c *crowd) installWhereabouts() {
	for i := range c.shape.nodes {
		c.node(c.nodeName(i), "allod-agent")
		n := whereabouts(c.T, os.Getenv("WHEREABOUTS"), c.nodeName(i), nil)
		n.name = c.nodeName(i)
		c.nodes = append(c.nodes, n)
	}
	c.createPool = func(r lanRange) object { return object{"range": r.subnet, "range_start": r.first, "range_end": r.last} }
}

// member is a pod of the crowd.
type member struct {
	node    *contender
	sandbox fixture.Sandbox
	addr    netip.Addr
}

func (c *crowd) measure(w workload, r lanRange) {
	ipam := c.createPool(r)
	for _, n := range c.nodes {
		var config struct{ IPAM object }
		c.must(json.Unmarshal(n.config, &config))
		n.config = network(c.T, fixture.Merge(config.IPAM, ipam))
	}
	members := make([]member, c.shape.nodes*c.shape.each)
	createPod := c.prepareWorkload(w, r.name, len(members))
	for shift, step := range []string{"new pool", "other nodes"} {
		earlier := slices.Clone(members)
		for i := range members {
			n := c.nodes[(i+shift)%len(c.nodes)]
			members[i] = member{node: n, sandbox: createPod(i, n.name)}
			members[i].sandbox.IfName = "net1"
		}
		c.runTogether(w, "ADD, "+step, members, (*member).add)
		isGiven := map[netip.Addr]bool{}
		for i, m := range members {
			hasChanged := w != ordinaryPods && shift > 0 && m.addr != earlier[i].addr
			if isGiven[m.addr] || hasChanged || m.addr.Less(r.first) || r.last.Less(m.addr) {
				c.Errorf("%s has got %s, and had %s; another pod has it: %t", m.sandbox.Pod, m.addr, earlier[i].addr, isGiven[m.addr])
			}
			isGiven[m.addr] = true
		}
		c.runTogether(w, "DEL", members, (*member).del)
		c.deletePods()
	}
}

// prepareWorkload returns a function that creates the next pod of the workload's member i.
func (c *cluster) prepareWorkload(w workload, name string, members int) func(i int, node string) fixture.Sandbox {
	if w == vms {
		return c.prepareVMs(name)
	}
	var meta metav1.ObjectMeta
	if w == stickyPods {
		meta.Annotations = map[string]string{"ipam.allod.io/sticky": "Retain"}
		meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: name, UID: c.statefulSet(name, members), Controller: new(true)}}
	}
	return func(i int, node string) fixture.Sandbox {
		meta.Name = fmt.Sprint(name, "-", i)
		return c.pod(node, meta)
	}
}

func (c *cluster) prepareVMs(name string) func(i int, node string) fixture.Sandbox {
	kubevirt, err := virt.Install(c.Context(), server)
	c.must(err)
	created := map[int]*virt.VM{}
	return func(i int, node string) fixture.Sandbox {
		if created[i] == nil {
			created[i], err = kubevirt.CreateVM(c.Context(), namespace, fmt.Sprint(name, "-", i))
		} else {
			err = created[i].DeleteInstance(c.Context())
		}
		c.must(err)
		launcher, err := created[i].Start(c.Context(), node)
		c.must(err)
		return sandboxOf(launcher)
	}
}

const (
	kubeletPause = 10 * time.Second // after a sandbox has failed
	maxSandboxes = 30
)

// runTogether runs a step for all members at once, and adds a row to the results. After a failure it does what the
// kubelet does: it sends the DEL, pauses, and tries a new sandbox.
func (c *crowd) runTogether(w workload, name string, members []member, step func(*member, context.Context) error) {
	var failed atomic.Int64
	var took time.Duration
	spent := c.nodes[0].spent(c.T, func() { // all nodes have one user
		var running sync.WaitGroup
		began := time.Now()
		for i := range members {
			running.Go(func() {
				m := &members[i]
				for range maxSandboxes {
					err := step(m, c.Context())
					if err == nil {
						return
					}
					if failed.Add(1) == 1 {
						c.Logf("the first failure of %s (%s): %v", name, w, err)
					}
					for m.del(c.Context()) != nil && time.Since(began) < maxSandboxes*kubeletPause {
						<-time.After(kubeletPause)
					}
					<-time.After(kubeletPause)
					m.sandbox.ContainerID = fixture.Digest(m.sandbox.ContainerID)
				}
				c.Errorf("%s: %s keeps failing", name, m.sandbox.Pod)
			})
		}
		running.Wait()
		took = time.Since(began)
	})
	c.Logf("%s, %s: %v", w, name, spent.byKind)
	perPod := float64(spent.reads+spent.writes) / float64(len(members))
	c.results.row(c.shape.name, c.product, w, name, fmt.Sprintf("%.1f s", took.Seconds()), figure(perPod), spent.reads, spent.writes, spent.conflicts, failed.Load())
}

func (m *member) add(ctx context.Context) error {
	answer, err := m.node.plugin.Run(ctx, fixture.Call{Verb: "ADD", Sandbox: m.sandbox, Config: m.node.config})
	if err != nil {
		return err
	}
	result, err := answer.Result()
	if err != nil {
		return err
	}
	m.addr = result.Addrs()[0]
	return nil
}

// del returns only when the address is released, and not while the DEL is queued.
func (m *member) del(ctx context.Context) error {
	answer, err := m.node.plugin.Run(ctx, fixture.Call{Verb: "DEL", Sandbox: m.sandbox, Config: m.node.config})
	if err != nil {
		return err
	}
	for fixture.LateDels(m.node.state, m.sandbox.ContainerID) {
		<-time.After(100 * time.Millisecond)
	}
	return answer.Err()
}
