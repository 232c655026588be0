// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/allod/allod/agent/annotation"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/internal/podrequest"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/snapshot"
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
		e.addNetworks(ns, p)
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

// addNetworks adds a row for each interface on which the pod has an allocated address, with what the annotations
// ask for there. If an annotation has entries for other networks, it adds a finding.
func (e *Explanation) addNetworks(ns, pod kube.Meta) {
	var joined []agentapi.Attachment
	for _, a := range e.Addresses {
		attachment := agentapi.Attachment{Network: a.Network, IfName: a.IfName} // without the sandbox
		// During the migration of a VM, the pod may be the alternate owner of the address.
		alternate := a.AlternateOrZero()
		isAlternate := pod.Is(alternate.PodUID)
		if isAlternate {
			attachment.IfName = alternate.IfName
		}
		isOwner := isAlternate || pod.Is(a.PodUID)
		if a.State == snapshot.StateAllocated && isOwner && a.ResourceClaim == "" && !slices.Contains(joined, attachment) {
			joined = append(joined, attachment)
		}
	}
	slices.SortFunc(joined, func(x, y agentapi.Attachment) int { return cmp.Compare(x.IfName, y.IfName) })
	if len(joined) == 0 {
		return // only Multus knows which networks the pod will join
	}
	asks, unusedEntries := podrequest.Requests(joined, ns, pod)
	for i, a := range joined {
		e.Networks = append(e.Networks, NetworkRow{Interface: a.IfName, Network: a.Network, Asks: asks[i]})
	}
	if len(unusedEntries) > 0 {
		e.Findings.add("these entries have no effect, because no interface of the pod is on their network: "+strings.Join(unusedEntries, ", "),
			"Each key must be the name in the network's CNI configuration, as listed under Interfaces.")
	}
}
