// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/datastore"
)

// maxRepeats is how often a throttled write is repeated. client-go repeats a read as often.
const maxRepeats = 10

// doWrite is doRequest for a write. client-go would repeat a call after any answer with Retry-After. That is
// turned off, because a second attempt would hide the outcome of the first (INV-7). Only the status 429 says that
// the write was not handled, so doWrite repeats that one, after the pause that the server asks for.
func doWrite(ctx context.Context, r *rest.Request) ([]byte, error) {
	for repeats := 0; ; repeats++ {
		raw, err := doRequest(ctx, r.MaxRetries(0))
		if !apierrors.IsTooManyRequests(err) {
			return raw, err
		}
		err = fmt.Errorf("%w: %w", datastore.ErrBusy, err)
		if repeats == maxRepeats {
			return nil, err
		}
		seconds, _ := apierrors.SuggestsClientDelay(err)
		select {
		case <-time.After(time.Duration(max(seconds, 1)) * time.Second):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// doRequest makes a call and returns the body of the answer. Writes must use doWrite.
func doRequest(ctx context.Context, r *rest.Request) ([]byte, error) {
	res := r.Do(ctx)
	if err := res.Error(); err != nil {
		return nil, err
	}
	return res.Raw()
}

// withJSON returns r with a body of JSON.
func withJSON(r *rest.Request, body []byte) *rest.Request {
	return r.SetHeader("Content-Type", runtime.ContentTypeJSON).Body(body)
}
