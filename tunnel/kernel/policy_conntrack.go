// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// LabelOpenConnections gives the enforcer's labels to the open connections of pods that have none. An entry of
// connection tracking has room for labels only if a rule used labels when it was made. So each entry is replaced
// by a copy, and such a rule must be in the kernel already.
//
// If the kernel refuses a copy, the work ends, so that only one entry is lost.
func LabelOpenConnections(pods []netip.Addr) (count int, err error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return 0, fmt.Errorf("connection tracking: %w", err)
	}
	defer conn.Close()

	// The entries are judged one by one, because a whole table can need more memory than the agent has.
	var errReplace, errBusy error
	dump := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_CTNETLINK<<8|nl.IPCTNL_MSG_CT_GET, unix.NLM_F_DUMP)
	dump.AddData(&nl.Nfgenmsg{NfgenFamily: unix.AF_UNSPEC})
	err = dump.ExecuteIter(unix.NETLINK_NETFILTER, 0, func(message []byte) bool {
		c, ok := parseConnection(message[nl.SizeofNfgenmsg:])
		if !ok || !c.needsLabels() || (!slices.Contains(pods, c.original.source) && !slices.Contains(pods, c.reply.source)) {
			return true
		}
		var isReplaced bool
		if isReplaced, errReplace = replaceEntry(conn, message, c); isReplaced {
			count++
		}
		if errors.Is(errReplace, unix.EEXIST) {
			errBusy, errReplace = fmt.Errorf("the connection from %s to %s is too busy to be copied", c.original.source, c.reply.source), nil
		}
		return errReplace == nil
	})
	if err := errors.Join(err, errReplace, errBusy); err != nil {
		return count, fmt.Errorf("connection tracking: %w", err)
	}
	return count, nil
}

// connection is an entry of connection tracking, with all that a copy needs.
type connection struct {
	original, reply       tuple
	status, timeout, mark uint32
	zone                  uint16
	tcpState              uint8
	hasLabels, hasHelper  bool
}

func parseConnection(entry []byte) (c connection, ok bool) {
	attrs, err := netlink.NewAttributeDecoder(entry)
	if err != nil {
		return c, false
	}
	attrs.ByteOrder = binary.BigEndian
	for attrs.Next() {
		switch attrs.Type() {
		case nl.CTA_TUPLE_ORIG:
			attrs.Nested(c.original.decode)
		case nl.CTA_TUPLE_REPLY:
			attrs.Nested(c.reply.decode)
		case nl.CTA_STATUS:
			c.status = attrs.Uint32()
		case nl.CTA_TIMEOUT:
			c.timeout = attrs.Uint32()
		case nl.CTA_MARK:
			c.mark = attrs.Uint32()
		case nl.CTA_ZONE:
			c.zone = attrs.Uint16()
		case nl.CTA_PROTOINFO:
			attrs.Nested(c.decodeProtocolInfo)
		case nl.CTA_LABELS:
			c.hasLabels = true
		case ctaHelp, ctaTupleMaster:
			c.hasHelper = true
		}
	}
	return c, attrs.Err() == nil
}

func (c *connection) decodeProtocolInfo(attrs *netlink.AttributeDecoder) error {
	for attrs.Next() {
		if attrs.Type() == nl.CTA_PROTOINFO_TCP {
			attrs.Nested(c.decodeTCP)
		}
	}
	return nil
}

func (c *connection) decodeTCP(attrs *netlink.AttributeDecoder) error {
	for attrs.Next() {
		if attrs.Type() == nl.CTA_PROTOINFO_TCP_STATE {
			c.tcpState = attrs.Uint8()
		}
	}
	return nil
}

// needsLabels is false for an entry with state that a copy would lose.
func (c connection) needsLabels() bool {
	if c.hasLabels || c.hasHelper || c.status&(ipsSeqAdjust|ipsOffload|ipsDying) != 0 {
		return false
	}
	return c.tcpState == tcpConntrackEstablished || (c.original.protocol == unix.IPPROTO_UDP && c.status&ipsSeenReply != 0)
}

// maxSwaps limits the attempts to replace the entry of one connection.
const maxSwaps = 1000

// replaceEntry deletes the entry that was read as message, and creates c. A packet that arrives in between makes an entry of
// its own, in which its sender is the client. Policies would judge that as the reverse connection, so it is replaced too.
// If packets win every time, the error is EEXIST.
func replaceEntry(conn *netlink.Conn, message []byte, c connection) (isReplaced bool, err error) {
	encode := func(fill func(*netlink.AttributeEncoder)) []byte {
		attrs := netlink.NewAttributeEncoder()
		attrs.ByteOrder = binary.BigEndian
		fill(attrs)
		if c.zone != 0 { // a kernel without zones refuses the attribute
			attrs.Uint16(nl.CTA_ZONE, c.zone)
		}
		data, errEncode := attrs.Encode()
		err = errors.Join(err, errEncode)
		return slices.Concat(message[:nl.SizeofNfgenmsg], data)
	}
	entry := encode(c.encodeWithLabels)
	ofClient := encode(func(attrs *netlink.AttributeEncoder) { attrs.Nested(nl.CTA_TUPLE_ORIG, c.original.encode) })
	ofServer := encode(func(attrs *netlink.AttributeEncoder) { attrs.Nested(nl.CTA_TUPLE_REPLY, c.reply.encode) })
	if err != nil {
		return false, err
	}
	wasDeleted, err := swapEntry(conn, entry, message) // with the entry's ID, see deleteFlow
	if !wasDeleted && errors.Is(err, unix.EEXIST) {
		return false, nil // the connection has ended, and a new one has its addresses
	}
	for swaps := 1; swaps < maxSwaps && errors.Is(err, unix.EEXIST); swaps++ {
		_, err = swapEntry(conn, entry, ofClient, ofServer)
	}
	return err == nil, err
}

