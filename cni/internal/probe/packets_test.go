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

func TestDecodeClaim(t *testing.T) {
	arp, ndp := encodeProbe(other, other, v4), encodeProbe(other, other, v6)
	for name, tt := range map[string]struct {
		frame []byte
		want  netip.Addr
	}{
		"another machine's ARP probe":        {arp, v4},
		"another machine's IPv6 probe":       {ndp, v6},
		"the echo of an ARP probe":           {frame: encodeProbe(own, own, v4)},
		"the echo of an IPv6 probe":          {frame: encodeProbe(own, own, v6)},
		"a probe for a reply to all ports":   {encodeProbe(other, unknownMAC, v4), v4},
		"the echo of such a probe":           {frame: encodeProbe(own, unknownMAC, v4)},
		"a request claims only its sender":   {withBytes(arp, 28, 192, 0, 2, 9), netip.MustParseAddr("192.0.2.9")},
		"a reply from 0.0.0.0":               {frame: withBytes(arp, 21, 2)},
		"an advertisement":                   {withBytes(withBytes(ndp, 22, 0xfe, 0x80), 54, ndpAdvertisement), v6},
		"a solicitation that is no probe":    {frame: withBytes(ndp, 22, 0xfe, 0x80)},
		"a packet that a router has relayed": {frame: withBytes(ndp, 21, 254)},
		"a short frame":                      {frame: arp[:len(arp)-1]},
	} {
		addr, by, ok := decodeClaim(own, tt.frame)
		if ok != tt.want.IsValid() || (ok && (addr != tt.want || by != other)) {
			t.Errorf("%s: %v by %v (%t), want %v", name, addr, by, ok, tt.want)
		}
	}
}

func TestDecodeClaimOfMachineWithOwnMAC(t *testing.T) {
	for want, answer := range map[netip.Addr][]byte{
		v4: withBytes(withBytes(encodeProbe(own, own, v4), 21, 2), 28, v4.AsSlice()...),
		v6: withBytes(withBytes(encodeProbe(own, own, v6), 22, 0xfe, 0x80), 54, ndpAdvertisement),
	} {
		if addr, by, ok := decodeClaim(own, answer); !ok || addr != want || by != own {
			t.Errorf("%v by %v (%t), want %v by %v", addr, by, ok, want, own)
		}
	}
}

func FuzzDecodeClaim(f *testing.F) {
	f.Add(encodeProbe(other, other, v4))
	f.Add(encodeProbe(other, other, v6))
	f.Fuzz(func(t *testing.T, frame []byte) {
		addr, by, ok := decodeClaim(own, frame)
		if !ok || by == own {
			return
		}
		if again, againBy, ok := decodeClaim(own, encodeProbe(by, by, addr)); !ok || again != addr || againBy != by {
			t.Errorf("the probe of %v for %v is read as that of %v for %v", by, addr, againBy, again)
		}
	})
}
