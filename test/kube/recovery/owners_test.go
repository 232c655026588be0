// SPDX-License-Identifier: Apache-2.0

//go:build integration

package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// The functions of this file play the kubelet and the controllers, and write the ledger.

const statefulSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: %s}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: none}]}}
`

const ipamClaim = `
apiVersion: k8s.cni.cncf.io/v1alpha1
kind: IPAMClaim
metadata: {name: %s}
spec: {network: pods, interface: eth0}
`

const service = `
apiVersion: v1
kind: Service
metadata: {name: %s}
spec: {type: LoadBalancer, loadBalancerClass: ipam.allod.io/loadbalancer, ports: [{port: 80}]}
`

// startEveryType starts one owner of each allocation type, each on one of the nodes.
func (c *cluster) startEveryType(ctx context.Context, nodes []*lab.Node) {
	GinkgoHelper()
	starts := []func(context.Context, *lab.Node) *lab.Pod{c.startOrdinaryPod, c.startStickyPod, c.startPodWithClaim, c.startVM}
	for _, i := range c.random.Perm(len(starts)) {
		starts[i](ctx, c.pick(nodes))
	}
	name := c.createNamed(ctx, "service", service)
	Eventually(ctx, c.readServiceAddress).WithArguments(name).Should(Satisfy(netip.Addr.IsValid), "address of %s", name)
	c.services[name] = must(c.readServiceAddress(ctx, name))
	c.ledger.Added(ledgerName(serviceOwner(c.services[name])), c.services[name])
}

// createNamed applies a manifest with a new name, and returns the name.
func (c *cluster) createNamed(ctx context.Context, prefix, manifest string) string {
	GinkgoHelper()
	name := fmt.Sprint(prefix, c.nextSerial())
	Expect(c.Server.Apply(ctx, fmt.Appendf(nil, manifest, name))).To(Succeed())
	return name
}

func (c *cluster) readServiceAddress(ctx context.Context, name string) (netip.Addr, error) {
	s, err := c.Core.CoreV1().Services(lab.Namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil || len(s.Status.LoadBalancer.Ingress) == 0 {
		return netip.Addr{}, err
	}
	return netip.ParseAddr(s.Status.LoadBalancer.Ingress[0].IP)
}

func (c *cluster) startOrdinaryPod(ctx context.Context, n *lab.Node) *lab.Pod {
	return c.startPod(ctx, n, metav1.ObjectMeta{Name: fmt.Sprint("pod", c.nextSerial())})
}

func (c *cluster) startStickyPod(ctx context.Context, n *lab.Node) *lab.Pod {
	set := must(c.Core.AppsV1().StatefulSets(lab.Namespace).Get(ctx, c.createNamed(ctx, "set", statefulSet), metav1.GetOptions{}))
	return c.startPod(ctx, n, metav1.ObjectMeta{
		Name: set.Name + "-0", GenerateName: set.Name + "-", Annotations: map[string]string{"ipam.allod.io/sticky": "Retain"},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))},
	})
}

func (c *cluster) startPodWithClaim(ctx context.Context, n *lab.Node) *lab.Pod {
	claim := c.createNamed(ctx, "claim", ipamClaim)
	return c.startPod(ctx, n, metav1.ObjectMeta{Name: "pod-of-" + claim, Annotations: map[string]string{
		"v1.multus-cni.io/default-network": fmt.Sprintf(`[{"name": "pods", "ipam-claim-reference": %q}]`, claim),
	}})
}

func (c *cluster) startVM(ctx context.Context, n *lab.Node) *lab.Pod {
	vm := must(c.kubevirt.CreateVM(ctx, lab.Namespace, fmt.Sprint("vm", c.nextSerial())))
	return c.runPod(ctx, n, must(vm.Start(ctx, n.Name)))
}

func (c *cluster) startPod(ctx context.Context, n *lab.Node, meta metav1.ObjectMeta) *lab.Pod {
	return c.runPod(ctx, n, must(c.Server.CreatePod(ctx, apiserver.Pod(n.Name, meta))))
}

// runPod starts sandboxes for a pod until one gets its addresses, and reports these in the pod's status.
func (c *cluster) runPod(ctx context.Context, n *lab.Node, object *corev1.Pod) *lab.Pod {
	var p *lab.Pod
	Eventually(ctx, func() error {
		p = must(n.Sandbox(ctx, object))
		if err := p.TryAdd(ctx); err != nil {
			return errors.Join(err, p.Del(ctx), p.Netns.Delete())
		}
		return nil
	}).Should(Succeed(), "ADD of %s on %s", object.Name, n.Name)
	Expect(p.Attached()).To(Succeed())
	c.ledger.Added(ledgerName(p.Name), p.IPs...)
	Expect(c.ledger.Judge(nil).Duplicates).To(BeEmpty())
	c.pods = append(c.pods, p)

	object.Status.Phase = corev1.PodRunning
	for _, a := range p.IPs {
		object.Status.PodIPs = append(object.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	must(c.Core.CoreV1().Pods(lab.Namespace).UpdateStatus(ctx, object, metav1.UpdateOptions{}))
	return p
}

func (c *cluster) endPod(ctx context.Context, p *lab.Pod) {
	GinkgoHelper()
	c.ledger.Ends(ledgerName(p.Name))
	c.pods = slices.DeleteFunc(c.pods, func(other *lab.Pod) bool { return other == p })
	Expect(p.Delete(ctx)).To(Succeed())
}

// endOwners deletes all owners but the VMs, whose addresses would stay for five more minutes.
func (c *cluster) endOwners(ctx context.Context) {
	GinkgoHelper()
	for _, p := range slices.Clone(c.pods) {
		if !strings.HasPrefix(p.Name, "virt-launcher-") {
			c.endPod(ctx, p)
		}
	}
	for name, addr := range c.services {
		c.ledger.Ends(ledgerName(serviceOwner(addr)))
		Expect(c.Core.CoreV1().Services(lab.Namespace).Delete(ctx, name, metav1.DeleteOptions{})).To(Succeed())
	}
	for _, r := range []schema.GroupVersionResource{
		appsv1.SchemeGroupVersion.WithResource("statefulsets"),
		{Group: "k8s.cni.cncf.io", Version: "v1alpha1", Resource: "ipamclaims"},
	} {
		Expect(c.Kinds.Resource(r).Namespace(lab.Namespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})).To(Succeed())
	}
}

// ledgerName identifies an owner by its name alone, because a record that was rebuilt from a pod's status
// does not have the sandbox.
func ledgerName(owner string) fixture.Sandbox { return fixture.Sandbox{ContainerID: owner, Pod: owner} }
