// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"strings"
	"testing"
)

func TestBuildWithoutARepositoryHasNoLink(t *testing.T) {
	if text := describeRecipients(homepage); strings.Contains(text, "/") {
		t.Errorf("the summary has a link: %s", text)
	}
}
