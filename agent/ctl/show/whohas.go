// SPDX-License-Identifier: Apache-2.0

package show

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/history"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// whoHas has the flags of the command who-has.
type whoHas struct {
	ds    store.Opener
	out   output.Format
	at    string
	nodes []string
}

// WhoHasCommand returns the command who-has.
func WhoHasCommand(program problem.Program, ds store.Opener) *cobra.Command {
	o := &whoHas{ds: ds}
	cmd := &cobra.Command{
		Use:   "who-has ADDRESS...",
		Short: "Show who has an IP or MAC address, or who had an IP earlier",
		Long: `Show who has an IP address, since when, and whether it will be released. For a free
address, show its last owner. With --at, show who had the address at that time.
There is an answer for each address space with a pool that contains the address.
who-has never changes the datastore.

For a MAC address, show its MAC reservation, and each pod or VM that has it, with its IPs.
That reads all pods and VMs. Write it with colons, hyphens, dots or no separator.

Past owners come from a journal on each node, or beside the embedded store. On a cluster,
reading the journals needs the permission to create pods/exec in the agents' namespace.
If a journal cannot be read or does not reach back far enough, who-has says so.

Whether an owner exists is read from the API server. An embedded store knows no pods:
on one host "allod-agent release --stopped --dry-run" says which containers have stopped.`,
		Example: fmt.Sprintf(`  %[1]s who-has 10.64.0.70
  %[1]s who-has 00:50:56:aa:bb:31
  %[1]s who-has 10.64.0.70 --at "1h ago"
  %[1]s who-has 10.64.0.70 --at "2026-12-27 14:05" --node node-a
  %[1]s who-has 10.64.0.70 fd00:64::5 -o json`, program),
		Args: cli.SomeArgs("name the addresses to look up, for example 10.64.0.70"),
		RunE: o.run,
	}
	cmd.Flags().StringVar(&o.at, "at", "", "answer for this past `time`: \"14:05\", \"2026-12-27 14:05\" (both local time), RFC 3339, or \"1h ago\"")
	cmd.Flags().StringSliceVar(&o.nodes, "node", nil, "read only the journal of the node with this `name`; can be repeated")
	o.out.AddFlag(cmd)
	o.ds.Bind(cmd)
	return cmd
}

func (o *whoHas) run(cmd *cobra.Command, args []string) error {
	addrs, macs, err := parseAddresses(args)
	if err != nil {
		return config.UsageError{Err: err}
	}
	progress := output.NewProgress(cmd.ErrOrStderr())
	var at history.Moment
	if cmd.Flags().Changed("at") {
		if len(macs) > 0 {
			return config.UsageError{Err: errors.New("--at works only with IP addresses, because the journals have no MAC addresses; ask about the machine's IP")}
		}
		if at, err = history.ParseMoment(o.at, time.Now()); err != nil {
			return config.UsageError{Err: fmt.Errorf("--at: %w", err)}
		}
	}
	st, err := o.ds.Open(cmd)
	if err != nil {
		return err
	}
	if _, isCluster := st.Cluster(); !isCluster && len(o.nodes) > 0 {
		return config.UsageError{Err: errors.New("--node needs a cluster, because an embedded store has only one journal; leave it out")}
	}
	if slices.Contains(o.nodes, "") {
		return config.UsageError{Err: errors.New("--node has an empty name; name a node, or leave the flag out")}
	}
	if at.IsZoneAssumed {
		progress.Say("--at has no time zone, so local time is assumed: %s", at.Format("2006-01-02 15:04:05 MST (-07:00)"))
	}
	part, err := readAddresses(cmd.Context(), st, addrs, progress)
	if err != nil {
		return err
	}
	// The stored blocks still name the last owners of addresses whose cooldown has ended.
	stored, s := part.Stored(), part.Snapshot()
	program := cli.ProgramOfOutput(cmd)
	list, err := findHolders(cmd.Context(), st, s, addrs, program)
	if err != nil {
		return err
	}
	search := history.NewSearch(st)
	search.At, search.Only, search.Progress, search.Program = at.Time, o.nodes, progress, program
	if err := addHistory(cmd.Context(), list.Addresses, search, findPlaces(stored, addrs)); err != nil {
		return err
	}
	if len(macs) > 0 { // No selector finds a MAC address.
		if err := part.AddEverything(cmd.Context()); err != nil {
			return err
		}
		s = part.Snapshot()
		if err := addMACs(cmd.Context(), &list, st, s, macs); err != nil {
			return err
		}
	}
	width := output.TerminalOf(cmd.OutOrStdout()).Width
	if err := o.out.Write(cmd.OutOrStdout(), list, func(w io.Writer) { list.WriteText(w, min(width, output.DefaultWidth)) }); err != nil {
		return err
	}
	return cli.CheckComplete(s)
}

