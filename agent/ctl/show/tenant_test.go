// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// readAsTenant returns the records of a server that only lets the tenant of the namespace shop read, and a command for them.
func readAsTenant(t *testing.T, server *clustertest.Server) (snapshot.Snapshot, *cobra.Command) {
	t.Helper()
	server.LimitToTenant("shop")
	s, err := server.Cluster.Snapshot(t.Context(), output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	cmd := new(cobra.Command)
	cmd.SetContext(t.Context())
	cmd.SetErr(new(strings.Builder))
	return s, cmd
}

func TestWhoHasKnowsThePodOfATenant(t *testing.T) {
	server, nodes := clustertest.NewHealthyCluster(t, 1)
	server.PutNodes(nodes)
	s, _ := readAsTenant(t, server)
	list, err := findHolders(t.Context(), server.Cluster, s, []netip.Addr{netip.MustParseAddr("10.64.0.2")}, problem.Agent)
	if err != nil || list.Addresses[0].Reason != string(owner.OwnerExists) || list.Unknown != "" || list.UsersUnknown == "" {
		t.Errorf("%+v, %v", list, err)
	}
}

func TestTenantSeesItsVMAmongManyOthers(t *testing.T) {
	server, nodes := clustertest.NewHealthyCluster(t, 1)
	server.PutNodes(nodes)
	server.PutVM()
	for i := range maxSingleLookups {
		server.PutBlock("v4", fmt.Sprintf("10.64.%d.0/28", 100+i), fmt.Sprintf("2 allocated net.other-v%d 5 type=vm vm=v%[1]d vmuid=u%[1]d pod=other/ net=net if=eth0", i))
	}
	s, cmd := readAsTenant(t, server)
	rows := slices.Collect(keepRows(view.AddressRows(s), view.AddressRow.IsOfVM))
	if err := addOwnerStates(s, cmd, server.Cluster, rows); err != nil {
		t.Fatal(err)
	}
	for _, r := range rows {
		if want := map[string]string{"shop": owners.VMRunning, "other": owners.VMUnknown}[r.Namespace]; r.VMState != want {
			t.Fatalf("%s is %s, want %s", r.OwnerName(), r.VMState, want)
		}
	}
}

func TestTenantMayNameANodeWithoutRecords(t *testing.T) {
	server, _ := clustertest.NewHealthyCluster(t, 1)
	s, cmd := readAsTenant(t, server)
	o := showOptions{subject: subjectAddresses, node: "idle"}
	if err := o.checkNodeExists(cmd, server.Cluster, s); err != nil || !strings.Contains(fmt.Sprint(cmd.ErrOrStderr()), "unknown") {
		t.Errorf("%v, %s", err, cmd.ErrOrStderr())
	}
	if _, err := o.listTunnels(cmd, server.Cluster, s); err != nil {
		t.Error(err)
	}
}
