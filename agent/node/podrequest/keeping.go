// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
)

// Keeping says who keeps the addresses of one interface after its pod has ended.
type Keeping struct {
	Keeper    block.Keeper    // "": nobody
	Retention block.Retention // "" for a claim
	Pinned    bool            // see ipam.Sticky
	// By names the annotation that has decided, for messages; "" if there is none. It is also set if the
	// annotation says None, or has no effect on the pod.
	By string
	// Idle says why the annotation of the namespace has no effect on the pod, or is "".
	Idle string
}

// KeepingOf returns the Keeping of an attachment of a pod, or the fault of an annotation.
func KeepingOf(a agentapi.Attachment, name string, ns, pod kube.Meta) (Keeping, error) {
	asks, err := sourcesOf(a, ns, pod)
	if err != nil {
		return Keeping{}, err
	}
	return asks.decideKeeping(a.IfName, name, pod)
}

// decideKeeping returns the Keeping of an interface of the pod with this name. An IPAMClaim overrides the
// annotation sticky, because it is named for this interface alone.
func (s sources) decideKeeping(ifName, name string, pod kube.Meta) (k Keeping, err error) {
	asks, errRead := s.parse()
	claim, errClaim := ipamclaim.Reference(pod.Annotations, ifName)
	if err := errors.Join(errRead, errClaim); err != nil {
		return k, err
	}
	k = Keeping{Pinned: slices.Contains(asks.pinned.list, true), By: asks.sticky.by}
	if claim != "" {
		k.Keeper, k.By = block.NewKeeper(block.ClaimKind, claim), "ipam-claim-reference"
		return k, nil
	}
	if len(asks.sticky.list) == 0 {
		return k, nil
	}
	pod.Controller = controllerOf(name, pod)
	whyUnstable := whyNameIsUnstable(name, pod)
	switch {
	case whyUnstable != "" && asks.sticky.isFromPod:
		return k, fmt.Errorf("%s: %s; remove the annotation, or use a StatefulSet or an IPAMClaim", k.By, whyUnstable)
	case whyUnstable != "":
		k.Idle = whyUnstable
	case !asks.sticky.isFromPod && !isInStatefulSet(name, pod): // case K13
		k.Idle = "the pod belongs to no StatefulSet; if " + string(pod.Controller) + " gives its pods stable names, put the annotation on the pod"
	default:
		k.Keeper, k.Retention = pod.Controller, asks.sticky.list[0]
	}
	return k, nil
}

// controllerOf returns the controller of a pod. A StatefulSet that was deleted with --cascade=orphan still
// counts, because people delete it that way in order to create it again.
func controllerOf(name string, pod kube.Meta) block.Keeper {
	if pod.Controller != "" || !isInStatefulSet(name, pod) {
		return pod.Controller
	}
	i := strings.LastIndex(name, "-") // the pod's name is the StatefulSet's name and an ordinal
	if i <= 0 {
		return ""
	}
	return block.NewKeeper(block.StatefulSetKind, name[:i])
}

// isInStatefulSet reports whether a pod belongs to a StatefulSet, or to a controller that imitates one.
func isInStatefulSet(name string, pod kube.Meta) bool {
	return strings.HasPrefix(pod.Controller.Kind(), "StatefulSet.") || pod.Labels[appsv1.StatefulSetPodNameLabel] == name
}

// renamingControllers are the controllers of Kubernetes whose next pod has another name, or is the same static pod.
var renamingControllers = []string{"ReplicaSet.apps", "DaemonSet.apps", "Job.batch", "ReplicationController", "Node"}

// whyNameIsUnstable returns why the addresses of this pod cannot be kept under its name, or "". The usual reason
// is that no later pod will have that name.
func whyNameIsUnstable(name string, pod kube.Meta) string {
	_, group, _ := strings.Cut(pod.Controller.Kind(), ".")
	switch {
	case pod.Launcher != nil:
		return "the pod runs a VM, which keeps its addresses by kubeVirtVMAddressPersistence"
	case pod.Controller == "":
		return "the pod has no controller that would create it again"
	case slices.Contains(renamingControllers, pod.Controller.Kind()), pod.GeneratedName && !isInStatefulSet(name, pod):
		return string(pod.Controller) + " gives each pod a new name"
	case len(validation.IsDNS1123Subdomain(group)) > 0, len(validation.IsDNS1123Subdomain(pod.Controller.Name())) > 0:
		return fmt.Sprintf("its owner %.300q is not a controller that the collector can look up", pod.Controller)
	}
	return ""
}

// parseRetention reads the annotation sticky as a list for readKey. The value None is the empty list.
func parseRetention(name, value string) ([]block.Retention, error) {
	word, err := annotation.Word(name, value, string(block.RetainWhenScaled), string(block.ReleaseWhenScaled), "None")
	if err != nil || word == "None" {
		return nil, err
	}
	return []block.Retention{block.Retention(word)}, nil
}

// parsePinned reads the annotation pinned as a list for readKey.
func parsePinned(name, value string) ([]bool, error) {
	word, err := annotation.Word(name, value, "true", "false")
	return []bool{word == "true"}, err
}

// CanHaveKeeper reports whether a running pod can have a keeper. The monitor of VMs serves launchers.
func CanHaveKeeper(p kube.PodState) bool {
	if !p.IsAlive() || p.Launcher != nil {
		return false
	}
	for key, value := range p.Annotations {
		if ipamclaim.Mentioned(key, value) {
			return true
		}
	}
	return whyNameIsUnstable(p.Name, p.Meta) == ""
}
