// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// protectedObjects is an API server whose objects can be deleted only after a patch. It maps "resource/name" to the
// words that this patch must have, or to "" once it has come.
type protectedObjects struct {
	mu     sync.Mutex
	stored map[string]string
}

func (s *protectedObjects) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	const object = `{"kind": "Object", "metadata": {"name": %q}}`
	name := path.Base(r.URL.Path)
	key := path.Base(path.Dir(r.URL.Path)) + "/" + name
	needed, exists := s.stored[key]
	body, _ := io.ReadAll(r.Body)
	switch {
	case r.URL.Query().Get("labelSelector") == protectionLabel:
		fmt.Fprintf(w, `{"kind": "List", "items": [`+object+`]}`, "renamed")
		return
	case !exists:
		http.NotFound(w, r)
		return
	case r.Method == http.MethodPatch && strings.Contains(string(body), needed):
		s.stored[key] = ""
	case r.Method == http.MethodDelete && needed != "":
		w.WriteHeader(http.StatusForbidden)
		return
	case r.Method == http.MethodDelete:
		delete(s.stored, key)
	}
	fmt.Fprintf(w, object, name)
}

func TestProtectedObjectsAreDeleted(t *testing.T) {
	all := map[string]string{"validatingadmissionpolicies/renamed": protectionFinalizer, "validatingadmissionpolicybindings/renamed": protectionFinalizer}
	for _, kind := range kinds {
		all["customresourcedefinitions/"+crdName(kind)] = `"ipam.allod.io/allow-deletion":"true"`
	}
	for isDryRun, want := range map[bool]map[string]string{true: all, false: nil} {
		api := &protectedObjects{stored: maps.Clone(all)}
		server := httptest.NewServer(api)
		r := &uninstaller{Options: Options{DryRun: isDryRun, Say: t.Logf}, api: dynamic.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1})}
		for _, err := range []error{r.deleteCRDs(t.Context()), r.deleteProtections(t.Context())} {
			if err != nil {
				t.Error(err)
			}
		}
		server.Close()
		if !maps.Equal(api.stored, want) {
			t.Errorf("dry run %t has left %v, want %v", isDryRun, api.stored, want)
		}
	}
}
