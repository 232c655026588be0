// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// ReadNode says the same about a node as Read, and decodes other endpoints only if they matter.
func TestReadNode(t *testing.T) {
	type spec = v1alpha1.TunnelEndpointSpec
	for _, tc := range []struct {
		name         string
		change       func(own, other *spec)
		othersMatter bool
	}{
		{"healthy", func(_, _ *spec) {}, false},
		{"similar address", func(_, other *spec) { other.UnderlayAddress = "172.16.0.20" }, false},
		{"same address", func(own, other *spec) { other.UnderlayAddress = own.UnderlayAddress }, true},
		{"same MAC", func(own, other *spec) { other.VTEPMAC = own.VTEPMAC }, true},
		{"other family", func(own, _ *spec) { own.UnderlayAddress, own.UnderlayV6Address = "", "fd00::2" }, true},
		{"WireGuard is kept", func(_, other *spec) { other.WireGuard = "Required" }, true},
		{"old tunnel", func(own, other *spec) { own.StandbyTunnels, other.Tunnels = []string{"ipip"}, []string{"ipip"} }, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			server, progress := clustertest.NewCluster(t, 4), output.NewProgress(io.Discard)
			own, other := server.PutNode("node-2", 2), server.PutNode("node-1", 1)
			tc.change(&own.Spec, &other.Spec)
			server.Put(own)
			server.Put(other)
			s, err := server.Cluster.Snapshot(t.Context(), progress)
			if err != nil {
				t.Fatal(err)
			}
			all, err := Read(t.Context(), server.Cluster, s, progress)
			if err != nil {
				t.Fatal(err)
			}
			for _, node := range []string{"node-2", "node-5", "unknown"} { // node-5 has only blocks
				one, err := ReadNode(t.Context(), server.Cluster, s, node)
				if err != nil {
					t.Fatal(err)
				}
				if d := cmp.Diff(all.List().OfNode(node), one.List().OfNode(node), cmpopts.EquateComparable(problem.Text{})); d != "" {
					t.Errorf("%s (-all +one):\n%s", node, d)
				}
				if node == "node-2" && (len(one.Endpoints) > 1) != tc.othersMatter {
					t.Errorf("it has decoded %d endpoints", len(one.Endpoints))
				}
			}
		})
	}
}
