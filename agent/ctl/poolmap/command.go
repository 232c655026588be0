// SPDX-License-Identifier: Apache-2.0

// Package poolmap has the command map, which draws pools. It never writes to the store (INV-12). Its time and
// memory depend on the blocks that exist, and not on the size of a pool.
package poolmap

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/problem"
)

// Command returns the command map.
func Command(program problem.Program, ds store.Opener) *cobra.Command {
	var out output.Format
	cmd := &cobra.Command{
		Use:   "map [POOL...]",
		Short: "Draw how full pools are, who uses them, and when they will be full",
		Long: `Draw each pool as a picture, with its largest users, the room for more nodes, and a
forecast of IP exhaustion. map never changes anything.

One cell is one block, and its shade says how full the block is. In a pool of one block, and on a
LAN of up to 1024 IPs, a cell is one address. If the picture would be too long, a cell covers
several blocks. Rows without a claimed block are left out.

The forecast comes from the ages of the addresses and blocks that are in use now. Allod keeps
no record of earlier use, so map gives a date only for a pool that has grown steadily for at
least four days. After a burst, or if pods are replaced often, it says that the date is unknown.`,
		Example: fmt.Sprintf(`  %[1]s map
  %[1]s map default-v4 -o json`, program),
		RunE: func(cmd *cobra.Command, args []string) error { return run(cmd, &ds, out, args) },
	}
	out.AddFlag(cmd)
	ds.Bind(cmd)
	cmd.ValidArgsFunction = ds.Complete(store.PoolNames)
	return cmd
}

// List is the document of map in JSON and YAML.
type List struct {
	Pools []Pool `json:"pools"`
}

func run(cmd *cobra.Command, ds *store.Opener, out output.Format, args []string) error {
	var names []string
	for _, arg := range args {
		name, err := store.ParsePoolName(arg)
		if err != nil {
			return config.UsageError{Err: err}
		}
		names = append(names, name)
	}
	st, s, err := ds.Read(cmd)
	if err != nil {
		return err
	}
	if err := view.CheckPoolsExist(s, names...); err != nil {
		return errors.Join(err, cli.CheckComplete(s))
	}
	around, err := view.ReadSurroundings(cmd.Context(), st, s)
	if err != nil {
		return err
	}
	list := List{Pools: slices.DeleteFunc(summarizePools(s, around), func(p Pool) bool {
		return len(names) > 0 && !slices.Contains(names, p.Name)
	})}
	if len(s.AllPools())+len(s.Unreadable) == 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), view.NoPoolsAdvice(s, cli.Program(cmd)))
	}
	if note := view.DescribeBlocksWithoutPool(s, cli.Program(cmd)); note != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), note)
	}
	if err := write(cmd, out, list); err != nil {
		return err
	}
	return cli.CheckComplete(s)
}

func write(cmd *cobra.Command, out output.Format, list List) error {
	w := cmd.OutOrStdout()
	if out != output.Table {
		return out.Write(w, list, nil)
	}
	var pictures []string
	for _, p := range list.Pools {
		pictures = append(pictures, p.text(output.TerminalOf(w), cli.Program(cmd)))
	}
	if _, err := io.WriteString(w, strings.Join(pictures, "\n")); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}
