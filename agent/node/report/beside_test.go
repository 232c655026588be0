// SPDX-License-Identifier: Apache-2.0

package report

import (
	"testing"

	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/install"
)

func TestWhatANodeSeesBesideAnotherPlugin(t *testing.T) {
	k3s := &sweep.Network{ConfDir: "/k3s/net.d", BinDirs: []string{"/k3s/bin"}, Config: []byte(`{"type": "multus"}`)}
	for i, tt := range []struct {
		change         func(*cniFacts)
		multus, reason string
	}{
		{func(*cniFacts) {}, nodecheck.MultusAbsent, nodecheck.OtherPodNetwork},
		{func(f *cniFacts) { f.conf.Multus = "multus" }, nodecheck.MultusCalled, nodecheck.OtherPodNetwork},
		{func(f *cniFacts) { f.multusFiles = []string{"70-multus.conf"} }, nodecheck.MultusBypassed, nodecheck.OtherPodNetwork},
		{func(f *cniFacts) { f.multusFiles = []string{"00-multus.conf.cilium_bak"} }, nodecheck.MultusRenamedByCilium, nodecheck.OtherPodNetwork},
		{func(f *cniFacts) { f.runtime = k3s }, nodecheck.MultusCalled, nodecheck.PluginNotSearched},
		{func(f *cniFacts) { f.runtime, f.wasCalled = k3s, true }, nodecheck.MultusCalled, nodecheck.OtherPodNetwork},
		{func(f *cniFacts) { f.runtime, f.conf = &sweep.Network{}, install.PodConf{} }, "", nodecheck.PluginNotSearched},
	} {
		f := cniFacts{
			host: install.Dirs{BinDir: "/opt/cni/bin", ConfDir: "/etc/cni/net.d"}, isSecondary: true,
			conf: install.PodConf{Path: "05-cilium.conflist", Text: []byte(`{"type": "cilium-cni"}`)},
		}
		tt.change(&f)
		if got, c := f.judge(); got.Multus != tt.multus || c.Reason != tt.reason {
			t.Errorf("case %d: Multus is %q, and the reason %q", i, got.Multus, c.Reason)
		}
	}
}
