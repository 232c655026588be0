// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// answering returns the live side of an API server that gives the same response to every call.
func answering(t *testing.T, code int, contentType, body string) (l *Live, calls *atomic.Int64) {
	t.Helper()
	calls = &atomic.Int64{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(code)
		_, _ = w.Write([]byte(body))
	}))
	t.Cleanup(s.Close)
	f, err := New(&rest.Config{Host: s.URL, QPS: -1}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return f.Live(), calls
}

func status(t *testing.T, e *apierrors.StatusError) string {
	t.Helper()
	e.ErrStatus.APIVersion, e.ErrStatus.Kind = "v1", "Status"
	text, err := json.Marshal(e.ErrStatus)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// INV-10: a pod or node is gone only if an API server says so of this very object.
func TestWhatIsNoProof(t *testing.T) {
	const text, object = "text/plain", "application/json"
	group := schema.GroupResource{Resource: pods}
	noPath := apierrors.NewNotFound(schema.GroupResource{}, "")
	noPath.ErrStatus.Details = nil
	for _, tt := range []struct {
		name, contentType, body string
		code                    int
		says                    string
	}{
		{"another server", text, "404 page not found", 404, "check the server's address"},
		{"an API server without pods", object, status(t, noPath), 404, "check the server's address"},
		{"another pod", object, status(t, apierrors.NewNotFound(group, "db")), 404, "not found"},
		{"another kind", object, status(t, apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "web")), 404, "not found"},
		{"forbidden", object, status(t, apierrors.NewForbidden(group, "web", nil)), 403, "needs the verb get on"},
		{"no credential", object, status(t, apierrors.NewUnauthorized("")), 401, "renew"},
		{"broken", text, "", 500, "read "},
		{"a page of a proxy", text, "<html>Log in</html>", 200, "read "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l, _ := answering(t, tt.code, tt.contentType, tt.body)
			for _, id := range []string{uidA, hashA, ""} {
				if got, err := l.Owner(t.Context(), holder(id)); got != owner.Unknown || err == nil || !strings.Contains(err.Error(), tt.says) {
					t.Errorf("pod with UID %q: %v, %v", id, got, err)
				}
			}
			if got, err := l.Node(t.Context(), "node-1"); got != owner.Unknown || err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("node: %v, %v", got, err)
			}
		})
	}
}

// The API server is asked once for a deleted pod, however many addresses the pod had, because its
// UID never comes back. A name may come back, and so may the UID of a static pod.
func TestGoneIsRemembered(t *testing.T) {
	l, calls := answering(t, 404, "application/json", status(t, apierrors.NewNotFound(schema.GroupResource{Resource: pods}, "web")))
	ask := func(id string, want owner.Presence) {
		t.Helper()
		if got, err := l.Owner(t.Context(), holder(id)); got != want || err != nil {
			t.Errorf("UID %q: %v, %v; want %v", id, got, err, want)
		}
	}
	ask(uidA, owner.Absent)
	var g errgroup.Group
	for range 20 {
		g.Go(func() error {
			ask(uidA, owner.Absent)
			return nil
		})
	}
	if err := g.Wait(); err != nil || calls.Load() != 1 {
		t.Errorf("%d calls for 21 questions", calls.Load())
	}
	for range 2 {
		ask("", owner.Absent)
		ask(hashA, owner.NodeBound)
	}
	if n := calls.Load(); n != 5 {
		t.Errorf("%d calls; want 5", n)
	}
}

func TestNothingRecorded(t *testing.T) {
	l, calls := answering(t, 500, "", "")
	for name, h := range map[string]owner.Holder{
		"no pod":       holder(uidA, func(h *owner.Holder) { h.Pod = "" }),
		"no namespace": holder(uidA, func(h *owner.Holder) { h.Namespace = "" }),
		"no type":      holder(uidA, func(h *owner.Holder) { h.Type = "" }),
	} {
		if got, err := l.Owner(t.Context(), h); got != owner.Unknown || err == nil {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	if got, err := l.VM(t.Context(), block.Owner{VM: "db", VMUID: uidA}); got.Is != owner.Unknown || err == nil {
		t.Errorf("a VM without a namespace: %v, %v", got, err)
	}
	if got, err := l.Node(t.Context(), ""); got != owner.Unknown || err == nil || calls.Load() != 0 {
		t.Errorf("no node: %v, %v after %d calls", got, err, calls.Load())
	}
}

const (
	podPath = "/namespaces/shop/pods/web"
	garbage = "no object" // makes a read fail
)

// served returns a Cache that has read nothing yet from a server with these objects.
func served(t *testing.T, objects map[string]any) *Cache {
	t.Helper()
	cfg, _ := serving(t, objects)
	f, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// fill gives a cache its first list.
func fill(t *testing.T, cache interface{ Set([]any) error }, objects ...any) {
	t.Helper()
	if err := cache.Set(objects); err != nil {
		t.Fatal(err)
	}
}

func typed(p *corev1.Pod) *corev1.Pod {
	p.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
	return p
}

func listOf(kind string, items ...any) map[string]any {
	return map[string]any{"apiVersion": "v1", "kind": kind, "items": items}
}

// object returns an object of the namespace shop, with further fields.
func object(kind, name, id string, fields map[string]any) *unstructured.Unstructured {
	u := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1", "kind": kind, "metadata": map[string]any{"namespace": "shop", "name": name, "uid": id},
	}}
	maps.Copy(u.Object, fields)
	return u
}

// The API server decides whether a pod exists. The cache adds only that the same pod has finished (INV-2).
func TestLiveOwner(t *testing.T) {
	failed, moved := in(corev1.PodFailed), reports("10.0.0.6")
	for name, tt := range map[string]struct {
		cached *corev1.Pod
		live   any
		want   owner.Presence
	}{
		"the cache lacks it":          {nil, typed(web(uidA)), owner.Present},
		"it is being deleted":         {nil, typed(web(uidA, deleted)), owner.Terminating},
		"its name is another's":       {web(uidA), typed(web(uidB)), owner.Absent},
		"it has finished":             {web(uidA, failed), typed(web(uidA, failed)), owner.Absent},
		"an earlier pod had finished": {web(uidB, failed), typed(web(uidA)), owner.Present},
		"it still reports another IP": {web(uidA, moved), typed(web(uidA, moved)), owner.Unreported},
		"it reports the IP by now":    {web(uidA, moved), typed(web(uidA, reports("10.0.0.5"))), owner.Present},
		"its status cannot be read":   {web(uidA, moved), garbage, owner.Unknown},
	} {
		f := served(t, map[string]any{podPath: tt.live})
		fill(t, f.nodes)
		if tt.cached != nil {
			fill(t, f.pods, tt.cached)
		}
		l := f.Live()
		for range 2 { // only a pod that is gone may be remembered
			if got, err := l.Owner(t.Context(), holder(uidA)); got != tt.want || (err != nil) != (tt.want == owner.Unknown) {
				t.Errorf("%s: %v, %v; want %v", name, got, err, tt.want)
			}
		}
	}
}
