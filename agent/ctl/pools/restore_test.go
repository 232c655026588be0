// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func TestCanRestore(t *testing.T) {
	next := snapshottest.Pool()
	deleted := next
	deleted.UID, deleted.Deleting, deleted.Status.Finalizer = "old", true, true
	live, released, elsewhere := deleted, deleted, deleted
	live.Deleting = false
	released.Status.Finalizer = false
	elsewhere.Spec.CIDR = netip.MustParsePrefix("198.51.100.0/24")
	successor := func(name string) pool.Pool {
		p := next
		p.Name, p.UID, p.Succeeds = name, "new", deleted.UID
		return p
	}
	waiting := next
	waiting.Name = "office"
	unfit := waiting
	unfit.Spec.BlockSize++
	for name, c := range map[string]struct {
		pools []pool.Pool
		want  bool
	}{
		"being deleted":         {[]pool.Pool{deleted}, true},
		"with its stand-in":     {[]pool.Pool{deleted, successor(pool.NameStandIn(next.Name))}, true},
		"being renamed":         {[]pool.Pool{deleted, successor("renamed")}, false},
		"about to be renamed":   {[]pool.Pool{deleted, waiting}, false},
		"beside an unfit heir":  {[]pool.Pool{deleted, unfit}, true},
		"not deleted":           {[]pool.Pool{live}, false},
		"without its finalizer": {[]pool.Pool{released}, false},
		"with another CIDR":     {[]pool.Pool{elsewhere}, false},
		"gone":                  {nil, false},
	} {
		if got := canRestore(snapshot.Snapshot{Pools: c.pools}, next); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestListToRestore(t *testing.T) {
	next := snapshottest.Pool()
	standIn := next
	standIn.Name = pool.NameStandIn(next.Name)
	for want, formerNames := range map[bool][]string{true: {next.Name}, false: nil} {
		standIn.FormerNames = formerNames
		names := listToRestore(snapshot.Snapshot{Pools: []pool.Pool{standIn}}, []v1alpha1.Object{v1alpha1.FromPool(next)})
		if slices.Contains(names, next.Name) != want {
			t.Errorf("beside a stand-in with the former names %q: got %q", formerNames, names)
		}
	}
}

// servePools returns a cluster that has these pools, and a function that lists the pools that it was asked to create.
// Each deletion fails there, because the other kinds cannot be read.
func servePools(t *testing.T, finalizer string, names ...string) (ClusterEditor, func() []string) {
	const form = `{"apiVersion": "ipam.allod.io/v1alpha1", "kind": "IPPool", "spec": {"cidr": "10.0.0.0/24", "newer": 1},
		"metadata": {"name": %q, "finalizers": [%q], "labels": {"team": "blue"}, "annotations": {"note": "office"}}}`
	var mu sync.Mutex
	var created []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		switch name := path.Base(r.URL.Path); {
		case !strings.Contains(r.URL.Path, "/ippools"):
			w.WriteHeader(http.StatusForbidden)
		case r.Method == http.MethodPost:
			body, _ := io.ReadAll(r.Body)
			var o struct{ Metadata, Spec map[string]any }
			if err := json.Unmarshal(body, &o); err != nil {
				t.Error(err)
			}
			created = append(created, fmt.Sprint(o))
			if slices.Contains(names, fmt.Sprint(o.Metadata["name"])) {
				w.WriteHeader(http.StatusConflict)
				return
			}
			fmt.Fprintf(w, "%s", body)
		case name == "ippools":
			fmt.Fprintf(w, `{"apiVersion": "ipam.allod.io/v1alpha1", "kind": "IPPoolList", "metadata": {"resourceVersion": "1"}, "items": [`+form+`]}`, "lan", finalizer)
		case slices.Contains(names, name):
			fmt.Fprintf(w, form, name, finalizer)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	cfg := &rest.Config{Host: server.URL, QPS: -1}
	c := clusterAt(t, cfg)
	c.API.Dynamic = dynamic.NewForConfigOrDie(cfg)
	return c, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return created
	}
}

// A pool is deleted only after its copy exists, and the second rename begins only after the first is complete.
func TestRestorePoolGoesOnFromEachStep(t *testing.T) {
	const lan, standIn, deletionFails = "lan", "lan-restoring", "nothing was changed"
	for name, tt := range map[string]struct {
		stored             []string
		isDeleting         bool
		finalizer          string
		wantCopy, wantFail string
	}{
		"at the start":               {[]string{lan}, true, v1alpha1.PoolFinalizer, standIn, deletionFails},
		"after the first copy":       {[]string{lan, standIn}, true, v1alpha1.PoolFinalizer, standIn, deletionFails},
		"the collector has ended it": {[]string{standIn}, true, v1alpha1.PoolFinalizer, lan, deletionFails},
		"after the first rename":     {[]string{standIn}, false, v1alpha1.PoolFinalizer, lan, deletionFails},
		"after the second copy":      {[]string{lan, standIn}, false, v1alpha1.PoolFinalizer, lan, deletionFails},
		"at the end":                 {[]string{lan}, false, v1alpha1.PoolFinalizer, "", "<nil>"},
		"with another's finalizer":   {[]string{lan}, true, "example.com/audit", "", "example.com/audit"},
	} {
		c, listCreated := servePools(t, tt.finalizer, tt.stored...)
		err := c.restorePool(t.Context(), snapshot.Snapshot{Pools: []pool.Pool{{Name: lan, Deleting: tt.isDeleting}}}, lan)
		var want []string
		if tt.wantCopy != "" {
			want = append(want, "{map[annotations:map[note:office] labels:map[team:blue] name:"+tt.wantCopy+"] map[cidr:10.0.0.0/24 newer:1]}")
		}
		if got := listCreated(); !slices.Equal(got, want) || !strings.Contains(fmt.Sprint(err), tt.wantFail) {
			t.Errorf("%s: created %q with the error %v, want %q and %q", name, got, err, want, tt.wantFail)
		}
	}
}

// A stand-in with the CIDR of a refused edit would never take over.
func TestStandInGetsTheSpecInEffect(t *testing.T) {
	c, listCreated := servePools(t, v1alpha1.PoolFinalizer, "lan")
	lan := pool.Pool{Name: "lan", Deleting: true, Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/23")}.WithDefaults()}
	lan.Edit = &pool.Edit{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults(), Reason: pool.ReasonAddressesInUse}
	err := c.restorePool(t.Context(), snapshot.Snapshot{Pools: []pool.Pool{lan}}, "lan")
	if got := listCreated(); len(got) != 1 || !strings.Contains(got[0], "cidr:10.0.0.0/23") {
		t.Errorf("created %q with the error %v", got, err)
	}
}
