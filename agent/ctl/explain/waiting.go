// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/internal/apiclient"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/gc/kubewatch"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/plaintext"
)

// WaitingPod is a pod that is on a node and has no IP address.
type WaitingPod struct {
	view.PodRow `json:",inline"`
	Age         string `json:"age"`
	created     time.Time
}

func (p WaitingPod) name() string { return p.Namespace + "/" + p.Pod }

// listWaitingPods returns the waiting pods of a node, oldest first. The node "" stands for all nodes.
func listWaitingPods(ctx context.Context, c *store.Cluster, part *store.Part, nodeName string) ([]WaitingPod, error) {
	core, err := apiclient.Core(c.Config)
	if err != nil {
		return nil, err
	}
	selector := fields.Set{"status.phase": string(corev1.PodPending)}
	if nodeName != "" {
		selector["spec.nodeName"] = nodeName
	}
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		return core.Pods(metav1.NamespaceAll).List(ctx, o)
	})
	var waiting []WaitingPod
	var ofNodes []datastore.Query
	now := part.Stored().At
	err = pages.EachListItem(ctx, metav1.ListOptions{FieldSelector: selector.AsSelector().String()}, func(o runtime.Object) error {
		p, _ := o.(*corev1.Pod)
		if p.Status.PodIP == "" && whyNoAddressNeeded(p).What == "" {
			row := view.PodRow{Namespace: p.Namespace, Pod: p.Name, PodUID: string(p.UID), Node: p.Spec.NodeName}
			waiting = append(waiting, WaitingPod{row, formatAge(now, p.CreationTimestamp.Time), p.CreationTimestamp.Time})
			ofNodes = append(ofNodes, datastore.Query{Node: row.Node})
		}
		return nil
	})
	if err != nil {
		return nil, kubewatch.Advised(err, "the verb list on pods")
	}
	// A pod reports its IP only after its images are pulled, so the store has to be asked too.
	if err := part.AddBlocks(ctx, ofNodes...); err != nil {
		return nil, err
	}
	hasIP := map[string]bool{}
	for _, b := range part.Stored().AllBlocks() {
		for _, slot := range b.All() {
			for _, o := range []block.Owner{slot.Active, slot.Alternate} {
				if slot.State == block.Allocated && o.Node != "" {
					hasIP[o.PodUID] = true
				}
			}
		}
	}
	waiting = slices.DeleteFunc(waiting, func(p WaitingPod) bool { return hasIP[p.PodUID] })
	slices.SortFunc(waiting, func(x, y WaitingPod) int {
		return cmp.Or(x.created.Compare(y.created), cmp.Compare(x.name(), y.name()))
	})
	return waiting, nil
}

// explainWaiting returns a finding about the waiting pods, if there are any.
func explainWaiting(waiting []WaitingPod) []Finding {
	if len(waiting) == 0 {
		return nil
	}
	var names []string
	for _, p := range waiting {
		names = append(names, p.name()+" ("+p.Age+")")
	}
	return []Finding{{
		output.Count(len(waiting), "pod") + " " + output.IsOrAre(len(waiting)) + " waiting for an IP address: " + listing.FirstFew(names),
		"See why: allod-agent explain pod " + plaintext.Argument(waiting[0].name()),
	}}
}
