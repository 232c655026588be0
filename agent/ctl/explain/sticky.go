// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// stickyCase is the input of the findings on sticky addresses.
type stickyCase struct {
	s        snapshot.Snapshot
	owner    block.Owner // of the pod
	ns, pod  kube.Meta
	network  string // of the pod's eth0
	isBeside bool   // that network is another plugin's
	keepers  gc.KeeperLookup
	// controller is that of the pod; nil if it has none, or it could not be read.
	controller *unstructured.Unstructured
}

// explainSticky says whether the addresses of a pod will stay, and why the pod has not got those of its
// predecessor.
func explainSticky(ctx context.Context, c *store.Cluster, p podCase, e *Explanation, ns, pod kube.Meta) error {
	k := stickyCase{
		s: p.s, owner: block.Owner{Namespace: e.Pod.Namespace, Pod: e.Pod.Pod, Keeper: pod.Controller},
		ns: ns, pod: pod, network: p.network.Network, isBeside: p.health.IsBeside, keepers: p.lookup,
	}
	if err := explainClaims(ctx, c, k, e); err != nil {
		return err
	}
	if pod.Launcher != nil {
		return nil // the addresses of a launcher are kept for its VM
	}
	if pod.Controller.Kind() == block.StatefulSetKind { // the operator's role can read no other controller
		some, err := ownerlookup.Read(ctx, c.Config, []owner.Holder{{Type: block.Sticky, Owner: k.owner}})
		if err != nil {
			return err
		}
		k.controller = some.Keeper(k.owner)
	}
	e.Findings.addAll(k.explainInterfaces()...)
	if k.controller != nil {
		e.Findings.addAll(explainMisplaced(k.owner.KeeperName(), k.controller.GetAnnotations(), k.pod.Annotations)...)
	}
	return nil
}

// explainClaims adds a finding for each interface that names an IPAMClaim and does not have its addresses, with
// the reason.
func explainClaims(ctx context.Context, c *store.Cluster, k stickyCase, e *Explanation) error {
	for _, ifName := range ipamclaim.Interfaces(k.pod.Annotations) {
		name, err := ipamclaim.Reference(k.pod.Annotations, ifName)
		if err != nil {
			e.Findings.add("interface "+ifName+" gets no IP address: "+err.Error(), "")
			continue
		}
		if name == "" {
			continue
		}
		claimOwner := block.Owner{Namespace: k.owner.Namespace, Keeper: block.NewKeeper(block.ClaimKind, name)}
		inUse := k.s.WhereInAllSpaces(func(s block.Slot) bool { return s.StickyHandle() == claimOwner.StickyHandle() && s.Active.Node != "" })
		if len(inUse) > 0 && (k.pod.Is(inUse[0].Slot.Active.PodUID) || k.pod.Is(inUse[0].Slot.Alternate.PodUID)) {
			continue // the pod has the claim's addresses
		}
		claim, err := c.Reader.Claims.Get(ctx, claimOwner.Namespace, name)
		switch {
		case store.IsForbidden(err) && len(inUse) == 0:
			e.Findings.addAll(cannotTell("what interface "+ifName+" gets from "+claimOwner.KeeperName(), err))
		case err != nil && !store.IsForbidden(err):
			e.Findings.add("interface "+ifName+" gets no IP address: "+err.Error(), "")
		case len(inUse) > 0:
			e.Findings.add(fmt.Sprintf("interface %s is waiting for %s, which pod %s is using", ifName, claimOwner.KeeperName(), inUse[0].Slot.Active.PodName()), "Give each pod a claim of its own.")
		case claim.Failure() != "":
			e.Findings.add(fmt.Sprintf("the last allocation for %s failed: %s", claimOwner.KeeperName(), claim.Failure()), "")
		default:
			e.Findings.add(fmt.Sprintf("interface %s has no IP from %s yet. The claim only works on network %q", ifName, claimOwner.KeeperName(), claim.Network()), "")
		}
	}
	return nil
}

