// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam"
)

// Without the journals, who-has still tells what the store knows, says what is missing, and exits with 0.
func TestWhoHasWithoutJournals(t *testing.T) {
	o := administrator(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	web := start(t, "node-a", "web")
	addr := add(t, web, 1)[0].Addr.String()
	o.run("", "who-has", addr, "--at", "0s ago").ends(0, "was allocated to pod shop/web on node node-a").lacks("Note")
	client, _ := library(t)
	_, err := client.Detach(t.Context(), ipam.DetachRequest{Attachment: web.Attachment(), Node: web.Node})
	must(t, err)
	o.run("", "who-has", addr).ends(0, "is free", "pod shop/web on node node-a, from an unknown time until 20", "node node-a has no agent pod")

	start(t, "node-a", "agent", func(p *corev1.Pod) {
		p.Labels = map[string]string{"app.kubernetes.io/name": "allod", "app.kubernetes.io/component": "node"}
		p.Spec.HostNetwork = true
	})
	o.run("", "who-has", addr, "--at", "1h ago").ends(0, "It is not known", "is not running")
	pods := server.Core().CoreV1().Pods(namespace)
	agent, err := pods.Get(t.Context(), "agent", metav1.GetOptions{})
	must(t, err)
	agent.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	_, err = pods.UpdateStatus(t.Context(), agent, metav1.UpdateOptions{})
	must(t, err)
	reader := account(t, "reader", []rbacv1.PolicyRule{
		{APIGroups: []string{"ipam.allod.io"}, Resources: []string{"*"}, Verbs: []string{"get", "list"}},
		{APIGroups: []string{""}, Resources: []string{"pods", "nodes"}, Verbs: []string{"get", "list"}},
	})
	reader.run("", "who-has", addr).ends(0, "pod shop/web", "you lack the permission to create pods/exec")
}

func TestWhoHasAClusterIP(t *testing.T) {
	o := administrator(t)
	api, err := server.Core().CoreV1().Services("default").Get(t.Context(), "kubernetes", metav1.GetOptions{})
	must(t, err)
	o.run("", "who-has", api.Spec.ClusterIP).ends(0, "the ClusterIP of Service default/kubernetes").lacks("no pool")
	o.run("", "who-has", netip.MustParseAddr(api.Spec.ClusterIP).Next().String()).ends(0, "Service CIDR")
}
