// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// uninstall removes Allod from this host. It removes the installed files last, because this program is one
// of them, and the operator must be able to run it again after an error.
func (r *run) uninstall(ctx context.Context) error {
	if err := r.checkNoOtherInstallation(); err != nil {
		return err
	}
	if err := r.checkNothingInUse(ctx); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	if err := r.warnOfAllocatedAddresses(ctx); err != nil {
		return err
	}
	if err := r.removeReadyFile(); err != nil {
		return err
	}
	if err := r.removeNodeNetwork(); err != nil {
		return err
	}
	if err := r.removePolicyTables(); err != nil {
		return fmt.Errorf("%w; Allod stays installed: remove the cause, and run the command again", err)
	}
	if err := r.removeFile(r.keyFile()); err != nil {
		return fmt.Errorf("WireGuard key: %w; Allod stays installed: remove the file, and run the command again", err)
	}
	if exists(r.options.Path(install.Conflist)) && !exists(r.options.Path(install.Agent)) {
		r.options.Warn("Allod's programs are not in %s: if you installed them with another --cni-bin-dir, delete allod and allod-agent there", r.settings.BinDir)
	}
	options := r.options
	options.Last = func() error {
		if err := r.removeStateAndRunDirs(ctx); err != nil {
			return fmt.Errorf("%w; remove the cause, and run the command again", err)
		}
		return nil
	}
	if err := install.Uninstall(ctx, options); err != nil {
		return err
	}
	r.sayIfUnchanged("nothing that \"allod-agent install\" wrote is in %s and %s", r.settings.BinDir, r.settings.ConfDir)
	r.warnOfOutdatedMultus()
	return r.reportOperatorFiles()
}

// checkNoOtherInstallation returns an error if the binaries belong to an installation with another CNI
// configuration directory. Removing them would leave that network configuration without its plugin.
func (r *run) checkNoOtherInstallation() error {
	// Ignore a damaged record of the kubeconfig's path, so that the uninstallation can remove it.
	recordedKubeconfig, _ := direct.InstalledKubeconfig(r.settings.BinDir)
	recorded, err := os.Stat(recordedKubeconfig)
	if err != nil {
		return nil
	}
	if expected, err := os.Stat(r.options.Path(install.Kubeconfig)); err == nil && os.SameFile(recorded, expected) {
		return nil
	}
	return fmt.Errorf("the programs in %s serve the installation in %s, not one in %s; nothing was changed. Leave out --cni-conf-dir to remove that installation",
		r.settings.BinDir, filepath.Dir(filepath.Dir(recordedKubeconfig)), r.settings.ConfDir)
}

// reportOperatorFiles names the files that stay because they have the operator's own work.
func (r *run) reportOperatorFiles() error {
	for _, path := range r.options.Edits() {
		r.noteKept(path, "it is your last edit of an installed file")
	}
	if !r.settings.DryRun {
		for _, name := range []string{install.Plugin, install.Agent} {
			if path := r.options.Path(name); exists(path) {
				r.noteKept(path, `no record says that "allod-agent install" wrote it`)
			}
		}
	}
	confs, err := r.options.Confs()
	for _, c := range confs {
		if c.Allod && c.File != install.Conflist {
			r.noteKept(r.options.Path(c.File), `this network uses Allod, but "allod-agent install" did not write it`)
		}
	}
	return err
}

// noteKept tells the operator why uninstall keeps a file or directory, and how to remove it.
func (r *run) noteKept(path, why string) {
	r.note("%s stays: %s. To remove it: rm -r %s", path, why, plaintext.Quote(path))
}

// removeReadyFile removes the ready file that the installed network configuration names. Otherwise pods
// would not wait for the node's network if Allod is installed again before the next boot. A ready file
// outside Allod's run directory may belong to another program, and stays.
func (r *run) removeReadyFile() error {
	text, _ := plaintext.ReadFile(r.options.Path(install.Conflist)) // without a configuration no ready file is known
	for _, p := range parseMainPlugins(text) {
		file := p.IPAM.ReadyFile
		if filepath.Dir(file) != r.settings.RunDir {
			continue
		}
		if err := r.removeFile(file); err != nil {
			return fmt.Errorf("ready file: %w", err)
		}
	}
	return nil
}

// removeFile removes a file or an empty directory, and reports that. It does nothing if the file is missing.
func (r *run) removeFile(file string) error { return r.removeAs(file, file) }

// removeAs is removeFile with another description of the file.
func (r *run) removeAs(file, description string) error {
	if !exists(file) {
		return nil
	}
	if !r.settings.DryRun {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	r.removed = append(r.removed, file)
	r.sayRemoved(description)
	return nil
}

// removeNodeNetwork removes the agent's links, routes and rules from the kernel (case T57), and reports
// each. A large cluster has thousands of routes, so these are only counted. It warns if the node has used
// WireGuard and the key file is not where it is expected.
func (r *run) removeNodeNetwork() error {
	changes, err := r.clearKernel(r.settings.DryRun)
	routes := 0
	for _, c := range changes {
		switch o := c.Object(); o.Kind() {
		case tunnel.KindRoute:
			routes++
		case tunnel.KindAddress, tunnel.KindFDB, tunnel.KindNeighbour, tunnel.KindPeer: // parts of a link
		default:
			r.sayRemoved(o.String())
		}
	}
	if routes > 0 {
		r.sayRemoved(fmt.Sprintf("routes of protocol %d: %d", tunnel.Protocol, routes))
	}
	if err != nil {
		return fmt.Errorf("network between nodes: %w; Allod stays installed: make sure that its agent has ended, and run the command again", err)
	}
	if len(changes) > 0 && !r.isClusterWide {
		r.options.Warn("an agent that still runs builds the network again, and other nodes send packets here until you delete the Node or its TunnelEndpoint")
	}
	hadKey := slices.ContainsFunc(changes, func(c tunnel.Change) bool {
		link, _ := c.Old.(tunnel.Link)
		return !link.Key.IsZero()
	})
	if hadKey && !exists(r.keyFile()) {
		r.options.Warn("the node has used WireGuard, but %s does not exist: to remove the private key, give the agent's --state-dir", r.keyFile())
	}
	return nil
}

// removePolicyTables removes the nftables tables of Allod's enforcer, and reports each. Without Allod's own table,
// the table of kube-network-policies belongs to another installation of that program, and stays.
func (r *run) removePolicyTables() error {
	rules, err := r.readPolicyRules(kernel.PolicyTable{})
	if errors.Is(err, fs.ErrPermission) {
		return nil // A user without privileges sees no rules, and may still uninstall from directories of their own.
	}
	if err != nil || !rules.HasOwnTable {
		return err
	}
	if !r.settings.DryRun {
		if err := r.removePolicyRules(); err != nil {
			return err
		}
	}
	r.sayRemoved("nftables table inet allod-policy")
	if rules.HasEnforcerTable {
		r.sayRemoved("nftables table inet kube-network-policies")
	}
	if !r.isClusterWide {
		r.options.Warn("an enforcer of NetworkPolicies that still runs writes its rules again")
	}
	return nil
}

func (r *run) keyFile() string { return filepath.Join(r.settings.StateDir, tunnel.KeyFileName) }

func (r *run) sayRemoved(what string) {
	if r.settings.DryRun {
		r.options.Say("would remove %s", what)
	} else {
		r.options.Say("removed %s", what)
	}
}
