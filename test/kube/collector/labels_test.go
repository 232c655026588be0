// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"fmt"
	"net/netip"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Lookups use labels, and somebody may have removed the labels. The addresses of a deleted node
// are released all the same.
func TestLabelsAreGone(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	r := c.start(t, "only")
	c.only = r
	c.apply(t, v1alpha1.KindPool, "v4", "cidr: 10.1.0.0/24, blockSize: 30")
	c.awaitConditions(t, "v4", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	c.node(t, "node-a")
	claimed, _, err := c.library.ClaimAffinity(t.Context(), pool.Node{Name: "node-a"}, netip.MustParsePrefix("10.1.0.0/29"))
	must(t, err)
	if len(claimed) != 2 {
		t.Fatalf("claimed: %v", claimed)
	}
	for _, kind := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity} {
		all := c.raw.Resource(v1alpha1.Resource(kind))
		list, err := all.List(t.Context(), metav1.ListOptions{})
		must(t, err)
		for _, o := range list.Items {
			_, err := all.Patch(t.Context(), o.GetName(), types.MergePatchType, []byte(`{"metadata":{"labels":null}}`), metav1.PatchOptions{})
			must(t, err)
		}
	}
	must(t, c.core.CoreV1().Nodes().Delete(t.Context(), "node-a", metav1.DeleteOptions{}))
	c.await(t, "the claims of the node are gone", func() bool { return c.objects(t) == 0 }, func() string {
		return fmt.Sprint(c.objects(t), "\n", r.Log())
	})
}

// objects counts blocks and claims.
func (c *cluster) objects(t *testing.T) (n int) {
	t.Helper()
	for _, kind := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity} {
		list, err := c.raw.Resource(v1alpha1.Resource(kind)).List(t.Context(), metav1.ListOptions{})
		must(t, err)
		n += len(list.Items)
	}
	return n
}
