// SPDX-License-Identifier: Apache-2.0

// Package subject names what a finding is about, so that its readers need not parse its text.
package subject

import (
	"net/netip"
	"strings"
)

// Kind is the first word of a subject.
type Kind string

// The kinds that readers of findings ask for.
const (
	KindAddress Kind = "address"
	KindNode    Kind = "node"
	KindPool    Kind = "pool"
)

// Subject is what a finding is about.
type Subject struct {
	Kind Kind
	Name string
}

// Of returns the subject of a kind with this name.
func Of(kind Kind, name string) Subject { return Subject{kind, name} }

// Address returns the subject for an IP address.
func Address(addr netip.Addr) Subject { return Of(KindAddress, addr.String()) }

// Node returns the subject for a node.
func Node(name string) Subject { return Of(KindNode, name) }

// Pool returns the subject for a pool.
func Pool(name string) Subject { return Of(KindPool, name) }

// Parse is the inverse of [Subject.String], for callers that have a subject only as text.
func Parse(text string) Subject {
	kind, name, _ := strings.Cut(text, " ")
	return Of(Kind(kind), name)
}

// String returns the kind and the name, such as "block 10.64.0.64/29".
func (s Subject) String() string {
	if s.Name == "" {
		return string(s.Kind)
	}
	return string(s.Kind) + " " + s.Name
}

// NameOf returns the name of a subject of this kind, and "" for any other.
func (s Subject) NameOf(kind Kind) string {
	if s.Kind != kind {
		return ""
	}
	return s.Name
}
