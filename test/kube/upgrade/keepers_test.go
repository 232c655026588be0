// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// The functions of this file play the controllers of StatefulSets and VMs, and the user of Services.

const statefulSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 10
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: none}]}
`

var sticky = map[string]string{"ipam.allod.io/sticky": "Retain"}

// member returns a pod of statefulSet.
func (c *cluster) member(ctx context.Context, n *lab.Node, ordinal int, annotations map[string]string) *corev1.Pod {
	GinkgoHelper()
	set := must(c.Core.AppsV1().StatefulSets(lab.Namespace).Get(ctx, "db", metav1.GetOptions{}))
	object := podOn(n, fmt.Sprint("db-", ordinal))
	object.GenerateName, object.Annotations = "db-", annotations
	object.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))}
	return object
}

// startKept starts the sandbox of a Pod object whose addresses outlive the sandbox.
func (c *cluster) startKept(ctx context.Context, n *lab.Node, object *corev1.Pod, kind block.Type) *pod {
	GinkgoHelper()
	p := must(c.attach(ctx, n, object))
	c.keep(kind, p.IPs...)
	return p
}

func (c *cluster) startSticky(ctx context.Context, n *lab.Node, ordinal int) *pod {
	GinkgoHelper()
	return c.startKept(ctx, n, c.create(ctx, c.member(ctx, n, ordinal, sticky)), block.Sticky)
}

// vm is a VM with its latest launcher.
type vm struct {
	*virt.VM
	launcher *pod
}

func (c *cluster) startVM(ctx context.Context, n *lab.Node, v *virt.VM) vm {
	GinkgoHelper()
	return vm{v, c.startKept(ctx, n, must(v.Start(ctx, n.Name)), block.VM)}
}

func (c *cluster) stopVM(ctx context.Context, v vm) {
	GinkgoHelper()
	Expect(c.end(ctx, v.launcher)).To(Succeed())
	Expect(v.Stop(ctx)).To(Succeed())
}

func (c *cluster) createService(ctx context.Context, name string) {
	GinkgoHelper()
	c.apply(ctx, "apiVersion: v1\nkind: Service\nmetadata: {name: "+name+
		"}\nspec: {type: LoadBalancer, loadBalancerClass: ipam.allod.io/loadbalancer, ports: [{port: 80}]}\n")
}

// serviceAddress waits until a Service has an address in its status.
func (c *cluster) serviceAddress(ctx context.Context, name string) netip.Addr {
	GinkgoHelper()
	var ingress []corev1.LoadBalancerIngress
	Eventually(ctx, func() []corev1.LoadBalancerIngress {
		ingress = must(c.Core.CoreV1().Services(lab.Namespace).Get(ctx, name, metav1.GetOptions{})).Status.LoadBalancer.Ingress
		return ingress
	}).Should(HaveLen(1), "addresses of Service %s", name)
	return netip.MustParseAddr(ingress[0].IP)
}
