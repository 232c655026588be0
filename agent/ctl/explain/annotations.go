// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"maps"
	"strings"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/vmipam"
)

// NetworkRow is an interface of a pod on a network that Allod serves.
type NetworkRow struct {
	Interface string   `json:"interface"`
	Network   string   `json:"network"`
	Asks      []string `json:"asks"` // the annotations for this interface; without one only the configuration of the network counts
}

// explainAnnotations adds the annotations of the pod and of its namespace to e; for the same key the pod's wins.
// It then explains what they mean for each interface, and for sticky addresses.
func explainAnnotations(ctx context.Context, c *store.Cluster, k podCase, e *Explanation) error {
	ns, err := c.Reader.Namespace(ctx, e.Pod.Namespace)
	if err != nil {
		return err
	}
	p, err := c.Reader.Pod(ctx, e.Pod.Namespace, e.Pod.Pod, "")
	if err != nil {
		return err
	}
	requests := requestCase{s: k.s, name: e.Pod.Pod, ns: ns, pod: p}
	e.Findings.addAll(requests.describeAuthor(k.pod).explainNearMisses(p.NearMisses)...)
	e.Findings.addAll(author{name: "namespace " + e.Pod.Namespace}.explainNearMisses(ns.NearMisses)...)

	e.Annotations = map[string]string{}
	maps.Copy(e.Annotations, ns.Annotations)
	maps.Copy(e.Annotations, p.Annotations)
	maps.DeleteFunc(e.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "kubernetes.io/") })
	// KubeVirt copies the MAC addresses of secondary networks to a launcher.
	ofHosts, _ := requests.explainHosts(requests.listPlaces(), vmipam.Instance{})
	e.Findings.addAll(ofHosts...)
	if len(e.Annotations) > 0 {
		e.Networks = requests.listRows()
		e.Findings.addAll(requests.explainIneffective(ctx, c.Reader)...)
	}
	return explainSticky(ctx, c, k, e, ns, p)
}
