// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/kv"
)

func TestRead(t *testing.T) {
	s := snapshot.Read(snapshottest.Tx{
		kv.Blocks: {
			"10-64-0-0-30": `{"metadata":{"name":"10-64-0-0-30"},"spec":{"cidr":"10.64.0.0/30","sequence":"1","queue":"0-3"}}`,
			"10-64-0-4-30": `{"spec":{"cidr":"10.64.0.8/30","sequence":"1","queue":"0-3"}}`,
			"10-9-0-0-30":  `{"spec":{"cidr":"10.9.0.0/30","sequence":"1","queue":"0-3"}}`,
			"bad":          `{"spec":{"cidr":"10.9.0.0"}}`,
			"cut":          `{"spec":`,
		},
		kv.Affinities: {"x": `{"spec":{"type":"ghost","name":"a","cidr":"10.64.0.0/30"}}`},
		kv.Pools:      {"p": `{"metadata":{"name":"p"},"spec":{"cidr":"10.64.0.0/16"}}`, "q": `{"metadata":{"name":"p"},"spec":{"cidr":"10.64.0.0/16"}}`},
		kv.Handles:    {"h": `{"spec":{}}`},
		kv.Config:     {"default": `{"spec":{"leakGracePeriod":"soon"}}`},
	})
	var blocks, unreadable []string
	for _, b := range s.Blocks {
		blocks = append(blocks, b.CIDR.String())
	}
	for _, u := range s.Unreadable {
		unreadable = append(unreadable, u.Object.String())
	}
	if diff := cmp.Diff([]string{"10.9.0.0/30", "10.64.0.0/30"}, blocks); diff != "" {
		t.Errorf("blocks (-want +got):\n%s", diff)
	}
	want := []string{"pool q", "affinity x", "block 10-64-0-4-30", "block bad", "block cut", "handle h"}
	if diff := cmp.Diff(want, unreadable); diff != "" {
		t.Errorf("unreadable (-want +got):\n%s", diff)
	}
	if len(s.Pools) != 1 || s.Config == nil || s.Config.Validate() == nil {
		t.Errorf("pools %v, config %v", s.Pools, s.Config)
	}
}
