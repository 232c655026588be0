// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"errors"
	"fmt"
	"strconv"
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

// Cause is why an ADD has failed: a code with the objects that it is about. The journal stores it.
type Cause struct {
	Code     Code     `json:"code"`
	Subjects []string `json:"subjects,omitempty"`
	// Full are the pools and ranges in which the request has found every address taken.
	Full []FullPart `json:"full,omitempty"`
	// IsReservedForMAC says that a MAC reservation has chosen the address, so the pod cannot ask for another.
	IsReservedForMAC bool `json:"reservedForMAC,omitempty"`
}

// FullPart is a full pool, or a full range of it, with the number of its IPs that a request could use.
type FullPart struct {
	Pool   string `json:"pool"`
	Range  string `json:"range,omitempty"`
	Usable int64  `json:"usable"`
}

// The words of a tag are the code, the subjects, and then further facts. The commands of 04ad5e65 take a fact for one more
// subject, which its equals sign keeps from naming any pool or address.
const (
	tagStart        = " [allod:"
	fullFact        = "full=" // and USABLE:POOL or USABLE:POOL/RANGE
	reservationFact = "by=reservation"
)

// Tag returns the text that follows the sentence of an error.
func (c Cause) Tag() string {
	words := append([]string{string(c.Code)}, c.Subjects...)
	for _, part := range c.Full {
		words = append(words, fmt.Sprintf("%s%d:%s", fullFact, part.Usable, strings.TrimSuffix(part.Pool+"/"+part.Range, "/")))
	}
	if c.IsReservedForMAC {
		words = append(words, reservationFact)
	}
	return tagStart + disarm(strings.ReplaceAll(strings.Join(words, " "), "]", "?")) + "]"
}

// CutTag returns the cause in the text of an error, and the text without its tag. The cause is zero for an error without a tag,
// such as that of another program. The text can quote the pod's author, so only the last tag counts.
func CutTag(text string) (c Cause, rest string) {
	i := strings.LastIndex(text, tagStart)
	if i < 0 {
		return Cause{}, text
	}
	inside, after, isClosed := strings.Cut(text[i+len(tagStart):], "]")
	words := strings.Fields(inside)
	if !isClosed || len(words) == 0 {
		return Cause{}, text
	}
	c.Code = Code(words[0])
	for _, word := range words[1:] {
		switch fact, isFull := strings.CutPrefix(word, fullFact); {
		case isFull:
			c.Full = append(c.Full, parseFullPart(fact))
		case word == reservationFact:
			c.IsReservedForMAC = true
		default:
			c.Subjects = append(c.Subjects, word)
		}
	}
	return c, text[:i] + after
}

func parseFullPart(fact string) (part FullPart) {
	usable, name, _ := strings.Cut(fact, ":")
	part.Usable, _ = strconv.ParseInt(usable, 10, 64)
	part.Pool, part.Range, _ = strings.Cut(name, "/")
	return part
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

// Wrap returns err with a code and its subjects, and the same text.
func Wrap(err error, code Code, subjects ...string) error {
	return WithCause(err, Cause{Code: code, Subjects: subjects})
}

// WithCause returns err with a cause, and the same text.
func WithCause(err error, c Cause) error { return causedError{err, c} }

// FindCause returns the cause that Wrap or WithCause has added to err.
func FindCause(err error) (_ Cause, ok bool) {
	e, ok := errors.AsType[causedError](err)
	return e.cause, ok
}
