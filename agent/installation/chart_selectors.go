// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// This file refuses values that have lost a selector, which keeps other teams from the IPs of a pool, a range or a reservation.

var namespacesField = networkField{name: "namespaceSelector"}

func lostSelectorError(value string) error {
	return fmt.Errorf(`more pods could get the IPs, because the values no longer have %s: restore that value; if you want the change, set it to ""; %w`,
		value, errPoolRefused)
}

// checkSelectorsStay judges a pool and its ranges. A range stays the same if it keeps its name or its addresses.
func checkSelectorsStay(stored *unstructured.Unstructured, wanted chartObject) error {
	prefix := "pools." + wanted.GetName() + "."
	if namespacesField.isLost(stored, wanted) {
		return lostSelectorError(prefix + namespacesField.name)
	}
	for i, next := range listRanges(wanted.Unstructured) {
		for _, old := range listRanges(stored) {
			isSame := (old["name"] != nil && old["name"] == next["name"]) || reflect.DeepEqual(old["addresses"], next["addresses"])
			for _, selector := range []string{namespacesField.name, "podSelector"} {
				if isSame && old[selector] != nil && old[selector] != "" && next[selector] == nil {
					return lostSelectorError(fmt.Sprintf("%sranges[%d].%s", prefix, i, selector))
				}
			}
		}
	}
	return nil
}

func listRanges(ipPool *unstructured.Unstructured) (ranges []map[string]any) {
	items, _, _ := unstructured.NestedSlice(ipPool.Object, "spec", rangesField.name)
	for _, item := range items {
		fields, _ := item.(map[string]any) // The API server refuses anything else.
		ranges = append(ranges, fields)
	}
	return ranges
}

// checkReservations judges the MAC reservations among objects.
func checkReservations(ctx context.Context, client dynamic.Interface, objects []chartObject) error {
	withHosts := slices.DeleteFunc(slices.Clone(objects), func(o chartObject) bool {
		return o.GetKind() != v1alpha1.KindReservation || !(networkField{name: "hosts"}).isOn(o.Unstructured)
	})
	if len(withHosts) == 0 {
		return nil
	}
	stored, err := client.Resource(v1alpha1.Resource(v1alpha1.KindReservation)).List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) { // before the installation
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the reservations: %w", err)
	}
	for _, old := range stored.Items {
		if slices.ContainsFunc(withHosts, func(o chartObject) bool { return o.GetName() == old.GetName() && namespacesField.isLost(&old, o) }) {
			return lostSelectorError("reservations." + old.GetName() + "." + namespacesField.name)
		}
	}
	return nil
}