// explainInterfaces says for each interface of the pod whether its addresses will stay.
func (k stickyCase) explainInterfaces() (all []Finding) {
	ofPod := k.s.WhereInAllSpaces(func(s block.Slot) bool {
		return s.State == block.Allocated && k.pod.Is(s.Active.PodUID) && s.Active.Claim == "" // no annotation applies to a DRA device
	})
	for _, a := range k.attachmentsOf(ofPod) {
		keeping, err := podrequest.KeepingOf(a, k.owner.Pod, k.ns, k.pod)
		if err != nil {
			continue // explain reports faulty annotations with the ADD
		}
		ofInterface := slices.DeleteFunc(slices.Clone(ofPod), func(at snapshot.Place) bool { return !isOnAttachment(at.Slot.Active, a) })
		switch {
		case keeping.Keeper == "": // the interface is not sticky
			all = append(all, k.explainNotKept(a, keeping)...)
		case len(ofInterface) > 0:
			all = append(all, k.explainKept(a, keeping, ofInterface)...)
		case slices.ContainsFunc(k.findStickyAddresses(a), isStickyAndAttached): // it waits for an earlier pod
			all = append(all, Finding{
				What: fmt.Sprintf("interface %s is waiting for %s, because the previous pod may still be running: its node has sent no CNI DEL", a.IfName, joinAddresses(k.findStickyAddresses(a))),
				Action: "That node's agent ends the wait within seconds once the old sandbox is gone. Without that agent it takes leakGracePeriod, if the node is Ready. " +
					"If that machine is off, add the taint " + corev1.TaintNodeOutOfService + " to the node, or delete the node.",
			})
		}
	}
	return all
}

// attachmentsOf returns the networks and interfaces of the pod's addresses. For a pod without an address it
// assumes an eth0 on the network of its node.
func (k stickyCase) attachmentsOf(own []snapshot.Place) []agentapi.Attachment {
	if len(own) == 0 && !k.isBeside {
		return []agentapi.Attachment{{Network: k.network, IfName: vmipam.FirstInterface}}
	}
	var attachments []agentapi.Attachment
	for _, at := range own {
		a := agentapi.Attachment{Network: at.Slot.Active.Network, IfName: cmp.Or(at.Slot.Active.IfName, vmipam.FirstInterface)}
		if !slices.Contains(attachments, a) {
			attachments = append(attachments, a)
		}
	}
	return attachments
}

// isStickyAndAttached reports whether a sticky address still has a pod that has had no DEL.
func isStickyAndAttached(at snapshot.Place) bool { return at.Slot.IsSticky() && !at.Slot.Retained() }

func isOnAttachment(o block.Owner, a agentapi.Attachment) bool {
	return o.Network == a.Network && cmp.Or(o.IfName, vmipam.FirstInterface) == a.IfName
}

// findStickyAddresses returns the sticky addresses under the pod's name, also those that cool down.
func (k stickyCase) findStickyAddresses(a agentapi.Attachment) []snapshot.Place {
	return k.s.WhereInAllSpaces(func(s block.Slot) bool {
		o := s.Active
		return s.Type == block.Sticky && o.Namespace == k.owner.Namespace && o.Pod == k.owner.Pod && isOnAttachment(o, a)
	})
}

// explainNotKept says why the addresses of an interface are not sticky. It returns nil if nothing suggests that
// they should be: no annotation, no earlier sticky address and no StatefulSet.
func (k stickyCase) explainNotKept(a agentapi.Attachment, keeping podrequest.Keeping) []Finding {
	earlier := k.findStickyAddresses(a)
	what, action := "the IPs of "+a.IfName+" are not sticky, so they are released with the pod", ""
	if len(earlier) > 0 && k.pod.Is(earlier[0].Slot.Active.PodUID) {
		what = fmt.Sprintf("the next pod will not get %s", joinAddresses(earlier))
	} else if len(earlier) > 0 {
		what = fmt.Sprintf("interface %s does not get %s, which was sticky", a.IfName, joinAddresses(earlier))
	}
	onTemplate := ""
	if k.controller != nil {
		onTemplate, _, _ = unstructured.NestedString(k.controller.Object, "spec", "template", "metadata", "annotations", annotation.StickyKey)
	}
	_, isOnPod := k.pod.Annotations[annotation.StickyKey]
	_, isOnNamespace := k.ns.Annotations[annotation.StickyKey]
	switch {
	case keeping.Idle != "":
		what += ": " + keeping.By + " has no effect, because " + keeping.Idle
	case keeping.By != "":
		what += ": " + keeping.By + " is None"
	case isOnPod || isOnNamespace:
		what += ": its entry in " + annotation.NetworksKey + " replaces the annotation " + annotation.StickyKey
		action = `Add "sticky": "Retain" to the entry.`
	case onTemplate != "":
		what += ": the pod was created before its template got the annotation " + annotation.StickyKey
		action = "To keep the current IPs, annotate the pod too, before it is replaced."
	case k.controller != nil && hasStickyAnnotation(k.controller): // case K14
		what += ": the annotation " + annotation.StickyKey + " is on " + k.owner.KeeperName() + " itself, where it has no effect"
		action = "Move it to spec.template.metadata.annotations. That replaces the pods, so to keep their present IPs, annotate them first."
	case len(earlier) > 0, k.controller != nil:
		what += ": neither the pod nor its namespace has the annotation " + annotation.StickyKey
		if len(earlier) > 0 { // otherwise no IP is known to have changed
			action = "To keep them, also after a scale-down, annotate this pod and then the pod template with " + annotation.StickyKey + ": Retain"
		}
	default:
		return nil
	}
	return []Finding{{What: what, Action: action}}
}

