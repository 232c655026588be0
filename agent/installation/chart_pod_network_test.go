// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

func TestValuesThatCostThePodNetwork(t *testing.T) {
	const (
		endpoint = `{"kind": "TunnelEndpoint", "metadata": {"name": "a"}}`
		report   = `{"kind": "NodeReport", "metadata": {"name": "a"}, "status": {"cni": {"config": "{\"ipam\":{\"type\":\"%s\"}}"}}}`
		ipPool   = `{"kind": "IPPool", "metadata": {"name": "default-v4"}}`
	)
	without := podNetworkValues{isWithoutPodNetwork: true}
	for name, tt := range map[string]struct {
		values podNetworkValues
		stored map[string]string // by resource; the others have no CRD
		want   error
	}{
		"ordinary values":            {stored: map[string]string{"tunnelendpoints": endpoint, "ippools": ipPool}},
		"a policy for VMs":           {podNetworkValues{endpointsPolicyVersion: "v1beta1"}, map[string]string{endpointsPolicyName: ""}, errValuesRefused},
		"no policy for VMs":          {values: podNetworkValues{endpointsPolicyVersion: "v1beta1"}},
		"no CRDs":                    {values: without},
		"tunnels":                    {without, map[string]string{"tunnelendpoints": endpoint}, errValuesRefused},
		"Allod's routed pod network": {without, map[string]string{"nodereports": fmt.Sprintf(report, "allod")}, errValuesRefused},
		"another pod network":        {without, map[string]string{"tunnelendpoints": "", "nodereports": fmt.Sprintf(report, "calico-ipam"), "ippools": ipPool}, nil},
		"IPv6 beside an IPv4 pool":   {podNetworkValues{unusedIPv4Pool: "default-v4"}, map[string]string{"ippools": ipPool}, errValuesRefused},
		"IPv6 beside another pool":   {podNetworkValues{unusedIPv4Pool: "pods"}, map[string]string{"ippools": ipPool, "tunnelendpoints": endpoint}, nil},
	} {
		client := newDynamicClient(t, func(w http.ResponseWriter, r *http.Request) {
			items, hasCRD := tt.stored[path.Base(r.URL.Path)]
			if !hasCRD {
				http.NotFound(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"kind": "List", "items": [%s]}`, items)
		})
		if err := tt.values.check(t.Context(), client); !errors.Is(err, tt.want) || isInvalidValue(err) != (tt.want != nil) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
	}

	forbidden := newDynamicClient(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	if err := without.check(t.Context(), forbidden); err == nil || isInvalidValue(err) {
		t.Errorf("without permissions: got %v, want an error that is retried", err)
	}
}

func newDynamicClient(t *testing.T, serve http.HandlerFunc) dynamic.Interface {
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	return dynamic.NewForConfigOrDie(&rest.Config{Host: server.URL})
}
