// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// awaitText waits until a command prints all the words. It returns the output without its line breaks.
func awaitText(ctx context.Context, command string, words ...string) string {
	GinkgoHelper()
	var screen string
	Eventually(ctx, func() string {
		out := run(ctx, strings.Fields(command)...)
		screen = out.Stdout + out.Stderr
		return unwrap(screen)
	}).Should(containAll(words...))
	AddReportEntry(command, screen, ReportEntryVisibilityFailureOrVerbose)
	return unwrap(screen)
}

func unwrap(screen string) string { return strings.Join(strings.Fields(screen), " ") }

// causeOf returns the start of the plugin's error in an Event. That part must name the cause, because lists of
// Events cut off the rest.
func causeOf(event string) string {
	_, message, _ := strings.Cut(event, "failed (add): ")
	return message[:min(len(message), 120)]
}
