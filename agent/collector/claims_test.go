// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/gc"
)

// claimsToCorrect returns a claimReporter that appends the names of the claims that it writes to written, and the
// addresses of its claims. The status of the claims "restored" and "released" is wrong.
func claimsToCorrect(written *[]string) (*claimReporter, []gc.ClaimUse) {
	addrs := []netip.Prefix{netip.MustParsePrefix("10.0.0.5/24")}
	claim := func(name string, status map[string]any) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"namespace": "shop", "name": name, "uid": name}, "spec": map[string]any{"network": "lan"}, "status": status,
		}}
	}
	served := func(name string) *unstructured.Unstructured {
		next, _ := ipamclaim.Claim{Unstructured: claim(name, nil)}.With(ipamclaim.Report{Addrs: addrs})
		return next.Unstructured
	}
	all := []*unstructured.Unstructured{
		served("right"), claim("restored", nil), served("released"), claim("unused", nil), claim("foreign", map[string]any{"ips": []any{"192.0.2.1/24"}}),
	}
	r := &claimReporter{
		all: func() []*unstructured.Unstructured { return all },
		write: func(_ context.Context, c ipamclaim.Claim, _ ipamclaim.Report) error {
			*written = append(*written, c.GetName())
			return nil
		},
	}
	uses := []gc.ClaimUse{{Namespace: "shop", Name: "right", Network: "lan", Addrs: addrs}, {Namespace: "shop", Name: "restored", Network: "lan", Addrs: addrs}}
	return r, uses
}

func TestClaimsAreCorrected(t *testing.T) {
	var written []string
	r, uses := claimsToCorrect(&written)
	for pass, want := range [][]string{nil, {"restored", "released"}, nil} {
		written = nil
		if err := r.correctStatuses(t.Context(), uses, claimNews{uses: uses, isAllNew: true}); err != nil || !slices.Equal(written, want) {
			t.Errorf("pass %d has written %v, %v; want %v", pass, written, err, want)
		}
	}
}
