// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func listRanges(t *testing.T, space, items string) ([]pool.Range, error) {
	t.Helper()
	s, _ := serve(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Accept"), metadataList) {
			t.Errorf("the answer is to be %q", r.Header.Get("Accept"))
		}
		fmt.Fprintf(w, `{"apiVersion":"meta.k8s.io/v1","kind":%q,"metadata":{"resourceVersion":"9"},"items":%s}`, metadataList, items)
	})
	return s.Store().Spaces.Open(space).Blocks.(datastore.RangeLister).ListRanges(t.Context())
}

func TestListRanges(t *testing.T) {
	for _, text := range []string{"10.0.0.64/26", "fd00::40/122", "fd00::/122", "::100/120", "1:2:3:4:5:6:7:0/120"} {
		cidr := netip.MustParsePrefix(text)
		for space, name := range map[string]string{"": v1alpha1.BlockName(cidr), "blue": v1alpha1.NameInSpace("blue", v1alpha1.BlockName(cidr))} {
			got, err := listRanges(t, space, fmt.Sprintf(`[{"metadata":{"name":%q,"labels":{%q:"p"}}}]`, name, record.LabelPool))
			if err != nil || !slices.Equal(got, []pool.Range{{Pool: "p", CIDR: cidr}}) {
				t.Errorf("block %s: %v, %v", name, got, err)
			}
		}
	}
	if got, err := listRanges(t, "", "null"); err != nil || len(got) != 0 {
		t.Errorf("no blocks: %v, %v", got, err)
	}
}

// INV-14: a block whose name is no CIDR may be anywhere.
func TestListRangesOfOtherNames(t *testing.T) {
	for _, name := range []string{"", "by-hand", "10-0-0-1-26", "blue.10-0-0-0-26"} {
		got, err := listRanges(t, "", fmt.Sprintf(`[{"metadata":{"name":%q}}]`, name))
		if _, ok := errors.AsType[*datastore.UnreadableError](err); !ok {
			t.Errorf("block %q: %v, %v; want an unreadable object", name, got, err)
		}
	}
}
