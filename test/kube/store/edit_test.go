// SPDX-License-Identifier: Apache-2.0

//go:build integration

package store

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// editedSpace is an address space whose pools an operator edits with kubectl, while pods start.
type editedSpace struct {
	t      *testing.T
	tables datastore.Store
	lib    *ipam.Client
}

func newEditedSpace(t *testing.T, tables datastore.Store) editedSpace {
	return editedSpace{t, tables, ipam.New(tables, ipam.Options{})}
}

// patchPool sends a merge patch, to the subresource if one is given.
func patchPool(t *testing.T, name, patch string, subresource ...string) error {
	pools := raw.Resource(v1alpha1.Resource(v1alpha1.KindPool))
	_, err := pools.Patch(context.WithoutCancel(t.Context()), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}, subresource...)
	return err
}

func (s editedSpace) createPool(name, spec string) {
	s.t.Helper()
	o := &unstructured.Unstructured{}
	if err := o.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion":%q,"kind":"IPPool","metadata":{"name":%q},"spec":{%s}}`, v1alpha1.APIVersion, name, spec)); err != nil {
		s.t.Fatal(err)
	}
	write(s.t, v1alpha1.KindPool, o)
	s.t.Cleanup(func() {
		if err := patchPool(s.t, name, `{"metadata":{"finalizers":null}}`); err != nil && !apierrors.IsNotFound(err) {
			s.t.Error(err)
		}
	})
}

func (s editedSpace) editPool(name, spec string) {
	s.t.Helper()
	if err := patchPool(s.t, name, `{"spec":{`+spec+`}}`); err != nil {
		s.t.Fatal(err)
	}
}

