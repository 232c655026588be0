// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kjson "sigs.k8s.io/json"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// MaxSize is the largest manifest that is read, in bytes. The limit also applies after the
// expansion of YAML aliases.
const MaxSize = 16 << 20

// The other limits of a manifest. Within them the decoders need seconds at worst.
const (
	maxValues  = 1_000_000 // see estimateValues
	maxNesting = 32
	maxErrors  = 100 // the rest of the manifest is not read
)

// ForeignReader gets the type and the JSON of an object of another API group or version. It reports
// whether it knows the type. An error that begins with the path of a field gets the line of that field.
//
// +kubebuilder:object:generate=false
type ForeignReader func(t metav1.TypeMeta, object []byte) (isKnown bool, err error)

// Read reads a manifest strictly and validates each object. The manifest may have
// YAML documents, several JSON values, and lists of objects such as those from kubectl, in
// UTF-8, or in UTF-16 with a byte order mark. Empty documents and the status of an object are
// ignored. The ranges and addresses of a reservation become CIDRs. YAML must pass [CheckYAML].
//
// Objects of other products are passed to foreign, and refused if foreign is nil or does not know them.
// Each empty value that restricts nothing gets a warning, which begins with its line.
//
// The error joins all errors; each begins with its line and names the field. After an error no
// object is returned.
func Read(r io.Reader, foreign ForeignReader) (objects []v1alpha1.Object, warnings []string, err error) {
	data, err := plaintext.Read(r)
	if err != nil {
		return nil, nil, fmt.Errorf("manifest: %w", err)
	}
	text, err := toUTF8(data)
	if err != nil {
		return nil, nil, err
	}
	if estimateValues(text) > maxValues {
		return nil, nil, fmt.Errorf("manifest: more than %d lines and values; split the file", maxValues)
	}
	m := manifest{seen: map[string]int{}, foreign: foreign}
	checker := yamlChecker{expandedSize: len(text)}
	for _, d := range splitDocuments(text) {
		if len(m.errs) >= maxErrors {
			break
		}
		values, err := d.decodeValues(&checker)
		for _, v := range values {
			m.addValue(v)
		}
		if err != nil {
			m.errs = append(m.errs, err)
		}
	}
	if len(m.errs) >= maxErrors {
		m.errs = append(m.errs[:maxErrors], errors.New("manifest: it may have further errors; correct these first"))
	}
	if m.errs != nil {
		return nil, nil, errors.Join(m.errs...)
	}
	return m.objects, m.warnings, nil
}

// estimateValues counts the lines of a text, and the signs that can begin further values within a line.
func estimateValues(text []byte) int {
	n := max(bytes.Count(text, []byte("\n")), bytes.Count(text, []byte("\r")))
	for _, sign := range []string{",", "[", "{", "- ", "-\t", "? ", "?\t", "\u0085", "\u2028", "\u2029"} {
		n += bytes.Count(text, []byte(sign))
	}
	return n
}

// measureNesting returns how deep the lists and objects of valid JSON are nested.
func measureNesting(j []byte) (deepest int) {
	depth, isInString := 0, false
	for i := 0; i < len(j); i++ {
		switch c := j[i]; {
		case c == '\\':
			i++
		case c == '"':
			isInString = !isInString
		case isInString:
		case c == '[' || c == '{':
			depth++
			deepest = max(deepest, depth)
		case c == ']' || c == '}':
			depth--
		}
	}
	return deepest
}

// manifest is the result of reading a manifest so far.
type manifest struct {
	objects  []v1alpha1.Object
	seen     map[string]int // the line of each object, by its Ref
	errs     []error
	warnings []string
	foreign  ForeignReader // may be nil
}

// part is a value in a document: an object, or a list of parts.
type part struct {
	doc  *document
	path string // in the document; "" for all of it
	json []byte
	typ  metav1.TypeMeta // the type of an item without a type: the lists of an API server may leave it out
}

