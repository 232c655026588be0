// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func TestMergeWithStored(t *testing.T) {
	const (
		forPods     = "whereabouts-10.0.0.64-26: cidr: 10.0.0.64/26, assignmentMode: Manual, allowedUses: [Workload], ranges: [{name: api, addresses: [10.0.0.70]%s}]"
		forServices = "lb-10-0-%d-0: cidr: 10.0.%[1]d.8/30, allowedUses: [LoadBalancer], ranges: [{name: old, addresses: [10.0.%[1]d.9]}]"
	)
	for name, tt := range map[string]struct{ stored, addresses, want string }{
		"its own pool grows": {fmt.Sprintf(forServices, 0), "10.0.0.20", "lb-10-0-0-0 10.0.0.0/27 Automatic old[10.0.0.9] api[10.0.0.20];"},
		"across two of its own": {
			fmt.Sprintf(forServices, 0) + "\n" + fmt.Sprintf(forServices, 1), "10.0.0.255-10.0.1.0",
			"lb-10-0-0-0 10.0.0.0/24 Automatic old[10.0.0.9] api[10.0.0.255];lb-10-0-1-0 10.0.1.0/28 Automatic old[10.0.1.9] api[10.0.1.0];",
		},
		"an equal name": {fmt.Sprintf(forPods, ""), "10.0.0.80", "whereabouts-10.0.0.64-26 10.0.0.64/26 Automatic api[10.0.0.70] api--services[10.0.0.80];"},
		"the subnet of pods never grows": {
			fmt.Sprintf(forPods, ""), "10.0.0.5, 10.0.0.127-10.0.0.128",
			"lb-10-0-0-0 10.0.0.5/32 Automatic api[10.0.0.5];whereabouts-10.0.0.64-26 10.0.0.64/26 Automatic api[10.0.0.70] api--services[10.0.0.127];" +
				"lb-10-0-0-128 10.0.0.128/32 Automatic api[10.0.0.128];",
		},
		"addresses of pods":          {fmt.Sprintf(forPods, ""), "10.0.0.70", "10.0.0.70 overlaps"},
		"a migration under way":      {fmt.Sprintf(forPods, "") + ", disabled: true", "10.0.0.80", "is disabled"},
		"a range would serve anyone": {fmt.Sprintf(forPods, ", assignmentMode: Automatic"), "10.0.0.80", "kubectl patch"},
		"a name that is taken":       {"lb-10-0-0-0: cidr: 10.9.0.0/24", "10.0.0.80", "lb-10-0-0-0-24 10.0.0.80/32 Automatic api[10.0.0.80];"},
		"the operator's pool": {
			"lan: cidr: 10.0.0.0/24", "10.0.0.128/25", `kubectl patch ippools.ipam.allod.io lan --type merge -p '{"spec":{"ranges":[` +
				`{"addresses":["10.0.0.0/25"]},{"name":"api","addresses":["10.0.0.128/25"],"allowedUses":["LoadBalancer"],"assignmentMode":"Automatic"}]}}'`,
		},
		"the operator has made the edit": {"lan: cidr: 10.0.0.0/24, ranges: [{name: api, addresses: [10.0.0.80], allowedUses: [LoadBalancer]}]", "10.0.0.80", ""},
	} {
		var stored []pool.Pool
		for line := range strings.SplitSeq(tt.stored, "\n") {
			name, spec, _ := strings.Cut(line, ": ")
			objects, _, err := manifest.Read(strings.NewReader(fmt.Sprintf("{apiVersion: %s, kind: IPPool, metadata: {name: %s}, spec: {%s}}", v1alpha1.APIVersion, name, spec)), nil)
			if err != nil {
				t.Fatal(err)
			}
			p, _ := objects[0].(*v1alpha1.IPPool).Pool()
			stored = append(stored, p)
		}
		var c Converter
		_, _, errRead := manifest.Read(strings.NewReader(metalLB("api", "addresses: ["+tt.addresses+"]")), c.Read)
		objects, errPools := c.Pools()
		if err := errors.Join(errRead, errPools); err != nil {
			t.Fatal(err)
		}
		objects, err := c.MergeWithStored(objects, stored)
		got := ""
		for _, o := range objects {
			p := o.(*v1alpha1.IPPool)
			got += fmt.Sprint(p.Name, " ", p.Spec.CIDR, " ", p.Spec.AssignmentMode)
			for _, r := range p.Spec.Ranges {
				got += fmt.Sprintf(" %s%v", r.Name, r.Addresses)
			}
			got += ";"
		}
		if (err == nil && got != tt.want) || (err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want))) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, tt.want)
		}
	}
}
