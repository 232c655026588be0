// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func metalLB(name, spec string) string {
	return fmt.Sprintf("---\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: %s, namespace: metallb-system}\nspec: {%s}\n", name, spec)
}

func cilium(version, name, spec string) string {
	return fmt.Sprintf("---\napiVersion: cilium.io/%s\nkind: CiliumLoadBalancerIPPool\nmetadata: {name: %s}\nspec: {%s}\n", version, name, spec)
}

// convertText returns a line for each range that the manifest becomes, and the warnings.
func convertText(text string) (ranges, warnings []string, err error) {
	var c Converter
	if _, _, err := manifest.Read(strings.NewReader(text), c.Read); err != nil {
		return nil, nil, err
	}
	objects, err := c.Pools()
	for _, o := range objects {
		p := o.(*v1alpha1.IPPool)
		for _, r := range p.Spec.Ranges {
			line := fmt.Sprint(p.Name, "/", r.Name, " in ", p.Spec.CIDR, " ", r.Addresses, " ", r.AssignmentMode)
			if r.NamespaceSelector+r.ServiceSelector != "" {
				line += fmt.Sprintf(" namespaces{%s} services{%s}", r.NamespaceSelector, r.ServiceSelector)
			}
			ranges = append(ranges, line)
		}
	}
	return ranges, c.Warnings, err
}

