// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/machinelist"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// importFlags are the flags of import.
type importFlags struct {
	files, cidrs []string
	name, format string
	selector     string
	options      machinelist.Options
}

// ImportCommand returns the command import.
func ImportCommand(program problem.Program) *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import -f FILE",
		Short: "Turn a list of machines into MAC reservations",
		Long: `Read a list of machines, and print an IPReservation that reserves each IP for its
MAC address. import changes nothing, and needs no cluster. Review the result, and
then apply it.

The list can be an export of RVTools (the sheet vNetwork), PowerShell, NetBox or a
DHCP server, or your own spreadsheet saved as CSV. Its cells may be separated by
commas, semicolons or tabs, in UTF-8, or in UTF-16 with a byte order mark. import
finds the columns by their titles, such as "MAC address" and "IP address".

In a file without a header, such as the configuration of dnsmasq or the output of
"ip neigh", each line needs one MAC address and at most one IPv4 address. That IP
needs a usual label, such as ip=, or none and the same place as in the other lines.
A table that is aligned with spaces or bars may have only usual titles, and one
column of IPs. A file with entries of several lines, such as dhcpd.leases, is
refused, and the error says what to import instead.

Rows that are commented out, or marked as disabled or expired, are skipped. In a
lease file of Kea, the last row of each IP counts, unless that lease has ended.
Other leases whose date of expiry has passed are read, with a warning.

Rows with the same MAC address are merged, and IPv4 addresses come first. Prefix
lengths, masks and link-local IPs are dropped. Each row that is skipped or doubtful
is named on standard error.

import prints no manifest and exits with 1 if the list is ambiguous, gives one IP to
two MAC addresses, or has more than 4,096 MAC addresses or four IPs for one.
A file may have 64 MiB and 500,000 lines.`,
		Example: fmt.Sprintf(`  %[1]s import -f RVTools_tabvNetwork.csv --cidr 192.168.10.0/24 > imported.yaml
  %[1]s import -f plan.csv --ip-column "New IP" --name shop --namespace-selector team=shop > shop.yaml
  ip neigh | %[1]s import -f -`, program),
		Args: cli.NoArgs("import takes its file with -f"),
		RunE: func(cmd *cobra.Command, _ []string) error { return runImport(cmd, f) },
	}
	flags := cmd.Flags()
	flags.StringArrayVarP(&f.files, "filename", "f", nil, "file with the list, - for standard input (required)")
	flags.StringSliceVar(&f.cidrs, "cidr", nil, "keep only the IPs in this subnet (repeatable)")
	flags.StringVar(&f.name, "name", "imported", "name of the IPReservation")
	flags.StringVar(&f.selector, "namespace-selector", "", "label selector for the namespaces that may use the MAC reservations (default all)")
	flags.StringVar(&f.options.MACColumn, "mac-column", "", "title of the column with the MAC addresses")
	flags.StringArrayVar(&f.options.IPColumns, "ip-column", nil, "title of a column with the IPs (repeatable)")
	flags.StringVar(&f.options.NameColumn, "name-column", "", "title of the column with the machines' names")
	flags.StringVarP(&f.format, "output", "o", string(output.YAML), "yaml or json")
	return cmd
}

// parse checks the flags, and returns the options for the list.
func (f importFlags) parse() (machinelist.Options, error) {
	o := f.options
	if len(f.files) != 1 || f.files[0] == "" {
		return o, errors.New("-f needs exactly one file, or - for standard input")
	}
	if format := output.Format(f.format); format != output.YAML && format != output.JSON {
		return o, fmt.Errorf("-o %q: want yaml or json", f.format)
	}
	if err := v1alpha1.ValidateName(f.name); err != nil {
		return o, fmt.Errorf("--name: %w", err)
	}
	for _, text := range f.cidrs {
		cidr, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			return o, fmt.Errorf("--cidr %q is no subnet; write it like 192.168.10.0/24", text)
		}
		o.CIDRs = append(o.CIDRs, cidr)
	}
	return o, nil
}

func runImport(cmd *cobra.Command, f importFlags) error {
	options, err := f.parse()
	if err != nil {
		return config.UsageError{Err: err}
	}
	if cmd.Flags().Changed("namespace-selector") && strings.TrimSpace(f.selector) == "" {
		return config.UsageError{Err: errors.New("--namespace-selector is empty, so it would select every namespace; give it a value, or leave it out")}
	}
	data, err := readInterruptibly(cmd.Context(), func() ([]byte, error) { return readList(f.files[0], cmd.InOrStdin()) })
	if err != nil {
		return err
	}
	options.Now = time.Now()
	list, err := machinelist.Read(data, options)
	reportRemarks(cmd.ErrOrStderr(), list)
	if err != nil {
		return err
	}
	reservation := v1alpha1.FromReservation(pool.Reservation{Name: f.name, Hosts: list.Machines, NamespaceSelector: f.selector})
	if err := reservation.Validate(); err != nil { // all but the selector has been checked
		return config.UsageError{Err: fmt.Errorf("--namespace-selector: %w", err)}
	}
	if err := output.Format(f.format).Write(cmd.OutOrStdout(), reservation, nil); err != nil {
		return err
	}
	fmt.Fprintln(cmd.ErrOrStderr(), plaintext.Line(summarizeList(list)))
	return nil
}

func readList(file string, stdin io.Reader) ([]byte, error) {
	if file == "-" {
		return plaintext.ReadAtMost(stdin, machinelist.MaxSize)
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read only
	return plaintext.ReadAtMost(f, machinelist.MaxSize)
}

// reportRemarks prints the rows that need attention last, because thousands can lie outside --cidr.
func reportRemarks(errOut io.Writer, list machinelist.List) {
	w := bufio.NewWriter(errOut)
	for _, r := range slices.Concat(list.Outside, list.Ignored) {
		fmt.Fprintf(w, "note: %s is skipped: %s\n", r.Row, r.Why)
	}
	for _, r := range list.Skipped {
		fmt.Fprintf(w, "warning: %s is skipped: %s\n", r.Row, r.Why)
	}
	for _, r := range list.Doubtful {
		fmt.Fprintf(w, "warning: %s needs a look: %s\n", r.Row, r.Why)
	}
	_ = w.Flush() // an error could not be printed either
}

func summarizeList(list machinelist.List) string {
	text := "Read " + output.Count(len(list.Machines), "MAC reservation")
	if len(list.Columns) == 0 {
		text += " from lines without a header."
	} else {
		text += ` from the columns "` + strings.Join(list.Columns, `", "`) + `".`
	}
	if n := len(list.Outside); n > 0 {
		text += " Skipped " + output.Count(n, "row") + " outside --cidr."
	}
	if n := len(list.Ignored); n > 0 {
		text += " Skipped " + output.Count(n, "row") + " without a current machine."
	}
	if n := len(list.Skipped); n > 0 {
		text += " Skipped " + output.Count(n, "unusable row") + "; Allod does not protect the IPs of such machines."
	}
	return text
}
