// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// fields is a JSON object whose values are not decoded.
type fields = map[string]json.RawMessage

// origin is the part of an object that is not in its value: fields of other writers and other
// versions. An update writes it back. It is never changed.
type origin struct {
	top         fields            // the top-level fields other than apiVersion, kind, metadata and spec
	meta        fields            // the fields of metadata that are not in managedMetaFields
	labels      map[string]string // those of other writers
	annotations map[string]string // those of other writers
	spec        fields            // fields that this version does not know
	refusal     error             // the reason why the object must not be written
	deleting    bool              // the object is marked as deleted
	finalizers  []string
	growth      uint64 // see v1alpha1.Codec.Grows
}

// managedMetaFields are the fields of metadata that an update sets, or that the API server maintains.
var managedMetaFields = []string{
	"name", "labels", "annotations", "uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "selfLink",
}

// originOf returns the origin of raw, an object that decodes as o: everything that an update must write
// back unchanged. Fields of the spec that are not in known belong to the origin. If known is nil, none
// does.
func originOf(raw []byte, o metav1.Object, known map[string]bool) (*origin, error) {
	var top fields
	if err := json.Unmarshal(raw, &top); err != nil {
		return nil, err
	}
	out := &origin{
		top:         top,
		labels:      v1alpha1.Adopt(nil, o.GetLabels()),
		annotations: v1alpha1.Adopt(nil, o.GetAnnotations()),
		deleting:    o.GetDeletionTimestamp() != nil,
		finalizers:  o.GetFinalizers(),
	}
	if err := json.Unmarshal(top["metadata"], &out.meta); err != nil {
		return nil, fmt.Errorf("metadata: %w", err)
	}
	for _, f := range managedMetaFields {
		delete(out.meta, f)
	}
	if known != nil && len(top["spec"]) > 0 {
		if err := json.Unmarshal(top["spec"], &out.spec); err != nil {
			return nil, fmt.Errorf("spec: %w", err)
		}
		maps.DeleteFunc(out.spec, func(f string, _ json.RawMessage) bool { return known[f] })
	}
	for _, f := range []string{"apiVersion", "kind", "metadata", "spec"} {
		delete(top, f)
	}
	out.top, out.meta, out.spec = nilIfEmpty(out.top), nilIfEmpty(out.meta), nilIfEmpty(out.spec)
	return out, nil
}

// nilIfEmpty returns nil for a map without fields. An emptied map keeps its memory, and callers keep the
// origins of thousands of objects.
func nilIfEmpty(f fields) fields {
	if len(f) == 0 {
		return nil
	}
	return f
}

// knownFields returns the JSON names of the fields of a spec, nil for nil.
func knownFields(spec reflect.Type) map[string]bool {
	if spec == nil {
		return nil
	}
	known := map[string]bool{}
	for i := range spec.NumField() {
		name, _, _ := strings.Cut(spec.Field(i).Tag.Get("json"), ",")
		known[name] = true
	}
	return known
}

// render returns the JSON to write for o: its spec and our labels and annotations, merged with the
// fields that the origin has kept. uid and rev are the preconditions of an update. For a new object the
// origin is nil, and both are empty.
func (from *origin) render(o metav1.Object, uid string, rev datastore.Rev) ([]byte, error) {
	if from == nil {
		from = &origin{}
	}
	spec, err := specOf(o)
	if err != nil {
		return nil, err
	}
	spec, err = mergeUnknownFields(from.spec, spec)
	if err != nil {
		return nil, err
	}
	meta := map[string]any{"name": o.GetName()}
	for f, v := range from.meta {
		meta[f] = v
	}
	if labels := v1alpha1.Adopt(o.GetLabels(), from.labels); len(labels) > 0 {
		meta["labels"] = labels
	}
	if annotations := v1alpha1.Adopt(o.GetAnnotations(), from.annotations); len(annotations) > 0 {
		meta["annotations"] = annotations
	}
	if managed := o.GetManagedFields(); len(managed) > 0 {
		meta["managedFields"] = managed
	}
	if uid != "" {
		meta["uid"], meta["resourceVersion"] = uid, rev
	}
	text, err := json.Marshal(meta)
	if err != nil {
		return nil, err
	}
	out := maps.Clone(from.top)
	if out == nil {
		out = fields{}
	}
	out["apiVersion"] = json.RawMessage(strconv.Quote(v1alpha1.APIVersion))
	out["kind"] = json.RawMessage(strconv.Quote(fieldByName(o, "Kind").String()))
	out["metadata"] = text
	out["spec"] = spec
	return encodeFields(out), nil
}

// fieldByName returns a field of one of our objects, which all have Kind and Spec.
func fieldByName(o metav1.Object, name string) reflect.Value {
	return reflect.ValueOf(o).Elem().FieldByName(name)
}

// specOf returns the text of the spec of o. It calls MarshalJSON itself, because json.Marshal
// would read the result again, and the text of a block is long.
func specOf(o metav1.Object) (json.RawMessage, error) {
	spec := fieldByName(o, "Spec").Interface()
	if m, ok := spec.(json.Marshaler); ok {
		return m.MarshalJSON()
	}
	return json.Marshal(spec)
}

// encodeFields returns the JSON object with these fields, sorted by name. Unlike json.Marshal, it
// does not parse their values again.
func encodeFields(f fields) []byte {
	text := []byte{'{'}
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if len(text) > 1 {
			text = append(text, ',')
		}
		key, _ := json.Marshal(name) // a string can always be encoded
		text = append(text, key...)
		text = append(text, ':')
		text = append(text, f[name]...)
	}
	return append(text, '}')
}

// mergeUnknownFields returns spec with the fields of others added. If both have a field, spec wins.
func mergeUnknownFields(others fields, spec json.RawMessage) (json.RawMessage, error) {
	if len(others) == 0 {
		return spec, nil
	}
	out := maps.Clone(others)
	if err := json.Unmarshal(spec, &out); err != nil {
		return nil, err
	}
	return json.Marshal(out)
}
