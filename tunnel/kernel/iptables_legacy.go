// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"bytes"
	"encoding/binary"
	"iter"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"unsafe"

	"github.com/google/nftables/xt"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// legacyTable is a table of iptables-legacy. Allod only reads it: a write needs the lock
// file of the iptables program.
type legacyTable struct {
	entries      []byte // the rules as the kernel stores them
	forwardDrops bool   // by policy; only for the tables "filter" and "mangle"
	// forward and forwardEnd are the offsets in entries of the first rule of FORWARD, and of its policy.
	forward, forwardEnd         int
	postrouting, postroutingEnd int // only for the table "nat"
}

// hasText reports whether a comment, or the name of a chain or an interface, contains text.
func (t legacyTable) hasText(text string) bool { return bytes.Contains(t.entries, []byte(text)) }

var legacyComment = regexp.MustCompile(tunnel.LegacyComment + `([0-9a-f.:]+/[0-9]+)`)

// acceptedRanges returns the ranges in the comments of rules for Allod.
func (t legacyTable) acceptedRanges() (ranges []netip.Prefix) {
	for _, m := range legacyComment.FindAllSubmatch(t.entries, -1) {
		if p, err := netip.ParsePrefix(string(m[1])); err == nil {
			ranges = append(ranges, p)
		}
	}
	return ranges
}

// The layout of linux/netfilter_ipv4/ip_tables.h and its twin for IPv6, in bytes.
const (
	getInfo, getEntries = 64, 65 // socket options

	infoSize, infoForwardPolicy, infoTableSize = 84, 64, 80 // struct ipt_getinfo
	entriesTableSize, entriesStart             = 32, 40     // struct ipt_get_entries
	entrySize4, entrySize6, targetSize         = 112, 168, 32

	infoPostroutingStart, infoPostroutingPolicy, chainNameSize = 52, 72, 32 // the name ends the entry before a chain
	infoForwardStart                                           = 44         // struct ipt_getinfo
	extensionName, extensionRevision, extensionData            = 2, 31, 32  // struct xt_entry_match and xt_entry_target

	verdictDrop, verdictAccept, verdictReturn = -1, -2, -5 // other verdicts are the offset of the next rule
)

// LegacyHasChain reports whether a table of iptables-legacy has a chain.
func LegacyHasChain(f pool.Family, table, chain string) bool {
	return readLegacyTable(f, table).hasText(chain + "\x00")
}

// readLegacyTable returns the zero legacyTable if the table does not exist or cannot be read.
func readLegacyTable(f pool.Family, table string) legacyTable {
	names, domain, level, entrySize := "ip_tables_names", unix.AF_INET, unix.SOL_IP, entrySize4
	if f == pool.V6 {
		names, domain, level, entrySize = "ip6_tables_names", unix.AF_INET6, unix.SOL_IPV6, entrySize6
	}
	// Querying a table that does not exist would create it, so look for its name first.
	if text, _ := os.ReadFile("/proc/thread-self/net/" + names); !slices.Contains(strings.Fields(string(text)), table) {
		return legacyTable{}
	}
	fd, err := unix.Socket(domain, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return legacyTable{}
	}
	defer func() { _ = unix.Close(fd) }()
	getsockopt := func(option int, b []byte) bool {
		copy(b, table)
		size := uint32(len(b))
		//nolint:gosec // package unix has no function for an option that is input and output
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), uintptr(level), uintptr(option), uintptr(unsafe.Pointer(&b[0])), uintptr(unsafe.Pointer(&size)), 0)
		return errno == 0
	}
	order, info := binary.NativeEndian, make([]byte, infoSize)
	if !getsockopt(getInfo, info) {
		return legacyTable{}
	}
	size := order.Uint32(info[infoTableSize:])
	answer := make([]byte, entriesStart+size)
	order.PutUint32(answer[entriesTableSize:], size)
	entries := answer[entriesStart:]
	policyVerdictAt := int(order.Uint32(info[infoForwardPolicy:])) + entrySize + targetSize
	if !getsockopt(getEntries, answer) {
		return legacyTable{}
	}
	hasForward := policyVerdictAt+4 <= len(entries)
	t := legacyTable{
		entries: entries, forwardDrops: hasForward && int32(order.Uint32(entries[policyVerdictAt:])) == verdictDrop,
		forward: int(order.Uint32(info[infoForwardStart:])), forwardEnd: int(order.Uint32(info[infoForwardPolicy:])),
		postroutingEnd: -1,
	}
	if table == "nat" { // It has no chain FORWARD, whose offsets are then arbitrary.
		t.forwardEnd, t.postrouting, t.postroutingEnd = -1, int(order.Uint32(info[infoPostroutingStart:])), int(order.Uint32(info[infoPostroutingPolicy:]))
	}
	return t
}

