// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Ref names an object in the form that apply prints: ippool/default-v4.
type Ref struct{ Kind, Name string }

// String returns KIND/NAME.
func (r Ref) String() string { return r.Kind + "/" + r.Name }

// The kinds of a ref.
var (
	KindPool          = strings.ToLower(v1alpha1.KindPool)
	KindReservation   = strings.ToLower(v1alpha1.KindReservation)
	KindConfiguration = strings.ToLower(v1alpha1.KindConfiguration)
)

// RefOf returns the Ref of an object of a manifest.
func RefOf(o v1alpha1.Object) Ref {
	kind, name, _ := strings.Cut(o.Ref(), "/")
	return Ref{strings.ToLower(kind), name}
}

// kindNames are the names of each kind in the CRDs: singular, plural, short.
var kindNames = map[string][]string{
	KindPool:          {KindPool, "ippools", "ipp"},
	KindReservation:   {KindReservation, "ipreservations", "ipr"},
	KindConfiguration: {KindConfiguration, "ipamconfigurations", "ipamconfig"},
}

// kindOf returns the kind with this name, "" if there is none. Like kubectl it ignores case, and
// accepts the group after the name.
func kindOf(name string) string {
	name = strings.TrimSuffix(strings.ToLower(name), "."+v1alpha1.Group)
	for kind, names := range kindNames {
		if slices.Contains(names, name) {
			return kind
		}
	}
	return ""
}

// ParseRef parses KIND/NAME. It accepts the same names of kinds as kubectl.
func ParseRef(s string) (Ref, error) {
	kind, name, ok := strings.Cut(s, "/")
	if !ok || name == "" {
		return Ref{}, fmt.Errorf("%q: want KIND/NAME, for example ippool/default-v4", s)
	}
	if k := kindOf(kind); k != "" {
		return Ref{k, name}, nil
	}
	return Ref{}, fmt.Errorf("%q: kind %q cannot be deleted; ippool, ipreservation and ipamconfiguration can", s, kind)
}

// ParsePoolName parses the name of a pool, with or without "ippool/": names contain no slash.
func ParsePoolName(s string) (string, error) {
	if s != "" && !strings.Contains(s, "/") {
		return s, nil
	}
	r, err := ParseRef(s)
	if err != nil || r.Kind != KindPool {
		return "", problem.Errorf(`%q: want ippool/NAME; to see a range, run "%s", with or without --free`, s, problem.OwnCommand("show addresses --pool POOL/RANGE"))
	}
	return r.Name, nil
}
