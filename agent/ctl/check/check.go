// SPDX-License-Identifier: Apache-2.0

package check

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/migrate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// HostChecker is the machine on which check runs.
type HostChecker interface {
	// Addresses returns the addresses of the machine's own interfaces.
	Addresses() ([]netip.Addr, error)
	// AuditInterfaces returns the contradictions between the interfaces of the machine and its containers and
	// s, which was read from the embedded store at path. unseen says why some containers were not compared.
	AuditInterfaces(ctx context.Context, path string, s snapshot.Snapshot) (found []audit.Finding, unseen string, err error)
}

// Command returns the command check.
func Command(program problem.Program, ds store.Opener, host HostChecker) *cobra.Command {
	var out output.Format
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check that the IP address records are consistent",
		Long: fmt.Sprintf(`Check every record in the datastore, and report each inconsistency with its effect and what
to do. Notices need no action. check changes nothing. It does not test agents, pool usage
or the network: "%[1]s status" does.

On one host, check compares the records with the interfaces of the host and its containers.
It reports IPs that are in use but not recorded, and duplicate IPs.

On Kubernetes, check compares the records with the pods, nodes, VMs and LoadBalancer Services.
It reports leaked IPs, duplicate IPs, IPs that are in use but not recorded, blocks of deleted
nodes, and Services that wait for an IP. What a running collector repairs by itself is a
notice. Without a collector, a leaked IP is a problem once it is older than leakGracePeriod.
Objects can change while they are read, so check confirms each problem two seconds later.

During a migration, check also compares both sides, as "%[1]s migrate status" does. For
Flannel and host-local this starts a short-lived pod on each node, if you have the permission.

The exit code is 3 if there is a problem, and 0 if there is none or there are only notices.`, program),
		Example: fmt.Sprintf(`  %[1]s check
  %[1]s check -o json`, program),
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			st, err := ds.Open(cmd)
			if err != nil {
				return err
			}
			p := output.NewProgress(cmd.ErrOrStderr())
			defer p.Clear()
			s, err := store.ReadCompact(cmd.Context(), st, p)
			if err != nil {
				return err
			}
			r, err := Auditor{Store: st, Path: ds.Path, Host: host, Progress: p, Program: cli.ProgramOfOutput(cmd)}.Audit(cmd.Context(), s)
			p.Clear()
			if err != nil {
				return err
			}
			if err := out.Write(cmd.OutOrStdout(), r, func(w io.Writer) { writeReport(w, r, program) }); err != nil {
				return err
			}
			if r.Summary.Problems > 0 {
				return cli.ErrProblems
			}
			return nil
		},
	}
	out.AddFlag(cmd)
	ds.Bind(cmd)
	return cmd
}

// Auditor finds the inconsistencies in a store.
type Auditor struct {
	Store    store.Store
	Path     string // the file of an embedded store
	Host     HostChecker
	Progress *output.Progress
	Program  problem.Program // for the advice of a migration
	// StartsNoPods leaves out the other allocator's side of a migration, because reading it can start pods.
	StartsNoPods bool
}

// Audit returns the report on s, which the caller has just read from the store.
func (a Auditor) Audit(ctx context.Context, s snapshot.Snapshot) (view.Report, error) {
	if c, ok := a.Store.Cluster(); ok {
		around, err := ReadSurroundings(ctx, c, s, a.Progress, nil)
		if err != nil {
			return view.Report{}, err
		}
		if around.bridges, err = readBridgeFindings(ctx, c, s); err != nil {
			return view.Report{}, err
		}
		if around.reservations, err = readReservationFindings(ctx, c, s); err != nil {
			return view.Report{}, err
		}
		return a.AuditCluster(ctx, c, s, around)
	}
	o, err := owners.ReadAll(ctx, a.Store, s, a.Progress, nil)
	if err != nil {
		return view.Report{}, err
	}
	occupied, err := occupiedOnHost(a.Host)
	if err != nil {
		return view.Report{}, err
	}
	found := append(audit.Objects(s, occupied), audit.Owners(s, o)...)
	ofInterfaces, unseen, err := a.Host.AuditInterfaces(ctx, a.Path, s)
	if err != nil {
		return view.Report{}, err
	}
	r := view.NewReport(s.AsOf(s.At), append(found, ofInterfaces...))
	r.Store = a.Store.Identity(ctx)
	r.At = output.Time(s.At)
	r.Unknown = o.Unknown
	r.Unseen = unseen
	return r, nil
}

