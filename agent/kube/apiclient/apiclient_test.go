// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"io"
	"net/http"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// recorder answers every request without a network, and keeps its path and some headers.
type recorder struct{ last string }

func (r *recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	r.last = req.URL.Path + " " + req.Header.Get("Accept") + " " + req.UserAgent()
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func TestREST(t *testing.T) {
	for _, tt := range []struct {
		group             schema.GroupVersion
		contentType, want string
	}{
		{corev1.SchemeGroupVersion, runtime.ContentTypeProtobuf, "/api/v1/things application/vnd.kubernetes.protobuf test"},
		{coordinationv1.SchemeGroupVersion, "", "/apis/coordination.k8s.io/v1/things application/json, */* test"},
	} {
		var server recorder
		cfg := &rest.Config{Host: "http://api.invalid", UserAgent: "test", Transport: &server}
		client, err := REST(cfg, tt.group, scheme.Codecs, tt.contentType)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.Get().Resource("things").DoRaw(t.Context()); err != nil || server.last != tt.want {
			t.Errorf("got %q, %v; want %q", server.last, err, tt.want)
		}
		if cfg.GroupVersion != nil || cfg.ContentType != "" {
			t.Error("the caller's configuration has changed")
		}
	}
}

func TestErrorHidesPassword(t *testing.T) {
	cfg := &rest.Config{Host: "https://user:secret@api.invalid"}
	cfg.CAFile = t.TempDir() + "/missing"
	_, err := NewSet(cfg)
	if err == nil || !strings.HasPrefix(err.Error(), "client of the API server https://***@api.invalid: ") {
		t.Errorf("got %v; want an error that names the server without the password", err)
	}
}