// readAddresses reads the records that decide who has the addresses, and whether the collector releases them.
func readAddresses(ctx context.Context, st store.Store, addrs []netip.Addr, progress *output.Progress) (*store.Part, error) {
	part, err := store.ReadPart(ctx, st, progress)
	if err != nil {
		return nil, err
	}
	if err := part.AddAddresses(ctx, addrs...); err != nil {
		return nil, err
	}
	s := part.Stored()
	places := findPlaces(s, addrs)
	var mayBeClosed []datastore.Query
	for _, at := range places {
		// No selector finds the affinity of one block, so those of the pool are read only after a sign of a loss.
		if at.Block.Affinity.IsZero() && len(withheld.List(s.In(at.AddressSpace).Reservations)) > 0 {
			mayBeClosed = append(mayBeClosed, datastore.Query{Pool: at.Pool.Name})
		}
	}
	if err := part.AddAffinities(ctx, mayBeClosed...); err != nil {
		return nil, err
	}
	return part, part.AddRelatives(ctx, places)
}

func findPlaces(s snapshot.Snapshot, addrs []netip.Addr) []snapshot.Place {
	var places []snapshot.Place
	for _, a := range addrs {
		places = append(places, s.FindInAllSpaces(a)...)
	}
	return places
}

func isForServices(at snapshot.Place) bool {
	return at.Pool.Spec.AllowsAt(at.Addr, pool.UseLoadBalancer)
}

// addHistory adds the past owners to the rows. stored has the place of each row. Without a time to answer for, only
// free and cooling addresses need their history, and reserved ones whose last owner is still recorded.
func addHistory(ctx context.Context, rows []view.HolderRow, search history.Search, stored []snapshot.Place) error {
	var subjects []history.Subject
	var asking []*view.HolderRow // for each subject
	for i, at := range stored {
		needsLastOwner := rows[i].State == snapshot.StateFree || at.Slot.State == block.Cooling
		if search.At.IsZero() && !needsLastOwner {
			continue
		}
		subject := history.Subject{Addr: at.Addr, AddressSpace: at.AddressSpace, Record: at.Slot, OfServices: isForServices(at)}
		if at.Block.Affinity.Type == block.HostAffinity {
			subject.BlockNode = at.Block.Affinity.Name
		}
		subjects = append(subjects, subject)
		asking = append(asking, &rows[i])
	}
	answers, err := search.Run(ctx, subjects)
	for i, row := range asking {
		row.History = &answers[i]
	}
	return err
}

// addClusterIP says whether an address that Allod does not allocate belongs to the cluster's Services.
func addClusterIP(ctx context.Context, c *store.Cluster, row *view.HolderRow, addr netip.Addr) error {
	services, err := owners.ListServices(ctx, c, fields.Set{"spec.clusterIP": addr.String()})
	switch {
	case store.IsForbidden(err):
		row.AddReason("It may be a ClusterIP, but you lack the permission to list Services")
	case apierrors.IsBadRequest(err): // Kubernetes before 1.31 cannot select by this field.
	case err != nil:
		return c.Diagnose(err)
	case len(services) > 0:
		row.ClusterIPOf = services[0].String()
		row.Why = "Kubernetes allocates ClusterIPs, not Allod"
		return nil
	}
	ranges, err := c.ServiceAddresses(ctx)
	for _, r := range ranges {
		if r.Kind != "" && r.CIDR.Contains(addr) {
			// The selector above does not find the second ClusterIP of a dual-stack Service.
			row.AddReason(fmt.Sprintf("It is in the Service CIDR %s, from which Kubernetes allocates ClusterIPs", r.CIDR))
			break
		}
	}
	return err
}

// addExternalIP names the Services that keep an address from others without a record.
func addExternalIP(ctx context.Context, external *kube.ExternalIPs, row *view.HolderRow, addr netip.Addr) {
	switch names, err := external.Find(ctx, addr); {
	case err != nil:
		row.AddReason("It may be an external IP, but the Services cannot be listed: " + output.OneLine(err))
	case len(names) > 0:
		row.ExternalIPOf = slices.Compact(slices.Clone(names))
		row.AddReason("It is an external IP of Service " + strings.Join(row.ExternalIPOf, ", ") + ", so Allod does not assign it automatically")
	}
}

// addNodeOnLink names the node that has an address on the link of one of its pool's networks.
func addNodeOnLink(readReports func() (map[string]*v1alpha1.NodeReport, error), row *view.HolderRow, at snapshot.Place) {
	reports, err := readReports()
	if err != nil {
		row.AddReason("A node may have it, but the NodeReports cannot be listed: " + output.OneLine(err))
	}
	isAddr := func(cidr string) bool { return strings.HasPrefix(cidr, at.Addr.String()+"/") }
	hasAddr := func(n v1alpha1.NetworkReport) bool {
		return slices.Contains(n.Pools, at.Pool.Name) && slices.ContainsFunc(n.LinkAddresses, isAddr)
	}
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		if slices.ContainsFunc(reports[name].Status.Networks, hasAddr) {
			row.SetNode(name)
			return
		}
	}
}

