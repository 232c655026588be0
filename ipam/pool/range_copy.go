// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// A range copy is a reservation allod-ranges-POOL in the default address space. It repeats the limits of a pool with ranges
// or an address space: it has every address that not all requests of the default space may get. This version writes none,
// but 04ad5e65 does, and backups have them.
//
// As an ordinary reservation, a copy would close each Manual range. So it counts only if its pool lacks those limits, as after
// a rollback of the CRDs, when nothing else protects the rest of the subnet. Activation deletes every other copy, at the latest
// before the pool gives up its ranges.

const rangeCopyPrefix = "allod-ranges-"

// RangeCopyName returns the name of the range copy of the pool with this name.
func RangeCopyName(poolName string) string {
	const longest = 253
	if len(rangeCopyPrefix)+len(poolName) > longest {
		return fmt.Sprintf("%s%x", rangeCopyPrefix, sha256.Sum256([]byte(poolName)))
	}
	return rangeCopyPrefix + poolName
}

// IsRangeCopy reports whether r has the name of a range copy.
func (r Reservation) IsRangeCopy() bool { return strings.HasPrefix(r.Name, rangeCopyPrefix) }

// AppliesTo reports whether r withholds its addresses in p.
func (r Reservation) AppliesTo(p Pool) bool {
	if r.IsRangeCopy() {
		return r.Name == RangeCopyName(p.Name) && !hasRangesOrSpace(p.Spec.Features())
	}
	return r.AddressSpace == p.Spec.AddressSpace
}

// SupersedesRangeCopy reports whether a range copy of p is to be deleted. Ranges that are not in effect yet supersede
// nothing, unless the status lists their feature. Then the copy was written for them.
func (p Pool) SupersedesRangeCopy() bool {
	return p.CheckFeatures() == nil && (hasRangesOrSpace(p.Spec.Features()) || hasRangesOrSpace(p.Features))
}

// IsSupersededBy reports whether r is the range copy of p, and is to be deleted.
func (r Reservation) IsSupersededBy(p Pool) bool {
	return r.AddressSpace == "" && r.Name == RangeCopyName(p.Name) && p.SupersedesRangeCopy()
}

func hasRangesOrSpace(features []Feature) bool {
	return slices.Contains(features, FeatureRanges) || slices.Contains(features, FeatureAddressSpaces)
}
