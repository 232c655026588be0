// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/allod/allod/ipam"
)

// explainAddError returns the error of a failed ADD, with its CNI code. The cause comes first and the attachment
// last, because an Event may be cut off, and a container's ID alone has 64 characters.
func (s *Service) explainAddError(r Informed, err error) error {
	if s.Cluster != nil {
		if len(r.Addrs) > 0 && errors.Is(err, ipam.ErrAddressInUse) {
			err = fmt.Errorf("%w; ask for another address, or wait until its owner releases it", err)
		}
		err = clusterError{err}
	}
	if r.By == "" {
		return Coded(fmt.Errorf("%w (ADD %s)", err, r.Attachment))
	}
	return Coded(fmt.Errorf("%w (requested by %s; ADD %s)", err, r.By, r.Attachment))
}

// clusterError words an error of the library for the Event of a pod.
type clusterError struct{ cause error }

// toKubectl rewrites the commands that the library advises, because a cluster's operator works with kubectl.
var toKubectl = strings.NewReplacer(
	`"allod-agent apply`, `"kubectl allod apply`,
	`"allod-agent check`, `"kubectl allod check`,
	`"allod-agent configure`, `"kubectl allod configure`,
	`"allod-agent release`, `"kubectl allod release`,
	`"allod-agent show`, `"kubectl allod show`,
	`"allod-agent status`, `"kubectl allod status`,
)

func (e clusterError) Error() string {
	return describeOutage(e.cause) + toKubectl.Replace(e.cause.Error())
}

func (e clusterError) Unwrap() error { return e.cause }

// describeOutage returns the beginning of a message if err shows that the API server did not answer, else "".
// The error of an HTTP client has that fact at its very end, behind a long URL.
func describeOutage(err error) string {
	call, ok := errors.AsType[*url.Error](err)
	if !ok {
		return ""
	}
	server, parseErr := url.Parse(call.URL)
	if parseErr != nil {
		return ""
	}
	if op, ok := errors.AsType[*net.OpError](call); ok && op.Op == "dial" {
		return "the API server " + server.Host + " is unreachable: "
	}
	if call.Timeout() {
		return "the API server " + server.Host + " did not answer in time: "
	}
	return ""
}
