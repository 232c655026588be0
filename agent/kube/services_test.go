// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

// The version of Kubernetes decides which ranges of Services are known.
func TestServices(t *testing.T) {
	const one = `{"kind":"ServiceCIDRList","items":[{"metadata":{"name":"kubernetes"},"spec":{"cidrs":["%s","fd00:96::/112"]}}]}`
	for name, tt := range map[string]struct {
		answers map[string]string // by version of the group
		code    int               // of the others
		want    string
		err     string
	}{
		"1.33":                     {map[string]string{"v1": fmt.Sprintf(one, "10.96.0.0/16")}, 404, "[10.96.0.0/16 of ServiceCIDR kubernetes fd00:96::/112 of ServiceCIDR kubernetes 127.0.0.1 of the API server]", ""},
		"the API server is one":    {map[string]string{"v1": fmt.Sprintf(one, "127.0.0.0/16")}, 404, "[127.0.0.0/16 of ServiceCIDR kubernetes fd00:96::/112 of ServiceCIDR kubernetes]", ""},
		"1.32, where it is on":     {map[string]string{"v1beta1": fmt.Sprintf(one, "10.96.0.0/16")}, 404, "[10.96.0.0/16 of ServiceCIDR kubernetes fd00:96::/112 of ServiceCIDR kubernetes 127.0.0.1 of the API server]", ""},
		"1.31":                     {nil, 404, "[127.0.0.1 of the API server]", ""},
		"the account may not look": {nil, 403, "[127.0.0.1 of the API server]", "read the ranges of the Services: "},
		"no list":                  {map[string]string{"v1": "[]"}, 404, "[127.0.0.1 of the API server]", "read the ranges of the Services: "},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				version, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/apis/networking.k8s.io/"), "/")
				w.Header().Set("Content-Type", "application/json")
				if text, ok := tt.answers[version]; ok && rest == "servicecidrs" {
					fmt.Fprint(w, text)
					return
				}
				w.WriteHeader(tt.code)
			}))
			defer server.Close()
			s, err := NewServices(&rest.Config{Host: server.URL})
			if err != nil {
				t.Fatal(err)
			}
			got, err := s.Occupied(t.Context())
			if fmt.Sprint(got) != tt.want || (err == nil) != (tt.err == "") || err != nil && !strings.HasPrefix(err.Error(), tt.err) {
				t.Errorf("%v, %v\nwant %s, %s", got, err, tt.want, tt.err)
			}
		})
	}
}
