// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// xtablesImage has the programs that xtablesScript builds.
const xtablesImage = "allod.test/allod-xtables:1"

//go:embed xtables.sh
var xtablesScript string

// installEnforcer applies the release's network-policy.yaml, because the specs do not wait for an idle enforcer.
// On a kernel without nft_queue, the
// enforcer's pods get xtablesImage in place of the release's image. Nothing else differs.
func (c *cluster) installEnforcer(ctx context.Context) error {
	manifest, err := os.ReadFile(filepath.Join(c.programs.release, "network-policy.yaml"))
	if err != nil {
		return err
	}
	const set = "daemonset/allod-network-policy"
	replace := newStep("rollout restart -n kube-system " + set)
	if hasNftQueue(ctx) {
		printProgress("the enforcer is the release's, unchanged")
	} else {
		printProgress("the enforcer is rebuilt to use the xtables target NFQUEUE, because this kernel has no nft_queue")
		if err := c.loadXtablesImage(ctx); err != nil {
			return err
		}
		replace = newStep("set image -n kube-system " + set + " enforcer=" + xtablesImage)
	}
	if err := c.runSteps(ctx, newApplyStep(string(manifest)), replace, newRolloutStep("kube-system", set)); err != nil {
		return err
	}
	return c.await(ctx, func() error { return c.checkEnforced(ctx) })
}

// hasNftQueue tries a rule with a queue, in a network namespace of its own.
func hasNftQueue(ctx context.Context) bool {
	const rules = "add table inet probe; add chain inet probe probe; add rule inet probe probe queue"
	return exec.CommandContext(ctx, "unshare", "--net", "nft", rules).Run() == nil
}

func (c *cluster) loadXtablesImage(ctx context.Context) error {
	dir := filepath.Join(c.workspace.Dir, "xtables")
	if out, err := exec.CommandContext(ctx, "sh", "-euc", xtablesScript, "sh", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("rebuild the enforcer: %w\n%s", err, out)
	}
	files := map[string][]byte{}
	for _, name := range []string{"allod-agent", "kube-network-policies"} {
		program, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		files[name] = program
	}
	for _, n := range c.nodes {
		if err := n.runtime.LoadImage(ctx, xtablesImage, files, "/allod-agent"); err != nil {
			return err
		}
	}
	return nil
}

// checkEnforced fails unless every node reports an enforcer that works without a warning. For
// example, an enforcer that cannot use the NRI socket is ready, but has a warning.
func (c *cluster) checkEnforced(ctx context.Context) error {
	for _, n := range c.nodes {
		out, err := c.runKubectl(ctx, "", "get", "nodereport", n.name, "--output=json")
		if err != nil {
			return err
		}
		var report v1alpha1.NodeReport
		if err := json.Unmarshal(out, &report); err != nil {
			return err
		}
		found := meta.FindStatusCondition(report.Status.Conditions, v1alpha1.ConditionNetworkPolicyEnforced)
		if found == nil {
			return fmt.Errorf("%s reports no enforcer", n.name)
		}
		if found.Status != metav1.ConditionTrue || found.Reason != "OK" {
			return fmt.Errorf("%s reports %s=%s with the reason %s: %s", n.name, found.Type, found.Status, found.Reason, found.Message)
		}
	}
	return nil
}
