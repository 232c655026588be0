// SPDX-License-Identifier: Apache-2.0

package show

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

func TestPoolsWithoutPermissionForNodes(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403}`)
	}))
	defer api.Close()
	s := snapshottest.Sound(t)
	s.Pools[0].Spec.PodNetwork = true
	s.Reservations = []pool.Reservation{{Name: pool.ClusterReservation}}
	cmd := new(cobra.Command)
	cmd.SetContext(t.Context())
	o := showOptions{format: formatTable}
	l, err := o.listPools(cmd, &store.Cluster{Config: &rest.Config{Host: api.URL}}, s)
	if notes := strings.Join(l.notes, "\n"); err != nil || !strings.Contains(notes, "may overlap the nodes") || !strings.Contains(notes, "list on nodes") {
		t.Errorf("%v, notes: %s", err, notes)
	}
}
