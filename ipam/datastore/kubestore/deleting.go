// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// checkDeleted reads the answer to a DELETE: a Status if the object was deleted, or the object
// itself if finalizers hold it. Our own finalizer is no error: activation removes it, and then
// the pool is deleted. The error names the finalizers of other writers.
func (t *table[K, V]) checkDeleted(name string, answer []byte) error {
	var o struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
	}
	if err := json.Unmarshal(answer, &o); err != nil {
		return fmt.Errorf("%s %s %s: answer: %w", verbDelete, t.codec.Kind, name, err)
	}
	holders := slices.DeleteFunc(o.Metadata.Finalizers, v1alpha1.IsPoolFinalizer)
	if o.Metadata.DeletionTimestamp == nil || len(holders) == 0 {
		return nil
	}
	return &HeldError{Finalizers: holders, text: fmt.Sprintf("%s %s %s: it is only marked for deletion, and stays until %s; %s",
		verbDelete, t.codec.Kind, name, describeHold(holders), adviceOnFinalizers(t.resource, name))}
}

// HeldError means that the API server marked the object as deleted, but finalizers of other writers
// keep it.
type HeldError struct {
	Finalizers []string
	text       string
}

func (e *HeldError) Error() string { return e.text }

// describeHold completes a message that ends with "it stays until".
func describeHold(finalizers []string) string {
	if len(finalizers) == 0 {
		return "the API server has removed it"
	}
	return "its finalizers are removed: " + strings.Join(finalizers, ", ")
}

func adviceOnFinalizers(resource, name string) string {
	return fmt.Sprintf("wait for the controller that set them, or remove them with kubectl edit %s.%s %s", resource, v1alpha1.Group, name)
}

// refuseGrowth returns an error if the object is marked as deleted and v has a new allocation.
// Its record would disappear with the object, and the address could be allocated twice (INV-1). A
// release may be written.
func (t *table[K, V]) refuseGrowth(from *origin, name string, v V) error {
	if !from.deleting || t.codec.Grows == nil || t.codec.Grows(v) <= from.growth {
		return nil
	}
	return datastore.Refused(errors.New("the object is being deleted, and nothing new is written into it; it stays until " +
		describeHold(from.finalizers) + "; " + adviceOnFinalizers(t.resource, name)))
}
