// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// poolPerNetwork has networks that each name the pool of their own name.
type poolPerNetwork struct{ podrequest.LiveReader }

func (poolPerNetwork) NetworkConfig(_ context.Context, n multus.Network) (string, error) {
	return `{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "allod", "ipv4Pools": ["` + n.Name + `"]}}`, nil
}

// The pod has 10.1.0.5 of the pool lan.
func TestRequestsWithoutTheirEffect(t *testing.T) {
	for _, tt := range []struct{ network, key, value, named string }{
		{"lan", annotation.AddrsKey, "10.1.0.5", ""},
		{"lan", annotation.AddrsKey, "10.1.0.6", "10.1.0.6"},
		{"lab", annotation.AddrsKey, "10.1.0.5", "10.1.0.5"},
		{"lan", annotation.NetworksKey, `{"lan": {}, "vlan67": {}}`, "vlan67"},
	} {
		cidr, now := netip.MustParsePrefix("10.1.0.0/26"), time.Unix(1e9, 0)
		b, errNew := block.New(cidr, block.Host("n1"), 1, now)
		b, _, err := b.Assign(block.AddrAt(cidr, 5), block.Request{Handle: "h", Type: block.Workload, Now: now, Owner: block.Owner{PodUID: "u1", Network: tt.network, IfName: "net1"}})
		if err := errors.Join(errNew, err); err != nil {
			t.Fatal(err)
		}
		var k requestCase
		k.Meta = kube.Meta{UID: "u1", Networks: multus.ParseNetworks(tt.network, "shop"), Annotations: map[string]string{tt.key: tt.value}}
		k.Records.Blocks, k.Records.Pools = []snapshot.Block{{Block: b}}, []pool.Pool{{Name: "lan", Spec: pool.Spec{CIDR: cidr}.WithDefaults()}}
		if got := k.explainIneffective(t.Context(), poolPerNetwork{}); (len(got) == 0) != (tt.named == "") || !strings.Contains(fmt.Sprint(got), tt.named) {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}

func TestRequestOnTheControllerInsteadOfItsTemplate(t *testing.T) {
	own := map[string]string{annotation.ReplicaIPsKey: "10.1.0.5", annotation.IPv4PoolsKey: "lan", "team": "shop"}
	if got := explainMisplaced("StatefulSet db", own, map[string]string{annotation.IPv4PoolsKey: "lan"}); len(got) != 1 || !strings.Contains(got[0].What, annotation.ReplicaIPsKey) {
		t.Errorf("got %v", got)
	}
}
