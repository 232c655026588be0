// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/containernetworking/cni/libcni"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const criSocket = "cri.sock"

// cri answers the one call of the Container Runtime Interface that a move makes.
type cri struct {
	runtimeapi.UnimplementedRuntimeServiceServer
	sandboxes sync.Map // *runtimeapi.PodSandbox by ID
}

func (n *node) serveCRI() *cri {
	GinkgoHelper()
	listener := must(new(net.ListenConfig).Listen(n.c.ctx, "unix", n.path(criSocket)))
	r, server := &cri{}, grpc.NewServer()
	runtimeapi.RegisterRuntimeServiceServer(server, r)
	n.c.background(func() { _ = server.Serve(listener) })
	context.AfterFunc(n.c.ctx, server.Stop)
	return r
}

func (r *cri) ListPodSandbox(context.Context, *runtimeapi.ListPodSandboxRequest) (*runtimeapi.ListPodSandboxResponse, error) {
	var list runtimeapi.ListPodSandboxResponse
	for _, s := range r.sandboxes.Range {
		list.Items = append(list.Items, s.(*runtimeapi.PodSandbox))
	}
	return &list, nil
}

// add lists a READY sandbox.
func (r *cri) add(id string, p *corev1.Pod) {
	r.sandboxes.Store(id, &runtimeapi.PodSandbox{Id: id, Metadata: &runtimeapi.PodSandboxMetadata{Namespace: p.Namespace, Name: p.Name, Uid: string(p.UID)}})
}

// addStopped lists a sandbox that has had its DEL, as a runtime does until the kubelet removes it.
func (r *cri) addStopped(s fixture.Sandbox) {
	r.sandboxes.Store(s.ContainerID, &runtimeapi.PodSandbox{
		Id: s.ContainerID, State: runtimeapi.PodSandboxState_SANDBOX_NOTREADY,
		Metadata: &runtimeapi.PodSandboxMetadata{Namespace: s.Namespace, Name: s.Pod, Uid: s.UID},
	})
}

// pod is a sandbox on the pod network.
type pod struct {
	fixture.Station
	node     *node
	sandbox  fixture.Sandbox
	network  *libcni.NetworkConfigList // of the ADD
	stopEcho func()
}

// network returns the first network configuration, as a runtime does. One must exist at every moment (case X15).
func (n *node) network() *libcni.NetworkConfigList {
	GinkgoHelper()
	var list *libcni.NetworkConfigList
	Eventually(func() (err error) { // a file can vanish between both calls
		files := must(libcni.ConfFiles(n.Dir(), []string{".conflist"}))
		Expect(files).NotTo(BeEmpty(), "%s has no network configuration", n.Name)
		list, err = libcni.NetworkConfFromFile(slices.Min(files))
		return err
	}).Should(Succeed())
	return list
}

// attach makes a sandbox for a Pod. As with containerd, the sandbox is listed only after its ADD, and a
// failed ADD is followed by a DEL.
func (n *node) attach(object *corev1.Pod) (*pod, error) {
	n.c.quiet.RLock()
	defer n.c.quiet.RUnlock()
	name := fmt.Sprint("sandbox-", n.c.serial.Add(1))
	p := &pod{node: n, network: n.network(), stopEcho: func() {}}
	p.Netns = must(n.c.NewNetns(name))
	p.sandbox = fixture.Sandbox{ContainerID: fixture.Digest(name), Netns: p.Path, Namespace: object.Namespace, Pod: object.Name, UID: string(object.UID)}
	ctx := context.WithoutCancel(n.c.ctx)
	Expect(p.SkipDAD(ctx)).To(Succeed())
	result, err := n.runtime.Add(ctx, p.network, p.sandbox)
	if err != nil {
		Expect(n.runtime.Del(ctx, p.network, p.sandbox)).To(Succeed())
		Expect(p.Delete()).To(Succeed())
		return nil, err
	}
	for _, ip := range result.IPs {
		a, _ := netip.AddrFromSlice(ip.Address.IP)
		p.IPs = append(p.IPs, a.Unmap())
	}
	n.c.ledger.Added(p.sandbox, p.IPs...)
	n.cri.add(p.sandbox.ContainerID, object)
	return p, nil
}

// detach ends the sandbox. A DEL must succeed at every moment of a move.
func (p *pod) detach() {
	GinkgoHelper()
	n := p.node
	n.c.quiet.RLock()
	defer n.c.quiet.RUnlock()
	p.stopEcho()
	n.c.ledger.Ends(p.sandbox)
	network := p.network
	if !n.likeCRIO {
		network = n.network()
	}
	Expect(n.runtime.Del(context.WithoutCancel(n.c.ctx), network, p.sandbox)).To(Succeed())
	n.cri.sandboxes.Delete(p.sandbox.ContainerID)
	Expect(p.Delete()).To(Succeed())
}

// tryPod starts a pod that answers probes. It returns the error of the ADD.
func (n *node) tryPod() (*pod, error) {
	GinkgoHelper()
	object := must(n.c.Server.CreatePod(n.c.ctx, apiserver.Pod(n.Name, metav1.ObjectMeta{Name: fmt.Sprint("web-", n.c.serial.Add(1))})))
	p, err := n.attach(object)
	if err != nil {
		n.c.deletePod(object.Namespace, object.Name)
		return nil, err
	}
	p.stopEcho = must(p.Echo(p.IPs...))
	n.c.setRunning(object, p.IPs...)
	return p, nil
}

// addPod starts a pod that ends with the cluster, unless it is removed before.
func (n *node) addPod() *pod {
	GinkgoHelper()
	p := must(n.tryPod())
	p.stopEcho = sync.OnceFunc(p.stopEcho)
	context.AfterFunc(n.c.ctx, p.stopEcho)
	return p
}

// remove ends a pod as a kubelet does: the Pod object goes last.
func (p *pod) remove() {
	GinkgoHelper()
	must(0, p.node.c.Core.CoreV1().Pods(p.sandbox.Namespace).Delete(p.node.c.ctx, p.sandbox.Pod, *metav1.NewDeleteOptions(30)))
	p.detach()
	p.node.c.deletePod(p.sandbox.Namespace, p.sandbox.Pod)
}

func (c *cluster) setRunning(p *corev1.Pod, addrs ...netip.Addr) {
	GinkgoHelper()
	p.Status.Phase = corev1.PodRunning
	for _, a := range addrs {
		p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	must(c.Core.CoreV1().Pods(p.Namespace).UpdateStatus(c.ctx, p, metav1.UpdateOptions{}))
}

func (c *cluster) deletePod(namespace, name string) {
	GinkgoHelper()
	err := c.Server.DeletePod(context.WithoutCancel(c.ctx), namespace, name)
	Expect(err).To(Or(Succeed(), Satisfy(apierrors.IsNotFound)))
}
