// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
)

// Queries select by these labels. They are derived from the object and written together with
// it.
const (
	LabelSpace = record.LabelSpace
	LabelOwner = record.LabelOwner
	// LabelAddressSpace has the address space of an AddressSpaceBlock, AddressSpaceAffinity or AddressSpaceHandle.
	LabelAddressSpace = record.LabelAddressSpace
	// LabelVMPrefix begins the key of the label that a block has for each VM with an address in it.
	LabelVMPrefix = record.VMPrefix

	// AnnotationFence changes an object whose value is unchanged, because an API server writes
	// only changed objects. The next update removes the annotation.
	AnnotationFence = record.AnnotationFence
)

// NodeLabel returns a label key for a node. Each block with the node's affinity, or with an
// allocation of the node, has this label. The key has a hash of the node's name, because the
// name can be too long for a label key.
func NodeLabel(node string) string { return record.NodeLabel(node) }

// Own reports whether this version writes the label or annotation key. An update keeps all
// other labels and annotations, also those under our domain, because a newer version may select
// by them.
func Own(key string) bool { return record.Own(key) }

// Match reports whether q selects an object with these labels.
func Match(kind string, labels map[string]string, q datastore.Query) bool {
	return record.Match(kind, labels, q)
}

// LabelSelector returns q as a label selector of Kubernetes. It selects the same objects as
// Match. It is empty if q selects everything.
func LabelSelector(kind string, q datastore.Query) string { return record.LabelSelector(kind, q) }

// Adopt returns the labels or annotations for an update of an object: a copy of updated, and the keys of
// stored that other writers have set (see [Own]).
func Adopt(updated, stored map[string]string) map[string]string { return record.Adopt(updated, stored) }

// PoolName returns the name of the pool that a block with these labels and annotations names.
func PoolName(labels, annotations map[string]string) string {
	return record.PoolName(labels, annotations)
}
