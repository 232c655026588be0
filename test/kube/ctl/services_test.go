// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// balancer is a Service of type LoadBalancer. No collector runs, so the test writes the status.
type balancer struct{ name, key, shows, waits string }

// create returns the owner of the Service's addresses.
func (b balancer) create(t testing.TB) block.Owner {
	t.Helper()
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: b.name}, Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeLoadBalancer, Ports: []corev1.ServicePort{{Port: 80}},
	}}
	if b.key != "" {
		s.Annotations = map[string]string{"ipam.allod.io/sharingKey": b.key}
	}
	services := server.Core().CoreV1().Services(namespace)
	s, err := services.Create(t.Context(), s, metav1.CreateOptions{})
	must(t, err)
	if b.shows != "" {
		s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: b.shows}}
	}
	if b.waits != "" {
		s.Status.Conditions = []metav1.Condition{{
			Type: "ipam.allod.io/Assigned", Status: metav1.ConditionFalse, Reason: b.waits, Message: "its message", LastTransitionTime: metav1.Now(),
		}}
	}
	_, err = services.UpdateStatus(t.Context(), s, metav1.UpdateOptions{})
	must(t, err)
	if b.key != "" {
		return block.Owner{Namespace: namespace, SharingKey: b.key}
	}
	return block.Owner{Namespace: namespace, Service: b.name, ServiceUID: string(s.UID)}
}

