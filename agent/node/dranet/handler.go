// SPDX-License-Identifier: Apache-2.0

// Package dranet speaks the protocol of DRANET's profile webhook. It checks requests and words answers; a Backend
// allocates and releases.
package dranet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"

	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam"
)

// maxBody is above the size of the largest ResourceClaim that etcd stores by default.
const maxBody = 2 << 20

// Backend serves the requests. Its methods are called concurrently, and ctx ends when DRANET hangs up.
type Backend interface {
	// Allocate returns the addresses of a device, with the prefix lengths of their pools. A repeated call returns the
	// same ones. A call that fails keeps no new address.
	Allocate(ctx context.Context, a Allocation) ([]netip.Prefix, error)
	// Release succeeds if the addresses are released, will be released, or are not the claim's.
	Release(ctx context.Context, r Release) error
}

// Refusal is an error of a Backend that is the request's fault.
type Refusal struct {
	Status int // of HTTP
	Cause  error
}

func (r Refusal) Error() string { return r.Cause.Error() }

func (r Refusal) Unwrap() error { return r.Cause }

// NewHandler returns the handler of the webhook's three paths.
func NewHandler(b Backend) http.Handler {
	mux := http.NewServeMux()
	// DRANET exits if this fails, so the answer must not depend on the API server.
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeAnswer(w, map[string]bool{"cloudProvider": false, "profileProvider": true}, nil)
	})
	mux.HandleFunc("POST /GetProfileConfig", func(w http.ResponseWriter, r *http.Request) {
		answer, err := serveAllocation(w, r, b)
		writeAnswer(w, answer, err)
	})
	mux.HandleFunc("POST /ReleaseProfileConfig", func(w http.ResponseWriter, r *http.Request) {
		release, err := readRequest(w, r, parseRelease)
		if err == nil && len(release.Addrs) > 0 {
			err = b.Release(r.Context(), release)
		}
		writeAnswer(w, struct{}{}, err)
	})
	return mux
}

func serveAllocation(w http.ResponseWriter, r *http.Request, b Backend) (answer config, err error) {
	allocation, err := readRequest(w, r, parseAllocation)
	if err != nil {
		return answer, err
	}
	prefixes, err := b.Allocate(r.Context(), allocation)
	if err != nil {
		return answer, err
	}
	// DRANET unites the author's addresses with ours as strings, so another spelling would be a second address.
	answer.Interface.Addresses = allocation.staticText
	if len(allocation.Static) == 0 {
		for _, prefix := range prefixes {
			answer.Interface.Addresses = append(answer.Interface.Addresses, prefix.String())
		}
	}
	return answer, nil
}

func readRequest[R any](w http.ResponseWriter, r *http.Request, parse func([]byte) (R, error)) (request R, err error) {
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		return request, Refusal{http.StatusRequestEntityTooLarge, fmt.Errorf("the request has more than %d bytes; make the ResourceClaim smaller", maxBody)}
	}
	if err != nil {
		return request, Refusal{http.StatusBadRequest, fmt.Errorf("read the request: %w", err)}
	}
	if request, err = parse(data); err != nil {
		return request, Refusal{http.StatusBadRequest, err}
	}
	return request, nil
}

// writeAnswer writes err if there is one, and else the answer. DRANET puts the text of an error into an Event.
func writeAnswer(w http.ResponseWriter, answer any, err error) {
	if err != nil {
		http.Error(w, plaintext.Line(err.Error()), statusOf(err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // it fails only if DRANET has hung up
}

func statusOf(err error) int {
	refusal, isRefusal := errors.AsType[Refusal](err)
	switch {
	case errors.Is(err, dra.ErrUnknownProfile):
		return http.StatusNotFound
	case isRefusal:
		return refusal.Status
	case errors.Is(err, ipam.ErrExhausted), errors.Is(err, ipam.ErrAddressInUse), errors.Is(err, ipam.ErrAddressCooling):
		return http.StatusConflict
	case agentapi.AsError(err).Code == agentapi.CodeBadConfig:
		return http.StatusBadRequest
	}
	return http.StatusInternalServerError
}
