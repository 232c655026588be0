// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
)

// DeleteCommand returns the command delete.
func DeleteCommand(program problem.Program, ds store.Opener) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "delete KIND/NAME...",
		Short: "Delete pools, reservations or the configuration",
		Long: fmt.Sprintf(`Delete objects by the names that apply prints: ippool/NAME, ipreservation/NAME or
ipamconfiguration/default (whose defaults then hold). The kind may also be written
as kubectl takes it: ippools or ipp, ipreservations or ipr, ipamconfigurations or
ipamconfig.

A pool can be deleted when none of its addresses is allocated or cooling. To retire a
pool that is in use, apply it with "disabled: true", wait until its pods are gone, then
delete it. To change a pool's blockSize or addressSpace, delete it and apply the new one.
To rename a pool, first create one with the new name and the same CIDR: delete then hands
all addresses over to it. Addresses that are recorded only because pods of another CNI
plugin report them do not keep a pool: delete releases them.

A VM keeps its address of a disabled pool, also through a restart. To move a VM to another
pool, stop it, release its address with "%s release --force", and start it.

A Service keeps its address too. To move a Service, name another address or pool in its
annotations. Its old address then cools down for at least a minute.

Nodes move their tunnel addresses out of a disabled pool if another pool with the same kind
of tunnel serves them. Without such a pool, set vxlanMode and ipipMode to Never when the
pods are gone.

All objects are checked before the first is deleted. When one is refused, nothing is
changed.

On Kubernetes a pool is first marked as deleted and allocates no more IPs. It is removed
when its claims and blocks are gone. delete waits for that, and says what holds the pool
when the time is up. If the command is interrupted, run it again.`, program),
		Example: fmt.Sprintf(`  %[1]s delete ippool/default-v4
  %[1]s delete ipreservation/routers ipamconfiguration/default`, program),
		Args: cli.SomeArgs("name the objects to delete, for example ippool/default-v4"),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return runDelete(cmd, ds, timeout, args) }
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "on Kubernetes, how long to wait until a pool is gone")
	ds.Bind(cmd)
	cmd.ValidArgsFunction = ds.Complete(store.RefNames)
	return cmd
}

func runDelete(cmd *cobra.Command, ds store.Opener, timeout time.Duration, args []string) error {
	var refs []store.Ref
	for _, arg := range args {
		r, err := store.ParseRef(arg)
		switch {
		case err != nil:
			return config.UsageError{Err: err}
		case !slices.Contains(refs, r):
			refs = append(refs, r)
		}
	}
	st, err := ds.OpenToChange(cmd)
	if err != nil {
		return err
	}
	editor, err := EditorFor(st)
	if err != nil {
		return err
	}
	gone, err := editor.Delete(cmd.Context(), refs, timeout, output.NewProgress(cmd.ErrOrStderr()))
	for _, r := range gone {
		if _, werr := fmt.Fprintf(cmd.OutOrStdout(), "%s deleted\n", r); werr != nil {
			return errors.Join(fmt.Errorf("write output (what was deleted is gone): %w", werr), err)
		}
	}
	return err
}
