// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// PreflightCommand returns the command preflight.
func PreflightCommand(program problem.Program) *cobra.Command {
	var ds config.Datastore
	var out output.Format
	var podCIDRs []string
	var isPodNetwork bool
	cmd := &cobra.Command{
		Use:   "preflight",
		Short: "Check a cluster before the installation, and print the chart values to use",
		Long: `Check whether Allod can be installed on a cluster, and print the chart values to
use. preflight needs only a kubeconfig, such as an administrator's. It changes nothing and
starts no pod, so it cannot see the nodes' kernels, firewalls or files.

It checks the versions of Kubernetes and containerd, the distribution and its CNI
directories, other CNI plugins, overlaps of the pod CIDR with nodes and Services, and
whether kube-proxy's clusterCIDR covers the pod CIDR.

If the cluster has another CNI plugin, or Allod is installed in kube-system to run beside one,
preflight assumes that this plugin stays the pod network, unless a pool is made for Allod's.
To replace the plugin or to migrate from it, add --pod-network. Beside another plugin, preflight
checks that Multus runs, and that no pool overlaps that plugin's pod CIDR.

For the pod network, preflight checks --pod-cidr, or proposes the cluster's own pod CIDR. If the
cluster has IPPools for pods already, it checks these.

Exit code 3 when there is a problem, 0 when there is none or there are only warnings.
More: docs/pod-network.md.`,
		Example: fmt.Sprintf(`  %[1]s preflight
  %[1]s preflight --pod-cidr 10.64.0.0/16,fd00:64::/64`, program),
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ds.LoadCluster(cmd)
			wanted, err := preflight.ParsePodCIDRs(podCIDRs)
			if err != nil {
				return config.UsageError{Err: fmt.Errorf("--pod-cidr: %w", err)}
			}
			isChosen := cmd.Flags().Changed("pod-network")
			if isChosen && !isPodNetwork && len(wanted) > 0 {
				return config.UsageError{Err: errors.New("--pod-cidr and --pod-network=false contradict each other; remove one of them")}
			}
			c, err := store.OpenCluster(ds, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			facts, err := readPreflightFacts(cmd.Context(), c)
			if err != nil {
				return err
			}
			facts.Program = cli.ProgramOfOutput(cmd)
			if !isChosen {
				isPodNetwork = len(wanted) > 0 || !facts.HasOtherPodNetwork()
			}
			r := preflight.CheckBeside(facts)
			if isPodNetwork {
				r = preflight.Check(facts, wanted)
			}
			if err := out.Write(cmd.OutOrStdout(), r, func(w io.Writer) { writePreflight(w, c.Name, r, isPodNetwork) }); err != nil {
				return err
			}
			if r.Count(preflight.Problem) > 0 {
				return cli.ErrProblems
			}
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&podCIDRs, "pod-cidr", nil, "`CIDRs` for pods to check, one of each family; default: the cluster's own")
	cmd.Flags().BoolVar(&isPodNetwork, "pod-network", false, "whether Allod is to be the pod network; the default depends on the cluster")
	out.AddFlag(cmd)
	ds.AddClusterFlags(cmd)
	return cmd
}

func readPreflightFacts(ctx context.Context, c *store.Cluster) (preflight.ClusterFacts, error) {
	facts, err := preflight.Read(ctx, c.API, c.Records.Store())
	if err != nil {
		return facts, c.Diagnose(err)
	}
	facts.Occupied, err = c.OccupiedAddresses(ctx)
	return facts, err
}

func writePreflight(w io.Writer, cluster string, r preflight.Report, isPodNetwork bool) {
	fmt.Fprintf(w, "cluster          %s\n", plaintext.Line(cluster))
	fmt.Fprintf(w, "Kubernetes       %s\n", plaintext.Line(r.Kubernetes))
	fmt.Fprintf(w, "distribution     %s\n", r.Distribution)
	fmt.Fprintf(w, "CNI directories  %s, %s\n", plaintext.Line(r.CNIBinDir), plaintext.Line(r.CNIConfDir))
	for _, cidr := range r.PodCIDRs {
		fmt.Fprintf(w, "pod CIDR         %s (%s)\n", cidr, r.PodCIDRsFrom)
	}
	if !isPodNetwork && len(r.PodCIDRs) > 0 {
		fmt.Fprintln(w, "                 Allod's pools and their LANs must lie outside the pod CIDR.")
	}
	for _, f := range r.Findings {
		fmt.Fprintf(w, "\n%s %s\n  what  %s\n  do    %s\n", f.Severity, f.Code, plaintext.Line(f.What), plaintext.Line(f.Action))
	}
	problems := r.Count(preflight.Problem)
	fmt.Fprintf(w, "\n%s, %s. ", output.Count(problems, "problem"), output.Count(r.Count(preflight.Warning), "warning"))
	switch {
	case r.PoolsExist:
		fmt.Fprintln(w, "Allod was installed before: keep the values of that installation.")
		return
	case r.Values[preflight.BesideValue] != "", !isPodNetwork && problems == 0:
		fmt.Fprint(w, "This installs Allod beside the other CNI plugin, which stays the pod network:")
	case problems > 0:
		fmt.Fprint(w, "Solve the problems before you install with:")
	case len(r.Findings) > 0:
		fmt.Fprint(w, "This makes Allod the pod network. Follow the warnings' advice before you install with:")
	default:
		fmt.Fprint(w, "Install with:")
	}
	fmt.Fprintf(w, "\n\n  helm install allod allod-*.tgz -n %s --wait", preflight.Namespace)
	for _, name := range slices.Sorted(maps.Keys(r.Values)) {
		fmt.Fprintf(w, " --set %s=%s", name, plaintext.Argument(r.Values[name]))
	}
	fmt.Fprintln(w)
	if !isPodNetwork {
		fmt.Fprintln(w, "\nTo make Allod the pod network instead, run preflight with --pod-network.")
	}
}
