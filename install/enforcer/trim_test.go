// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/kube-network-policies/pkg/network"
	"sigs.k8s.io/kube-network-policies/pkg/networkpolicy"
)

// dice makes a cluster whose few names and numbers often meet.
type dice struct{ *rand.Rand }

func oneOf[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

func (d dice) namespace() string            { return oneOf(d, "shop", "bank") }
func (d dice) labels() map[string]string    { return map[string]string{"app": oneOf(d, "web", "db")} }
func (d dice) port() int32                  { return oneOf[int32](d, 53, 80) }
func (d dice) protocol() corev1.Protocol    { return oneOf(d, corev1.ProtocolTCP, corev1.ProtocolUDP) }
func ipOf(family string, number int) string { return fmt.Sprint(family, number+1) }

const (
	v4, v6    = "10.64.0.", "fd00:64::"
	addresses = 8
)

// pods returns a running pod for each address, and for some addresses also one that has ended.
func (d dice) pods() (pods []*corev1.Pod) {
	for i := range addresses + addresses/2 {
		p := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: d.namespace(), Name: fmt.Sprint("pod-", i), Labels: d.labels()},
			Spec:       corev1.PodSpec{NodeName: oneOf(d, "here", "there"), HostNetwork: d.IntN(8) == 0},
			Status:     corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: ipOf(v4, i%addresses)}, {IP: ipOf(v6, i%addresses)}}},
		}
		if i >= addresses {
			p.Status.Phase = corev1.PodSucceeded
		}
		for range 3 {
			port := corev1.ContainerPort{Name: oneOf(d, "", "http", "dns"), ContainerPort: d.port(), Protocol: d.protocol()}
			containers := oneOf(d, &p.Spec.Containers, &p.Spec.Containers, &p.Spec.InitContainers)
			*containers = append(*containers, corev1.Container{Ports: []corev1.ContainerPort{port}, RestartPolicy: new(corev1.ContainerRestartPolicyAlways)})
		}
		pods = append(pods, p)
	}
	return pods
}

func (d dice) policy(name string) *networkingv1.NetworkPolicy {
	peer := networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{MatchLabels: d.labels()}}
	if d.IntN(2) == 0 {
		peer.NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: d.namespace()}}
	}
	port := oneOf(d, intstr.FromString("http"), intstr.FromString("dns"), intstr.FromInt32(d.port()))
	peers, ports := []networkingv1.NetworkPolicyPeer{peer}, []networkingv1.NetworkPolicyPort{{Port: &port, Protocol: new(d.protocol())}}
	return &networkingv1.NetworkPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: d.namespace(), Name: name},
		Spec: networkingv1.NetworkPolicySpec{
			PodSelector: metav1.LabelSelector{MatchLabels: d.labels()},
			PolicyTypes: []networkingv1.PolicyType{oneOf(d, networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress)},
			Ingress:     []networkingv1.NetworkPolicyIngressRule{{From: peers, Ports: ports}},
			Egress:      []networkingv1.NetworkPolicyEgressRule{{To: peers, Ports: ports}},
		},
	}
}

func (d dice) packet() *network.Packet {
	family := oneOf(d, v4, v6)
	return &network.Packet{
		SrcIP: net.ParseIP(ipOf(family, d.IntN(addresses))), DstIP: net.ParseIP(ipOf(family, d.IntN(addresses))),
		Proto: d.protocol(), SrcPort: 40000, DstPort: int(d.port()),
	}
}

// newFilledEngine returns the engine of the cluster that a seed gives, whose pods have passed through transform.
func newFilledEngine(t *testing.T, seed uint64, transform cache.TransformFunc) *networkpolicy.PolicyEngine {
	d, watches := dice{rand.New(rand.NewPCG(seed, 0))}, informers.NewSharedInformerFactory(nil, 0)
	engine, err := newEngine("here", watches, nil)
	if err != nil {
		t.Fatal(err)
	}
	add := func(to cache.SharedIndexInformer, object any) {
		object, err := transform(object)
		if err := errors.Join(err, to.GetIndexer().Add(object)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"shop", "bank"} {
		add(watches.Core().V1().Namespaces().Informer(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelMetadataName: name}}})
	}
	for _, p := range d.pods() {
		add(watches.Core().V1().Pods().Informer(), p)
	}
	for i := range 4 {
		add(watches.Networking().V1().NetworkPolicies().Informer(), d.policy(fmt.Sprint("policy-", i)))
	}
	return engine
}

// This test fails if a new version of the engine reads a field that these pods have, and that trimPod drops.
func TestTrimmedPodsGetTheVerdictsOfWholePods(t *testing.T) {
	verdicts := map[bool]int{}
	for seed := range uint64(200) {
		whole := newFilledEngine(t, seed, func(o any) (any, error) { return o, nil })
		trimmed := newFilledEngine(t, seed, trim)
		if want, got := listQueuedIPs(t, whole), listQueuedIPs(t, trimmed); !slices.Equal(got, want) {
			t.Fatalf("seed %d: the packets of %v are judged; want %v", seed, got, want)
		}
		d := dice{rand.New(rand.NewPCG(seed, 1))}
		for range 200 {
			packet := d.packet()
			want, errWhole := whole.EvaluatePacket(t.Context(), packet)
			got, errTrimmed := trimmed.EvaluatePacket(t.Context(), packet)
			if got != want || errWhole != nil || errTrimmed != nil {
				t.Fatalf("seed %d, %s: got %v, %v; want %v, %v", seed, packet, got, errTrimmed, want, errWhole)
			}
			verdicts[got]++
		}
	}
	if len(verdicts) < 2 {
		t.Errorf("the verdicts are %v; want both kinds", verdicts)
	}
}

func listQueuedIPs(t *testing.T, engine *networkpolicy.PolicyEngine) []netip.Addr {
	ips, _, err := engine.GetManagedIPs(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return slices.SortedFunc(slices.Values(ips), netip.Addr.Compare)
}

func TestTrimDropsWhatNoPolicyNeeds(t *testing.T) {
	http := corev1.ContainerPort{Name: "http", ContainerPort: 80}
	want := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "web", ResourceVersion: "7", Labels: map[string]string{"app": "web"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Ports: []corev1.ContainerPort{http}}}},
	}
	whole := want.DeepCopy()
	whole.Annotations, whole.ManagedFields = map[string]string{"a": "b"}, []metav1.ManagedFieldsEntry{{Manager: "kubelet"}}
	whole.Spec.Containers = []corev1.Container{{Image: "web", Ports: []corev1.ContainerPort{{ContainerPort: 81}, http}}, {Image: "sidecar"}}
	whole.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady}}
	// An informer may trim an object twice.
	for _, pod := range []*corev1.Pod{whole, want} {
		if got, err := trim(pod); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
}
