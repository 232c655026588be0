// SPDX-License-Identifier: Apache-2.0

package migration

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// recordPrefix and the name of a source are the key of a Record's annotation.
const recordPrefix = annotation.Prefix + "move-"

// Record says that a move is under way in a cluster. It is an annotation of the IPAMConfiguration, so one
// write changes a setting and saves its old value. The zero Record means that no move is under way.
// The progress of a move is not recorded: a Source looks at it.
type Record struct {
	Direction Direction `json:"direction"`
	// Before has the fields of the IPAMConfiguration that the move has set, with their old values. nil
	// stands for a field that was not set.
	Before map[string]any `json:"before,omitempty"`
	// Created is set if no IPAMConfiguration existed before the move.
	Created bool `json:"created,omitempty"`
	// Saved has facts of the old allocator that may vanish before the move ends.
	Saved json.RawMessage `json:"saved,omitempty"`
}

// Records reads and writes the records of a cluster.
type Records struct{ API dynamic.Interface }

func (r Records) configurations() dynamic.ResourceInterface {
	return r.API.Resource(v1alpha1.Resource(v1alpha1.KindConfiguration))
}

// ReadRecords returns the records of the cluster of cfg by source.
func ReadRecords(ctx context.Context, cfg *rest.Config) (map[string]Record, error) {
	api, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	return Records{API: api}.All(ctx)
}

// All returns the records by source.
func (r Records) All(ctx context.Context) (map[string]Record, error) {
	o, err := r.readConfiguration(ctx)
	if err != nil {
		return nil, err
	}
	return recordsOf(o.GetAnnotations())
}

// readConfiguration returns the IPAMConfiguration, or a new object without a UID if there is none. It uses a
// list, because the node agents have permission for that.
func (r Records) readConfiguration(ctx context.Context) (*unstructured.Unstructured, error) {
	list, err := r.configurations().List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + datastore.DefaultConfig})
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the IPAMConfiguration: %w", kubewatch.Advised(err, "the verb list on ipamconfigurations"))
	case len(list.Items) > 0:
		return &list.Items[0], nil
	}
	o := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{}}}
	o.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("IPAMConfiguration"))
	o.SetName(datastore.DefaultConfig)
	return o, nil
}

func recordsOf(annotations map[string]string) (map[string]Record, error) {
	all := map[string]Record{}
	for key, text := range annotations {
		source, ok := strings.CutPrefix(key, recordPrefix)
		if !ok {
			continue
		}
		var rec Record
		err := json.Unmarshal([]byte(text), &rec)
		if err != nil || !slices.Contains([]Direction{Forward, Rollback, Finish}, rec.Direction) {
			return nil, fmt.Errorf("annotation %s of the IPAMConfiguration is not a record of a migration: %q; restore its text, or remove the annotation and repeat the last command of the migration", key, text)
		}
		all[source] = rec
	}
	return all, nil
}

// Turn records the direction of a move, and sets fields of the IPAMConfiguration. It saves their old values in the
// record, for a rollback. Once the direction is Finish, it refuses any other.
func (r Records) Turn(ctx context.Context, source string, d Direction, settings map[string]any) error {
	return r.updateConfiguration(ctx, func(all map[string]Record, spec map[string]any, exists bool) error {
		rec, isUnderWay := all[source]
		if rec.Direction == Finish && d != Finish {
			return directionChangedError(source, Finish)
		}
		if !isUnderWay {
			rec.Created = !exists || isCreatedByMove(all)
		}
		before := make(map[string]any, len(settings))
		for field, value := range settings {
			before[field] = spec[field]
			spec[field] = value
		}
		maps.Copy(before, rec.Before) // a value that an earlier command has saved is the original one
		rec.Direction, rec.Before = d, before
		all[source] = rec
		return nil
	})
}

// isCreatedByMove reports whether one of the moves has created the IPAMConfiguration.
func isCreatedByMove(all map[string]Record) bool {
	for _, rec := range all {
		if rec.Created {
			return true
		}
	}
	return false
}

// Save stores v as Saved of a move that is under way.
func (r Records) Save(ctx context.Context, source string, v any) error {
	return r.updateConfiguration(ctx, func(all map[string]Record, _ map[string]any, _ bool) (err error) {
		rec, ok := all[source]
		if !ok {
			return directionChangedError(source, "")
		}
		rec.Saved, err = json.Marshal(v)
		all[source] = rec
		return err
	})
}

