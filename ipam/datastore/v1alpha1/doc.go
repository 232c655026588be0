// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 has the stored form of Allod's records: the custom resources of group
// ipam.allod.io, their object names and labels, and the conversion to and from the values of
// ipam/block, ipam/pool and ipam/datastore. kubestore and the commands "apply" and "show" use
// these types.
//
// Objects of older and newer versions can be read: missing fields get their defaults, and an
// update keeps unknown fields of a block, and all labels and annotations that this version does
// not write ([Own]). Package manifest reads what an operator applies. This
// package does no I/O and must not know stores.
package v1alpha1

import "github.com/allod/allod/ipam/datastore/internal/record"

// The API group and version of every kind here.
const (
	Group      = record.Group
	APIVersion = record.APIVersion
)

// The kinds.
const (
	KindPool           = record.KindPool
	KindReservation    = record.KindReservation
	KindConfiguration  = record.KindConfiguration
	KindBlock          = record.KindBlock
	KindAffinity       = record.KindAffinity
	KindHandle         = record.KindHandle
	KindSpaceBlock     = "AddressSpaceBlock"
	KindSpaceAffinity  = "AddressSpaceAffinity"
	KindSpaceHandle    = "AddressSpaceHandle"
	KindTunnelEndpoint = "TunnelEndpoint"
	KindNodeReport     = "NodeReport"
)

// PoolFinalizer keeps a deleted pool in the store while blocks of the pool exist.
const PoolFinalizer = record.PoolFinalizer

// FinalizerOf returns the finalizer of the pools in an address space. For the default space it is
// PoolFinalizer.
func FinalizerOf(space string) string { return record.FinalizerOf(space) }

// IsPoolFinalizer reports whether activation sets and removes the finalizer.
func IsPoolFinalizer(name string) bool { return record.IsPoolFinalizer(name) }
