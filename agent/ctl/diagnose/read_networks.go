// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"context"
	"io"
	"net/netip"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/pool"
)

// This file reads the facts about secondary networks.

// runningPod has what the rules for secondary networks need of a pod.
type runningPod struct {
	name, uid, node string // name is NAMESPACE/NAME
	networks        []multus.Network
	lacking         []multus.Network
	report          kubeobjects.PodReport
	statefulSet     string   // NAMESPACE/NAME
	ours, misspelt  []string // the keys of its annotations for Allod
	unmet           string   // the key by which it asks another product for an IP of our pools, and has not got it
}

// isRunning reports whether a pod has its own network, and is not ending.
func isRunning(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && !pod.Spec.HostNetwork && pod.DeletionTimestamp == nil && !kubeobjects.LacksSandbox(pod)
}

// describeRunning leaves out the ordinary pods of a tunnelled pod network, which are most of a large cluster.
func describeRunning(pod *corev1.Pod, pools []pool.Pool) (p runningPod, matters bool) {
	if !isRunning(pod) {
		return p, false
	}
	p = runningPod{
		name: pod.Namespace + "/" + pod.Name, uid: cmp.Or(kubeobjects.StaticPodUID(pod.Annotations), string(pod.UID)), node: pod.Spec.NodeName,
		networks: listNetworks(pod), lacking: kubeobjects.ListLackingNetworks(pod), report: kubeobjects.ReadPodReport(pod),
		ours: listOurKeys(pod.Annotations),
	}
	for _, key := range annotation.NearMisses(pod.Annotations) {
		if annotation.HasMisspeltPrefix(key) {
			p.misspelt = append(p.misspelt, key)
		} else if p.lacksAnyOf(annotation.FindAskedAddrs(key, pod.Annotations[key]), pools) {
			p.unmet = key
		}
	}
	if c := metav1.GetControllerOfNoCopy(pod); c != nil && c.Kind == "StatefulSet" {
		p.statefulSet = pod.Namespace + "/" + c.Name
	}
	mayShare := slices.ContainsFunc(pools, func(of pool.Pool) bool {
		return !of.Spec.HasTunnel() && slices.ContainsFunc(p.report.IPs, of.Spec.CIDR.Contains)
	})
	return p, mayShare || p.unmet != "" || len(p.networks)+len(p.ours)+len(p.misspelt) > 0
}

// lacksAnyOf reports whether one of the addresses lies in a pool, and the pod does not report it.
func (p runningPod) lacksAnyOf(addrs []netip.Addr, pools []pool.Pool) bool {
	return slices.ContainsFunc(addrs, func(addr netip.Addr) bool {
		isReported := slices.Contains(p.report.IPs, addr) || slices.ContainsFunc(p.report.Annotated, func(a kubeobjects.AnnotatedAddress) bool { return a.Addr == addr })
		return !isReported && slices.ContainsFunc(pools, func(of pool.Pool) bool { return of.Spec.CIDR.Contains(addr) })
	})
}

func listOurKeys(annotations map[string]string) (keys []string) {
	for key := range annotations {
		if annotation.Ours(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// listNetworks returns the networks that a pod asks Multus for. Multus looks for that of eth0 in kube-system.
func listNetworks(pod *corev1.Pod) []multus.Network {
	first := multus.ParseNetworks(pod.Annotations[multus.DefaultNetworkKey], metav1.NamespaceSystem)
	for i := range first {
		first[i].Interface = kubeobjects.FirstInterface
	}
	return append(first, multus.ParseNetworks(pod.Annotations[multus.NetworksKey], pod.Namespace)...)
}

func (f HealthFacts) hasSignsOfMultus() bool {
	for _, report := range f.reports.value {
		if nodecheck.IsBeside(report) || report.Status.CNI.Multus == nodecheck.MultusCalled {
			return true
		}
	}
	return slices.ContainsFunc(f.runningPods, func(p runningPod) bool { return len(p.networks) > 0 }) ||
		slices.ContainsFunc(f.pods.value, func(p pendingPod) bool { return len(p.networks) > 0 })
}

func (f *HealthFacts) readDefinitions(ctx context.Context, c *store.Cluster) {
	switch {
	case f.onlyNamespace != "":
		f.definitions = sourceOf(f.readDefinitionsOfPods(ctx, c))
	case f.hasSignsOfMultus():
		f.definitions = sourceOf(podnetwork.ListDefinitions(ctx, c.API.Dynamic))
	}
}

// readDefinitionsOfPods reads the networks that the pods ask for one by one, because a tenant may not list them all. With an
// error it returns those that it could read.
func (f HealthFacts) readDefinitionsOfPods(ctx context.Context, c *store.Cluster) (_ map[string]podnetwork.Network, fault error) {
	var asked []multus.Network
	for _, pod := range f.runningPods {
		asked = append(asked, pod.networks...)
	}
	for _, pod := range f.pods.value {
		asked = append(asked, pod.networks...)
	}
	definitions, wasRead := map[string]podnetwork.Network{}, map[string]bool{}
	for _, n := range asked {
		if wasRead[n.Definition()] {
			continue
		}
		wasRead[n.Definition()] = true
		config, err := c.Reader.NetworkConfig(ctx, n)
		if config != "" {
			definitions[n.Definition()] = podnetwork.ParseDefinition(config, n.Name)
		}
		fault = cmp.Or(fault, err)
	}
	return definitions, fault
}

// readNewerPools reads the pools again if a network seems to have none. The definitions are read long after the pools, so a
// file with a pool and its network may have been applied in between.
func (f *HealthFacts) readNewerPools(ctx context.Context, c *store.Cluster) {
	pools := f.listPoolsForAnyOwner()
	lacksPool := func(name string) bool {
		_, isUnserved := f.findUnserved(f.definitions.value[name], pools)
		return isUnserved
	}
	if !slices.ContainsFunc(f.listOwnDefinitions(), lacksPool) {
		return
	}
	later, err := store.ReadPart(ctx, c, output.NewProgress(io.Discard))
	if err != nil { // The first look stands.
		return
	}
	known := f.snapshot.value.AllPools()
	for _, p := range later.Stored().AllPools() {
		if !slices.ContainsFunc(known, func(old pool.Pool) bool { return old.UID == p.UID && old.Generation == p.Generation }) {
			f.newerPools = append(f.newerPools, p)
		}
	}
}

// readStatefulSets looks for Allod's annotations on the StatefulSets themselves, if one has a pod on a secondary network.
func (f *HealthFacts) readStatefulSets(ctx context.Context, c *store.Cluster) {
	if !slices.ContainsFunc(f.runningPods, func(p runningPod) bool { return p.statefulSet != "" && len(p.networks) > 0 }) {
		return
	}
	f.misplaced.value = map[string][]string{}
	list := c.API.Metadata.Resource(appsv1.SchemeGroupVersion.WithResource("statefulsets")).List
	f.misplaced.err = kubewatch.ForEach(ctx, list, metav1.ListOptions{}, func(o *metav1.PartialObjectMetadata) {
		f.misplaced.value[o.Namespace+"/"+o.Name] = listOurKeys(o.Annotations)
	})
}
