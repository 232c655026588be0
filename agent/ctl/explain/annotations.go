// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/pool"
)

// NetworkRow is an interface of a pod on a network that Allod serves.
type NetworkRow struct {
	Interface string   `json:"interface"`
	Network   string   `json:"network"`
	Asks      []string `json:"asks"` // the annotations for this interface; without one only the configuration of the network counts

	isAssumed bool // that configuration is unknown
}

// explainAnnotations adds the annotations of the pod and of its namespace to e; for the same key the pod's wins.
// It then explains what they mean for each interface, and for sticky addresses.
func explainAnnotations(ctx context.Context, c *store.Cluster, part *store.Part, live podrequest.LiveReader, k podCase, e *Explanation) error {
	ns, err := c.Reader.Namespace(ctx, e.Pod.Namespace)
	if err != nil {
		return err
	}
	p, err := c.Reader.Pod(ctx, e.Pod.Namespace, e.Pod.Pod, "")
	if err != nil {
		return err
	}
	requests := requestCase{Pod: nextstart.Pod{
		Records: k.s, Namespace: e.Pod.Namespace, Name: e.Pod.Pod, NamespaceMeta: ns, Meta: p,
		Node: pool.Node{Name: e.Pod.Node, Labels: k.health.Labels}, PodNetwork: k.network.findKnownRequest(),
	}}
	e.Findings.addAll(requests.describeAuthor(k.pod).explainNearMisses(p.NearMisses)...)
	e.Findings.addAll(author{name: "namespace " + e.Pod.Namespace}.explainNearMisses(ns.NearMisses)...)

	e.Annotations = map[string]string{}
	maps.Copy(e.Annotations, ns.Annotations)
	maps.Copy(e.Annotations, p.Annotations)
	maps.DeleteFunc(e.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "kubernetes.io/") })
	if p.Launcher != nil { // Without the instance, the MAC addresses that KubeVirt has copied to the launcher count.
		requests.VMI, _ = c.Reader.Instance(ctx, e.Pod.Namespace, p.Launcher.VMI)
	} else {
		requests.reportedMACs = kube.ReadReportedMACs(k.pod.Annotations)
	}
	interfaces, skipped := requests.readInterfaces(ctx, live, requests.listPlaces())
	isStarting := k.pod.Status.Phase == corev1.PodPending && len(e.Reports) == 0 && !kubeobjects.HasSandbox(k.pod)
	fixed := listReservedAddrs(interfaces)
	var awaited []podrequest.StaticRequest // the rehearsal covers only eth0, and an Event names the cause itself
	if isStarting && len(p.Networks) > 0 && e.Event == nil {
		awaited = podrequest.ListAllStatic(e.Pod.Pod, p)
	}
	for _, asked := range awaited {
		fixed = append(fixed, asked.Addr)
	}
	if err := part.AddAddresses(ctx, fixed...); err != nil { // other owners may have them
		return err
	}
	requests.Records = part.Snapshot()
	for i := range e.Addresses {
		requests.addSource(&e.Addresses[i], interfaces)
	}
	found, _ := requests.explainNextStart(interfaces)
	e.Findings.addAll(append(skipped, found...)...)
	if len(e.Annotations) > 0 {
		e.Networks = listNetworkRows(interfaces)
	}
	if len(e.Annotations) > 0 && !isStarting { // until then it may have only some of its interfaces
		e.Findings.addAll(requests.explainIneffective(ctx, c.Reader)...)
	}
	e.Findings.addAll(requests.explainOccupied(awaited)...)
	return explainSticky(ctx, c, k, e, ns, p)
}
