// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Without a recorded spec, as with an older CRD, a new gateway is no edit and takes effect at once. Then only apply
// can tell that a pod has got the address since the check (INV-1).
func TestWarningOfAGatewayThatAPodGotMeanwhile(t *testing.T) {
	used := netip.MustParseAddr("10.0.0.1")
	b, err := block.New(netip.MustParsePrefix("10.0.0.0/26"), block.Host("node-a"), 1, time.Now())
	if err == nil {
		b, _, err = b.Assign(used, block.Request{Type: block.Workload, Handle: "h", Now: time.Now()})
	}
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{ // the client reports a lost answer
			"apiVersion": v1alpha1.APIVersion, "kind": v1alpha1.KindBlock + "List",
			"metadata": map[string]string{"resourceVersion": "1"}, "items": []any{v1alpha1.FromBlock(b.Relabel("lan", nil))},
		})
	}))
	defer server.Close()
	c := clusterAt(t, &rest.Config{Host: server.URL})
	withGateway := func(addr netip.Addr) []pool.Pool {
		return []pool.Pool{{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{Addr: addr}}.WithDefaults()}}
	}
	for name, tt := range map[string]struct {
		before, after []pool.Pool
		wantWarning   bool
	}{
		"a new gateway in use": {withGateway(used.Next()), withGateway(used), true},
		"a new pool":           {nil, withGateway(used), true},
		"a free gateway":       {withGateway(used), withGateway(used.Next()), false},
		"the same gateway":     {withGateway(used), withGateway(used), false},
	} {
		done := []Applied{{Ref: store.Ref{Kind: store.KindPool, Name: "lan"}}}
		err := c.warnOfGatewaysInUse(t.Context(), snapshot.Snapshot{Pools: tt.before}, done, tt.after)
		if got := done[0].Warning; err != nil || (got != "") != tt.wantWarning || (tt.wantWarning && !strings.Contains(got, used.String())) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

// apply refuses the edits that activation would refuse (INV-13).
func TestPredictionOfAnEdit(t *testing.T) {
	for cidr, isRefused := range map[string]bool{
		"10.64.0.0/15":   false,
		"10.64.0.0/17":   false,
		"10.64.128.0/17": true, // It leaves out an allocated address.
	} {
		before, next := snapshottest.Sound(t), snapshottest.Pool()
		next.Spec.CIDR = netip.MustParsePrefix(cidr)
		want := next.Spec.CIDR
		if isRefused {
			want = before.Pools[0].Spec.CIDR
		}
		pools, err := checkRulesBetweenObjects(before, []v1alpha1.Object{v1alpha1.FromPool(next)})
		if got := pools[0].Spec.CIDR; got != want || (err != nil) != isRefused {
			t.Errorf("%s: got %s, %v; want %s, refused: %t", cidr, got, err, want, isRefused)
		}
	}
}

// clusterAt returns a cluster that has only the client for Allod's own objects.
func clusterAt(t *testing.T, cfg *rest.Config) ClusterEditor {
	t.Helper()
	s, err := kubestore.New(cfg, kubestore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return ClusterEditor{&store.Cluster{Name: cfg.Host, Records: s}}
}
