// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"net/netip"
	"slices"
	"testing"
)

var (
	own, other = MAC{2, 0, 0, 0, 0, 1}, MAC{2, 0, 0, 0, 0, 2}
	v4, v6     = netip.MustParseAddr("192.0.2.7"), netip.MustParseAddr("2001:db8::7")
)

func withBytes(frame []byte, at int, b ...byte) []byte {
	frame = slices.Clone(frame)
	copy(frame[at:], b)
	return frame
}

func broadcastProbe(from, replyTo MAC, addr netip.Addr) []byte {
	return encodeProbe(listenersOf(addr), from, replyTo, addr)
}

// encodeAnswer returns the answer that source sends in the name of the machine by.
func encodeAnswer(source, by MAC, addr netip.Addr) []byte {
	frame := withBytes(encodeAnnouncement(by, addr), 6, source[:]...)
	if addr.Is4() {
		return withBytes(frame, 21, arpReply)
	}
	return frame
}

func TestDecodeClaim(t *testing.T) {
	arp, ndp := broadcastProbe(other, other, v4), broadcastProbe(other, other, v6)
	relay := MAC{2, 0, 0, 0, 0, 3}
	for name, tt := range map[string]struct {
		frame []byte
		want  claim
	}{
		"another machine's ARP probe":        {arp, claim{v4, other, byProbe}},
		"another machine's IPv6 probe":       {ndp, claim{v6, other, byProbe}},
		"the echo of an ARP probe":           {frame: broadcastProbe(own, own, v4)},
		"the echo of an IPv6 probe":          {frame: broadcastProbe(own, own, v6)},
		"a probe for a reply to all ports":   {broadcastProbe(other, unknownMAC, v4), claim{v4, other, byProbe}},
		"the echo of such a probe":           {frame: broadcastProbe(own, unknownMAC, v4)},
		"a request claims only its sender":   {withBytes(arp, 28, 192, 0, 2, 9), claim{netip.MustParseAddr("192.0.2.9"), other, byUse}},
		"a reply from 0.0.0.0":               {frame: withBytes(arp, 21, 2)},
		"a reply in another's name":          {encodeAnswer(relay, other, v4), claim{v4, other, byAnswer}},
		"an advertisement in another's name": {encodeAnswer(relay, other, v6), claim{v6, other, byAnswer}},
		"an advertisement without options":   {withBytes(withBytes(ndp, 22, 0xfe, 0x80), 54, ndpAdvertisement), claim{v6, other, byAnswer}},
		"a reply of a machine with own MAC":  {encodeAnswer(own, own, v4), claim{v4, own, byAnswer}},
		"its advertisement":                  {encodeAnswer(own, own, v6), claim{v6, own, byAnswer}},
		"a solicitation that is no probe":    {frame: encodeLookup(listenersOf(v6), other, v6)},
		"a packet that a router has relayed": {frame: withBytes(ndp, 21, 254)},
		"a short frame":                      {frame: arp[:len(arp)-1]},
	} {
		if got := decodeClaim(own, tt.frame); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func FuzzDecodeClaim(f *testing.F) {
	f.Add(broadcastProbe(other, other, v4))
	f.Add(broadcastProbe(other, other, v6))
	f.Add(encodeAnswer(other, other, v6))
	f.Fuzz(func(t *testing.T, frame []byte) {
		c := decodeClaim(own, frame)
		if c.kind == noClaim || c.by == own {
			return
		}
		if again := decodeClaim(own, broadcastProbe(c.by, c.by, c.addr)); again != (claim{c.addr, c.by, byProbe}) {
			t.Errorf("the probe of %v for %v is read as %v", c.by, c.addr, again)
		}
	})
}
