// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"errors"
	"strings"
)

// The cause of a failed ADD must reach the operator's commands. Only the text of the error passes through Multus, the
// runtime and the kubelet's Event, so the cause is a tag in it, such as "[allod:PoolFull lan]".

// Code names a cause. Commands of other versions read it, so a released code and the meaning of its subjects never change.
type Code string

// The codes, with their subjects.
const (
	Other             Code = "Other" // the static addresses
	BadAnnotation     Code = "BadAnnotation"
	PoolFull          Code = "PoolFull"          // the pools
	NoEligiblePool    Code = "NoEligiblePool"    // the pools or addresses that were asked for
	AddressNotAllowed Code = "AddressNotAllowed" // the addresses
	AddressCooling    Code = "AddressCooling"    // the addresses
	AddressInUse      Code = "AddressInUse"      // the address
	AddressWithheld   Code = "AddressWithheld"   // the address
	AddressKept       Code = "AddressKept"       // the address
	ReplicasShareIP   Code = "ReplicasShareIP"   // the address
	ReplicaIPsChanged Code = "ReplicaIPsChanged" // the address
	RolloutBlocked    Code = "RolloutBlocked"    // the Deployment
	OwnerEnding       Code = "OwnerEnding"       // the owner's node
	OwnerUnreachable  Code = "OwnerUnreachable"  // the owner's node
	WebhookDown       Code = "WebhookDown"       // the webhook
)

// Cause is a code with the objects that it is about.
type Cause struct {
	Code     Code
	Subjects []string
}

const tagStart = " [allod:"

// Tag returns the text that ends the error.
func (c Cause) Tag() string {
	return tagStart + strings.Join(append([]string{string(c.Code)}, c.Subjects...), " ") + "]"
}

// CutTag returns the cause in the text of an error, and the text without its tag. The cause is zero for an error without a tag,
// such as that of another program. The text can quote the pod's author, so only the last tag counts.
func CutTag(text string) (_ Cause, rest string) {
	i := strings.LastIndex(text, tagStart)
	if i < 0 {
		return Cause{}, text
	}
	inside, after, isClosed := strings.Cut(text[i+len(tagStart):], "]")
	words := strings.Fields(inside)
	if !isClosed || len(words) == 0 {
		return Cause{}, text
	}
	return Cause{Code(words[0]), words[1:]}, text[:i] + after
}

// ErrPoolIsNew marks the refusal of an ADD for which a pool may soon be active.
var ErrPoolIsNew = errors.New("an IP pool is about to become active")

type markedError struct {
	error
	mark error
}

func (e markedError) Unwrap() []error { return []error{e.error, e.mark} }

// MarkPoolIsNew returns err with the same text. It matches [ErrPoolIsNew].
func MarkPoolIsNew(err error) error { return markedError{err, ErrPoolIsNew} }

type causedError struct {
	error
	cause Cause
}

func (e causedError) Unwrap() error { return e.error }

// Wrap returns err with a cause, and the same text.
func Wrap(err error, code Code, subjects ...string) error {
	return causedError{err, Cause{code, subjects}}
}

// FindCause returns the cause that Wrap has added to err.
func FindCause(err error) (_ Cause, ok bool) {
	e, ok := errors.AsType[causedError](err)
	return e.cause, ok
}