// keepUsersOfSpace removes the pods that have the address of at from another address space, or on another network.
func keepUsersOfSpace(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, at snapshot.Place, users []ownerlookup.Pod) []ownerlookup.Pod {
	finder := snapshot.NewFinder(s.In(at.AddressSpace))
	return slices.DeleteFunc(users, func(p ownerlookup.Pod) bool {
		if p.HostNetwork {
			return at.AddressSpace != ""
		}
		r := withheld.Report{Addr: at.Addr, Pod: block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: p.UID}}
		return finder.IsOfOtherSpace(at.Addr, r.Pod) || (!r.IsRecordedIn(at.Slot) && owners.IsApart(ctx, c, at.AddressSpace, p, at.Addr))
	})
}

// findHolders returns at least one row for each address, in the order of addrs. A row has the recorded owner, and
// the pods and Services that use the address without owning it.
func findHolders(ctx context.Context, st store.Store, s snapshot.Snapshot, addrs []netip.Addr, program problem.Program) (view.HolderList, error) {
	places := findPlaces(s, addrs)
	o, err := owners.Read(ctx, st, s, owners.HoldersAt(places))
	if err != nil {
		return view.HolderList{}, err
	}
	// A Service may show an address of a pool for Services although the address is not allocated to any Service.
	hasServicePool := slices.ContainsFunc(places, isForServices)
	if o, err = owners.WithServices(ctx, st, o, hasServicePool); err != nil {
		return view.HolderList{}, err
	}

	isWithheld := func(at snapshot.Place) bool { return withheld.Has(s.In(at.AddressSpace).Reservations, at.Addr) }
	var all owners.Lookup
	if slices.ContainsFunc(places, isWithheld) {
		if all, err = owners.ReadAll(ctx, st, s, output.NewProgress(io.Discard), nil); err != nil {
			return view.HolderList{}, err
		}
	}

	j := owners.Judge(s, o, program).WithCollector(ctx, st, places)
	list := view.HolderList{Unknown: o.WhyIncomplete(), Collector: j.Collector.Note}
	c, isCluster := st.Cluster()
	var external kube.ExternalIPs
	if isCluster {
		external.API = c.Config
	}
	readReports := sync.OnceValues(func() (map[string]*v1alpha1.NodeReport, error) { return agents.Reports(ctx, c) })
	for _, at := range places {
		row := view.NewHolderRow(s, at, j)
		if isWithheld(at) {
			row.AddWithheld(all.ExplainWithheld(ctx, c, s, at))
		}
		row.AddServices(o.LoadBalancers, at)
		if isCluster && list.UsersUnknown == "" && !isWithheld(at) {
			users, err := ownerlookup.Users(ctx, c.Config, at.Addr)
			switch {
			case store.IsForbidden(err):
				list.UsersUnknown = "this account lacks the permission to list the pods of all namespaces"
			case err != nil:
				return view.HolderList{}, c.Diagnose(err)
			}
			if at.Slot.OfVM() { // the launchers of the VM rightly report its address
				users = slices.DeleteFunc(users, func(p ownerlookup.Pod) bool { return audit.MayReport(o, p, at.Slot) })
			}
			row.AddUsers(keepUsersOfSpace(ctx, c, s, at, users), program)
		}
		isKeptFromPods := slices.Contains(reserve.OfServices(s.Reservations), at.Addr)
		if isCluster && at.AddressSpace == "" && (isKeptFromPods || (isForServices(at) && at.Slot.State != block.Allocated && len(row.ShownBy) == 0)) {
			addExternalIP(ctx, &external, &row, at.Addr)
		}
		mayBeOnLAN := at.Pool.Name != "" && !at.Pool.Spec.HasTunnel() && at.Pool.Spec.Allows(pool.UseWorkload)
		if isCluster && mayBeOnLAN && row.State != snapshot.StateAllocated && row.NodeIPOf == "" {
			addNodeOnLink(readReports, &row, at)
		}
		mayBeClusterIP := row.State == snapshot.StateUnmanaged || row.State == snapshot.StateReserved
		if isCluster && mayBeClusterIP && at.AddressSpace == "" {
			if err := addClusterIP(ctx, c, &row, at.Addr); err != nil {
				return view.HolderList{}, err
			}
		}
		list.Addresses = append(list.Addresses, row)
	}
	return list, nil
}
