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
// # Where things are
//
// Begin with attach.go, which tells an ADD from top to bottom. This package has the requests and their steps: which
// addresses an owner has already, and how they are released. It calls these packages below internal, each of which
// imports only those after it:
//
//	pooladmin   activates, edits and splits pools
//	booking     records addresses that are in use already
//	search      chooses pools and blocks for new addresses
//	take        writes the addresses of one request into a block, and undoes that
//	home        acquires, repairs, renames and releases the blocks of a host
//	records     reads pools and settings, and finds the block of an address
//	commit      compare-and-swap, fences, and writes that requests share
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
