// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// NewServiceAddress tells an operator how a Service gets rid of an address.
var NewServiceAddress = problem.Plain("to give a Service a new address, name another address or pool in its annotations")

// service is a Service of type LoadBalancer, or a group of Services that share an address. The controller of
// Services releases the address, so only the commands judge it.
var service = Kind{
	Noun:         ipam.OwnerService,
	IsNamedBy:    block.Slot.OfService,
	NoGrace:      true,
	Explain:      explainService,
	DescribeLeak: describeServiceLeak,
	Advice:       Advice{Stays: "A Service keeps its IP when its pool changes", NewAddress: NewServiceAddress},
}

func explainService(r Reason, _ block.Slot, _ problem.Program) string {
	switch r {
	case OwnerExists:
		return "In use: a Service has this IP"
	case OwnerGone:
		return "Leaked: no Service has this IP any more. The IP is released within seconds"
	}
	return ""
}

func describeServiceLeak(_ Reason, s block.Slot) string {
	if s.Active.SharingKey != "" {
		return "that group has no Service of type LoadBalancer any more"
	}
	return "that Service is deleted or no longer needs it"
}
