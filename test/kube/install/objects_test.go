// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/test/fixture"
)

// The chart's Job changes only the fields of its files, and writes all objects or none.
func TestObjectsOfTheChart(t *testing.T) {
	dir := t.TempDir()
	job := fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Kubeconfig: filepath.Join(dir, "kubeconfig")}
	must(t, server.Kubeconfig(job.Kubeconfig, server.AdminToken()))
	apply := func(reserved, spec string, flags ...string) fixture.Output {
		t.Helper()
		file := filepath.Join(dir, "values.yaml")
		must(t, os.WriteFile(file, []byte(`
- {apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: chart}, spec: {reservedCIDRs: [`+reserved+`]}}
- {apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: chart}, spec: {assignmentMode: Manual, `+spec+`}}`), 0o600))
		out, err := job.Run(t.Context(), "", append([]string{"install", "objects", file}, flags...)...)
		must(t, err)
		return out
	}
	kubectl := func(line string) string {
		t.Helper()
		out, err := server.Kubectl(t.Context(), strings.Fields(line)...)
		must(t, err)
		return out
	}
	expect := func(out fixture.Output, exit int, specs string) {
		t.Helper()
		got := kubectl("get ipreservation/chart ippool/chart -o jsonpath={.items[*].spec}")
		if out.Exit != exit || got != specs {
			t.Errorf("got %s after %+v, want %s and exit code %d", got, out, specs, exit)
		}
	}

	expect(apply("10.81.0.8/29", "cidr: 10.81.0.0/24, nodeSelector: a, vxlanMode: Always"), 0,
		`{"reservedCIDRs":["10.81.0.8/29"]} {"assignmentMode":"Manual","cidr":"10.81.0.0/24","nodeSelector":"a","vxlanMode":"Always"}`)
	defer kubectl("delete ipreservation/chart ippool/chart --wait=false")

	kubectl(`patch ippool chart --type merge -p {"spec":{"disabled":true,"vxlanMode":"Never"}}`)
	const changed = `{"reservedCIDRs":["10.81.0.8/29"]} {"assignmentMode":"Manual","cidr":"10.81.0.0/24","disabled":true,"vxlanMode":"CrossSubnet"}`
	expect(apply("10.81.0.8/29", "cidr: 10.81.0.0/24, vxlanMode: CrossSubnet"), 0, changed)

	expect(apply("10.82.0.8/29", "cidr: 10.82.0.0/24, vxlanMode: CrossSubnet"), 1, changed)
	expect(apply("10.82.0.8/29", "cidr: 10.82.0.0/24, vxlanMode: CrossSubnet", "--before-upgrade"), 1, changed)
	expect(apply("10.82.0.8/29", "cidr: 10.81.0.0/24, vxlanMode: CrossSubnet, fieldOfTheNextVersion: 1", "--before-upgrade"), 0, changed)

	// A pool that could never be used must not be created.
	const newPool = "\n- {apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: %s}, spec: {cidr: %s, natOutgoing: true}}"
	nodeFile := filepath.Join(dir, "node.yaml")
	must(t, os.WriteFile(nodeFile, []byte("{apiVersion: v1, kind: Node, metadata: {name: in-pool}, status: {addresses: [{type: InternalIP, address: 10.84.0.11}]}}"), 0o600))
	kubectl("create -f " + nodeFile)
	defer kubectl("delete node in-pool")
	for _, tt := range []struct{ cidr, cause string }{
		{"10.81.0.128/25", "overlaps pool chart"},
		{"10.80.0.0/15", "overlaps pool chart"},
		{"10.83.0.0/16", "overlaps pool first"},
		{"10.84.0.0/24", "10.84.0.11 of node in-pool"},
		{"10.96.4.0/24", "inside 10.96.0.0/16"},
	} {
		file := filepath.Join(dir, "values.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, newPool+newPool, "first", "10.83.0.0/24", "second", tt.cidr), 0o600))
		out, err := job.Run(t.Context(), "", "install", "objects", file, "--before-upgrade")
		must(t, err)
		created := kubectl("get ippool first second --ignore-not-found -o name")
		if out.Exit != 1 || !strings.Contains(out.Stderr, tt.cause) || created != "" {
			t.Errorf("%s: got %+v and the pools %q, want the error %q and no pool", tt.cidr, out, created, tt.cause)
		}
	}

	// A pool around a node may exist, but must not gain a tunnel.
	const unrouted = `{"reservedCIDRs":["10.81.0.8/29"]} {"assignmentMode":"Manual","cidr":"10.81.0.0/24","disabled":true}`
	expect(apply("10.81.0.8/29", "cidr: 10.81.0.0/24"), 1, changed)
	apply("10.81.0.8/29", "cidr: 10.81.0.0/24, vxlanMode: Never")
	expect(apply("10.81.0.8/29", "cidr: 10.81.0.0/24"), 0, unrouted)
	kubectl(`patch node in-pool --subresource status --type merge -p {"status":{"addresses":[{"type":"InternalIP","address":"10.81.0.11"}]}}`)
	expect(apply("10.81.0.8/29", "cidr: 10.81.0.0/24"), 0, unrouted)
	expect(apply("10.81.0.8/29", "cidr: 10.81.0.0/24, vxlanMode: Always"), 1, unrouted)
}

