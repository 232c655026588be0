// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

// Nobody records the gateway, so the finding must not say that a record is missing. Only a further interface can be a router's.
func TestPodReportsTheGateway(t *testing.T) {
	const gateway = "10.64.0.1"
	s := snapshottest.Sound(t)
	s.Pools[0].Spec.Gateway, s.Blocks = pool.Gateway{Addr: netip.MustParseAddr(gateway)}, nil
	for annotated, want := range []Severity{SeverityProblem, SeverityNotice} {
		router := snapshottest.Running("router", "77", gateway)
		router.Annotated = annotated
		var c snapshottest.Cast
		c.Pods = append(c.Pods, router)
		var got []Severity
		for _, f := range Owners(s, c) {
			if f.Addr.String() == gateway && f.Code == GatewayInUse {
				got = append(got, f.Severity)
			}
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("%d annotated: got %v, want %s", annotated, got, want)
		}
	}
}
