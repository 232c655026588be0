// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/multus"
)

func TestPathsOfNetworks(t *testing.T) {
	for fields, want := range map[string]string{
		`"socket": "/run/allod/agent.sock"`:                   "",
		`"socket": "/other"`:                                  "NetworkPathReplaced",
		`"datastore": {"path": "/other"}`:                     "NetworkStoreRefused",
		`"datastore": {"type": "bolt"}, "lockFile": "/other"`: "NetworkPathReplaced",
		`"agentBinary": "/opt/cni/bin/allod-agent"`:           "",
		`"readyFile": "/run/allod/network-ready"`:             "",
		`"datastore": {"path": "/allowed"}`:                   "",
	} {
		f := newCluster()
		f.ConfigMaps["allod"] = map[string]string{hostpaths.Setting: "datastore.path=/allowed"}
		f.Networks = map[string]podnetwork.Network{"shop/lan": podnetwork.ParseDefinition(`{"ipam": {"type": "allod", `+fields+`}}`, "lan")}
		var got string
		for _, found := range Check(f, nil).Findings {
			got += string(found.Code)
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

func TestWebhookCountsOnASecondaryNetworkOfAllod(t *testing.T) {
	w := webhooks.Webhook{Pods: make([]corev1.Pod, 1)}
	w.ClientConfig.Service, w.Pods[0].Annotations = &admissionv1.ServiceReference{}, map[string]string{multus.NetworksKey: "shop/lan"}
	for ipam, want := range map[podnetwork.IPAM]int{podnetwork.Allod: 1, podnetwork.Other: 0} {
		f := ClusterFacts{Webhooks: []webhooks.Webhook{w}, Networks: map[string]podnetwork.Network{"shop/lan": {IPAM: ipam}}}
		if got := f.checkWebhooks(false); len(got) != want {
			t.Errorf("IPAM %d: %+v", ipam, got)
		}
	}
}
