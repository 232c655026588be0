// SPDX-License-Identifier: Apache-2.0

package host

import (
	"bytes"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/pools"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A pool that is applied again is left to the networks that use it, and to no others.
func TestApplyForgetsNetworksWithoutAddresses(t *testing.T) {
	st := embeddedStore{path: filepath.Join(t.TempDir(), "ipam.db")}
	p := pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}
	apply := func() string {
		t.Helper()
		done, err := st.Apply(t.Context(), []v1alpha1.Object{v1alpha1.FromPool(p)}, output.NewProgress(io.Discard))
		must(t, err)
		return done[0].Result
	}
	apply()
	lib := ipam.New(kv.New(boltstore.New(st.path, boltstore.Options{}), kv.Options{}), ipam.Options{SoleHost: true})
	for _, network := range []string{"stays", "goes"} {
		o := block.Owner{Network: network, ContainerID: "c", IfName: "eth0"}
		r := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Owner: o, Host: pool.Node{Name: "host"}, Use: pool.UseWorkload, Pools4: []string{"lan"},
		}}
		_, err := lib.Attach(t.Context(), r)
		must(t, err)
		if network == "goes" {
			_, err := lib.Detach(t.Context(), ipam.DetachRequest{Attachment: o.Attachment(), Node: "host"})
			must(t, err)
		}
	}
	named := func() []string {
		t.Helper()
		s, err := st.Snapshot(t.Context(), nil)
		must(t, err)
		return view.PoolRows(s, view.Surroundings{})[0].NamedBy
	}
	if got := named(); !slices.Equal(got, []string{"goes", "stays"}) {
		t.Errorf("named by %v", got)
	}
	if verb := apply(); verb != pools.Unchanged {
		t.Errorf("the same manifest again: %s", verb)
	}
	if got := named(); !slices.Equal(got, []string{"stays"}) {
		t.Errorf("after apply named by %v", got)
	}
}

// Every valid sample of an operator's objects can be applied. Its pools are then active, unless they are disabled
// or overlap, as two of pool-bounds.yaml do.
func TestApplySamples(t *testing.T) {
	files, err := filepath.Glob("../../../manifests/samples/valid/[prc]*.yaml") // pools, reservations and configurations
	if err != nil || len(files) < 10 {
		t.Fatalf("%d samples, error %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			must(t, err)
			objects, _, err := manifest.Read(bytes.NewReader(text), nil)
			must(t, err)
			st := embeddedStore{path: filepath.Join(t.TempDir(), "ipam.db")}
			for _, want := range []string{pools.Created, pools.Unchanged} {
				done, err := st.Apply(t.Context(), objects, output.NewProgress(io.Discard))
				must(t, err)
				if len(done) != len(objects) || slices.ContainsFunc(done, func(a pools.Applied) bool { return a.Result != want }) {
					t.Errorf("%+v, want each %s", done, want)
				}
			}
			s, err := st.Snapshot(t.Context(), nil)
			must(t, err)
			for _, p := range s.AllPools() {
				if p.Status.Allocatable == p.Spec.Disabled && p.Status.Reason != pool.ReasonCIDROverlap {
					t.Errorf("pool %s: %+v", p.Name, p.Status)
				}
			}
			for _, found := range audit.Objects(s, nil) {
				if found.Severity == audit.SeverityProblem && found.Code != audit.PoolNotAllocatable {
					t.Errorf("%+v", found)
				}
			}
		})
	}
}
