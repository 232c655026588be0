// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// throttling answers as API Priority and Fairness does, and then refuses the object. It needs no socket, so time can be fake.
type throttling struct {
	retryAfter string
	times      int
	bodies     []string
}

func (s *throttling) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	s.bodies = append(s.bodies, string(body))
	w := httptest.NewRecorder()
	if len(s.bodies) <= s.times {
		w.Header().Set("Retry-After", s.retryAfter)
		http.Error(w, "Too many requests, please try again later.", http.StatusTooManyRequests)
	} else {
		w.Header().Set("Content-Type", "application/json")
		failure(w, http.StatusUnprocessableEntity, "Invalid")
	}
	return w.Result(), err
}

func TestThrottledWriteIsRepeated(t *testing.T) {
	e := datastore.Entry[block.HandleID, datastore.Handle]{Key: "h", Rev: "1", UID: "u", Origin: &origin{}}
	writes := map[string]func(context.Context, *Store) error{
		"create": func(ctx context.Context, s *Store) error {
			_, err := s.Store().Handles.Create(ctx, "h", datastore.Handle{})
			return err
		},
		"update": func(ctx context.Context, s *Store) error {
			_, err := s.Store().Handles.Update(ctx, e)
			return err
		},
		"delete": func(ctx context.Context, s *Store) error { return s.Store().Handles.Delete(ctx, e) },
		"patch": func(ctx context.Context, s *Store) error {
			_, err := s.Store().PoolStatus(ctx, poolEntry{Key: "lan", Rev: "1", UID: "u", Origin: &origin{}})
			return err
		},
	}
	for name, tt := range map[string]struct {
		server      throttling
		limit, took time.Duration
		calls       int
		want        error
	}{
		"until it is handled":  {throttling{retryAfter: "2", times: 2}, time.Hour, 4 * time.Second, 3, datastore.ErrRefused},
		"without Retry-After":  {throttling{times: 1}, time.Hour, time.Second, 2, datastore.ErrRefused},
		"within the time left": {throttling{retryAfter: "4", times: 99}, 6 * time.Second, 6 * time.Second, 2, datastore.ErrBusy},
		"not for ever":         {throttling{retryAfter: "1", times: 99}, time.Hour, 10 * time.Second, 11, datastore.ErrBusy},
	} {
		for verb, write := range writes {
			t.Run(fmt.Sprint(verb, " ", name), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					server := tt.server
					s, err := New(&rest.Config{Host: "http://api.test", Transport: &server, QPS: -1}, Options{})
					if err != nil {
						t.Fatal(err)
					}
					defer s.Close()
					ctx, cancel := context.WithTimeout(t.Context(), tt.limit)
					defer cancel()
					began := time.Now()
					err = write(ctx, s)
					if !errors.Is(err, tt.want) || errors.Is(err, datastore.ErrBusy) == errors.Is(err, datastore.ErrRefused) || time.Since(began) != tt.took {
						t.Errorf("got %v after %s", err, time.Since(began))
					}
					if len(server.bodies) != tt.calls || server.bodies[tt.calls-1] != server.bodies[0] {
						t.Errorf("the server has got %q", server.bodies)
					}
				})
			})
		}
	}
}
