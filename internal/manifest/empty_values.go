// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A field is left without a value when its lines are commented out, or when the variable of a template is not set. For
// some fields of a pool that means "everything", which is the opposite of what its author wanted.

// meaningOfEmpty has these fields of a pool, a range or a reservation, except for ranges.
var meaningOfEmpty = map[string]string{
	"nodeSelector":      "it selects every node",
	"namespaceSelector": "it selects every namespace",
	"podSelector":       "it selects every pod",
	"serviceSelector":   "it selects every Service",
	"allowedUses":       "the default uses are allowed",
	"assignmentMode":    "the default mode applies",
	"addressSpace":      "it means the default address space",
}

// checkEmptyValues looks at the JSON of a valid object. Each warning begins with the path of its field.
func checkEmptyValues(object []byte) (warnings []error, err error) {
	type fields = map[string]json.RawMessage
	var whole struct{ Spec fields }
	if err := json.Unmarshal(object, &whole); err != nil {
		return nil, err
	}
	if isEmptyValue(whole.Spec["ranges"]) {
		return nil, errors.New("spec.ranges: has no value, so all of spec.cidr would be assigned; add a range, or remove the field")
	}
	warn := func(path string, of fields) {
		for _, name := range slices.Sorted(maps.Keys(of)) {
			if meaning := meaningOfEmpty[name]; meaning != "" && isEmptyValue(of[name]) {
				warnings = append(warnings, fmt.Errorf("%s.%s: is empty, so %s; give it a value, or remove the field", path, name, meaning))
			}
		}
	}
	warn("spec", whole.Spec)
	var ranges []fields
	_ = json.Unmarshal(whole.Spec["ranges"], &ranges) // the field may be missing
	for i, r := range ranges {
		warn(fmt.Sprintf("spec.ranges[%d]", i), r)
	}
	return warnings, nil
}

func isEmptyValue(value json.RawMessage) bool {
	return slices.Contains([]string{"null", `""`, "[]", "{}"}, strings.Join(strings.Fields(string(value)), ""))
}
