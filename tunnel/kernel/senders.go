// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

const (
	sendersChain = "tunnel-senders" // accepts the packets of allowed senders, and returns the others
	sendersSet   = "nodes"          // has [tunnel.Table.Senders]
)

// unknownSender is the priority that an IPIP packet gets if its sender is not allowed. An IPIP header does not say
// which tunnel it is for, so the packet can be dropped only after the kernel has chosen the link and removed the
// header. The priority outlasts that step. So would the mark, but other programs use all its bits.
const unknownSender = 0xa110_0000

func sendersSetOf(f pool.Family) *nftables.Set {
	set := &nftables.Set{Table: tableOf(f, tunnel.TableName), Name: sendersSet, KeyType: nftables.TypeIPAddr}
	if f == pool.V6 {
		set.KeyType = nftables.TypeIP6Addr
	}
	return set
}

func allowedSenderRules(t tunnel.Table) (rules []rule) {
	if t.Subnet.IsValid() {
		rules = append(rules, append(source.matchPrefix(t.Subnet), acceptVerdict()))
	}
	return append(rules, rule{
		source.loadAddress(wholeFamily(t.Family).Addr()), &expr.Lookup{SourceRegister: 1, SetName: sendersSet}, acceptVerdict(),
	})
}

// tunnelInputRules drop the VXLAN packets of unknown senders, and label their IPIP packets.
func tunnelInputRules(t tunnel.Table) (rules []rule) {
	acceptAllowed := &expr.Verdict{Kind: expr.VerdictJump, Chain: sendersChain}
	if t.Port != 0 {
		// The exception names the other VNIs, so that it does not hold for an IPv6 fragment that ends before the VNI.
		hasOtherVNI := rule{loadVNI(), differsFrom(encodeVNI(t.VNI))}
		rules = append(rules,
			append(matchUDPPort(t.Port), acceptAllowed),
			slices.Concat(matchUDPPort(t.Port), hasOtherVNI, rule{acceptVerdict()}),
			append(matchUDPPort(t.Port), &expr.Counter{}, dropVerdict()))
	}
	if t.HasIPIP {
		rules = append(rules,
			append(matchProtocol(unix.IPPROTO_IPIP), acceptAllowed),
			slices.Concat(matchProtocol(unix.IPPROTO_IPIP), setPriority(unknownSender)))
	}
	return rules
}

// unpackedIPIPRules drop the labelled packets that have come out of Allod's link, and take the label off the packets
// of other tunnels.
func unpackedIPIPRules(t tunnel.Table) []rule {
	if !t.HasIPIP {
		return nil
	}
	isLabelled := rule{&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: 1}, matchBytes(native.AppendUint32(nil, unknownSender))}
	return []rule{
		slices.Concat(isLabelled, matchInputLink(tunnel.IPIPLink), rule{&expr.Counter{}, dropVerdict()}),
		slices.Concat(isLabelled, setPriority(0)),
	}
}

func setPriority(priority uint32) rule {
	return rule{
		&expr.Immediate{Register: 1, Data: native.AppendUint32(nil, priority)},
		&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: 1, SourceRegister: true},
	}
}

// readSenders returns t with the Senders that the kernel has. A table whose set cannot be read is Altered.
func readSenders(conn *nftables.Conn, t tunnel.Table) tunnel.Table {
	if !t.FiltersSenders() {
		return t
	}
	elements, err := conn.GetSetElements(sendersSetOf(t.Family))
	if err != nil {
		return tunnel.Table{Family: t.Family, Altered: true}
	}
	t.Senders = nil
	for _, e := range elements {
		t.Senders = append(t.Senders, message(e.Key).addr())
	}
	slices.SortFunc(t.Senders, netip.Addr.Compare)
	t.Senders = slices.Compact(t.Senders) // the kernel can list an element twice while it resizes the set
	return t
}

// changeSenders makes one call. The table exists, so the kernel is known to have nftables.
func changeSenders(f pool.Family, added, removed []netip.Addr) error {
	return runTransactionOn(connectNftables, func(conn *nftables.Conn) error {
		set := sendersSetOf(f)
		return errors.Join(
			writeElements(conn.SetAddElements, set, added, netip.Addr.AsSlice),
			writeElements(conn.SetDeleteElements, set, removed, netip.Addr.AsSlice))
	})
}
