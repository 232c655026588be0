// SPDX-License-Identifier: Apache-2.0

package pool

import "testing"

func TestParseMAC(t *testing.T) {
	const want = "00:50:56:aa:bb:01"
	for _, text := range []string{want, "00-50-56-AA-BB-01", "0050.56aa.BB01", "005056AABB01"} {
		if got, err := ParseMAC(text); got != want || err != nil {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "00:50:56:aa:bb", "00:50:56:aa:bb:01:02:03", "00:50-56:aa:bb:01", "0:50:56:aa:bb:1", "00:50:56:aa:bb:0g"} {
		if got, err := ParseMAC(text); err == nil {
			t.Errorf("%q: got %q", text, got)
		}
	}
}

func TestIsMACOfInterface(t *testing.T) {
	for mac, want := range map[string]bool{
		"00:50:56:aa:bb:01": true, "02:00:00:00:00:00": true,
		"00:00:00:00:00:00": false, "01:00:5e:00:00:fb": false, "33:33:00:00:00:01": false, "ff:ff:ff:ff:ff:ff": false,
	} {
		if got := IsMACOfInterface(mac); got != want {
			t.Errorf("%s: got %t", mac, got)
		}
	}
}
