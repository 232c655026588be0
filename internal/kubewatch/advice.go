// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Advised adds advice for an operator to the error of a call. right is the permission that the call
// needs: "the verb get on pods".
func Advised(err error, right string) error {
	switch {
	case apierrors.IsUnexpectedServerError(err), // not from an API server: client-go made the text from the status code
		apierrors.IsNotFound(err): // the path, not the object
		return fmt.Errorf("%w; check the server's address", err)
	case apierrors.IsForbidden(err):
		return fmt.Errorf("%w; the ClusterRole of this account needs %s", err, right)
	case apierrors.IsUnauthorized(err):
		return fmt.Errorf("%w; the token of this account is unknown or has expired: renew it, or install Allod again if it was uninstalled", err)
	}
	return err
}

// AdvisedIn is Advised for a resource of an API group that may not be installed. For the core
// group, "", the two are the same.
func AdvisedIn(group string, err error, right string) error {
	if group != "" && apierrors.IsNotFound(err) {
		return fmt.Errorf("%w; check that the CRDs of %s are installed", err, group)
	}
	return Advised(err, right)
}

// serverMessage returns the message of the API server, "" if it did not answer. The text of a connection
// error contains a port, and differs at every try.
func serverMessage(err error) string {
	if s, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return s.ErrStatus.Message
	}
	return ""
}
