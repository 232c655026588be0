// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel/kernel"
)

// chain is a chain of nftables. iptables keeps its chains there too, unless it is iptables-legacy.
type chain struct{ table, name string }

// portmapChains have the container ID of a sandbox in the comment of its rules.
var portmapChains = []chain{{"nat", "CNI-HOSTPORT-DNAT"}, {"cni_hostport", "hostports"}, {"cni_hostport", "hostip_hostports"}}

// runtimeChains are those of CRI-O, which serves hostPorts itself. Its rules name no container.
var runtimeChains = []chain{{"nat", "KUBE-HOSTPORTS"}, {"nat", "CRIO-HOSTPORTS"}, {"crio-hostports", "hostports"}}

// ReadHostPortRules reads the rules of one family from the kernel.
func ReadHostPortRules(f pool.Family) (HostPortRules, error) {
	ofPortmap, errPortmap := dumpChains(f, portmapChains)
	ofRuntime, errRuntime := dumpChains(f, runtimeChains)
	if err := errors.Join(errPortmap, errRuntime); err != nil {
		return nil, fmt.Errorf("read the rules for hostPorts: %w", err)
	}
	return func(containerID string) bool {
		// LegacyHasChain finds any text that ends a string of the table. The comment ends with the quoted ID.
		return len(ofRuntime) > 0 || bytes.Contains(ofPortmap, []byte(containerID)) || kernel.LegacyHasChain(f, "nat", containerID+`"`) ||
			slices.ContainsFunc(runtimeChains, func(c chain) bool { return c.table == "nat" && kernel.LegacyHasChain(f, c.table, c.name) })
	}, nil
}

// dumpChains returns the rules of the chains as the kernel sends them. They are not decoded, because the library fails
// on extensions of iptables that it does not know.
func dumpChains(f pool.Family, chains []chain) (rules []byte, err error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	family := map[pool.Family]byte{pool.V4: unix.NFPROTO_IPV4, pool.V6: unix.NFPROTO_IPV6}[f]
	for _, c := range chains {
		attributes := netlink.NewAttributeEncoder()
		attributes.String(unix.NFTA_RULE_TABLE, c.table)
		attributes.String(unix.NFTA_RULE_CHAIN, c.name)
		messages, err := dump(conn, unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETRULE, []byte{family, unix.NFNETLINK_V0, 0, 0}, attributes)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			rules = append(rules, m.Data...)
		}
	}
	return rules, nil
}
