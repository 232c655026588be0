// SPDX-License-Identifier: Apache-2.0

package show

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/configure"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// The subjects that show lists. Each is a first argument, and also a flag.
const (
	subjectPools         = "pools"
	subjectBlocks        = "blocks"
	subjectAddresses     = "addresses"
	subjectBorrowed      = "borrowed"
	subjectReservations  = "reservations"
	subjectTunnels       = "tunnels"
	subjectConfiguration = "configuration"
)

// subjects has the other names of each subject, and the function that lists it.
var subjects = map[string]struct {
	aliases []string
	list    func(*showOptions, *cobra.Command, store.Store, snapshot.Snapshot) (listing, error)
}{
	subjectPools:         {[]string{"pool", "ippools", "ippool", "ipp"}, (*showOptions).listPools},
	subjectBlocks:        {[]string{"block", "ipamblocks", "ipamblock", "ipb"}, (*showOptions).listBlocks},
	subjectAddresses:     {[]string{"address", "ips", "ip"}, (*showOptions).listAddresses},
	subjectBorrowed:      {nil, (*showOptions).listAddresses},
	subjectReservations:  {[]string{"reservation", "ipreservations", "ipreservation", "ipr"}, (*showOptions).listReservations},
	subjectTunnels:       {[]string{"tunnel"}, (*showOptions).listTunnels},
	subjectConfiguration: {[]string{"config", "ipamconfiguration", "ipamconfig"}, (*showOptions).listSettings},
}

// findSubject returns the subject that an argument names, or "".
func findSubject(word string) string {
	word = strings.ToLower(word)
	for name, s := range subjects {
		if word == name || slices.Contains(s.aliases, word) {
			return name
		}
	}
	return ""
}

type showOptions struct {
	ds                    store.Opener
	format                format
	noHeaders, free       bool
	ip                    string
	pool, node, namespace string
	allNamespaces         bool

	// parse sets the remaining fields.
	subject string
	// isFlagForm is true if no argument names the subject. This form ignores the namespace of the context,
	// and takes an unknown node for one without addresses.
	isFlagForm bool
	names      []string     // the arguments after the subject
	ips        []netip.Addr // of --ip and of the arguments
}

// Command returns the command show.
func Command(program problem.Program, ds store.Opener) *cobra.Command {
	o := showOptions{ds: ds, format: formatTable}
	cmd := &cobra.Command{
		Use:   "show [pools|addresses|blocks|borrowed|reservations|tunnels|configuration] [NAME...]",
		Short: "List pools, IP addresses, blocks, reservations, tunnels or settings",
		Long: `List pools (the default), IP addresses, blocks, reservations, tunnels or settings.
show never changes anything.

  pools [NAME...]         each pool and its ranges, how full they are, its tunnel and NAT
  addresses [IP...]       each address that is in use or cooling down, and its owner
  addresses --free        the free addresses, as runs; --pool selects a pool or POOL/RANGE
  blocks                  each block, and the node that has claimed it
  borrowed                each address that a node has from another node's block
  reservations [NAME...]  how many addresses of each pool a reservation covers, and its hosts
                          with their holders
  tunnels                 each node and its tunnels, then the problems of the network
  configuration           each setting, and its default

Like kubectl, "show addresses" and "show borrowed" list the namespace of the current
context. With -A, --pool, --node or an IP address they list all namespaces, unless -n names
one. The flags --addresses and --borrowed list all namespaces.

-o wide adds columns, such as the state of a VM or a sticky address, and never shortens a
value. -o csv has these columns for a spreadsheet. -o netbox is CSV for the bulk import of
NetBox: addresses as IP addresses, and pools, blocks and reservations as prefixes.

"show addresses" has the MAC address, the INTERFACE as its user has named it, and the SOURCE
of each IP: static, reserved, sticky or automatic (from the pool). A cell is empty if the
cluster does not tell, and SOURCE also if a new start would not get that IP. Without -o, these
columns appear if a VM or a MAC reservation has one of the IPs.

In "show reservations", the HOLDER of a machine is the owner of its IP, or else a pod or VM with
its MAC address. STATE is running, starting, stopped, deleted or unknown. It is absent without
a holder, as for a machine that has not moved yet. REMARK says how the cluster differs.

USABLE is the sum of IN USE, COOLING and FREE. EXCLUDED counts the unused IPs that Allod does
not assign automatically, such as the gateway and those of MAC reservations. Blocks and CSV
call them RESERVED, and count them in TOTAL. The STATUS of a pool says whether it assigns
addresses:

` + statusHelp() + `

"(for network lan)" after the STATUS means that network lan names the pool. Other networks
avoid it while they can use another pool. After you have removed network lan, apply the pool
again to remove the name.

Addresses outside the ranges of a pool count as EXCLUDED, and so do the unused ones of a pool
that is not active. The column ADDRESS SPACE appears if a row is not in the default space; for
NetBox it is the VRF.

An excluded IP is IN USE if it was assigned before its IPReservation, or as a static IP.
The OWNER of an address that Services share is "group NAMESPACE/KEY", followed by their names.

"show tunnels" prints what each agent has published, and the results of the agents' probes.
It sends no packet itself. BLOCKS and HOST ROUTES count the blocks and single addresses that
other nodes route to the node. STATE is Ready, or the node's first problem: a fault of its
tunnel, an agent that is not running, or a broken path from the node. A tunnel on standby only
receives, during a change of mode. More: docs/networking.md.`,
		Example: fmt.Sprintf(`  %[1]s show pools
  %[1]s show addresses -n shop
  %[1]s show addresses --pool default-v4 -o wide
  %[1]s show addresses -A -o csv
  %[1]s show addresses --free --pool lan/static
  %[1]s show address 10.64.0.70
  %[1]s show blocks --node node-a
  %[1]s show tunnels`, program),
		Args:              o.parse,
		ValidArgsFunction: o.completeArgs,
		RunE:              func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	fs := cmd.Flags()
	for name := range subjects {
		fs.Bool(name, false, `alias of "show `+name+`"`)
	}
	fs.StringVar(&o.ip, "ip", "", `alias of "show address IP"`)
	fs.StringVar(&o.pool, "pool", "", "list only what belongs to this pool; for addresses also POOL/RANGE")
	fs.StringVar(&o.node, "node", "", "list only the addresses, blocks or tunnels of this node")
	fs.StringVarP(&o.namespace, "namespace", "n", "", "list only the addresses of this namespace; default: that of the context")
	fs.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "list the addresses of all namespaces, and those without one")
	fs.BoolVar(&o.free, "free", false, "list the free addresses instead of those in use")
	fs.BoolVar(&o.noHeaders, "no-headers", false, "leave out the header of a table or of CSV")
	fs.VarP(&o.format, "output", "o", "table, wide, json, yaml, csv or netbox")
	cmd.MarkFlagsMutuallyExclusive("pools", "blocks", "addresses", "borrowed", "reservations", "tunnels", "configuration")
	cmd.MarkFlagsMutuallyExclusive("pools", "blocks", "ip", "borrowed", "reservations", "tunnels", "configuration")
	o.ds.Bind(cmd)
	o.ds.CompleteFlag(cmd, "pool", store.PoolNames)
	o.ds.CompleteFlag(cmd, "node", store.NodeNames)
	o.ds.CompleteFlag(cmd, "namespace", store.NamespaceNames)
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formatNames, cobra.ShellCompDirectiveNoFileComp)) // The flag exists.
	return cmd
}

