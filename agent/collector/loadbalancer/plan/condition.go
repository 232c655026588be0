// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/allod/allod/internal/problem"
)

// ConditionType is the type of our condition in the status of a Service.
const ConditionType = "ipam.allod.io/Assigned"

// Condition says whether a Service has the addresses that it asks for. The zero value means that the
// Service has no such condition.
type Condition struct {
	Reason Reason
	// Message must not contain a count that depends on other Services. Each change of the count would
	// cost a write for every waiting Service.
	Message string
}

// Reason is the reason of a Condition, and of the Event that reports it.
type Reason string

// The reasons. The condition is true only for Assigned. Their comments are rows of docs/findings.md.
const (
	Assigned        Reason = "Assigned"        // The Service has its IPs.
	InvalidRequest  Reason = "InvalidRequest"  // failed: An annotation of the Service is wrong.
	NoPool          Reason = "NoPool"          // failed: No pool or range is eligible for the Service.
	PoolExhausted   Reason = "PoolExhausted"   // failed: All pools that are eligible for the Service are full.
	AddressInUse    Reason = "AddressInUse"    // failed: The IP that the Service asks for has another owner.
	AddressCooling  Reason = "AddressCooling"  // warning: The IP that the Service asks for was just released, and is still in cooldown.
	Restoring       Reason = "Restoring"       // warning: The Service was restored before Allod's records, and waits up to five minutes for them.
	SharingConflict Reason = "SharingConflict" // failed: The Service breaks a rule for sharing an IP.
	StatusConflict  Reason = "StatusConflict"  // failed: Another program has written the Service's IPs, and Allod does not overwrite them.
	Terminating     Reason = "Terminating"     // note: The Service is being deleted, so status does not count it.
)

// Pending counts the Services whose status has yet to be written. No condition has this reason.
const Pending Reason = "Pending"

// Waits reports whether the condition exists and is false.
func (c Condition) Waits() bool { return c.Reason != "" && c.Reason != Assigned }

// maxCause limits a text that quotes annotations. The API server refuses a message above 32 KiB.
const maxCause = 2000

// because returns a condition with this reason.
func (r Reason) because(format string, args ...any) Condition {
	return Condition{r, sanitizeMessage(problem.Textf(format, args...).For(problem.KubectlPlugin))}
}

// sanitizeMessage returns a text that the API server stores unchanged. The API server reads a write as YAML, which
// refuses or replaces control characters. A message that is stored differently would be written again and again.
func sanitizeMessage(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsPrint(c) {
			return c
		}
		return unicode.ReplacementChar
	}, fmt.Sprintf("%.*s", maxCause, text))
}

// maxListed is the number of items that a message names.
const maxListed = 8

// joinFirst joins the first items for a message, and counts the others.
func joinFirst[T any](items []T, separator string) string {
	var texts []string
	for _, item := range items[:min(len(items), maxListed)] {
		texts = append(texts, fmt.Sprint(item))
	}
	if more := len(items) - maxListed; more > 0 {
		texts = append(texts, fmt.Sprintf("%d more", more))
	}
	return strings.Join(texts, separator)
}
