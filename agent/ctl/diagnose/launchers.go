// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"context"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/vmipam"
)

// bridgeResourcePrefix starts the resources with which KubeVirt's bridge-marker says that a node has a bridge.
const bridgeResourcePrefix = "bridge.network.kubevirt.io/"

// launcher is a running pod of a KubeVirt VM.
type launcher struct {
	vm                      owners.VMName
	name, uid, node, vmiUID string
	labels                  labels.Set
	ips, staticIPs          []netip.Addr // those of eth0, and those that its annotations ask for
	lastWrite               time.Time
	// hasLateNetwork says that the pod asks for a network that it did not ask for at its start.
	hasLateNetwork bool
	networks       []multus.Network
	// These say where the VM can run. asksForBridge says that a resource keeps it off the nodes without its bridge.
	nodeSelector  map[string]string
	affinity      *corev1.Affinity
	tolerations   []corev1.Toleration
	asksForBridge bool
}

func describeLauncher(pod *corev1.Pod) (l launcher, isLauncher bool) {
	if !vmipam.HasLauncherLabel(pod.Labels) || pod.Status.Phase != corev1.PodRunning || pod.DeletionTimestamp != nil {
		return l, false
	}
	state := kube.PodStateOf(pod)
	if state.Launcher == nil {
		return l, false
	}
	l = launcher{
		vm:   owners.VMName{Namespace: pod.Namespace, Name: state.Launcher.VMI},
		name: pod.Name, uid: string(pod.UID), node: pod.Spec.NodeName, vmiUID: state.Launcher.VMIUID,
		labels: pod.Labels, ips: kubeobjects.ReadPodReport(pod).IPs, lastWrite: owners.LastWrite(pod),
		networks: listNetworks(pod), nodeSelector: pod.Spec.NodeSelector, affinity: pod.Spec.Affinity, tolerations: pod.Spec.Tolerations,
	}
	for _, c := range pod.Spec.Containers {
		for resource := range c.Resources.Limits {
			l.asksForBridge = l.asksForBridge || strings.HasPrefix(string(resource), bridgeResourcePrefix)
		}
	}
	for _, asked := range podrequest.ListAllStatic(pod.Name, state.Meta) {
		l.staticIPs = append(l.staticIPs, asked.Addr)
	}
	// A pod that Multus has started got all the networks that it asked for then.
	wasStartedByMultus := !kubeobjects.LacksNetwork(pod)
	l.hasLateNetwork = wasStartedByMultus && len(kubeobjects.ListLackingNetworks(pod)) > 0
	return l, true
}

// canRunOn reports whether the scheduler could put another launcher of the VM on a node.
func (l launcher) canRunOn(n nodeFacts) bool {
	pod := corev1.Pod{Spec: corev1.PodSpec{NodeSelector: l.nodeSelector, Affinity: l.affinity, Tolerations: l.tolerations}}
	return kube.CanSchedule(&pod, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.name, Labels: n.labels}, Spec: corev1.NodeSpec{Taints: n.taints}})
}

// instance is a VirtualMachineInstance with its conditions.
type instance struct {
	vmipam.Instance
	conditions []metav1.Condition
}

// readVMs reads what the facts so far leave open about the VMs and these Services. A cluster without launchers gets no request.
func (f *HealthFacts) readVMs(ctx context.Context, c *store.Cluster, services []*owners.Service) {
	if found := f.listVMServices(services); len(found) > 0 {
		f.endpointsPolicy, f.vmServices.err = readEndpointsPolicy(ctx, c)
		if f.vmServices.err == nil && f.endpointsPolicy != policyInstalled {
			f.vmServices.value = found
		}
	}
	var wanted []owners.VMName
	for _, s := range f.vmServices.value {
		wanted = append(wanted, s.launcher.vm)
	}
	for _, l := range f.launchers {
		if l.hasLateNetwork {
			wanted = append(wanted, l.vm)
		}
	}
	for _, l := range f.listUncarriedLaunchers() {
		wanted = append(wanted, l.vm)
	}
	for _, m := range f.machines.value {
		if l := m.Meta.Launcher; l != nil {
			wanted = append(wanted, owners.VMName{Namespace: m.Namespace, Name: l.VMI})
		}
	}
	f.instances = sourceOf(readInstances(ctx, c, f.onlyNamespace, wanted))
	if len(f.vmServices.value) > 0 {
		f.vmServices.err = f.instances.err
	}
}

// readInstances returns at least the instances of the wanted VMs, by UID. One list is cheaper than a request for each VM.
// They are all in the namespace, unless that is "".
func readInstances(ctx context.Context, c *store.Cluster, namespace string, wanted []owners.VMName) (map[string]instance, error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	var options metav1.ListOptions
	if len(slices.Compact(wanted)) == 1 {
		namespace, options.FieldSelector = wanted[0].Namespace, fields.OneTermEqualSelector(metav1.ObjectNameField, wanted[0].Name).String()
	}
	instances := map[string]instance{}
	var errParse error
	err := kubewatch.ForEach(ctx, c.API.Dynamic.Resource(ownerlookup.VMIResource).Namespace(namespace).List, options, func(o *unstructured.Unstructured) {
		text, _ := o.MarshalJSON() // it has just been decoded
		var rest struct {
			Status struct{ Conditions []metav1.Condition }
		}
		vmi, err := vmipam.ParseInstance(text)
		errParse = cmp.Or(errParse, err, json.Unmarshal(text, &rest))
		instances[vmi.UID] = instance{vmi, rest.Status.Conditions}
	})
	if apierrors.IsNotFound(err) { // KubeVirt was removed.
		return nil, nil
	}
	return instances, cmp.Or(err, errParse)
}

// isHotPlugging reports whether a pod lacks a network only because KubeVirt is adding an interface to its VM. KubeVirt
// writes the network into the annotation of the running pod, and then migrates the VM to a pod that has it. The old pod
// never gets the network.
func (f HealthFacts) isHotPlugging(pod runningPod) bool {
	l := f.launchers[podName(pod.name)]
	if !l.hasLateNetwork {
		return false
	}
	vmi, isKnown := f.instances.value[l.vmiUID]
	if !isKnown { // The VM is stopping, or cannot be read.
		return true
	}
	isBeingReplaced := vmi.Node != l.node || (vmi.Migration.SourcePod == l.name && !vmi.Migration.Failed)
	since := l.lastWrite // KubeVirt sets the condition only after it has changed the pod.
	if c := meta.FindStatusCondition(vmi.conditions, "MigrationRequired"); c != nil {
		since = c.LastTransitionTime.Time
	}
	return isBeingReplaced || f.isWithin(hotPlugPatience, since)
}