// swapEntry deletes those of the old entries that exist, and creates entry. One send carries all requests, so that
// the connection lacks an entry only for microseconds.
func swapEntry(conn *netlink.Conn, entry []byte, old ...[]byte) (wasDeleted bool, err error) {
	var requests []netlink.Message
	add := func(operation netlink.HeaderType, flags netlink.HeaderFlags, data []byte) {
		header := netlink.Header{Type: unix.NFNL_SUBSYS_CTNETLINK<<8 | operation, Flags: netlink.Request | netlink.Acknowledge | flags}
		requests = append(requests, netlink.Message{Header: header, Data: data})
	}
	for _, o := range old {
		add(nl.IPCTNL_MSG_CT_DELETE, 0, o)
	}
	add(nl.IPCTNL_MSG_CT_NEW, netlink.Create|netlink.Excl, entry)
	if err := conn.SetDeadline(time.Now().Add(socketTimeout)); err != nil {
		return false, err
	}
	if _, err := conn.SendMessages(requests); err != nil {
		return false, err
	}
	for range old {
		_, errDelete := conn.Receive()
		wasDeleted, err = wasDeleted || errDelete == nil, cmp.Or(err, ignoreMissing(errDelete))
	}
	_, errCreate := conn.Receive()
	return wasDeleted, cmp.Or(err, errCreate)
}

func (c connection) encodeWithLabels(attrs *netlink.AttributeEncoder) {
	// The kernel translates packets only if it has changed the reply tuple itself. So it gets the tuple from before NAT.
	reply := c.reply
	if c.status&ipsDstNAT != 0 {
		reply.source, reply.sourcePort = c.original.destination, c.original.destinationPort
	}
	if c.status&ipsSrcNAT != 0 {
		reply.destination, reply.destinationPort = c.original.source, c.original.sourcePort
	}
	if reply != c.reply { // both are named, or the kernel could choose another port
		encodeNAT(attrs, ctaNATDst, c.reply.source, c.reply.sourcePort)
		encodeNAT(attrs, ctaNATSrc, c.reply.destination, c.reply.destinationPort)
	}
	attrs.Nested(nl.CTA_TUPLE_ORIG, c.original.encode)
	attrs.Nested(nl.CTA_TUPLE_REPLY, reply.encode)
	attrs.Uint32(nl.CTA_STATUS, c.status)
	attrs.Uint32(nl.CTA_TIMEOUT, c.timeout)
	attrs.Uint32(nl.CTA_MARK, c.mark)
	attrs.Bytes(nl.CTA_LABELS, acceptedLabels())
	if c.original.protocol == unix.IPPROTO_TCP {
		attrs.Nested(nl.CTA_PROTOINFO, func(info *netlink.AttributeEncoder) error {
			info.Nested(nl.CTA_PROTOINFO_TCP, encodeEstablishedTCP)
			return nil
		})
	}
}

// encodeEstablishedTCP turns the check of the window off, because the copy has not seen the handshake.
func encodeEstablishedTCP(attrs *netlink.AttributeEncoder) error {
	flagsAndMask := []byte{tcpFlagBeLiberal, tcpFlagBeLiberal}
	attrs.Uint8(nl.CTA_PROTOINFO_TCP_STATE, tcpConntrackEstablished)
	attrs.Bytes(nl.CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, flagsAndMask)
	attrs.Bytes(nl.CTA_PROTOINFO_TCP_FLAGS_REPLY, flagsAndMask)
	return nil
}

// encodeNAT gives only the start of each range, which the kernel then also takes as its end.
func encodeNAT(attrs *netlink.AttributeEncoder, kind uint16, to netip.Addr, port uint16) {
	attrs.Nested(kind, func(nat *netlink.AttributeEncoder) error {
		if to.Is4() {
			nat.Bytes(ctaNATV4MinIP, to.AsSlice())
		} else {
			nat.Bytes(ctaNATV6MinIP, to.AsSlice())
		}
		nat.Nested(ctaNATProto, func(ports *netlink.AttributeEncoder) error {
			ports.Uint16(ctaProtoNATPortMin, port)
			return nil
		})
		return nil
	})
}

func (t *tuple) encode(attrs *netlink.AttributeEncoder) error {
	attrs.Nested(nl.CTA_TUPLE_IP, func(ip *netlink.AttributeEncoder) error {
		if t.source.Is4() {
			ip.Bytes(nl.CTA_IP_V4_SRC, t.source.AsSlice())
			ip.Bytes(nl.CTA_IP_V4_DST, t.destination.AsSlice())
		} else {
			ip.Bytes(nl.CTA_IP_V6_SRC, t.source.AsSlice())
			ip.Bytes(nl.CTA_IP_V6_DST, t.destination.AsSlice())
		}
		return nil
	})
	attrs.Nested(nl.CTA_TUPLE_PROTO, func(protocol *netlink.AttributeEncoder) error {
		protocol.Uint8(nl.CTA_PROTO_NUM, t.protocol)
		protocol.Uint16(nl.CTA_PROTO_SRC_PORT, t.sourcePort)
		protocol.Uint16(nl.CTA_PROTO_DST_PORT, t.destinationPort)
		return nil
	})
	if t.zone != 0 {
		attrs.Uint16(ctaTupleZone, t.zone)
	}
	return nil
}