func hasStickyAnnotation(o metav1.Object) bool {
	_, ok := o.GetAnnotations()[annotation.StickyKey]
	return ok
}

// explainKept says who keeps the addresses of a sticky interface, and where they came from. here are its present
// addresses, at least one.
func (k stickyCase) explainKept(a agentapi.Attachment, keeping podrequest.Keeping, here []snapshot.Place) (all []Finding) {
	s := here[0].Slot
	if !s.IsSticky() {
		return []Finding{{
			What: fmt.Sprintf("the IPs of %s (%s) are not sticky yet, because the pod got them before it asked for sticky IPs", a.IfName, joinAddresses(here)),
			Action: "Wait a few seconds. If nothing changes, the pod names a claim, or strictAffinity, nodeSubnets or the pool's nodeSelector ties the IPs to nodes. " +
				"The next pod then gets new sticky IPs, or an error with the cause.",
		}}
	}
	keeper := s.Active.KeeperName()
	switch k.keepers.Keeping(gc.HoldersOf(here[0].Addr, s)[0]).Keeper {
	case owner.Present:
		all = append(all, Finding{What: fmt.Sprintf("%s keeps %s for %s, because of %s", keeper, joinAddresses(here), a.IfName, keeping.By) +
			output.Prefixed(". ", describeRetention(s.Active))})
	case owner.Absent:
		all = append(all, Finding{
			What:   fmt.Sprintf("%s %s, so %s will be released after this pod is deleted", keeper, owner.KeeperState(s.Active), joinAddresses(here)),
			Action: "To keep the IPs, restore it before the pod is deleted.",
		})
	default:
		all = append(all, Finding{What: fmt.Sprintf("whether %s will stay is unknown, because %s cannot be read", joinAddresses(here), keeper)})
	}
	switch {
	case s.Active.Replaces != "": // the findings below say which addresses these replace
	case s.Since.Before(k.pod.Created):
		inherited := slices.DeleteFunc(slices.Clone(here), func(at snapshot.Place) bool { return !at.Slot.Since.Before(k.pod.Created) })
		all = append(all, Finding{What: "a previous pod had " + joinAddresses(inherited) + " too", isDetail: true})
	default:
		all = append(all, Finding{What: "this pod is the first to have " + joinAddresses(here), isDetail: true})
	}
	for text := range strings.SplitSeq(s.Active.Replaces, ",") {
		if old, err := netip.ParseAddr(text); err == nil {
			all = append(all, Finding{What: fmt.Sprintf("interface %s did not get its previous IP %s, because %s", a.IfName, old, k.whyReplaced(here[0].AddressSpace, old))})
		}
	}
	return all
}

// describeRetention says what a scale-down does to the sticky addresses of o. It returns "" for a claim.
func describeRetention(o block.Owner) string {
	switch o.Retention {
	case block.RetainWhenScaled:
		return "With Retain, the IPs stay after a scale-down, until " + o.KeeperName() + " is deleted"
	case block.ReleaseWhenScaled:
		return "With Release, the IPs are released when a scale-down removes the pod. Use Retain to keep them"
	}
	return ""
}

// whyReplaced says why a pod could not have its earlier address. The reason is not stored, so it is inferred from
// the pools.
func (k stickyCase) whyReplaced(space string, old netip.Addr) string {
	p, ok := k.s.In(space).PoolOf("", netip.PrefixFrom(old, old.BitLen()))
	if !ok {
		return "its IP pool was deleted"
	}
	return "the pod asked for another IP, or for pools that do not include IP pool " + p.Name
}

func joinAddresses(places []snapshot.Place) string {
	var texts []string
	for _, at := range places {
		texts = append(texts, at.Addr.String())
	}
	return strings.Join(texts, ", ")
}
