// SPDX-License-Identifier: Apache-2.0

// Package convert makes IPPools of the address pools of MetalLB and Cilium, for apply --convert.
//
// Each foreign pool becomes a named range. Foreign pools are often neighbours and not aligned, so they would
// share blocks; a block belongs to one IPPool, and therefore neighbours become ranges of the same IPPool.
package convert
