// SPDX-License-Identifier: Apache-2.0

// Package ipam assigns and releases addresses. It is the one library through
// which pods, tunnels, VMs and LoadBalancer services draw from the pools.
//
// This package decides which block an address comes from, and the order of writes that makes every
// crash harmless. Rules for a single block are in ipam/block, rules for pools in ipam/pool, and
// ipam/datastore stores both. The package reads no environment, holds no cache and starts no
// goroutine that outlives a call.
//
// # Words
//
// An owner is the object that has an address. The home of a block is the node, or the virtual name, that
// the block's affinity names; "host" means the home of the present request. A host acquires a block by
// creating an affinity for it. Exported names and messages that are older than this wording, such as
// [Client.ClaimAffinity], say "claim" for that. Elsewhere a claim is an IPAMClaim. A fence is a write that
// makes an earlier write of unknown outcome fail if it arrives late.
//
// # Files
//
// Begin with assign.go, which tells an ADD from top to bottom.
//
//	assign.go, assigner.go      Assign and AutoAssign; the state of one request
//	attach.go, detach.go        the ADD and the DEL of a sandbox
//	reuse_addresses.go          addresses that the owner has already
//	sticky.go                   addresses that an earlier pod has left, on any node
//	sticky_placement.go         on which nodes such an address works
//	search.go                   new addresses, first from the host's own blocks,
//	candidate_blocks.go         then from new blocks,
//	other_blocks.go             then from the blocks of others
//	turns.go                    one search for another block at a time
//	given_address.go            an address that the request names
//	acquire_block.go            how a host gets a block
//	repair_affinities.go        what a crash leaves of that
//	block_write.go              one write that takes addresses, and how it is undone
//	group_commit.go             requests that share a write
//	compare_and_swap.go         the retry loop, and writes of unknown outcome
//	changes.go                  which addresses a write has changed
//	release.go, cooldown.go     how an address becomes free again
//	release_affinity.go         how a host loses a block
//	guard.go                    protection against lost records
//	booking.go                  recording addresses that are in use already
//	pool_status.go, split.go,   administration of pools and nodes
//	pool_edits.go, relabel.go,
//	rename_node.go
//
// # Errors
//
// Transient errors, such as a lost compare-and-swap or a block that another host acquired first, never
// leave the package. The errors for callers are sentinels: [ErrNoPool], [ErrExhausted], [ErrBlockLimit],
// [ErrStrictAffinity], [ErrAddressInUse], [ErrAddressCooling], [ErrNotInPool], [ErrReserved], [ErrInvalid],
// [ErrNotAllocated], [ErrBlockNotEmpty], [ErrBlockHeld], [ErrStale], [ErrConfiguration], [ErrCannotStay],
// [ErrCannotMove], [ErrContention] and [ErrUnknownOutcome]. Any other error is a fault of the store, or
// comes from a function of the caller. A release that skips a changed address is no error; its
// [block.Outcome] is in [Released].
//
// # Handle IDs
//
// A handle is the name of an owner. [SandboxHandle], [WorkloadHandle] and [TunnelHandle] form the
// handles of pods and tunnels. For any other owner your program chooses the handle.
package ipam