// reconcile runs activation. Then the pool must be active with this CIDR, and its edit must wait for this
// reason. "" means that no edit waits.
func (s editedSpace) reconcile(name, cidr, reason string) {
	s.t.Helper()
	if _, err := s.lib.ReconcilePools(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	e, err := s.tables.Pools.Get(s.t.Context(), name)
	if err != nil {
		s.t.Fatal(err)
	}
	p := e.Value
	hasReason := (p.Edit == nil && reason == "") || (p.Edit != nil && reason != "" && p.Edit.Reason == reason)
	if !p.Status.Allocatable || p.Spec.CIDR.String() != cidr || !hasReason {
		s.t.Fatalf("pool %s has %v, the status %+v and the edit %+v; want %s and the reason %q", name, p.Spec.CIDR, p.Status, p.Edit, cidr, reason)
	}
}

// startPod attaches a pod to a pool. Its address must lie in the interval want; "" means that none is left.
func (s editedSpace) startPod(pod, from string, want pool.Interval) {
	s.t.Helper()
	cached(s.t)
	r := request("node-a", pod, 1)
	r.Pools4 = []string{from}
	got, err := s.lib.Attach(s.t.Context(), r)
	if want == "" && errors.Is(err, ipam.ErrExhausted) {
		return
	}
	if interval, _ := want.Parse(); err != nil || !interval.Contains(got.V4[0].Addr) {
		s.t.Fatalf("pod %s got %+v and the error %v; want an address in %q", pod, got, err, want)
	}
}

func (s editedSpace) stopPod(pod string) {
	s.t.Helper()
	cached(s.t)
	released, err := s.lib.Detach(s.t.Context(), ipam.DetachRequest{
		Attachment: request("node-a", pod, 1).Owner.Attachment(), Namespace: "shop", Pod: pod, PodUID: pod, Node: "node-a",
	})
	if err != nil || len(released) != 1 {
		s.t.Fatalf("pod %s released %v with the error %v; want one address", pod, released, err)
	}
}

// The old CIDR serves while an edit waits or is refused, and the new one serves once it is accepted.
func TestPoolIsResized(t *testing.T) {
	store, _ := open(t)
	s := newEditedSpace(t, store.Store())
	s.createPool("lan", `"cidr":"10.0.0.0/29","blockSize":29`)
	s.createPool("beside", `"cidr":"10.0.0.16/28"`)
	s.reconcile("lan", "10.0.0.0/29", "")

	s.editPool("lan", `"cidr":"10.0.0.0/27"`)
	s.startPod("before-admission", "lan", "10.0.0.0/29")
	s.reconcile("lan", "10.0.0.0/29", pool.ReasonCIDROverlap)
	for i := range 7 {
		s.startPod(fmt.Sprint("after-refusal-", i), "lan", "10.0.0.0/29")
	}
	s.startPod("wide", "lan", "")

	s.editPool("lan", `"cidr":"10.0.0.0/28"`)
	s.startPod("wide", "lan", "")
	s.reconcile("lan", "10.0.0.0/28", "")
	s.startPod("wide", "10.0.0.0/29", "10.0.0.8/29") // The former CIDR still names the pool.

	s.editPool("lan", `"cidr":"10.0.0.0/29"`)
	s.reconcile("lan", "10.0.0.0/28", pool.ReasonAddressesInUse)
	s.stopPod("wide")
	for i := range 7 { // One of them has the broadcast address of the narrower CIDR.
		s.stopPod(fmt.Sprint("after-refusal-", i))
	}
	s.reconcile("lan", "10.0.0.0/29", "")
}

// A pool that is narrower than its blocks gets another block size. The operator can take such an edit back.
func TestRefusedEditIsTakenBack(t *testing.T) {
	store, _ := open(t)
	s := newEditedSpace(t, store.Store())
	s.createPool("lan", `"cidr":"10.0.0.0/24"`)
	s.reconcile("lan", "10.0.0.0/24", "")
	s.startPod("first", "lan", "10.0.0.0/24")
	s.editPool("lan", `"cidr":"10.0.0.0/28"`)
	s.reconcile("lan", "10.0.0.0/24", pool.ReasonAddressesInUse)
	s.editPool("lan", `"cidr":"10.0.0.0/24"`)
	s.startPod("second", "lan", "10.0.0.0/24")
	s.reconcile("lan", "10.0.0.0/24", "")
}

func TestRangesAreEdited(t *testing.T) {
	store, _ := open(t)
	s := newEditedSpace(t, store.Store())
	s.createPool("lan", `"cidr":"10.0.0.0/28","ranges":[{"addresses":["10.0.0.4-10.0.0.7"]}]`)
	s.reconcile("lan", "10.0.0.0/28", "")
	s.startPod("first", "lan", "10.0.0.4/30")

	s.editPool("lan", `"ranges":[{"addresses":["10.0.0.8/30"]},{"name":"shop","addresses":["10.0.0.13"]}]`)
	s.startPod("before-admission", "lan", "10.0.0.4/30")
	s.reconcile("lan", "10.0.0.0/28", "")
	s.startPod("second", "lan", "10.0.0.8/30")
	s.startPod("shop", "lan/shop", "10.0.0.13")
	s.stopPod("first") // It has kept its address outside the ranges.

	rangeCopy := pool.Reservation{Name: pool.RangeCopyName("lan"), CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/28")}}
	if _, err := s.tables.Reservations.Create(t.Context(), rangeCopy.Name, rangeCopy); err != nil {
		t.Fatal(err)
	}
	s.startPod("beside-the-copy", "lan", "10.0.0.8/30")
	s.editPool("lan", `"ranges":null`)
	s.reconcile("lan", "10.0.0.0/28", "")
	s.startPod("without-ranges", "lan", "10.0.0.0/28")
}

// Without a recorded spec, a pool could not go on serving while its edit waits.
func TestEditWaitsForTheUpgradedCollector(t *testing.T) {
	store, _ := open(t)
	s := newEditedSpace(t, store.Store())
	s.createPool("lan", `"cidr":"10.0.0.0/24"`)
	activate(t, store, "lan")
	const edit = `"cidr":"10.0.0.0/23"`
	if err := patchPool(t, "lan", `{"spec":{`+edit+`}}`); err == nil || !strings.Contains(err.Error(), "upgrade the collector") {
		t.Errorf("got %v; want the advice to upgrade the collector", err)
	}
	s.reconcile("lan", "10.0.0.0/24", "")
	s.editPool("lan", edit)
	s.reconcile("lan", "10.0.0.0/23", "")
}

// INV-1 holds within each address space: the same address exists once in each of them.
func TestAddressSpacesAreSeparate(t *testing.T) {
	store, _ := open(t)
	var spaces []editedSpace
	for _, name := range []string{"", "blue", "green"} {
		s := newEditedSpace(t, store.Store().Spaces.Open(name))
		s.createPool("lan"+name, fmt.Sprintf(`"cidr":"10.0.0.0/24","ranges":[{"addresses":["10.0.0.7"]}],"assignmentMode":"Manual","addressSpace":%q`, name))
		s.reconcile("lan"+name, "10.0.0.0/24", "")
		s.startPod("web", "lan"+name, "10.0.0.7")
		s.startPod("second", "lan"+name, "")
		spaces = append(spaces, s)
	}
	for node, want := range map[string][]string{"node-a": {"blue", "green"}, "node-b": nil} {
		if got, err := store.Store().Spaces.WithBlocks(t.Context(), node); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has blocks in the spaces %q, error %v; want %q", node, got, err, want)
		}
	}
	for _, s := range spaces { // A release in one space must leave the address in the others.
		e, err := s.tables.Blocks.Get(t.Context(), netip.MustParsePrefix("10.0.0.0/26"))
		if err != nil || e.Value.Counts().Allocated != 1 {
			t.Fatalf("space %q has the block %+v, error %v; want one allocated address", s.tables.Spaces.Name, e.Value, err)
		}
		s.stopPod("web")
	}
}
