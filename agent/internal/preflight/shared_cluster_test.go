// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/allod/allod/agent/internal/podnetwork"
	"github.com/allod/allod/agent/internal/webhooks"
	"github.com/allod/allod/internal/hostpaths"
)

func TestPathsOfNetworks(t *testing.T) {
	for fields, want := range map[string]string{
		`"socket": "/run/allod/agent.sock"`: "",
		`"socket": "/other"`:                "NetworkPathReplaced",
		`"datastore": {"path": "/other"}`:   "NetworkStoreRefused",
		`"datastore": {"path": "/allowed"}`: "",
	} {
		f := newCluster()
		f.ConfigMaps["allod"] = map[string]string{hostpaths.Setting: "datastore.path=/allowed"}
		f.Networks = map[string]podnetwork.Network{"shop/lan": podnetwork.ParseDefinition(`{"ipam": {"type": "allod", `+fields+`}}`, "lan")}
		var got string
		for _, found := range Check(f, nil).Findings {
			got += found.Code
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", fields, got, want)
		}
	}
}

func TestWebhookCountsOnlyOnAllodsPodNetwork(t *testing.T) {
	f := newCluster()
	before := len(CheckBeside(f).Findings)
	f.Webhooks = []webhooks.Webhook{{}}
	f.Webhooks[0].ClientConfig.Service = &admissionv1.ServiceReference{}
	if own, beside := Check(f, nil).Findings, CheckBeside(f).Findings; len(own) != 1 || own[0].Code != webhooks.Code || len(beside) != before {
		t.Errorf("as the pod network: %+v; beside it: %+v", own, beside)
	}
}
