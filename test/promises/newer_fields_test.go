// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"regexp"
	"strings"
	"testing"

	"github.com/allod/allod/test/promises/recorded"
)

// The CRD of a release would drop each field that was added since. Statuses and the agents' own kinds are written again.
func TestNewFieldsSurviveARollback(t *testing.T) {
	ofSpec := regexp.MustCompile(`^\w+/\w+\.spec\.\S+`)
	isSafe := regexp.MustCompile(`^((IPPool|IPReservation)/\w+\.spec\.\w+(\[\])?(\.\w+(\[\])?)?|(NodeReport|TunnelEndpoint)/.*)$`)
	released := string(read(t, recorded.Newest().Path(root, "crds.txt")))
	for _, line := range crds(t, today) {
		if field := ofSpec.FindString(line); field != "" && !strings.Contains(released, field+" ") && !isSafe.MatchString(field) {
			t.Errorf("a rollback would drop %s: let manifests/protect-fields.yaml protect it, and add it to isSafe", field)
		}
	}
}
