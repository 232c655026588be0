// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// listChanges returns "NAME: OLD -> NEW" for each field in which two specs of package v1alpha1 differ.
func listChanges[Spec any](old, next Spec) (changes []string) {
	before, after := reflect.ValueOf(old), reflect.ValueOf(next)
	for i := range before.NumField() {
		from, to := formatField(before.Field(i)), formatField(after.Field(i))
		if slices.Equal(from, to) {
			continue
		}
		changes = append(changes, plaintext.Line(fmt.Sprintf("%s: %s -> %s", nameField(before, i), joinItems(from, to), joinItems(to, from))))
	}
	return changes
}

// formatField returns the items of a list, or else the value as the only item. A nil pointer has no items.
func formatField(v reflect.Value) (items []string) {
	v = reflect.Indirect(v)
	if !v.IsValid() {
		return nil
	}
	switch v.Interface().(type) {
	case v1alpha1.IPRange, v1alpha1.MACReservation:
		return []string{formatStruct(v)}
	}
	if v.Kind() != reflect.Slice {
		return []string{fmt.Sprint(v.Interface())}
	}
	for i := range v.Len() {
		items = append(items, formatField(v.Index(i))...)
	}
	return items
}

// formatStruct returns the fields of v that are set, as in a manifest.
func formatStruct(v reflect.Value) string {
	var fields []string
	for i := range v.NumField() {
		if v.Field(i).IsZero() {
			continue
		}
		text := strings.Join(formatField(v.Field(i)), ", ")
		if v.Field(i).Kind() == reflect.Slice {
			text = "[" + text + "]"
		}
		fields = append(fields, nameField(v, i)+": "+text)
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// nameField returns the name that field i of a struct has in a manifest.
func nameField(v reflect.Value, i int) string {
	name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
	return name
}

// joinItems formats one side of a change. Of a long list it names only the items that the other side lacks.
func joinItems(items, other []string) string {
	const maxLength = 120
	if all := strings.Join(items, ", "); len(items) <= 1 || len(all) <= maxLength {
		return cmp.Or(all, "unset")
	}
	own := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return slices.Contains(other, item) })
	return output.Count(len(items), "item") + output.Prefixed(" with ", plaintext.FirstFew(own))
}
