// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"reflect"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// A search that waits for another one takes over the result only if both look for the same. So every field
// of a request that can exclude an address changes the kind of the search.
func TestKindOfASearch(t *testing.T) {
	others := []string{ // fields that exclude no address, or that act through the selected pools
		"Num4", "Num6", "Handle", "Type", "Owner", "Host", "Namespace", "Use", "HostLabels", "NamespaceLabels", "OwnerLabels",
		"Pools4", "Pools6", "NeedGateway",
		"Reserved6", // of the other family
	}
	kind := func(r AutoAssignRequest) string {
		s := &search{assigner: &assigner{req: AssignRequest{AutoAssignRequest: r}, view: &view{config: datastore.ConfigDefaults()}}, want: familyRequest{family: pool.V4}}
		return s.equivalenceKey()
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[AutoAssignRequest]()) {
		if len(f.Index) > 1 || slices.Contains(others, f.Name) {
			continue
		}
		var r AutoAssignRequest
		switch v := reflect.ValueOf(&r).Elem().FieldByIndex(f.Index); v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.Int:
			v.SetInt(7)
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		case reflect.Struct:
			v.Field(0).SetInt(7)
		default:
			t.Errorf("%s: this test cannot set a %s", f.Name, v.Kind())
		}
		if kind(r) == kind(AutoAssignRequest{}) {
			t.Errorf("%s is not part of search.equivalenceKey", f.Name)
		}
	}
}