// statusHelp lists the statuses of pools.
func statusHelp() string {
	var b strings.Builder
	for _, s := range snapshot.Statuses {
		fmt.Fprintf(&b, "    %-17s  %s\n", s.Status, s.Meaning)
	}
	fmt.Fprintf(&b, "    %-17s  has no address left for a pod\n", poolstate.Full)
	fmt.Fprintf(&b, "    %-17s  assigns addresses, but an edit of its CIDR or ranges is not in effect\n", poolstate.EditPending)
	fmt.Fprintf(&b, "    %-17s  assigns addresses, but a node or a Service has an address in it", poolstate.OverlapsCluster)
	return b.String()
}

func (o *showOptions) completeArgs(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) == 0 {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(subjects)), func(name string) bool { return !strings.HasPrefix(name, typed) })
		return names, cobra.ShellCompDirectiveNoFileComp
	}
	switch findSubject(args[0]) {
	case subjectPools:
		return o.ds.Complete(store.PoolNames)(cmd, args[1:], typed)
	case subjectReservations:
		return o.ds.Complete(store.ReservationNames)(cmd, args[1:], typed)
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

// parse finds the subject in the arguments or flags, and refuses those that do not go with it.
func (o *showOptions) parse(cmd *cobra.Command, args []string) error {
	o.isFlagForm = len(args) == 0
	if !o.isFlagForm {
		o.subject, o.names = findSubject(args[0]), args[1:]
		if strings.EqualFold(args[0], "free") {
			return problem.Errorf(`free IPs are listed by "%s"`, problem.OwnCommand("show addresses --free"))
		}
		if o.subject == "" {
			return fmt.Errorf("cannot show %q; choose one of %s", args[0], strings.Join(slices.Sorted(maps.Keys(subjects)), ", "))
		}
	}
	hasIP := cmd.Flags().Changed("ip")
	for _, name := range slices.Sorted(maps.Keys(subjects)) {
		isSet, _ := cmd.Flags().GetBool(name) // The flag exists.
		switch {
		case !isSet && (name != subjectAddresses || !hasIP):
		case o.subject != "" && o.subject != name:
			return fmt.Errorf("cannot show both %s and %s; choose one", o.subject, name)
		default:
			o.subject = name
		}
	}
	if o.subject == "" {
		o.subject = subjectPools
	}

	var err error
	switch o.subject {
	case subjectAddresses:
		o.ips, err = cli.ParseIPs(o.names)
	case subjectBlocks, subjectBorrowed, subjectTunnels:
		err = cli.NoArgs("name a node with --node")(cmd, o.names)
	case subjectConfiguration:
		err = cli.NoArgs("there is only one configuration")(cmd, o.names)
	}
	if err != nil {
		return err
	}
	if hasIP {
		ip, err := cli.ParseIP(o.ip)
		if err != nil {
			return fmt.Errorf("--ip: %w", err)
		}
		o.ips = append(o.ips, ip)
	}
	if o.free {
		return o.checkFreeFlags()
	}
	return o.checkFilters()
}

// checkFilters refuses the flags that the subject would ignore.
func (o *showOptions) checkFilters() error {
	listsAddresses := (o.subject == subjectAddresses || o.subject == subjectBorrowed) && o.ip == ""
	hasNodes := listsAddresses || o.subject == subjectTunnels || (o.subject == subjectBlocks && !o.isFlagForm)
	// As in kubectl, a namespace is no error for objects without one. The flag form refuses it.
	ignoresNamespace := !o.isFlagForm && o.subject != subjectTunnels && !listsAddresses && o.ip == ""
	hasPools := o.subject != subjectTunnels && o.subject != subjectConfiguration
	switch {
	case o.namespace != "" && !listsAddresses && !ignoresNamespace:
		return errors.New(`--namespace works only with "show addresses" and "show borrowed"`)
	case o.node != "" && !hasNodes:
		return errors.New(`--node works only with "show addresses", "show borrowed", "show blocks" and "show tunnels"`)
	case o.pool != "" && !hasPools:
		return fmt.Errorf(`--pool does not work with "show %s"`, o.subject)
	case o.format == formatNetBox && !hasPools:
		return fmt.Errorf("NetBox cannot import the %s; use -o csv", o.subject)
	}
	return nil
}

func (o *showOptions) run(cmd *cobra.Command) error {
	st, s, err := o.ds.Read(cmd)
	if err != nil {
		return err
	}
	if err := o.checkPoolExists(s); err != nil {
		return errors.Join(err, cli.CheckComplete(s))
	}
	if err := o.checkNodeExists(cmd, st, s); err != nil {
		return err
	}
	list := subjects[o.subject].list
	if o.free {
		list = (*showOptions).listFree
	}
	l, err := list(o, cmd, st, s)
	if err != nil {
		return errors.Join(err, cli.CheckComplete(s))
	}
	if o.namespace != "" && o.subject != subjectAddresses && o.subject != subjectBorrowed {
		l.notes = append(l.notes, "note: --namespace is ignored, because only addresses belong to a namespace")
	}
	if err := o.write(cmd.OutOrStdout(), cmd.ErrOrStderr(), l); err != nil {
		return err
	}
	return cli.CheckComplete(s)
}

// checkPoolExists returns an error if --pool names nothing that the subject can be filtered by. Only addresses
// belong to a range: a block or a reservation can span several.
func (o *showOptions) checkPoolExists(s snapshot.Snapshot) error {
	switch {
	case o.pool == "":
		return nil
	case o.subject == subjectAddresses, o.subject == subjectBorrowed:
		return view.CheckPoolOrRangeExists(s, o.pool)
	}
	return view.CheckPoolsExist(s, o.pool)
}

// checkNodeExists returns an error if neither the records nor the cluster know the node of the flag.
func (o *showOptions) checkNodeExists(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) error {
	if o.node == "" || o.isFlagForm || o.subject == subjectTunnels {
		return nil
	}
	known := store.RecordedNodes(s)
	if slices.Contains(known, o.node) {
		return nil
	}
	nodes, err := store.NodeNames(cmd.Context(), st)
	if store.IsForbidden(err) {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: it is unknown whether node %q exists, because this account may not list nodes\n", o.node)
		return nil
	}
	if err != nil {
		return fmt.Errorf("node %q has no block or address, and the Nodes cannot be listed to check its name: %w", o.node, err)
	}
	known = append(known, nodes...)
	slices.Sort(known)
	return view.CheckKnown("node", slices.Compact(known), o.node)
}

// isNamed reports whether the arguments select the object with this name.
func (o *showOptions) isNamed(name string) bool {
	return len(o.names) == 0 || slices.Contains(o.names, name)
}

// isOfPool reports whether --pool selects this pool.
func (o *showOptions) isOfPool(name string) bool { return o.pool == "" || o.pool == name }

// describeFilters names the pool and the node of the flags, for the end of a sentence.
func (o *showOptions) describeFilters() string {
	return output.Prefixed(" in pool ", o.pool) + output.Prefixed(" on node ", o.node)
}

func (o *showOptions) listSettings(_ *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	var notes strings.Builder
	configure.NoteClusterSettings(&notes, st, s.Settings())
	l := listing{notes: strings.FieldsFunc(notes.String(), func(r rune) bool { return r == '\n' })}
	l.document, l.grid = configure.ListSettings(s)
	return l, nil
}
