// SPDX-License-Identifier: Apache-2.0

// Package gc is the collector. It releases addresses and blocks that have no owner any more, and
// nothing else (INV-2, INV-3).
//
// [State] is a copy of the store: blocks, affinities, pools, reservations and the configuration, kept
// up to date by watches. [State.Scan] compares it with the pods and nodes that exist ([OwnerLookup]). It
// returns a [Plan] of what to release and a [Snapshot] of how the address space is used. [Classify]
// is the only rule for leaked addresses: the collector and the commands of operators ask it
// (INV-13). None of these does I/O.
//
// [Releaser] releases addresses, for the collector and for "allod-agent release". It confirms each
// leak with a live read, and each write carries the identity of the allocation (INV-8).
//
// The table in package owner has the differences between pods, VMs, sticky addresses, Services and
// tunnels. One scan and one confirmation serve all addresses that outlive a pod.
//
// [Runner] keeps a State up to date and carries out its Plans.
//
// The package must not know Kubernetes. Package ownerlookup does.
package gc
