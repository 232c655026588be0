// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"net/netip"
	"os"
	"slices"
	"testing"

	"github.com/allod/allod/cni/internal/rtnl"
)

func TestWhichDefaultRoutesAreOfOtherLinks(t *testing.T) {
	v4, v6 := netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")
	for name, tt := range map[string]struct {
		routes []rtnl.DefaultRoute
		index  int
		want   []netip.Prefix
	}{
		"another link's":                 {[]rtnl.DefaultRoute{{Dst: v4, Link: 2}}, 3, []netip.Prefix{v4}},
		"its own":                        {[]rtnl.DefaultRoute{{Dst: v4, Link: 3}}, 3, nil},
		"its own and a later link's":     {[]rtnl.DefaultRoute{{Dst: v4, Link: 3}, {Dst: v4, Link: 4}, {Dst: v6, Link: 4}}, 3, []netip.Prefix{v6}},
		"an advertisement on the link":   {[]rtnl.DefaultRoute{{Dst: v6, Link: 3, IsAdvertised: true}}, 3, nil},
		"that beside another link's":     {[]rtnl.DefaultRoute{{Dst: v6, Link: 2}, {Dst: v6, Link: 3, IsAdvertised: true}}, 3, []netip.Prefix{v6}},
		"several next hops, and no link": {[]rtnl.DefaultRoute{{Dst: v6}}, 0, []netip.Prefix{v6}},
	} {
		if got := selectOfOtherLinks(tt.routes, tt.index); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestWhatIsNoNamespaceHasNoRoutes(t *testing.T) {
	for path, fails := range map[string]bool{os.DevNull: false, t.TempDir() + "/missing": false, os.DevNull + "/unreadable": true} {
		if got, err := NewLink(path, "eth0").ListOtherDefaultRoutes(); got != nil || (err != nil) != fails {
			t.Errorf("%s: got %v, %v", path, got, err)
		}
	}
}