// addValue adds a whole document. Each list around an object reads all its text again.
func (m *manifest) addValue(d *document) {
	if measureNesting(d.json) > maxNesting {
		m.errs = append(m.errs, fmt.Errorf("line %d: lists and objects are nested more than %d deep; write the objects into one list", d.line, maxNesting))
		return
	}
	m.addPart(part{doc: d, json: d.json})
}

// addPart adds the object in p to the manifest, or each item if p is a list.
func (m *manifest) addPart(p part) {
	if len(m.errs) >= maxErrors {
		return
	}
	items, err := p.splitList()
	if err != nil {
		m.addErrors(p, err)
		return
	}
	if items == nil {
		if err := m.addObject(p); err != nil {
			m.addErrors(p, err)
		}
		return
	}
	for _, item := range items {
		m.addPart(item)
	}
}

// addObject decodes and adds one object. It refuses a second object with the same kind and name.
func (m *manifest) addObject(p part) error {
	t := p.typ
	hasType := kjson.UnmarshalCaseSensitivePreserveInts(p.json, &t) == nil
	if hasType && t.APIVersion != v1alpha1.APIVersion && m.foreign != nil {
		if isKnown, err := m.foreign(t, p.json); isKnown {
			return plainTypeError(err)
		}
	}
	o, err := decodeObject(p.json, p.typ)
	if err != nil {
		return err
	}
	warnings, err := checkEmptyValues(p.json)
	if err != nil {
		return fmt.Errorf("%s: %w", o.Ref(), err)
	}
	for _, w := range warnings {
		m.warnings = append(m.warnings, fmt.Sprintf("line %d: %s: %v", p.doc.lineOf(p.path+"."+fieldOf(w)), o.Ref(), w))
	}
	if first, isDuplicate := m.seen[o.Ref()]; isDuplicate {
		return fmt.Errorf("metadata.name: %s is already in line %d", o.Ref(), first)
	}
	m.seen[o.Ref()] = p.doc.lineOf(p.path)
	m.objects = append(m.objects, o)
	return nil
}

// addErrors records each error that err joins, with the line of the field in p that it names.
func (m *manifest) addErrors(p part, err error) {
	for _, e := range prefixEach("", err) { // without a prefix, this only splits the joined errors
		line := p.doc.lineOf(p.path + "." + fieldOf(e))
		m.errs = append(m.errs, fmt.Errorf("line %d: %w", line, e))
	}
}

var (
	unknownField = lazyRegexp(`^(?:unknown|duplicate) field ("(?:[^"\\]|\\.)*")`)
	wrongField   = lazyRegexp(`^(?:\w+/\S+: )?((?:spec|metadata|items|apiVersion|kind)\b[^\s:]*):`)
)

// fieldOf returns the path of the field in err, "" if it names none.
func fieldOf(err error) string {
	if found := unknownField().FindStringSubmatch(err.Error()); found != nil {
		path, _ := strconv.Unquote(found[1])
		return path
	}
	if found := wrongField().FindStringSubmatch(err.Error()); found != nil {
		return found[1]
	}
	return ""
}

// splitList returns the parts of a list: of a bare list, or of an object of kind List, IPPoolList
// and so on. It returns nil if p is no list.
func (p part) splitList() ([]part, error) {
	var list struct {
		metav1.TypeMeta `json:",inline"`
		Metadata        json.RawMessage   `json:"metadata"`
		Items           []json.RawMessage `json:"items"`
	}
	path := p.path
	if bytes.HasPrefix(p.json, []byte("[")) {
		if err := kjson.UnmarshalCaseSensitivePreserveInts(p.json, &list.Items); err != nil {
			return nil, plainTypeError(err)
		}
	} else {
		var t metav1.TypeMeta
		if err := kjson.UnmarshalCaseSensitivePreserveInts(p.json, &t); err != nil {
			return nil, plainTypeError(err)
		}
		if !strings.HasSuffix(t.Kind, "List") {
			return nil, nil
		}
		fieldErrs, err := kjson.UnmarshalStrict(p.json, &list)
		if err != nil {
			return nil, plainTypeError(err)
		}
		if fieldErrs != nil {
			return nil, errors.Join(fieldErrs...)
		}
		path += ".items"
	}
	parts := make([]part, len(list.Items))
	for i, item := range list.Items {
		parts[i] = part{doc: p.doc, path: fmt.Sprintf("%s[%d]", path, i), json: item}
		if kind := strings.TrimSuffix(list.Kind, "List"); kind != "" {
			parts[i].typ = metav1.TypeMeta{APIVersion: list.APIVersion, Kind: kind}
		}
	}
	return parts, nil
}

