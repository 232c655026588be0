// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/ipam/datastore/memstore"
)

func TestLongListsAreReadInPages(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch resource, query := path.Base(r.URL.Path), r.URL.Query(); {
		case resource == "network-attachment-definitions":
			w.WriteHeader(http.StatusNotFound)
		case !slices.Contains([]string{"nodes", "daemonsets", "pods", "configmaps"}, resource):
			fmt.Fprint(w, `{}`)
		case !query.Has("limit"):
			t.Errorf("all %s are asked for in one answer", resource)
		case query.Has("continue"):
			fmt.Fprint(w, `{"items": [{"metadata": {"name": "second"}}]}`)
		default:
			fmt.Fprint(w, `{"metadata": {"continue": "token"}, "items": [{"metadata": {"name": "first"}}]}`)
		}
	}))
	defer server.Close()
	clients, err := apiclient.NewSet(&rest.Config{Host: server.URL, QPS: -1})
	if err != nil {
		t.Fatal(err)
	}
	f, err := Read(t.Context(), clients, memstore.New(memstore.Options{}).Store())
	if err != nil || len(f.Nodes) != 2 || len(f.DaemonSets) != 2 || len(f.Pods) != 2 || len(f.ConfigMaps) != 2 {
		t.Errorf("got %+v and %v", f, err)
	}
}
