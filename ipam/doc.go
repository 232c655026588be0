// SPDX-License-Identifier: Apache-2.0

// Package ipam assigns and releases addresses. It is the one library through
// which pods, tunnels, VMs and LoadBalancer services draw from the pools.
//
// This package decides which block an address comes from, and the order of writes that makes every
// crash harmless. Rules for a single block are in ipam/block, rules for pools in ipam/pool, and
// ipam/datastore stores both. The package reads no environment, holds no cache and starts no
// goroutine that outlives a call.
//
// # Getting started
//
// The package's example is a whole program. It opens a store, creates a pool through the store's Pools, and assigns
// an address. There are three stores below ipam/datastore: boltstore is a file that the processes of one host can
// share, kubestore uses the Kubernetes API server, and memstore is for tests.
//
//   - [Client.Attach] and [Client.Detach] assign and release the addresses of a network interface.
//   - [Client.Assign] and [Client.ReleaseByHandle] do that for any other owner. An owner without a node needs a
//     virtual Home. [Client.ReleaseIPs] releases the extra addresses that Assign lists in Surplus.
//   - [Client.AutoAssign] returns new addresses with every call, and [Client.AssignIP] assigns one given address.
//   - [Client.Book] and [Client.BookVirtual] record addresses that another product has assigned.
//   - [Client.AssignmentAttributes] finds the owner of an address, and [Client.Utilization] counts those in use.
//   - [Client.ClaimAffinity] gives a block to a host.
//
// Repeating Attach or Assign for the same owner returns the same addresses. If you do not know whether a call
// succeeded, repeat it or release the owner's addresses. Share one [Client] between your goroutines, so that their
// writes do not conflict, but do not run two calls for the same owner at once.
//
// The names that this comment and the examples show keep working in later versions, with the types of their arguments
// and results. All other names may change.
//
// Some types are aliases of internal ones. To see their fields, ask go doc for the right side of the alias, as in
// "go doc search.ExhaustedError".
//
// To build against a clone of the repository, run
//
//	go mod edit -replace github.com/allod/allod=/path/to/clone
//
// # Words
//
// An owner is the object that has an address. The home of a block is the node, or the virtual name, that
// the block's affinity names; "host" means the home of the present request. A host acquires a block by
// creating an affinity for it. [Client.ClaimAffinity] does that too; elsewhere a claim is an IPAMClaim.
// To book an address is to record one that is in use already. The keeper of a sticky address is the StatefulSet or
// IPAMClaim that has it between two pods. A fence is a write that makes an earlier write of unknown outcome fail if
// it arrives late.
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
// leave the package. The errors for callers are sentinels, which you compare with [errors.Is]:
// [ErrNoPool], [ErrExhausted], [ErrBlockLimit],
// [ErrStrictAffinity], [ErrAddressInUse], [ErrAddressCooling], [ErrNotInPool], [ErrReserved], [ErrInvalid],
// [ErrNotAllocated], [ErrBlockNotEmpty], [ErrBlockHeld], [ErrStale], [ErrConfiguration], [ErrCannotStay],
// [ErrCannotMove], [ErrContention] and [ErrUnknownOutcome]. Any other error is a fault of the store, or
// comes from a function of the caller. A release that skips a changed address is no error; its
// [block.Outcome] is in [Released].
//
// # Handle IDs
//
// A handle is the name of an owner. [SandboxHandle], [WorkloadHandle] and [TunnelHandle] form the
// handles of pods and tunnels. For any other owner your program chooses the handle. It must not be
// "lb-" followed by a SHA-256 hash, which is the format of [ServiceHandle]: the collector would release its
// addresses as those of a deleted Service.
package ipam
