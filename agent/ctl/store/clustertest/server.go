// SPDX-License-Identifier: Apache-2.0

// Package clustertest is a read-only API server in memory, for tests that count what a command reads.
package clustertest

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Server answers GET and LIST, with selectors and pages.
type Server struct {
	Cluster *store.Cluster
	// Intercept, unless it is nil, sees each request first. It returns false for an API that the server is to lack.
	Intercept func(*http.Request) bool

	t       testing.TB
	mu      sync.Mutex
	objects map[string][]unstructured.Unstructured // by resource, sorted by name
	sent    map[string]int                         // objects, by resource
	lists   map[string]int                         // first pages of lists that select no name, by resource
	refused map[string]bool                        // by resource
	tenant  string                                 // see LimitToTenant
}

// NewServer returns a server without objects, which ends with the test.
func NewServer(t testing.TB) *Server {
	s := &Server{t: t, objects: map[string][]unstructured.Unstructured{}, sent: map[string]int{}, lists: map[string]int{}, refused: map[string]bool{}}
	api := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(api.Close)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	s.must(os.WriteFile(path, []byte(`{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: "`+api.URL+`"}}]}`), 0o600))
	var err error
	s.Cluster, err = store.OpenCluster(config.Datastore{Kubeconfig: path}, io.Discard)
	s.must(err)
	return s
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Put stores an object, which must have its kind, in the place of any with its name.
func (s *Server) Put(object any) {
	text, err := json.Marshal(object)
	s.must(err)
	var o unstructured.Unstructured
	s.must(o.UnmarshalJSON(text))
	plural, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind())
	resource := cmp.Or(v1alpha1.Resource(o.GetKind()).Resource, plural.Resource)
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.objects[resource]
	i, exists := slices.BinarySearchFunc(all, o.GetName(), func(x unstructured.Unstructured, name string) int { return strings.Compare(x.GetName(), name) })
	if exists {
		all = slices.Delete(all, i, i+1)
	}
	s.objects[resource] = slices.Insert(all, i, o)
}

// PutYAML is Put for the fields of an object in flow style, without the outer braces.
func (s *Server) PutYAML(fields string) {
	var object map[string]any
	s.must(yaml.Unmarshal([]byte("{"+fields+"}"), &object))
	s.Put(object)
}

// TakeSent returns the number of objects that were sent since the last call, without those of some resources.
func (s *Server) TakeSent(except ...string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for resource, count := range s.sent {
		if !slices.Contains(except, resource) {
			n += count
		}
	}
	clear(s.sent)
	return n
}

// TakeLists returns how often each resource was listed since the last call. A read by name does not count.
func (s *Server) TakeLists() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.lists)
	return maps.Clone(s.lists)
}

// Refuse makes the server answer that the account may not read a resource.
func (s *Server) Refuse(resource string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused[resource] = true
}

// LimitToTenant makes the server refuse all but Allod's own objects and those in one namespace.
func (s *Server) LimitToTenant(namespace string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tenant = namespace
}

var listKinds = map[string]string{"pods": "PodList", "nodes": "NodeList", "services": "ServiceList", "events": "EventList", "leases": "LeaseList", "networkpolicies": "NetworkPolicyList"}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if s.Intercept != nil && !s.Intercept(r) {
		http.NotFound(w, r)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	path := strings.Split(strings.Trim(r.URL.Path, "/"), "/")[1:]
	version, path := path[0], path[1:]
	if version != "v1" { // it is a group
		version, path = version+"/"+path[0], path[1:]
	}
	isInTenant := len(path) > 1 && path[0] == "namespaces" && path[1] == s.tenant
	isPermitted := s.tenant == "" || version == v1alpha1.APIVersion || isInTenant
	if len(path) > 2 { // Names are unique among all namespaces.
		path = path[2:]
	}
	resource, query := strings.ReplaceAll(path[0], "-", ""), r.URL.Query() // Put derives the resource from the kind.
	byLabels, err := labels.Parse(query.Get("labelSelector"))
	if err != nil {
		s.t.Error(err)
		return
	}
	byFields := fields.ParseSelectorOrDie(query.Get("fieldSelector"))
	items := []any{}
	for _, o := range s.objects[resource] {
		if (len(path) == 1 || o.GetName() == path[1]) && byLabels.Matches(labels.Set(o.GetLabels())) && hasFields(o, byFields) {
			items = append(items, o.Object)
		}
	}

	w.Header().Set("Content-Type", "application/json")
	var answer any
	refuse := func(err *apierrors.StatusError) {
		status := err.Status()
		status.APIVersion, status.Kind = "v1", "Status"
		answer = status
		w.WriteHeader(int(status.Code))
	}
	switch {
	case s.refused[resource] || !isPermitted:
		refuse(apierrors.NewForbidden(schema.GroupResource{Resource: resource}, "", errors.New("no permission")))
	case len(path) == 1:
		if _, isByName := byFields.RequiresExactMatch(metav1.ObjectNameField); !isByName && !query.Has("continue") {
			s.lists[resource]++
		}
		first, _ := strconv.Atoi(query.Get("continue"))
		items = items[first:]
		meta := metav1.ListMeta{ResourceVersion: "1"}
		if limit, _ := strconv.Atoi(query.Get("limit")); limit > 0 && limit < len(items) {
			items, meta.Continue = items[:limit], strconv.Itoa(first+limit)
		}
		answer = map[string]any{"apiVersion": version, "kind": cmp.Or(listKinds[resource], kindOf(s.objects[resource])+"List"), "metadata": meta, "items": items}
	case len(items) == 1:
		answer = items[0]
	default:
		refuse(apierrors.NewNotFound(schema.GroupResource{Resource: resource}, path[1]))
	}
	s.sent[resource] += len(items)
	_ = json.NewEncoder(w).Encode(answer) // the client reports a lost answer
}

func kindOf(objects []unstructured.Unstructured) string {
	if len(objects) == 0 {
		return v1alpha1.KindTunnelEndpoint // Of the other kinds, clients check only that they get a list.
	}
	return objects[0].GetKind()
}

func hasFields(o unstructured.Unstructured, selector fields.Selector) bool {
	values := fields.Set{}
	for _, r := range selector.Requirements() {
		values[r.Field], _, _ = unstructured.NestedString(o.Object, strings.Split(r.Field, ".")...)
	}
	return selector.Matches(values)
}