// The Job lets a pool grow unless that would harm pods, and compares pools only within their address space.
func TestChartResizesPools(t *testing.T) {
	dir := t.TempDir()
	job := fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Kubeconfig: filepath.Join(dir, "kubeconfig")}
	must(t, server.Kubeconfig(job.Kubeconfig, server.AdminToken()))
	kubectl := func(line string) {
		t.Helper()
		_, err := server.Kubectl(t.Context(), strings.Fields(line)...)
		must(t, err)
	}
	apply := func(name, spec, cause string) {
		t.Helper()
		file := filepath.Join(dir, "values.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, "- {apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: %s}, spec: {assignmentMode: Manual, %s}}", name, spec), 0o600))
		out, err := job.Run(t.Context(), "", "install", "objects", file)
		must(t, err)
		if (out.Exit == 0) != (cause == "") || !strings.Contains(out.Stderr, cause) {
			t.Errorf("%s {%s}: got %+v, want the error %q", name, spec, out, cause)
		}
	}
	defer kubectl("delete ippool grows beside blue green --ignore-not-found --wait=false")
	apply("grows", "cidr: 10.85.1.0/24, gateway: 10.85.1.1, natOutgoing: true", "")
	apply("beside", "cidr: 10.85.2.0/24", "")
	kubectl(`patch ippool grows --subresource status --type merge -p {"status":{"activeSpec":"{\"cidr\":\"10.85.1.0/24\"}"}}`)
	must(t, server.Apply(t.Context(), []byte("{apiVersion: v1, kind: Node, metadata: {name: near-pool}}")))
	defer kubectl("delete node near-pool")
	kubectl(`patch node near-pool --subresource status --type merge -p {"status":{"addresses":[{"type":"InternalIP","address":"10.85.7.1"}]}}`)

	apply("grows", "cidr: 10.85.0.0/23, gateway: 10.85.0.1, natOutgoing: true", "pools.grows.gateway=10.85.1.1")
	apply("grows", "cidr: 10.85.1.128/25, gateway: 10.85.1.129, natOutgoing: true", "would not contain the gateway 10.85.1.1")
	apply("grows", "cidr: 10.85.0.0/22, gateway: 10.85.1.1, natOutgoing: true", "overlaps pool beside")
	apply("grows", "cidr: 10.85.0.0/21, gateway: 10.85.1.1, natOutgoing: true", "of node near-pool")
	apply("grows", "cidr: 10.85.0.0/23, gateway: 10.85.1.1, natOutgoing: true", "")

	apply("blue", "cidr: 10.85.2.0/24, addressSpace: blue", "")
	apply("green", "cidr: 10.85.2.0/25, addressSpace: blue", "overlaps pool blue")
	apply("green", "cidr: 10.96.4.0/24, addressSpace: green", "") // Services have these addresses in the default space.
}

