// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

// FuzzRequest: for any body, the backend gets valid requests only.
func FuzzRequest(f *testing.F) {
	paths := []string{agentapi.PathAdd, agentapi.PathCheck, agentapi.PathDel, agentapi.PathGC, agentapi.PathStatus}
	for i, body := range []string{
		`{"network":"n","containerID":"c","ifName":"eth0","num4":1,"pod":{"namespace":"a","name":"b","uid":"c"}}`,
		`{"network":"n","containerID":"c","ifName":"eth0","addrs":["10.0.0.1","fd00::1%eth0"]}`,
		`{"network":"n","containerID":"c","ifName":"eth0"}`,
		`{"network":"n","valid":[{"network":"n","containerID":"c","ifName":"eth0"}]}`,
		`{}`,
	} {
		f.Add(uint8(i), []byte(body))
	}
	f.Add(uint8(3), []byte(`{"network":"n","valid":null}`))
	f.Fuzz(func(t *testing.T, which uint8, body []byte) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, paths[int(which)%len(paths)], bytes.NewReader(body))
		r.Header.Set("Content-Type", agentapi.ContentType)
		w := httptest.NewRecorder()
		Handler(strictBackend{t}).ServeHTTP(w, r)
		if w.Code != http.StatusOK && w.Code != http.StatusBadRequest {
			t.Errorf("status %d: %s", w.Code, w.Body)
		}
	})
}

// strictBackend fails the test if it gets an invalid request.
type strictBackend struct{ t *testing.T }

func (b strictBackend) attachment(a agentapi.Attachment) {
	if a.Network == "" || a.ContainerID == "" || a.IfName == "" {
		b.t.Errorf("incomplete attachment %+v", a)
	}
}

func (b strictBackend) Add(_ context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	b.attachment(r.Attachment)
	n := 0
	for _, a := range r.Addrs {
		if !a.IsValid() || a.Zone() != "" {
			b.t.Errorf("address %v", a)
		}
		n++
	}
	if r.Num4 < 0 || r.Num6 < 0 || r.Num4+r.Num6 < 1 || n != 0 && n != r.Num4+r.Num6 {
		b.t.Errorf("asks for %d and %d with %d static", r.Num4, r.Num6, n)
	}
	return agentapi.AddReply{}, nil
}

func (b strictBackend) Check(_ context.Context, r agentapi.CheckRequest) error {
	b.attachment(r.Attachment)
	if len(r.Addrs) == 0 {
		b.t.Error("nothing to check")
	}
	return nil
}

func (b strictBackend) Del(_ context.Context, r agentapi.DelRequest) error {
	b.attachment(r.Attachment)
	return nil
}

func (b strictBackend) GC(_ context.Context, r agentapi.GCRequest) error {
	if r.Network == "" || r.Valid == nil {
		b.t.Errorf("unknown list: %+v", r)
	}
	for _, a := range r.Valid {
		b.attachment(a)
	}
	return nil
}

func (b strictBackend) Status(context.Context) error { return nil }
