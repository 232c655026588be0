// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"testing"

	"github.com/allod/allod/agent/internal/trust/trusttest"
	"github.com/allod/allod/agent/nodepod"
)

func TestAUsersPodIsNoAgent(t *testing.T) {
	for namespace, want := range map[string]bool{"lab": true, trusttest.Tenant: false} {
		if got := isAgent(trusttest.Pod(namespace, nodepod.OfAgent)); got != want {
			t.Errorf("namespace %s: got %t", namespace, got)
		}
	}
}
