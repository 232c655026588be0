// SPDX-License-Identifier: Apache-2.0

//go:build integration

package crds

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/promises/recorded"
)

// Today's CRDs accept the objects that a released version stored, and drop none of their fields. Every
// owner in them can still find and release its addresses. test/promises checks how they are decoded.
func TestReleasedObjects(t *testing.T) {
	for _, r := range recorded.Releases() {
		t.Run(r.Commit, func(t *testing.T) {
			// The owners create and delete objects, so each release gets its own server.
			own := apiserver.New(t)
			if err := own.ApplyFile(t.Context(), filepath.Join(manifests, "crds")); err != nil {
				t.Fatal(err)
			}
			restoreObjects(t, own, readRecorded(t, r, "resources.yaml"))

			s, err := kubestore.New(own.Config(), kubestore.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			spaces, err := s.Store().Spaces.WithBlocks(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			// A restored pool starts again at generation 1, so it must be activated again.
			for _, space := range append(spaces, "") {
				if _, err := ipam.New(s.Store().Spaces.Open(space), ipam.Options{}).ReconcilePools(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			r.CheckOwners(t, s.Store(), r.ReadListings(t, filepath.Dir(manifests), "resources.yaml")...)
		})
	}
}

func readRecorded(t *testing.T, r recorded.Release, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(r.Path(filepath.Dir(manifests), file))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// restoreObjects creates the objects of a List with their statuses, and compares what the server stores.
func restoreObjects(t *testing.T, s *apiserver.Server, list []byte) {
	t.Helper()
	lists, err := apiserver.Decode(list)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := lists[0].ToList()
	if err != nil {
		t.Fatal(err)
	}
	client, err := dynamic.NewForConfig(s.Config())
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects.Items {
		got, err := restoreObject(t, client.Resource(v1alpha1.Resource(o.GetKind())), &o)
		if err != nil {
			t.Fatalf("%s %s: %v", o.GetKind(), o.GetName(), err)
		}
		for _, part := range []string{"spec", "status"} {
			if diff := cmp.Diff(o.Object[part], got.Object[part]); diff != "" {
				t.Errorf("%s of %s %s (-stored +today):\n%s", part, o.GetKind(), o.GetName(), diff)
			}
		}
	}
}

// restoreObject creates o with its status. It changes the observedUID of o to the new UID, because a pool keeps its
// UID in an upgrade. Allod would otherwise take the status for a copy, and ignore the pool's former CIDRs.
func restoreObject(t *testing.T, r dynamic.ResourceInterface, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	o.SetResourceVersion("")
	o.SetUID("")
	got, err := r.Create(t.Context(), o, metav1.CreateOptions{FieldValidation: metav1.FieldValidationStrict})
	if err != nil {
		return nil, err
	}
	if o.Object["status"] == nil || got.Object["status"] != nil { // no status subresource is involved
		return got, nil
	}
	if status, _ := o.Object["status"].(map[string]any); status["observedUID"] != nil {
		status["observedUID"] = string(got.GetUID())
	}
	got.Object["status"] = o.Object["status"]
	return r.UpdateStatus(t.Context(), got, metav1.UpdateOptions{FieldValidation: metav1.FieldValidationStrict})
}
