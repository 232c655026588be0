// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"go4.org/netipx"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
)

var usableCases = []struct{ name, text, want string }{
	{"CIDR with host bits", conf(`"range": "10.1.0.9/24"`), "10.1.0.1-10.1.0.254"},
	{"first and last", conf(`"range": "10.1.0.9-10.1.0.20/24"`), "10.1.0.9-10.1.0.20"},
	{"start and end", conf(`"range": "10.1.0.0/24", "range_start": "10.1.0.9", "range_end": "10.1.0.20"`), "10.1.0.9-10.1.0.20"},
	{"bounds outside", conf(`"range": "10.1.0.0/24", "range_start": "10.1.0.0", "range_end": "10.1.1.20"`), "10.1.0.1-10.1.0.254"},
	{"end before start", conf(`"range": "10.1.0.0/24", "range_start": "10.1.0.9", "range_end": "10.1.0.3"`), "10.1.0.9-10.1.0.254"},
	{"exclude", conf(`"range": "10.1.0.0/24", "exclude": ["10.1.0.229/30", "10.1.0.1", "10.9.0.0/16"]`), "10.1.0.2-10.1.0.227 10.1.0.232-10.1.0.254"},
	{"leading zeros", conf(`"range": "010.001.0.0/24"`), "10.1.0.1-10.1.0.254"},
	{"both families", conf(`"range": "10.1.0.0/30", "ipRanges": [{"range": "fd00::/126"}]`), "10.1.0.1-10.1.0.2 fd00::1-fd00::2"},
	{"only offsets that whereabouts reads", conf(`"range": "fd00::/48"`), "fd00::1-fd00::7fff:ffff:ffff:ffff"},
	{"byte order mark and CR LF", "\ufeff" + conf("\r\n\"range\": \"10.1.0.0/30\"\r\n") + "\r\n", "10.1.0.1-10.1.0.2"},
	{"second plugin of a list", `{"plugins": [{"type": "tuning"}, ` + conf(`"range": "10.1.0.0/30"`) + `]}`, "10.1.0.1-10.1.0.2"},
}

func TestUsableAddresses(t *testing.T) {
	for _, tc := range usableCases {
		t.Run(tc.name, func(t *testing.T) {
			c, err := parseConfig(tc.text, "lan")
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range c.spans {
				got = append(got, texts(s.usable.Ranges(), netipx.IPRange.String)...)
			}
			equal(t, "usable", got, strings.Fields(tc.want)...)
		})
	}
}