func TestConvert(t *testing.T) {
	for name, c := range map[string]struct {
		manifest         string
		ranges, warnings []string // of each warning, its beginning
	}{
		"neighbours share a pool, and other subnets and families do not": {
			manifest: metalLB("b", `addresses: [192.0.2.9/32, 198.51.100.7/30, "2001:DB8::5 - 2001:db8::1:0"], autoAssign: false`) +
				metalLB("a", "addresses: [192.0.2.10-192.0.2.12, 192.0.2.13/32]"),
			ranges: []string{
				"lb-192-0-2-0/a in 192.0.2.8/29 [192.0.2.10-192.0.2.13] Automatic",
				"lb-192-0-2-0/b in 192.0.2.8/29 [192.0.2.9] Manual",
				"lb-198-51-100-0/b in 198.51.100.4/30 [198.51.100.4/30] Manual",
				"lb-2001-db8/b in 2001:db8::/111 [2001:db8::5-2001:db8::1:0] Manual",
			},
		},
		"an interval across subnets takes its neighbours along": {
			manifest: metalLB("a", "addresses: [10.0.0.1/32]") + metalLB("b", "addresses: [10.0.1.250-10.0.2.5]") + metalLB("c", "addresses: [10.0.3.1/32]"),
			ranges: []string{
				"lb-10-0-0-0/a in 10.0.0.0/22 [10.0.0.1] Automatic",
				"lb-10-0-0-0/b in 10.0.0.0/22 [10.0.1.250-10.0.2.5] Automatic",
				"lb-10-0-0-0/c in 10.0.0.0/22 [10.0.3.1] Automatic",
			},
		},
		"avoidBuggyIPs": {
			manifest: metalLB("a", `addresses: [10.0.0.255-10.0.1.3, 10.0.1.250-10.0.2.0, 11.0.0.0/8, "fd00::/120"], avoidBuggyIPs: true`) +
				metalLB("none", "addresses: [10.9.0.0/32], avoidBuggyIPs: true"),
			ranges: []string{
				"lb-10-0-1-0/a in 10.0.1.0/24 [10.0.1.1-10.0.1.3 10.0.1.250-10.0.1.254] Automatic",
				"lb-11-0-0-0/a in 11.0.0.0/8 [11.0.0.0/8] Automatic",
				"lb-fd00/a in fd00::/120 [fd00::/120] Automatic",
			},
			warnings: []string{"IPAddressPool/a: spec.avoidBuggyIPs: is not carried over for 11.0.0.0/8", "IPAddressPool/none: spec: has no usable address"},
		},
		"serviceAllocation orders and selects": {
			manifest: metalLB("a", "addresses: [10.0.0.0/32]") +
				metalLB("b", "addresses: [10.0.0.1/32], serviceAllocation: {namespaces: [shop, lab]}") +
				metalLB("c", "addresses: [10.0.0.2/32], serviceAllocation: {priority: 20, serviceSelectors: [{matchLabels: {app: web}}, {}]}") +
				metalLB("d", `addresses: [10.0.0.3/32], serviceAllocation: {priority: 10, namespaceSelectors: [{matchLabels: {team: x}}],
  serviceSelectors: [{matchExpressions: [{key: tier, operator: DoesNotExist}]}]}`),
			ranges: []string{
				"lb-10-0-0-0/d in 10.0.0.0/30 [10.0.0.3] Automatic namespaces{team=x} services{!tier}",
				"lb-10-0-0-0/c in 10.0.0.0/30 [10.0.0.2] Automatic",
				"lb-10-0-0-0/b in 10.0.0.0/30 [10.0.0.1] Automatic namespaces{kubernetes.io/metadata.name in (lab,shop)} services{}",
				"lb-10-0-0-0/a in 10.0.0.0/30 [10.0.0.0] Automatic",
			},
		},
		"what MetalLB can say and Allod cannot": {
			manifest: metalLB("a.b", `addresses: [10.0.1.0/32, "fd00::1/128"], future: 1, serviceAllocation: {priority: 1, namespaces: [shop],
  namespaceSelectors: [{matchLabels: {team: x}}], serviceSelectors: [{matchLabels: {app: web}}, {matchLabels: {app: dns}}]}`) +
				metalLB("rest", "addresses: [10.0.0.0/32]") + "---\n{apiVersion: metallb.io/v1beta1, kind: L2Advertisement, metadata: {name: all}}",
			ranges: []string{
				"lb-10-0-0-0/rest in 10.0.0.0/32 [10.0.0.0] Automatic",
				"lb-10-0-1-0/a-b in 10.0.1.0/32 [10.0.1.0] Automatic namespaces{kubernetes.io/metadata.name in (shop)} services{app=web}",
				"lb-fd00/a-b in fd00::1/128 [fd00::1] Automatic namespaces{kubernetes.io/metadata.name in (shop)} services{app=web}",
			},
			warnings: []string{
				"L2Advertisement/all of metallb.io/v1beta1 is skipped",
				"IPAddressPool/a.b: metadata.name",
				`IPAddressPool/a.b: unknown field "spec.future"`,
				`IPAddressPool/a.b: spec.serviceAllocation.namespaceSelectors: ["team=x"] is not carried over`,
				`IPAddressPool/a.b: spec.serviceAllocation.serviceSelectors: ["app=dns"] is not carried over`,
				"IPAddressPool/a.b: spec.addresses: Allod chooses the IP of each family by itself",
				"IPAddressPool/a.b: spec.serviceAllocation.priority",
			},
		},
		"other kinds in the file": {
			manifest: "{apiVersion: v1, kind: Namespace, metadata: {name: lb}}\n" + metalLB("a", "addresses: [10.0.0.0/32]") + "---\n{apiVersion: apps/v1, kind: Deployment}",
			ranges:   []string{"lb-10-0-0-0/a in 10.0.0.0/32 [10.0.0.0] Automatic"},
			warnings: []string{"Namespace/lb of v1 is skipped", "Deployment/ of apps/v1 is skipped"},
		},
		"Cilium": {
			manifest: cilium("v2", "a", `allowFirstLastIPs: "No", disabled: false, serviceSelector: {matchLabels: {io.kubernetes.service.namespace: shop, color: red}},
  blocks: [{cidr: 10.0.0.0/29}, {cidr: 10.0.0.10/31}, {start: 10.0.0.16, stop: 10.0.0.19}, {start: 10.0.0.30}, {cidr: "fd00::/126"}]`) +
				cilium("v2", "b", "blocks: [{cidr: 10.0.1.0/30}]"),
			ranges: []string{
				"lb-10-0-0-0/a in 10.0.0.0/27 [10.0.0.1-10.0.0.6 10.0.0.10/31 10.0.0.16/30 10.0.0.30] Automatic namespaces{kubernetes.io/metadata.name in (shop)} services{color in (red)}",
				"lb-10-0-1-0/b in 10.0.1.0/30 [10.0.1.0/30] Automatic",
				"lb-fd00/a in fd00::/126 [fd00::1-fd00::2] Automatic namespaces{kubernetes.io/metadata.name in (shop)} services{color in (red)}",
			},
		},
		"what Cilium can say and Allod cannot": {
			manifest: cilium("v2alpha1", "a", "cidrs: [{cidr: 10.0.0.0/30, start: 10.0.0.9}], disabled: true, serviceSelector: {matchLabels: {io.kubernetes.service.name: web}}"),
			ranges:   []string{"lb-10-0-0-0/a in 10.0.0.0/30 [10.0.0.0/30] Manual namespaces{} services{io.kubernetes.service.name in (web)}"},
			warnings: []string{
				"CiliumLoadBalancerIPPool/a: spec.allowFirstLastIPs", "CiliumLoadBalancerIPPool/a: spec.cidrs[0]: start and stop",
				"CiliumLoadBalancerIPPool/a: spec.disabled", "CiliumLoadBalancerIPPool/a: spec.serviceSelector: Allod selects Services by their labels only",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			ranges, warnings, err := convertText(c.manifest)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.ranges, ranges); diff != "" {
				t.Errorf("ranges (-want +got):\n%s", diff)
			}
			for i := range min(len(warnings), len(c.warnings)) {
				if strings.HasPrefix(warnings[i], c.warnings[i]) {
					warnings[i] = c.warnings[i]
				}
			}
			if diff := cmp.Diff(c.warnings, warnings); diff != "" {
				t.Errorf("warnings (-want +got):\n%s", diff)
			}
		})
	}
}

