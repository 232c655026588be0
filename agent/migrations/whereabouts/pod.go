// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// pod is a pod that may have a sandbox: it has a node, and has not ended.
type pod struct {
	ref
	uid, node   string
	terminating bool
	reports     []kubeobjects.AnnotatedAddress
	unread      bool             // its network-status does not parse
	launcher    *vmipam.Launcher // nil: the pod runs no VM
}

// podOf returns nil for a pod without a sandbox. A static pod starts again after its end.
func podOf(o *corev1.Pod) *pod {
	static := kubeobjects.StaticPodUID(o.Annotations)
	if o.Spec.NodeName == "" || (kubeobjects.HasEnded(o) && static == "") {
		return nil
	}
	// The migration needs the network of every address, also of those in the status.
	reports, ok := kubeobjects.ReadAnnotatedAddresses(o.Annotations, math.MaxInt)
	return &pod{
		ref: ref{o.Namespace, o.Name}, uid: cmp.Or(static, string(o.UID)), node: o.Spec.NodeName,
		terminating: o.DeletionTimestamp != nil, reports: reports, unread: !ok, launcher: kube.LauncherOf(o),
	}
}

// isMigrationTarget reports whether KubeVirt has created the pod for a live migration. The pod keeps that label for life.
func (p *pod) isMigrationTarget() bool { return p.launcher != nil && p.launcher.MigrationUID != "" }

// areLaunchersOfOneVM reports whether two pods run the same VMI, as they do during its live migration.
func (w *world) areLaunchersOfOneVM(one, other block.Owner) bool {
	p, q := w.podOf(one), w.podOf(other)
	return p != nil && q != nil && p.launcher != nil && q.launcher != nil && p.launcher.VMIUID == q.launcher.VMIUID
}

func isAgent(o *corev1.Pod) bool {
	return trust.IsOwnPod(o, nodepod.OfAgent) && o.Status.Phase == corev1.PodRunning
}

// reportOf returns the report of an address.
func (p *pod) reportOf(a netip.Addr) (r kubeobjects.AnnotatedAddress, ok bool) {
	if i := slices.IndexFunc(p.reports, func(r kubeobjects.AnnotatedAddress) bool { return r.Addr == a }); i >= 0 {
		return p.reports[i], true
	}
	return kubeobjects.AnnotatedAddress{}, false
}

// hasOtherAddress reports whether the pod's network-status lacks a, and has another address of cidr on the
// interface ifName. An empty ifName matches any interface.
func (p *pod) hasOtherAddress(a netip.Addr, ifName string, cidr netip.Prefix) bool {
	_, shown := p.reportOf(a)
	return !shown && slices.ContainsFunc(p.reports, func(r kubeobjects.AnnotatedAddress) bool {
		return cidr.Contains(r.Addr) && (ifName == "" || r.Interface == ifName)
	})
}

// podOf returns the pod that o names, or nil. A pod with the same name and another UID is another pod.
func (w *world) podOf(o block.Owner) *pod {
	if p := w.pods[o.Namespace+"/"+o.Pod]; p != nil && (o.PodUID == "" || o.PodUID == p.uid) {
		return p
	}
	return nil
}

// isShownBy reports whether the network-status of the pod with this name has the address.
func (w *world) isShownBy(name string, a netip.Addr) bool {
	p := w.pods[name]
	return p != nil && slices.ContainsFunc(p.reports, func(r kubeobjects.AnnotatedAddress) bool { return r.Addr == a })
}

// findNotReadyNode returns a node that is not Ready, or "". Such a node may run a pod that was deleted by force
// (INV-2). node is the pod's node, or "" if that is unknown.
func (w *world) findNotReadyNode(node string) string {
	if i := slices.IndexFunc(w.notReadyNodes, func(s string) bool { return node == "" || s == node }); i >= 0 {
		return w.notReadyNodes[i]
	}
	return ""
}

// hasPodEnded reports whether an allocation belongs to a pod that has certainly ended. A deleted pod may still run
// if its node is not Ready.
func (w *world) hasPodEnded(s block.Slot) bool {
	isOfPod := s.Type.EndsWithSandbox() && s.Active.Pod != ""
	return isOfPod && w.podOf(s.Active) == nil && w.findNotReadyNode(s.Active.Node) == ""
}
