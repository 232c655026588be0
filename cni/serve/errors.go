// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
)

// WordError returns the error of a failed ADD, with its CNI code and its [problem.Cause]. On a cluster the text has the
// cause too, as a tag, because it reaches the commands only through an Event.
func (n *Space) WordError(r AddInput, err error) error {
	if _, ignored := r.FindIgnoredPools(); len(ignored) > 0 && len(r.Fixed) == 0 && errors.Is(err, ipam.ErrNoPool) {
		err = fmt.Errorf(`%w; the named pools of the other IP family count only if "families" lists it`, err)
	}
	cause := findCause(r, err)
	cause.Full, cause.IsReservedForMAC = listFullParts(err), r.Has(choice.Reserved)
	sentence, tag := err.Error(), ""
	var details []string
	if n.Pods.AreInCluster() {
		sentence, details = problem.Abridge(describeOutage(err)+problem.KubectlPlugin.Word(err), err)
		tag = cause.Tag()
	}
	if r.Has(choice.Reserved) {
		sentence += " (the IP is reserved for its " + r.By + ")"
	} else if r.By != "" {
		sentence += " (requested by " + r.By + ")"
	}
	text := sentence + tag + problem.FormatDetails(r.Sent.Attachment, details...)
	return problem.WithCause(Coded(rewordedError{text, err}), cause)
}

// WordReadError is WordError for an ADD whose pod cannot be read or understood. A fault in the pod names no interface, because
// it is the same for all.
func (n *Space) WordReadError(r AddInput, err error) error {
	if _, isAboutPod := errors.AsType[*agentapi.Error](err); !isAboutPod {
		return n.WordError(r, err)
	}
	cause, hasCause := problem.FindCause(err)
	if !hasCause {
		return Coded(err)
	}
	return problem.WithCause(Coded(fmt.Errorf("%w%s", err, cause.Tag())), cause)
}

// findCause returns the cause of a failed ADD, for the operator's commands.
func findCause(r AddInput, err error) problem.Cause {
	if known, ok := problem.FindCause(err); ok {
		return known
	}
	if name := findFailedWebhook(err); name != "" {
		return problem.Cause{Code: problem.WebhookDown, Subjects: []string{name}}
	}
	var addrs, pools []string
	for _, addr := range r.ListFixed() {
		addrs = append(addrs, addr.String())
	}
	switch full, isFull := errors.AsType[*ipam.ExhaustedError](err); {
	case isFull && !errors.Is(err, ipam.ErrBlockLimit) && !errors.Is(err, ipam.ErrStrictAffinity):
		for _, p := range full.Pools {
			pools = append(pools, p.Name)
		}
		return problem.Cause{Code: problem.PoolFull, Subjects: pools}
	case errors.Is(err, ipam.ErrNoPool):
		return problem.Cause{Code: problem.NoEligiblePool, Subjects: slices.Concat(addrs, r.ListPools())}
	case errors.Is(err, ipam.ErrAddressCooling):
		return problem.Cause{Code: problem.AddressCooling, Subjects: addrs}
	case errors.Is(err, ipam.ErrNotInPool), errors.Is(err, ipam.ErrReserved):
		return problem.Cause{Code: problem.AddressNotAllowed, Subjects: addrs}
	}
	return problem.Cause{Code: problem.Other, Subjects: addrs}
}

// listFullParts returns the pools and ranges that err calls full. It leaves out a pool of which several ranges serve the
// request, because its figure is their sum.
func listFullParts(err error) (parts []problem.FullPart) {
	exhausted, ok := errors.AsType[*ipam.ExhaustedError](err)
	if !ok || !exhausted.IsFull() {
		return nil
	}
	for _, p := range exhausted.Pools {
		if len(p.Ranges) > 1 || p.Usable.Sign() == 0 {
			continue
		}
		part := problem.FullPart{Pool: p.Name, Usable: p.Usable.Int64()}
		if len(p.Ranges) == 1 {
			part.Range = p.Ranges[0].String()
		}
		parts = append(parts, part)
	}
	return parts
}

// failedWebhook matches the API server's words, which alone have this cause. They contain bare quotes, so a user's text
// that an error quotes cannot match.
var failedWebhook = regexp.MustCompile(`failed calling webhook "([a-z0-9.-]+)": `)

// findFailedWebhook returns the admission webhook that the API server could not call, or "".
func findFailedWebhook(err error) string {
	if match := failedWebhook.FindStringSubmatch(err.Error()); match != nil {
		return match[1]
	}
	return ""
}

// rewordedError is an error with another text.
type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }

func (e rewordedError) Unwrap() error { return e.cause }

// describeOutage returns the beginning of a message if err shows that the API server or a webhook did not answer, else "".
// The error of an HTTP client has that fact at its very end, behind a long URL.
func describeOutage(err error) string {
	if name := findFailedWebhook(err); name != "" {
		return "the admission webhook " + name + ` is down, and blocks Allod's writes; "kubectl allod status" prints the command that exempts them: `
	}
	if errors.Is(err, datastore.ErrBusy) {
		return "the API server's flow control has rejected Allod's write: "
	}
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

// Coded adds the CNI code to an error of the library: 7 (CodeBadConfig) if an operator must change
// a setting, else 11 (CodeTryAgain).
func Coded(err error) error {
	if _, ok := errors.AsType[*agentapi.Error](err); ok {
		return agentapi.AsError(err)
	}
	code := agentapi.CodeTryAgain
	if isConfigurationError(err) {
		code = agentapi.CodeBadConfig
	}
	return codedError{as: &agentapi.Error{Code: code, Msg: err.Error()}, cause: err}
}

// isConfigurationError reports whether a request will fail with err until an operator changes a setting.
func isConfigurationError(err error) bool {
	if errors.Is(err, ipam.ErrExhausted) {
		return false // A later ADD may find a free address, whatever else err wraps.
	}
	causes := []error{
		ipam.ErrNoPool, ipam.ErrNotInPool, ipam.ErrReserved, ipam.ErrInvalid, ipam.ErrBlockLimit, ipam.ErrStrictAffinity,
		ipam.ErrConfiguration, ipam.ErrCannotStay, ipam.ErrCannotMove,
	}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// codedError is an error with a CNI code. errors.Is also finds the cause.
type codedError struct {
	as    *agentapi.Error
	cause error
}

func (e codedError) Error() string { return e.as.Error() }

func (e codedError) Unwrap() []error { return []error{e.as, e.cause} }
