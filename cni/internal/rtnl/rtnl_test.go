// SPDX-License-Identifier: Apache-2.0

//go:build linux

package rtnl

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// The kernel marks a dump if an address changed meanwhile. Other addresses can be missing from such a dump.
func TestInterruptedDump(t *testing.T) {
	encode := func(kind netlink.HeaderType, flags netlink.HeaderFlags, body []byte) []byte {
		raw, err := netlink.Message{Header: netlink.Header{Length: uint32(unix.SizeofNlMsghdr + len(body)), Type: kind, Flags: flags}, Data: body}.MarshalBinary()
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	address := Encode(unix.IfAddrmsg{Family: unix.AF_INET}, Addr(unix.IFA_LOCAL, netip.MustParseAddr("192.0.2.7")))
	for _, marks := range [][2]netlink.HeaderFlags{{}, {netlink.DumpInterrupted, 0}, {0, netlink.DumpInterrupted}} {
		messages, isComplete, err := parseDump(append(encode(unix.RTM_NEWADDR, marks[0], address), encode(netlink.Done, marks[1], make([]byte, 4))...))
		if err != nil || len(messages) != 1 || isComplete != (marks[0]|marks[1] == 0) {
			t.Errorf("with the marks %v: %v, complete: %t, %v", marks, messages, isComplete, err)
		}
	}
}

// An IPv6 address has no IFA_LOCAL, and on a point-to-point link IFA_ADDRESS is the peer's.
func TestOwnAddressOfALink(t *testing.T) {
	own4, own6 := netip.MustParseAddr("192.0.2.7"), netip.MustParseAddr("2001:db8::7")
	for want, body := range map[netip.Addr][]byte{
		own4: Encode(unix.IfAddrmsg{Family: unix.AF_INET, Index: 7}, Addr(unix.IFA_LOCAL, own4), Addr(unix.IFA_ADDRESS, own4.Next())),
		own6: Encode(unix.IfAddrmsg{Family: unix.AF_INET6, Index: 7}, Addr(unix.IFA_ADDRESS, own6)),
	} {
		if got, ok := DecodeAddress(netlink.Message{Header: netlink.Header{Type: unix.RTM_NEWADDR}, Data: body}); !ok || got.Local != want || got.Link != 7 {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestKernelAnswers(t *testing.T) {
	c, err := Dial(0)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if l, err := c.FindLink("lo"); err != nil || l.Index != 1 || l.Text(unix.IFLA_IFNAME) != "lo" {
		t.Errorf("got %+v, %v", l, err)
	}
	if _, err := c.FindLink("missing"); !errors.Is(err, unix.ENODEV) {
		t.Errorf("a missing link: %v", err)
	}
	if events, err := c.ReadQueued(); err != nil || len(events) > 0 {
		t.Errorf("without a subscription: %v, %v", events, err)
	}
	if links, _, err := Dump(unix.RTM_GETLINK, 100); err != nil || DecodeLink(links[0].Data).Index != 1 {
		t.Errorf("got %v, %v", links, err)
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(Encode(unix.IfAddrmsg{Family: unix.AF_INET}, Uint32(unix.IFA_LOCAL, 7)))
	f.Fuzz(func(t *testing.T, body []byte) {
		if a, ok := DecodeAddress(netlink.Message{Header: netlink.Header{Type: unix.RTM_NEWADDR}, Data: body}); ok != a.Local.IsValid() {
			t.Errorf("got %+v, %t", a, ok)
		}
	})
}
