// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// This file has the calls that a kubelet and the controllers of Kubernetes make for a node.

// nodeImages decides most of the size of a Node. A kubelet reports up to 50.
const nodeImages = 20

var nodeConditions = []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure, corev1.NodeReady}

func (n *node) podCIDR() netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 244, byte(n.number), 0}), 24)
}

// makeObject returns a Node like those of kubeadm.
func (n *node) makeObject() *corev1.Node {
	resources := corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("8"), corev1.ResourceMemory: resource.MustParse("32863072Ki"), corev1.ResourcePods: resource.MustParse("110"),
		corev1.ResourceEphemeralStorage: resource.MustParse("101430960Ki"), "hugepages-1Gi": {}, "hugepages-2Mi": {},
	}
	digest := fixture.Digest(n.Name)
	object := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name: n.Name,
			Labels: map[string]string{
				corev1.LabelHostname: n.Name, corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64",
				"beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": "amd64",
			},
			Annotations: map[string]string{"volumes.kubernetes.io/controller-managed-attach-detach": "true"},
		},
		Status: corev1.NodeStatus{
			Capacity: resources, Allocatable: resources, Conditions: makeConditions(corev1.ConditionFalse),
			Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: n.IPs[0].String()}, {Type: corev1.NodeHostName, Address: n.Name}},
			NodeInfo: corev1.NodeSystemInfo{
				MachineID: digest[:32], SystemUUID: digest[10:46], BootID: digest[20:56], KernelVersion: "6.1.0-40-amd64", OperatingSystem: "linux", Architecture: "amd64",
				OSImage: "Debian GNU/Linux 12 (bookworm)", ContainerRuntimeVersion: "containerd://2.1.4", KubeletVersion: "v1.34.3",
			},
		},
	}
	for i := range nodeImages {
		name := fmt.Sprint("registry.example/team/service-", i)
		object.Status.Images = append(object.Status.Images, corev1.ContainerImage{
			Names: []string{name + "@sha256:" + fixture.Digest(name), name + ":1.2.3"}, SizeBytes: 50_000_000,
		})
	}
	return object
}

func makeConditions(ready corev1.ConditionStatus) (conditions []corev1.NodeCondition) {
	for _, kind := range nodeConditions {
		c := corev1.NodeCondition{
			Type: kind, Status: corev1.ConditionFalse, Reason: "KubeletHasNo" + string(kind), Message: "kubelet has no such pressure",
			LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.NewTime(began),
		}
		if kind == corev1.NodeReady {
			c.Status, c.Reason, c.Message = ready, "KubeletReady", "kubelet is posting ready status"
		}
		conditions = append(conditions, c)
	}
	return conditions
}

// register creates the Node, its Lease and the daemon's credential. Two controllers change a new Node.
func (n *node) register() error {
	ctx := n.c.Context()
	if _, err := n.c.core.CoreV1().Nodes().Create(ctx, n.makeObject(), metav1.CreateOptions{}); err != nil {
		return err
	}
	err := errors.Join(
		n.patch(`{"metadata": {"annotations": {"node.alpha.kubernetes.io/ttl": "0"}}}`),
		n.patch(fmt.Sprintf(`{"spec": {"podCIDR": %q, "podCIDRs": [%[1]q]}}`, n.podCIDR())))
	if err != nil {
		return err
	}
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: n.Name}, Spec: coordinationv1.LeaseSpec{HolderIdentity: &n.Name, LeaseDurationSeconds: new(int32(40))}}
	if n.lease, err = n.c.core.CoordinationV1().Leases(corev1.NamespaceNodeLease).Create(ctx, lease, metav1.CreateOptions{}); err != nil {
		return err
	}
	token, err := n.c.server.NodeToken(ctx, n.c.daemon.Namespace, n.c.daemon.Spec.Template.Spec.ServiceAccountName, n.Name)
	if err != nil {
		return err
	}
	return n.c.line.Kubeconfig(n.c.network.kubeconfigOf(n), token)
}

// unregister deletes the Node, and then the objects that it owns.
func (n *node) unregister() error {
	ctx := n.c.Context()
	errs := []error{
		n.c.core.CoreV1().Nodes().Delete(ctx, n.Name, metav1.DeleteOptions{}),
		n.c.core.CoordinationV1().Leases(corev1.NamespaceNodeLease).Delete(ctx, n.Name, metav1.DeleteOptions{}),
	}
	for _, kind := range n.c.network.ownedKinds() {
		err := n.c.core.RESTClient().Delete().AbsPath("apis", kind.Group, kind.Version, kind.Resource, n.Name).Do(ctx).Error()
		if !apierrors.IsNotFound(err) { // Allod's collector may have been faster.
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (n *node) patch(patch string, subresource ...string) error {
	_, err := n.c.core.CoreV1().Nodes().Patch(n.c.Context(), n.Name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{}, subresource...)
	return err
}

// becomeReady reports the Node as ready, and removes the taint that the API server has given it.
func (n *node) becomeReady() error {
	return errors.Join(n.reportStatus(), n.patch(`{"spec": {"taints": null}}`))
}

func (n *node) reportStatus() error {
	conditions, err := json.Marshal(makeConditions(corev1.ConditionTrue))
	return errors.Join(err, n.patch(fmt.Sprintf(`{"status": {"conditions": %s}}`, conditions), "status"))
}

func (n *node) renewLease() (err error) {
	n.lease.Spec.RenewTime = new(metav1.NowMicro())
	n.lease, err = n.c.core.CoordinationV1().Leases(corev1.NamespaceNodeLease).Update(n.c.Context(), n.lease, metav1.UpdateOptions{})
	return err
}

func (n *node) podName(owner string) string { return fmt.Sprintf("%s-%03d", owner, n.number) }

func (n *node) createPod(namespace, owner string, template corev1.PodTemplateSpec) (*corev1.Pod, error) {
	pod := &corev1.Pod{ObjectMeta: *template.ObjectMeta.DeepCopy(), Spec: *template.Spec.DeepCopy()}
	pod.Name, pod.Spec.NodeName = n.podName(owner), n.Name
	return n.c.core.CoreV1().Pods(namespace).Create(n.c.Context(), pod, metav1.CreateOptions{})
}

func (n *node) reportRunning(pod *corev1.Pod, ip netip.Addr) error {
	pod.Status.Phase, pod.Status.PodIPs = corev1.PodRunning, []corev1.PodIP{{IP: ip.String()}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	_, err := n.c.core.CoreV1().Pods(pod.Namespace).UpdateStatus(n.c.Context(), pod, metav1.UpdateOptions{})
	return err
}

func (n *node) deletePod(namespace, owner string) error {
	return n.c.core.CoreV1().Pods(namespace).Delete(n.c.Context(), n.podName(owner), *metav1.NewDeleteOptions(0))
}
