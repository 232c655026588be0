// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// runOn runs a command against a server, and returns its JSON.
func runOn(t *testing.T, s *clustertest.Server, command string) string {
	t.Helper()
	return runWithFormat(t, s, command, "json")
}

func runWithFormat(t *testing.T, s *clustertest.Server, command, format string) string {
	t.Helper()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: %q}}]}`, s.Cluster.Config.Host)
	if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	root := NewRoot(Program{Name: PluginProgram, Machine: Workstation{}})
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(append(strings.Fields(command), "--datastore", "kubernetes", "--kubeconfig", kubeconfig, "-o", format))
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, &out)
	}
	return out.String()
}

// INV-13: only the NodeReports tell that the router of a pool serves no pod, so each command has to read them.
func TestCommandsAgreeOnAPoolWithOnlyItsEndsAndItsRouterLeft(t *testing.T) {
	for router, want := range map[string]string{"192.168.99.1": "1", "192.168.10.1": "0"} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		nodes[0].Report.Status.Networks = []v1alpha1.NetworkReport{{Name: "lan", Pools: []string{"lan"}, Segment: true, Routers: []string{router}}}
		s.PutNodes(nodes)
		spec := pool.Spec{CIDR: netip.MustParsePrefix("192.168.10.0/30"), BlockSize: 30, AssignmentMode: pool.Manual}
		lan := v1alpha1.FromPool(pool.DecideStatus([]pool.Pool{{Name: "lan", UID: "u", Generation: 1, Spec: spec.WithDefaults()}}, nil)[0])
		lan.UID = "u"
		s.Put(lan)
		middle := []netip.Prefix{netip.MustParsePrefix("192.168.10.2/32")}
		s.Put(v1alpha1.FromReservation(pool.Reservation{Name: "middle", CIDRs: middle}))

		for _, command := range []string{"show pools lan", "map lan", "explain pool lan"} {
			if out := runOn(t, s, command); !regexp.MustCompile(`"available": *"` + want + `"`).MatchString(out) {
				t.Errorf("router %s: %s does not count %s free IPs:\n%s", router, command, want, out)
			}
		}
		if out := runOn(t, s, "status"); strings.Contains(out, "PoolReserved") != (want == "0") {
			t.Errorf("router %s: status differs:\n%s", router, out)
		}
	}
}
