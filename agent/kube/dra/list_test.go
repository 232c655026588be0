// SPDX-License-Identifier: Apache-2.0

package dra

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"k8s.io/client-go/rest"
)

func TestListOfClaimsOutlastsItsToken(t *testing.T) {
	queries := make(chan string, 3)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		queries <- r.URL.RawQuery
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Query().Get("continue") {
		case "":
			fmt.Fprint(w, `{"metadata": {"continue": "old"}}`)
		case "old":
			w.WriteHeader(http.StatusGone)
			fmt.Fprint(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Expired", "code": 410, "metadata": {"continue": "new"}}`)
		default:
			fmt.Fprint(w, `{}`)
		}
	}))
	_, err := ListAddresses(t.Context(), &rest.Config{Host: server.URL})
	server.Close()
	close(queries)
	var got []string
	for query := range queries {
		got = append(got, query)
	}
	if want := []string{"limit=200", "continue=old&limit=200", "continue=new&limit=200"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v", got, err)
	}
}
