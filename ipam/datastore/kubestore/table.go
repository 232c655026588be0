// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const defaultPage = 500

// base is common to all tables.
type base struct {
	api      rest.Interface
	page     int
	log      *slog.Logger
	watchFor time.Duration // the shortest time-out of a WATCH
	// listsMetadata makes readPages ask for the metadata of the objects only.
	listsMetadata bool
}

type table[K comparable, V any] struct {
	base
	codec        v1alpha1.Codec[K, V] // such as v1alpha1.BlockCodec
	resource     string
	known        map[string]bool // fields of the spec that the value contains; nil: all
	lenient      bool            // lists leave unreadable objects out, see the package comment
	resumesWatch bool            // see Options.ClaimsGoOn
	// lastDeadline passes from a watch that has resumed to the next one, so that their delays can grow.
	lastDeadline  atomic.Pointer[kubewatch.RelistDeadline]
	queryKind     string // the kind whose labels the objects have
	spaceSelector string // selects the objects of the table's address space; "" selects all
	// refusesUnknownFields makes a write fail if the CRD is older than a field, instead of dropping the field.
	refusesUnknownFields bool
	// clearsManagedFields makes an update remove metadata.managedFields, see the package comment.
	clearsManagedFields bool
}

// The values for table.lenient.
const skipUnreadable, failOnUnreadable = true, false

// newTable returns the table of one kind. An update keeps the stored fields that the type spec lacks.
// spec is nil if the value itself keeps unknown fields.
func newTable[K comparable, V any](b base, c v1alpha1.Codec[K, V], lenient bool, spec reflect.Type) *table[K, V] {
	return &table[K, V]{base: b, codec: c, resource: v1alpha1.Resource(c.Kind).Resource, known: knownFields(spec), lenient: lenient, queryKind: c.Kind}
}

// selectorOf returns the label selector of a query.
func (t *table[K, V]) selectorOf(q datastore.Query) string {
	return strings.Trim(t.spaceSelector+","+v1alpha1.LabelSelector(t.queryKind, q), ",")
}

// withValidation returns the POST or PUT r with the table's rule for unknown fields.
func (t *table[K, V]) withValidation(r *rest.Request) *rest.Request {
	if t.refusesUnknownFields {
		return r.Param("fieldValidation", metav1.FieldValidationStrict)
	}
	return r
}

// decodeEntry decodes a stored object. If the object is unreadable, it returns the result of
// entryWithoutValue together with a *datastore.UnreadableError.
func (t *table[K, V]) decodeEntry(raw []byte) (datastore.Entry[K, V], error) {
	unreadable := func(why error) (datastore.Entry[K, V], error) {
		err := fmt.Errorf("%s %s: stored object: %w", t.codec.Kind, NameOf(raw), why)
		return t.entryWithoutValue(raw), &datastore.UnreadableError{Err: err}
	}
	k, v, o, err := t.codec.Decode(raw)
	if err != nil {
		return unreadable(err)
	}
	if t.codec.Name(k) != o.GetName() {
		return unreadable(fmt.Errorf("holds %v, whose name is %s", k, t.codec.Name(k)))
	}
	from, err := originOf(raw, o, t.known)
	if err != nil {
		return unreadable(err)
	}
	return t.entryOf(k, v, o, from), nil
}

// entryOf returns the entry of a decoded object. It notes in from what a later write must check: whether
// the object may be written, and how far it has grown.
func (t *table[K, V]) entryOf(k K, v V, o metav1.Object, from *origin) datastore.Entry[K, V] {
	if t.codec.Writable != nil {
		from.refusal = t.codec.Writable(v)
	}
	if t.codec.Grows != nil {
		from.growth = t.codec.Grows(v)
	}
	return datastore.Entry[K, V]{Key: k, Value: v, Rev: datastore.Rev(o.GetResourceVersion()), UID: string(o.GetUID()), Origin: from}
}

