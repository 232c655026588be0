// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
)

// slowly makes pods that take some seconds to end, so that the kubelet knows of their end
// before the API server goes away.
func (c *cluster) slowly(names ...string) {
	c.t.Helper()
	spec := workload()
	grace := int64(30)
	spec.TerminationGracePeriodSeconds = &grace
	spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 5}}}
	for _, name := range names {
		c.create(name, metav1.NamespaceDefault, corev1.PodTemplateSpec{Spec: spec})
	}
}

// awaitHeard waits until the kubelet knows that the pods must end.
func (c *cluster) awaitHeard(names ...string) {
	c.t.Helper()
	await(c.t, "the kubelet ends the pods", func() error {
		text, err := os.ReadFile(c.kubelet.Log)
		for _, name := range names {
			if !strings.Contains(string(text), `"SyncLoop DELETE" source="api" pods=["default/`+name+`"]`) {
				err = errors.Join(err, errors.New(name))
			}
		}
		return err
	})
}

// awaitEnded waits until the sandboxes' network namespaces are deleted. The runtime deletes
// them after the DEL has succeeded.
func (c *cluster) awaitEnded(sandboxes map[string]fixture.Sandbox) {
	c.t.Helper()
	await(c.t, "every DEL has succeeded", func() error {
		for _, s := range sandboxes {
			if _, err := os.Stat(s.Netns); !errors.Is(err, fs.ErrNotExist) {
				return errors.Join(errors.New(s.Pod+" has its network"), err)
			}
		}
		return c.look()
	})
}

// Pods end while the agent, the API server or both are away. Every DEL succeeds, and the
// addresses are released without further help.
func TestAway(t *testing.T) {
	for _, tt := range []struct {
		name       string
		agent, api bool // away
	}{{"agent", true, false}, {"API server", false, true}, {"both", true, true}} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t)
			c.slowly("a", "b")
			c.runStatic("static")
			names := []string{"a", "b", "static-" + nodeName}
			c.awaitRunning(metav1.NamespaceDefault, names...)
			must(t, c.agrees())
			ended := maps.Clone(c.known)
			if tt.agent {
				now := metav1.DeleteOptions{GracePeriodSeconds: new(int64)}
				must(t, c.core.CoreV1().Pods(metav1.NamespaceSystem).Delete(t.Context(), c.agentPod(), now))
				await(t, "the agent is gone", func() error { return c.ended(c.agentPod()) })
			}
			c.remove("a", "b")
			c.awaitHeard("a", "b")
			if tt.api {
				c.server.Kill()
			}
			c.removeStatic("static")
			c.awaitEnded(ended)
			if tt.api {
				must(t, c.server.Restart(t.Context()))
			}
			if tt.agent {
				c.startAgent()
			}
			c.awaitGone(names...)

			c.awaitAgreement()
		})
	}
}

// The DaemonSet replaces its pod while other pods start and end. Finished pods still have
// addresses in their status that other pods have now. The new agent does not treat these
// addresses as in use by the finished pods. The runtime's socket is at the path of k3s.
func TestReplacedAgent(t *testing.T) {
	c := newClusterOn(t, "/run/k3s/containerd")
	finished, before, after := []string{"job-a", "job-b"}, []string{"old-a", "old-b"}, []string{"new-a", "new-b", "new-c", "new-d"}
	job, limit := workload(), int64(1)
	job.RestartPolicy, job.ActiveDeadlineSeconds = corev1.RestartPolicyNever, &limit
	for _, name := range finished {
		c.create(name, metav1.NamespaceDefault, corev1.PodTemplateSpec{Spec: job})
	}
	c.run(before...)
	c.awaitRunning(metav1.NamespaceDefault, before...)
	for _, name := range finished {
		await(t, name+" has finished", func() error {
			p, err := c.pod(metav1.NamespaceDefault, name)
			if err == nil && p.Status.Phase != corev1.PodFailed {
				err = errors.New("it is " + string(p.Status.Phase))
			}
			return errors.Join(err, c.ended(name))
		})
	}
	must(t, c.core.CoreV1().Pods(metav1.NamespaceSystem).Delete(t.Context(), c.agentPod(), metav1.DeleteOptions{}))
	c.remove(before...)
	c.run(after...)
	c.awaitGoneIn(metav1.NamespaceSystem, c.agentPod())
	c.startAgent()
	c.awaitRunning(metav1.NamespaceDefault, after...)
	c.awaitRunning(metav1.NamespaceSystem, c.agentPod())
	c.awaitGone(before...)
	c.awaitAgreement()

	// An agent that starts beside pods knows them. When they end, it has none of their file
	// systems mounted.
	c.restartAgent()
	await(t, "the agent has found the runtime", func() error {
		if text, err := c.metrics(); err != nil || !strings.Contains(text, `ipam_sweep_addresses_total{result="live"}`) {
			return errors.Join(err, errors.New("it has compared no address with the sandboxes"))
		}
		return nil
	})
	containers := c.containers()
	c.remove(after...)
	c.awaitGone(after...)
	c.unmounted(containers)
}
