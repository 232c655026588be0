// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// Each node has its own block in the pool calm-wide. The pool calm-narrow has one block, so all nodes but one borrow.
const calmPools = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: calm-wide}
spec: {cidr: 10.130.0.0/16, assignmentMode: Manual}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: calm-narrow}
spec: {cidr: 10.131.0.0/26, assignmentMode: Manual}
`

const (
	calmRounds = 3
	// calmPause is the time between two pods of a node in the long form. The collector writes a pool's usage at most once a minute.
	calmPause = 2 * time.Minute
)

// calmNode is a node that starts one pod in each round.
type calmNode struct {
	what, pool string
	workload   workload
	budget     int // requests of each ADD but the agent's first

	*allod
	createPod func(i int, node string) fixture.Sandbox
	next      fixture.Sandbox
	requests  []int // of each ADD so far
}

// TestCalm counts the requests of single ADDs in a healthy cluster. Between two pods of a node, the collector writes the
// usage of the pools. Counts do not depend on the machine, so a missed budget fails the test.
//
// The short form does not wait for minutes. It restarts the collector, which then writes the usage at once.
func TestCalm(t *testing.T) {
	c := newEmptyCluster(t)
	c.deletePods() // among many pods of other tests, an agent would not compare those of other nodes
	stopCollector := c.startCollector(programs.Bin)
	c.must(server.Apply(t.Context(), []byte(calmPools)))
	nodes := []*calmNode{
		{what: "in the node's own block", pool: "calm-wide", workload: ordinaryPods, budget: 1},
		// No agent watches blocks. So this node learns of the borrowers' writes by a conflict, and then reads and writes again.
		{what: "in its own block, from which others borrow", pool: "calm-narrow", workload: ordinaryPods, budget: 3},
		{what: "on a node that borrows", pool: "calm-narrow", workload: ordinaryPods, budget: 2},
		{what: "of a sticky pod on a node that borrows", pool: "calm-narrow", workload: stickyPods, budget: 3},
	}
	for i, n := range nodes {
		name := fmt.Sprint("calm-", i)
		c.awaitActive(n.pool)
		n.allod, n.createPod = c.allod(name, name, "allod-agent"), c.prepareWorkload(n.workload, name, calmRounds+1)
		n.config = n.ipam(object{"ipv4Pools": []string{n.pool}, "routes": []string{}})
		c.reportReady(name)
		n.start()
	}

	allocated := map[string]int{} // by pool
	for round := range calmRounds + 1 {
		for _, n := range nodes {
			n.next = n.createPod(round, n.node)
		}
		if round > 0 {
			if *long {
				<-time.After(calmPause)
			} else {
				stopCollector()
				stopCollector = c.startCollector(programs.Bin)
			}
			for name, count := range allocated {
				c.awaitUsage(name, count)
			}
		}
		for _, n := range nodes {
			n.startNextPod(t)
			allocated[n.pool]++
		}
	}

	tab := table{{"one ADD", "requests of the agent's first", "of the later ones", "budget"}}
	for _, n := range nodes {
		tab.row(n.what, n.requests[0], strings.Trim(fmt.Sprint(n.requests[1:]), "[]"), n.budget)
	}
	tab.print(t.Output())
}

// startNextPod does the work of a kubelet, and judges the requests of all agents before and during the ADD.
func (n *calmNode) startNextPod(t *testing.T) {
	t.Helper()
	pod := member{node: &n.contender, sandbox: n.next}
	meanwhile := n.calls(t).byKind
	n.c.must(pod.add(t.Context()))
	during := n.calls(t).byKind
	n.c.reportRunning(pod)

	total := countRequests(during)
	t.Logf("%s: %v; before it: %v", pod.sandbox.Pod, during, meanwhile)
	isFirst := len(n.requests) == 0
	n.requests = append(n.requests, total)
	if isFirst {
		return
	}
	if total > n.budget || during["list pods"] > 0 {
		t.Errorf("an ADD %s has a budget of %d requests, and must list no pods. It has made %d: %v", n.what, n.budget, total, during)
	}
	if meanwhile["list pods"] > 0 {
		t.Errorf("an agent has listed pods between two ADDs: %v", meanwhile)
	}
}

// countRequests adds up an agent's calls. It leaves out those for the NodeReport, which an agent writes at times of its own.
func countRequests(byKind map[string]int) (total int) {
	for kind, count := range byKind {
		if !strings.HasSuffix(kind, " nodereports") {
			total += count
		}
	}
	return total
}

func (c *cluster) reportReady(node string) {
	c.Helper()
	ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}
	_, err := server.Core().CoreV1().Nodes().PatchStatus(c.Context(), node, encode(c.T, object{"status": object{"conditions": []corev1.NodeCondition{ready}}}))
	c.must(err)
}

func (c *cluster) reportRunning(pod member) {
	c.Helper()
	patch := encode(c.T, object{"status": corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: pod.addr.String()}}}})
	_, err := server.Core().CoreV1().Pods(namespace).Patch(c.Context(), pod.sandbox.Pod, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	c.must(err)
}
