// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// rule is an nftables rule. All expressions use register 1.
type rule = []expr.Any

func tableOf(f pool.Family, name string) *nftables.Table {
	if f == pool.V4 {
		return &nftables.Table{Family: nftables.TableFamilyIPv4, Name: name}
	}
	return &nftables.Table{Family: nftables.TableFamilyIPv6, Name: name}
}

// readRules returns Allod's tables and its rules in the FORWARD chains. Rules that cannot be read
// count as missing, so that a kernel without nftables still gets its routes. A write then tells the
// reason. Without withSenders, a table is taken to have the wanted Senders.
func readRules(want tunnel.State, withSenders bool) (tables []tunnel.Table, firewalls []tunnel.Firewall) {
	conn, err := dialNftables()
	if err != nil {
		return nil, nil
	}
	defer func() { _ = conn.CloseLasting() }()
	for _, f := range tunnel.Families() {
		if t, ok := readTable(conn, f, want.Tables); ok {
			if withSenders {
				t = readSenders(conn, t)
			}
			tables = append(tables, t)
		}
		if fw, ok := readFirewall(conn, f, want.Firewalls); ok {
			firewalls = append(firewalls, fw)
		}
	}
	return tables, firewalls
}

// socketBuffer has room for the rules of thousands of pools. A transaction is one message, and the
// kernel answers each of its rules. The default size fails at about a hundred rules.
const socketBuffer = 32 << 20

// connectNftables returns a connection for one task. The caller calls CloseLasting.
//
// The kernel can refuse a whole transaction with one error, and the library then waits for an answer
// to each of its messages. The deadline ends that wait.
func connectNftables() (*nftables.Conn, error) {
	return nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetDeadline(time.Now().Add(socketTimeout)), c.SetReadBuffer(socketBuffer), c.SetWriteBuffer(socketBuffer))
	}))
}

// dialNftables is connectNftables with a read that finds the usual cause of that wait, a missing module nf_tables.
func dialNftables() (*nftables.Conn, error) {
	conn, err := connectNftables()
	if err != nil {
		return nil, err
	}
	if _, err := conn.ListTables(); errors.Is(err, unix.EINVAL) {
		_ = conn.CloseLasting()
		return nil, unix.EOPNOTSUPP
	}
	return conn, nil
}

// runTransaction applies the changes of fill at once. Each transaction has a connection of its own,
// because a connection keeps its first error.
func runTransaction(fill func(*nftables.Conn) error) error {
	return runTransactionOn(dialNftables, fill)
}

func runTransactionOn(connect func() (*nftables.Conn, error), fill func(*nftables.Conn) error) error {
	conn, err := connect()
	if err != nil {
		return reduceToErrno(err)
	}
	defer func() { _ = conn.CloseLasting() }()
	if err := fill(conn); err != nil {
		return reduceToErrno(err)
	}
	return reduceToErrno(conn.Flush())
}

// reduceToErrno keeps only the first errno in err, because the library joins an error for each rule.
func reduceToErrno(err error) error {
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return fmt.Errorf("nftables: %w", errno)
	}
	return err
}

// writeElements passes the values to write, which adds elements to a set or deletes them.
func writeElements[T any](write func(*nftables.Set, []nftables.SetElement) error, set *nftables.Set, values []T, keyOf func(T) []byte) error {
	const perMessage = 1000 // a netlink attribute holds 64 KiB
	for some := range slices.Chunk(values, perMessage) {
		elements := make([]nftables.SetElement, len(some))
		for i, value := range some {
			elements[i].Key = keyOf(value)
		}
		if err := write(set, elements); err != nil {
			return err
		}
	}
	return nil
}

// hasSameRules compares present rules with wanted ones. Counters do not matter.
func hasSameRules(have []*nftables.Rule, want []rule) bool {
	return slices.EqualFunc(have, want, func(h *nftables.Rule, w rule) bool {
		return slices.EqualFunc(h.Exprs, w, func(a, b expr.Any) bool {
			if _, isCounter := a.(*expr.Counter); isCounter {
				return reflect.TypeOf(a) == reflect.TypeOf(b)
			}
			return reflect.DeepEqual(a, b)
		})
	})
}

// side is one of the two addresses of a packet.
type side uint32

const (
	source side = iota
	destination
)

// loadAddress loads the address. like is any address of the packet's family.
func (s side) loadAddress(like netip.Addr) *expr.Payload {
	offset, size := uint32(12), uint32(4)
	if like.Is6() {
		offset, size = 8, 16
	}
	return &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset + uint32(s)*size, Len: size}
}

// matchPrefix matches packets whose address is in p. It uses no set, because iptables cannot list a chain
// with sets.
func (s side) matchPrefix(p netip.Prefix) rule {
	return rule{s.loadAddress(p.Addr()), keepBits(netipx.PrefixIPNet(p).Mask), matchBytes(p.Addr().AsSlice())}
}

func matchProtocol(protocol byte) rule {
	return rule{&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, matchBytes([]byte{protocol})}
}

// matchUDPPort matches the destination port.
func matchUDPPort(port int) rule {
	return append(matchProtocol(unix.IPPROTO_UDP), loadTransport(2, 2), matchBytes(binary.BigEndian.AppendUint16(nil, uint16(port))))
}

// loadVNI loads the VNI of a VXLAN packet, in the form of encodeVNI.
func loadVNI() *expr.Payload { return loadTransport(12, 3) }

func encodeVNI(vni int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(vni))[1:] }

func loadTransport(offset, size uint32) *expr.Payload {
	return &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: size}
}

func keepBits(mask []byte) *expr.Bitwise {
	return &expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: uint32(len(mask)), Mask: mask, Xor: make([]byte, len(mask))}
}

// paddedName returns a link's name as a register holds it.
func paddedName(link string) []byte {
	name := make([]byte, unix.IFNAMSIZ)
	copy(name, link)
	return name
}

func differsFrom(data []byte) *expr.Cmp { return &expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: data} }

func goTo(chain string) rule { return rule{&expr.Verdict{Kind: expr.VerdictGoto, Chain: chain}} }

func dropVerdict() *expr.Verdict { return &expr.Verdict{Kind: expr.VerdictDrop} }

func matchBytes(data []byte) *expr.Cmp { return &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: data} }

func acceptVerdict() *expr.Verdict { return &expr.Verdict{Kind: expr.VerdictAccept} }
