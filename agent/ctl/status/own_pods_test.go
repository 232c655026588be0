// SPDX-License-Identifier: Apache-2.0

package status

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/internal/trust"
	"github.com/allod/allod/agent/internal/trust/trusttest"
	"github.com/allod/allod/agent/nodepod"
)

func TestAUsersPodIsNoCollector(t *testing.T) {
	c := trusttest.NewCluster(t, trusttest.Pod("lab", nodepod.OfCollector), trusttest.Pod(trusttest.Tenant, nodepod.OfCollector))
	if pods, err := readOwnPods(t.Context(), c.Core, nodepod.OfCollector); err != nil || len(pods) != 1 || pods[0].Namespace != "lab" {
		t.Errorf("got %d pods, %v", len(pods), err)
	}
}

func TestTwoInstallationsAreNamed(t *testing.T) {
	found := unreadFinding("pods", trust.CheckOneNamespace("pods", []string{"old", "lab"}))
	if found.Code != "SeveralInstallations" || !strings.Contains(found.Evidence[0], "lab, old") {
		t.Errorf("got %+v", found)
	}
}
