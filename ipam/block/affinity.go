// SPDX-License-Identifier: Apache-2.0

package block

import (
	"fmt"
	"strings"
)

// AffinityType is the kind of home that a block has.
type AffinityType string

// Host affinities belong to a node, virtual ones to a home that is no node
// (for example "load-balancer").
const (
	HostAffinity    AffinityType = "host"
	VirtualAffinity AffinityType = "virtual"
)

// Affinity names the home of a block. The zero value is no affinity. An empty type
// with a name reads as host.
type Affinity struct {
	Type AffinityType
	Name string
}

// Host returns the affinity of a node.
func Host(node string) Affinity { return Affinity{Type: HostAffinity, Name: node} }

// unreadableAffinity returns the Affinity for stored text that lacks a name, such as "host:". The block must
// still count as having a home (INV-2), so the result is not zero and is written back unchanged. The text is
// kept in Type, where its final colon tells it from every real type.
func unreadableAffinity(text string) Affinity { return Affinity{Type: AffinityType(text)} }

func (a Affinity) isUnreadable() bool {
	return a.Name == "" && strings.HasSuffix(string(a.Type), ":")
}

// IsZero reports whether the block has no home.
func (a Affinity) IsZero() bool { return a.Name == "" && !a.isUnreadable() }

// String returns "host:<node>", "virtual:<name>" or "" for none.
func (a Affinity) String() string {
	a = a.normalized()
	switch {
	case a.IsZero():
		return ""
	case a.isUnreadable():
		return string(a.Type)
	}
	return string(a.Type) + ":" + a.Name
}

// normalized returns a with the type host if it has a name and no type.
func (a Affinity) normalized() Affinity {
	switch {
	case a.IsZero():
		return Affinity{}
	case a.Type == "":
		return Host(a.Name)
	}
	return a
}

// ParseAffinity reads the text of [Affinity.String]. A name without a type, or with an empty one,
// reads as host. Unknown types are kept.
func ParseAffinity(s string) (Affinity, error) {
	if s == "" {
		return Affinity{}, nil
	}
	t, name, ok := strings.Cut(s, ":")
	if !ok {
		return Host(s), nil
	}
	if name == "" {
		return Affinity{}, fmt.Errorf("affinity %q has no name; want host:<node> or virtual:<name>", s)
	}
	if t == "" {
		return Host(name), nil
	}
	return Affinity{Type: AffinityType(t), Name: name}, nil
}
