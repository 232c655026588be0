// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"fmt"
	"testing"

	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// The test measures the API server's CPU for one write of a block, in turn with a node's token and with a
// token of the same account that names no node. Only the first is judged by the fence.
func TestFenceCPU(t *testing.T) {
	c := &cluster{T: t}
	bound := c.node(blockOwner, "allod-agent")
	c.must(server.AwaitFence(t.Context(), bound))
	unbound, err := server.Token(t.Context(), "kube-system", "allod-agent")
	c.must(err)
	c.must(server.AwaitToken(t.Context(), unbound, true))

	wire := v1alpha1.Resource(v1alpha1.KindBlock)
	var all []*stored
	for i, f := range []form{{name: "an empty /26", cidr: "0/26"}, {name: "a full /26", cidr: "0/26", filled: true}, {name: "a full /24", cidr: "0/24", filled: true}} {
		for k, token := range []string{unbound, bound} {
			s := store(t, form{f.name, wire, fmt.Sprintf("10.200.%d.%s", 2*i+k, f.cidr), f.filled, wireForm})
			s.writer, err = dynamic.NewForConfig(server.ConfigFor(token))
			c.must(err)
			all = append(all, s)
		}
	}
	inTurn(t, all)
	for i := 0; i < len(all); i += 2 {
		free, fenced := median(all[i].cpu), median(all[i+1].cpu)
		t.Attr("figures", fmt.Sprintf("API server CPU for one write of %s: %s with the fence, %s without, %.2f times",
			all[i].name, milliseconds(fenced), milliseconds(free), ratio(fenced, free)))
		if min(free, fenced) <= 0 {
			t.Errorf("%s: the API server used no CPU for %d writes", all[i].name, all[i].made)
		}
	}
}
