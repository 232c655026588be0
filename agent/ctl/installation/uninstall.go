// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/release"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/installation/uninstallcluster"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// UninstallClusterCommand returns the command uninstall-cluster.
func UninstallClusterCommand(program problem.Program, ds store.Opener) *cobra.Command {
	var o uninstallcluster.Options
	cmd := &cobra.Command{
		Use:   "uninstall-cluster",
		Short: "Remove Allod from all nodes, and delete its pools, records and CRDs",
		Long: `Take Allod out of a cluster in which no address is in use. While a pod, a VM or a Service
has an address from Allod, the command names it and changes nothing. A VM may keep running
if its network no longer calls Allod, and it has migrated or restarted since.

In this order the command disables the pools, stops the node agents and the enforcers of
NetworkPolicies, runs "allod-agent uninstall" on every node, stops the collector, and deletes
the collector's Lease and Allod's CRDs with all pools and records, and last the admission
policies that protect these. Afterwards delete the manifests with the tool that has installed
them: kubectl or Helm.

The command starts short-lived pods on the nodes, also with --dry-run, so it needs an
administrator's account. After any interruption run the same command again.
More: docs/upgrade.md#uninstall.`,
		Example: fmt.Sprintf(`  %[1]s uninstall-cluster --dry-run
  %[1]s uninstall-cluster
  %[1]s uninstall-cluster --skip-node worker-7`, program),
		Args: cli.NoArgs("name the cluster with --context"),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return runUninstallCluster(cmd, ds, o) }
	fs := cmd.Flags()
	fs.BoolVar(&o.DryRun, "dry-run", false, "print the changes, and make none")
	fs.StringSliceVar(&o.SkipNodes, "skip-node", nil, `leave Allod on this node, until you run "allod-agent uninstall" there; may be repeated`)
	fs.BoolVar(&o.SkipAllNodes, "skip-all-nodes", false, "like --skip-node, for every node")
	ds.Bind(cmd)
	return cmd
}

// runUninstallCluster removes Allod from the cluster with uninstallcluster.Run.
func runUninstallCluster(cmd *cobra.Command, ds store.Opener, o uninstallcluster.Options) error {
	st, err := ds.Open(cmd)
	if err != nil {
		return err
	}
	c, ok := st.Cluster()
	if !ok {
		return config.UsageError{Err: fmt.Errorf(`the datastore is %s: for a cluster set --%s, on one host run "allod-agent uninstall"`, st, config.FlagKubeconfig)}
	}
	store.Announce(cmd.ErrOrStderr(), st)
	r := &release.Releaser{Store: st, Program: cli.Program(cmd), Out: cmd.OutOrStdout(), Progress: output.NewProgress(cmd.ErrOrStderr())}
	defer r.Progress.Clear()
	o.Say = r.Say
	// Run calls Unused to check that no address is in use, and with release to release the leaked ones too.
	o.Unused = func(ctx context.Context, release bool) error {
		leaked, err := checkNoAddressInUse(ctx, c, r)
		if err != nil || !release {
			return err
		}
		if err := r.Release(ctx, leaked...); err != nil {
			return err
		}
		if r.Skipped > 0 {
			return errors.New("an address that seemed leaked has changed")
		}
		return nil
	}
	if err := uninstallcluster.Run(cmd.Context(), c.Config, o); err != nil {
		return c.Diagnose(err)
	}
	if !o.DryRun {
		r.Say(`now delete Allod's manifests, with "helm uninstall" or "kubectl delete --ignore-not-found"`)
	}
	return r.OutputErr
}

