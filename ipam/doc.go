// SPDX-License-Identifier: Apache-2.0

// Package ipam assigns and releases addresses. It is the one library through
// which pods, tunnels, VMs and LoadBalancer services draw from the pools.
//
// This package decides which block an address comes from, and the order of writes that makes every
// crash harmless. Rules for a single block are in ipam/block, rules for pools in ipam/pool, and
// ipam/datastore stores both. The package reads no environment, holds no cache and starts no
// goroutine that outlives a call.
//
// # Files
//
//	assign.go                      an ADD from top to bottom: Assign, AutoAssign
//	attach.go, assignip.go         the same for a sandbox, for a given address
//	held.go                        addresses that the owner has already
//	sticky.go                      addresses that an earlier pod has left, on any node
//	sticky_nodes.go                on which nodes such an address works
//	search.go, candidates.go,      new addresses: the host's blocks, new blocks,
//	others.go, turns.go            blocks of others; one search at a time
//	claim.go, repair.go            how a host gets a block; what a crash leaves
//	blockwrite.go, commit.go       one write of a block, also shared by requests
//	find.go                        the block of a given address
//	detach.go, release.go          a DEL; releasing addresses
//	affinity.go, hostaffinity.go   releasing and claiming blocks on request
//	split*.go, rename.go, …        administration: pools, nodes, configuration, figures
//
// # Errors
//
// Three classes. Transient ones (a lost compare-and-swap, a claim another host
// won) never leave the package. Caller-facing ones are sentinels: [ErrNoPool],
// [ErrExhausted], [ErrBlockLimit], [ErrStrictAffinity], [ErrAddressInUse],
// [ErrAddressCooling], [ErrNotInPool], [ErrReserved], [ErrInvalid],
// [ErrNotAllocated], [ErrBlockNotEmpty], [ErrStale], [ErrConfiguration],
// [ErrCannotStay], [ErrCannotMove], [ErrContention] and [ErrUnknownOutcome]. An address that was skipped because it has changed is no
// error but data: [block.Outcome] in [Released]. Anything else is a fault of the store.
//
// # Handle IDs
//
// A handle is the name of an owner. [SandboxHandle], [WorkloadHandle] and [TunnelHandle] form the
// handles of pods and tunnels. For any other owner your program chooses the handle.
package ipam
