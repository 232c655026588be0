// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// onlyForNewerPools reports whether a permission is unused without ranges and address spaces. The records of a space
// need the same verbs as those of the default space.
func onlyForNewerPools(right string) bool {
	return strings.Contains(right, " addressspace") || strings.Contains(right, " nodereports.")
}

// inSpace returns c with the records and the library of an address space.
func (c *cluster) inSpace(name string) *cluster {
	in := *c
	in.space = name
	in.library = ipam.New(c.store.Store().Spaces.Open(name), ipam.Options{Clock: c.store})
	return &in
}

// Three address spaces have the same subnet, and the collector keeps them apart (INV-1).
func TestAddressSpaces(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.node(t, "node-a")
	c.setInternalIP(t, "node-a", "10.1.0.6")
	c.only = c.start(t, "only")
	const subnet = "cidr: 10.1.0.0/29, blockSize: 29, assignmentMode: Manual"
	blue, green := c.inSpace("blue"), c.inSpace("green")
	for _, name := range []string{"blue", "green"} {
		c.apply(t, v1alpha1.KindPool, name, subnet+", addressSpace: "+name)
	}
	for _, name := range []string{"blue", "green"} {
		c.awaitConditions(t, name, "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	}
	c.awaitReserved(t)
	c.apply(t, v1alpha1.KindReservation, pool.RangeCopyName("green"), "reservedCIDRs: [10.1.0.0/29]")
	c.await(t, "the restored range copy of green is deleted", func() bool {
		_, err := c.store.Store().Reservations.Get(t.Context(), pool.RangeCopyName("green"))
		return errors.Is(err, datastore.ErrNotFound)
	}, c.only.Log)

	live := green.pod(t, "node-a", "live", "green").Addr
	c.reportAddress(t, "node-a", "live", live)
	if leaked := blue.attach(t, "node-a", "gone", "95f1c2d4-0c1e-4f6d-8b2a-000000000001", "blue").Addr; leaked != live {
		t.Fatalf("the spaces gave %v and %v; the test needs the same address", leaked, live)
	}
	c.only.awaitMetric(`ipam_allocations_gc_reclamations{ippool="blue",node="node-a"}`, "1")
	c.only.awaitMetric(`ipam_ippool_allocated{ippool="green"}`, "1")

	// The activation of a pool records the addresses that pods report, unless another space has them.
	c.apply(t, v1alpha1.KindPool, "plain", subnet)
	c.awaitPool(t, "plain", "is active", isActive)
	got := map[string]string{"blue": fmt.Sprint(blue.held(t, "blue")), "green": fmt.Sprint(green.held(t, "green")), "plain": fmt.Sprint(c.held(t, "plain"))}
	if want := (map[string]string{"blue": "map[]", "green": fmt.Sprintf("map[%v:live]", live), "plain": "map[]"}); !maps.Equal(got, want) {
		t.Errorf("the pools have %v, want %v", got, want)
	}

	c.remove(t, v1alpha1.KindPool, "blue")
	c.await(t, "the pool and its metrics are gone", func() bool {
		_, err := c.raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Get(t.Context(), "blue", metav1.GetOptions{})
		return apierrors.IsNotFound(err) && c.only.metric(`ipam_ippool_size{ippool="blue"}`) == ""
	}, c.only.Log)
	c.only.awaitMetric(`ipam_ippool_allocated{ippool="green"}`, "1")
	rightsOf(t, c.only) // fails if a call was forbidden
}
