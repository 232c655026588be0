// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"strings"
	"testing"
)

// The specs in test/kube/kubevirt show what the policy does.
func TestVMDNSTakesTheVersionOfTheCluster(t *testing.T) {
	const (
		values     = "vmDNS: {networks: [shop/vm-lan], nameservers: [192.168.10.2, 'fd00::2']}"
		group      = "admissionregistration.k8s.io/"
		anyCluster = "--api-versions=" + group + "v1/ValidatingAdmissionPolicy"
		stable     = "," + group + "v1/MutatingAdmissionPolicy"
		beta       = "," + group + "v1beta1/MutatingAdmissionPolicy"
	)
	chart := pack(t, realManifests(t))
	for name, tt := range map[string]struct {
		values, cluster string
		want            any
	}{
		"both versions": {values, anyCluster + stable + beta, group + "v1"},
		"only beta":     {values, anyCluster + beta, group + "v1beta1"},
		"no cluster":    {values, "--api-versions=", group + "v1"},
		"no value":      {"", anyCluster, nil},
		"reused values": {"vmDNS: null", anyCluster + stable, nil},
	} {
		got := render(t, chart, "ipam", tt.values, tt.cluster)
		for _, kind := range []string{"MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"} {
			if version := got[kind+"/allod-vm-dns"]["apiVersion"]; version != tt.want {
				t.Errorf("%s: the %s has the version %v, want %v", name, kind, version, tt.want)
			}
		}
	}
	if _, err := helmTemplate(t, chart, "ipam", values, anyCluster); err == nil || !strings.Contains(err.Error(), "vmDNS") {
		t.Errorf("on a cluster without the kind: got %v, want an error that names the value", err)
	}
}

// With a DNS setting that the API server refuses in a pod, no VM of these networks could start.
func TestBadVMDNSIsRefused(t *testing.T) {
	chart := pack(t, realManifests(t))
	for values, cause := range map[string]string{
		"networks: [lan]":                                                        "needs both",
		"nameservers: [10.0.0.2]":                                                "needs both",
		"searches: [example.com]":                                                "needs both",
		`networks: ['a"]'], nameservers: [10.0.0.2]`:                             "networks",
		"networks: [a/b/c], nameservers: [10.0.0.2]":                             "networks",
		"networks: [lan], nameservers: [dns.example.com]":                        "nameservers",
		"networks: [lan], nameservers: [10.0.0.2, 10.0.0.300]":                   "nameservers",
		"networks: [lan], nameservers: [10.0.0.02]":                              "nameservers",
		"networks: [lan], nameservers: [10.0.0.2, 'fd00:::2']":                   "nameservers",
		"networks: [lan], nameservers: [10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4]": "nameservers",
		"networks: [lan], nameservers: [10.0.0.2], searches: [a.com b.com]":      "searches",
		"networks: [lan], nameservers: [10.0.0.2], search: [a.com]":              "search",
	} {
		// The first line of the error is the command line.
		if _, err := helmTemplate(t, chart, "ipam", "vmDNS: {"+values+"}"); err == nil || !strings.Contains(strings.SplitN(err.Error(), "\n", 2)[1], cause) {
			t.Errorf("%s gives %v, want an error with %q", values, err, cause)
		}
	}
}
