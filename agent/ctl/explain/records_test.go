// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/block"
)

func explainAsJSON(t *testing.T, s *clustertest.Server, object string, readsEverything bool) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	target, err := parseArgs([]string{object}, "shop")
	must(err)
	part, err := store.ReadPart(t.Context(), s.Cluster, output.NewProgress(io.Discard))
	must(err)
	if readsEverything {
		must(part.AddEverything(t.Context()))
	}
	doc, err := explainTarget(t.Context(), s.Cluster, part, target)
	must(err)
	text, err := json.MarshalIndent(doc, "", " ")
	must(err)
	return string(text)
}

// An explanation is the same as that from the whole store. Unless the case is odd, it reads as many objects in a
// large cluster as in a small one. Endpoints are only searched, and not decoded.
func TestReadsOnlyWhatItNeeds(t *testing.T) {
	small, large := clustertest.NewCluster(t, clustertest.Sizes[0]), clustertest.NewCluster(t, clustertest.Sizes[1])
	for _, tc := range []struct {
		object, shows string
		isOdd         bool
	}{
		{object: "pod/web-20", shows: "has the IP 10.64.20.2"},
		{object: "pod/web-9", shows: `"addressSpace": "blue"`},
		{object: "pod/borrower", shows: "10.64.200.1"},
		{object: "pod/restarted", shows: "10.64.200.4"},
		{object: "pod/waits", shows: "would get 10.64.12.1"},
		{object: "pod/crowded", shows: "is full"},
		{object: "node/node-1", shows: "10.64.202.0/28"},
		{object: "node/node-5", shows: "10.99.0.0/27"},
		{object: "node/node-12", shows: "shop/waits"},
		{object: "node/node-15", shows: "10.64.208.0/28"},
		{object: "node/new", shows: `"network": "net"`},
		{object: "node/deleted", shows: "10.64.204.0/28"},
		{object: "service/front", shows: `"state": "allocated"`},
		{object: "pod/moved", shows: "10.64.203.1", isOdd: true},
		{object: "pod/web-15", shows: "10.64.208.0", isOdd: true},
		{object: "pod/leaked", shows: "10.64.200.3", isOdd: true},
		{object: "pod/ended", shows: "10.64.200.2", isOdd: true},
		{object: "pod/db-0", shows: "10.64.206.1", isOdd: true},
		{object: "pod/dead", shows: "SiblingIsInUse", isOdd: true},
		{object: "pod/squatter", shows: "free in the store", isOdd: true},
		{object: "pod/intruder", shows: "allocated to pod shop/web-11", isOdd: true},
		{object: "pod/first", shows: "would get 10.64.", isOdd: true},
		{object: "pod/static", shows: "web-13", isOdd: true},
		{object: "service/old", shows: "192.0.2.2", isOdd: true},
		{object: "pool/v4", shows: "waits", isOdd: true},
		{object: "pool/tiny", shows: "crowded", isOdd: true},
		{object: "pool/second", shows: "node-8", isOdd: true},
		{object: "pool/blue", shows: "node-9", isOdd: true},
		{object: "vm/guest", shows: "10.64.207.1", isOdd: true},
	} {
		t.Run(tc.object, func(t *testing.T) {
			want := explainAsJSON(t, small, tc.object, true)
			if !strings.Contains(want, tc.shows) {
				t.Errorf("%q is not in %s", tc.shows, want)
			}
			small.TakeSent()
			if d := cmp.Diff(want, explainAsJSON(t, small, tc.object, false)); d != "" {
				t.Errorf("(-whole store +part):\n%s", d)
			}
			if tc.isOdd {
				return
			}
			explainAsJSON(t, large, tc.object, false)
			if few, many := small.TakeSent("tunnelendpoints"), large.TakeSent("tunnelendpoints"); many != few {
				t.Errorf("it reads %d objects of the small cluster, and %d of the large one", few, many)
			}
		})
	}
}

// A pool's explanation decodes no more blocks of other pools in a large cluster than in a small one, and keeps
// the pods of no more blocks.
func TestPoolKeepsOnlyWhatItNeeds(t *testing.T) {
	countKept := func(nodes int, poolName string) (blocks, pods int) {
		s := clustertest.NewCluster(t, nodes)
		part, err := store.ReadPart(t.Context(), s.Cluster, output.NewProgress(io.Discard))
		if err == nil {
			_, err = explainPool(t.Context(), s.Cluster, part, poolName)
		}
		if err != nil {
			t.Fatal(err)
		}
		return len(part.Stored().Blocks), len(part.Stored().Where(func(s block.Slot) bool { return s.Active.Pod != "" }))
	}
	few, _ := countKept(clustertest.Sizes[0], "second")
	if many, _ := countKept(clustertest.Sizes[1], "second"); many > few {
		t.Errorf("it decodes %d blocks of the small cluster, and %d of the large one", few, many)
	}
	_, few = countKept(clustertest.Sizes[0], "v4")
	if _, many := countKept(clustertest.Sizes[1], "v4"); many > few {
		t.Errorf("it keeps %d pods of the small cluster, and %d of the large one", few, many)
	}
}
