// SPDX-License-Identifier: Apache-2.0

package activation

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// editedPool returns an active pool with an edit of its CIDR, which was refused for this reason.
func editedPool(name, from, to, reason string) pool.Pool {
	p := pool.Pool{Name: name, Spec: pool.Spec{CIDR: netip.MustParsePrefix(from)}.WithDefaults()}
	p = pool.DecideStatus([]pool.Pool{p}, nil)[0]
	p.Edit = &pool.Edit{Spec: pool.Spec{CIDR: netip.MustParsePrefix(to)}.WithDefaults(), Reason: reason}
	return p
}

func TestForeseeLeavesOutTheBlocksThatActivationReleases(t *testing.T) {
	inside, outside, node := netip.MustParsePrefix("10.0.0.0/26"), netip.MustParsePrefix("10.0.0.128/26"), block.Host("a")
	for name, c := range map[string]struct {
		cutOff     Block
		isAccepted bool
	}{
		"an affinity without a block": {Block{}, true},
		"a node's empty second block": {Block{Home: node}, true},
		"a block in use":              {Block{InUse: []netip.Addr{outside.Addr()}}, false},
		"a block of a newer format":   {Block{IsClosed: true}, false},
	} {
		pools := []pool.Pool{editedPool("lan", "10.0.0.0/24", "10.0.0.0/25", "")}
		pools[0].Edit.Spec.NodeSubnets = true
		ev := Foresee(pools, []netip.Prefix{inside, outside}, Blocks{inside: {Home: node}, outside: c.cutOff}.Find)
		if edit := Predict(pools, ev)[0].Edit; (edit == nil) != c.isAccepted {
			t.Errorf("%s: got the edit %+v", name, edit)
		}
	}
}

func TestPredictAcceptsAnEditWhoseObstacleHasGone(t *testing.T) {
	p := editedPool("lan", "10.0.0.0/24", "10.0.0.0/25", pool.ReasonAddressesInUse)
	if edit := Predict([]pool.Pool{p}, pool.Evidence{})[0].Edit; edit != nil {
		t.Errorf("got the edit %+v", edit)
	}
}
