// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/install/release/archive"
)

const hookJob = "Job/allod-pools"

// listAppliedSpecs returns the specs in the files that the hook's Job names, as "file Kind/name".
func listAppliedSpecs(t *testing.T, rendered objects) map[string]any {
	t.Helper()
	specs := map[string]any{}
	for _, file := range at(rendered[hookJob], "spec", "template", "spec", "containers", 0, "args").([]any)[2:] {
		name := path.Base(file.(string))
		for _, o := range parseYAML[[]any](t, []byte(at(rendered["ConfigMap/allod-pools"], "data", name).(string))) {
			specs[fmt.Sprintf("%s %s/%s", name, at(o, "kind"), at(o, "metadata", "name"))] = at(o, "spec")
		}
	}
	return specs
}

func TestPoolsFollowTheValues(t *testing.T) {
	chart := pack(t, realManifests(t))
	for _, tt := range []struct {
		values, want string
		families     any
	}{
		{values: "podCIDR: 10.244.0.0/16", want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/default-v4: {cidr: 10.244.0.0/16, gateway: 10.244.0.1, vxlanMode: Always, ipipMode: Never, natOutgoing: true, podNetwork: true}
network.yaml IPAMConfiguration/default: {nodeNetwork: Enabled}`},

		{values: "{podCIDR: 172.28.0.0/16, podPool: new, pools: {default-v4: null, new: {cidr: 172.28.0.0/16}}}", want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/new: {cidr: 172.28.0.0/16, gateway: 172.28.0.1, vxlanMode: Always, ipipMode: Never, natOutgoing: true, podNetwork: true}
network.yaml IPAMConfiguration/default: {nodeNetwork: Enabled}`},

		{values: "{podCIDR: 10.1.2.128/25, podCIDRv6: 'fd00::100/120', tunnelMode: IPIPCrossSubnet, encryption: Required, natExcept: [10.9.0.0/16]}", families: "IPv4,IPv6", want: `
values.yaml IPAMConfiguration/default: {wireguard: Required, natExcept: [10.9.0.0/16]}
values.yaml IPPool/default-v4: {cidr: 10.1.2.128/25, gateway: 10.1.2.129, vxlanMode: Never, ipipMode: CrossSubnet, natOutgoing: true, podNetwork: true}
values.yaml IPPool/default-v6: {cidr: "fd00::100/120", gateway: "fd00::101", vxlanMode: CrossSubnet, ipipMode: Never, natOutgoing: true, podNetwork: true}
network.yaml IPAMConfiguration/default: {nodeNetwork: Enabled}`},

		{values: "{podCIDRv6: 'fd00:64::/104', tunnelMode: None, natOutgoing: false, pools: {default-v6: {blockSize: 120}}}", families: "IPv6", want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/default-v6: {cidr: "fd00:64::/104", gateway: "fd00:64::1", vxlanMode: Never, ipipMode: Never, natOutgoing: false, blockSize: 120, podNetwork: true}`},

		{values: `
podCIDR: 10.64.0.0/16
tunnelMode: IPIP
agent: {settings: {ALLOD_FAMILIES: "IPv4,IPv6"}}
pools:
  default-v4: {vxlanMode: Always}
  more: {cidr: 10.65.0.0/16}
  more-v6: {cidr: "fd00:65::/104"}
  routed: {cidr: 10.66.0.0/16, gateway: first, ipipMode: Never, natOutgoing: false}
  lan: {cidr: 192.0.2.0/25, assignmentMode: Manual}
  services: {cidr: 192.0.2.128/25, allowedUses: [LoadBalancer]}`, families: "IPv4,IPv6", want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/default-v4: {cidr: 10.64.0.0/16, gateway: 10.64.0.1, vxlanMode: Always, ipipMode: Never, natOutgoing: true, podNetwork: true}
values.yaml IPPool/more: {cidr: 10.65.0.0/16, gateway: 10.65.0.1, vxlanMode: Never, ipipMode: Always, natOutgoing: true, podNetwork: true}
values.yaml IPPool/more-v6: {cidr: "fd00:65::/104", gateway: "fd00:65::1", vxlanMode: Always, ipipMode: Never, natOutgoing: true, podNetwork: true}
values.yaml IPPool/routed: {cidr: 10.66.0.0/16, gateway: first, vxlanMode: Never, ipipMode: Never, natOutgoing: false, podNetwork: true}
values.yaml IPPool/lan: {cidr: 192.0.2.0/25, assignmentMode: Manual}
values.yaml IPPool/services: {cidr: 192.0.2.128/25, allowedUses: [LoadBalancer]}
network.yaml IPAMConfiguration/default: {nodeNetwork: Enabled}`},

		{values: `
podCIDR: 10.64.0.0/16
tunnelMode: None
pools:
  more: {cidr: 10.65.0.0/16, ranges: [addresses: [10.65.1.0/24]]}
  team: {cidr: 10.66.0.0/16, ranges: [{name: a, addresses: [10.66.1.0/24], assignmentMode: Automatic}]}
  lan: {cidr: 192.0.2.0/24, ranges: [{name: a, addresses: [192.0.2.8]}, {addresses: [192.0.2.9], allowedUses: [LoadBalancer]}]}
  blue: {cidr: 192.0.2.0/24, addressSpace: blue, assignmentMode: Manual}`, want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/default-v4: {cidr: 10.64.0.0/16, gateway: 10.64.0.1, vxlanMode: Never, ipipMode: Never, natOutgoing: true, podNetwork: true}
values.yaml IPPool/more: {cidr: 10.65.0.0/16, ranges: [addresses: [10.65.1.0/24]], gateway: 10.65.0.1, vxlanMode: Never, ipipMode: Never, natOutgoing: true, podNetwork: true}
values.yaml IPPool/team: {cidr: 10.66.0.0/16, ranges: [{name: a, addresses: [10.66.1.0/24], assignmentMode: Automatic}],
  gateway: 10.66.0.1, vxlanMode: Never, ipipMode: Never, natOutgoing: true, podNetwork: true}
values.yaml IPPool/lan: {cidr: 192.0.2.0/24, ranges: [{name: a, addresses: [192.0.2.8]}, {addresses: [192.0.2.9], allowedUses: [LoadBalancer]}]}
values.yaml IPPool/blue: {cidr: 192.0.2.0/24, addressSpace: blue, assignmentMode: Manual}
network.yaml IPAMConfiguration/default: {nodeNetwork: Enabled}`},

		{values: `
podCIDR: 10.64.0.0/16
pools:
  default-v4: {gateway: 10.64.0.9, ranges: [addresses: [10.64.1.0/24]]}
  lan: {cidr: 192.0.2.0/24, gateway: 192.0.2.1, ranges: [addresses: [192.0.2.128/25]]}
  lan6: {cidr: "fd00::/64", gateway: "fd00::1", ranges: [addresses: ["fd00::100/120"]]}
  other: {cidr: 10.65.0.0/16, podNetwork: false}`, want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/default-v4: {cidr: 10.64.0.0/16, gateway: 10.64.0.9, ranges: [addresses: [10.64.1.0/24]],
  vxlanMode: Always, ipipMode: Never, natOutgoing: true, podNetwork: true}
values.yaml IPPool/lan: {cidr: 192.0.2.0/24, gateway: 192.0.2.1, ranges: [addresses: [192.0.2.128/25]]}
values.yaml IPPool/lan6: {cidr: "fd00::/64", gateway: "fd00::1", ranges: [addresses: ["fd00::100/120"]]}
values.yaml IPPool/other: {cidr: 10.65.0.0/16, podNetwork: false}
network.yaml IPAMConfiguration/default: {nodeNetwork: Enabled}`},

		{values: "{pools: {lan: {cidr: 192.0.2.0/24}}, reservations: {routers: [192.0.2.0/29]}, configuration: {vxlanVNI: 16000000}}", want: `
values.yaml IPAMConfiguration/default: {vxlanVNI: 16000000}
values.yaml IPReservation/routers: {reservedCIDRs: [192.0.2.0/29]}
values.yaml IPPool/lan: {cidr: 192.0.2.0/24}`},

		{values: `reservations: {servers: {hosts: [{name: "007", mac: "52:54:00:12:34:56", addresses: [10.0.0.21]}]}}`, want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPReservation/servers: {hosts: [{addresses: [10.0.0.21], mac: "52:54:00:12:34:56", name: "007"}]}`},
		{values: "reservations: {plain: [10.0.0.0/29], printers: {addressSpace: blue, reservedCIDRs: [10.0.0.16/30]}}", want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPReservation/plain: {reservedCIDRs: [10.0.0.0/29]}
values.yaml IPReservation/printers: {addressSpace: blue, reservedCIDRs: [10.0.0.16/30]}`},

		{values: "{pools: {own: {cidr: 10.0.0.0/8, vxlanMode: Always}}, configuration: {nodeNetwork: Disabled}}", want: `
values.yaml IPAMConfiguration/default: {}
values.yaml IPPool/own: {cidr: 10.0.0.0/8, vxlanMode: Always}
network.yaml IPAMConfiguration/default: {nodeNetwork: Disabled}`},
	} {
		got := render(t, chart, "ipam", tt.values)
		if diff := cmp.Diff(parseYAML[map[string]any](t, []byte(tt.want)), listAppliedSpecs(t, got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.values, diff)
		}
		if families := at(got["ConfigMap/allod"], "data", "ALLOD_FAMILIES"); families != tt.families {
			t.Errorf("%s: the families are %v, want %v", tt.values, families, tt.families)
		}
	}
}