func TestOtherIPAMs(t *testing.T) {
	for _, text := range []string{"", "{", "null", `{"name": "whereabouts", "ipam": {"type": "static"}}`} {
		if _, err := parseConfig(text, "lan"); !errors.Is(err, errOtherIPAM) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestRewriteKeepsOtherKeysAndRestoreKeepsEdits(t *testing.T) {
	const original = `{"name": "office", "cniVersion": "1.0.0", "plugins": [{"type": "macvlan", "big": 12345678901234567890, "mtu": 1500, "ipam":
		{"type": "whereabouts", "log_file": "/tmp/log", "ipRanges": [{"range": "fd00::/64"}, {"range": "10.1.0.0/24"}]}}, {"type": "a<b"}]}`
	c, err := parseConfig(original, "lan")
	if err != nil {
		t.Fatal(err)
	}
	text, err := c.rewriteForAllod("", func(s span) []string { return []string{fmt.Sprint("pool", s.cidr.Bits())} })
	const want = `{"cniVersion":"1.0.0","name":"office","plugins":[{"big":12345678901234567890,"ipam":{"families":["IPv6","IPv4"],` +
		`"ipv4Pools":["pool24"],"ipv6Pools":["pool64"],"mask":"pool","routes":[],"type":"allod"},"mtu":1500,"type":"macvlan"},{"type":"a<b"}]}`
	if got := strings.Join(strings.Fields(text), ""); got != want || err != nil {
		t.Errorf("rewritten: %s, %v", got, err)
	}
	if got := restoreConfig(text, original); got != original {
		t.Errorf("restored: %s", got)
	}
	got := restoreConfig(strings.Replace(text, "1500", "9000", 1), original)
	if !strings.Contains(got, "9000") || !strings.Contains(got, "log_file") || strings.Contains(got, "allod") {
		t.Errorf("restored after an edit: %s", got)
	}
}

func FuzzConfig(f *testing.F) {
	for _, tc := range usableCases {
		f.Add(tc.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := parseConfig(text, "lan")
		if err != nil {
			return
		}
		for _, s := range c.spans {
			p := ipPool{base: s.cidr.Addr(), cidr: s.cidr}
			for _, r := range s.usable.Ranges() {
				if r.From() == p.base || p.keyOf(r.From()) == "" || p.keyOf(r.To()) == "" {
					t.Errorf("whereabouts cannot have %s of %s", r, s.cidr)
				}
			}
		}
		after, _ := c.rewriteForAllod("blue", func(span) []string { return []string{"pool"} })
		if _, err := parseConfig(after, "lan"); !errors.Is(err, errOtherIPAM) {
			t.Errorf("whereabouts is still in %s", after)
		}
		if _, err := parseConfig(restoreConfig(after, text), "lan"); err != nil {
			t.Errorf("restored: %v", err)
		}
	})
}

func TestOffsetsCountFromTheAddressAsWritten(t *testing.T) {
	s := newScene(t)
	s.ipPool("old", "10.1.0.200/24", "3=a", "56=outside", "-1=b", "03=c")
	s.ipPool("six", "fd00::/48", "9223372036854775807=d", "9223372036854775808=e")
	equal(t, "entries", entriesOf(t, s.ipPoolObjects), "old 10.1.0.203 shop/a", "six fd00::7fff:ffff:ffff:ffff shop/d")
	if key := s.world().ipPools[0].keyOf(addr("10.1.0.199")); key != "" {
		t.Errorf("an address before the written one has the offset %s", key)
	}
}

func FuzzIPPool(f *testing.F) {
	f.Add("10.1.0.200/24", "3", "")
	f.Add("fd00::/48", "9223372036854775808", "net1")
	f.Add(closedText+lanRange, "", "net1")
	f.Fuzz(func(t *testing.T, cidr, key, ifName string) {
		o := newObject(ipPoolResource, "IPPool", ref{"a", "b"})
		o.Object["spec"] = map[string]any{"range": cidr, "allocations": map[string]any{key: entry{ID: "id", Pod: "a/b", IfName: ifName}.toMap()}}
		p, err := parseIPPool(o)
		if err != nil {
			return
		}
		for _, to := range []stage{closed, booked, returned, finished, open} {
			q, err := parseIPPool(p.objectAt(to, p.entries))
			if err != nil || q.stage != to || q.rangeText != p.rangeText || !maps.Equal(q.entries, p.entries) || !maps.Equal(q.unreadable, p.unreadable) {
				t.Fatalf("%+v at the stage %s is %+v, %v", p, to, q, err)
			}
			p = q
		}
	})
}

func FuzzGuard(f *testing.F) {
	f.Add("10.1.0.2", "")
	f.Add("a-b-fd00--0", "a-b")
	f.Fuzz(func(t *testing.T, name, scope string) {
		g, ok := parseOverlapReservation(newObject(overlapResource, "Any", ref{"a", name}), scope)
		if ok && (!g.addr.IsValid() || !strings.HasPrefix(name, scope)) {
			t.Errorf("%q is %v in the scope %q", name, g.addr, scope)
		}
	})
}

func readAnnotatedPod(text string) *pod {
	o := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "n1"}, Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.1.0.2"}}}}
	o.Annotations = map[string]string{multus.StatusKey: text}
	return podOf(o)
}

func TestNetworkStatus(t *testing.T) {
	got := readAnnotatedPod("\ufeff" + `[{"name": "a/b", "interface": "net1", "ips": ["x", "::ffff:10.1.0.2", "fd00::2/64"]}]` + "\r\n")
	equal(t, "reports", texts(got.reports, func(r kubeobjects.AnnotatedAddress) string {
		return r.Network + " " + r.Interface + " " + r.Addr.String()
	}), "a/b net1 10.1.0.2", "a/b net1 fd00::2")
	if !got.unread {
		t.Error("no error for the address x")
	}
	got = readAnnotatedPod(`[{"ips": ["10.1.0.2"` + strings.Repeat(`, "10.1.0.2"`, kubeobjects.MaxAnnotated) + `]}]`)
	if len(got.reports) != kubeobjects.MaxAnnotated+1 || got.unread {
		t.Errorf("the migration must read every address, and has read %d", len(got.reports))
	}
}

func FuzzNetworkStatus(f *testing.F) {
	f.Add(`[{"name": "a/b", "interface": "net1", "ips": ["10.1.0.2", "fe80::1%eth0"]}, {"ips": 1}]`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, r := range readAnnotatedPod(text).reports {
			if !r.Addr.IsValid() || r.Addr.Is4In6() || r.Addr.Zone() != "" {
				t.Errorf("%q has the address %v", text, r.Addr)
			}
		}
	})
}