// entryWithoutValue returns the entry of an unreadable object without its value, so that the object
// can be written or deleted. For kinds that the library writes the entry is empty, because
// nobody may overwrite such an object unread.
func (t *table[K, V]) entryWithoutValue(raw []byte) datastore.Entry[K, V] {
	var empty datastore.Entry[K, V]
	k, isKeyedByName := any(NameOf(raw)).(K) // true for the kinds that operators write
	if t.lenient || !isKeyedByName {
		return empty
	}
	var o metav1.PartialObjectMetadata
	if err := json.Unmarshal(raw, &o); err != nil {
		return empty
	}
	from, err := originOf(raw, &o, t.known)
	if err != nil { // a spec that is no JSON object has no fields to keep
		from, err = originOf(raw, &o, nil)
	}
	if err != nil {
		return empty
	}
	return datastore.Entry[K, V]{Key: k, Rev: datastore.Rev(o.ResourceVersion), UID: string(o.UID), Origin: from}
}

// NameOf returns the name of an object, for example from [Store.Raw], even if the rest of the
// object is unreadable. It returns "" if there is no name.
func NameOf(raw []byte) string {
	var o struct {
		Metadata struct {
			Name string `json:"name"`
		} `json:"metadata"`
	}
	_ = json.Unmarshal(raw, &o) // an error leaves the name as far as it was read
	return o.Metadata.Name
}

// decodeAnswer turns the result of a call for one object into an entry. If the call has failed with err,
// it returns that error, translated.
func (t *table[K, V]) decodeAnswer(verb, name string, raw []byte, err error) (datastore.Entry[K, V], error) {
	if err != nil {
		return datastore.Entry[K, V]{}, t.translateError(verb, name, err)
	}
	return t.decodeEntry(raw)
}

// Get implements datastore.Table.
func (t *table[K, V]) Get(ctx context.Context, key K) (datastore.Entry[K, V], error) {
	name := t.codec.Name(key)
	raw, err := doRequest(ctx, t.api.Get().Resource(t.resource).Name(name))
	e, err := t.decodeAnswer(verbGet, name, raw, err)
	if err != nil {
		return e, err // e may be an entry without its value.
	}
	if t.codec.Compare(e.Key, key) != 0 {
		return datastore.Entry[K, V]{}, fmt.Errorf("%s %s: holds %v, not %v", t.codec.Kind, name, e.Key, key)
	}
	return e, nil
}

func (t *table[K, V]) logUnreadable(ctx context.Context, why error) {
	t.log.WarnContext(ctx, "a stored object cannot be read and is left out", "error", why)
}

// Create implements datastore.Table.
func (t *table[K, V]) Create(ctx context.Context, key K, v V) (datastore.Entry[K, V], error) {
	key, v, err := t.codec.Accept(key, v)
	if err != nil {
		return datastore.Entry[K, V]{}, err
	}
	name := t.codec.Name(key)
	var from *origin // A new object has no origin.
	body, err := from.render(t.codec.Encode(key, v), "", "")
	if err != nil {
		return datastore.Entry[K, V]{}, datastore.Refused(fmt.Errorf("%s %s: encode: %w", t.codec.Kind, name, err))
	}
	raw, err := doWrite(ctx, withJSON(t.withValidation(t.api.Post()).Resource(t.resource), body))
	return t.decodeAnswer(verbCreate, name, raw, err)
}

// Update implements datastore.Table.
func (t *table[K, V]) Update(ctx context.Context, e datastore.Entry[K, V]) (datastore.Entry[K, V], error) {
	key, v, err := t.codec.Accept(e.Key, e.Value)
	if err != nil {
		return datastore.Entry[K, V]{}, err
	}
	o := t.codec.Encode(key, v)
	from, ok := e.Origin.(*origin)
	switch {
	case !ok:
		err = datastore.Refused(errors.New("update of an entry without its Origin: pass on what the table returned"))
	case from.refusal != nil:
		err = from.refusal
	case e.Rev == "" || e.UID == "":
		err = datastore.ErrConflict // an API server would take either for "any"
	default:
		err = t.refuseGrowth(from, o.GetName(), v)
	}
	if err != nil {
		return datastore.Entry[K, V]{}, fmt.Errorf("%s %s: %w", t.codec.Kind, o.GetName(), err)
	}
	if t.clearsManagedFields {
		o.SetManagedFields([]metav1.ManagedFieldsEntry{{}}) // One empty entry clears the list. No entry would keep it.
	}
	out, err := t.put(ctx, o, from, e)
	if err != nil || out.Rev != e.Rev {
		return out, err
	}
	// The API server has dropped the PUT because nothing changed. The revision must change all the same,
	// or a delayed write at e.Rev could still be applied (INV-7). So write again with an annotation.
	annotations := map[string]string{v1alpha1.AnnotationFence: string(e.Rev)}
	for k, v := range o.GetAnnotations() {
		annotations[k] = v
	}
	o.SetAnnotations(annotations)
	return t.put(ctx, o, from, e)
}

