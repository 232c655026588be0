// SPDX-License-Identifier: Apache-2.0

package view

import "github.com/allod/allod/ipam/pool"

// PoolNetwork says for which kind of network a pool is. It is "" for a pool that serves no pods.
type PoolNetwork string

const (
	forPodNetwork PoolNetwork = "pod"
	forLAN        PoolNetwork = "LAN"
	forAnyNetwork PoolNetwork = "any"
)

func findPoolNetwork(p pool.Pool, lans pool.LANs) PoolNetwork {
	switch {
	case !p.Spec.Allows(pool.UseWorkload):
		return ""
	case p.Spec.IsMadeForPodNetwork():
		return forPodNetwork
	case lans.Has(p):
		return forLAN
	}
	return forAnyNetwork
}

// Describe returns n for people.
func (n PoolNetwork) Describe() string {
	return map[PoolNetwork]string{
		forPodNetwork: "the pod network",
		forLAN:        "a LAN; the pod network gets its IPs only if its CNI configuration names the pool",
		forAnyNetwork: "any, including the pod network",
	}[n]
}
