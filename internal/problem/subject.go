// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"net/netip"
	"strings"
)

// SubjectKind is the first word of a subject.
type SubjectKind string

// The kinds that readers of findings ask for.
const (
	KindAddress  SubjectKind = "address"
	KindAffinity SubjectKind = "affinity"
	KindBlock    SubjectKind = "block"
	KindNode     SubjectKind = "node"
	KindPool     SubjectKind = "pool"
)

// Subject is what a finding is about. One that no reader asks for may have only a name, such as "this host".
type Subject struct {
	Kind SubjectKind
	Name string
}

// About returns the subject of a kind with this name.
func About(kind SubjectKind, name string) Subject { return Subject{kind, name} }

// AboutAddress returns the subject for an IP address.
func AboutAddress(addr netip.Addr) Subject { return About(KindAddress, addr.String()) }

// AboutNode returns the subject for a node.
func AboutNode(name string) Subject { return About(KindNode, name) }

// AboutPool returns the subject for a pool.
func AboutPool(name string) Subject { return About(KindPool, name) }

// String returns the kind and the name, such as "block 10.64.0.64/29".
func (s Subject) String() string { return strings.TrimSpace(string(s.Kind) + " " + s.Name) }

// NameOf returns the name of a subject of this kind, and "" for any other.
func (s Subject) NameOf(kind SubjectKind) string {
	if s.Kind != kind {
		return ""
	}
	return s.Name
}
