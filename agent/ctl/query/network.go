// SPDX-License-Identifier: Apache-2.0

package query

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/nftables"
	mdnetlink "github.com/mdlayher/netlink"
	"github.com/spf13/cobra"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/bugreport"
	"github.com/allod/allod/tunnel"
)

// nftablesTimeout ends the wait for a kernel that does not answer.
const nftablesTimeout = 10 * time.Second

func networkCommand() *cobra.Command {
	return &cobra.Command{
		Use:   bugreport.NetworkQuery,
		Short: "Print this node's links, addresses, routes, rules and neighbours",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return json.NewEncoder(cmd.OutOrStdout()).Encode(DescribeNetwork())
		},
	}
}

// DescribeNetwork returns the state of this machine's network, much as the programs ip and bridge print it. The
// image has neither. It does not ask WireGuard for its configuration, because the answer has the private key.
func DescribeNetwork() []bugreport.Part {
	links := linkNames{}
	var parts []bugreport.Part
	for _, section := range []struct {
		name  string
		write func(io.Writer) error
	}{
		{"links.txt", links.writeLinks}, // It learns the names for the others.
		{"addresses.txt", links.writeAddresses},
		{"routes.txt", links.writeRoutes},
		{"rules.txt", writeRoutingRules},
		{"neighbours.txt", func(w io.Writer) error { return links.writeNeighbours(w, netlink.FAMILY_ALL) }},
		{"fdb.txt", func(w io.Writer) error { return links.writeNeighbours(w, unix.AF_BRIDGE) }},
		{"nftables.txt", writeNftables},
		{"sysctls.txt", writeSysctls},
	} {
		var text strings.Builder
		err := section.write(&text)
		parts = append(parts, bugreport.NewPart(section.name, text.String(), err))
	}
	return parts
}

// linkNames has the name of each link by its index. Its methods also write what a failed dump has returned: a
// change that interrupts the dump makes it incomplete, not useless.
type linkNames map[int]string

func (names linkNames) writeLinks(w io.Writer) error {
	links, err := netlink.LinkList()
	for _, l := range links {
		names[l.Attrs().Index] = l.Attrs().Name
	}
	for _, l := range links {
		a := l.Attrs()
		fmt.Fprintf(w, "%d: %s type %s <%s> mtu %d state %s", a.Index, a.Name, l.Type(), a.Flags, a.MTU, a.OperState)
		writeField(w, "mac", a.HardwareAddr)
		writeField(w, "master", names[a.MasterIndex])
		if v, isVXLAN := l.(*netlink.Vxlan); isVXLAN {
			writeField(w, "id", v.VxlanId)
			writeField(w, "local", v.SrcAddr)
			writeField(w, "dstport", v.Port)
			writeField(w, "dev", names[v.VtepDevIndex])
		}
		if s := a.Statistics; s != nil {
			fmt.Fprintf(w, " packets/errors/dropped rx %d/%d/%d tx %d/%d/%d", s.RxPackets, s.RxErrors, s.RxDropped, s.TxPackets, s.TxErrors, s.TxDropped)
		}
		fmt.Fprintln(w)
	}
	return err
}

func (names linkNames) writeAddresses(w io.Writer) error {
	addrs, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	for _, a := range addrs {
		fmt.Fprintf(w, "%s dev %s flags %#x\n", a.IPNet, names[a.LinkIndex], a.Flags)
	}
	return err
}

func (names linkNames) writeRoutes(w io.Writer) error {
	kinds := map[int]string{
		unix.RTN_LOCAL: "local ", unix.RTN_BROADCAST: "broadcast ", unix.RTN_ANYCAST: "anycast ", unix.RTN_MULTICAST: "multicast ",
		unix.RTN_BLACKHOLE: "blackhole ", unix.RTN_UNREACHABLE: "unreachable ", unix.RTN_PROHIBIT: "prohibit ", unix.RTN_THROW: "throw ",
	}
	// A filter on the table without a table selects all tables.
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{}, netlink.RT_FILTER_TABLE)
	for _, r := range routes {
		fmt.Fprint(w, kinds[r.Type], r.Dst)
		writeField(w, "via", r.Gw)
		writeField(w, "via", r.Via)
		writeField(w, "dev", names[r.LinkIndex])
		writeField(w, "table", r.Table)
		writeField(w, "proto", int(r.Protocol))
		writeField(w, "src", r.Src)
		writeField(w, "metric", r.Priority)
		writeField(w, "mtu", r.MTU)
		writeField(w, "flags", strings.Join(r.ListFlags(), ","))
		for _, hop := range r.MultiPath {
			fmt.Fprintf(w, " nexthop via %s dev %s", hop.Gw, names[hop.LinkIndex])
		}
		fmt.Fprintln(w)
	}
	return err
}

