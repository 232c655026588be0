// SPDX-License-Identifier: Apache-2.0

// Package record has the custom resources of group ipam.allod.io as JSON, with their names and
// labels. It converts them to and from the values of ipam/block, ipam/pool and ipam/datastore.
//
// Package v1alpha1 has the same resources as types of Kubernetes, and converts through this
// package. This package must not use the libraries of Kubernetes: the plugin allod starts for
// every pod, and these libraries would double its start time.
package record

// The API group and version of every kind here.
const (
	Group      = "ipam.allod.io"
	APIVersion = Group + "/v1alpha1"
)

// The kinds.
const (
	KindPool          = "IPPool"
	KindReservation   = "IPReservation"
	KindConfiguration = "IPAMConfiguration"
	KindBlock         = "IPAMBlock"
	KindAffinity      = "BlockAffinity"
	KindHandle        = "IPAMHandle"
)

// PoolFinalizer keeps a deleted pool in the store while blocks of the pool exist.
const PoolFinalizer = Group + "/pool"

// SpacePoolFinalizer is the finalizer of a pool in an address space.
const SpacePoolFinalizer = Group + "/address-space-pool"

// FinalizerOf returns the finalizer of the pools in an address space.
func FinalizerOf(space string) string {
	if space == "" {
		return PoolFinalizer
	}
	return SpacePoolFinalizer
}

// IsPoolFinalizer reports whether activation sets and removes the finalizer.
func IsPoolFinalizer(name string) bool { return name == PoolFinalizer || name == SpacePoolFinalizer }