func TestPoolsNameWhatTheyInherit(t *testing.T) {
	const values = "{podCIDR: 10.64.0.0/16, podPool: pods, pools: {blue: {cidr: 10.65.0.0/16, gateway: first, ipipMode: Always}, lan: {cidr: 192.0.2.0/24, assignmentMode: Manual}}}"
	file := at(render(t, pack(t, realManifests(t)), "ipam", values)["ConfigMap/allod-pools"], "data", "values.yaml").(string)
	want := map[any]any{"pods": "gateway,ipipMode,natOutgoing,podNetwork,vxlanMode", "blue": "natOutgoing,podNetwork,vxlanMode"}
	for _, o := range parseYAML[[]any](t, []byte(file)) {
		if name, got := at(o, "metadata", "name"), at(o, "metadata", "annotations", "ipam.allod.io/inherited"); got != want[name] {
			t.Errorf("%s inherits %v, want %v", name, got, want[name])
		}
	}
}

func TestHookRunsWithoutAPodNetwork(t *testing.T) {
	const values = "{podCIDR: 10.64.0.0/16, apiServer: {host: api.example.com}, imagePullSecrets: [{name: login}], monitoring: {enabled: true}}"
	got := render(t, pack(t, realManifests(t)), "ipam", values, "--is-upgrade")
	for _, job := range []string{hookJob, hookJob + "-before-upgrade"} {
		pod := at(got[job], "spec", "template", "spec")
		for _, field := range []string{"hostNetwork", "imagePullSecrets", "securityContext"} {
			if diff := cmp.Diff(at(got[collector], "spec", "template", "spec", field), at(pod, field)); diff != "" {
				t.Errorf("%s of %s (-collector +Job):\n%s", field, job, diff)
			}
		}
		cordoned := map[string]any{"key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule"}
		tolerations := append(at(got[collector], "spec", "template", "spec", "tolerations").([]any), cordoned)
		if diff := cmp.Diff(tolerations, at(pod, "tolerations")); diff != "" {
			t.Errorf("tolerations of %s (-want +got):\n%s", job, diff)
		}
		container := at(pod, "containers", 0)
		if env := fmt.Sprint(at(container, "env")); !strings.Contains(env, "api.example.com") || !strings.Contains(env, "6443") {
			t.Errorf("%s lacks the API server's address: %s", job, env)
		}
		if ports := at(container, "ports"); ports != nil {
			t.Errorf("%s cannot share a node with a collector, because it has the ports %v", job, ports)
		}
		if isEarly := strings.Contains(fmt.Sprint(at(container, "args")), "--before-upgrade"); isEarly == (job == hookJob) {
			t.Errorf("%s has the arguments %v", job, at(container, "args"))
		}
	}
}

