// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// tunnel is a node, which has an address for each of its tunnel devices. gc.Classify keeps the address
// until the node is gone and its pods have no address.
var tunnel = Kind{Noun: ipam.OwnerNode}

// hostReservation is a block in which a Windows host reserves addresses. They are released with the block.
var hostReservation = Kind{Noun: ipam.OwnerBlock}

// IsTunnel reports whether this type of allocation is a tunnel address of a node.
func IsTunnel(t block.Type) bool { return KindOf(t) == &tunnel }

// IsHostReservation reports whether this type of allocation is released only together with its block.
func IsHostReservation(t block.Type) bool { return KindOf(t) == &hostReservation }
