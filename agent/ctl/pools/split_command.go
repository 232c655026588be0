// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// SplitCommand returns the command split.
func SplitCommand(program problem.Program, ds store.Opener) *cobra.Command {
	var r ipam.SplitRequest
	var gateways []string
	cmd := &cobra.Command{
		Use:   "split ippool/NAME --into N",
		Short: "Split a pool into smaller pools",
		Long: `Replace a pool by N pools of equal size, called NAME-0 and so on, with the same settings.
N is a power of two, and no part may be smaller than a block. No address that is in use
changes, and new pods get addresses all the time. IPReservations stay as they are.
A pool with ranges cannot be split: add ranges to it instead.

Afterwards the pool is gone. A pod, Service, namespace or network configuration that names it, or
its CIDR, gets no address until it names the new pools.

The part that contains the gateway keeps it. Each other part gets a gateway of its own for
new pods: the address at the same place in that part, or the one that --gateway names.
With ptp any address will do; on a shared segment a router must have it. Running pods keep
their gateway.

If the command is interrupted, run it again. More: docs/pools.md.`,
		Example: fmt.Sprintf(`  %[1]s split ippool/default-v4 --into 4 --dry-run
  %[1]s split ippool/default-v4 --into 4
  %[1]s split ippool/lan --into 2 --gateway 10.80.128.254`, program),
		Args: cobra.ExactArgs(1),
	}
	fs := cmd.Flags()
	fs.IntVar(&r.Into, "into", 0, "how many pools to make: 2, 4, 8, … (required)")
	fs.StringArrayVar(&gateways, "gateway", nil, "gateway of the part that contains this address (repeatable)")
	fs.BoolVar(&r.Plan, "dry-run", false, "only print what would be done")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var err error
		if r.Pool, err = store.ParsePoolName(args[0]); err != nil {
			return config.UsageError{Err: err}
		}
		if r.Into == 0 {
			return config.UsageError{Err: errors.New("--into N is required")}
		}
		for _, g := range gateways {
			addr, err := cli.ParseIP(g)
			if err != nil {
				return config.UsageError{Err: fmt.Errorf("--gateway: %w", err)}
			}
			r.Gateways = append(r.Gateways, addr)
		}
		return runSplit(cmd, ds, r)
	}
	ds.Bind(cmd)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		name := strings.TrimPrefix(typed, store.KindPool+"/")
		names, directive := ds.Complete(store.PoolNames)(cmd, args, name)
		for i := range names {
			names[i] = strings.TrimSuffix(typed, name) + names[i]
		}
		return names, directive
	}
	return cmd
}

// runSplit plans the split, lets the API server of a cluster check it, and then carries it out, unless r.Plan asks
// for a dry run.
func runSplit(cmd *cobra.Command, ds store.Opener, r ipam.SplitRequest) error {
	st, err := ds.OpenToChange(cmd)
	if err != nil {
		return err
	}
	p := output.NewProgress(cmd.ErrOrStderr())
	s, err := st.Snapshot(cmd.Context(), p)
	if err != nil {
		return cli.NothingChanged(err)
	}
	st = st.InSpace(s.OfPool(r.Pool).AddressSpace)
	r.Progress = func(done, of int) { p.Count("updating blocks and claims: %d of %d", done, of) }
	var got ipam.Split // the result of the latest call of split
	split := func(plan bool) error {
		r := r
		r.Plan = plan
		err := st.Change(cmd.Context(), plan, func(ctx context.Context, c *ipam.Client) error {
			got, err = c.SplitPool(ctx, r)
			return err
		})
		p.Clear()
		return err
	}
	const planOnly, forReal = true, false
	// Always plan first, so that a split that would be refused half-way does not begin.
	if err := split(planOnly); err != nil {
		return cli.NothingChanged(err)
	}
	if c, ok := st.Cluster(); ok {
		if err := (ClusterEditor{Cluster: c}).RehearseSplit(cmd.Context(), r.Pool, got.Parts); err != nil {
			return cli.NothingChanged(c.Diagnose(err))
		}
	}
	if !r.Plan {
		if err := split(forReal); err != nil {
			return fmt.Errorf("%w; run the same command again to complete it", err)
		}
	}
	return reportSplit(cmd.OutOrStdout(), cmd.ErrOrStderr(), cli.Program(cmd), r, got)
}

// reportSplit prints the new pools to out. To errOut it prints the gateways that are in use, and what the operator
// still has to change.
func reportSplit(out, errOut io.Writer, program problem.Program, r ipam.SplitRequest, got ipam.Split) error {
	var text strings.Builder
	fmt.Fprintf(&text, "%s split%s: %s updated\n", store.Ref{Kind: store.KindPool, Name: r.Pool}, output.DryRunMark(r.Plan), output.CountIrregular(got.Moved, "block or claim", "blocks and claims"))
	var rows [][]string
	for _, part := range got.Parts {
		rows = append(rows, []string{part.Name, part.Spec.CIDR.String(), v1alpha1.FromPool(part).Spec.Gateway})
	}
	output.WriteColumns(&text, "POOL CIDR GATEWAY", rows)
	if _, err := io.WriteString(out, text.String()); err != nil {
		return fmt.Errorf("write output (what was split is): %w", err)
	}
	for _, g := range got.GatewaysInUse {
		advice := "give the pool another gateway"
		if _, newAddress := audit.AdviceFor(g.Holder); !newAddress.IsZero() {
			advice += "; or, " + newAddress.For(program)
		} else if len(g.Holder.Sandboxes()) > 0 {
			advice = "delete that pod, or " + advice
		}
		fmt.Fprintf(errOut, "warning: %v, which got it meanwhile: %s\n", g, advice)
	}
	if slices.ContainsFunc(got.Parts, plan.ForServices) {
		fmt.Fprintf(errOut, "note: Services keep their addresses; where their annotations name pool %s, name the new pools\n", r.Pool)
		return nil
	}
	fmt.Fprintf(errOut, "note: where annotations of pods and namespaces, or ipv4Pools and ipv6Pools of networks, name pool %s or its CIDR, name the new pools\n", r.Pool)
	if slices.ContainsFunc(got.Parts, func(p pool.Pool) bool { return p.HasGateway() && !p.Spec.NodeSubnets }) { // a block does not change
		fmt.Fprintf(errOut, "note: with isGateway, a bridge keeps the address and the prefix length that it has from pool %s, %s\n", r.Pool, RenewBridgeAdvice)
	}
	return nil
}
