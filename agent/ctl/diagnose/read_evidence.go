// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/internal/kubewatch"
)

// readEvidence adds the Events and logs that the facts so far call for. A healthy cluster needs none.
func (f *HealthFacts) readEvidence(ctx context.Context, core coreclient.CoreV1Interface) {
	f.agentStops, f.nodeRemovals, f.complaints = map[string]time.Time{}, map[string]time.Time{}, map[string]complaint{}
	firstOf := map[absence]string{} // A finding quotes only its first node.
	for _, n := range f.nodes.value {
		why := f.findAbsence(n)
		firstOf[why] = cmp.Or(firstOf[why], n.name)
	}
	hasRemovedNodes := slices.ContainsFunc(f.tunnels.value.Problems, func(p tunnels.Problem) bool { return p.Code == tunnels.NodeMissing })
	mayLackAgents := f.agents.err == nil && (firstOf[missing]+firstOf[unready] != "" || hasRemovedNodes)
	if len(f.pods.value) > 0 || mayLackAgents {
		// These are the most frequent Events that say nothing here.
		selector := "reason!=Scheduled,reason!=FailedScheduling,reason!=Created,reason!=Started,reason!=Unhealthy"
		if firstOf[missing] == "" {
			selector += ",reason!=Killing"
		}
		err := kubewatch.ForEach(ctx, core.Events(f.onlyNamespace).List, metav1.ListOptions{FieldSelector: selector}, f.newEventReader())
		if len(f.pods.value) > 0 { // The other findings do without their Events.
			f.pods.err = err
		}
	}
	for _, why := range []absence{unready, silent} {
		if name := firstOf[why]; name != "" && f.agents.err == nil {
			log, _ := f.agents.value[name].ReadLog(ctx, core) // A viewer may not read it, and the finding says how.
			if c := findComplaint(log); c.kind >= f.complaints[name].kind {
				f.complaints[name] = c
			}
		}
	}
}

// newEventReader returns a function that takes what the rules need from an Event. A user can write an Event with any
// UID, but only into their own namespace.
func (f *HealthFacts) newEventReader() func(*corev1.Event) {
	type key struct{ namespace, uid string }
	pending := map[key]*pendingPod{}
	for i, pod := range f.pods.value {
		pending[key{pod.namespace, pod.uid}] = &f.pods.value[i]
	}
	// The pod of a stopped agent is gone, so Allod's other pods tell in which namespace its Events are.
	isOwnNamespace, nodeOfAgent := map[string]bool{metav1.NamespaceSystem: true}, map[key]string{}
	for _, agent := range f.agents.value {
		isOwnNamespace[agent.Namespace], nodeOfAgent[key{agent.Namespace, agent.UID}] = true, agent.Node
	}
	for _, pod := range f.collectorPods.value {
		isOwnNamespace[pod.Namespace] = true
	}
	return func(e *corev1.Event) {
		about, at := key{e.Namespace, string(e.InvolvedObject.UID)}, TimeOfEvent(e)
		switch node := nodeOfAgent[about]; {
		case pending[about] != nil:
			pending[about].noteEvent(e)
		case e.Reason == "Killing" && isOwnNamespace[e.Namespace]:
			f.agentStops[about.uid] = laterOf(at, f.agentStops[about.uid])
		case e.Reason == "RemovingNode" && e.InvolvedObject.Kind == "Node" && e.Namespace == metav1.NamespaceDefault:
			// Users may write to that namespace too, but cannot choose this time.
			f.nodeRemovals[e.InvolvedObject.Name] = laterOf(e.CreationTimestamp.Time, f.nodeRemovals[e.InvolvedObject.Name])
		case node != "" && e.Type == corev1.EventTypeWarning && !at.Before(f.agents.value[node].Started):
			f.complaints[node] = complaint{otherWarning, e.Message}
		}
	}
}

// noteEvent keeps the last Event about the pod's sandbox, and whether the pod waits for something else.
func (p *pendingPod) noteEvent(e *corev1.Event) {
	switch e.Reason {
	case "NetworkNotReady", "FailedCreatePodSandBox":
		if !TimeOfEvent(e).Before(p.eventAt) {
			p.event, p.eventAt = e.Message, TimeOfEvent(e)
		}
	case "Pulling", "Pulled":
		p.hasOtherCause, p.pulledAt = true, laterOf(p.pulledAt, TimeOfEvent(e))
	case "FailedMount", "FailedAttachVolume", "FailedMapVolume", "FailedPrepareDynamicResources":
		p.hasOtherCause = true
	}
}