var _ = Describe("the commands with LoadBalancer Services and the operator's role", func() {
	var (
		t testing.TB
		o *operator
	)
	run := func(line string) result {
		GinkgoHelper()
		return o.run("", strings.Fields(line)...)
	}
	record := func(addr string, owner block.Owner) {
		lib, _ := library(t)
		_, err := lib.Assign(t.Context(), ipam.AssignRequest{
			Addrs: []netip.Addr{netip.MustParseAddr(addr)}, Home: block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"},
			AutoAssignRequest: ipam.AutoAssignRequest{Use: pool.UseLoadBalancer, Type: block.LoadBalancer, Handle: ipam.ServiceHandle(owner), Owner: owner},
		})
		must(t, err)
	}
	remove := func(name string) {
		must(t, server.Core().CoreV1().Services(namespace).Delete(t.Context(), name, deleteNow))
	}
	BeforeEach(func() {
		t = GinkgoTB()
		empty(t)
		start(t, "", "client") // makes the namespace
		DeferCleanup(func(ctx SpecContext) error {
			return raw.Resource(corev1.SchemeGroupVersion.WithResource("services")).Namespace(namespace).DeleteCollection(ctx, deleteNow, everything)
		})
		o = account(t, "services", nil)
		o.apply(poolManifest("lb", "cidr: 192.0.2.0/27, blockSize: 29, allowedUses: [LoadBalancer]") +
			apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 0, leakGracePeriod: 0s")).ends(0)
		record("192.0.2.1", balancer{name: "web", shows: "192.0.2.1"}.create(t))
		record("192.0.2.2", balancer{name: "tcp", key: "dns", shows: "192.0.2.2"}.create(t))
		balancer{name: "udp", key: "dns", shows: "192.0.2.2"}.create(t)
	})

	It("name the owners, and keep their addresses", func() {
		record("192.0.2.3", balancer{name: "new"}.create(t)) // its status is not written yet
		record("192.0.2.4", block.Owner{})                   // by a user of the library
		run("check").ends(0, "0 problems, 0 notices")
		run("who-has 192.0.2.1 192.0.2.2").ends(0, "Service shop/web", "group shop/dns: tcp, udp", "In use: a Service has this IP").lacks("shown by")
		run("show --addresses -n shop -o json").ends(0, `"service": "web"`, `"sharingKey": "dns"`, `"udp"`)
		run("show --borrowed").ends(0).lacks("192.0.2")
		run("show tunnels").ends(0).lacks("load-balancer")
		o.explain("svc/udp -n shop").ends(0, "Sharing group: tcp, udp", "External IPs: 192.0.2.2", "class (none) is not served", "No collector runs")
		run("release 192.0.2.2 192.0.2.3 192.0.2.4").ends(1, "nothing was changed", "has it (shop/tcp, shop/udp)", "has it (shop/new)", "it is unknown whether")
		run("delete ippool/lb").ends(1, "A Service keeps its IP when its pool changes: Service shop/new, Service shop/web, ").lacks("pods")
		run("split ippool/lb --into 2").ends(0, "Services keep their addresses")
		run("release --force 192.0.2.1").ends(0, "(Service shop/web) released\n  warning")
		run("who-has 192.0.2.1").ends(0, "shown by Service shop/web")
	})

	It("report an external IP that is another Service's address", func() {
		must(t, server.Apply(t.Context(), []byte(`{apiVersion: v1, kind: Service, metadata: {name: old, namespace: shop},
  spec: {externalIPs: [192.0.2.1, 192.0.2.20], ports: [{port: 80}]}}`)))
		run("check").ends(3, "OccupiedAddress: address 192.0.2.1", "shop/old", "shop/web").lacks("192.0.2.20")
	})

	It("report what is wrong, and release only an address that no Service has", func() {
		lease(t, "gc-1", lasting)
		remove("web")
		remove("tcp")
		balancer{name: "web", waits: "PoolExhausted"}.create(t)
		balancer{name: "twin", shows: "192.0.2.2"}.create(t)
		balancer{name: "restored", shows: "192.0.2.3"}.create(t)
		record("192.0.2.3", block.Owner{Namespace: namespace, Service: "restored", ServiceUID: "before"})
		found := run("check -o json").ends(3, "LeakedAddress", "within seconds", "PoolExhausted: its message", "ServiceAddressConflict",
			"ServiceAddressUnrecorded", `"problems": 3`, `"notices": 1`)
		o.explain("service shop/web").ends(0, "Condition: PoolExhausted: its message", "Leaked: no Service has this IP").lacks("lacks the condition")
		o.explain("service shop/tcp").ends(0, "does not exist")
		run("release 192.0.2.3").ends(1, "has it (shop/restored)")
		file := filepath.Join(t.TempDir(), "report.json")
		must(t, os.WriteFile(file, []byte(found.out), 0o600))
		o.run("", "release", "--from-report", file).ends(0, "192.0.2.1 (Service shop/web) released\n", "1 released, 0 skipped")
	})

	It("name the Services whose records are lost, with or without their pool", func() {
		lease(t, "gc-1", lasting)
		balancer{name: "twin", shows: "192.0.2.1", waits: "StatusConflict"}.create(t)
		run("release --force 192.0.2.1 192.0.2.2").ends(0)
		const conflict = "it shows 192.0.2.1, and so does Service shop/twin"
		run("check").ends(3, "problem ServiceAddressUnrecorded: service shop/udp", "problem ServiceAddressConflict: service shop/web", conflict)
		empty(t)
		run("check").ends(3, conflict).lacks("shop/udp")
	})

	It("find no conflict in a member whose sharing key is misspelt", func() {
		patch := []byte(`{"metadata":{"annotations":{"ipam.allod.io/sharingKey":null,"ipam.allod.io/sharingkey":"dns"}}}`)
		_, err := server.Core().CoreV1().Services(namespace).Patch(t.Context(), "udp", types.MergePatchType, patch, metav1.PatchOptions{})
		must(t, err)
		run("check").ends(0, "0 problems, 0 notices")
	})

	It("notice a Service of Allod's class that no collector has served", func() {
		_, err := server.Core().CoreV1().Services(namespace).Create(t.Context(), &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "new"}, Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: new("ipam.allod.io/loadbalancer"), Ports: []corev1.ServicePort{{Port: 80}},
		}}, metav1.CreateOptions{})
		must(t, err)
		run("check").ends(0, "shop/new", "no address and no condition", "0 problems, 1 notice")
	})

	It("take no Service for deleted without the permission (INV-2), and need none without a pool", func() {
		remove("web")
		o = account(t, "older", slices.DeleteFunc(granted(t), func(r rbacv1.PolicyRule) bool { return r.Resources[0] == "services" }))
		const why = "needs the verb list on services"
		run("check").ends(3, "UnknownServices", why, "1 problem, 0 notices")
		run("who-has 192.0.2.1").ends(0, "it is unknown whether", why)
		run("show --addresses").ends(0, "group shop/dns", why)
		o.explain("service shop/web").ends(0, "shop/web, Unknown", "192.0.2.1", why)
		run("release 192.0.2.1").ends(1, "nothing was changed", why)

		empty(t)
		run("check").ends(0, "UnknownServices", "0 problems")
	})
})
