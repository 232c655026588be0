// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	gomegatypes "github.com/onsi/gomega/types"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

const stickyKey = "ipam.allod.io/sticky"

// set plays the controller and the kubelets for one StatefulSet. Methods for different ordinals may run at
// the same time.
type set struct {
	name         string
	network      lab.Network
	annotations  map[string]string // of the next pods
	nodeSelector map[string]string // the same
	controller   metav1.OwnerReference
	ledger       fixture.Ledger

	mu   sync.Mutex
	pods map[int]*lab.Pod
	// first has the addresses that each ordinal got first, as long as they have to stay.
	first map[int]fixture.IPs
}

func newSet(ctx context.Context, name string, network lab.Network, retention string) *set {
	GinkgoHelper()
	s := &set{name: name, network: network, annotations: map[string]string{stickyKey: retention}, pods: map[int]*lab.Pod{}, first: map[int]fixture.IPs{}}
	s.create(ctx, 10)
	return s
}

// create creates the StatefulSet, and no pod.
func (s *set) create(ctx context.Context, replicas int32) {
	GinkgoHelper()
	labels := map[string]string{"app": s.name}
	made := must(c.Core.AppsV1().StatefulSets(lab.Namespace).Create(ctx, &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Name: s.name},
		Spec: appsv1.StatefulSetSpec{
			Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: s.annotations}, Spec: apiserver.Pod("", metav1.ObjectMeta{}).Spec},
		},
	}, metav1.CreateOptions{}))
	s.controller = *metav1.NewControllerRef(made, schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "StatefulSet"})
}

func (s *set) patch(ctx context.Context, change string) {
	GinkgoHelper()
	must(c.Core.AppsV1().StatefulSets(lab.Namespace).Patch(ctx, s.name, "application/merge-patch+json", []byte(change), metav1.PatchOptions{}))
}

func (s *set) scale(ctx context.Context, replicas int) {
	GinkgoHelper()
	s.patch(ctx, fmt.Sprintf(`{"spec": {"replicas": %d}}`, replicas))
}

// delete deletes the StatefulSet, and no pod.
func (s *set) delete(ctx context.Context) {
	GinkgoHelper()
	Expect(c.Core.AppsV1().StatefulSets(lab.Namespace).Delete(ctx, s.name, metav1.DeleteOptions{})).To(Succeed())
}

// end deletes the StatefulSet and its pods.
func (s *set) end(ctx context.Context) {
	GinkgoHelper()
	s.delete(ctx)
	each(slices.Collect(maps.Keys(s.pods)), func(i int) { s.stop(ctx, i) })
}

func (s *set) podName(ordinal int) string { return fmt.Sprintf("%s-%d", s.name, ordinal) }

// schedule creates the pod of an ordinal on a node.
func (s *set) schedule(ctx context.Context, ordinal int, n *lab.Node) *corev1.Pod {
	GinkgoHelper()
	pod := apiserver.Pod(n.Name, metav1.ObjectMeta{
		Name: s.podName(ordinal), GenerateName: s.name + "-", Annotations: s.annotations, OwnerReferences: []metav1.OwnerReference{s.controller},
	})
	pod.Spec.NodeSelector = s.nodeSelector
	return must(c.Server.CreatePod(ctx, pod))
}

func sandbox(ctx context.Context, n *lab.Node, pod metav1.Object, network lab.Network, ifName string) *lab.Pod {
	GinkgoHelper()
	p := must(n.Sandbox(ctx, pod))
	Expect(p.Use(network, ifName)).To(Succeed())
	return p
}

// start creates the pod of an ordinal and its sandbox.
func (s *set) start(ctx context.Context, ordinal int, n *lab.Node) *lab.Pod {
	GinkgoHelper()
	return s.run(ctx, ordinal, sandbox(ctx, n, s.schedule(ctx, ordinal, n), s.network, "eth0"))
}

// run sends the ADD of a sandbox, and judges the answer.
func (s *set) run(ctx context.Context, ordinal int, p *lab.Pod) *lab.Pod {
	GinkgoHelper()
	Expect(p.Add(ctx)).To(Succeed())
	s.started(ctx, ordinal, p)
	return p
}

func (s *set) started(ctx context.Context, ordinal int, p *lab.Pod) {
	GinkgoHelper()
	s.ledger.Added(p.CNI(), p.IPs...)
	report(ctx, p)
	s.mu.Lock()
	defer s.mu.Unlock()
	for other, ips := range s.first {
		if other != ordinal {
			Expect(ips).NotTo(ContainElement(BeElementOf(p.IPs)), "%s got an address of %s: breaks INV-1", p.Name, s.podName(other))
		}
	}
	if s.pods[ordinal] = p; s.first[ordinal] == nil {
		s.first[ordinal] = p.IPs
	}
	Expect(p.IPs).To(Equal(s.first[ordinal]), "the addresses of %s have changed: breaks INV-2", p.Name)
}