func TestAvoidBuggyIPsKeepsAnIntervalInOnePool(t *testing.T) {
	for interval, pieces := range map[string]int{"10.1.0.0/17": 128, "10.1.0.250-10.1.1.5": 2} {
		ranges, warnings, err := convertText(metalLB("a", "avoidBuggyIPs: true, addresses: ["+interval+"]"))
		if err != nil || len(warnings) > 0 || len(ranges) != 1 {
			t.Fatalf("%s: got %d IPPools, warnings %q and error %v, want one IPPool", interval, len(ranges), warnings, err)
		}
		if got := strings.Count(ranges[0], "-10.1."); got != pieces {
			t.Errorf("%s: got %d intervals, want %d: %s", interval, got, pieces, ranges[0])
		}
	}
}

func TestRefusals(t *testing.T) {
	first := metalLB("a", "addresses: [10.0.0.0/28]")
	for want, manifest := range map[string]string{
		"line 5: spec.addresses[0]: 10.0.0.9-10.0.0.1 runs backwards": metalLB("a", "addresses: [10.0.0.9-10.0.0.1]"),
		"line 5: spec.addresses: want a list, have a string":          metalLB("a", "addresses: 10.0.0.0/28"),
		"metadata.name: missing":                                      metalLB(`""`, "addresses: [10.0.0.0/28]"),
		"IPAddressPool/b overlaps IPAddressPool/a":                    first + metalLB("b", "addresses: [10.0.0.15-10.0.0.20]"),
		"would both become the range a":                               first + cilium("v2", "a", "blocks: [{cidr: 10.1.0.0/28}]"),
		"spec.blocks[0]: \"-10.0.0.1\" is no CIDR":                    cilium("v2", "a", "blocks: [{stop: 10.0.0.1}]"),
		"spec.allowFirstLastIPs: unknown value":                       cilium("v2", "a", "allowFirstLastIPs: Never"),
		"spec.serviceSelector: \"Is\" is not a valid":                 cilium("v2", "a", "serviceSelector: {matchExpressions: [{key: a, operator: Is}]}"),
		"the addresses in 127.0.0.0/24 cannot become an IPPool":       metalLB("a", "addresses: [127.0.0.1/32]"),
		"ipam.allod.io/v1":                                            "{apiVersion: ipam.allod.io/v1, kind: IPPool, metadata: {name: web}}",
	} {
		if _, _, err := convertText(manifest); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
