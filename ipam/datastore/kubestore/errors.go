// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// The verbs of RBAC.
const (
	verbGet    = "get"
	verbList   = "list"
	verbWatch  = "watch"
	verbCreate = "create"
	verbUpdate = "update"
	verbPatch  = "patch"
	verbDelete = "delete"
)

// refusalCodes are the status codes that say that a write was not applied and will not be.
var refusalCodes = []int32{
	http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed,
	http.StatusNotAcceptable, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity,
}

// translateError translates the error of a call to an error of the datastore contract. name is ""
// for LIST and WATCH.
func (t *table[K, V]) translateError(verb, name string, err error) error {
	return translateCallError(verb, t.codec.Kind, name, err)
}

func translateCallError(verb, kind, name string, err error) error {
	return translateSubresourceError(verb, kind, name, "", err)
}

// translateSubresourceError translates the error of a call to a subresource, or to the object if
// subresource is "". The result is ErrNotFound, ErrExists or ErrConflict where the answer proves that.
// Any other error gets advice, and is marked as refused if it shows that a write was not applied.
func translateSubresourceError(verb, kind, name, subresource string, err error) error {
	if err == nil {
		return nil
	}
	what := strings.TrimSpace(kind + " " + name)
	hasPreconditions := verb == verbUpdate || verb == verbPatch || verb == verbDelete
	switch {
	case apierrors.IsUnexpectedServerError(err):
		// The answer is not from the API server, or not about this object: client-go has made
		// the error from the status code alone. A 404 can mean that the CRD is missing, or that
		// the server is no API server. Neither proves that the object does not exist (INV-10).
	case name != "" && verb != verbCreate && apierrors.IsNotFound(err):
		return fmt.Errorf("%s: %w", what, datastore.ErrNotFound)
	case verb == verbCreate && apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%s: %w", what, datastore.ErrExists)
	case hasPreconditions && apierrors.IsConflict(err):
		return fmt.Errorf("%s: %w", what, datastore.ErrConflict)
	}
	resource := v1alpha1.Resource(kind).Resource
	if subresource != "" {
		resource += "/" + subresource
	}
	out := fmt.Errorf("%s %s: %w%s", verb, what, err, adviceFor(verb, resource, err))
	isRead := verb == verbGet || verb == verbList || verb == verbWatch
	if !isRead && isCertainlyNotApplied(err) {
		return datastore.Refused(out)
	}
	return out
}

func isCertainlyNotApplied(err error) bool {
	var s apierrors.APIStatus // not an error type, so errors.AsType does not accept it
	return (errors.As(err, &s) && slices.Contains(refusalCodes, s.Status().Code)) || isTooLarge(err)
}

// isTooLarge reports whether an object exceeds a limit of the API server, of its client for etcd, or of etcd. The API
// server passes the last two on as internal errors, which only their text tells from others.
func isTooLarge(err error) bool {
	hasText := strings.Contains(err.Error(), "etcdserver: request is too large") || strings.Contains(err.Error(), "trying to send message larger than max")
	return apierrors.IsRequestEntityTooLargeError(err) || (apierrors.IsInternalError(err) && hasText)
}

// adviceFor returns the remedy for an error that an operator can correct, else "".
func adviceFor(verb, resource string, err error) string {
	switch {
	case apierrors.IsForbidden(err) && strings.Contains(err.Error(), "cannot "+verb+" resource"):
		return fmt.Sprintf("; an RBAC permission is missing: a ClusterRole bound to this account needs the verb %s on %s in group %s",
			verb, resource, v1alpha1.Group)
	case apierrors.IsBadRequest(err) && strings.Contains(err.Error(), "unknown field"):
		return "; the installed CRDs are older than this field: upgrade Allod first"
	case isTooLarge(err) && resource == v1alpha1.Resource(v1alpha1.KindReservation).Resource:
		return "; the reservation is too large to be stored: split it into several, each with its own name"
	case apierrors.IsTooManyRequests(err):
		return "; if that lasts, look at the API server's flow control (API Priority and Fairness)"
	case apierrors.IsUnauthorized(err):
		return "; the credential is unknown or has expired: renew the token in the kubeconfig"
	case apierrors.IsNotFound(err):
		return fmt.Sprintf("; the API server does not serve %s of %s: install manifests/crds or the install.yaml of a release, and check the server's address",
			resource, v1alpha1.APIVersion)
	}
	return ""
}
