// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/allod/allod/agent/annotation"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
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
	r, err := kube.NewReader(c.Config)
	if err != nil {
		return err
	}
	ns, err := r.Namespace(ctx, e.Pod.Namespace)
	if err != nil {
		return err
	}
	p, err := r.Pod(ctx, e.Pod.Namespace, e.Pod.Pod, "")
	if err != nil {
		return err
	}
	e.Findings.addAll(explainNearMisses("the pod", p)...)
	e.Findings.addAll(explainNearMisses("namespace "+e.Pod.Namespace, ns)...)

	e.Annotations = map[string]string{}
	maps.Copy(e.Annotations, ns.Annotations)
	maps.Copy(e.Annotations, p.Annotations)
	maps.DeleteFunc(e.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "kubernetes.io/") })
	if len(e.Annotations) > 0 {
		requests := requestCase{s: k.s, name: e.Pod.Pod, ns: ns, pod: p}
		e.Networks = requests.listRows()
		e.Findings.addAll(requests.explainIneffective(ctx, r)...)
	}
	return explainSticky(ctx, c, k, e, ns, p)
}

// explainNearMisses returns a finding for each annotation that looks like a request to Allod, and has no effect.
func explainNearMisses(whose string, m kube.Meta) (all []Finding) {
	for _, key := range m.NearMisses {
		all = append(all, Finding{
			What:   fmt.Sprintf("Allod ignores the annotation %s of %s, because its prefix is not %s", key, whose, annotation.Prefix),
			Action: "If it is meant for Allod, change the prefix and create the pod again.",
		})
	}
	return all
}
