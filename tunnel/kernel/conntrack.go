// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// The names of the kernel's headers that the libraries lack.
const (
	ctaHelp        = 5
	ctaNATSrc      = 6
	ctaNATDst      = 13
	ctaTupleMaster = 14
	ctaTupleZone   = 3

	ctaNATV4MinIP      = 1
	ctaNATProto        = 3
	ctaNATV6MinIP      = 4
	ctaProtoNATPortMin = 1

	ipsSeenReply = 1 << 1
	ipsSrcNAT    = 1 << 4
	ipsDstNAT    = 1 << 5
	ipsSeqAdjust = 1 << 6
	ipsDying     = 1 << 9
	ipsOffload   = 1 << 14

	tcpConntrackEstablished = 3
	tcpFlagBeLiberal        = 1 << 3
)

// flow is an entry of connection tracking.
type flow struct {
	source       netip.Addr // of the first packet, as it came
	destination  netip.Addr // of the first packet, after kube-proxy's translation
	isTranslated bool       // the source is replaced
	isAnswered   bool
}

// CountStuckPackets returns how many packets the tables have dropped because their tracked connection lacks
// NAT. A table that cannot be read counts as missing, see readRules.
func CountStuckPackets(tables []tunnel.Table) (packets uint64) {
	conn, err := dialNftables()
	if err != nil {
		return 0
	}
	defer func() { _ = conn.CloseLasting() }()
	for _, t := range tables {
		rules, _ := conn.GetRules(tableOf(t.Family, tunnel.TableName), &nftables.Chain{Name: missedChain})
		packets += readFirstCounter(rules)
	}
	return packets
}

func readFirstCounter(rules []*nftables.Rule) uint64 {
	for _, r := range rules {
		for _, e := range r.Exprs {
			if counter, ok := e.(*expr.Counter); ok {
				return counter.Packets
			}
		}
	}
	return 0
}

// DeleteUntranslatedFlows deletes the entries of connection tracking that t would have masqueraded, had it
// existed at their first packet. The kernel decides on NAT once, so such a flow would stay broken for as long
// as it sends. After the deletion its next packet counts as the first. t must be in the kernel already.
func (k *Kernel) DeleteUntranslatedFlows(t tunnel.Table) (deleted int, err error) {
	addresses, err := k.dumpAddresses()
	if err != nil {
		return 0, fmt.Errorf("read addresses: %w", err)
	}
	own := make(map[netip.Addr]bool, len(addresses))
	for _, a := range addresses {
		own[addrOf(a.IP)] = true
	}
	rules := t.NATRules()
	lacksNAT := func(f flow) bool {
		switch {
		case f.isTranslated, own[f.destination], f.destination.IsLoopback(): // packets for the node itself get no NAT
			return false
		case own[f.source]: // a flow of the host that gets answers works, and a new source would break it
			return !f.isAnswered && k.needsTunnelSource(t, f)
		}
		return rules.Translate(f.source, f.destination)
	}

	// The entries are judged one by one, because a whole table can need more memory than the agent has.
	var errDelete error
	err = conntrackRequest(t.Family, nl.IPCTNL_MSG_CT_GET, unix.NLM_F_DUMP).ExecuteIter(unix.NETLINK_NETFILTER, 0, func(message []byte) bool {
		entry := message[nl.SizeofNfgenmsg:]
		if f, ok := parseFlow(entry); !ok || !lacksNAT(f) {
			return true
		}
		errDelete = deleteFlow(t.Family, entry)
		if errDelete != nil {
			return false
		}
		deleted++
		return true
	})
	if err := errors.Join(err, errDelete); err != nil {
		return deleted, fmt.Errorf("connection tracking: %w; the node needs the module nf_conntrack_netlink", err)
	}
	return deleted, nil
}

// needsTunnelSource reports whether a flow of the host enters a tunnel with another source than the tunnel's
// address, see [tunnel.Table.Sources].
func (k *Kernel) needsTunnelSource(t tunnel.Table, f flow) bool {
	routes, err := k.nl.RouteGet(f.destination.AsSlice())
	if err != nil || len(routes) == 0 {
		return false // the flow has no route, so it enters no tunnel
	}
	link := k.names[routes[0].LinkIndex]
	return slices.ContainsFunc(t.Sources, func(a tunnel.Address) bool { return a.Link == link && a.Prefix.Addr() != f.source })
}

func conntrackRequest(f pool.Family, operation, flags int) *nl.NetlinkRequest {
	req := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_CTNETLINK<<8|operation, flags)
	req.AddData(&nl.Nfgenmsg{NfgenFamily: uint8(tableOf(f, "").Family)})
	return req
}

// deleteFlow sends the entry back as it was read. So the request has the entry's zone and ID, and cannot hit a
// later entry with the same addresses.
func deleteFlow(f pool.Family, entry []byte) error {
	req := conntrackRequest(f, nl.IPCTNL_MSG_CT_DELETE, unix.NLM_F_ACK)
	req.AddRawData(entry)
	_, err := req.Execute(unix.NETLINK_NETFILTER, 0)
	return ignoreMissing(err)
}

// parseFlow decodes an entry of connection tracking. ok is false if the entry is malformed or lacks an address.
func parseFlow(entry []byte) (f flow, ok bool) {
	attrs, err := netlink.NewAttributeDecoder(entry)
	if err != nil {
		return f, false
	}
	attrs.ByteOrder = binary.BigEndian
	var original, reply tuple
	for attrs.Next() {
		switch attrs.Type() {
		case nl.CTA_TUPLE_ORIG:
			attrs.Nested(original.decode)
		case nl.CTA_TUPLE_REPLY:
			attrs.Nested(reply.decode)
		case nl.CTA_STATUS:
			f.isAnswered = attrs.Uint32()&ipsSeenReply != 0
		}
	}
	// The reply tuple shows the translations: its source is the real destination, and it goes to the new source.
	f.source, f.destination = original.source, reply.source
	f.isTranslated = reply.destination != original.source
	return f, attrs.Err() == nil && f.source.IsValid() && f.destination.IsValid()
}

// tuple is one direction of a flow.
type tuple struct {
	source, destination         netip.Addr
	sourcePort, destinationPort uint16
	protocol                    uint8
	zone                        uint16 // of this direction alone
}

func (t *tuple) decode(attrs *netlink.AttributeDecoder) error {
	for attrs.Next() {
		switch attrs.Type() {
		case nl.CTA_TUPLE_IP:
			attrs.Nested(t.decodeAddresses)
		case nl.CTA_TUPLE_PROTO:
			attrs.Nested(t.decodeProtocol)
		case ctaTupleZone:
			t.zone = attrs.Uint16()
		}
	}
	return nil
}

func (t *tuple) decodeProtocol(attrs *netlink.AttributeDecoder) error {
	for attrs.Next() {
		switch attrs.Type() {
		case nl.CTA_PROTO_NUM:
			t.protocol = attrs.Uint8()
		case nl.CTA_PROTO_SRC_PORT:
			t.sourcePort = attrs.Uint16()
		case nl.CTA_PROTO_DST_PORT:
			t.destinationPort = attrs.Uint16()
		}
	}
	return nil
}

func (t *tuple) decodeAddresses(attrs *netlink.AttributeDecoder) error {
	for attrs.Next() {
		switch attrs.Type() {
		case nl.CTA_IP_V4_SRC, nl.CTA_IP_V6_SRC:
			t.source = addrOf(attrs.Bytes())
		case nl.CTA_IP_V4_DST, nl.CTA_IP_V6_DST:
			t.destination = addrOf(attrs.Bytes())
		}
	}
	return nil
}
