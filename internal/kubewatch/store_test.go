// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"
)

// newExpiring returns objects whose list has "a" on its first page, and then an expired token. The error has the token offered.
func newExpiring(offered string) *Objects[string, string] {
	list := func(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
		switch {
		case o.Continue == "old":
			err := apierrors.NewResourceExpired("the token is too old")
			err.ErrStatus.Continue = offered
			return nil, err
		case o.Continue != "", o.Limit == 0: // "a" was deleted meanwhile
			return &metav1.PartialObjectMetadataList{Items: []object{*thing("b", "1")}}, nil
		}
		return &metav1.PartialObjectMetadataList{ListMeta: metav1.ListMeta{Continue: "old"}, Items: []object{*thing("a", "1")}}, nil
	}
	return New(Source[string, string]{
		Server: &cache.ListWatch{ListWithContextFunc: list},
		Trim:   func(o metav1.Object) (string, string, bool) { return o.GetName(), o.GetName(), true },
	})
}

func TestFillOutlastsItsToken(t *testing.T) {
	for offered, want := range map[string][]string{"new": {"a", "b"}, "": {"b"}} {
		w := newExpiring(offered)
		if err := w.Fill(t.Context(), func(int) {}); err != nil || !slices.Equal(slices.Sorted(slices.Values(w.All())), want) {
			t.Errorf("with the offer %q: got %v and %v", offered, w.All(), err)
		}
	}
}

// The watch would start at the revision of the last page, and never learn that "a" was deleted.
func TestListOfAWatchHasOneRevision(t *testing.T) {
	const isForWatch = true
	if _, err := newExpiring("new").list(t.Context(), metav1.ListOptions{Limit: 1}, isForWatch, func(int) {}); !apierrors.IsResourceExpired(err) {
		t.Errorf("got %v", err)
	}
}
