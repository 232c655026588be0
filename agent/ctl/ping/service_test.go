// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func serviceOf(clusterIP string, protocol corev1.Protocol) *corev1.Service {
	return &corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"},
		Spec:       corev1.ServiceSpec{ClusterIPs: []string{clusterIP}, Ports: []corev1.ServicePort{{Protocol: corev1.ProtocolUDP, Port: 1}, {Protocol: protocol, Port: 80}}},
	}
}

func TestServiceAsAnEnd(t *testing.T) {
	ordinary := serviceOf("10.96.0.9", corev1.ProtocolTCP)
	ordinary.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.9"}}
	for _, tt := range []struct {
		arg, namespace string
		service        *corev1.Service
		refusal        string
	}{
		{"svc/db", "shop", ordinary, ""},
		{"Service/shop/db", "other", ordinary, ""},
		{"10.96.0.9", "other", ordinary, ""},
		{"192.0.2.9", "other", ordinary, "svc/shop/db"},
		{"svc/web", "shop", ordinary, "no Service web in namespace shop"},
		{"svc/db", "shop", serviceOf("None", corev1.ProtocolTCP), "no ClusterIP"},
		{"svc/db", "shop", serviceOf("10.96.0.9", corev1.ProtocolUDP), "no TCP port"},
	} {
		s := clustertest.NewServer(t)
		s.Put(tt.service)
		core, err := apiclient.Core(s.Cluster.Config)
		if err != nil {
			t.Fatal(err)
		}
		e, err := findEnd(t.Context(), core, tt.arg, tt.namespace)
		if (err == nil) != (tt.refusal == "") || !strings.Contains(fmt.Sprint(err), tt.refusal) || (err == nil && (e.Service != "shop/db" || e.Port != 80)) {
			t.Errorf("%s in %s: %+v, %v", tt.arg, tt.namespace, e, err)
		}
	}
}

func TestPingService(t *testing.T) {
	t.Setenv("KUBERNETES_PORT", "tcp://10.96.0.1:443")
	ip, kubernetes := netip.MustParseAddr("10.96.0.9"), netip.MustParseAddr("10.96.0.1")
	for _, tt := range []struct {
		answer, control probe.Answer
		result          v1alpha1.PathResult
		words           string
	}{
		{probe.Echoed, probe.Silent, v1alpha1.PathOK, ""},
		{probe.Refused, probe.Echoed, ServiceUnreachable, "no ready pod"},
		{probe.Silent, probe.Echoed, ServiceUnreachable, "NetworkPolicy"},
		{probe.Silent, probe.Silent, ServicesUnreachable, "kube-proxy"},
	} {
		w := newWorld()
		w.to, w.services = End{Service: "shop/db", IPs: []netip.Addr{ip}, Port: 80}, map[netip.Addr]probe.Answer{ip: tt.answer, kubernetes: tt.control}
		report, err := w.ping(t.Context(), w.ask)
		if err != nil || len(report.Paths) != 1 {
			t.Fatalf("got %+v, %v", report, err)
		}
		if p := report.Paths[0]; p.Result != tt.result || !strings.Contains(p.Cause+p.Remedy, tt.words) {
			t.Errorf("%+v: got %+v", tt, p)
		}
		// A node without kube-proxy keeps its old rules, so each failure can have that cause.
		if p := report.Paths[0]; (p.Result == ServiceUnreachable || p.Result == ServicesUnreachable) && !strings.Contains(p.Remedy, "kube-proxy") {
			t.Errorf("%+v: the remedy is %q, want a step for kube-proxy", tt, p.Remedy)
		}
	}
}

func TestRemedyForAServiceNamesTheProgram(t *testing.T) {
	w := newWorld()
	w.program, w.to = problem.KubectlPlugin, End{Service: "shop/db", IPs: []netip.Addr{netip.MustParseAddr("10.96.0.9")}, Port: 80}
	w.askErr = errors.New("exec is forbidden")
	report, err := w.ping(t.Context(), w.ask)
	if err != nil || len(report.Paths) != 1 || !strings.Contains(report.Paths[0].Remedy, string(problem.KubectlPlugin)) {
		t.Errorf("got %+v, %v", report, err)
	}
}
