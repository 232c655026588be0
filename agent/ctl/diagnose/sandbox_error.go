// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/internal/problem"
)

// SandboxError is the error in an Event about a pod's sandbox.
type SandboxError struct {
	// Message lacks the prefixes that the kubelet and the container runtime add.
	Message string
	// Network is the network on which Multus has failed, or "". Cause is the error of its plugin, or else Message.
	Network, Cause string
	// Refusal is zero unless the error is Allod's, and has a tag with its cause.
	Refusal problem.Cause
}

// runtimePrefix matches what the kubelet, containerd, CRI-O and libcni put before the error of a plugin.
var runtimePrefix = regexp.MustCompile(`^(?:(?:\(combined from similar events\)|Failed to create pod sandbox|` +
	`failed to setup network for sandbox "[^"]*"|failed to create pod network sandbox \S+|error adding pod \S+ to CNI network "[^"]*"|` +
	`plugin type="[^"]*"(?: name="[^"]*")? failed \(add\)): |rpc error: code = \w+ desc = )+`)

// multusError matches the error of thin and of thick Multus. The latter quotes it, and appends its input.
var multusError = regexp.MustCompile(`(?s)error adding container to network \\?"([^"\\]+)\\?": (.*?)\s*(?:(?:\\n)?': StdinData: .*)?$`)

// storedRequester matches the Events of the agents of 04ad5e65, which name an annotation or a reservation among the details.
var storedRequester = regexp.MustCompile(` \(requested by (.*); ADD `)

// ParseSandboxError reads the message of an Event.
func ParseSandboxError(message string) SandboxError {
	e := SandboxError{Message: runtimePrefix.ReplaceAllString(message, "")}
	e.Cause = e.Message
	if match := multusError.FindStringSubmatch(e.Message); match != nil {
		e.Network, e.Cause = match[1], runtimePrefix.ReplaceAllString(match[2], "")
	}
	e.Refusal, e.Cause = problem.CutTag(e.Cause)
	if match := storedRequester.FindStringSubmatch(e.Cause); match != nil {
		e.Refusal.IsReservedForMAC = strings.Contains(match[1], " IPReservation ")
		e.Cause = strings.Replace(e.Cause, match[0], " (requested by "+match[1]+") (ADD ", 1)
	}
	return e
}

// IsAbout reports whether the error names an address or a pool. An error without a tag has only its words.
func (e SandboxError) IsAbout(subject string) bool {
	if e.Refusal.Code != "" {
		return slices.Contains(e.Refusal.Subjects, subject)
	}
	return slices.Contains(strings.Fields(strings.NewReplacer(": ", " ", ", ", " ").Replace(e.Cause)), subject)
}

// Summary returns the network and the cause, without the details of the request.
func (e SandboxError) Summary() string {
	cause := problem.CutDetails(e.Cause)
	if e.Network == "" {
		return cause
	}
	return "network " + e.Network + " fails: " + cause
}

// blamesNetwork reports whether an Event says that a pod's network could not be set up. containerd, CRI-O and the
// kubelet all use the word.
func blamesNetwork(event string) bool {
	return strings.Contains(event, "network") && !blamesImage(event)
}

// blamesImage reports whether an Event says that a sandbox has failed because its pause image cannot be pulled.
func blamesImage(event string) bool { return strings.Contains(event, "sandbox image") }

// TimeOfEvent returns when an Event has last happened.
func TimeOfEvent(e *corev1.Event) time.Time {
	if e.Series != nil {
		return e.Series.LastObservedTime.Time
	}
	return cmp.Or(e.LastTimestamp, e.CreationTimestamp).Time
}