// Expect returns an error unless the move still has the direction d. A command calls it before each step,
// so it stops when another command turns the move around.
func (r Records) Expect(ctx context.Context, source string, d Direction) error {
	all, err := r.All(ctx)
	if err != nil {
		return err
	}
	if all[source].Direction != d {
		return directionChangedError(source, all[source].Direction)
	}
	return nil
}

// directionChangedError says that another command has given the move the direction to, or has ended it if to is
// "".
func directionChangedError(source string, to Direction) error {
	if to == "" {
		return problem.Errorf(`another command has ended the migration from %s; see "%s"`, source, problem.OwnCommand("migrate status"))
	}
	return problem.Errorf(`%q has taken the migration over; see "%s"`, to.Command(source), problem.OwnCommand("migrate status"))
}

// End removes the record of a move, and fails if the move has another direction than d. It also writes settings
// into the IPAMConfiguration; a Rollback writes the saved old values instead. A nil value removes its field.
func (r Records) End(ctx context.Context, source string, d Direction, settings map[string]any) error {
	return r.updateConfiguration(ctx, func(all map[string]Record, spec map[string]any, _ bool) error {
		rec, ok := all[source]
		switch {
		case !ok:
			return nil
		case rec.Direction != d:
			return directionChangedError(source, rec.Direction)
		case d == Rollback:
			settings = rec.Before
		}
		maps.Copy(spec, settings)
		maps.DeleteFunc(spec, func(_ string, value any) bool { return value == nil })
		delete(all, source)
		return nil
	})
}

// updateConfiguration lets edit change the records and the spec of the IPAMConfiguration, and writes both in
// one compare-and-swap. It starts again after a conflict. If a move has created the object and nothing is left
// in it, the object is deleted.
func (r Records) updateConfiguration(ctx context.Context, edit func(all map[string]Record, spec map[string]any, exists bool) error) error {
	isLostRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	return retry.OnError(retry.DefaultBackoff, isLostRace, func() error {
		old, err := r.readConfiguration(ctx)
		if err != nil {
			return err
		}
		all, err := recordsOf(old.GetAnnotations())
		if err != nil {
			return err
		}
		wasCreatedByMove := isCreatedByMove(all)
		o := old.DeepCopy()
		spec, ok := o.Object["spec"].(map[string]any)
		if !ok {
			spec = map[string]any{}
		}
		if err := edit(all, spec, o.GetUID() != ""); err != nil {
			return err
		}
		o.Object["spec"] = spec
		if err := setRecords(o, all); err != nil {
			return err
		}
		if reflect.DeepEqual(o, old) {
			return nil
		}
		hasMetadata := len(o.GetAnnotations()) > 0 || len(o.GetLabels()) > 0
		remove := wasCreatedByMove && !hasMetadata && hasOnlyDefaults(spec)
		if err := r.writeConfiguration(ctx, o, remove); err != nil {
			return fmt.Errorf("write the IPAMConfiguration: %w", err)
		}
		return nil
	})
}

func (r Records) writeConfiguration(ctx context.Context, o *unstructured.Unstructured, remove bool) (err error) {
	uid, version := o.GetUID(), o.GetResourceVersion()
	switch {
	case remove:
		err = r.configurations().Delete(ctx, o.GetName(), metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid, ResourceVersion: &version}})
	case uid == "":
		_, err = r.configurations().Create(ctx, o, metav1.CreateOptions{})
	default:
		_, err = r.configurations().Update(ctx, o, metav1.UpdateOptions{})
	}
	return err
}

// setRecords replaces the records of o.
func setRecords(o *unstructured.Unstructured, all map[string]Record) error {
	annotations := map[string]string{}
	maps.Copy(annotations, o.GetAnnotations())
	maps.DeleteFunc(annotations, func(key, _ string) bool { return strings.HasPrefix(key, recordPrefix) })
	for source, rec := range all {
		text, err := json.Marshal(rec)
		if err != nil {
			return err
		}
		annotations[recordPrefix+source] = string(text)
	}
	if len(annotations) == 0 {
		annotations = nil
	}
	o.SetAnnotations(annotations)
	return nil
}

// hasOnlyDefaults reports whether the spec of an IPAMConfiguration means the same as no IPAMConfiguration.
func hasOnlyDefaults(spec map[string]any) bool {
	o := v1alpha1.IPAMConfiguration{ObjectMeta: metav1.ObjectMeta{Name: datastore.DefaultConfig}}
	text, err := json.Marshal(spec)
	if err != nil || json.Unmarshal(text, &o.Spec) != nil {
		return false
	}
	c, err := o.Config()
	return err == nil && c == datastore.ConfigDefaults()
}