// Argo CD runs "helm template" with the cluster's API versions, and stops at the first wave that fails.
func TestArgoCDChecksBeforeItChangesAnything(t *testing.T) {
	const check = hookJob + "-before-install"
	chart := pack(t, realManifests(t))
	const files = "/objects/values.yaml /objects/network.yaml "
	for values, want := range map[string]string{
		"{}":                       "--before-upgrade --refuse-pod-network",
		"podNetwork: false":        "--before-upgrade --refuse-pod-network",
		"podCIDRv6: fd00:64::/104": files + "--before-upgrade --refuse-ipv4-pool=default-v4",
		"{podCIDRv6: 'fd00:64::/104', podPool: pods}":                             files + "--before-upgrade --refuse-ipv4-pool=pods",
		"{podCIDRv6: 'fd00:64::/104', podCIDR: 10.0.0.0/16}":                      files + "--before-upgrade",
		"{podCIDRv6: 'fd00:64::/104', agent: {settings: {ALLOD_FAMILIES: IPv6}}}": files + "--before-upgrade",
	} {
		if render(t, chart, "ipam", values)[check] != nil {
			t.Errorf("%s: a cluster without Allod is checked", values)
		}
		got := render(t, chart, "ipam", values, "--api-versions", "ipam.allod.io/v1alpha1")
		if got[check] == nil {
			t.Fatalf("%s: there is no %s", values, check)
		}
		if args := fmt.Sprint(at(got[check], "spec", "template", "spec", "containers", 0, "args")); args != "[install objects "+want+"]" {
			t.Errorf("%s: the arguments are %s, want %s", values, args, want)
		}
		if rules := fmt.Sprint(got["ClusterRole/allod-pools"]); strings.Contains(want, "pod-network") && !strings.Contains(rules, "nodereports tunnelendpoints") {
			t.Errorf("%s: the Job lacks permissions: %s", values, rules)
		}
		for name, o := range got {
			want := "0"
			switch {
			case name == check:
				want = "-1"
			case name != hookJob && strings.HasSuffix(name, "/allod-pools"):
				want = "-2"
			}
			if wave := at(o, "metadata", "annotations", "argocd.argoproj.io/sync-wave"); wave != want && (wave != nil || want != "0") {
				t.Errorf("%s: %s is in wave %v, want %s", values, name, wave, want)
			}
		}
	}
}

