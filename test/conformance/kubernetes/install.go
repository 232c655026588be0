// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/test/fixture"
)

//go:embed coredns.yaml
var coreDNSManifest string

// dualStackManifest has the changes of docs/networking.md for IPv6.
const dualStackManifest = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: default-v6 }
spec: { cidr: "fd00:64::/104", gateway: "fd00:64::1", vxlanMode: Always, natOutgoing: true }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: allod, namespace: kube-system }
data: { ALLOD_FAMILIES: "IPv4,IPv6" }
`

// loadBalancerManifest lets Allod assign IPs of the nodes' subnet to Services without a class, and
// MetalLB announce them.
const loadBalancerManifest = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: services-v4 }
spec: { cidr: 192.0.2.128/26, allowedUses: [LoadBalancer] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: allod-collector, namespace: kube-system }
data: { ALLOD_LOAD_BALANCER_CLASSES: '[""]' }
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: { name: allod, namespace: metallb-system }
spec: { addresses: [192.0.2.128/26] }
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: { name: allod, namespace: metallb-system }
spec: { ipAddressPools: [allod] }
`

// step is a call of kubectl with its standard input.
type step struct {
	args  []string
	input string
}

func newStep(command string) step { return step{args: strings.Fields(command)} }

func newApplyStep(manifest string) step { return step{[]string{"apply", "-f", "-"}, manifest} }

func newRolloutStep(namespace, object string) step {
	return newStep("rollout status --timeout=20s -n " + namespace + " " + object)
}

// runSteps repeats each step until it succeeds. For example, a new CRD is not served at once.
func (c *cluster) runSteps(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if err := c.awaitKubectl(ctx, s.input, s.args...); err != nil {
			return err
		}
	}
	return nil
}

// installAllod follows docs/install.md. In place of a registry, the nodes get the release's image archive.
func (c *cluster) installAllod(ctx context.Context) error {
	for _, n := range c.nodes {
		if err := c.importRelease(ctx, n); err != nil {
			return err
		}
	}
	var steps []step
	for _, name := range []string{"install.yaml", "default-pool.yaml"} {
		manifest, err := os.ReadFile(filepath.Join(c.programs.release, name))
		if err != nil {
			return err
		}
		steps = append(steps, newApplyStep(string(manifest)))
	}
	if slices.Contains(c.families, fixture.IPv6) {
		steps = append(steps, newApplyStep(dualStackManifest), newStep("rollout restart -n kube-system daemonset/allod-agent"))
	}
	return c.runSteps(ctx, append(steps,
		newRolloutStep("kube-system", "daemonset/allod-agent"),
		newRolloutStep("kube-system", "deployment/allod-gc"),
		newStep("wait --timeout=20s --for=condition=Ready nodes --all"))...)
}

func (c *cluster) importRelease(ctx context.Context, n *node) error {
	archives, _ := filepath.Glob(filepath.Join(c.programs.release, "allod_*_image.tar")) // A bad pattern matches nothing.
	if len(archives) != 1 {
		return fmt.Errorf("%s has %d image archives instead of one: run `make release-native`", c.programs.release, len(archives))
	}
	archive, err := os.Open(archives[0])
	if err != nil {
		return err
	}
	defer archive.Close()
	return n.runtime.Import(ctx, c.programs.releaseImage, archive)
}

func (c *cluster) installDNS(ctx context.Context) error {
	return c.runSteps(ctx, newApplyStep(coreDNSManifest), newRolloutStep("kube-system", "deployment/coredns"))
}

// installLoadBalancer runs MetalLB's speakers without its controller, as docs/load-balancer.md describes.
func (c *cluster) installLoadBalancer(ctx context.Context) error {
	manifest, err := c.programs.readMetalLBManifest()
	if err != nil {
		return err
	}
	return c.runSteps(ctx,
		newApplyStep(manifest),
		newStep("scale -n metallb-system deployment/controller --replicas=0"),
		newStep("delete validatingwebhookconfiguration metallb-webhook-configuration"),
		newStep("create -n metallb-system secret generic memberlist --from-literal=secretkey=0123456789abcdef"),
		newApplyStep(loadBalancerManifest),
		newStep("rollout restart -n kube-system deployment/allod-gc"),
		newRolloutStep("kube-system", "deployment/allod-gc"),
		newRolloutStep("metallb-system", "daemonset/speaker"))
}

// checkNoLeak waits until the specs' namespaces are deleted, and then until `allod-agent check` has
// nothing to report. A notice counts too, because a leaked IP is only a notice while a collector runs.
// The wait is shorter than the default leakGracePeriod, so the collector cannot hide a new leak.
func (c *cluster) checkNoLeak(ctx context.Context) error {
	return c.await(ctx, func() error {
		namespaces, err := c.runKubectl(ctx, "", "get", "namespaces", "--selector=e2e-run", "--output=name")
		if err != nil {
			return err
		}
		if len(namespaces) > 0 {
			return fmt.Errorf("namespaces of the specs are not deleted:\n%s", namespaces)
		}
		out, err := c.runKubectl(ctx, "", "exec", "-n", "kube-system", "deployment/allod-gc", "--", "/allod-agent", "check", "--output=json")
		if err != nil {
			return err
		}
		var report struct {
			Unknown  string            // why pods and nodes were not compared
			Problems []json.RawMessage // includes the notices
		}
		if err := json.Unmarshal(out, &report); err != nil {
			return err
		}
		if len(report.Problems) > 0 || report.Unknown != "" {
			return fmt.Errorf("allod-agent check has findings after the specs:\n%s", out)
		}
		return os.WriteFile(filepath.Join(c.logDir, "check.json"), out, 0o644)
	})
}
