// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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

// nobody deletes all pods and nodes.
func nobody(t testing.TB) {
	t.Helper()
	c := server.Core()
	must(t, c.CoreV1().Pods(namespace).DeleteCollection(t.Context(), deleteNow, everything))
	must(t, c.CoreV1().Nodes().DeleteCollection(t.Context(), deleteNow, everything))
}

// start makes a pod on a node, with any missing namespace, account and node. It returns the
// owner of its addresses.
func start(t testing.TB, node, name string, change ...func(*corev1.Pod)) block.Owner {
	t.Helper()
	must(t, server.EnsureNamespace(t.Context(), metav1.ObjectMeta{Name: namespace}))
	if node != "" {
		if _, err := server.CreateNode(t.Context(), apiserver.Node(node)); !apierrors.IsAlreadyExists(err) {
			must(t, err)
		}
	}
	p := apiserver.Pod(node, metav1.ObjectMeta{Namespace: namespace, Name: name})
	for _, c := range change {
		c(p)
	}
	p, err := server.CreatePod(t.Context(), p)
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
	must(t, server.SetPodStatus(t.Context(), namespace, o.Pod, phase, addrs...))
}

// vanish removes a pod without a DEL.
func vanish(t *testing.T, o block.Owner) {
	t.Helper()
	must(t, server.DeletePod(t.Context(), namespace, o.Pod))
}
