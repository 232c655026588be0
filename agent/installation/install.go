// SPDX-License-Identifier: Apache-2.0

// Package installation has the commands "allod-agent install" and "allod-agent uninstall". It chooses the
// files for this host from the settings; package install writes and removes them.
package installation

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/node/networkpolicy"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// Commands returns both commands. version is the version of this program.
func Commands(version string) []*cobra.Command {
	return []*cobra.Command{installCommand(version), uninstallCommand()}
}

func installCommand(version string) *cobra.Command {
	var s config.Install
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Install Allod's binaries, credential and CNI configuration on this host",
		Long: `Install Allod on this host. In this order: allod-agent and allod in the directory of the
CNI plugins; on a node of a cluster the credential of direct mode; the network
configuration 10-allod.conflist, whose presence makes a node ready.

The image and the tarball have the reference plugins ptp, portmap and loopback. install
copies those that the host lacks or that are too old for the network, and updates its own
copies. On a cluster it refuses a new network configuration if another plugin is missing.

A cluster's node gets its first 10-allod.conflist only if an Automatic pool has a tunnel, NAT
or podNetwork: true. Otherwise the node agent installs the file when such a pool appears.
--pod-network, --replace and a --conflist of your own do not wait for a pool.

If the pods of a cluster's node have the network of another CNI plugin, they keep that
network: 10-allod.conflist is left out. With --replace or a --conflist of your own Allod
becomes their network. --conflist none leaves the file out on every node, also where the
other plugin is not installed yet.

If files of others have the names of Allod's own, they are kept beside the new ones
(.allod-saved), and "allod-agent uninstall" puts them back. The command may run at any
time, while pods start and end. If it was interrupted, run it again.

To change the network configuration, edit the file of --conflist, not the installed
10-allod.conflist. The next installation replaces the installed file, and keeps a copy of
the last edit (.allod-edited).

On one host without a cluster, --boot-unit installs only the systemd unit allod-release. At boot
this unit releases the addresses of containers that ended with the machine.`,
		Example: `  allod-agent install --dry-run
  allod-agent install --kubeconfig /etc/kubernetes/admin.conf --node-name node-a
  allod-agent install --conflist network.json --replace
  allod-agent install --boot-unit`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.Load(cmd); err != nil {
				return config.UsageError{Err: err}
			}
			if s.BootUnit {
				return newRun(cmd, s).installBootUnit(cmd.Context())
			}
			return newRun(cmd, s).install(cmd.Context(), version)
		},
	}
	s.AddFlags(cmd)
	cmd.AddCommand(objectsCommand(version))
	return cmd
}

