// SPDX-License-Identifier: Apache-2.0

package install

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The text of the unit is in testdata.
func TestBootUnit(t *testing.T) {
	want, err := os.ReadFile("testdata/allod-release.service")
	must(t, err)
	got := Dirs{BinDir: "/opt/cni/bin"}.BootUnit("/var/lib/allod/ipam.db")
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// An installation of only the unit writes no network configuration, and renames none.
func TestUnitReplacesNoNetwork(t *testing.T) {
	h := newHost(dir(t))
	worlds["another network"](h)
	h.o.Replace = true
	must(t, Install(t.Context(), h.o, map[string]Source{Unit: Public("unit")}))
	if _, there := h.tree()["net.d/05-other.conflist"]; !there {
		t.Errorf("the network of others is gone: %q", *h.said)
	}
}
