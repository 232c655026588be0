// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestDecodeObjectAgreesWithJSON(t *testing.T) {
	for _, spec := range []string{
		`"slots":["0 a","1 b"],"queue":"2"`, `"slots":[]`, `"slots":[""]`, `"slots":["a",",","","b"]`, `"slots":["a","]b"]`, `"slots":["]"]`,
		`"slots":["a\",\"b","\u003c"]`, `"slots":["ü"]`, "\"slots\":[\"\t\"]", `"slots":["a", "b"]`, `"slots":["a",1,"b"]`, `"slots":["a"`,
		`"later":{"slots":["a"]}`, `"later":{"slots":["a"]},"slots":["?"]`, `"slots":["a"],"slots":["b"]`, `"slots":["a"],"format":"x"`,
	} {
		raw := []byte(`{"metadata":{"name":"b"},"spec":{` + spec + `}}`)
		var got, want v1alpha1.IPAMBlock
		gotErr, wantErr := decodeObject(raw, &got), json.Unmarshal(raw, &want)
		if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v, %v", spec, got.Spec, gotErr, want.Spec, wantErr)
		}
	}
}