func TestArgoCDAppliesTheReservationsOnTheServer(t *testing.T) {
	got := render(t, pack(t, realManifests(t)), "ipam", "reservations: {routers: [10.64.0.0/28]}")
	if options := at(got["ConfigMap/allod-pools"], "metadata", "annotations", "argocd.argoproj.io/sync-options"); options != "ServerSideApply=true" {
		t.Errorf("the ConfigMap has the sync options %v", options)
	}
}

// TestChartHasTheObjectsOfTheManifests shows that install.yaml has the same CRDs.
func TestNoToolDeletesACRDOrAPool(t *testing.T) {
	defaultPool := must[archive.File](t)(realManifests(t).File("default-pool.yaml"))
	for name, o := range decode(t, defaultPool.Data) {
		if name == "IPPool/default-v4" || name == "IPAMConfiguration/default" {
			expectNoPrune(t, name, o)
		}
	}
	for name, o := range render(t, pack(t, realManifests(t)), "ipam", "podCIDR: 10.64.0.0/16") {
		if strings.HasPrefix(o["apiVersion"].(string), "ipam.allod.io/") {
			t.Errorf("%s belongs to the release, so Helm would delete it", name)
		}
		if o["kind"] != "CustomResourceDefinition" && !strings.Contains(name, "/allod-protect-") {
			continue
		}
		expectNoPrune(t, name, o)
		if at(o, "metadata", "annotations", "helm.sh/resource-policy") != "keep" {
			t.Errorf("Helm would delete %s", name)
		}
	}
}

func expectNoPrune(t *testing.T, name string, o map[string]any) {
	t.Helper()
	for key, want := range map[string]string{
		"argocd.argoproj.io/sync-options":   "Prune=false,Delete=false",
		"kustomize.toolkit.fluxcd.io/prune": "disabled",
	} {
		if got := at(o, "metadata", "annotations", key); got != want {
			t.Errorf("%s has %s: %v, want %s", name, key, got, want)
		}
	}
}