// put sends one PUT of o, with the UID and the revision of e as its preconditions. For a kind with large
// objects (codec.Stored is set) it asks only for the metadata, and builds the new entry from o.
func (t *table[K, V]) put(ctx context.Context, o metav1.Object, from *origin, e datastore.Entry[K, V]) (datastore.Entry[K, V], error) {
	name := o.GetName()
	body, err := from.render(o, e.UID, e.Rev)
	if err != nil {
		return datastore.Entry[K, V]{}, datastore.Refused(fmt.Errorf("%s %s: encode: %w", t.codec.Kind, name, err))
	}
	r := withJSON(t.withValidation(t.api.Put()).Resource(t.resource).Name(name), body)
	if t.codec.Stored != nil {
		r = r.SetHeader("Accept", metadataOnly)
	}
	raw, err := doWrite(ctx, r)
	if err != nil || t.codec.Stored == nil {
		return t.decodeAnswer(verbUpdate, name, raw, err)
	}
	if e, err = t.entryAfterUpdate(o, e.Key, from, raw); err != nil {
		return datastore.Entry[K, V]{}, fmt.Errorf("%s %s %s: answer: %w", verbUpdate, t.codec.Kind, name, err)
	}
	return e, nil
}

// metadataOnly asks for the metadata of an object, because the rest was just sent.
const metadataOnly = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"

// entryAfterUpdate returns the entry of o, which was just written with the origin from. answer has only
// the new metadata, so the other fields of the origin are carried over.
func (t *table[K, V]) entryAfterUpdate(o metav1.Object, key K, from *origin, answer []byte) (datastore.Entry[K, V], error) {
	var got metav1.PartialObjectMetadata
	if err := json.Unmarshal(answer, &got); err != nil {
		return datastore.Entry[K, V]{}, err
	}
	if got.Name != o.GetName() || got.UID == "" || got.ResourceVersion == "" {
		return datastore.Entry[K, V]{}, fmt.Errorf("it is for %q, UID %q, revision %q", got.Name, got.UID, got.ResourceVersion)
	}
	updated, err := originOf(answer, &got, t.known)
	if err != nil {
		return datastore.Entry[K, V]{}, err
	}
	updated.top, updated.spec = from.top, from.spec
	v, err := t.codec.Stored(o, got.ObjectMeta)
	return t.entryOf(key, v, &got, updated), err
}

// Delete implements datastore.Table.
func (t *table[K, V]) Delete(ctx context.Context, e datastore.Entry[K, V]) error {
	name := t.codec.Name(e.Key)
	from, _ := e.Origin.(*origin)
	switch {
	case from != nil && from.refusal != nil:
		return fmt.Errorf("%s %s: %w", t.codec.Kind, name, from.refusal)
	case e.Rev == "" || e.UID == "":
		return fmt.Errorf("%s %s: %w", t.codec.Kind, name, datastore.ErrConflict)
	}
	uid, rev := types.UID(e.UID), string(e.Rev)
	body, err := json.Marshal(metav1.DeleteOptions{
		TypeMeta:      metav1.TypeMeta{APIVersion: "v1", Kind: "DeleteOptions"},
		Preconditions: &metav1.Preconditions{UID: &uid, ResourceVersion: &rev},
	})
	if err != nil {
		return err
	}
	answer, err := doWrite(ctx, withJSON(t.api.Delete().Resource(t.resource).Name(name), body))
	if err != nil {
		return t.translateError(verbDelete, name, err)
	}
	return t.checkDeleted(name, answer)
}
