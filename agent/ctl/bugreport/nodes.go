// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/status"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	logLines = 10_000  // from the end of each log
	logBytes = 8 << 20 // of each log
	// parallelCalls keeps unreachable nodes from adding up their timeouts.
	parallelCalls = 10
)

// nodeFacts is what is known about the nodes, by their names.
type nodeFacts struct {
	agents  map[string]agents.Agent
	reports map[string]*v1alpha1.NodeReport
	ranks   map[string]int // see rankNodes
}

// findNamespace returns the namespace of the agents.
func (f nodeFacts) findNamespace() string {
	for _, node := range slices.Sorted(maps.Keys(f.agents)) {
		return f.agents[node].Namespace
	}
	return config.DefaultLeaseNamespace
}

// chooseNodes returns at most limit nodes with an agent pod, the most telling ones first.
func (f nodeFacts) chooseNodes(limit int) []string {
	nodes := slices.SortedFunc(maps.Keys(f.agents), func(a, b string) int {
		return cmp.Or(cmp.Compare(f.ranks[b], f.ranks[a]), strings.Compare(a, b))
	})
	return nodes[:min(limit, len(nodes))]
}

// rankNodes returns a higher number for a more telling node, by the findings of status about it. A node whose kubelet
// is silent will hardly answer, so it comes after the other unhealthy nodes.
func rankNodes(found []status.Finding) map[string]int {
	ranks := map[string]int{}
	for i, f := range found { // The worst findings come first.
		for _, node := range f.Nodes {
			if ranks[node] = cmp.Or(ranks[node], 1+len(found)-i); f.Code == "NodeUnreachable" {
				ranks[node] = 1
			}
		}
	}
	return ranks
}

// describeVersions returns a line for each combination of version and image that agents have.
func (f nodeFacts) describeVersions() string {
	nodesOf := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(f.agents)) {
		agent, version := f.agents[node], "unknown version"
		if agent.Wrote(f.reports[node]) {
			version = f.reports[node].Status.Version
		}
		version += ", image " + agent.Image
		nodesOf[version] = append(nodesOf[version], node)
	}
	var lines strings.Builder
	for _, version := range slices.Sorted(maps.Keys(nodesOf)) {
		fmt.Fprintf(&lines, "Agents: %s, on %d of %d nodes (%s)\n", version, len(nodesOf[version]), len(f.agents), plaintext.FirstFew(nodesOf[version]))
	}
	return cmp.Or(lines.String(), "Agents: none found\n")
}

// addLogsAndNodes adds the logs of the pods, and the answers of the agents on the nodes.
func (c *clusterCollector) addLogsAndNodes(ctx context.Context, pods []*corev1.Pod, nodes []string, agentOf map[string]agents.Agent) {
	var group errgroup.Group
	group.SetLimit(parallelCalls)
	for i, node := range nodes {
		group.Go(func() error {
			c.archive.say("Reading node %s (%d of %d)", node, i+1, len(nodes))
			agent, hasAgent := agentOf[node]
			err := errors.New("no agent pod was found on a node with this name; see: kubectl get nodes")
			if hasAgent {
				err = c.askAgent(ctx, agent)
			}
			c.archive.noteMissing("the routes and history of node "+node, err)
			return nil
		})
	}
	c.archive.say("Reading the logs of Allod's pods")
	for _, pod := range pods {
		group.Go(func() error {
			c.archive.noteMissing("the logs of pod "+pod.Name, c.addLogs(ctx, pod))
			return nil
		})
	}
	_ = group.Wait() // The functions record their errors in the archive.
}

func (c *clusterCollector) askAgent(ctx context.Context, agent agents.Agent) error {
	for _, query := range []string{NetworkQuery, JournalQuery} {
		answer, err := agent.Ask(ctx, c.Cluster, query)
		if err != nil {
			return err
		}
		var parts []Part
		if err := json.Unmarshal(answer, &parts); err != nil {
			return fmt.Errorf("the agent's answer is malformed, so it may be of another version (image %s): %w", agent.Image, err)
		}
		c.archive.addParts("nodes/"+agent.Node, parts)
	}
	return nil
}

// addLogs adds the present and the previous log of each of Allod's containers that has run. It leaves out sidecars
// with another image, because nobody knows what they log.
func (c *clusterCollector) addLogs(ctx context.Context, pod *corev1.Pod) error {
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	var errs []error
	hasRun := false
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		i := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == container.Name })
		if i < 0 || container.Image != pod.Spec.Containers[0].Image {
			continue
		}
		if state := statuses[i].State; state.Running != nil || state.Terminated != nil {
			hasRun = true
			errs = append(errs, c.addLog(ctx, pod, container.Name, false))
		}
		if statuses[i].LastTerminationState.Terminated != nil {
			hasRun = true
			errs = append(errs, c.addLog(ctx, pod, container.Name, true))
		}
	}
	if !hasRun {
		return errors.New("none of its containers has started")
	}
	return cmp.Or(errs...) // The logs of one pod usually fail for one reason.
}

func (c *clusterCollector) addLog(ctx context.Context, pod *corev1.Pod, container string, previous bool) error {
	options := &corev1.PodLogOptions{Container: container, Previous: previous, TailLines: new(int64(logLines))}
	stream, err := c.API.Core.Pods(pod.Namespace).GetLogs(pod.Name, options).Stream(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = stream.Close() }()
	text, err := io.ReadAll(io.LimitReader(stream, logBytes))
	if previous {
		container += ".previous"
	}
	c.archive.addText("logs/"+pod.Name+"/"+container+".log", string(text))
	if len(text) == logBytes {
		return fmt.Errorf("%s.log is cut off after %d MiB", container, logBytes>>20)
	}
	return err
}
