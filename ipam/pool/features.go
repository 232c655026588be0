// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"slices"
)

// Feature is something in the spec of a pool that an older version would ignore, and so misread the pool.
type Feature string

// The features of this version.
const (
	FeatureRanges        Feature = "Ranges"
	FeatureAddressSpaces Feature = "AddressSpaces"
	FeatureNodeSubnets   Feature = "NodeSubnets"
	// No spec needs featureRangesOnly. But stored pools list it, and the collector of 04ad5e65 waits until all agents report it.
	featureRangesOnly Feature = "RangesOnly"
)

// KnownFeatures returns the features that this version supports.
func KnownFeatures() []Feature {
	return []Feature{FeatureAddressSpaces, FeatureNodeSubnets, FeatureRanges, featureRangesOnly}
}

// Features returns the features that s uses, sorted.
func (s Spec) Features() []Feature {
	var used []Feature
	if s.AddressSpace != "" {
		used = append(used, FeatureAddressSpaces)
	}
	if s.NodeSubnets {
		used = append(used, FeatureNodeSubnets)
	}
	if len(s.Ranges) > 0 {
		used = append(used, FeatureRanges)
	}
	return used
}

// CheckFeatures returns an error if a newer version has marked p with a feature that this one does not
// know. Such a pool is neither used nor changed.
func (p Pool) CheckFeatures() error {
	for _, f := range p.Features {
		if !slices.Contains(KnownFeatures(), f) {
			return fmt.Errorf("it needs the feature %q, which this version of Allod does not have; upgrade Allod", string(f))
		}
	}
	return nil
}