func uninstallCommand() *cobra.Command {
	var s config.Install
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "Remove Allod from this host, and restore the files that it replaced",
		Long: `Remove Allod from this host: first the links, routes and rules of the network between
nodes, the rules for NetworkPolicies and the WireGuard key, then the network configuration and
the credential of direct mode, the directories /run/allod and /var/lib/allod, last allod-agent
itself. The files that install replaced or renamed are put back.

The embedded store stays unless you add --purge, and queued releases always stay. For each
file that stays the command prints the reason, and the command that removes the file.

On one host, first remove the containers that have addresses; uninstall warns if some exist.
On one node of a cluster, first drain the node and end its agent: without the binaries the
node's pods cannot end. For all nodes use "allod-agent uninstall-cluster".
More: docs/upgrade.md#uninstall and docs/one-host.md#uninstall.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.Load(cmd); err != nil {
				return config.UsageError{Err: err}
			}
			return newRun(cmd, s).uninstall(cmd.Context())
		},
	}
	s.AddUninstallFlags(cmd)
	cmd.AddCommand(onNodeCommand())
	return cmd
}

// run is one execution of a command.
type run struct {
	settings config.Install
	options  install.Options
	changes  int // number of reported changes
	// isHeldBack is true if the network configuration is left out, because another CNI plugin has one, or it has no pool.
	isHeldBack bool
	// hasOldRuntime is true if the node's container runtime may not know CNI 1.1.0.
	hasOldRuntime bool
	hasCRIO       bool
	mtuFacts      mtuFacts

	// note prints information that needs no action.
	note func(format string, args ...any)
	// packageDirs has the directories in which distributions install the reference plugins.
	packageDirs []string
	// isClusterWide is true if Allod is removed from the whole cluster. No IP address of the cluster
	// is in use then, and the agents are stopped.
	isClusterWide bool
	// removed has the files that uninstall has reported as removed. After a dry run they still exist.
	removed []string

	findUnderlay      func(node tunnel.NodeAddresses, s tunnel.Selector, peers []netip.Addr) (tunnel.Underlay, error)
	clearKernel       func(dryRun bool) ([]tunnel.Change, error)
	readPolicyRules   func(kernel.PolicyTable) (kernel.PolicyState, error)
	removePolicyRules func() error
}

// newRun returns a run with the settings s that reports changes on the standard output of cmd, and notes and
// warnings on its standard error.
func newRun(cmd *cobra.Command, s config.Install) *run {
	r := &run{
		settings: s, packageDirs: []string{"/usr/lib/cni", "/usr/libexec/cni"},
		findUnderlay: kernel.FindUnderlay, clearKernel: kernel.Remove,
		readPolicyRules: kernel.ReadPolicyState, removePolicyRules: networkpolicy.RemoveRules,
	}
	r.note = func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), "note: "+format+"\n", args...) }
	r.options = install.Options{
		Dirs: install.Dirs{BinDir: s.BinDir, ConfDir: s.ConfDir, UnitDir: s.UnitDir}, Replace: s.Replace, DryRun: s.DryRun,
		RequirePlugins: s.Cluster(), // On one host, podman searches several directories.
		Say: func(format string, args ...any) {
			r.changes++
			fmt.Fprintf(cmd.OutOrStdout(), format+"\n", args...)
		},
		Warn: func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), "warning: "+format+"\n", args...) },
	}
	if !s.MayReplace() {
		r.options.HeldBack = r.reportHeldBack
	}
	return r
}

// sayIfUnchanged prints a line if the run has reported no change.
func (r *run) sayIfUnchanged(format string, args ...any) {
	if r.changes == 0 {
		r.options.Say(format, args...)
	}
}

// install collects the files that this host needs (binaries, credential, network configuration, reference
// plugins), installs them, and reports what the operator still has to do.
func (r *run) install(ctx context.Context, version string) error {
	from := r.settings.From
	if from == "" {
		self, err := os.Executable()
		if err != nil {
			return fmt.Errorf("directory of this program: %w; set --from", err)
		}
		from = filepath.Dir(self)
	}
	sources := map[string]install.Source{}
	for _, name := range []string{install.Plugin, install.Agent} {
		path := filepath.Join(from, name)
		if err := install.CheckVersion(ctx, path, name, version); err != nil {
			return err
		}
		sources[name] = install.Binary(path)
	}
	if r.settings.Cluster() {
		if err := r.prepareNode(ctx, sources, version); err != nil {
			return err
		}
	} else {
		r.note("this installation is for one host with the embedded store; on a node of a cluster set --kubeconfig and --node-name")
	}
	network, err := r.chooseNetwork()
	if err != nil {
		return err
	}
	if network != nil {
		if r.hasCRIO {
			network = install.DisableGC(network)
		}
		sources[install.Conflist] = install.Text(network)
	}
	r.addReferencePlugins(ctx, sources, from, network)
	if err := install.Install(ctx, r.options, sources); err != nil {
		return err
	}
	if r.hasCRIO {
		if err := install.DisableGCOfMigrations(ctx, r.options); err != nil {
			return err
		}
	}
	if !r.isHeldBack {
		// After a dry run, the plugins that it would copy are still missing.
		missing := slices.DeleteFunc(r.options.MissingPlugins(network), func(name string) bool { return sources[name] != nil })
		r.reportMissingPlugins(missing)
	}
	r.warnOfOutdatedMultus()
	r.sayIfUnchanged("version %s is installed; nothing to change", version)
	return nil
}

// prepareNode does the part of an installation that needs the API server.
func (r *run) prepareNode(ctx context.Context, sources map[string]install.Source, version string) error {
	cfg, err := r.loadRESTConfig("allod-agent/" + version + " (install)")
	if err != nil {
		return err
	}
	if err := r.readNode(ctx, cfg); err != nil {
		return err
	}
	if r.settings.WaitsForPool() {
		r.options.IsDue = func() bool { return r.isNetworkDue(ctx, cfg) }
	}
	r.warnOfDroppedPaths()
	sources[hostpaths.File] = r.renderHostPaths()
	return r.addCredential(sources, cfg)
}
