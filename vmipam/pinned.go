// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// Pinned returns why a launcher on the node would not get s, then "; " and the remedy; or "". It assumes
// the default network configuration.
func Pinned(s ipam.Located, node pool.Node, strictAffinity bool) string {
	a := arrival{strictAffinity: strictAffinity}
	a.Host = node
	return a.pinned(s)
}
