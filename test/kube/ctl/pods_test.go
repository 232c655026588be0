// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

const namespace = "shop"

var (
	deleteNow  = metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}
	everything = metav1.ListOptions{}
)

func core(t testing.TB) *kubernetes.Clientset {
	t.Helper()
	cfg := server.Config()
	cfg.QPS = -1
	c, err := kubernetes.NewForConfig(cfg)
	must(t, err)
	return c
}

// nobody deletes all pods and nodes.
func nobody(t testing.TB) {
	t.Helper()
	c := core(t)
	must(t, c.CoreV1().Pods(namespace).DeleteCollection(t.Context(), deleteNow, everything))
	must(t, c.CoreV1().Nodes().DeleteCollection(t.Context(), deleteNow, everything))
}

func there(t testing.TB, err error) {
	t.Helper()
	if err != nil && !apierrors.IsAlreadyExists(err) {
		t.Fatal(err)
	}
}

// start makes a pod on a node, with any missing namespace, account and node. It returns the
// owner of its addresses.
func start(t testing.TB, node, name string, change ...func(*corev1.Pod)) block.Owner {
	t.Helper()
	c := core(t).CoreV1()
	_, err := c.Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, metav1.CreateOptions{})
	there(t, err)
	_, err = c.ServiceAccounts(namespace).Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "default"}}, metav1.CreateOptions{})
	there(t, err)
	if node != "" {
		_, err = c.Nodes().Create(t.Context(), apiserver.Node(node), metav1.CreateOptions{})
		there(t, err)
	}
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: corev1.PodSpec{
			NodeName: node, AutomountServiceAccountToken: new(false),
			Containers: []corev1.Container{{Name: "c", Image: "i"}},
		},
	}
	for _, c := range change {
		c(p)
	}
	p, err = c.Pods(namespace).Create(t.Context(), p, metav1.CreateOptions{})
	must(t, err)
	uid := string(p.UID)
	return block.Owner{Network: "net", Namespace: namespace, Pod: name, PodUID: uid, ContainerID: "c-" + uid, IfName: "eth0", Node: node}
}

// add gives n addresses to a pod's sandbox, as an ADD does.
func add(t testing.TB, o block.Owner, n int) []ipam.Assignment {
	t.Helper()
	c, _ := library(t)
	got, err := c.Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: n, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o,
	}})
	must(t, err)
	return got.V4
}

// del releases them, as a DEL does.
func del(t testing.TB, o block.Owner) {
	t.Helper()
	c, _ := library(t)
	_, err := c.Detach(t.Context(), ipam.DetachRequest{Attachment: o.Attachment(), Node: o.Node})
	must(t, err)
}

// report writes the status of a pod, as a kubelet does.
func report(t testing.TB, o block.Owner, phase corev1.PodPhase, addrs ...netip.Addr) {
	t.Helper()
	pods := core(t).CoreV1().Pods(namespace)
	p, err := pods.Get(t.Context(), o.Pod, metav1.GetOptions{})
	must(t, err)
	p.Status.Phase, p.Status.PodIPs = phase, nil
	for _, a := range addrs {
		p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	if len(addrs) > 0 {
		p.Status.PodIP = addrs[0].String()
	}
	_, err = pods.UpdateStatus(t.Context(), p, metav1.UpdateOptions{})
	must(t, err)
}

// vanish removes a pod without a DEL.
func vanish(t *testing.T, o block.Owner) {
	t.Helper()
	must(t, core(t).CoreV1().Pods(namespace).Delete(t.Context(), o.Pod, deleteNow))
}
