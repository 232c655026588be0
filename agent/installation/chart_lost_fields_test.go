// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestValuesThatCostAPoolItsNetwork(t *testing.T) {
	type version struct{ spec, inherited string }
	const all = "gateway,ipipMode,natOutgoing,podNetwork,vxlanMode"
	complete := version{"gateway: 10.0.0.1, vxlanMode: Always, ipipMode: Never, natOutgoing: true, podNetwork: true", all}
	for name, tt := range map[string]struct {
		stored, wanted version
		keep           string // the advice, or "" if the values are accepted
	}{
		"the same values":                  {complete, complete, ""},
		"podCIDR is lost":                  {complete, version{}, "gateway=10.0.0.1,vxlanMode=Always,natOutgoing=true,podNetwork=true"},
		"all is turned off":                {complete, version{spec: `gateway: "", vxlanMode: Never, natOutgoing: false, podNetwork: false`}, ""},
		"tunnelMode None":                  {version{"vxlanMode: Always", all}, version{"vxlanMode: Never", all}, ""},
		"another tunnel":                   {version{spec: "vxlanMode: Always"}, version{spec: "ipipMode: Always"}, ""},
		"IPIP is lost":                     {version{spec: "ipipMode: CrossSubnet"}, version{}, "ipipMode=CrossSubnet"},
		"a LAN's gateway is lost":          {version{spec: "gateway: 10.0.0.254"}, version{}, "gateway=10.0.0.254"},
		"a LAN's gateway is changed":       {version{spec: "gateway: 10.0.0.254"}, version{spec: "gateway: 10.0.0.1"}, ""},
		"the chart's gateway would follow": {version{spec: "gateway: 10.0.0.254"}, complete, "gateway=10.0.0.254"},
		"tunnelMode None would follow":     {version{spec: "vxlanMode: Always"}, version{"vxlanMode: Never", all}, "vxlanMode=Always"},
		"natOutgoing false would follow":   {version{spec: "natOutgoing: true"}, version{"natOutgoing: false", all}, "natOutgoing=true"},
		"an older chart has applied it":    {version{spec: complete.spec}, complete, ""},
		"a pool joins the pod network":     {version{spec: "natOutgoing: false"}, complete, ""},
	} {
		read := func(v version, managers string) *unstructured.Unstructured {
			const form = "{kind: IPPool, metadata: {name: blue, annotations: {%s: %q}, managedFields: [%s]}, spec: {%s}}"
			o := &unstructured.Unstructured{}
			if err := yaml.Unmarshal(fmt.Appendf(nil, form, inheritedAnnotation, v.inherited, managers, v.spec), o); err != nil {
				t.Fatal(err)
			}
			return o
		}
		const fields = `fieldsV1: {"f:spec": {"f:gateway": {}, "f:vxlanMode": {}, "f:ipipMode": {}, "f:natOutgoing": {}, "f:podNetwork": {}}}`
		const managers = `{manager: chart, ` + fields + `}, {manager: other, fieldsV1: {"f:spec": {"f:disabled": {}}}}`
		wanted := chartObject{read(tt.wanted, ""), "chart"}
		err := checkNothingIsLost(read(tt.stored, managers), wanted)
		advice := strings.ReplaceAll(fmt.Sprint(err), "pools.blue.", "")
		if isInvalidValue(err) != (tt.keep != "") || (err != nil && !strings.Contains(advice, "--set "+tt.keep+";")) {
			t.Errorf("%s: got %v, want the advice %q", name, err, tt.keep)
		}
		if tt.wanted == (version{}) {
			if err := checkNothingIsLost(read(tt.stored, "{manager: kubectl, "+fields+"}"), wanted); err != nil {
				t.Errorf("%s, but kubectl has set the fields: %v", name, err)
			}
		}
	}
}

func TestValuesThatOpenALANPool(t *testing.T) {
	const ranges = "ranges: [{addresses: [10.0.0.8/29]}]"
	for name, tt := range map[string]struct {
		stored, wanted, inherited string
		isRefused                 bool
	}{
		"it has lost its gateway":                  {ranges, ranges + ", podNetwork: true", "gateway,podNetwork", true},
		"it is no longer Manual":                   {"assignmentMode: Manual", "podNetwork: true", "podNetwork", true},
		"it has lost its mark":                     {"podNetwork: false", "podNetwork: true", "podNetwork", true},
		"it was for Services":                      {"allowedUses: [LoadBalancer]", "podNetwork: true", "podNetwork", true},
		"it was plain":                             {"assignmentMode: Automatic, allowedUses: [Workload, Tunnel]", "podNetwork: true", "podNetwork", false},
		"the values ask for that":                  {ranges, ranges + ", podNetwork: true, natOutgoing: true", "natOutgoing", false},
		"it is the pod network's":                  {ranges + ", podNetwork: true", ranges + ", podNetwork: true", "podNetwork", false},
		"default-v4":                               {ranges, ranges + ", podNetwork: true", "podNetwork", false},
		"it has lost its ranges":                   {ranges, "", "", true},
		"it has lost Manual":                       {"assignmentMode: Manual", "", "", true},
		"it is made Automatic":                     {"assignmentMode: Manual", "assignmentMode: Automatic", "", false},
		"that would add it to the pod network":     {"assignmentMode: Manual", "assignmentMode: Automatic, podNetwork: true", "podNetwork", true},
		"it gets its short form":                   {ranges + ", assignmentMode: Manual", ranges, "", false},
		"it has lost its uses":                     {"allowedUses: [LoadBalancer]", "", "", true},
		"its uses would add it to the pod network": {"allowedUses: [LoadBalancer]", "allowedUses: [Workload], podNetwork: true", "podNetwork", true},
		"it has lost the usual uses":               {"allowedUses: [Workload, Tunnel]", "", "", false},
		"it has lost its selector":                 {"namespaceSelector: a", "", "", true},
		"its selector is lifted":                   {"namespaceSelector: a", "namespaceSelector: ''", "", false},
		"a range has lost its selector":            {"ranges: [{addresses: [10.0.0.8/29], namespaceSelector: a}]", ranges, "", true},
		"a range has grown, and lost it":           {"ranges: [{name: a, addresses: [10.0.0.8], podSelector: a}]", "ranges: [{name: a, addresses: [10.0.0.8/29]}]", "", true},
		"a range's selector is lifted":             {"ranges: [{addresses: [10.0.0.8], podSelector: a}]", "ranges: [{addresses: [10.0.0.8], podSelector: ''}]", "", false},
		"a range with a selector has gone":         {"ranges: [{addresses: [10.0.0.8/29]}, {addresses: [10.0.0.1], podSelector: a}]", ranges, "", false},
		"it has other ranges":                      {ranges, "ranges: [{addresses: [10.0.0.16/29]}]", "", false},
	} {
		read := func(spec, inherited string) *unstructured.Unstructured {
			o := &unstructured.Unstructured{}
			if err := yaml.Unmarshal(fmt.Appendf(nil, "{kind: IPPool, metadata: {name: %s, annotations: {%s: %q}}, spec: {%s}}", name, inheritedAnnotation, inherited, spec), o); err != nil {
				t.Fatal(err)
			}
			return o
		}
		if err := checkNothingIsLost(read(tt.stored, ""), chartObject{read(tt.wanted, tt.inherited), "chart"}); isInvalidValue(err) != tt.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
