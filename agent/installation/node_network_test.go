// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// runOn returns a run on an empty host whose network card has the MTU nic, and the run's output.
func runOn(t *testing.T, nic int, s config.Install) (*run, *strings.Builder) {
	t.Helper()
	cmd, out := &cobra.Command{}, &strings.Builder{}
	cmd.SetOut(out)
	cmd.SetErr(out)
	s.BinDir, s.ConfDir, s.UnitDir, s.Datastore = t.TempDir(), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "ipam.db")
	r := newRun(cmd, s)
	r.settings.RunDir, r.settings.StateDir = filepath.Join(t.TempDir(), "allod"), filepath.Join(t.TempDir(), "allod")
	r.findUnderlay = func(node tunnel.NodeAddresses, _ tunnel.Selector, _ []netip.Addr) (tunnel.Underlay, error) {
		return tunnel.Underlay{Addrs: node.Destination(), NIC: "eth0", MTU: nic}, nil
	}
	r.clearKernel = func(bool) ([]tunnel.Change, error) { return nil, nil }
	r.readPolicyRules = func(kernel.PolicyTable) (kernel.PolicyState, error) { return kernel.PolicyState{}, nil }
	return r, out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// saidOnly reports whether out is one line with the text, or is empty like the text.
func saidOnly(out *strings.Builder, text string) bool {
	return strings.Contains(out.String(), text) && strings.Count(out.String(), "\n") == min(len(text), 1)
}

// Case T40.
func TestMTUAndReadyFile(t *testing.T) {
	v4, v6 := []netip.Addr{netip.MustParseAddr("192.0.2.1")}, []netip.Addr{netip.MustParseAddr("2001:db8::1")}
	for name, tt := range map[string]struct {
		settings  config.Install
		nic, want int
		said      string
	}{
		"no setting":         {config.Install{}, 1500, 0, ""},
		"IPv4 underlay":      {config.Install{NodeAddresses: v4, ReadyFile: "/ready"}, 9000, 8940, ""},
		"IPv6 underlay":      {config.Install{NodeAddresses: v6}, 1500, 1420, ""},
		"the setting wins":   {config.Install{NodeAddresses: v4, MTU: 1350}, 1500, 1350, ""},
		"no network card":    {config.Install{NodeAddresses: v4}, 0, 1440, "warning: no network card has the node's address 192.0.2.1"},
		"no address yet":     {config.Install{ReadyFile: "/ready"}, 1500, 0, "warning: the node's addresses are not known"},
		"small":              {config.Install{NodeAddresses: v4}, 1280, 1220, ""},
		"too small for IPv6": {config.Install{NodeAddresses: v4, Families: []string{"IPv6"}}, 1280, 1280, "may carry only 1220: if you use a tunnel, raise the MTU of eth0\n"},
	} {
		t.Run(name, func(t *testing.T) {
			r, out := runOn(t, tt.nic, tt.settings)
			text, err := r.chooseNetwork()
			must(t, err)
			_, err = checkNetwork(text)
			must(t, err)
			if ptp := parseMainPlugins(text)[0]; ptp.MTU != tt.want || ptp.IPAM.ReadyFile != tt.settings.ReadyFile || !saidOnly(out, tt.said) {
				t.Errorf("want the MTU %d and the message %q:\n%s%s", tt.want, tt.said, text, out)
			}
		})
	}
}

// The interface with the node's address has the MTU 1500, with which earlier versions gave pods 1440.
func TestMTUFollowsThePathOnANewNode(t *testing.T) {
	const none = -1
	for name, tt := range map[string]struct {
		installed, path int
		facts           mtuFacts
		want            int
		said            string
	}{
		"a new node":                      {installed: none, path: 1400, want: 1340},
		"a new node, a wider path":        {installed: none, path: 9000, want: 8940},
		"its next start":                  {installed: 1340, path: 1400, want: 1340},
		"its path changes":                {installed: 1340, path: 9000, want: 8940},
		"its first peer has come":         {installed: 1440, path: 1400, facts: mtuFacts{followsPath: true}, want: 1340},
		"the API server is down":          {installed: 1340, path: 1500, facts: mtuFacts{isIncomplete: true}, want: 1340},
		"an upgrade":                      {installed: 1440, path: 1400, want: 1440, said: "room for only 1340"},
		"an upgrade, a wider path":        {installed: 1440, path: 9000, want: 1440},
		"an older node is annotated anew": {installed: 1440, path: 9000, facts: mtuFacts{node: tunnel.NodeAddresses{UnderlayText: "10.1.0.1"}}, want: 8940},
	} {
		t.Run(name, func(t *testing.T) {
			r, out := runOn(t, 1500, config.Install{NodeAddresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}})
			r.mtuFacts = tt.facts
			r.findUnderlay = func(node tunnel.NodeAddresses, _ tunnel.Selector, _ []netip.Addr) (tunnel.Underlay, error) {
				return tunnel.Underlay{Addrs: node.Destination(), NIC: "eth0", MTU: 1500, Path: tunnel.Path{NIC: "vpn0", MTU: tt.path}}, nil
			}
			if tt.installed != none {
				text, err := install.Network{MTU: tt.installed}.Render()
				must(t, errors.Join(err, os.WriteFile(r.options.Path(install.Conflist), text, 0o600)))
			}
			if mtu, err := r.choosePodMTU(); err != nil || mtu != tt.want || !saidOnly(out, tt.said) {
				t.Errorf("%d, %v; want the MTU %d and the message %q:\n%s", mtu, err, tt.want, tt.said, out)
			}
		})
	}
}

// The operator's configuration is installed unchanged.
func TestOwnNetworkLacks(t *testing.T) {
	for main, said := range map[string]string{
		`"ptp","mtu":1400,"ipam":{"type":"allod","readyFile":"/ready"}`:    "",
		`"macvlan","ipam":{"type":"allod"}`:                                "",
		`"ptp","mtu":1450,"ipam":{"type":"allod"}`:                         `note: if you use nodeNetwork, add "readyFile": "/ready" to ipam`,
		`"ptp","ipam":{"type":"allod","readyFile":"/ready"}`:               `note: if you use nodeNetwork, set "mtu": 1450 for ptp`,
		`"bridge","mtu":1451,"ipam":{"type":"allod","readyFile":"/ready"}`: `set "mtu": 1450 for bridge`,
		`"macvlan","ipam":{"type":"allod","readyFile":"/other"}`:           "warning: pods will wait for /other, but the node agent creates /ready",
	} {
		file, own := filepath.Join(t.TempDir(), "own"), `{"name":"n","plugins":[{"type":`+main+`},{"type":"portmap"}]}`
		must(t, os.WriteFile(file, []byte(own), 0o600))
		r, out := runOn(t, 1500, config.Install{Conflist: file, ReadyFile: "/ready", MTU: 1450})
		if text, err := r.chooseNetwork(); err != nil || string(text) != own || !saidOnly(out, said) {
			t.Errorf("%s: %v; want the message %q:\n%s\n%s", main, err, said, text, out)
		}
	}
}
