// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/bynode"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
)

// HostMigrator is the machine on which migrate runs.
type HostMigrator interface {
	// HostLocalSource returns the source of a migration of this machine from host-local to its embedded store.
	HostLocalSource(m HostMigration) (migrations.Source, error)
	// NodeCommands returns the hidden commands that a migration of a cluster runs in pods on the nodes.
	NodeCommands() []*cobra.Command
}

// HostMigration has the settings of a migration of one host from host-local.
type HostMigration struct {
	Options   bynode.Options
	StorePath string // the file of the embedded store
	// The values of --cni-conf-dir, --cni-bin-dir, --lock-file and --whole-host.
	ConfDir, BinDir, LockFile string
	WholeHost                 bool

	Progress *output.Progress
	Out      io.Writer // gets a line for each write
}

// Command returns the command migrate. Its subcommands take over from another allocator, or rename a node.
func Command(program problem.Program, ds store.Opener, host HostMigrator) *cobra.Command {
	const choices = "flannel, host-local, whereabouts, status or rename-node"
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Migrate from Flannel, host-local or whereabouts, or rename a node",
		Args:  cli.NoArgs("say " + choices),
		RunE: func(*cobra.Command, []string) error {
			return config.UsageError{Err: errors.New("say what is to be migrated: " + choices)}
		},
	}
	cmd.AddCommand(flannelCommand(program, ds, host), hostLocalCommand(program, ds, host), whereaboutsCommand(program, ds),
		moveStatusCommand(program, ds, host), renameNodeCommand(program, ds))
	cmd.AddCommand(host.NodeCommands()...)
	return cmd
}

func renameNodeCommand(program problem.Program, ds store.Opener) *cobra.Command {
	var r ipam.RenameNodeRequest
	var force bool
	cmd := &cobra.Command{
		Use:   "rename-node OLD NEW",
		Short: "Transfer the IP addresses and blocks of a renamed node to its new name",
		Long: `Give all records of node OLD to node NEW: blocks, claims, the addresses of its pods and VMs,
and tunnel addresses with their handles. Use it for a machine that came back under another
name, because it was re-imaged or a cloud instance was renamed. Without it the node begins
with new blocks and tunnel addresses, and the old ones are collected.

Run it while the Node object OLD still exists, and delete OLD afterwards: the collector
releases what a deleted node had. OLD and NEW must be the same machine (by the system
UUID that their kubelets report), and OLD must not be Ready. --force skips these checks. An
embedded store knows no Node objects: there nothing is compared.

If the command is interrupted, run it again. More: docs/recovery.md.`,
		Example: fmt.Sprintf(`  %[1]s migrate rename-node ip-10-0-3-7 worker-7 --dry-run
  %[1]s migrate rename-node ip-10-0-3-7 worker-7`, program),
		Args: cobra.ExactArgs(2),
	}
	fs := cmd.Flags()
	fs.BoolVar(&force, "force", false, "on Kubernetes, skip the checks of the Node objects; use this only if no machine runs under the name OLD")
	fs.BoolVar(&r.Plan, "dry-run", false, "only print what would be done")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r.From, r.To = args[0], args[1]
		return runRenameNode(cmd, ds, r, force)
	}
	ds.Bind(cmd)
	return cmd
}

// renameInAllSpaces renames the node in one address space after the other, and adds up the results.
func renameInAllSpaces(ctx context.Context, st store.Store, r ipam.RenameNodeRequest, p *output.Progress) (sum ipam.RenamedNode, err error) {
	s, err := st.Snapshot(ctx, p)
	if err != nil {
		return sum, err
	}
	for _, space := range s.Spaces() {
		err := st.InSpace(space.AddressSpace).Change(ctx, r.Plan, func(ctx context.Context, c *ipam.Client) error {
			got, err := c.RenameNode(ctx, r)
			sum.Blocks += got.Blocks
			sum.Claims += got.Claims
			sum.Allocations += got.Allocations
			return err
		})
		if err != nil {
			return sum, err
		}
	}
	return sum, nil
}

func runRenameNode(cmd *cobra.Command, ds store.Opener, r ipam.RenameNodeRequest, force bool) error {
	st, err := ds.OpenToChange(cmd)
	if err != nil {
		return err
	}
	if c, ok := st.Cluster(); ok {
		r.NodeUID, err = readRenamedNode(cmd.Context(), c, r.From, r.To)
		if err != nil && !force {
			return cli.NothingChanged(fmt.Errorf("%w (to continue anyway, add --force: nothing may run as %s)", c.Diagnose(err), r.From))
		}
	}
	p := output.NewProgress(cmd.ErrOrStderr())
	r.Progress = func(done, of int) { p.Count("blocks and claims of node %s: %d of %d", r.From, done, of) }
	got, err := renameInAllSpaces(cmd.Context(), st, r, p)
	p.Clear()
	switch {
	case errors.Is(err, ipam.ErrInvalid):
		return config.UsageError{Err: err}
	case err != nil:
		return fmt.Errorf("%w; run the same command again to complete it", err)
	}
	text := fmt.Sprintf("node %s renamed to %s%s: %s, %s and %s", r.From, r.To, output.DryRunMark(r.Plan),
		output.Count(got.Blocks, "block"), output.Count(got.Claims, "claim"), output.CountIrregular(got.Allocations, "address", "addresses"))
	if got == (ipam.RenamedNode{}) {
		text = fmt.Sprintf("node %s has no records%s: its name is misspelled, or it was already renamed", r.From, output.DryRunMark(r.Plan))
	}
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), text); err != nil {
		return fmt.Errorf("write output (what was renamed is): %w", err)
	}
	return nil
}