// A pool with its own gateway and ranges loses a tunnel or NAT that it has inherited only if the values say so.
func TestChartKeepsWhatAPoolHasInherited(t *testing.T) {
	dir := t.TempDir()
	job := fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Kubeconfig: filepath.Join(dir, "kubeconfig")}
	must(t, server.Kubeconfig(job.Kubeconfig, server.AdminToken()))
	t.Cleanup(func() {
		_, err := server.Kubectl(context.WithoutCancel(t.Context()), "delete", "ippool", "own", "--wait=false")
		must(t, err)
	})
	for _, step := range []struct{ fields, refusal string }{
		{fields: "vxlanMode: Always, ipipMode: Never, natOutgoing: true"},
		{refusal: "--set pools.own.vxlanMode=Always,pools.own.natOutgoing=true;"},
		{fields: "vxlanMode: Never", refusal: "--set pools.own.natOutgoing=false;"},
		{fields: "vxlanMode: Always, natOutgoing: true"},
		{fields: "vxlanMode: Never, natOutgoing: false"},
		{},
	} {
		const form = "- {apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: own}, spec: {cidr: 10.89.0.0/24, gateway: 10.89.0.1, ranges: [addresses: [10.89.0.128/25]], %s}}"
		file := filepath.Join(dir, "values.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, form, step.fields), 0o600))
		out, err := job.Run(t.Context(), "", "install", "objects", file, "--before-upgrade")
		must(t, err)
		if strings.Contains(out.Stdout, "IPPool own is applied") != (step.refusal == "") || (out.Exit == 0) != (step.refusal == "") || !strings.Contains(out.Stderr, step.refusal) {
			t.Errorf("{%s}: got %+v, want the error %q", step.fields, out, step.refusal)
		}
	}
}

// On Talos the Job puts no new range on the nodes that is outside podSubnets, and leaves old ones alone.
func TestChartKeepsToPodSubnets(t *testing.T) {
	dir := t.TempDir()
	job := fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Kubeconfig: filepath.Join(dir, "kubeconfig")}
	must(t, server.Kubeconfig(job.Kubeconfig, server.AdminToken()))
	kubectl := func(args ...string) {
		t.Helper()
		_, err := server.Kubectl(t.Context(), args...)
		must(t, err)
	}
	apply := func(name, spec string, wantExit int, words string) {
		t.Helper()
		file := filepath.Join(dir, "values.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, "- {apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: %s}, spec: {assignmentMode: Manual, %s}}", name, spec), 0o600))
		out, err := job.Run(t.Context(), "", "install", "objects", file, "--before-upgrade")
		must(t, err)
		if out.Exit != wantExit || !strings.Contains(out.Stdout+out.Stderr, words) {
			t.Errorf("%s {%s}: got %+v, want exit code %d and %q", name, spec, out, wantExit, words)
		}
	}
	defer kubectl("delete", "ippool", "old", "inside", "segment", "--ignore-not-found", "--wait=false")
	must(t, server.Apply(t.Context(), []byte("{apiVersion: v1, kind: Node, metadata: {name: talos}}")))
	defer kubectl("delete", "node", "talos")
	kubectl("patch", "node", "talos", "--subresource=status", "-p", `{"status": {"nodeInfo": {"osImage": "Talos (v1.13.0)"}}}`)
	apply("old", "cidr: 10.86.0.0/24, vxlanMode: Always", 0, "podSubnets of Talos cannot be read")

	kubectl("-n", "kube-system", "run", "manager", "--image=none", "--overrides", `{"spec": {"serviceAccountName": "allod-gc"}}`,
		"--command", "--", "kube-controller-manager", "--cluster-cidr=10.87.0.0/16")
	defer kubectl("-n", "kube-system", "delete", "pod", "manager", "--force")
	apply("old", "cidr: 10.86.0.0/24, vxlanMode: CrossSubnet", 0, "warning: The range 10.86.0.0/24 is outside")
	apply("old", "cidr: 10.86.0.0/23, vxlanMode: Always", 1, "10.86.0.0/23 is outside")
	apply("new", "cidr: 10.88.0.0/24, vxlanMode: Always", 1, "10.88.0.0/24 is outside")
	apply("inside", "cidr: 10.87.0.0/24, vxlanMode: Always", 0, "IPPool inside is applied")
	apply("segment", "cidr: 10.88.0.0/24, gateway: 10.88.0.1", 0, "IPPool segment is applied")
	apply("segment", "cidr: 10.88.0.0/24, gateway: 10.88.0.1, vxlanMode: Always", 1, "10.88.0.0/24 is outside")
}
