// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const servicePool = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: services}
spec: {cidr: 100.64.0.0/16, allowedUses: [LoadBalancer]}
`

// serviceWindow is longer than the least time between two passes of the Service controller.
const serviceWindow = 1200 * time.Millisecond

var serviceRange = netip.MustParsePrefix("100.64.0.0/16")

// services is a cluster with LoadBalancer Services.
type services struct {
	*cluster
	collector process
	ips       map[netip.Addr]bool   // of all Services
	blocks    map[netip.Prefix]bool // that exist
	created   int

	// These are the real Service and its records.
	models  models
	service *corev1.Service
	intent  v1alpha1.IPAMHandle
	home    block.Affinity
}

// TestServices measures what one more LoadBalancer Service costs the collector.
func TestServices(t *testing.T) {
	s := &services{cluster: newCluster(t), ips: map[netip.Addr]bool{}, blocks: map[netip.Prefix]bool{}}
	audit, err := s.server.Audit(t.Context())
	s.must(err)
	s.must(s.server.Apply(t.Context(), []byte(servicePool)))
	s.collector = s.startCollector()
	s.readModels()
	s.collector.stop()

	sizes := []int{100, shrunk(10_000, 200)}
	var cpu, calls []float64
	for _, size := range sizes {
		at := count(size) + " Services"
		s.fill(at, generate(0, (size-len(s.ips)+blockSize-1)/blockSize, func(int) []apiserver.Object { return s.makeBlockOfServices(size) }))
		s.collector = s.startCollector()
		s.collector.await("the collector has seen all Services", time.Second, func() bool {
			return s.collector.sumMetric("ipam_services{") == float64(len(s.ips))
		})
		s.collector.awaitQuiet(3 * time.Second)
		record("collector's start, "+at, fmt.Sprintf("%.1f s of CPU", s.collector.readCPU().Seconds()))
		if writes := s.takeCalls(audit, "/services/web-")["patch"]; writes > 0 {
			t.Fatalf("the collector has corrected %.0f synthetic Services:\n%s", writes, s.collector.Log())
		}

		awaitProfile := s.collector.startCPUProfile(at)
		var found costs
		for range max(*samples/4, 1) {
			found = append(found, s.collector.measureCPU(serviceWindow, func() { s.createService() }))
		}
		verbs, total := s.takeCalls(audit, ""), 0.0
		for _, n := range verbs {
			total += n
		}
		cpu, calls = append(cpu, found.median()), append(calls, total/float64(len(found)))
		record("one more Service, "+at, fmt.Sprintf("%s; %.1f calls, of which %.1f are LISTs", found, total/float64(len(found)), verbs["list"]/float64(len(found))))
		record("collector's peak memory, "+at, fmt.Sprintf("%.0f MiB", s.collector.readMemory(fixture.PeakMemory)))
		awaitProfile()
		s.collector.saveProfile(at, "heap")
		s.collector.stop()
		s.noteBlocks()
	}
	what := fmt.Sprintf("one more Service: %s against %d", count(sizes[1]), sizes[0])
	recordRatio(what+", CPU", cpu[1], cpu[0], 2, "ms")
	recordRatio(what+", calls", calls[1], calls[0], 2, "calls")
}

// takeCalls counts the collector's calls since the last time, by verb. It counts those whose URI
// contains a word, except for leader election.
func (s *services) takeCalls(audit *apiserver.Audit, word string) map[string]float64 {
	calls, err := audit.Take()
	s.must(err)
	verbs := map[string]float64{}
	for _, call := range calls {
		isCollector := strings.HasSuffix(call.User.Username, ":allod-gc")
		if isCollector && strings.Contains(call.URI, word) && !strings.Contains(call.URI, "/leases") {
			verbs[call.Verb]++
		}
	}
	return verbs
}

// createService creates a Service, and returns it when it has an IP that no other Service has.
func (s *services) createService() *corev1.Service {
	s.created++
	client := s.core.CoreV1().Services(namespace)
	service, err := client.Create(s.Context(), &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("real-", s.created)},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: new("ipam.allod.io/loadbalancer"), AllocateLoadBalancerNodePorts: new(false),
			ClusterIP: addTo("10.96.200.0", s.created).String(), Selector: map[string]string{"app": "web"}, Ports: []corev1.ServicePort{{Port: 80}},
		},
	}, metav1.CreateOptions{})
	s.must(err)
	s.collector.await(service.Name+" has an IP", 50*time.Millisecond, func() bool {
		service, err = client.Get(s.Context(), service.Name, metav1.GetOptions{})
		s.must(err)
		return len(service.Status.LoadBalancer.Ingress) > 0
	})
	ip := netip.MustParseAddr(service.Status.LoadBalancer.Ingress[0].IP)
	if !serviceRange.Contains(ip) || s.ips[ip] {
		s.Fatalf("%s got %s, which is in use or outside of %s", service.Name, ip, serviceRange)
	}
	s.ips[ip] = true
	return service
}

func makeServiceOwner(service *corev1.Service) block.Owner {
	return block.Owner{Namespace: namespace, Service: service.Name, ServiceUID: string(service.UID)}
}

// readModels creates a Service, and reads what the collector writes for it.
func (s *services) readModels() {
	s.service = s.createService()
	s.must(s.read(v1alpha1.KindHandle, v1alpha1.HandleName(ipam.ServiceHandle(makeServiceOwner(s.service))), &s.intent))
	affinities := s.noteBlocks()
	s.models.affinity = affinities[slices.IndexFunc(affinities, func(o v1alpha1.BlockAffinity) bool { return o.Spec.Pool == "services" })]
	key, _, err := s.models.affinity.Affinity()
	s.must(err)
	s.home = key.Owner
	s.must(s.read(v1alpha1.KindBlock, v1alpha1.BlockName(key.CIDR), &s.models.block))
}

// noteBlocks notes the blocks that the collector has claimed, and returns all affinities.
func (s *services) noteBlocks() []v1alpha1.BlockAffinity {
	var affinities v1alpha1.BlockAffinityList
	s.must(s.read(v1alpha1.KindAffinity, "", &affinities))
	for _, o := range affinities.Items {
		key, _, err := o.Affinity()
		s.must(err)
		s.blocks[key.CIDR] = true
	}
	return affinities.Items
}

// makeBlockOfServices returns a new block with its Services and their records. The block is full
// unless the cluster reaches its total number of Services first.
func (s *services) makeBlockOfServices(total int) []apiserver.Object {
	cidr := netip.PrefixFrom(serviceRange.Addr(), 26)
	for s.blocks[cidr] {
		cidr = netip.PrefixFrom(addTo(cidr.Addr().String(), blockSize), 26)
	}
	s.blocks[cidr] = true
	b := newBlock(cidr, s.home)
	objects := []apiserver.Object{s.models.makeAffinity(s.home, cidr, "services")}
	for range min(blockSize, total-len(s.ips)) {
		service, clusterIP := s.service.DeepCopy(), addTo("10.96.1.0", len(s.ips)).String()
		service.TypeMeta, service.Name = metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, fmt.Sprint("web-", len(s.ips))
		service.Spec.ClusterIP, service.Spec.ClusterIPs = clusterIP, []string{clusterIP}
		stamp(service, s.service)

		owner := makeServiceOwner(service)
		handle := ipam.ServiceHandle(owner)
		var got []block.Allocation
		b, got = b.Allocate(block.Request{N: 1, Handle: handle, Type: block.LoadBalancer, Owner: owner, Now: began})
		ip := got[0].Addr
		s.ips[ip] = true
		ingress := &service.Status.LoadBalancer.Ingress[0]
		for i := range service.Status.Conditions {
			condition := &service.Status.Conditions[i]
			condition.Message = strings.ReplaceAll(condition.Message, ingress.IP, ip.String())
		}
		ingress.IP = ip.String()
		intent := v1alpha1.FromHandle(handle, datastore.Handle{Addrs: []netip.Addr{ip}})
		objects = append(objects, service, makeIPAddress(service), stamp(intent, &s.intent))
	}
	return append(objects, stamp(v1alpha1.FromBlock(b.Relabel("services", nil)), &s.models.block))
}

// makeIPAddress returns Kubernetes' record of a ClusterIP. The API server would create a missing one.
func makeIPAddress(service *corev1.Service) *networkingv1.IPAddress {
	address := &networkingv1.IPAddress{
		TypeMeta: metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "IPAddress"}, ObjectMeta: makeMeta("", service.Spec.ClusterIP),
		Spec: networkingv1.IPAddressSpec{ParentRef: &networkingv1.ParentReference{Resource: "services", Namespace: namespace, Name: service.Name}},
	}
	address.Labels = map[string]string{networkingv1.LabelIPAddressFamily: "IPv4", networkingv1.LabelManagedBy: "ipallocator.k8s.io"}
	return address
}
