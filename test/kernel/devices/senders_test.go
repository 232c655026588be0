// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	. "github.com/onsi/ginkgo/v2"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
)

// test/netns/kernel has VXLAN over IPv6.
var _ = DescribeTableSubtree("the filter of senders", machine.ItFiltersSenders,
	Entry("for IPIP", Ordered, tunneltest.IPIP, fixture.IPv4, tunnel.IPIPLink),
	Entry("for VXLAN", Ordered, tunneltest.VXLAN, fixture.IPv4, tunnel.VXLANLink),
)
