// SPDX-License-Identifier: Apache-2.0

package record

import (
	"crypto/sha256"
	"encoding/base32"
	"net/netip"
	"strings"

	"github.com/allod/allod/internal/labels"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

const maxName = 253 // a Kubernetes object name

// hashString returns a hash of s in 52 characters that are legal in object names and label keys.
func hashString(s string) string {
	sum := sha256.Sum256([]byte(s))
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:]))
}

// BlockName returns the object name of a block: its canonical CIDR with "-" for "." ":" and
// "/", as in 10-64-0-64-29.
func BlockName(cidr netip.Prefix) string {
	s := strings.NewReplacer(".", "-", ":", "-", "/", "-").Replace(cidr.Masked().String())
	if s[0] == '-' {
		return "0" + s // for "::"; no canonical address starts with "0::"
	}
	return s
}

// AffinityName returns the object name of an affinity: <node>.<block name>. A block name has no
// dot, so the name is unambiguous. Virtual homes, and nodes whose name would not be legal, get
// a hashed name.
func AffinityName(k datastore.AffinityKey) string {
	name := k.Owner.Name + "." + BlockName(k.CIDR)
	if k.Owner.Type != block.VirtualAffinity && labels.CheckName(name) == nil {
		return name
	}
	return hashedName(name, k.Owner.String()+" "+k.CIDR.Masked().String())
}

// HandleName returns the object name of a handle: the ID, or a hashed name if the ID is not
// legal.
func HandleName(id block.HandleID) string {
	if labels.CheckName(string(id)) == nil {
		return string(id)
	}
	return hashedName(string(id), string(id))
}

// NameInSpace returns the name of a block, affinity or handle in an address space, from its name in the
// default space. The name of a space has no dot, so the result is unambiguous.
func NameInSpace(space, name string) string {
	joined := space + "." + name
	if len(joined) <= maxName {
		return joined
	}
	return space + "." + hashString(name)
}

// hashedName returns a legal object name. It begins with a legal form of readable, and ends with a
// hash of identity, which makes it unique.
func hashedName(readable, identity string) string {
	sum := hashString(identity)
	clean := strings.Map(func(r rune) rune {
		if (r >= 'a' && r <= 'z') || (r >= '0' && r <= '9') {
			return r
		}
		return '-'
	}, strings.ToLower(readable))
	clean = strings.TrimLeft(clean, "-")
	if limit := maxName - 1 - len(sum); len(clean) > limit {
		clean = clean[:limit]
	}
	if clean == "" {
		return sum
	}
	return clean + "-" + sum
}
