// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Refusal reports whether an API server refused a request for good. err is the error that ended the
// request. known is false if err does not say.
func Refusal(err error) (refused, known bool) {
	switch {
	case apierrors.IsUnauthorized(err), apierrors.IsUnexpectedServerError(err):
		return false, true // the token has expired (case R12), or the server is no API server
	case apierrors.IsForbidden(err):
		return true, true
	}
	return false, false
}

// IsOutage reports whether a request has failed because the API server is down, unreachable or overloaded.
// It is false for an answer about an object or about the account.
func IsOutage(err error) bool {
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok {
		code := status.ErrStatus.Code
		return code >= http.StatusInternalServerError || code == http.StatusTooManyRequests
	}
	_, noAnswer := errors.AsType[*url.Error](err)
	return noAnswer || errors.Is(err, context.DeadlineExceeded)
}
