// SPDX-License-Identifier: Apache-2.0

// Package audit decides what "allod-agent check" complains about. [Objects] compares the objects
// of a store with each other, [Owners] compares them with pods, nodes and VMs. Both are pure functions
// and return a list of [Finding].
//
// The file of a finding has the name of its code: leaked_address.go decides LeakedAddress, and
// affinity.go decides the codes that begin with Affinity. The texts of all codes are in kinds.go.
//
// The package has no rule of its own for a valid object or a leaked address (INV-13). It asks
// block.Check, pool.DecideStatus and pool.Select, and gc.Classify through the collector's own State.
// It must not read a store or an API server, must not change anything (INV-12) and must not print.
package audit
