// SPDX-License-Identifier: Apache-2.0

package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestSourceGrantsInOrdinaryForms(t *testing.T) {
	const want = "vpn=192.168.50.0/24,lab=fd00::7/128"
	for _, text := range []string{
		want, "vpn=192.168.50.0/24, lab=fd00::7,", "VPN = 192.168.50.0/24;lab=FD00::7", "vpn=192.168.50.0/24\r\n\r\nlab=fd00::7\r\n",
		`["vpn=192.168.50.0/24", 'lab=fd00::7']`,
	} {
		if got, err := parseSourceGrants(text); err != nil || got.String() != want {
			t.Errorf("%q gives %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestUnclearSourceGrantsAreRefused(t *testing.T) {
	for _, text := range []string{
		"10.0.0.0/8", "vpn", "vpn=", "=10.0.0.0/8", "*=10.0.0.0/8", "vpn=10.0.0.1/8", "vpn=10.0.0.0/8,10.1.0.0/16", "vpn=::ffff:10.0.0.0/104",
		"vpn=fe80::1%eth0", "vpn=\nlab=10.0.0.0/8", strings.Repeat("a=10.0.0.0/8,", maxSourceGrants+1),
	} {
		if got, err := parseSourceGrants(text); err == nil {
			t.Errorf("%q is accepted as %s", text, got)
		}
	}
}

func TestSourceGrantsAsYAMLList(t *testing.T) {
	file := filepath.Join(t.TempDir(), "settings.yaml")
	if err := os.WriteFile(file, []byte("node-name: n1\nallowed-sources:\n- vpn=10.0.0.0/8\n- lab=::/0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var n NetworkPolicy
	cmd := &cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error { return n.Load(cmd) }}
	n.AddFlags(cmd)
	cmd.SetArgs([]string{"--config", file})
	if err := cmd.Execute(); err != nil || n.AllowedSources.String() != "vpn=10.0.0.0/8,lab=::/0" {
		t.Errorf("got %s, %v", n.AllowedSources, err)
	}
}

func FuzzParseSourceGrants(f *testing.F) {
	f.Add("vpn=192.168.50.0/24, lab = fd00::7")
	f.Add(`["a=0.0.0.0/0"]`)
	f.Fuzz(func(t *testing.T, text string) {
		grants, err := parseSourceGrants(text)
		if err != nil {
			return
		}
		if len(grants) != strings.Count(text, "=") {
			t.Fatalf("%q gives %d grants", text, len(grants))
		}
		if again, err := parseSourceGrants(grants.String()); err != nil || !slices.Equal(again, grants) {
			t.Fatalf("%s is read back as %s, %v", grants, again, err)
		}
	})
}