// decodeObject reads one object strictly and validates it. defaultType applies if the object has no
// apiVersion and kind of its own.
func decodeObject(j []byte, defaultType metav1.TypeMeta) (v1alpha1.Object, error) {
	o, err := newObject(j, defaultType)
	if err != nil {
		return nil, err
	}
	fieldErrs, err := kjson.UnmarshalStrict(j, o)
	if err != nil {
		return nil, plainTypeError(err)
	}
	fieldErrs = slices.DeleteFunc(fieldErrs, isAboutStatus)
	if len(fieldErrs) > 0 {
		return nil, errors.Join(addSpellingHints(fieldErrs)...)
	}
	if o.GetName() == "" {
		return nil, fmt.Errorf("metadata.name: missing")
	}
	if o.GetNamespace() != "" {
		return nil, fmt.Errorf("metadata.namespace: %s belongs to no namespace", o.Ref())
	}
	if err := validateAndNormalize(o); err != nil {
		return nil, errors.Join(prefixEach(o.Ref()+": ", err)...)
	}
	return o, nil
}

// validateAndNormalize validates o. It also gives addresses the spelling that the API server needs, and so replaces
// the ranges and addresses of a reservation by CIDRs.
func validateAndNormalize(o v1alpha1.Object) error {
	if p, ok := o.(*v1alpha1.IPPool); ok {
		p.Spec.CIDR, p.Spec.Gateway = toPlainSpelling(p.Spec.CIDR), strings.TrimSpace(p.Spec.Gateway)
		for _, r := range p.Spec.Ranges {
			for i, addresses := range r.Addresses {
				r.Addresses[i] = toPlainSpelling(addresses)
			}
		}
	}
	if p, ok := o.(*v1alpha1.IPPool); ok && strings.Contains(p.Spec.CIDR, "-") {
		return fmt.Errorf("spec.cidr: %q is a range; set spec.cidr to the whole subnet, and add spec.ranges: [{addresses: [%[1]q]}]", p.Spec.CIDR)
	}
	r, ok := o.(*v1alpha1.IPReservation)
	if !ok {
		return o.Validate()
	}
	for i, h := range r.Spec.Hosts {
		r.Spec.Hosts[i].MAC = strings.TrimSpace(h.MAC)
		for j, addr := range h.Addresses {
			h.Addresses[j] = strings.TrimSpace(addr)
		}
	}
	cidrs, err := reservedCIDRs(r.Spec.ReservedCIDRs)
	if err != nil {
		return err
	}
	// Validate with one CIDR for each item first, so that an error has the index of the item as it was
	// written. Then validate the whole list, which may be too long.
	for i, c := range cidrs {
		r.Spec.ReservedCIDRs[i] = c[0]
	}
	if err := r.Validate(); err != nil {
		return err
	}
	r.Spec.ReservedCIDRs = slices.Concat(cidrs...)
	return r.Validate()
}

// isAboutStatus reports whether err is about an unknown field of a status. The status in a
// manifest is ignored, and a later version may have more fields.
func isAboutStatus(err error) bool {
	path := fieldOf(err)
	return path == "status" || strings.HasPrefix(path, "status.")
}

