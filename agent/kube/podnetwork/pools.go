// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// HasPool reports whether a pool shows that Allod's default network is meant to be the pod network. That network names
// no pool, so a Manual one, such as a migration's, could not serve a node that it took over.
func HasPool(pools []pool.Pool) bool {
	return slices.ContainsFunc(pools, func(p pool.Pool) bool {
		spec := p.Spec.WithDefaults()
		return spec.IsMadeForPodNetwork() && spec.AssignmentMode == pool.Automatic && spec.Allows(pool.UseWorkload) && !p.Deleting
	})
}
