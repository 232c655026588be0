// SPDX-License-Identifier: Apache-2.0

//go:build integration

package main

import (
	"strings"
	"testing"
)

func TestRaceDetectorSurvivesParallelTimersInABubble(t *testing.T) {
	var out strings.Builder
	if err := run(t.Context(), []string{"-name=tier", "-race", "-count=1", "-timeout=2m", "./testdata/timers", "-test.cpu=4"}, &out); err != nil {
		t.Errorf("%v\n%s", err, &out)
	}
}
