// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"fmt"
	"maps"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// awaitPool waits until a pool is as wanted, and returns it.
func (c *cluster) awaitPool(t *testing.T, name, what string, is func(pool.Pool) bool) (p pool.Pool) {
	t.Helper()
	c.await(t, name+" "+what, func() bool {
		e, err := c.store.Store().Pools.Get(t.Context(), name)
		must(t, err)
		p = e.Value
		return is(p)
	}, func() string { return fmt.Sprintf("%+v, edit %+v", p, p.Edit) })
	return p
}

func isActive(p pool.Pool) bool { return p.Status.Allocatable && p.Edit == nil }

func isRefusedFor(reason string) func(pool.Pool) bool {
	return func(p pool.Pool) bool { return p.Edit != nil && p.Edit.Reason == reason }
}

// reportAddress puts an address into the status of a pod, which it creates if it does not exist.
func (c *cluster) reportAddress(t *testing.T, node, name string, addr netip.Addr) {
	t.Helper()
	if _, err := c.server.CreatePod(t.Context(), apiserver.Pod(node, metav1.ObjectMeta{Name: name})); !apierrors.IsAlreadyExists(err) {
		must(t, err)
	}
	must(t, c.server.SetPodStatus(t.Context(), "default", name, corev1.PodRunning, addr))
}

// The first ranges of a pool take effect, although no agent has written a NodeReport.
func TestFirstRanges(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.node(t, "node-a")
	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.1.0.0/24")
	c.only = c.start(t, "only")
	c.awaitPool(t, "lan", "is active", isActive)
	c.pod(t, "node-a", "before", "lan")

	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.1.0.0/24, ranges: [{addresses: [10.1.0.10-10.1.0.19]}]")
	p := c.awaitPool(t, "lan", "has its ranges", isActive)
	if got := c.pod(t, "node-a", "afterwards", "lan").Addr; p.Spec.IsOutsideRanges(got) || len(p.Spec.Ranges) != 1 {
		t.Errorf("a pod got %v from the ranges %v", got, p.Spec.Ranges)
	}
	c.only.awaitMetric(`ipam_ippool_range_size{ippool="lan",range="10.1.0.10-10.1.0.19"}`, "10")
}

// The addresses of nodes and running pods in the new part of a pool are protected before it serves. A narrower CIDR
// waits for the last pod outside it.
func TestWideningAndNarrowing(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.node(t, "node-a")
	c.setInternalIP(t, "node-a", "10.1.0.20")
	c.reportAddress(t, "node-a", "foreign", netip.MustParseAddr("10.1.0.21"))
	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.1.0.0/28, blockSize: 29")
	c.only = c.start(t, "only")
	c.awaitPool(t, "lan", "is active", isActive)
	first := c.pod(t, "node-a", "first", "lan").Addr.String()

	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.1.0.0/27, blockSize: 29")
	c.awaitPool(t, "lan", "is wider", func(p pool.Pool) bool { return p.Spec.CIDR.Bits() == 27 })
	if _, err := c.store.Store().Reservations.Get(t.Context(), pool.ClusterReservation); err != nil {
		t.Errorf("the address of the node is not reserved: %v", err)
	}
	if got, want := c.held(t, "lan"), (map[string]string{first: "first", "10.1.0.21": "foreign"}); !maps.Equal(got, want) {
		t.Errorf("after the widening the pool has %v, want %v", got, want)
	}

	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.1.0.0/28, blockSize: 29")
	c.awaitPool(t, "lan", "waits for the pod outside", isRefusedFor(pool.ReasonAddressesInUse))
	must(t, c.server.DeletePod(t.Context(), "default", "foreign"))
	c.awaitPool(t, "lan", "is narrower", func(p pool.Pool) bool { return isActive(p) && p.Spec.CIDR.Bits() == 28 })
	if got, want := c.held(t, "lan"), (map[string]string{first: "first"}); !maps.Equal(got, want) {
		t.Errorf("after the narrowing the pool has %v, want %v", got, want)
	}
	c.awaitReserved(t)
}
