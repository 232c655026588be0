// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// otherMachine is a machine that has answered a probe for an address. Only another probe can tell whether it is still
// there, so its record expires, and the address is probed again when its turn comes.
var otherMachine = Kind{
	Noun:      ipam.OwnerOtherMachine,
	IsNamedBy: block.Slot.IsForeign,
	Lifetime:  ipam.OtherMachineLifetime,
	Advice: Advice{
		Stays:      "The IPs of machines that have answered a probe stay recorded for an hour",
		NewAddress: problem.Textf(`to forget such a machine now, run "%s"`, problem.OwnCommand("release --force ADDRESS")),
	},
}
