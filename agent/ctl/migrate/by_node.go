// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/bynode"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/problem"
)

func flannelCommand(program problem.Program, ds store.Opener, host HostMigrator) *cobra.Command {
	return completeByNodeCommand(program, ds, host, &cobra.Command{
		Use:   migration.Flannel,
		Short: "Migrate from Flannel without restarting pods",
		Long: `Take over from Flannel, one node after the other. No pod restarts, and every address stays.

The migration records the addresses of the running pods, closes Flannel's allocator, and lets
new pods get their addresses from Allod. flanneld goes on routing, and --rollback leads
back. --finish stops flanneld, and lets the node agents route on its link.

The command starts short-lived pods on the nodes, also with --dry-run, so it needs an
administrator's account. After any interruption run the same command again.
More: docs/migrate.md#flannel.`,
		Example: fmt.Sprintf(`  %[1]s migrate flannel --dry-run
  %[1]s migrate flannel --node worker-1
  %[1]s migrate flannel
  %[1]s migrate flannel --finish`, program),
	})
}

func hostLocalCommand(program problem.Program, ds store.Opener, host HostMigrator) *cobra.Command {
	return completeByNodeCommand(program, ds, host, &cobra.Command{
		Use:   migration.HostLocal,
		Short: "Migrate a cluster or a single host from host-local without restarting pods",
		Long: `Take over from the IPAM plugin host-local. The main plugin and the routes stay as they are.
No pod or container restarts, and every address stays. --rollback leads back until --finish.

On a cluster the command starts short-lived pods on the nodes, also with --dry-run, so it
needs an administrator's account. On one host, with the embedded store, run it as root.
After any interruption run the same command again. More: docs/migrate.md#host-local.`,
		Example: fmt.Sprintf(`  %[1]s migrate host-local --dry-run
  %[1]s migrate host-local
  allod-agent migrate host-local --datastore bolt --network podman`, program),
	})
}

// completeByNodeCommand adds the flags and the run function to the command for Flannel or host-local, which are
// migrated node by node.
func completeByNodeCommand(program problem.Program, ds store.Opener, host HostMigrator, cmd *cobra.Command) *cobra.Command {
	var r migrations.Request
	o := nodeOptions{Options: bynode.Options{Program: program}, ds: ds, host: host}
	fs := cmd.Flags()
	fs.StringSliceVar(&r.Nodes, "node", nil, "only this node; may be repeated")
	fs.BoolVar(&o.NoProbe, "no-probe", false, "skip the probe pod that checks each node; use this if NetworkPolicies would drop its packets")
	if cmd.Name() == migration.HostLocal {
		o.addFlags(fs)
	}
	return completeCommand(cmd, &o.ds, &r, func(st store.Store, p *output.Progress) (migrations.Source, error) {
		if fs.Changed("node") && len(r.Nodes) == 0 {
			return nil, config.UsageError{Err: errors.New("--node is empty: name a node, or leave the flag out for all nodes")}
		}
		return o.newSource(cmd.Name(), st, p, cmd.OutOrStdout())
	})
}

// nodeOptions are the settings of a migration from Flannel or host-local.
type nodeOptions struct {
	bynode.Options
	ds                        store.Opener
	host                      HostMigrator
	flags                     *pflag.FlagSet // nil: none of the following is set
	confDir, binDir, lockFile string
	wholeHost                 bool
}

func (o *nodeOptions) addFlags(fs *pflag.FlagSet) {
	o.flags = fs
	fs.StringVar(&o.Network, "network", "", "without Kubernetes, the name of the network; default: the only one that uses host-local")
	fs.StringVar(&o.confDir, "cni-conf-dir", config.DefaultConfDir, "without Kubernetes, the directory of the network configurations")
	fs.StringVar(&o.binDir, "cni-bin-dir", config.DefaultBinDir, "without Kubernetes, the directory in which the runtime finds the plugin allod")
	fs.StringVar(&o.lockFile, "lock-file", hostpaths.DefaultLockFile, "without Kubernetes, the plugin's lock file")
	fs.BoolVar(&o.wholeHost, "whole-host", false, "without Kubernetes, set this if the host is itself a system container, such as LXC or systemd-nspawn")
}

// newSource returns the source for a migration from the allocator name, on a cluster or on one host. It refuses
// flags that do not fit the store. On one host each write is reported to out.
func (o *nodeOptions) newSource(name string, st store.Store, p *output.Progress, out io.Writer) (migrations.Source, error) {
	o.Count = p.Count
	c, isCluster := st.Cluster()
	switch {
	case !isCluster && name == migration.HostLocal:
		return o.host.HostLocalSource(HostMigration{
			Options: o.Options, StorePath: o.ds.Path, ConfDir: o.confDir, BinDir: o.binDir, LockFile: o.lockFile,
			WholeHost: o.wholeHost, Progress: p, Out: out,
		})
	case !isCluster:
		return nil, config.UsageError{Err: fmt.Errorf("%s runs on a cluster: set --%s", name, config.FlagKubeconfig)}
	}
	for _, flag := range []string{"network", "cni-conf-dir", "cni-bin-dir", "lock-file", "whole-host"} {
		if o.flags != nil && o.flags.Changed(flag) {
			return nil, config.UsageError{Err: fmt.Errorf("--%s is for one host (--datastore bolt): on a cluster the pods' network moves, with the settings of the node agents", flag)}
		}
	}
	return bynode.OnCluster(name, c.Config, moveStore{st, p}, o.Options)
}
