// SPDX-License-Identifier: Apache-2.0

package permit

import (
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// SplitLastResort divides the pools that [pool.Select] has chosen for a pod that names none, on Allod's own pod network.
// Beside a pool with a tunnel, one with neither a tunnel nor a selector is most likely that of a LAN which lacks
// assignmentMode Manual. Other nodes would not reach a pod in it, so it serves only when the others are full.
func SplitLastResort(selected []pool.Pool) (preferred, lastResort []pool.Pool) {
	if !slices.ContainsFunc(selected, hasTunnel) {
		return selected, nil
	}
	for _, p := range selected {
		if hasTunnel(p) || hasSelector(p) {
			preferred = append(preferred, p)
		} else {
			lastResort = append(lastResort, p)
		}
	}
	return preferred, lastResort
}

func hasTunnel(p pool.Pool) bool { return p.Spec.HasTunnel() }

func hasSelector(p pool.Pool) bool {
	selectsPods := func(r pool.AddressRange) bool { return r.NamespaceSelector != "" || r.PodSelector != "" }
	return p.Spec.NodeSelector != "" || p.Spec.NamespaceSelector != "" || slices.ContainsFunc(p.Spec.Ranges, selectsPods)
}