// readChain yields the rules from an offset on. FORWARD and POSTROUTING end before their policy, and a user's chain with a
// rule that returns. The kernel has checked all offsets and sizes.
func (t legacyTable) readChain(f pool.Family, start int) iter.Seq[filterRule] {
	addressSize, entrySize, offsets := 4, entrySize4, 88 // of target_offset and next_offset
	if f == pool.V6 {
		addressSize, entrySize, offsets = 16, entrySize6, 140
	}
	return func(yield func(filterRule) bool) {
		order := binary.NativeEndian
		for next := start; next < len(t.entries) && next != t.forwardEnd && next != t.postroutingEnd; {
			entry := t.entries[next:]
			targetAt, size := int(order.Uint16(entry[offsets:])), int(order.Uint16(entry[offsets+2:]))
			next += size

			r, jump := parseLegacyHeader(entry, addressSize)
			for match := entry[entrySize:targetAt]; len(match) > 0; match = match[order.Uint16(match):] {
				name, data := unix.ByteSliceToString(match[extensionName:]), match[extensionData:order.Uint16(match)]
				info, _ := xt.Unmarshal(name, xt.TableFamily(tableOf(f, "").Family), uint32(match[extensionRevision]), data)
				r.noteMatch(info)
			}
			target := entry[targetAt:size]
			switch unix.ByteSliceToString(target[extensionName:]) {
			case "REJECT":
				r.action = refuses
			case "":
				verdict := int(int32(order.Uint32(target[extensionData:])))
				r.action = map[int]action{verdictDrop: refuses, verdictAccept: accepts, verdictReturn: returns}[verdict]
				// Any other verdict is the offset of a rule. It is a jump unless that is the next rule.
				if verdict >= 0 && verdict != next {
					r.action, r.chain = jump, t.readChain(f, verdict)
					r.chainName = unix.ByteSliceToString(t.entries[max(verdict-chainNameSize, 0):verdict])
				}
			}
			if !yield(r) {
				return
			}
		}
	}
}

// parseLegacyHeader reads struct ipt_ip or ip6t_ip6: two addresses, their masks, two interfaces with masks,
// the protocol and flags. jump is the rule's action if its target is a chain.
func parseLegacyHeader(entry []byte, addressSize int) (r filterRule, jump action) {
	address := func(i int) []byte { return entry[i*addressSize:][:addressSize] }
	r.noteAddress(source, address(0), address(2))
	r.noteAddress(destination, address(1), address(3))

	const interfaces, protocol = 4 * unix.IFNAMSIZ, 2
	const gotoFlag4, gotoFlag6 = 2, 4
	rest, flagsAt, gotoFlag := entry[4*addressSize:], interfaces+protocol, byte(gotoFlag4)
	if addressSize == net.IPv6len {
		flagsAt, gotoFlag = flagsAt+1, gotoFlag6 // the traffic class comes first
	}
	flags, inversions := rest[flagsAt], rest[flagsAt+1]
	jump = jumps
	if flags&gotoFlag != 0 {
		jump = goesTo
	}
	if inversions != 0 {
		r = filterRule{hasCondition: true}
	}
	for i := range 2 { // The first two bits of inversions belong to the incoming and the outgoing link.
		if name := rest[i*unix.IFNAMSIZ:][:unix.IFNAMSIZ]; name[0] != 0 && inversions&(1<<i) == 0 {
			r.noteLink(bytes.TrimRight(name, "+\x00")) // "+" is the wildcard
		}
	}
	r.hasCondition = r.hasCondition || flags&^gotoFlag != 0 || slices.Max(rest[:interfaces+protocol]) != 0
	return r, jump
}
