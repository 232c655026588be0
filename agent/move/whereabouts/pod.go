// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/internal/trust"
	"github.com/allod/allod/agent/nodepod"
	"github.com/allod/allod/internal/staticpod"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/multus"
)

// pod is a pod that may have a sandbox: it has a node, and has not ended.
type pod struct {
	ref
	uid, node   string
	terminating bool
	reports     []report
	unread      bool // its network-status does not parse
}

// report is an address in the network-status of a pod.
type report struct {
	network string // namespace/name of a NetworkAttachmentDefinition, or a name alone
	ifName  string
	addr    netip.Addr
}

// podOf returns nil for a pod without a sandbox. A static pod starts again after its end.
func podOf(o *corev1.Pod) *pod {
	static := staticpod.UID(o.Annotations)
	hasEnded := o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed
	if o.Spec.NodeName == "" || (hasEnded && static == "") {
		return nil
	}
	reports, err := parseNetworkStatus(o.Annotations[multus.StatusKey])
	return &pod{
		ref: ref{o.Namespace, o.Name}, uid: cmp.Or(static, string(o.UID)), node: o.Spec.NodeName,
		terminating: o.DeletionTimestamp != nil, reports: reports, unread: err != nil,
	}
}

func isAgent(o *corev1.Pod) bool {
	return trust.IsOwnPod(o, nodepod.OfAgent) && o.Status.Phase == corev1.PodRunning
}

// parseNetworkStatus returns the readable addresses, also with an error.
func parseNetworkStatus(text string) (reports []report, err error) {
	networks, err := multus.ParseStatus(text)
	for _, n := range networks {
		for _, addr := range n.Addrs {
			reports = append(reports, report{n.Name, n.Interface, addr})
		}
	}
	return reports, err
}

// reportOf returns the report of an address.
func (p *pod) reportOf(a netip.Addr) (r report, ok bool) {
	if i := slices.IndexFunc(p.reports, func(r report) bool { return r.addr == a }); i >= 0 {
		return p.reports[i], true
	}
	return report{}, false
}

// hasOtherAddress reports whether the pod's network-status lacks a, and has another address of cidr on the
// interface ifName. An empty ifName matches any interface.
func (p *pod) hasOtherAddress(a netip.Addr, ifName string, cidr netip.Prefix) bool {
	_, shown := p.reportOf(a)
	return !shown && slices.ContainsFunc(p.reports, func(r report) bool { return cidr.Contains(r.addr) && (ifName == "" || r.ifName == ifName) })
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
	return p != nil && slices.ContainsFunc(p.reports, func(r report) bool { return r.addr == a })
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
