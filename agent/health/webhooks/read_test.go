// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
)

// A failed read must not look like a cluster without webhooks, and a Service without a selector has no pods.
func TestList(t *testing.T) {
	const (
		mutating, validating = "mutatingwebhookconfigurations", "validatingwebhookconfigurations"
		rules                = `"rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"], "operations": ["*"]}]`
	)
	for _, tt := range []struct {
		resource, items string // without items the read is forbidden
		pods            []int  // of each webhook; nil for an error
	}{
		{"pods", "[{}, {}]", []int{0, 2}},
		{"services", "[]", []int{0, 0}},
		{"services", "[{}]", []int{0, 0}},
		{"services", "", nil},
		{"pods", "", nil},
		{mutating, "", nil},
		{validating, "1", nil},
	} {
		items := map[string]string{
			mutating:   `[{"webhooks": [{"name": "harmless"}, {` + rules + `}]}]`,
			validating: `[{"webhooks": [{"clientConfig": {"service": {"namespace": "policy", "name": "engine"}}, ` + rules + `}]}]`,
			"services": `[{"spec": {"selector": {"app": "engine"}}}]`,
			"pods":     "[{}]",
		}
		items[tt.resource] = tt.items
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if list := items[path.Base(r.URL.Path)]; list != "" {
				fmt.Fprintf(w, `{"items": %s}`, list)
			} else {
				w.WriteHeader(http.StatusForbidden)
			}
		}))
		t.Cleanup(server.Close)
		core, err := apiclient.Core(&rest.Config{Host: server.URL})
		if err != nil {
			t.Fatal(err)
		}
		found, err := List(t.Context(), core)
		if (err != nil) != (tt.pods == nil) || !slices.EqualFunc(found, tt.pods, func(w Webhook, n int) bool { return len(w.Pods) == n }) {
			t.Errorf("%+v: got %+v, %v", tt, found, err)
		}
	}
}
