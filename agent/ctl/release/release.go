// SPDX-License-Identifier: Apache-2.0

package release

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
)

type releaseOptions struct {
	ds            store.Opener
	host          HostReleaser
	handles       []string
	reports       []string
	space         string
	force, dryRun bool

	// The next three are flags of --stopped only.
	stopped, wholeHost bool
	out                output.Format
}

// HostReleaser is the machine on which release runs.
type HostReleaser interface {
	// ReleaseStopped releases the addresses of the machine's containers that do not run any more, and prints
	// the result.
	ReleaseStopped(cmd *cobra.Command, o StoppedOptions) error
}

// StoppedOptions are the settings of "release --stopped".
type StoppedOptions struct {
	StorePath string // the file of the embedded store
	WholeHost bool   // this container is a host, and all its containers run in it
	DryRun    bool
	Output    output.Format
}

// Command returns the command release.
func Command(program problem.Program, ds store.Opener, host HostReleaser) *cobra.Command {
	o := releaseOptions{ds: ds, host: host}
	cmd := &cobra.Command{
		Use:   "release [ADDRESS...]",
		Short: "Release leaked IP addresses",
		Long: `Release IP addresses: single ones, all of a handle, or those that reports of
"check -o json" call leaked. A collector does this by itself; use release where none
runs, or when you cannot wait. The next owner gets the address after its cooldown.

An address is released only if its owner is gone, which release asks the API server right
before. The addresses of one handle, for example both families of a pod, are released
together or not at all. An embedded store cannot tell whether an owner exists: there
release needs --force. With --force an owner that still runs loses its record, and two
pods may then use the address.

On a cluster, --force does not free the address of a pod that still exists, or of a running
VM, for long: within half a minute the address is withheld, or the node's agent records it
again. Until then another pod can get it. release prints a warning that says what ends this.
To free the addresses of a machine that is off, delete its Node or give it the taint
node.kubernetes.io/out-of-service.

If pools of several address spaces contain an address, name its space with --address-space.
Handles, reports and --stopped cover all spaces.

Unlike the collector, release does not wait for the grace period. After "kubectl delete pod
--force", make sure that the pod's containers have stopped before you release its address.

A VM owns its addresses as long as it exists, also while it is stopped. To give a VM a new
address, stop the VM, release the address with --force, and start the VM. That releases
all addresses of this interface; the VM's other interfaces keep theirs.

A retained address, which a StatefulSet keeps for its next pod, is released without --force
while no pod has it or waits for it. That pod then gets a new address. The address of an
IPAMClaim needs --force while the claim exists.

The address of a Service is kept while its owner is of type LoadBalancer, or any Service
shows it. --force does not take it out of a Service's status. To give a Service a new
address, name another address or pool in its annotations.

From reports, release takes only addresses that are leaked in every report and have not
changed since: make the reports some minutes apart. It skips the others, which is no
error.

--stopped releases the addresses of every container of this host that does not run any
more, on all networks; after a power cut nothing else does. The command may run at any
time, while containers start, run and end. A container runs if a process names its ID or
an interface has its address. While a part of the host cannot be looked into, nothing is
released.`,
		Example: fmt.Sprintf(`  %[1]s release 10.64.0.70
  allod-agent release --stopped --dry-run
  %[1]s release --handle k8s-pod-network.3f9c8a7b6c5d --dry-run
  %[1]s release --from-report monday.json --from-report tuesday.json`, program),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return o.run(cmd, args) }
	fs := cmd.Flags()
	fs.StringArrayVar(&o.handles, "handle", nil, "release all addresses of this handle (repeatable)")
	fs.StringArrayVar(&o.reports, "from-report", nil, "release the IP addresses that this report of check -o json lists as leaked; if you give several reports, an address must be leaked in all of them")
	fs.StringVar(&o.space, "address-space", "", `address space of the addresses and handles; "default" names the default space`)
	fs.BoolVar(&o.force, "force", false, "also release addresses whose owner exists or cannot be looked up; the address of a pod that still exists is soon withheld, so mark a dead node as out of service instead")
	fs.BoolVar(&o.dryRun, "dry-run", false, "say what would be released, and change nothing")
	fs.BoolVar(&o.stopped, "stopped", false, "without Kubernetes, release the IP addresses of this host's stopped containers")
	fs.BoolVar(&o.wholeHost, "whole-host", false, "with --stopped, set this if the host is itself a system container, such as LXC or systemd-nspawn")
	o.out.AddFlag(cmd)
	fs.Lookup("output").Usage = "format of the output of --stopped: " + fs.Lookup("output").Usage
	o.ds.Bind(cmd)
	o.ds.CompleteFlag(cmd, "address-space", store.SpaceNames)
	return cmd
}

func (o *releaseOptions) run(cmd *cobra.Command, args []string) error {
	addrs, err := cli.ParseIPs(args)
	if err != nil {
		return config.UsageError{Err: err}
	}
	hasNames := len(addrs)+len(o.handles) > 0
	if err := o.validate(hasNames, cmd.Flags().Changed("output")); err != nil {
		return config.UsageError{Err: err}
	}
	if o.stopped {
		return o.runStopped(cmd)
	}
	reports, err := readReports(o.reports)
	if err != nil {
		return cli.NothingChanged(err)
	}
	st, err := o.ds.OpenToChange(cmd)
	if err != nil {
		return err
	}
	r := Releaser{Store: st, Program: cli.Program(cmd), Out: cmd.OutOrStdout(), Progress: output.NewProgress(cmd.ErrOrStderr()), force: o.force, dryRun: o.dryRun}
	defer r.Progress.Clear()
	s, err := st.Snapshot(cmd.Context(), r.Progress)
	if err != nil {
		return cli.NothingChanged(err)
	}
	if hasNames {
		err = r.releaseNamed(cmd.Context(), s, addrs, o.handles, o.space)
	} else {
		err = r.releaseReported(cmd.Context(), s, reports)
	}
	return errors.Join(err, r.OutputErr)
}

func (o *releaseOptions) runStopped(cmd *cobra.Command) error {
	if o.ds.Type == config.Kubernetes {
		return config.UsageError{Err: errors.New("--stopped is for the embedded store of one host (--datastore bolt): on a cluster the node agent releases what stopped on its node")}
	}
	return o.host.ReleaseStopped(cmd, StoppedOptions{StorePath: o.ds.Path, WholeHost: o.wholeHost, DryRun: o.dryRun, Output: o.out})
}

// validate checks that the command line chooses exactly one way to find the addresses: by name, from reports,
// or with --stopped. hasNames says whether it names addresses or handles.
func (o *releaseOptions) validate(hasNames, hasOutputFlag bool) error {
	hasReports := len(o.reports) > 0
	switch {
	case o.space != "" && !hasNames:
		return errors.New("--address-space is for addresses and handles that are named")
	case o.stopped && (hasNames || hasReports || o.force):
		return errors.New("--stopped selects the addresses itself, and cannot be combined with addresses, --handle, --from-report or --force")
	case o.stopped:
		return nil
	case o.wholeHost || hasOutputFlag:
		return errors.New("--whole-host and --output are for --stopped")
	case hasNames && hasReports, !hasNames && !hasReports:
		return errors.New("name addresses or handles, or reports with --from-report, or --stopped")
	case o.force && !hasNames:
		return errors.New("--force is for addresses and handles that are named")
	case slices.Contains(o.handles, ""):
		return errors.New("--handle: it is empty")
	}
	return nil
}
