// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"net/netip"

	"github.com/allod/allod/internal/labels"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
)

// BlockName returns the object name of a block: its canonical CIDR with "-" for "." ":" and
// "/", as in 10-64-0-64-29.
func BlockName(cidr netip.Prefix) string { return record.BlockName(cidr) }

// AffinityName returns the object name of an affinity: <node>.<block name>. A block name has no
// dot, so the name is unambiguous. Virtual homes, and nodes whose name would not be legal, get
// a hashed name.
func AffinityName(k datastore.AffinityKey) string { return record.AffinityName(k) }

// HandleName returns the object name of a handle: the ID, or a hashed name if the ID is not
// legal.
func HandleName(id block.HandleID) string { return record.HandleName(id) }

// NameInSpace returns the name of a block, affinity or handle in an address space, from its name in the
// default space: <space>.<name>.
func NameInSpace(space, name string) string { return record.NameInSpace(space, name) }

// KindInSpace returns the kind that stands for KindBlock, KindAffinity or KindHandle outside the default
// address space, and "" for other kinds.
func KindInSpace(kind string) string {
	return map[string]string{KindBlock: KindSpaceBlock, KindAffinity: KindSpaceAffinity, KindHandle: KindSpaceHandle}[kind]
}

// ValidateName returns the reason why name cannot be the name of an object, nil if it can.
func ValidateName(name string) error { return labels.ValidateName(name) }