// checkNoAddressInUse returns an error if an address of the cluster is in use, or may be (INV-2). Otherwise it returns
// the leaked addresses. Tunnel addresses do not count, because they end with the nodes' links.
func checkNoAddressInUse(ctx context.Context, c *store.Cluster, r *release.Releaser) ([]release.Batch, error) {
	if err := checkNoMigration(ctx, c); err != nil {
		return nil, err
	}
	s, err := c.Snapshot(ctx, r.Progress)
	if err != nil {
		return nil, err
	}
	if err := checkAllReadable(s); err != nil {
		return nil, err
	}
	reports, _ := agents.Reports(ctx, c) // without them every pod counts
	isBeside := func(node string) bool { return nodecheck.IsBeside(reports[node]) }
	var left leftNetworks
	if len(s.WhereInAllSpaces(isOfVMWithoutPod)) > 0 {
		definitions, err := podnetwork.ListDefinitions(ctx, c.API.Dynamic)
		if err != nil {
			return nil, fmt.Errorf("list the NetworkAttachmentDefinitions: %w", err)
		}
		left = findLeftNetworks(definitions)
	}
	var leaked []release.Batch
	var refused []error
	for _, space := range s.Spaces() {
		all := owners.FindAllocations(space, func(l gc.Leak) bool {
			owner := ipam.RulesOf(l.Slot.Type).Owner
			isOfOtherPlugin := block.IsRebuilt(l.Slot) && l.Slot.Active.IfName == kubeobjects.FirstInterface && isBeside(l.Slot.Active.Node)
			return owner != ipam.OwnerNode && owner != ipam.OwnerBlock && !isOfOtherPlugin && !left.isLeftToGuest(l.Slot)
		})
		batch, inUse, err := r.SelectLeaked(ctx, space, all)
		if err != nil {
			return nil, err
		}
		leaked, refused = append(leaked, batch), append(refused, inUse...)
	}
	if len(refused) == 0 {
		foreign := map[string][]netip.Addr{} // by NAMESPACE/NAME: the IPs of another plugin's eth0
		o, err := owners.ReadAll(ctx, c, s, r.Progress, func(o metav1.Object) {
			if pod, ok := o.(*corev1.Pod); ok && isBeside(pod.Spec.NodeName) && pod.Annotations[multus.DefaultNetworkKey] == "" {
				foreign[pod.Namespace+"/"+pod.Name] = kubeobjects.ReadPodIPs(pod)
			}
		})
		if err != nil {
			return nil, err
		}
		if o.Unknown != "" {
			return nil, fmt.Errorf("it is unknown whether pods use addresses: %s", o.Unknown)
		}
		refused = findUnrecordedUses(s.AllPools(), o, foreign)
	}
	return leaked, joinInUseErrors(refused)
}

// checkNoMigration returns an error during a migration from another allocator, whose pods depend on Allod's files.
func checkNoMigration(ctx context.Context, c *store.Cluster) error {
	moves, err := migration.ReadRecords(ctx, c.Config)
	if err != nil {
		return err
	}
	if len(moves) > 0 {
		return problem.Errorf(`a migration from %s is in progress; finish it or roll it back (see "%s")`, strings.Join(slices.Sorted(maps.Keys(moves)), " and "), problem.OwnCommand("migrate status"))
	}
	return nil
}

// checkAllReadable returns an error if a record that may have an allocation cannot be read.
func checkAllReadable(s snapshot.Snapshot) error {
	advice := problem.Textf(`see "%s", and use the allod-agent of the cluster's version`, problem.OwnCommand("check"))
	for _, u := range s.Unreadable {
		if u.Object.Kind == problem.KindBlock {
			return problem.Errorf("%s cannot be read, and may have addresses in use: %w; %s", u.Object, u.Err, advice)
		}
	}
	if unknown := s.WhereInAllSpaces(block.Slot.Unknown); len(unknown) > 0 {
		return problem.Errorf("the record of %s cannot be read, and the address may be in use; %s", unknown[0].Addr, advice)
	}
	return nil
}

// findUnrecordedUses returns an error for each pod that reports an address of a pool. Such an address can lack a
// record, for example after a backup was restored.
func findUnrecordedUses(pools []pool.Pool, o owners.Lookup, foreign map[string][]netip.Addr) (found []error) {
	for pod := range o.Used() {
		if pod.HostNetwork {
			continue
		}
		for _, addr := range pod.Addrs {
			if i := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(addr) }); i >= 0 && !slices.Contains(foreign[pod.Namespace+"/"+pod.Name], addr) {
				found = append(found, fmt.Errorf("%s of ippool/%s has no record, but pod %s/%s reports it", addr, pools[i].Name, pod.Namespace, pod.Name))
			}
		}
	}
	return found
}

// joinInUseErrors joins the reasons why addresses are in use. It returns nil for none.
func joinInUseErrors(reasons []error) error {
	if len(reasons) == 0 {
		return nil
	}
	const most = 10
	return problem.Errorf("%s %s in use; end the owners first, or take Allod out of the VMs' networks and migrate the VMs (docs/upgrade.md#uninstall; %q lists all):\n%w",
		output.CountIrregular(len(reasons), "address", "addresses"), output.IsOrAre(len(reasons)), problem.OwnCommand("show addresses -A"), errors.Join(reasons[:min(len(reasons), most)]...))
}