// AuditCluster returns the report on a cluster. Its objects are read one after the other and can change
// meanwhile, so a contradiction between objects counts only if a second look shows it too.
func (a Auditor) AuditCluster(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, around Surroundings) (view.Report, error) {
	lookup, occupied := around.Owners, around.listOccupied()
	rivals, err := findRivals(a.Host, s, around.Services, occupied)
	if err != nil {
		return view.Report{}, err
	}
	occupied = append(occupied, rivals...)
	objectFindings, ownerFindings := audit.Objects(s, occupied), audit.Owners(s, lookup)
	// A momentary finding is one that a change between two reads could have caused.
	if audit.Momentary(objectFindings) || audit.Momentary(ownerFindings) {
		if err := cli.WaitForSecondLook(ctx); err != nil {
			return view.Report{}, err
		}
		if audit.Momentary(objectFindings) {
			if s, err = store.ReadCompact(ctx, c, a.Progress); err != nil {
				return view.Report{}, err
			}
			objectFindings = audit.Lasting(audit.Objects(s, occupied), objectFindings)
		}
		if ownerFindings, err = owners.ConfirmFindings(ctx, c, s, ownerFindings); err != nil {
			return view.Report{}, err
		}
	}

	found, err := migrate.AddFindings(ctx, c, s, slices.Concat(objectFindings, ownerFindings, around.bridges, around.reservations), !a.StartsNoPods, a.Progress, a.Program)
	if err != nil {
		return view.Report{}, err
	}
	found = audit.WithCollector(found, around.Collector.Presence, s.Settings().LeakGracePeriod)

	r := view.NewReport(s.AsOf(s.At), found)
	r.Store = c.Identity(ctx)
	r.At = output.Time(s.At)
	r.Unknown = lookup.Unknown
	r.Collector = around.Collector.Note
	return r, nil
}

func writeReport(w io.Writer, r view.Report, program problem.Program) {
	for _, p := range r.Problems {
		fmt.Fprintf(w, "%s %s: %s\n", p.Severity, p.Code, plaintext.Line(p.Object+output.InSpace(p.AddressSpace)))
		fmt.Fprintf(w, "  what  %s\n", plaintext.Line(p.What))
		fmt.Fprintf(w, "  why   %s\n", p.Why)
		fmt.Fprintf(w, "  do    %s\n\n", p.Action.For(program))
		if p.Manifest != "" {
			fmt.Fprintln(w, p.Manifest)
		}
	}
	if r.Unknown != "" {
		fmt.Fprintf(w, "Not checked: whether the owners of the IPs exist (%s)\n", plaintext.Line(r.Unknown))
		if r.Unknown != owners.EmbeddedKnowsNoPods {
			fmt.Fprintln(w, "That needs the ClusterRole allod-viewer (docs/security.md#roles-for-people).")
		}
	}
	if r.Unseen != "" {
		fmt.Fprintf(w, "Not checked: the interfaces of some containers (%s)\n", plaintext.Line(r.Unseen))
	}
	if r.Collector != "" {
		fmt.Fprintf(w, "%s\n", plaintext.Line(r.Collector))
	}
	s := r.Summary
	fmt.Fprintf(w, "%s, %s: %s, %s, %s in use, %d cooling down\n",
		output.Count(s.Problems, "problem"), output.Count(s.Notices, "notice"),
		output.Count(s.Pools, "pool"), output.Count(s.Reservations, "reservation"), output.Count(s.Allocated, "IP"), s.Cooling)
	fmt.Fprintf(w, "This covers only the records. For the health of Allod as a whole, run: %s status\n", program)
}