// report writes the addresses into the pod's status, as a kubelet does.
func report(ctx context.Context, p *lab.Pod) {
	GinkgoHelper()
	var ips []string
	for _, a := range p.IPs {
		ips = append(ips, fmt.Sprintf(`{"ip": %q}`, a))
	}
	must(c.Core.CoreV1().Pods(lab.Namespace).Patch(ctx, p.Name, "application/merge-patch+json",
		fmt.Appendf(nil, `{"status": {"phase": "Running", "podIP": %q, "podIPs": [%s]}}`, p.IPs[0], strings.Join(ips, ",")), metav1.PatchOptions{}, "status"))
}

// stop ends the pod of an ordinal in the usual order: the DELs, then the object.
func (s *set) stop(ctx context.Context, ordinal int) {
	GinkgoHelper()
	p := s.lose(ordinal)
	dels(ctx, p)
	deletePod(ctx, p.Name)
}

// lose notes that the pod of an ordinal no longer runs, and returns it.
func (s *set) lose(ordinal int) *lab.Pod {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pods[ordinal]
	delete(s.pods, ordinal)
	s.ledger.Ends(p.CNI())
	return p
}

// dels sends a DEL three times, as kubelet and containerd do (case K10).
func dels(ctx context.Context, p *lab.Pod) {
	GinkgoHelper()
	for range 3 {
		Expect(p.Del(ctx)).To(Succeed())
	}
}

func deletePod(ctx context.Context, name string) {
	GinkgoHelper()
	Expect(c.Server.DeletePod(ctx, lab.Namespace, name)).To(Succeed())
}

// judge compares the store with the ledger. Besides the addresses of running pods the store must have those of
// all stopped ordinals, retained, and no others. A DEL may still be queued, so the store gets time.
func (s *set) judge(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) { s.judgeOnce(ctx, g) }).Should(Succeed())
}

func (s *set) judgeOnce(ctx context.Context, g Gomega) {
	var inUse []fixture.Allocation
	retained, want := map[netip.Addr]string{}, map[netip.Addr]string{}
	for _, r := range c.stored(ctx) {
		switch {
		case !strings.HasPrefix(r.Pod, s.name+"-"):
		case r.ContainerID == "":
			retained[r.Address] = r.Pod
		default:
			inUse = append(inUse, r.Allocation)
		}
	}
	for ordinal, ips := range s.first {
		for _, a := range ips {
			if s.pods[ordinal] == nil {
				want[a] = s.podName(ordinal)
			}
		}
	}
	g.Expect(s.ledger.Judge(inUse).Err()).To(Succeed())
	g.Expect(retained).To(Equal(want), "the retained addresses: breaks INV-2 or INV-3")
}

// reach demands that a pod of each node reaches all other pods of the set.
func (s *set) reach(ctx context.Context) {
	GinkgoHelper()
	from := map[*lab.Node]*lab.Pod{}
	for _, p := range s.pods {
		from[p.Node] = p
	}
	each(slices.Collect(maps.Values(from)), func(source *lab.Pod) {
		must(source.Run(ctx, "ip neighbour flush all")) // on a segment the main plugin's one announcement can get lost
		for _, p := range s.pods {
			for _, a := range p.IPs {
				if p != source {
					must(fixture.Small.Reach(ctx, source.Netns, fixture.EchoAt(a)))
				}
			}
		}
	})
}

// hostRoutes returns the addresses that a node has published.
func hostRoutes(ctx context.Context, n *lab.Node) (addrs []string) {
	GinkgoHelper()
	for _, r := range must(n.Endpoint(ctx)).Spec.HostRoutes {
		addrs = append(addrs, r.Addr)
	}
	return addrs
}

// each calls do for all items at the same time.
func each[T any](items []T, do func(T)) {
	var running sync.WaitGroup
	for _, item := range items {
		running.Go(func() {
			defer GinkgoRecover()
			do(item)
		})
	}
	running.Wait()
}

// The CNI codes of a refusal.
const (
	badConfig = types.ErrInvalidNetworkConfig
	tryAgain  = types.ErrTryAgainLater
)

// refused sends an ADD that must fail with a code and these words, and then the runtime's DEL.
func refused(ctx context.Context, p *lab.Pod, code uint, words ...string) {
	GinkgoHelper()
	err := p.TryAdd(ctx)
	Expect(err).To(MatchError(containing(words...)))
	coded, _ := errors.AsType[*types.Error](err)
	Expect(coded).To(HaveField("Code", code), "%v", err)
	Expect(p.Del(ctx)).To(Succeed())
}

func containing(words ...string) gomegatypes.GomegaMatcher {
	var all []gomegatypes.GomegaMatcher
	for _, w := range words {
		all = append(all, ContainSubstring("%s", w))
	}
	return SatisfyAll(all...)
}
