// SPDX-License-Identifier: Apache-2.0

package config

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/spf13/cobra"
)

func TestInstallLoad(t *testing.T) {
	defaults := Install{BinDir: DefaultBinDir, ConfDir: DefaultConfDir, UnitDir: DefaultUnitDir, Datastore: DefaultPath, Families: []string{"IPv4"}, DirectAccount: DefaultDirectAccount}
	with := func(change func(*Install)) Install {
		s := defaults
		change(&s)
		return s
	}
	for name, tt := range map[string]struct {
		args []string
		env  map[string]string
		want Install
		err  string
	}{
		"defaults": {want: defaults},
		"environment over default": {
			env: map[string]string{
				"ALLOD_CNI_BIN_DIR": "/b", "ALLOD_CNI_CONF_DIR": "/c", "ALLOD_CONFLIST": "/n", "ALLOD_FAMILIES": "IPv6,IPv4", "ALLOD_REPLACE": "true",
				"ALLOD_NODE_NAME": "node-a", "ALLOD_KUBECONFIG": "/k", "ALLOD_DATASTORE_PATH": "/d.db", "ALLOD_DIRECT_ACCOUNT": "lab/node",
			},
			want: Install{BinDir: "/b", ConfDir: "/c", UnitDir: DefaultUnitDir, Datastore: "/d.db", Conflist: "/n", Families: []string{"IPv6", "IPv4"}, Replace: true, Node: "node-a", Kubeconfig: "/k", DirectAccount: "lab/node"},
		},
		"the pod network without a pool": {env: map[string]string{"ALLOD_POD_NETWORK": "true"}, want: with(func(s *Install) { s.PodNetwork = true })},
		"flag over environment": {
			args: []string{"--cni-bin-dir=/f", "--families=IPv6", "--replace=false"},
			env:  map[string]string{"ALLOD_CNI_BIN_DIR": "e", "ALLOD_FAMILIES": "IPv5", "ALLOD_REPLACE": "true"},
			want: with(func(s *Install) { s.BinDir, s.Families = "/f", []string{"IPv6"} }),
		},
		"network between nodes": {
			env: map[string]string{"ALLOD_READY_FILE": "/r", "ALLOD_NODE_ADDRESSES": "192.0.2.1,2001:db8::1", "ALLOD_MTU": "1200"},
			want: with(func(s *Install) {
				s.ReadyFile, s.MTU = "/r", 1200
				s.NodeAddresses = []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}
			}),
		},
		"every error at once": {
			args: []string{"--cni-bin-dir=bin", "--families=IPv4,IPv4", "--kubeconfig=/k", "--direct-account=/a"}, env: map[string]string{"ALLOD_REPLACE": "perhaps"},
			want: with(func(s *Install) {
				s.BinDir, s.Families, s.Kubeconfig, s.DirectAccount = "bin", []string{"IPv4", "IPv4"}, "/k", "/a"
			}),
			err: `ALLOD_REPLACE: invalid argument "perhaps" for "--replace" flag: strconv.ParseBool: parsing "perhaps": invalid syntax
--cni-bin-dir: "bin" is not an absolute path
--families: "IPv4" is unknown or repeated; use IPv4, IPv6 or both
--node-name: not set, but required on a cluster; set it to the name of this host's Node object
--direct-account: "/a" is not a valid service account; use NAMESPACE/NAME or NAME`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KUBERNETES_SERVICE_HOST", "")
			for _, e := range installEnv {
				t.Setenv(e[1], tt.env[e[1]])
			}
			t.Setenv(EnvDatastorePath, tt.env[EnvDatastorePath])
			var got Install
			text := ""
			cmd := &cobra.Command{Use: "install", Run: func(cmd *cobra.Command, _ []string) {
				if err := got.Load(cmd); err != nil {
					text = err.Error()
				}
			}}
			got.AddFlags(cmd)
			cmd.SetArgs(append([]string{}, tt.args...)) // for nil cobra would use os.Args
			if err := cmd.ExecuteContext(t.Context()); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, got, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tt.err, text); diff != "" {
				t.Errorf("errors (-want +got):\n%s", diff)
			}
		})
	}
}

// uninstall has fewer flags than install. Variables of the missing flags are ignored.
func TestUninstallLoad(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	t.Setenv("ALLOD_FAMILIES", "IPv4")
	t.Setenv("ALLOD_CNI_BIN_DIR", "/b")
	t.Setenv("ALLOD_STATE_DIR", "/s")
	var got Install
	cmd := &cobra.Command{Use: "uninstall", RunE: func(cmd *cobra.Command, _ []string) error { return got.Load(cmd) }}
	got.AddUninstallFlags(cmd)
	cmd.SetArgs([]string{})
	if err := cmd.ExecuteContext(t.Context()); err != nil || got.BinDir != "/b" || got.StateDir != "/s" {
		t.Errorf("%+v, %v", got, err)
	}
}