// newObject checks the spelling of the top-level fields in j, its apiVersion and its kind, and returns
// an empty object of that kind. t is the type to assume if j has none.
func newObject(j []byte, t metav1.TypeMeta) (v1alpha1.Object, error) {
	var fields map[string]json.RawMessage
	switch err := kjson.UnmarshalCaseSensitivePreserveInts(j, &fields); {
	case err != nil:
		return nil, plainTypeError(err)
	case fields == nil:
		return nil, errors.New("null, not an object with apiVersion, kind, metadata and spec")
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if known := correctSpelling(name); known != "" {
			errs = append(errs, fmt.Errorf("unknown field %q", name))
		}
	}
	if errs != nil {
		return nil, errors.Join(addSpellingHints(errs)...)
	}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(j, &t); err != nil {
		return nil, plainTypeError(err)
	}
	const ours = v1alpha1.KindPool + ", " + v1alpha1.KindReservation + " and " + v1alpha1.KindConfiguration
	kinds := []string{v1alpha1.KindPool, v1alpha1.KindReservation, v1alpha1.KindConfiguration}
	switch {
	case t.Kind == "":
		return nil, fmt.Errorf("kind: missing; apply takes %s of %s", ours, v1alpha1.APIVersion)
	case t.APIVersion == "" && slices.Contains(kinds, t.Kind):
		return nil, fmt.Errorf("apiVersion: missing; want %s", v1alpha1.APIVersion)
	case t.APIVersion != "" && !slices.Contains(kinds, t.Kind) && !strings.HasPrefix(t.APIVersion, v1alpha1.Group+"/"):
		return nil, fmt.Errorf(`apiVersion: %q: %s cannot be applied, because it is not Allod's; apply this file with "kubectl apply"`, t.APIVersion, describeObject(t.Kind, fields))
	case t.APIVersion != v1alpha1.APIVersion:
		return nil, fmt.Errorf("apiVersion: %q: %s cannot be applied; this version reads %s of %s", t.APIVersion, describeObject(t.Kind, fields), ours, v1alpha1.APIVersion)
	}
	switch t.Kind {
	case v1alpha1.KindPool:
		return &v1alpha1.IPPool{TypeMeta: t}, nil
	case v1alpha1.KindReservation:
		return &v1alpha1.IPReservation{TypeMeta: t}, nil
	case v1alpha1.KindConfiguration:
		return &v1alpha1.IPAMConfiguration{TypeMeta: t}, nil
	}
	for _, kind := range kinds {
		if strings.EqualFold(kind, t.Kind) {
			return nil, fmt.Errorf("kind: %q: letter case counts, as for kubectl: write %s", t.Kind, kind)
		}
	}
	return nil, fmt.Errorf("kind: %s cannot be applied; %s can", describeObject(t.Kind, fields), ours)
}

// describeObject returns kind/name for an object that cannot be applied, or kind alone if the object has no
// name.
func describeObject(kind string, fields map[string]json.RawMessage) string {
	var meta struct {
		Name string `json:"name"`
	}
	if json.Unmarshal(fields["metadata"], &meta) != nil || meta.Name == "" {
		return kind
	}
	return kind + "/" + meta.Name
}

// plainTypeError names the field with a value of the wrong type. It describes types in terms of YAML,
// and not of Go.
func plainTypeError(err error) error {
	e, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case !ok:
		return err
	case e.Field == "":
		return fmt.Errorf("%s, not an object with apiVersion, kind, metadata and spec", describeJSONValue(e.Value))
	}
	return fmt.Errorf("%s: want %s, have %s", e.Field, kindOfValue(e.Type), describeJSONValue(e.Value))
}

// describeJSONValue returns the word of YAML for a value that encoding/json describes.
func describeJSONValue(value string) string {
	switch value {
	case "array":
		return "a list"
	case "object":
		return "an object"
	case "bool":
		return "true or false"
	}
	return "a " + value
}

// kindOfValue returns the word of YAML for a value of type t.
func kindOfValue(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int32, reflect.Int64, reflect.Uint64:
		return "a whole number"
	case reflect.Slice:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	}
	return "a string"
}

// prefixEach puts prefix before each error that err joins.
func prefixEach(prefix string, err error) []error {
	// Not errors.As, which would look through a wrapper and lose its text.
	joined, ok := any(err).(interface{ Unwrap() []error })
	if !ok {
		return []error{fmt.Errorf("%s%w", prefix, err)}
	}
	var out []error
	for _, e := range joined.Unwrap() {
		out = append(out, prefixEach(prefix, e)...)
	}
	return out
}
