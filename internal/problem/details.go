// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"errors"
	"fmt"
	"strings"
)

// The error of an ADD on a cluster has three parts: a sentence, which commands print, the tag of its cause, and details.
//
//	10.0.0.5 is in use by pod a/b on node c [allod:AddressInUse 10.0.0.5] (ADD eth0 of container 3a59 on network pods)
//
// The details come last, because an Event is cut off at 1,024 characters, and a container's ID alone has 64.

const detailsStart = " (ADD "

// FormatDetails returns the text that ends the error of an ADD.
func FormatDetails(attachment fmt.Stringer, details ...string) string {
	return detailsStart + disarm(strings.Join(append([]string{attachment.String()}, details...), "; ")) + ")"
}

// CutDetails returns text without the result of FormatDetails.
func CutDetails(text string) string {
	i := strings.LastIndex(text, detailsStart)
	if i < 0 {
		return text
	}
	_, after, _ := strings.Cut(text[i:], ")")
	return text[:i] + after
}

// disarm keeps a name that a user has chosen from beginning a tag, and from beginning or ending the details.
func disarm(text string) string {
	return strings.NewReplacer("[allod:", "?allod:", "(", "?", ")", "?").Replace(text)
}

// Abridgement shortens the text of an error for the sentence of an Event.
type Abridgement struct {
	// The sentence has Short in the place of Long.
	Long, Short string
	// Detail, unless empty, has what the sentence loses.
	Detail string
}

type abridgeableError struct {
	error
	Abridgement
}

func (e abridgeableError) Unwrap() error { return e.error }

// WithAbridgement returns err with the same text. [Abridge] applies a to it.
func WithAbridgement(err error, a Abridgement) error { return abridgeableError{err, a} }

// Abridge applies the abridgements in err to a text that quotes err.
func Abridge(text string, err error) (sentence string, details []string) {
	e, ok := errors.AsType[abridgeableError](err)
	if !ok {
		return text, nil
	}
	sentence, details = Abridge(strings.Replace(text, e.Long, e.Short, 1), e.error)
	if e.Detail != "" {
		details = append(details, e.Detail)
	}
	return sentence, details
}