func writeRoutingRules(w io.Writer) error {
	rules, err := netlink.RuleList(netlink.FAMILY_ALL)
	for _, r := range rules {
		fmt.Fprintf(w, "%d: family %d", r.Priority, r.Family)
		writeField(w, "not", r.Invert)
		writeField(w, "from", r.Src)
		writeField(w, "to", r.Dst)
		writeField(w, "fwmark", r.Mark)
		writeField(w, "iif", r.IifName)
		writeField(w, "oif", r.OifName)
		writeField(w, "ipproto", r.IPProto)
		writeField(w, "dport", r.Dport)
		writeField(w, "lookup", r.Table)
		writeField(w, "proto", r.Protocol)
		fmt.Fprintln(w)
	}
	return err
}

func (names linkNames) writeNeighbours(w io.Writer, family int) error {
	states := map[int]string{
		unix.NUD_INCOMPLETE: "INCOMPLETE", unix.NUD_REACHABLE: "REACHABLE", unix.NUD_STALE: "STALE", unix.NUD_DELAY: "DELAY",
		unix.NUD_PROBE: "PROBE", unix.NUD_FAILED: "FAILED", unix.NUD_NOARP: "NOARP", unix.NUD_PERMANENT: "PERMANENT",
		unix.NUD_NOARP | unix.NUD_PERMANENT: "PERMANENT",
	}
	neighbours, err := netlink.NeighList(0, family)
	for _, n := range neighbours {
		fmt.Fprint(w, "dev ", names[n.LinkIndex])
		writeField(w, "ip", n.IP)
		writeField(w, "mac", n.HardwareAddr)
		writeField(w, "state", states[n.State])
		fmt.Fprintln(w)
	}
	return err
}

// writeField writes a name and its value, unless the value is empty.
func writeField(w io.Writer, name string, value any) {
	switch text := fmt.Sprint(value); text {
	case "", "0", "false", "<nil>":
	default:
		fmt.Fprintf(w, " %s %s", name, text)
	}
}

// writeNftables writes the names of all tables, and the rules of Allod's tables.
func writeNftables(w io.Writer) error {
	conn, err := nftables.New(nftables.WithSockOptions(func(c *mdnetlink.Conn) error { return c.SetDeadline(time.Now().Add(nftablesTimeout)) }))
	if err != nil {
		return err
	}
	tables, err := conn.ListTables()
	if errors.Is(err, unix.EPERM) && config.InstallsNoNetwork() {
		fmt.Fprintln(w, "not read: without a pod network, the agent lacks NET_ADMIN")
		return nil
	}
	if err != nil {
		return err
	}
	for _, table := range tables {
		fmt.Fprintf(w, "table %s family %d\n", table.Name, table.Family)
		if table.Name == tunnel.TableName {
			err = errors.Join(err, writeChains(w, conn, table))
		}
	}
	return err
}

func writeChains(w io.Writer, conn *nftables.Conn, table *nftables.Table) error {
	chains, err := conn.ListChainsOfTableFamily(table.Family)
	if err != nil {
		return err
	}
	for _, chain := range chains {
		if chain.Table.Name != table.Name {
			continue
		}
		rules, err := conn.GetRules(table, chain)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "  chain %s\n", chain.Name)
		for _, rule := range rules {
			fmt.Fprint(w, "   ")
			for _, e := range rule.Exprs {
				fmt.Fprint(w, " ", strings.NewReplacer("*expr.", "", "&", "").Replace(fmt.Sprintf("%T%+v", e, e)))
			}
			fmt.Fprintln(w)
		}
	}
	return nil
}

// writeSysctls writes the kernel's version, and the settings that decide whether it forwards a pod's packets.
func writeSysctls(w io.Writer) error {
	for _, pattern := range []string{
		"kernel/osrelease", "net/ipv4/ip_forward", "net/ipv6/conf/all/forwarding", "net/ipv4/conf/*/rp_filter",
		"net/bridge/bridge-nf-call-iptables", "net/netfilter/nf_conntrack_count", "net/netfilter/nf_conntrack_max",
	} {
		files, _ := filepath.Glob("/proc/sys/" + pattern) // The patterns are valid. A kernel may lack a setting.
		for _, file := range files {
			value, err := os.ReadFile(file)
			if err != nil {
				value = fmt.Appendln(nil, err)
			}
			fmt.Fprintf(w, "%s = %s", strings.TrimPrefix(file, "/proc/sys/"), value)
		}
	}
	return nil
}
