// SPDX-License-Identifier: Apache-2.0

package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/spf13/cobra"
)

// loadGC loads a GC as the command does.
func loadGC(t *testing.T, args ...string) (g GC, err error) {
	t.Helper()
	for _, s := range g.settings() {
		t.Setenv(s.envName(), "")
	}
	cmd := &cobra.Command{Use: "gc", RunE: func(cmd *cobra.Command, _ []string) error { return g.Load(cmd) }, SilenceErrors: true, SilenceUsage: true}
	g.AddFlags(cmd)
	cmd.SetArgs(append([]string{}, args...)) // for nil cobra would use os.Args
	return g, cmd.ExecuteContext(t.Context())
}

func TestGCLoad(t *testing.T) {
	want := GC{
		LeaseName: "allod-gc", LeaseNamespace: "kube-system", APIRate: 50, APIBurst: 100, ReleaseWorkers: 20, Process: Process{HTTPAddress: DefaultGCAddress, LogFormat: FormatText},
		LoadBalancerClasses: Classes{"ipam.allod.io/loadbalancer"},
	}
	got, err := loadGC(t)
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(GC{})); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	_, err = loadGC(t, "--lease-name=A", "--lease-namespace=a.b", "--api-rate=0", "--api-burst=-1", "--release-workers=101", "--http-address=x")
	for _, want := range []string{
		`--lease-name: "A" is not a valid object name: `, `--lease-namespace: "a.b" is not a valid namespace name: `,
		`--api-rate: "0" is invalid; use a whole number above 0`, `--api-burst: "-1" is invalid; use a whole number above 0`, `--release-workers: "101" is invalid; use a number from 1 to 100`, `--http-address: "x" is not a valid address; use host:port`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

// A relative path of a kubeconfig starts at the working directory, as for kubectl.
func TestKubeconfigMayBeRelative(t *testing.T) {
	t.Chdir(t.TempDir())
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	gc, err := loadGC(t, "--kubeconfig=gc.conf")
	if want := filepath.Join(here, "gc.conf"); err != nil || gc.Kubeconfig != want {
		t.Errorf("gc: %q, %v; want %q", gc.Kubeconfig, err, want)
	}
	node, err := loadNode(t, "", nil, "--node-name=a", "--kubeconfig=../node.conf")
	if want := filepath.Join(filepath.Dir(here), "node.conf"); err != nil || node.Kubeconfig != want {
		t.Errorf("node: %q, %v; want %q", node.Kubeconfig, err, want)
	}
}
