// SPDX-License-Identifier: Apache-2.0

// Package storecache is the cache of one node in front of a store. Watches keep pools, reservations,
// the configuration and affinities up to date. The node's own blocks are not watched: the cache
// has them from the node's reads and writes.
//
// The cache answers only lists with MayBeStale. Such a list has every allocation of the node,
// because only the node makes them. It can also have an allocation that another writer has
// released; only the store knows. The cache decides nothing about addresses.
//
// # Writes of unknown outcome
//
// After a write of unknown outcome (INV-7) the block is read before the cache answers for the
// node again. If the write was not applied, the block is written once more with the same value.
// Then the lost request can no longer be applied.
//
// # A restored store
//
// The store may have been restored from a backup if a block with allocations of the node is
// read again and has a lower sequence or another UID, or does not exist. Then the cache calls
// Options.Forgot. It also reads the blocks soon after a watch was interrupted. Then a missing
// allocation is another sign, unless the allocation was just released. Without any cause it
// reads the blocks at intervals, by name; see [Store.Reread].
package storecache
