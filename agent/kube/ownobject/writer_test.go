// SPDX-License-Identifier: Apache-2.0

package ownobject

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// server has one ConfigMap, and notes the calls.
type server struct {
	stored   *corev1.ConfigMap
	revision int
	calls    []string
	refusal  error // of the next update
}

var (
	errNotFound   = apierrors.NewNotFound(corev1.Resource("configmaps"), "a")
	managedFields = []metav1.ManagedFieldsEntry{{Manager: "agent"}}
)

func (s *server) Get(context.Context, string, metav1.GetOptions) (*corev1.ConfigMap, error) {
	s.calls = append(s.calls, "get")
	if s.stored == nil {
		return &corev1.ConfigMap{}, errNotFound
	}
	return s.stored.DeepCopy(), nil
}

func (s *server) Create(_ context.Context, o *corev1.ConfigMap, _ metav1.CreateOptions) (*corev1.ConfigMap, error) {
	s.calls = append(s.calls, "create")
	o.ManagedFields = managedFields
	return s.store(o), nil
}

func (s *server) Update(_ context.Context, o *corev1.ConfigMap, _ metav1.UpdateOptions) (*corev1.ConfigMap, error) {
	s.calls = append(s.calls, "update")
	err := s.refusal
	s.refusal = nil
	switch {
	case err != nil:
		return &corev1.ConfigMap{}, err
	case s.stored == nil:
		return &corev1.ConfigMap{}, errNotFound
	case s.stored.ResourceVersion != o.ResourceVersion:
		return &corev1.ConfigMap{}, apierrors.NewConflict(corev1.Resource("configmaps"), "a", nil)
	}
	return s.store(o), nil
}

func (s *server) store(o *corev1.ConfigMap) *corev1.ConfigMap {
	s.revision++
	o.ResourceVersion = strconv.Itoa(s.revision)
	s.stored = o.DeepCopy()
	return o
}

func TestWrite(t *testing.T) {
	s := &server{}
	w := Writer[corev1.ConfigMap, *corev1.ConfigMap]{Client: s}
	overwrite := func() {
		s.store(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a", ManagedFields: managedFields}})
	}
	for _, step := range []struct {
		what   string
		before func()
		value  string
		calls  string
		fails  bool
	}{
		{what: "the first write", value: "1", calls: "get create"},
		{what: "a change", value: "2", calls: "update"},
		{what: "no change", value: "2", calls: "get"},
		{what: "a change after a read", value: "3", calls: "update"},
		{what: "a change after another writer", before: overwrite, value: "4", calls: "update get update"},
		{what: "no change after another writer", before: overwrite, value: "4", calls: "get update"},
		{what: "a change after a deletion", before: func() { s.stored = nil }, value: "5", calls: "update get create"},
		{what: "a lost answer", before: func() { s.refusal = io.EOF }, value: "6", calls: "update", fails: true},
		{what: "the next attempt", value: "6", calls: "get update"},
	} {
		if step.before != nil {
			step.before()
		}
		s.calls = nil
		written, err := w.Write(t.Context(), "a", metav1.GetOptions{}, func(o *corev1.ConfigMap) bool {
			differs := o.Data["key"] != step.value
			o.Data = map[string]string{"key": step.value}
			return differs
		})
		if got := strings.Join(s.calls, " "); got != step.calls || (err != nil) != step.fails {
			t.Fatalf("%s: calls %q and the error %v; want %q", step.what, got, err, step.calls)
		}
		if hasWritten := step.calls != "get" && !step.fails; (written != nil) != hasWritten {
			t.Errorf("%s: the result is %v", step.what, written)
		}
		// They have the time of the last write, which status reads of a NodeReport.
		if !slices.Equal(s.stored.ManagedFields, managedFields) {
			t.Errorf("%s: the managedFields are %v", step.what, s.stored.ManagedFields)
		}
		if !step.fails && (s.stored.Name != "a" || s.stored.Data["key"] != step.value) {
			t.Errorf("%s: the server has %v", step.what, s.stored)
		}
	}
}
