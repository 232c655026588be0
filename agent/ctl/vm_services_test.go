// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
)

func TestCommandsPrintThePatchForTheServiceOfAVM(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.PutVM()
	s.PutYAML("apiVersion: v1, kind: Service, metadata: {namespace: shop, name: db}, spec: {selector: {app: db}}")
	patch := regexp.MustCompile(`(?m)^ +kubectl patch service -n shop db --type merge -p '{"spec":{"publishNotReadyAddresses":true}}'$`)
	for _, hasPolicies := range []bool{true, false} {
		s.Intercept = func(r *http.Request) bool { return hasPolicies || !strings.Contains(r.URL.Path, "mutatingadmission") }
		for _, command := range []string{"status", "explain vm shop/db"} {
			if out := runWithFormat(t, s, command, "table"); !patch.MatchString(out) {
				t.Errorf("%s prints no line with the patch:\n%s", command, out)
			}
		}
	}
}
